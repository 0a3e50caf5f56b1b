//! The certificate authorities that TLS clients trust.

use std::path::Path;

use kafkascope_base::{saved_text, small_file};
use rustls::RootCertStore;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

/// Those of the operating system, or of `SSL_CERT_FILE` and `SSL_CERT_DIR`. Unreadable ones are skipped.
pub(crate) fn system() -> Vec<CertificateDer<'static>> {
    rustls_native_certs::load_native_certs().certs
}

/// Those in a PEM or DER file. Errors don't include its name.
pub(crate) fn read(path: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let bytes = small_file::read(path, 16 << 20).map_err(|error| error.to_string())?;
    let mut certificates = match saved_text::decode(&bytes) {
        // The parser's errors can quote lines, and the file may also have a private key.
        Ok(text) => CertificateDer::pem_slice_iter(text.as_bytes())
            .collect::<Result<Vec<_>, _>>()
            .map_err(|_| "invalid PEM data")?,
        Err(_) => vec![CertificateDer::from(bytes)],
    };
    certificates.retain(|certificate| RootCertStore::empty().add(certificate.clone()).is_ok());
    if certificates.is_empty() {
        return Err(
            "no certificate in PEM or DER format; to convert a Java trust store, use `keytool -list -rfc`".into()
        );
    }
    Ok(certificates)
}
