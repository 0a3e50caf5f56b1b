//! Merges captures, counts the records that were written to each topic, and prints what is wrong.
//!
//! ```text
//! cargo run --example findings -- captures/44-java-txn.pcap captures/44-java-failover.pcap
//! ```

use std::collections::BTreeMap;

use kafkascope::{Capture, Error};

fn main() -> Result<(), Error> {
    let paths: Vec<_> = std::env::args_os().skip(1).collect();

    let mut written: BTreeMap<String, u64> = BTreeMap::new();
    let mut records = Capture::merge(&paths)?.with_filter("api=Produce")?.records()?;
    for record in &mut records {
        let record = record?;
        // A produced record has an offset once the broker has acknowledged it.
        if record.offset.is_some() && !record.forwarded {
            *written.entry(record.topic.unwrap_or_default()).or_default() += 1;
        }
    }
    println!("Acknowledged records: {written:#?}");
    for reason in records.missing().unwrap_or_default() {
        println!("There may be more: {reason}");
    }

    println!("{}", Capture::merge(&paths)?.analyze()?);
    Ok(())
}
