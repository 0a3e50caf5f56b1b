//! Reads the input as a filter.

use kafkascope_query::filter::Filter;
use kafkascope_query::zone::Zone;

/// The input is the text of the filter.
pub fn run(data: &[u8]) {
    if let Err(error) = Filter::parse(&String::from_utf8_lossy(data), super::catalog(), &Zone::utc()) {
        assert!(error.text.get(error.at.clone()).is_some(), "{error:?}");
    }
}
