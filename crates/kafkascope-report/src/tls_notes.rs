//! Summarizes why TLS connections weren't decrypted.

use kafkascope_base::units::counted;
use kafkascope_traffic::stream::{Tls, TlsCounters, TlsVersion};

/// Returns notes for the closing summary. `has_keys` is true if there is a key log.
pub fn tls_notes(tls: &TlsCounters, has_keys: bool) -> Vec<String> {
    let connections = |count| counted(count, "TLS connection", "TLS connections");
    let without_secrets = if has_keys { ": secrets not in the key log" } else { " (use --keylog)" };
    let undecrypted = [
        (tls.without_secrets, without_secrets),
        (tls.wrong_secrets, ": wrong secrets in the key log"),
        (tls.without_handshake, ": opened before the capture"),
        (tls.incomplete_handshakes, ": incomplete handshake"),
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
