//! Why a TLS handshake has failed, by its alert, by the broker's certificate, or by who gave up at which stage.

use std::net::SocketAddr;

use kafkascope_base::text::escaped;
use kafkascope_traffic::stream::{Alert, Certificate, Direction, Handshake, Stage, Transport};
use kafkascope_traffic::x509::host::{Mismatch, address};

use crate::prelude::*;

// The descriptions of alerts, from section 6 of RFC 8446.
const HANDSHAKE_FAILURE: u8 = 40;
const CERTIFICATE_EXPIRED: u8 = 45;
const UNKNOWN_CA: u8 = 48;
const PROTOCOL_VERSION: u8 = 70;
const INSUFFICIENT_SECURITY: u8 = 71;
const CERTIFICATE_REQUIRED: u8 = 116;

/// A margin for the few round trips of a handshake. A side that rejects the other closes the connection within this time,
/// and a client that gives up on an answer sooner is stopping.
const HANDSHAKE_TIME: Duration = Duration::from_seconds(2);
/// A summary lists this many names of a certificate.
const SHOWN_NAMES: usize = 3;

/// Texts from certificates are already escaped.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum Reason {
    /// The client says that it doesn't know the CA.
    Untrusted {
        issuer: Option<String>,
    },
    /// The client gave up, although the name and the dates of the certificate are right.
    ProbablyUntrusted {
        issuer: Option<String>,
    },
    Expired {
        day: Option<String>,
    },
    Premature {
        day: String,
    },
    WrongName {
        names: Option<String>,
        wanted: String,
    },
    /// The certificate has the host, but not in the place where clients look for it.
    MisplacedName {
        wanted: String,
        is_common_name: bool,
    },
    /// The client gave up, and it is unknown whether the certificate has the name that it wanted.
    NameOrCa {
        names: Option<String>,
    },
    /// The client gave up after a certificate that TLS 1.3 encrypts.
    Hidden,
    /// The client refused the TLS version or the cipher suite.
    ClientDisagrees,
    /// The broker says that it needs a client certificate.
    CertificateRequired,
    /// The broker sent an alert after the client had presented no certificate.
    NoCertificate,
    /// The broker sent an alert after the client had presented a certificate.
    BadCertificate,
    /// The broker seems to have no TLS version or cipher suite in common with the client.
    BrokerDisagrees,
    /// The broker sent any other alert.
    Refused,
    /// Nothing answered the ClientHello.
    Unanswered,
    /// The broker closed the connection without an alert, between its ServerHello and its first response.
    Closed,
}

impl Reason {
    /// `None` if the handshake hasn't evidently failed by `end`, when the connection or its recording ends.
    pub(super) fn of(tls: &Handshake, transport: &Transport, end: Time) -> Option<Self> {
        let broker = transport.server.address;
        if let Some(alert) = tls.alert {
            // A client also sends an alert if the broker closes without a word, because it has no TLS: see `not-kafka`.
            let is_unanswered = tls.stage == Stage::ClientHello && !tls.is_incomplete;
            if alert.is_from_client && is_unanswered && transport.server.sent.packets > 0 {
                return None;
            }
            return Some(if alert.is_from_client { Self::of_client(tls, broker) } else { Self::of_broker(tls, alert) });
        }
        // A client that ends its TLS session in order is a health check.
        if tls.is_incomplete || tls.is_client_closing {
            return None;
        }
        let closed_by = transport.closed.map(|closed| closed.by);
        if end - tls.hello.time >= HANDSHAKE_TIME {
            let is_unanswered = tls.stage == Stage::ClientHello && closed_by != Some(Direction::Backward);
            let is_broker_captured = transport.server.sent.packets > 0;
            return (is_unanswered && is_broker_captured).then_some(Self::Unanswered);
        }
        match (closed_by?, tls.stage) {
            (Direction::Forward, Stage::ServerHello | Stage::Finished) => Some(Self::of_client(tls, broker)),
            (Direction::Backward, Stage::ServerHello | Stage::Finished | Stage::Requested) => Some(Self::Closed),
            // A broker that closes without a ServerHello has no TLS: see `not-kafka`.
            _ => None,
        }
    }

    fn of_client(tls: &Handshake, broker: SocketAddr) -> Self {
        let now = tls.hello.time;
        match (&tls.certificate, tls.alert.and_then(|alert| alert.description)) {
            (_, Some(UNKNOWN_CA)) => Self::Untrusted { issuer: tls.certificate.as_ref().and_then(issuer) },
            (_, Some(PROTOCOL_VERSION | INSUFFICIENT_SECURITY)) => Self::ClientDisagrees,
            (Some(certificate), _) if certificate.not_after < now => {
                Self::Expired { day: Some(day(certificate.not_after)) }
            }
            (Some(certificate), _) if certificate.not_before > now => {
                Self::Premature { day: day(certificate.not_before) }
            }
            (_, Some(CERTIFICATE_EXPIRED)) => Self::Expired { day: None },
            (Some(certificate), _) => Self::of_name(certificate, tls, broker),
            (None, _) => Self::Hidden,
        }
    }

