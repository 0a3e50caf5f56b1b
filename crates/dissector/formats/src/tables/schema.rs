//! The columns that each table has by default. They are fields, and only named here.

use clap::ValueEnum;
use kafkascope_query::filter::{RowKind, find_field_in};

use super::column::Column;

/// The tables for `export --table`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Table {
    /// One row per message
    Messages,
    /// One row per request and its response
    Exchanges,
    /// One row per record batch
    Batches,
    /// One row per record
    Records,
    /// One row per field, with its byte range
    Fields,
}

const MESSAGES: &str = "source message connection time time_ns type api api_key api_version correlation_id client_id \
    client_ip client_port broker_ip broker_port size latency_ms request error topics gap guessed faults body queued_ms \
    waited_ms delay_ms transfer_ms rtt_ms forwarded proxy_time_ms cut_by";

const EXCHANGES: &str = "source request response connection time response_time api api_key api_version correlation_id \
    client_id client_ip client_port broker_ip broker_port request_size response_size latency_ms waited_ms error topics \
    request_faults response_faults request_body response_body outcome resends queued_ms delay_ms transfer_ms rtt_ms \
    forwarded proxy_time_ms";

const BATCHES: &str = "source message connection time type topic partition base_offset records size format codec \
    max_timestamp producer_id producer_epoch base_sequence transactional control crc_valid faults aborted forwarded \
    topic_id uncompressed_size";

const RECORDS: &str = "source message connection time type topic partition offset timestamp producer_id codec key value \
    key_bytes value_bytes headers faults control aborted action client_id error resends end_to_end_ms key_decoded \
    value_decoded key_schema value_schema key_note value_note key_readable value_readable forwarded tombstone topic_id \
    acquired";

/// A message has hundreds of these rows, so they repeat as little of it as possible.
const FIELDS: &str = "message api path type buffer offset length hex value label";

impl Table {
    pub fn rows(self) -> RowKind {
        match self {
            Self::Messages => RowKind::Messages,
            Self::Exchanges => RowKind::Exchanges,
            Self::Batches => RowKind::Batches,
            Self::Records => RowKind::Records,
            Self::Fields => RowKind::Fields,
        }
    }

    /// Whether its rows are parts of messages.
    pub(super) fn splits_messages(self) -> bool {
        self.has_records() || self == Self::Fields
    }

    /// Whether its rows are batches or records.
    pub fn has_records(self) -> bool {
        self.rows().has_records()
    }

    /// The names of the columns that it has unless others are chosen.
    pub fn column_names(self) -> impl Iterator<Item = &'static str> {
        let names = match self {
            Self::Messages => MESSAGES,
            Self::Exchanges => EXCHANGES,
            Self::Batches => BATCHES,
            Self::Records => RECORDS,
            Self::Fields => FIELDS,
        };
        names.split(' ')
    }

    pub(super) fn columns(self) -> Vec<Column> {
        self.column_names().filter_map(|name| self.column(name)).collect()
    }

    pub(super) fn column(self, name: &str) -> Option<Column> {
        Column::usual(name, &find_field_in(self.rows(), name)?, self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_column_is_a_field_with_one_value_in_each_row() {
        for table in Table::value_variants() {
            for name in table.column_names() {
                assert!(table.column(name).is_some(), "{name} in {table:?}");
            }
        }
    }
}
