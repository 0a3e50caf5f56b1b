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
    let [old_before, old_incomplete] = tls.needing_handshake;
    // Without a key log, that is what is missing first.
    let [cut_before, cut_incomplete] = if has_keys { tls.without_records } else { [0; 2] };
    let [skipped_before, skipped_incomplete] = tls.skipped_searches;
    let undecrypted = [
        (
            tls.without_secrets,
            advice(": secrets not in the key log (their client or broker must write it)", " (use --keylog)"),
        ),
        (tls.wrong_secrets, ": wrong secrets in the key log"),
        (
            tls.without_handshake.saturating_sub(old_before + cut_before + skipped_before),
            advice(
                ": opened before the capture, and no secret in the key log fits (log secrets from when they connect, \
                 or reconnect them while capturing)",
                ": opened before the capture (for TLS 1.3, use --keylog)",
            ),
        ),
        (old_before, ": opened before the capture, and TLS 1.2 needs its handshake (reconnect them while capturing)"),
        (
            tls.incomplete_handshakes.saturating_sub(old_incomplete + cut_incomplete + skipped_incomplete),
            advice(": incomplete handshake, and no secret in the key log fits", ": incomplete handshake"),
        ),
        (old_incomplete, ": incomplete handshake, which TLS 1.2 needs (capture without loss)"),
        (cut_before, ": no whole record was captured (capture longer, with whole packets)"),
        (cut_incomplete, ": incomplete handshake"),
        (
            skipped_before + skipped_incomplete,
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