    /// Why a client has refused a certificate whose dates are right.
    fn of_name(certificate: &Certificate, tls: &Handshake, broker: SocketAddr) -> Self {
        let wanted = tls.server_name.as_deref().map_or_else(|| broker.ip().to_string().into(), String::from_utf8_lossy);
        let verdict = certificate.check_host(&wanted);
        let others = if tls.server_name.is_none() { names_without_sni(certificate, broker) } else { Vec::new() };
        let is_ambiguous = others.iter().any(|name| certificate.covers(name) != certificate.covers(&wanted));

        let names = first_names(certificate);
        let wanted = escaped(&wanted);
        match verdict {
            None => Self::NameOrCa { names },
            Some(_) if is_ambiguous => Self::NameOrCa { names },
            Some(Ok(())) => Self::ProbablyUntrusted { issuer: issuer(certificate) },
            Some(Err(Mismatch::OtherHosts)) => Self::WrongName { names, wanted },
            Some(Err(Mismatch::OnlyCommonName)) => Self::MisplacedName { wanted, is_common_name: true },
            Some(Err(Mismatch::AddressAsName)) => Self::MisplacedName { wanted, is_common_name: false },
        }
    }

    fn of_broker(tls: &Handshake, alert: Alert) -> Self {
        match (tls.has_client_certificate, alert.description) {
            (_, Some(CERTIFICATE_REQUIRED)) => Self::CertificateRequired,
            (Some(false), _) => Self::NoCertificate,
            (Some(true), _) => Self::BadCertificate,
            (None, Some(HANDSHAKE_FAILURE | PROTOCOL_VERSION | INSUFFICIENT_SECURITY)) => Self::BrokerDisagrees,
            (None, _) => Self::Refused,
        }
    }

    /// The name of the reason's sections on the page.
    pub(super) fn variant(&self) -> &'static str {
        match self {
            Self::Untrusted { .. } => "untrusted",
            Self::ProbablyUntrusted { .. } => "probably-untrusted",
            Self::Expired { day: Some(_) } => "expired",
            Self::Expired { day: None } => "said-expired",
            Self::Premature { .. } => "premature",
            Self::WrongName { .. } => "wrong-name",
            Self::MisplacedName { .. } => "misplaced-name",
            Self::NameOrCa { .. } => "name-or-ca",
            Self::Hidden => "hidden",
            Self::ClientDisagrees => "client-disagrees",
            Self::CertificateRequired => "certificate-required",
            Self::NoCertificate => "no-certificate",
            Self::BadCertificate => "bad-certificate",
            Self::BrokerDisagrees => "broker-disagrees",
            Self::Refused => "refused",
            Self::Unanswered => "unanswered",
            Self::Closed => "closed",
        }
    }

    /// Whether the packets only suggest this reason.
    pub(super) fn is_inferred(&self) -> bool {
        matches!(
            self,
            Self::Hidden
                | Self::ProbablyUntrusted { .. }
                | Self::WrongName { .. }
                | Self::MisplacedName { .. }
                | Self::NameOrCa { .. }
                | Self::NoCertificate
                | Self::BadCertificate
                | Self::BrokerDisagrees
        )
    }
}

/// The names that a client without SNI may have used instead of the broker's address. Java sends no SNI for a name
/// without a dot (`rawToSNIHostName` in `sun.security.ssl.Utilities`).
fn names_without_sni(certificate: &Certificate, broker: SocketAddr) -> Vec<&str> {
    let is_short = |name: &&str| !name.contains('.') && !name.contains(' ') && address(name).is_none();
    let mut names: Vec<&str> = certificate.names.iter().map(String::as_str).filter(is_short).collect();
    if broker.ip().is_loopback() {
        names.push("localhost");
    }
    names
}

fn issuer(certificate: &Certificate) -> Option<String> {
    certificate.issuer.as_deref().map(escaped)
}

fn day(time: Time) -> String {
    time.write_rfc3339(&mut [0; Time::TEXT_LENGTH]).chars().take("YYYY-MM-DD".len()).collect()
}

fn first_names(certificate: &Certificate) -> Option<String> {
    let mut names: Vec<_> = certificate.names.iter().take(SHOWN_NAMES).map(|name| escaped(name)).collect();
    if certificate.names.len() > SHOWN_NAMES {
        names.push("…".to_owned());
    }
    (!names.is_empty()).then(|| names.join(", "))
}
