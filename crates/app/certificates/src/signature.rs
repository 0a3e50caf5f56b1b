//! Verifies signatures, and names the keys and algorithms that AWS-LC doesn't have.

use kafkascope_traffic::x509::{X509, oid};
use rustls::pki_types::{SignatureVerificationAlgorithm, alg_id};

use super::certificate::Certificate;
use super::der::{Der, INTEGER, SEQUENCE};

pub type Algorithms<'a> = &'a [&'a dyn SignatureVerificationAlgorithm];

pub(super) const SUPPORTED_KEYS: &str = "RSA with 2048 to 8192 bits, ECDSA P-256, P-384 or P-521, Ed25519 or ML-DSA";
const KEYS_OF_FIXED_SIZE: [alg_id::AlgorithmIdentifier; 7] = [
    alg_id::ECDSA_P256,
    alg_id::ECDSA_P384,
    alg_id::ECDSA_P521,
    alg_id::ED25519,
    alg_id::ML_DSA_44,
    alg_id::ML_DSA_65,
    alg_id::ML_DSA_87,
];

/// Whether the issuer's key signed a certificate.
pub(super) fn has_issued(issuer: &Certificate<'_>, certificate: &Certificate<'_>, all: Algorithms<'_>) -> bool {
    let X509 { signed, signed_algorithm, signature_algorithm, signature, .. } = &certificate.x509;
    signature.unused == 0
        && signature_algorithm == signed_algorithm
        && is_by(issuer, signed, signature.bytes, &algorithms(certificate, all))
}

/// Whether the key of a certificate made a signature with one of the algorithms.
pub(super) fn is_by(signer: &Certificate<'_>, message: &[u8], signature: &[u8], algorithms: Algorithms<'_>) -> bool {
    let key = signer.x509.public_key.key;
    algorithms.iter().any(|algorithm| {
        key_type(signer) == &*algorithm.public_key_alg_id()
            && algorithm.verify_signature(key, message, signature).is_ok()
    })
}

/// Explains a signature that can't be verified. The error continues a sentence about the certificate.
pub(super) fn check_key(certificate: &Certificate<'_>) -> Result<(), String> {
    let key = certificate.x509.public_key.key;
    let is = |id: alg_id::AlgorithmIdentifier| key_type(certificate) == &*id;
    let name = if is(alg_id::RSA_ENCRYPTION) {
        let modulus = Der(key).enter(SEQUENCE).and_then(|mut numbers| numbers.take(INTEGER)).unwrap_or_default();
        match 8 * modulus.iter().skip_while(|byte| **byte == 0).count() {
            2048..=8192 => return Ok(()),
            bits => format!("RSA with {bits} bits"),
        }
    } else if KEYS_OF_FIXED_SIZE.into_iter().any(is) {
        return Ok(());
    } else {
        match &*oid::dotted(certificate.x509.public_key.algorithm.id) {
            "1.2.840.10045.2.1" => "ECDSA with another curve, or with explicit parameters".into(),
            "1.2.840.10040.4.1" => "DSA".into(),
            "1.2.840.113549.1.1.10" => "RSA-PSS".into(),
            "1.3.101.113" => "Ed448".into(),
            _ => "an unknown type".into(),
        }
    };
    Err(format!("has a key that kafkascope doesn't support ({name}); it needs {SUPPORTED_KEYS}"))
}

/// Like [`check_key`], for the algorithm with which a certificate is signed.
pub(super) fn check_algorithm(certificate: &Certificate<'_>, all: Algorithms<'_>) -> Result<(), String> {
    if !algorithms(certificate, all).is_empty() {
        return Ok(());
    }
    let id = oid::dotted(certificate.x509.signature_algorithm.id);
    let name = match &*id {
        "1.2.840.113549.1.1.4" => "MD5",
        "1.2.840.113549.1.1.5" | "1.2.840.10045.4.1" => "SHA-1",
        "1.2.840.113549.1.1.14" | "1.2.840.10045.4.3.1" => "SHA-224",
        "1.2.840.113549.1.1.10" => "RSA-PSS with another hash than SHA-2, or a salt of another length than the hash",
        _ if id.starts_with("2.16.840.1.101.3.4.3.") => "SHA-3 or SLH-DSA",
        _ => "an unknown one",
    };
    Err(format!("is signed with an algorithm that kafkascope doesn't support ({name}); have it signed with SHA-256"))
}

/// Those that can verify the signature on a certificate.
fn algorithms<'s>(certificate: &Certificate<'_>, all: Algorithms<'s>) -> Vec<&'s dyn SignatureVerificationAlgorithm> {
    let identifier = Der(certificate.der).enter(SEQUENCE).and_then(|mut parts| {
        parts.take(SEQUENCE)?;
        parts.take(SEQUENCE)
    });
    all.iter().copied().filter(|algorithm| identifier == Some(&*algorithm.signature_alg_id())).collect()
}

fn key_type<'a>(certificate: &Certificate<'a>) -> &'a [u8] {
    let key = Der(certificate.x509.public_key.encoded).enter(SEQUENCE);
    key.and_then(|mut parts| parts.take(SEQUENCE)).unwrap_or_default()
}
