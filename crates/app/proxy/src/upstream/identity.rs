//! Client certificates with their keys.

use std::fmt;
use std::sync::{Arc, OnceLock};

use kafkascope_certificates::certificate::Certificate;
use rustls::SignatureScheme;
use rustls::client::ResolvesClientCert;
use rustls::crypto::aws_lc_rs::sign::any_supported_type;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::sign::{CertifiedKey, SigningKey};

const MAX_CHAIN: usize = 10;

/// A private key and its certificate chain.
pub(crate) struct Identity {
    key: Arc<CertifiedKey>,
    subject: String,
    /// The encoded names of the chain's issuers.
    issuers: Vec<Vec<u8>>,
}

/// Chooses the client certificate of one connection.
#[derive(Debug)]
pub(super) struct Chooser {
    pub(super) identities: Arc<[Identity]>,
    /// Set when the broker asks for a certificate.
    pub(super) choice: OnceLock<Choice>,
}

/// The answer to a broker's request for a certificate.
#[derive(Debug)]
pub(super) enum Choice {
    NoCertificate,
    NoSignatureScheme,
    Sent { subject: String, has_known_issuer: bool },
}

impl Identity {
    /// Finds the certificate of a key in PKCS#8, PKCS#1 or SEC1 format, and its issuers. Earlier ones are preferred.
    pub(crate) fn new(key: &[u8], certificates: &[&CertificateDer<'static>]) -> Result<Self, String> {
        let certificates: Vec<_> = certificates.iter().filter_map(|der| Certificate::parse(der)).collect();
        if certificates.is_empty() {
            return Err("no certificate for the private key".into());
        }
        let key = load(key).ok_or(
            "unsupported private key: use RSA with 2048 to 8192 bits, ECDSA P-256, P-384 or P-521, or Ed25519",
        )?;
        let public_key = key.public_key();
        let leaf = (certificates.iter())
            .find(|certificate| public_key.as_deref() == Some(certificate.x509.public_key.encoded))
            .ok_or("the private key doesn't match the certificate")?;
        let subject = leaf.subject();
        leaf.check_validity(UnixTime::now()).map_err(|cause| format!("the client certificate {subject} {cause}"))?;
        let mut chain = vec![leaf];
        while let Some(last) = chain.last().filter(|last| chain.len() < MAX_CHAIN && !last.is_self_issued())
            && let Some(issuer) = certificates.iter().find(|issuer| last.names_as_issuer(issuer))
        {
            chain.push(issuer);
        }
        let issuers = chain.iter().map(|link| link.x509.issuer.encoded.to_vec()).collect();
        let chain = chain.iter().map(|link| link.der.to_vec().into()).collect();
        Ok(Self { key: Arc::new(CertifiedKey::new(chain, key)), subject, issuers })
    }
}

impl fmt::Debug for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Identity").field("subject", &self.subject).finish_non_exhaustive()
    }
}

impl ResolvesClientCert for Chooser {
    fn resolve(&self, authorities: &[&[u8]], schemes: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        let has_known_issuer = |identity: &&Identity| {
            authorities.is_empty() || identity.issuers.iter().any(|issuer| authorities.contains(&issuer.as_slice()))
        };
        let mut usable = self.identities.iter().filter(|identity| identity.key.key.choose_scheme(schemes).is_some());
        let chosen = usable.clone().find(has_known_issuer).or_else(|| usable.next());
        self.choice.get_or_init(|| match &chosen {
            Some(chosen) => {
                Choice::Sent { subject: chosen.subject.clone(), has_known_issuer: has_known_issuer(chosen) }
            }
            None if self.identities.is_empty() => Choice::NoCertificate,
            None => Choice::NoSignatureScheme,
        });
        chosen.map(|identity| Arc::clone(&identity.key))
    }

    fn has_certs(&self) -> bool {
        !self.identities.is_empty()
    }
}

fn load(key: &[u8]) -> Option<Arc<dyn SigningKey>> {
    any_supported_type(&PrivateKeyDer::try_from(key).ok()?).ok()
}
