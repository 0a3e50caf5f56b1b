//! Describes why TLS with a broker failed.

use std::io::{self, ErrorKind};
use std::time::Duration;

use rustls::{AlertDescription as Alert, Error};

use super::identity::Choice;

const CHECK_LISTENER: &str = "check the port and security.protocol";

/// Describes an error before the first application data. With TLS 1.3, that includes a rejected client certificate.
pub(super) fn of_handshake(error: &Error, choice: Option<&Choice>) -> String {
    if let Some(cause) = kafkascope_certificates::refusal(error) {
        return cause;
    }
    match (error, choice) {
        // Servers differ in the alert that they send: Java 17 has `bad_certificate` even for a missing one.
        (Error::AlertReceived(alert), Some(choice)) => of_client_certificate(choice, &format!("TLS alert {alert:?}")),
        (Error::AlertReceived(Alert::ProtocolVersion), None) => {
            "it has no TLS version in common with kafkascope, which supports 1.2 and 1.3 unless ssl.enabled.protocols \
             excludes one"
                .into()
        }
        (Error::AlertReceived(alert @ (Alert::HandshakeFailure | Alert::InsufficientSecurity)), None) => format!(
            "it refuses the handshake (TLS alert {alert:?}); kafkascope needs {}",
            kafkascope_certificates::requirements()
        ),
        (Error::AlertReceived(Alert::UnrecognisedName), None) => "it doesn't serve this host name (SNI)".into(),
        (Error::InvalidMessage(rustls::InvalidMessage::InvalidContentType), None) => {
            format!("it doesn't speak TLS; {CHECK_LISTENER}")
        }
        _ => format!("TLS handshake failed: {error}"),
    }
}

/// Describes an error of the socket during the handshake.
pub(super) fn of_socket(error: &io::Error, has_answered: bool, choice: Option<&Choice>, timeout: Duration) -> String {
    use ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, TimedOut, UnexpectedEof, WouldBlock};
    match (error.kind(), choice) {
        (TimedOut | WouldBlock, _) => {
            format!("the TLS handshake timed out after {:.0} s; {CHECK_LISTENER}", timeout.as_secs_f32())
        }
        (BrokenPipe | ConnectionAborted | ConnectionReset | UnexpectedEof, Some(choice)) => {
            of_client_certificate(choice, "it closed the connection")
        }
        // A plain listener takes a ClientHello for an oversized request.
        (BrokenPipe | ConnectionAborted | ConnectionReset | UnexpectedEof, None) if !has_answered => {
            format!("it closed the connection without an answer, so it probably doesn't speak TLS; {CHECK_LISTENER}")
        }
        (UnexpectedEof, None) => "it closed the connection during the TLS handshake; see the broker's log".into(),
        _ => format!("TLS handshake failed: {error}"),
    }
}

fn of_client_certificate(choice: &Choice, sign: &str) -> String {
    match choice {
        Choice::NoCertificate => format!(
            "it requires a client certificate ({sign}); set ssl.keystore.location, or ssl.certificate.location and \
             ssl.key.location"
        ),
        Choice::NoSignatureScheme => {
            format!("it requires a client certificate with another type of key ({sign})")
        }
        Choice::Sent { subject, has_known_issuer: false } => {
            format!(
                "it rejects the client certificate {subject} ({sign}); its trust store doesn't have that certificate's CA"
            )
        }
        Choice::Sent { subject, has_known_issuer: true } => {
            format!("it rejects the client certificate {subject} ({sign}); the broker's log has the reason")
        }
    }
}
