//! TLS records, with the hellos and alerts that aren't encrypted.
//!
//! References: RFC 5246 (TLS 1.2), RFC 8446 (TLS 1.3), RFC 6066 (SNI), RFC 7301 (ALPN).

use kafkascope_base::units::byte_count;

use super::Kind;
use super::builder::Builder;
use super::spec::Format::{Bytes, Decimal, Hex, Size, Text};
use super::spec::{Spec, field};
use crate::stream::{Alert, Suite, body_length};

const CLIENT_HELLO: u64 = 1;
const SERVER_HELLO: u64 = 2;
const CERTIFICATE: u64 = 11;
/// An encrypted `Finished` is shorter than any record that a message overflows.
const MIN_FULL_RECORD: usize = 256;

const VERSIONS: &[(u16, &str)] =
    &[(0x0300, "SSL 3.0"), (0x0301, "TLS 1.0"), (0x0302, "TLS 1.1"), (0x0303, "TLS 1.2"), (0x0304, "TLS 1.3")];
const CONTENT: Spec = field("Content type", "tls.record.content_type", 1, Decimal).named(&[
    (20, "ChangeCipherSpec"),
    (21, "Alert"),
    (22, "Handshake"),
    (23, "Application data"),
    (24, "Heartbeat"),
]);
const LEVEL: Spec = field("Level", "tls.alert_message.level", 1, Decimal).named(&[(1, "warning"), (2, "fatal")]);
const DESCRIPTION: Spec =
    field("Description", "tls.alert_message.desc", 1, Decimal).named_by(|number| Alert::name_of(number as u8));
const MESSAGE: Spec = field("Type", "tls.handshake.type", 1, Decimal).named(&[
    (1, "ClientHello"),
    (2, "ServerHello"),
    (4, "NewSessionTicket"),
    (11, "Certificate"),
    (12, "ServerKeyExchange"),
    (13, "CertificateRequest"),
    (14, "ServerHelloDone"),
    (15, "CertificateVerify"),
    (16, "ClientKeyExchange"),
    (22, "CertificateStatus"),
]);
const LEGACY_VERSION: Spec = field("Version", "tls.handshake.version", 2, Hex).named(VERSIONS);
const VERSION: Spec = field("Version", "tls.handshake.extensions.supported_version", 2, Hex).named(VERSIONS);
const SUITE: Spec =
    field("Cipher suite", "tls.handshake.ciphersuite", 2, Hex).named_by(|number| Suite(number as u16).name());
const COMPRESSION: Spec = field("Compression method", "tls.handshake.comp_method", 1, Decimal).named(&[(0, "none")]);
const SERVER_NAME: Spec = field("Server name", "tls.handshake.extensions_server_name", 0, Text);
const PROTOCOL: Spec = field("Protocol", "tls.handshake.extensions_alpn_str", 0, Text);
const GROUP: Spec = field("Group", "tls.handshake.extensions_supported_group", 2, Hex).named(&[
    (23, "secp256r1"),
    (24, "secp384r1"),
    (25, "secp521r1"),
    (29, "x25519"),
    (30, "x448"),
    (256, "ffdhe2048"),
    (257, "ffdhe3072"),
    (258, "ffdhe4096"),
    (259, "ffdhe6144"),
    (260, "ffdhe8192"),
    (0x0200, "MLKEM512"),
    (0x0201, "MLKEM768"),
    (0x0202, "MLKEM1024"),
    (0x11eb, "SecP256r1MLKEM768"),
    (0x11ec, "X25519MLKEM768"),
    (0x11ed, "SecP384r1MLKEM1024"),
    (0x6399, "X25519Kyber768Draft00"),
]);
const EXTENSION: Spec = field("Type", "tls.handshake.extension.type", 2, Decimal).named(&[
    (0, "server_name"),
    (5, "status_request"),
    (10, "supported_groups"),
    (11, "ec_point_formats"),
    (13, "signature_algorithms"),
    (16, "application_layer_protocol_negotiation"),
    (17, "status_request_v2"),
    (18, "signed_certificate_timestamp"),
    (21, "padding"),
    (22, "encrypt_then_mac"),
    (23, "extended_master_secret"),
    (27, "compress_certificate"),
    (35, "session_ticket"),
    (41, "pre_shared_key"),
    (42, "early_data"),
    (43, "supported_versions"),
    (44, "cookie"),
    (45, "psk_key_exchange_modes"),
    (47, "certificate_authorities"),
    (49, "post_handshake_auth"),
    (50, "signature_algorithms_cert"),
    (51, "key_share"),
    (0xff01, "renegotiation_info"),
]);

