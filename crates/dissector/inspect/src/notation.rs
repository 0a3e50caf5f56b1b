//! Bytes as they are, as hex, or as source code.

use std::io::{self, Write};

use kafkascope_base::units::byte_count;
use kafkascope_formats::escape;
use kafkascope_formats::format::FormatOptions;
use kafkascope_pipeline::{Input, Summary};
use kafkascope_protocol::dissect::Marks;

use super::reader;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Notation {
    Hex,
    Rust,
    Go,
    Python,
    C,
}

impl Notation {
    /// Code ends with a line break, and hex doesn't.
    pub fn text(self, bytes: &[u8]) -> String {
        let mut text = String::new();
        self.append(&mut text, bytes, "");
        text
    }

    /// `suffix` ends the name of the variable.
    fn append(self, text: &mut String, bytes: &[u8], suffix: &str) {
        let (start, indent, end) = match self {
            Self::Hex => {
                for (index, chunk) in bytes.chunks(16).enumerate() {
                    text.extend([if index == 0 { "" } else { "\n" }, &row(chunk, "", "")]);
                }
                return;
            }
            Self::Rust => (format!("let bytes{suffix}: [u8; {}] = [", bytes.len()), "    ", "];"),
            Self::Go => (format!("bytes{suffix} := []byte{{"), "\t", "}"),
            Self::Python => (format!("data{suffix} = bytes(["), "    ", "])"),
            Self::C => (format!("static const unsigned char bytes{suffix}[{}] = {{", bytes.len()), "    ", "};"),
        };
        text.extend([start.as_str(), "\n"]);
        for chunk in bytes.chunks(12) {
            text.extend([indent, &row(chunk, "0x", ","), "\n"]);
        }
        text.extend([end, "\n"]);
    }

    fn comment(self) -> Option<&'static str> {
        match self {
            Self::Hex => None,
            Self::Python => Some("#"),
            Self::Rust | Self::Go | Self::C => Some("//"),
        }
    }
}

/// The bytes of several messages, separated by empty lines.
#[derive(Debug)]
pub struct Listing {
    /// Without one, the bytes follow each other as they are.
    notation: Option<Notation>,
    is_empty: bool,
}

impl Listing {
    pub fn new(notation: Option<Notation>) -> Self {
        Self { notation, is_empty: true }
    }

    /// The output for the next message. In code, `about` is its comment, and `number` ends the name of its variable.
    pub fn entry(&mut self, number: u64, about: &str, bytes: &[u8]) -> Vec<u8> {
        let Some(notation) = self.notation else { return bytes.to_vec() };
        let is_first = std::mem::take(&mut self.is_empty);
        let separator = if is_first { "" } else { "\n" };
        let comment = notation.comment().map(|mark| format!("{mark} {}\n", escape::visible(about)));
        // Whether others follow isn't known at the first one.
        let suffix = if is_first { String::new() } else { format!("_{number}") };
        // The text is up to six times as long as the bytes, so it is built in one place.
        let mut text = format!("{separator}{}", comment.unwrap_or_default());
        notation.append(&mut text, bytes, &suffix);
        if notation == Notation::Hex {
            text.push('\n');
        }
        text.into_bytes()
    }
}

fn row(bytes: &[u8], prefix: &str, suffix: &str) -> String {
    bytes.iter().map(|byte| format!("{prefix}{byte:02x}{suffix}")).collect::<Vec<_>>().join(" ")
}

/// Writes the bytes of messages, separated by empty lines. Hex has no comments, so `warn` is told of incomplete ones.
///
/// Messages with secrets are [unavailable](Summary::unavailable): masked bytes would look like real ones.
pub fn write<'p>(
    input: Input<'_, 'p>,
    (notation, warn): (Option<Notation>, fn(&str)),
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    let mut listing = Listing::new(notation);
    let mut first_withheld = None;
    let mut withheld_count = 0_u64;
    let mut summary = reader::read(input, options, &mut |captured| {
        let message = captured.decode(options);
        let number = message.number;
        if message.contains_secret(0) || captured.envelope.layout.marks.has(Marks::MASKED_ECHO) {
            first_withheld.get_or_insert(number);
            withheld_count += 1;
            return Ok(());
        }
        let mut about = format!("message {number}: {}", message.label());
        if let Some(cut) = captured.envelope.layout.cut() {
            about = format!("{about}, truncated after {} by {}", byte_count(message.frame.len() as u64), cut.found());
            warn(&about);
        }
        out.write_all(&listing.entry(number, &about, &message.frame))?;
        out.flush()
    })?;
    let refusal = first_withheld.map(|first| match withheld_count - 1 {
        0 => format!("message {first} contains a secret; use --show-secrets to print its bytes"),
        more => format!("message {first} and {more} more contain secrets; use --show-secrets to print their bytes"),
    });
    summary.unavailable = summary.unavailable.into_iter().chain(refusal).reduce(|one, other| format!("{one}; {other}"));
    Ok(summary)
}
