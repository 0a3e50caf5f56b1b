//! Reads PEM text with the `pem` crate, after removing what clients allow around and between its lines.

pub use ::pem::Pem;

const BEGIN: &str = "-----BEGIN ";
/// What to say if [`Sections::has_skipped`] is set.
pub const SKIPPED: &str = "a certificate in it is ignored, because its first line doesn't start with -----BEGIN";

/// Where a section may start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Layout {
    /// At the start of a line, as for OpenSSL.
    Lines,
    /// Anywhere but in a comment. Line breaks may be missing or written as `\n`, as in the value of a property.
    /// As for Kafka's own parser, any number of dashes may be around `BEGIN` and `END`.
    Free,
}

/// The content of PEM text.
#[derive(Default)]
pub struct Sections {
    /// In the order of the text.
    pub all: Vec<Section>,
    /// There is a certificate that is neither commented out nor starts in the right way.
    pub has_skipped: bool,
}

/// A section that isn't decoded yet, so that damage in one that nobody needs does no harm.
pub struct Section {
    /// What follows `BEGIN`, such as `CERTIFICATE`.
    pub label: String,
    /// The section in the strict form of RFC 7468.
    text: String,
}

const CERTIFICATE_LABELS: [&str; 3] = ["CERTIFICATE", "X509 CERTIFICATE", "TRUSTED CERTIFICATE"];
const END: &str = "-----END ";
const DASHES: &str = "-----";
/// The header that has the cipher of a key in OpenSSL's traditional format.
pub const CIPHER_HEADER: &str = "DEK-Info";

impl Sections {
    /// `None` if a section has no end. Lines must end with `\n`.
    pub fn parse(text: &str, layout: Layout) -> Option<Self> {
        let text = match layout {
            Layout::Lines => text,
            Layout::Free => &with_strict_boundaries(&text.replace("\\r", "").replace("\\n", "\n")),
        };
        let mut sections = Self::default();
        let mut rest = text;
        while let Some((before, after_begin)) = rest.split_once(BEGIN) {
            sections.note_skipped(before);
            // It is also empty after the end of a section: files are concatenated without their last line break.
            let line_start = before.rsplit('\n').next().unwrap_or_default();
            if line_start.is_empty() || layout == Layout::Free && !is_comment(line_start) {
                let (section, after) = Section::read(after_begin)?;
                sections.all.push(section);
                rest = after;
            } else {
                sections.has_skipped |= !is_comment(line_start) && starts_with_certificate_label(after_begin);
                rest = after_begin.split_once('\n').map_or("", |(_, next_lines)| next_lines);
            }
        }
        sections.note_skipped(rest);
        Some(sections)
    }

    /// Looks at the text between sections. Word processors replace the hyphens by dashes.
    fn note_skipped(&mut self, text: &str) {
        self.has_skipped |= text.lines().any(|line| !is_comment(line) && line.contains("BEGIN CERTIFICATE"));
    }
}

/// Whether text has the start of a section, in any layout.
pub fn has_section(text: &str) -> bool {
    text.contains(BEGIN) || with_strict_boundaries(text).contains(BEGIN)
}

/// Gives the first and the last line of each section five dashes on both sides, and single spaces.
fn with_strict_boundaries(text: &str) -> String {
    let mut strict = String::with_capacity(text.len());
    let mut rest = text;
    let mut follows_boundary = false;
    while !rest.is_empty() {
        let words_and_rest = rest.trim_start_matches('-');
        let (dashes, _) = rest.split_at(rest.len() - words_and_rest.len());
        let (words, after) = words_and_rest.split_at(words_and_rest.find('-').unwrap_or(words_and_rest.len()));
        let is_between_dashes = !dashes.is_empty() && !after.is_empty();
        let boundary = if is_between_dashes { strict_boundary(words) } else { None };
        match &boundary {
            Some(boundary) => strict.extend([DASHES, boundary, DASHES]),
            // These dashes close the previous boundary, which already has its five.
            None if follows_boundary => strict.push_str(words),
            None => strict.extend([dashes, words]),
        }
        follows_boundary = boundary.is_some();
        rest = after;
    }
    strict
}

/// The words of a line such as `BEGIN CERTIFICATE`, with single spaces. `None` for other text.
fn strict_boundary(words: &str) -> Option<String> {
    let (keyword, label) = words.split_once(' ')?;
    let is_in_label = |byte: u8| byte.is_ascii_uppercase() || byte.is_ascii_digit() || byte == b' ';
    if !matches!(keyword, "BEGIN" | "END") || label.trim().is_empty() || !label.bytes().all(is_in_label) {
        return None;
    }
    Some([keyword].into_iter().chain(label.split_whitespace()).collect::<Vec<_>>().join(" "))
}

/// Only for lines between sections. In a section, a line of base64 can start with `//`.
fn is_comment(line: &str) -> bool {
    ["#", ";", "//"].iter().any(|mark| line.trim_start().starts_with(mark))
}

fn starts_with_certificate_label(text: &str) -> bool {
    text.split('-').next().is_some_and(|label| CERTIFICATE_LABELS.contains(&label))
}

impl Section {
    /// Reads what follows [`BEGIN`], and returns the text after the section.
    fn read(text: &str) -> Option<(Self, &str)> {
        let (label, rest) = text.split_once(DASHES)?;
        let (body, rest) = rest.split_once(END)?;
        let (end_label, rest) = rest.split_once(DASHES)?;
        let text = format!("{BEGIN}{label}{DASHES}\n{}{END}{end_label}{DASHES}\n", normalize(body));
        Some((Self { label: label.to_owned(), text }, rest))
    }

    /// Whether it is a certificate.
    pub fn is_certificate(&self) -> bool {
        CERTIFICATE_LABELS.contains(&&*self.label)
    }

    /// `None` if it is damaged.
    pub fn decode(&self) -> Option<Pem> {
        ::pem::parse(&self.text).ok()
    }
}

/// Puts each header on a line of its own, and one empty line after them. In a setting, lines may be indented, or joined by
/// spaces.
fn normalize(body: &str) -> String {
    let mut headers = String::new();
    let mut data = String::new();
    let is_content = |line: &&str| !line.is_empty() && !line.starts_with(['#', ';']);
    for line in body.lines().map(str::trim).filter(is_content) {
        if let Some((_, rest)) = line.split_once(&format!("{CIPHER_HEADER}:")) {
            let rest = rest.trim_start();
            let (cipher, joined_lines) = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
            headers.extend([CIPHER_HEADER, ": ", cipher, "\n"]);
            data.push_str(joined_lines);
        } else if line.contains(':') && data.is_empty() {
            headers.extend([line, "\n"]);
        } else {
            data.push_str(line);
        }
    }
    if headers.is_empty() { format!("{data}\n") } else { format!("{headers}\n{data}\n") }
}

#[cfg(test)]
mod tests;
