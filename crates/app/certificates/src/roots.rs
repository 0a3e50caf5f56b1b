//! Reads the file of `--registry-ca`.

use std::path::Path;

use kafkascope_base::{saved_text, small_file};

use super::pem::{Layout, Sections};
use super::{Roots, pem};

/// The certificates in a PEM or DER file. Errors don't include its name.
pub fn read(path: &Path) -> Result<Roots, String> {
    const INVALID: &str = "invalid PEM data";
    let bytes = small_file::read(path, 16 << 20).map_err(|error| error.to_string())?;
    let sections = Sections::parse(&saved_text::decode_lossy(&bytes), Layout::Lines).ok_or(INVALID)?;
    let note = if sections.has_skipped { format!(" ({})", pem::SKIPPED) } else { String::new() };
    let found = sections.all.iter().filter(|section| section.is_certificate());
    let certificates: Option<Vec<_>> = found.map(|section| Some(section.decode()?.into_contents().into())).collect();
    let certificates = if sections.all.is_empty() { vec![bytes.into()] } else { certificates.ok_or(INVALID)? };
    let roots = Roots::new(&certificates, &format!("the file of --registry-ca{note}"));
    if roots.is_empty() {
        let remedy = "to convert a Java trust store, use `keytool -list -rfc`";
        return Err(format!("no certificate in PEM or DER format{note}; {remedy}"));
    }
    Ok(roots)
}