const fn length(wireshark: &'static str, width: usize) -> Spec {
    field("Length", wireshark, width, Size(1))
}

/// Reads records, of which the first starts after `skip` bytes.
pub(super) fn records(b: &mut Builder<'_>, skip: usize) -> Option<()> {
    b.summary = &[("", "tls.record")];
    b.within("Record", skip, |b| {
        b.payload("Part of a record", "");
        Some(())
    })?;
    b.repeat(|b| {
        let is_record = match b.rest().first_chunk() {
            Some(header) => body_length(*header).is_some(),
            None => matches!(b.rest(), [20..=24] | [20..=24, 3, ..]),
        };
        if !is_record {
            // What was found may be plaintext.
            b.fault("Record", "expected the header of a TLS record, found other bytes".into());
            return None;
        }
        b.group("Record", "tls.record", record)
    })
}

fn record(b: &mut Builder<'_>) -> Option<()> {
    b.summary = &[("", CONTENT.field), (" of ", "tls.record.length")];
    let content = b.field(&CONTENT)?;
    b.field(&field("Version", "tls.record.version", 2, Hex).named(VERSIONS))?;
    let size = b.length(&length("tls.record.length", 2))?;
    let missing = size.saturating_sub(b.rest().len());
    let result = b.within("Record", size, |b| {
        match (content, size) {
            (20, 1) => {
                b.summary = &[("", CONTENT.field)];
                b.field(&field("Message", "tls.change_cipher_spec", 1, Decimal))?;
            }
            (21, 2) => {
                b.summary = &[("", CONTENT.field), (": ", LEVEL.field), (" ", DESCRIPTION.field)];
                b.fields(&[LEVEL, DESCRIPTION])?;
            }
            (21, _) => b.payload("Encrypted alert", ""),
            (22, _) => {
                while starts_message(b, size) {
                    b.summary = &[("", "tls.handshake")];
                    b.group("Handshake message", "tls.handshake", message)?;
                }
                b.payload("Encrypted or partial message", "");
            }
            (23, _) => b.payload("Encrypted data", "tls.app_data"),
            _ => {}
        }
        Some(())
    });
    if missing > 0 {
        b.derived("Not in this packet", "", byte_count(missing as u64));
    }
    result
}

/// One packet doesn't show whether a record of the handshake is encrypted, but ciphertext hardly ever has a known type
/// and a length that fits.
fn starts_message(b: &Builder<'_>, record: usize) -> bool {
    let &[kind, 0, high, low, ..] = b.rest() else { return false };
    let fits = b.at + 4 + usize::from(u16::from_be_bytes([high, low])) <= b.claimed;
    MESSAGE.name_of(kind.into()).is_some() && (fits || record >= MIN_FULL_RECORD)
}

fn message(b: &mut Builder<'_>) -> Option<()> {
    b.summary = &[("", MESSAGE.field)];
    let kind = b.field(&MESSAGE)?;
    let size = b.length(&length("tls.handshake.length", 3))?;
    // The message may continue in the next record.
    let record_end = b.claimed;
    b.claimed = usize::MAX;
    let result = b.within("Handshake message", size, |b| match kind {
        CLIENT_HELLO | SERVER_HELLO => hello(b, kind == CLIENT_HELLO),
        CERTIFICATE => {
            b.prefixed("Certificates", &field("List length", "tls.handshake.certificates_length", 3, Size(1)), |b| {
                b.repeat(|b| {
                    opaque(
                        b,
                        "Certificate",
                        "tls.handshake.certificate",
                        &field("Certificate length", "tls.handshake.certificate_length", 3, Size(1)),
                    )
                })
            })
        }
        _ => Some(()),
    });
    b.claimed = record_end;
    result
}

