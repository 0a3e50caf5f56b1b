//! Finds the sections of PEM text.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

pub const BEGIN: &str = "-----BEGIN ";
/// What to say if [`Sections::has_skipped`] is set.
pub const SKIPPED: &str = "a certificate in it is ignored, because its first line doesn't start with -----BEGIN";

/// Where a section may start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Layout {
    /// At the start of a line, as for OpenSSL.
    Lines,
    /// Anywhere but in a comment. Line breaks may be missing or written as `\n`, as in the value of a property.
    Free,
}

/// The content of PEM text.
#[derive(Default)]
pub struct Sections {
    /// Labels and bodies.
    pub all: Vec<(String, String)>,
    /// There is a certificate that is neither commented out nor starts in the right way.
    pub has_skipped: bool,
}

impl Sections {
    /// `None` if a section has no end. Lines must end with `\n`.
    pub fn parse(text: &str, layout: Layout) -> Option<Self> {
        let text = if layout == Layout::Free { &text.replace("\\r", "").replace("\\n", "\n") } else { text };
        let is_comment = |line: &&str| ["#", ";", "//"].iter().any(|mark| line.trim_start().starts_with(mark));
        let text: String = text.split_inclusive('\n').filter(|line| !is_comment(line)).collect();
        let (mut sections, mut parts) = (Self::default(), text.split(BEGIN));
        let mut between = parts.next()?;
        let mut starts_line = between.is_empty() || between.ends_with('\n');
        // Word processors replace the hyphens by dashes.
        sections.has_skipped = between.contains("BEGIN CERTIFICATE");
        for part in parts {
            if starts_line || layout == Layout::Free {
                let (label, rest) = part.split_once("-----")?;
                let (body, rest) = rest.split_once("-----END ")?;
                sections.all.push((label.to_owned(), body.to_owned()));
                between = rest.split_once("-----").map_or("", |(_, after)| after);
            } else {
                between = part;
                sections.has_skipped |= part.split('-').next().is_some_and(is_certificate);
            }
            sections.has_skipped |= between.contains("BEGIN CERTIFICATE");
            // Nothing is between files that were concatenated without their last line break.
            starts_line = between.is_empty() || between.ends_with('\n');
        }
        Some(sections)
    }
}

/// Whether a section with this label is a certificate.
pub fn is_certificate(label: &str) -> bool {
    matches!(label, "CERTIFICATE" | "X509 CERTIFICATE" | "TRUSTED CERTIFICATE")
}

/// Decodes a body.
pub fn decode(body: &str) -> Option<Vec<u8>> {
    STANDARD.decode(body.split_whitespace().collect::<String>()).ok()
}
