//! Files for a message that no capture has: a changed copy, or a repair.

use std::io::Write as _;
use std::sync::Arc;

use anyhow::Context as _;
use kafkascope_formats::encoded_capture::capture_of;
use kafkascope_formats::json_document::JsonDocument;
use kafkascope_formats::tree_json;
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_protocol::dissect::DecodeOptions;

use super::copy::Copied;

#[derive(Debug, Clone, Copy)]
pub(crate) enum UnsentFormat {
    Pcapng,
    Json,
    Ndjson,
    Tree,
    Bytes,
}

/// The letters are those for saving captured messages.
const FORMATS: [(char, UnsentFormat, &str); 5] = [
    ('p', UnsentFormat::Pcapng, "pcapng     a capture with generated packets"),
    ('j', UnsentFormat::Json, "JSON       one indented document"),
    ('m', UnsentFormat::Ndjson, "NDJSON     one line"),
    ('t', UnsentFormat::Tree, "NDJSON     the tree, with the offset of each field"),
    ('b', UnsentFormat::Bytes, "bytes      as they would be sent"),
];

impl UnsentFormat {
    pub(crate) fn menu() -> impl Iterator<Item = (char, &'static str)> {
        FORMATS.into_iter().map(|(letter, _, text)| (letter, text))
    }

    pub(crate) fn with_letter(letter: char) -> Option<Self> {
        FORMATS.into_iter().find(|(known, ..)| *known == letter).map(|(_, format, _)| format)
    }

    pub(crate) fn render(
        self,
        message: &DecodedMessage<'static>,
        decoding: DecodeOptions<'static>,
    ) -> anyhow::Result<Copied> {
        let mut content = Vec::new();
        let extension = match self {
            Self::Ndjson => {
                content = json(message, decoding);
                "ndjson"
            }
            Self::Json => {
                let mut document = JsonDocument::new(&mut content);
                document.write_all(&json(message, decoding))?;
                document.finish()?;
                "json"
            }
            Self::Tree => {
                content.extend(b"{\"tree\":");
                tree_json::write_subtree(&mut content, &message.describer(), 0);
                content.extend(b"}\n");
                "tree"
            }
            Self::Pcapng if decoding.show_secrets && has_secret(message, decoding) => {
                anyhow::bail!("the copy has a secret, which a saved capture must not have; b saves its bytes")
            }
            Self::Pcapng => {
                let (envelope, frame) =
                    message.to_item().as_message().context("only a request or response has packets")?;
                content = capture_of(decoding.catalog, &envelope, frame)?;
                "pcapng"
            }
            Self::Bytes => {
                content.clone_from(&message.frame);
                "bin"
            }
        };
        Ok(Copied { what: message.reference(), file_name: format!("{}.{extension}", file_stem(message)), content })
    }
}

fn has_secret(message: &DecodedMessage<'static>, decoding: DecodeOptions<'static>) -> bool {
    let withholding = DecodeOptions { show_secrets: false, ..decoding.impatient() };
    DecodedMessage::pasted(&message.to_item(), message.number, withholding, &Arc::default()).contains_secret(0)
}

/// A message as a line of JSON, with the values of its tree.
pub(crate) fn json(message: &DecodedMessage<'static>, decoding: DecodeOptions<'static>) -> Vec<u8> {
    message.to_item().json(message.tree.decode_options().unwrap_or(decoding))
}

/// `message-20`, or `message-20-repaired`.
pub(crate) fn file_stem(message: &DecodedMessage<'_>) -> String {
    format!("message{}", message.reference().replace(['#', ' '], "-"))
}
