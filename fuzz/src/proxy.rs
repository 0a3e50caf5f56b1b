//! Reads the input as a file of a client, as certificates, as a response that the proxy rewrites, or as a broker's SCRAM tokens.

use kafkascope_protocol::protocol::ApiKey;
use kafkascope_proxy::fuzzing::{log_in, read_properties, read_store, rewrite, rewrite_arguments, verify};
use rustls::crypto::aws_lc_rs::default_provider;
use rustls::pki_types::{AlgorithmIdentifier, CertificateDer, InvalidSignature, SignatureVerificationAlgorithm};

use super::check_text;

/// The input is a password, a zero byte, and the file.
pub fn store(data: &[u8]) {
    let Some((password, file)) = text_and_rest(data) else { return };
    for cause in read_store(file, password).into_iter().filter_map(Result::err) {
        check_line(&cause);
    }
}

/// The input is the file. Its words are also read as the arguments of a client.
pub fn properties(data: &[u8]) {
    let words: Vec<_> = String::from_utf8_lossy(data).split_whitespace().map(Into::into).collect();
    assert_eq!(rewrite_arguments(&words), words);
    for message in read_properties(data).unwrap_or_else(|cause| vec![cause]) {
        check_line(&message);
    }
}

/// The input is a host, a zero byte, and certificates in DER: the server's, those that it sends, and the trusted one.
pub fn chain(data: &[u8]) {
    let Some((host, mut rest)) = text_and_rest(data) else { return };
    let host = Some(host).filter(|host| !host.is_empty());
    let mut certificates = Vec::new();
    while let [_, 0x82, high, low, ..] = *rest {
        let length = rest.len().min(4 + usize::from(u16::from_be_bytes([high, low])));
        certificates.extend(rest.split_off(..length).map(CertificateDer::from));
    }
    let Some((root, chain)) = certificates.split_last() else { return };
    let trusted = std::slice::from_ref(root);
    let real = default_provider().signature_verification_algorithms.all;
    let credulous: Vec<_> = real.iter().copied().map(Credulous).collect();
    let credulous: Vec<_> = credulous.iter().map(|one| one as &dyn SignatureVerificationAlgorithm).collect();
    assert!(verify(chain, &[], host, &credulous).is_err(), "accepted without a trusted certificate");
    match verify(chain, trusted, host, &credulous) {
        Ok(()) => {
            assert_eq!(verify(chain, trusted, None, &credulous), Ok(()), "refused without the host");
            assert!(verify(chain, trusted, host, &[]).is_err() || chain.first() == Some(root), "needs no signature");
            verify(chain, trusted, host, real).unwrap_or_else(|cause| check_line(&cause));
        }
        Err(cause) => check_line(&cause),
    }
}

/// The input is a byte each for the API key, the version and the length of the local host, and the response without
/// its size.
pub fn response(data: &[u8]) {
    const PORT: u16 = 9901;
    let Some((&[key, version, length], body)) = data.split_first_chunk() else { return };
    let framed = |body: &[u8]| [&(body.len() as u32).to_be_bytes(), body].concat();
    let (frame, host) = (framed(body), "h".repeat(usize::from(length).max(1)));
    let forward = |frame: &[u8]| rewrite(ApiKey(key.into()), version.into(), frame, &host, PORT);
    let Some(first) = forward(&frame) else { return };
    first.notes.iter().for_each(|note| check_line(note));
    assert_eq!(first.frame.get(4..).map(framed).as_ref(), Some(&first.frame), "wrong size");
    if first.replaced.is_empty() && first.notes.is_empty() {
        assert_eq!(first.frame, frame, "changed without a reason");
    }
    // A client finds the same brokers, and only the local address.
    let second = forward(&first.frame).expect("the same request");
    if first.notes.is_empty() {
        let local: Vec<_> = first.replaced.iter().map(|(id, ..)| (*id, host.clone(), PORT)).collect();
        assert_eq!((second.replaced, second.frame, second.notes), (local, first.frame, Vec::new()));
    }
}

/// The input is the broker's first token, a zero byte, and its last one.
pub fn scram(data: &[u8]) {
    let mut tokens = data.splitn(2, |byte| *byte == 0);
    let outcome = log_in(tokens.next().unwrap_or_default(), tokens.next().unwrap_or_default());
    check_line(&outcome.expect_err("accepted without the password"));
}

/// Accepts every signature, so that changed certificates reach the other checks.
#[derive(Debug)]
struct Credulous(&'static dyn SignatureVerificationAlgorithm);

impl SignatureVerificationAlgorithm for Credulous {
    fn verify_signature(&self, _: &[u8], _: &[u8], _: &[u8]) -> Result<(), InvalidSignature> {
        Ok(())
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.0.public_key_alg_id()
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.0.signature_alg_id()
    }
}

fn text_and_rest(data: &[u8]) -> Option<(&str, &[u8])> {
    let (text, rest) = data.split_at(data.iter().position(|byte| *byte == 0)?);
    Some((std::str::from_utf8(text).ok()?, rest.get(1..)?))
}

fn check_line(message: &str) {
    assert!(!message.is_empty() && !message.contains('\n'), "{message:?}");
    check_text(message);
}
