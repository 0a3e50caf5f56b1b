//! What a walk through a container is given, and what it finds.

use std::ops::Range;

use super::fault::ContainerFault;
use super::field::ContainerRow;
use crate::dissect::inflate::{Codec, InflateError};

/// How data is compressed.
#[derive(Debug, Clone, Copy)]
pub(in crate::dissect) struct Compression {
    pub(in crate::dissect) codec: Codec,
    /// Record format. Some codecs differ between formats.
    pub(in crate::dissect) magic: u8,
    /// Number of records in a batch of format 2. Kafka overlooks some mistakes if it gets that many.
    pub(in crate::dissect) records: Option<i32>,
}

/// A row and its place.
#[derive(Debug, Clone)]
pub(in crate::dissect) struct PlacedRow {
    pub(in crate::dissect) row: ContainerRow,
    pub(in crate::dissect) bytes: Range<u32>,
    /// 1 directly below the compressed data, 2 in a frame, and so on.
    pub(in crate::dissect) level: u8,
}

/// A fault and the bytes of its field.
#[derive(Debug, Clone)]
pub(in crate::dissect) struct PlacedFault {
    pub(in crate::dissect) fault: ContainerFault,
    pub(in crate::dissect) bytes: Range<u32>,
}

/// What was found in a container.
#[derive(Debug)]
pub(in crate::dissect) struct Outcome {
    /// Whether all data was decompressed. That can be so despite a fault.
    pub(in crate::dissect) result: Result<(), InflateError>,
    /// The first thing that Kafka refuses.
    pub(in crate::dissect) fault: Option<PlacedFault>,
    /// Bytes at the end that Kafka doesn't read.
    pub(in crate::dissect) ignored: Range<u32>,
    /// Empty unless they were asked for. Those without children cover the data exactly once and in order.
    pub(in crate::dissect) rows: Vec<PlacedRow>,
}

/// Whether a caller needs the rows of a container. Checksums that Kafka ignores are only computed for them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::dissect) enum Rows {
    Wanted,
    Unwanted,
}
