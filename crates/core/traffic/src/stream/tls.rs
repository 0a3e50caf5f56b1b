//! Decrypts TLS connections with key logs.
//!
//! `TlsDecryptor` sits between the [`Reassembler`](super::Reassembler) and a sink. Connections without TLS pass
//! through unchanged. For the others, the sink gets the plaintext as separate streams: offsets count plaintext bytes,
//! and data comes with the packet that completed its record. If a connection can't be decrypted, the sink doesn't learn
//! of it, and [`Counters`] say why.
//!
//! - **Secrets** come from key logs ([`KeyLog`]), which may grow, and from pcapng files. Connections without secrets
//!   are queued, up to 8 MiB each and 64 MiB in total. If they are closed by then, they are decrypted at the end of
//!   the capture.
//! - **Without its hello messages**, a connection of TLS 1.3 is decrypted with the logged secret that fits its records.
//!   One of TLS 1.2 needs them, from its own packets or from [`OpenHellos`].
//! - **Missing packets**: decryption continues with the next record that authenticates.
//!
//! References: RFC 5246 (TLS 1.2), RFC 5288, RFC 7366, RFC 7905, RFC 8446 (TLS 1.3).

mod allowance;
mod certificate;
mod cipher;
mod connection;
mod context;
mod decrypting;
mod event;
mod handshake;
mod hellos;
mod key_material;
mod keylog;
mod keys;
mod matching;
mod numbers;
mod outline;
mod recognition;
mod record_format;
mod records;
mod search;
mod searches;
mod suite;

pub use certificate::Certificate;
pub use context::{Counters, WithoutHellos};
pub(crate) use decrypting::TlsDecryptor;
pub(crate) use handshake::body_length;
pub use handshake::tls_record_length;
pub use hellos::OpenHellos;
pub use keylog::KeyLog;
pub(super) use outline::HandshakeReader;
pub(super) use outline::is_alert_record;
pub use outline::{Alert, Handshake, Stage};
#[cfg(test)]
pub(crate) use recognition::starts_record;
pub use recognition::tls_records_in;
pub use searches::Searches;
pub use suite::{Suite, Tls, TlsVersion};

#[cfg(test)]
mod tests;
