//! The order of the details of a connection.

/// The details of a connection, in groups that belong together.
pub(super) static DETAILS: [&[&str]; 6] = [
    &["client", "broker", "client_id", "library", "user", "leg"],
    &["requests", "responses", "errors", "bytes"],
    &["opened", "start", "syns", "duration_ms", "longest_idle_ms", "end", "closed_by"],
    &["client_bytes", "broker_bytes", "rtt_ms", "client_rtt_ms", "turns", "longest_wait_ms"],
    &[
        "retransmissions",
        "harmless_retransmissions",
        "lost_segments",
        "longest_stall_ms",
        "zero_windows",
        "zero_window_ms",
        "uncaptured_bytes",
        "unacknowledged_bytes",
    ],
    &["tls_version", "server_name", "tls_handshake", "tls_alert", "tls_alert_by", "certificate_expires"],
];

#[cfg(test)]
mod tests {
    use kafkascope_models::analysis::Analysis;
    use kafkascope_protocol::dissect::DecodeOptions;
    use kafkascope_protocol::protocol::Catalog;
    use kafkascope_query::zone::Zone;

    use super::*;
    use crate::stats::{StatsTable, StatsView, connection_table};

    #[test]
    fn details_have_every_column() {
        let catalog = Catalog::builtin();
        let decoding = DecodeOptions::new(&catalog);
        let empty = Analysis::new(decoding, StatsView::Table(StatsTable::Connection).needs(), None);
        let columns = connection_table(&empty, decoding, &Zone::utc()).table.columns;
        let mut expected: Vec<_> = columns.iter().skip(1).map(|column| &*column.heading.key).collect();
        let mut keys = DETAILS.concat();
        keys.sort_unstable();
        expected.sort_unstable();
        assert_eq!(keys, expected);
    }
}
