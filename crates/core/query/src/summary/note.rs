//! What is uncertain or unusual about a message, apart from its faults.

use std::fmt;

use kafkascope_base::units;
use kafkascope_protocol::dissect::{Cut, Marks};
use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::conversation::Message;

use super::anomalies::Anomalies;

pub(super) const RECORDS_NOT_LOGGED: &str = "records not in the request log";

#[derive(Debug, Clone, Copy)]
pub(super) enum Note {
    MissingBytes(u64),
    /// The connection was closed after this many bytes of the message.
    CutByClose(u64),
    /// The capture ended after this many bytes of the message.
    CutByEnd(u64),
    RequestNotSeen {
        expected_correlation: Option<i32>,
    },
    AssumedVersion(i16),
    UndecodedBytes(u64),
    TrailingBytes(u64),
    Other(&'static str),
}

impl fmt::Display for Note {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let size = |bytes: u64| units::text(units::bytes, bytes);
        match *self {
            Self::MissingBytes(bytes) => write!(formatter, "{} missing", size(bytes)),
            Self::CutByClose(bytes) => {
                write!(formatter, "connection closed after {} of the declared size", size(bytes))
            }
            Self::CutByEnd(bytes) => write!(formatter, "capture ended after {} of the declared size", size(bytes)),
            Self::RequestNotSeen { expected_correlation: Some(expected) } => {
                write!(formatter, "request not seen (expected {expected})")
            }
            Self::RequestNotSeen { expected_correlation: None } => formatter.write_str("request not seen"),
            Self::AssumedVersion(version) => write!(formatter, "read as v{version}"),
            Self::UndecodedBytes(bytes) => write!(formatter, "{} undecoded", size(bytes)),
            Self::TrailingBytes(bytes) => write!(formatter, "{} too many", size(bytes)),
            Self::Other(words) => formatter.write_str(words),
        }
    }
}

/// Passes on the notes of a message, most important first.
#[inline]
pub(super) fn for_each_note(message: &Message<'_, '_>, anomalies: &Anomalies, mut receive: impl FnMut(Note)) {
    match message.cut() {
        Some(Cut::Close) => receive(Note::CutByClose(message.wire_size())),
        Some(Cut::CaptureEnd) if !message.is_in_transit_at_end() => receive(Note::CutByEnd(message.wire_size())),
        Some(Cut::Gap | Cut::MemoryLimit) => receive(Note::MissingBytes(message.missing)),
        Some(Cut::CaptureEnd) | None => {}
    }
    let is_earlier = message.answers_earlier_request();
    let is_unmatched = message.side() == Side::Response && message.request.is_none() && !is_earlier;
    if is_unmatched {
        receive(Note::RequestNotSeen { expected_correlation: message.expected_correlation });
    }
    if message.request.is_some_and(|request| request.is_out_of_order) {
        receive(Note::Other("out of order"));
    }
    if message.layout.marks.has(Marks::OTHER_SUBJECTS) {
        receive(Note::Other("results don't match the request"));
    }
    if message.inferred && is_unmatched && message.key().is_some() {
        receive(Note::Other("API guessed"));
    } else if message.is_doubtful() {
        receive(Note::Other("beginning guessed"));
    }
    if let Some(version) = message.assumed_version {
        receive(Note::AssumedVersion(version));
    } else if message.layout.body.is_none() && message.key().is_some() {
        receive(Note::Other("unknown API or version"));
    }
    if anomalies.undecoded > 0 && anomalies.faults == 0 && message.missing == 0 && !is_earlier {
        if message.layout.marks.has(Marks::SEALED) && message.layout.body.is_some() {
            receive(Note::Other("body withheld, may hold a secret"));
        } else {
            receive(Note::UndecodedBytes(anomalies.undecoded));
        }
    }
    if message.layout.marks.has(Marks::MASKED_ECHO) {
        receive(Note::Other("repeated secret masked"));
    }
    if anomalies.trailing > 0 {
        receive(Note::TrailingBytes(anomalies.trailing));
    }
}
