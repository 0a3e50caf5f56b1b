//! How times, names and rates are written in the sentences and in the JSON of a description.

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_document::Cell;
use kafkascope_models::model::{Age, Coverage, Nanoseconds, without_number};
use kafkascope_models::observation::{Instance, Symbol, Symbols};
use serde_json::{Value, json};

/// Tells times as seconds since the first packet.
#[derive(Debug, Clone, Copy)]
pub(super) struct Clock {
    pub start: Time,
}

impl Clock {
    /// `12.3 s`.
    pub(super) fn at(self, time: Time) -> String {
        let tenths = (time - self.start).milliseconds().max(0) / 100;
        format!("{}.{} s", tenths / 10, tenths % 10)
    }

    /// Qualifies a state from metadata. Clients ask for that only every few minutes, so it may be long out of date.
    pub(super) fn when_last_seen(self, time: Option<Time>) -> String {
        match time {
            Some(time) => format!("when last seen at {}", self.at(time)),
            None => "when last seen".to_owned(),
        }
    }
}

/// A client id without its trailing number, which the instances of one application have in common.
pub(super) fn id_stem(names: &Symbols, client: Instance) -> Option<&[u8]> {
    Some(without_number(names.bytes(client.id?)))
}

/// A name as it is on the wire, without the escapes for terminals.
pub(super) fn raw_name(names: &Symbols, name: impl Into<Option<Symbol>>) -> Value {
    name.into().map(|name| String::from_utf8_lossy(names.bytes(name))).into()
}

pub(super) fn instance(names: &Symbols, client: Instance) -> Value {
    json!({ "client_id": raw_name(names, client.id), "host": client.host.to_string() })
}

pub(super) fn instances<'i>(names: &Symbols, clients: impl IntoIterator<Item = &'i Instance>) -> Value {
    clients.into_iter().map(|client| instance(names, *client)).collect()
}

pub(super) fn milliseconds(duration: impl Into<Option<Duration>>) -> Value {
    Cell::from(duration.into()).into()
}

pub(super) fn age_in_milliseconds(age: Option<Age>) -> Value {
    Cell::from(age.map(|age| Cell::Duration(age.nanoseconds()))).into()
}

/// Rounds a rate to three decimals.
pub(super) fn rounded(rate: f64) -> f64 {
    (rate * 1000.0).round() / 1000.0
}

/// The keys of partitions, readers, producers and consumers whose values are counts of records, or of their bytes.
#[rustfmt::skip]
const RECORD_COUNTS: [&str; 16] = [
    "sent", "acknowledged", "failed", "unconfirmed", "resent", "duplicates", "possible_duplicates", "reordered", "lost",
    "deleted_unread", "fetched", "fetched_again", "fetched_again_by_cause", "records", "bytes", "dropped",
];

/// Makes the counts of records in an object null if a request log has left out records.
pub(super) fn with_known_counts(coverage: &Coverage, mut object: Value) -> Value {
    if coverage.lacks_records {
        for key in RECORD_COUNTS {
            if let Some(count) = object.get_mut(key) {
                *count = Value::Null;
            }
        }
    }
    object
}
