//! Verifies the certificates of brokers.
//!
//! rustls verifies chains wherever it can. It rejects some certificates that Java and OpenSSL accept and that Kafka
//! clusters often have: those that are themselves in the trust store, of version 1, marked as a CA, or with the host
//! only in the common name. Their chains are verified here, and rejected if they have constraints that aren't
//! implemented.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, OtherError, RootCertStore, SignatureScheme};

use super::certificate::{Algorithms, Certificate, NameSource};

/// Limits the work for a chain that is verified here.
const MAX_INTERMEDIATES: usize = 8;

/// What a broker's certificate must satisfy.
#[derive(Debug)]
pub(crate) enum Trust {
    Anything,
    Chain(Roots),
    ChainAndName(Roots),
}

/// Trusted certificates.
#[derive(Debug)]
pub(crate) struct Roots {
    certificates: Vec<CertificateDer<'static>>,
    authorities: RootCertStore,
    /// The property that they are from, or `None` for those of the system.
    property: Option<&'static str>,
}

/// Verifies the certificate of one connection.
#[derive(Debug)]
pub(super) struct Verifier {
    pub(super) trust: Arc<Trust>,
    /// Not every host name is a valid `ServerName`.
    pub(super) host: String,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
}

/// Why a certificate was rejected, as a complete message.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct Rejection(String);

impl Roots {
    pub(crate) fn new(certificates: Vec<CertificateDer<'static>>, property: Option<&'static str>) -> Self {
        let mut authorities = RootCertStore::empty();
        let roots = certificates.iter().filter(|der| Certificate::parse(der).is_some_and(|root| root.can_be_root()));
        authorities.add_parsable_certificates(roots.cloned());
        Self { certificates, authorities, property }
    }