fn hello(b: &mut Builder<'_>, is_client: bool) -> Option<()> {
    let first = b.nodes.len();
    b.summary = if is_client {
        &[("", MESSAGE.field), (" for ", SERVER_NAME.field), (" offers ", VERSION.field), (", ALPN ", PROTOCOL.field)]
    } else {
        &[("", MESSAGE.field), (" chooses ", SUITE.field), (" in ", VERSION.field), (", ALPN ", PROTOCOL.field)]
    };
    b.fields(&[LEGACY_VERSION, field("Random", "tls.handshake.random", 32, Bytes)])?;
    opaque(
        b,
        "Session ID",
        "tls.handshake.session_id",
        &field("Session ID length", "tls.handshake.session_id_length", 1, Size(1)),
    )?;
    if is_client {
        b.group("Cipher suites", "", |b| {
            b.summary = &[("", SUITE.field)];
            list(b, &length("tls.handshake.cipher_suites_length", 2), &SUITE)
        })?;
        b.group("Compression methods", "", |b| {
            b.summary = &[("", COMPRESSION.field)];
            list(b, &length("tls.handshake.comp_methods_length", 1), &COMPRESSION)
        })?;
    } else {
        b.fields(&[SUITE, COMPRESSION])?;
    }
    if b.at < b.claimed {
        b.prefixed("Extensions", &field("Extensions length", "tls.handshake.extensions_length", 2, Size(1)), |b| {
            b.repeat(|b| {
                let kind = b.rest().first_chunk().map(|kind| u16::from_be_bytes(*kind));
                let name = kind.and_then(|kind| EXTENSION.name_of(kind.into()));
                b.group(name.unwrap_or("Extension"), "", |b| extension(b, is_client))
            })
        })?;
    }
    // The first version only counts if no extension has another.
    if !is_client && b.nodes.iter().skip(first).all(|node| node.field != VERSION.field && node.kind != Kind::Fault) {
        b.summary = &[
            ("", MESSAGE.field),
            (" chooses ", SUITE.field),
            (" in ", LEGACY_VERSION.field),
            (", ALPN ", PROTOCOL.field),
        ];
    }
    Some(())
}

/// The data of other extensions stays a payload: it includes tickets and binders.
fn extension(b: &mut Builder<'_>, is_client: bool) -> Option<()> {
    b.summary = &[("", SERVER_NAME.field), ("", VERSION.field), ("", PROTOCOL.field), ("", GROUP.field)];
    let kind = b.field(&EXTENSION)?;
    b.prefixed("Extension", &length("tls.handshake.extension.len", 2), |b| match (kind, is_client) {
        (0, true) => b.prefixed(
            "Server names",
            &field("List length", "tls.handshake.extensions_server_name_list_len", 2, Size(1)),
            |b| {
                b.field(
                    &field("Name type", "tls.handshake.extensions_server_name_type", 1, Decimal)
                        .named(&[(0, "host name")]),
                )?;
                let size = b.length(&field("Name length", "tls.handshake.extensions_server_name_len", 2, Size(1)))?;
                b.fields(&[SERVER_NAME.sized(size)])
            },
        ),
        (10, true) => {
            list(b, &field("List length", "tls.handshake.extensions_supported_groups_length", 2, Size(1)), &GROUP)
        }
        (16, _) => {
            b.prefixed("Protocols", &field("List length", "tls.handshake.extensions_alpn_len", 2, Size(1)), |b| {
                b.repeat(|b| {
                    let size =
                        b.length(&field("Protocol length", "tls.handshake.extensions_alpn_str_len", 1, Size(1)))?;
                    b.fields(&[PROTOCOL.sized(size)])
                })
            })
        }
        (43, true) => {
            list(b, &field("List length", "tls.handshake.extensions.supported_versions_len", 1, Size(1)), &VERSION)
        }
        (43, false) => b.fields(&[VERSION]),
        _ => Some(()),
    })
}

fn list(b: &mut Builder<'_>, length: &Spec, item: &Spec) -> Option<()> {
    b.prefixed("List", length, |b| b.repeat(|b| b.field(item).map(drop)))
}

fn opaque(b: &mut Builder<'_>, name: &'static str, wireshark: &'static str, length: &Spec) -> Option<()> {
    b.prefixed(name, length, |b| {
        b.payload(name, wireshark);
        Some(())
    })
}
