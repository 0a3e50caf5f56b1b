//! Summarizes why TLS connections weren't decrypted.

use kafkascope_base::units::counted;
use kafkascope_traffic::stream::{Searches, Tls, TlsCounters, TlsVersion};

/// Says how far the search of the key log has got, while there is one.
pub fn searching(searches: &Searches) -> Option<String> {
    let (connections, keys) = searches.progress()?;
    let (connections, keys) = (counted(connections, "connection", "connections"), counted(keys, "key", "keys"));
    Some(format!("searching the key log for {connections}, {keys} tried"))
}

/// Returns notes for the closing summary. `has_keys` is true if there is a key log.
pub fn tls_notes(tls: &TlsCounters, has_keys: bool) -> Vec<String> {
    let connections = |count| counted(count, "TLS connection", "TLS connections");
    let advice = |with_keys, without| if has_keys { with_keys } else { without };
    let mut opened_before = tls.opened_before();
    let mut incomplete = tls.incomplete();
    // Without a key log, that is what is missing first.
    if !has_keys {
        opened_before.without_records = 0;
        incomplete.without_records = 0;
    }
    let undecrypted = [
        (
            tls.without_secrets,
            advice(
                ": secrets not in the key log (their client or broker must write it; reconnect those that are older \
                 than the log)",
                " (use --keylog, or `kafkascope proxy`)",
            ),
        ),
        (tls.wrong_secrets, ": wrong secrets in the key log"),
        (
            opened_before.without_fitting_secret(),
            advice(
                ": opened before the capture, and no secret in the key log fits (reconnect them while secrets \
                 are logged and packets are captured)",
                ": opened before the capture (for TLS 1.3, use --keylog, or else `kafkascope proxy`)",
            ),
        ),
        (
            opened_before.needing_handshake,
            ": opened before the capture, and TLS 1.2 needs its handshake (reconnect them while capturing)",
        ),
        (
            incomplete.without_fitting_secret(),
            advice(": incomplete handshake, and no secret in the key log fits", ": incomplete handshake"),
        ),
        (incomplete.needing_handshake, ": incomplete handshake, which TLS 1.2 needs (capture without loss)"),
        (opened_before.without_records, ": no whole record was captured (capture longer, with whole packets)"),
        (incomplete.without_records, ": incomplete handshake"),
        (
            opened_before.skipped_searches + incomplete.skipped_searches,
            ": search of the key log cut short after too many failures (use a shorter key log, or a capture with fewer \
             connections)",
        ),
    ];
    let undecrypted = undecrypted.map(|(count, why)| (count, format!("{} not decrypted{why}", connections(count))));
    let unsupported = tls.unsupported.iter().map(|(Tls { version, suite }, count)| {
        let is_old = !matches!(*version, TlsVersion::TLS_1_2 | TlsVersion::TLS_1_3);
        let old = if is_old { format!("{version} with ") } else { String::new() };
        (*count, format!("{} not decrypted: {old}{suite} isn't supported", connections(*count)))
    });
    let others = [
        (tls.partly_decrypted, format!("{} only partly decrypted", connections(tls.partly_decrypted))),
        (tls.dropped_secrets, format!("secrets of {} dropped: key log too large", connections(tls.dropped_secrets))),
        (tls.invalid_lines, counted(tls.invalid_lines, "invalid key log line", "invalid key log lines")),
    ];
    let notes = undecrypted.into_iter().chain(unsupported).chain(others);
    notes.filter(|(count, _)| *count > 0).map(|(_, note)| note).collect()
}