    fn verify(
        &self,
        leaf: &Certificate<'_>,
        intermediates: &[CertificateDer<'_>],
        name: Option<NameSource>,
        now: UnixTime,
        algorithms: Algorithms<'_>,
    ) -> Result<(), String> {
        leaf.check_validity(now).map_err(|cause| format!("its certificate {cause}"))?;
        if self.certificates.iter().any(|trusted| **trusted == *leaf.der) {
            return Ok(());
        }
        // rustls doesn't apply name constraints to the common name.
        if leaf.is_version_1() || leaf.x509.is_ca() || name == Some(NameSource::Common) {
            return self.verify_chain(leaf, intermediates, now, algorithms);
        }
        let der = CertificateDer::from(leaf.der);
        let verified = ParsedCertificate::try_from(&der).and_then(|parsed| {
            verify_server_cert_signed_by_trust_anchor(&parsed, &self.authorities, intermediates, now, algorithms)
        });
        verified.map_err(|error| {
            if format!("{error:?}").contains("NameConstraintViolation") {
                return "its certificate has a name that the name constraints of its CA don't allow".into();
            }
            // The errors of rustls don't say which certificate they are about.
            let cause = self.verify_chain(leaf, intermediates, now, algorithms).err();
            cause.unwrap_or_else(|| format!("its certificate can't be verified ({error})"))
        })
    }

    /// Follows the issuers to a trusted one (RFC 5280, section 6.1), without trying alternative paths.
    fn verify_chain(
        &self,
        leaf: &Certificate<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
        algorithms: Algorithms<'_>,
    ) -> Result<(), String> {
        let roots: Vec<_> = self.certificates.iter().filter_map(|der| Certificate::parse(der)).collect();
        let sent: Vec<_> =
            intermediates.iter().take(MAX_INTERMEDIATES).filter_map(|der| Certificate::parse(der)).collect();
        leaf.check_extensions().map_err(|cause| format!("its certificate {cause}"))?;
        let mut current = leaf;
        for depth in 0..=MAX_INTERMEDIATES as u32 {
            let has_signed =
                |issuer: &&Certificate<'_>| current.names_as_issuer(issuer) && current.is_signed_by(issuer, algorithms);
            let root = roots.iter().find(has_signed);
            let issuer = root.or_else(|| sent.iter().filter(|other| other.der != current.der).find(has_signed));
            let Some(issuer) = issuer else {
                return Err(self.no_issuer(current, depth == 0, &roots, algorithms));
            };
            let about = |cause: &str| format!("the certificate of its CA {} {cause}", issuer.subject());
            if !issuer.can_be_root() || (root.is_none() && (issuer.is_version_1() || !issuer.x509.is_ca())) {
                return Err(about("may not sign certificates: it needs CA:TRUE and the key usage keyCertSign"));
            }
            let constraints = issuer.x509.basic_constraints().ok().flatten();
            if constraints.and_then(|found| found.value.path_len_constraint).is_some_and(|limit| depth > limit) {
                return Err(about("doesn't allow this many intermediate CAs"));
            }
            issuer.check_extensions().map_err(about)?;
            // As in Java and rustls, the dates of a trusted CA don't matter.
            if root.is_some() {
                return Ok(());
            }
            issuer.check_validity(now).map_err(|cause| about(&cause))?;
            current = issuer;
        }
        Err(format!("its certificate has more than {MAX_INTERMEDIATES} intermediate CAs"))
    }

    fn no_issuer(
        &self,
        last: &Certificate<'_>,
        is_leaf: bool,
        roots: &[Certificate<'_>],
        all: Algorithms<'_>,
    ) -> String {
        let (issuer, is_self_signed) = (last.issuer(), last.names_as_issuer(last));
        if !is_self_signed && last.signature_algorithms(all).is_empty() {
            return format!("{issuer} signed its certificate with an unsupported algorithm, such as SHA-1 or DSA");
        }
        let remedy = match self.property {
            Some(property) => format!("add it to {property}"),
            None => "the system doesn't trust it, so set ssl.truststore.location or ssl.ca.location".into(),
        };
        if is_leaf && is_self_signed {
            format!("its certificate {issuer} is self-signed and unknown; {remedy}")
        } else if roots.iter().any(|root| last.names_as_issuer(root)) {
            format!(
                "its certificate is signed by an unknown CA, {issuer} (the trusted CA of that name has another key, \
                 or an unsupported one); {remedy}"
            )
        } else {
            format!("its certificate is signed by an unknown CA, {issuer}; {remedy}")
        }
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let leaf = parse(leaf)?;
        let (roots, name) = match &*self.trust {
            Trust::Anything => return Ok(ServerCertVerified::assertion()),
            Trust::Chain(roots) => (roots, None),
            Trust::ChainAndName(roots) => (roots, Some(leaf.check_name(&self.host))),
        };
        let source = name.as_ref().and_then(|name| name.as_ref().ok().copied());
        roots.verify(&leaf, intermediates, source, now, self.algorithms.all).map_err(reject)?;
        name.transpose().map_err(|cause| {
            reject(format!(
                "its certificate {cause}; use a name that it has, or set ssl.endpoint.identification.algorithm \
                 to nothing (Java) or none (librdkafka)"
            ))
        })?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let certificate = parse(certificate)?;
        let algorithms = self.algorithms.mapping.iter().find(|(scheme, _)| *scheme == signed.scheme);
        if algorithms.is_some_and(|(_, algorithms)| certificate.has_signed(message, signed.signature(), algorithms)) {
            Ok(HandshakeSignatureValid::assertion())
        } else {
            Err(CertificateError::BadSignature.into())
        }
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let certificate = parse(certificate)?;
        verify_tls13_signature_with_raw_key(
            message,
            &certificate.x509.public_key().raw.into(),
            signed,
            &self.algorithms,
        )
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

fn parse(der: &[u8]) -> Result<Certificate<'_>, Error> {
    Certificate::parse(der).ok_or_else(|| reject("its certificate isn't valid X.509".into()))
}

fn reject(cause: String) -> Error {
    CertificateError::Other(OtherError(Arc::new(Rejection(cause)))).into()
}
