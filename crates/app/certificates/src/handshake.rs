//! Connects the verifier to rustls.

use std::sync::Arc;

use rustls::client::WantsClientCert;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms, aws_lc_rs, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{
    CertificateError, ClientConfig, ConfigBuilder, DigitallySignedStruct, Error, OtherError, SignatureScheme,
    SupportedProtocolVersion,
};

use super::certificate::Certificate;
use super::{NOT_X509, Trust, signature};

/// Starts the configuration for connections to one host.
pub fn client_config(
    trust: Arc<Trust>,
    host: &str,
    versions: &[&'static SupportedProtocolVersion],
) -> Result<ConfigBuilder<ClientConfig, WantsClientCert>, Error> {
    // By default, rustls offers only one of the post-quantum key exchanges.
    let kx_groups = aws_lc_rs::ALL_KX_GROUPS.to_vec();
    let provider = Arc::new(CryptoProvider { kx_groups, ..aws_lc_rs::default_provider() });
    let verifier = Verifier { trust, host: host.to_owned(), algorithms: provider.signature_verification_algorithms };
    let builder = ClientConfig::builder_with_provider(provider).with_protocol_versions(versions)?;
    Ok(builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier)))
}

/// What a server must support. One that lacks any of it sends the same alert, so the cause can't be narrowed down.
pub fn requirements() -> String {
    format!(
        "a key exchange with X25519, P-256, P-384 or ML-KEM, a cipher suite with ECDHE and AES-GCM or ChaCha20, and a \
         key of {}",
        signature::SUPPORTED_KEYS
    )
}

/// The cause, if the handshake failed because the verifier refused the server.
pub fn refusal(error: &Error) -> Option<String> {
    match error {
        Error::InvalidCertificate(CertificateError::Other(other)) if other.0.is::<Refusal>() => Some(other.to_string()),
        _ => None,
    }
}

#[derive(Debug)]
struct Verifier {
    trust: Arc<Trust>,
    /// Not every host name is a valid `ServerName`.
    host: String,
    algorithms: WebPkiSupportedAlgorithms,
}

#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Refusal(String);

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        sent: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let (roots, host) = match &*self.trust {
            Trust::Anything => return Ok(ServerCertVerified::assertion()),
            Trust::Chain(roots) => (roots, None),
            Trust::ChainAndName(roots) => (roots, Some(self.host.as_str())),
        };
        roots.verify(leaf, sent, host, now, self.algorithms.all).map_err(refuse)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let certificate = parse(certificate)?;
        if !matches!(*self.trust, Trust::Anything) && !certificate.may_sign_key_exchange() {
            return Err(refuse("its certificate isn't for TLS servers: its key usage has no digitalSignature".into()));
        }
        let scheme = self.algorithms.mapping.iter().find(|(scheme, _)| *scheme == signed.scheme);
        if scheme.is_some_and(|(_, all)| signature::is_by(&certificate, message, signed.signature(), all)) {
            Ok(HandshakeSignatureValid::assertion())
        } else {
            Err(bad_signature(&certificate))
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let certificate = parse(certificate)?;
        let key = certificate.x509.public_key.encoded.into();
        verify_tls13_signature_with_raw_key(message, &key, signed, &self.algorithms)
            .map_err(|_| bad_signature(&certificate))
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

fn parse(der: &[u8]) -> Result<Certificate<'_>, Error> {
    Certificate::parse(der).ok_or_else(|| refuse(NOT_X509.into()))
}

fn bad_signature(certificate: &Certificate<'_>) -> Error {
    refuse(match signature::check_key(certificate) {
        Ok(()) => "its handshake signature is invalid, so it doesn't have the key of its certificate".into(),
        Err(cause) => format!("its certificate {cause}"),
    })
}

fn refuse(cause: String) -> Error {
    CertificateError::Other(OtherError(Arc::new(Refusal(cause)))).into()
}
