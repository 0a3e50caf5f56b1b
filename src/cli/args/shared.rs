//! Arguments and parsers of values that several commands use.

use std::ops::RangeInclusive;
use std::path::PathBuf;

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use kafkascope_base::quantity::SIZES;
use kafkascope_findings::Severity;

// Headings in the help.
pub(super) const DECODING: &str = "Decoding";
pub(super) const DISPLAY: &str = "Display";

/// Captures to read.
#[derive(Debug, Default, Args)]
pub(crate) struct Files {
    /// Capture file; `-` reads standard input
    ///
    /// pcap, pcapng or snoop, possibly compressed with gzip, zstd or lz4. Several files are merged by time. In place of a
    /// file, --tour reads a built-in example.
    #[arg(value_name = "FILE", required_unless_present_any = ["read", "tour"])]
    pub(crate) files: Vec<PathBuf>,
}

/// Parses a number of bytes: `500`, `100M`, `2GiB`.
pub(super) fn size(text: &str) -> Result<u64, &'static str> {
    let size = SIZES.parse(text, Some(1)).filter(|size| *size > 0).map(i64::unsigned_abs);
    size.ok_or("expected a number of bytes greater than 0, such as 500, 500k, 100M or 2G")
}

/// Parses a size as a number of `unit` bytes, rounded up.
pub(super) fn size_in(unit: u32, range: RangeInclusive<u32>) -> impl Fn(&str) -> Result<u32, String> + Clone {
    move |text| {
        let bytes = SIZES.parse(text, Some(unit.into())).and_then(|bytes| u64::try_from(bytes).ok());
        let number = bytes.and_then(|bytes| u32::try_from(bytes.div_ceil(unit.into())).ok());
        let (first, last) = (range.start(), range.end());
        number
            .filter(|number| range.contains(number))
            .ok_or_else(|| format!("expected a size from {first} to {last}, optionally with a unit such as kB or MiB"))
    }
}

pub(super) fn severity() -> impl TypedValueParser<Value = Severity> {
    PossibleValuesParser::new(Severity::ALL.map(Severity::name))
        .try_map(|name| Severity::from_name(&name).ok_or("unknown level"))
}
