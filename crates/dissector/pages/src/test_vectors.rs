//! Test vectors for other implementations: messages as lines of JSON, each with its bytes and its values.

use kafkascope_base::text::write_hex;
use kafkascope_protocol::dissect::{DecodeOptions, MessageLayout, dissect};
use kafkascope_protocol::encode::{edges_frame, example_frame, minimal_frame};
use kafkascope_protocol::protocol::{Api, Catalog, Side};
use kafkascope_render::json::{JsonWriter, close_bracket, member};

/// The values of a vector.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VectorValues {
    /// Zeros and empty strings, as on the layout page.
    Minimal,
    /// Typical values.
    Example,
    /// What decoders get wrong.
    Edges,
}

impl VectorValues {
    pub const ALL: [Self; 3] = [Self::Minimal, Self::Example, Self::Edges];

    pub fn name(self) -> &'static str {
        match self {
            Self::Minimal => "minimal",
            Self::Example => "example",
            Self::Edges => "edges",
        }
    }
}

/// One message of an API.
#[derive(Debug, Clone, Copy)]
pub struct TestVector<'a> {
    pub api: &'a Api,
    pub version: i16,
    pub side: Side,
    pub values: VectorValues,
}

impl TestVector<'_> {
    /// The line of JSON, with its newline. `None` if the message can't be encoded, which takes a schema of the user.
    pub fn line(self, catalog: &Catalog) -> Option<Vec<u8>> {
        let Self { api, version, side, values } = self;
        let frame = match values {
            VectorValues::Minimal => minimal_frame(catalog, api.key, side, version)?,
            VectorValues::Example => example_frame(catalog, api.key, side, version)?,
            VectorValues::Edges => edges_frame(catalog, api.key, side, version)?,
        };
        let mut hex = String::new();
        for byte in &frame {
            write_hex(&mut hex, *byte);
        }

        let mut line = vec![b'{'];
        member(&mut line, b"\"api\":", &api.name);
        let (key, side_name, instance) = (api.key.0, side.as_str(), values.name());
        let members = format!(
            r#","apiKey":{key},"apiVersion":{version},"type":"{side_name}","_instance":"{instance}","_hex":"{hex}","#
        );
        line.extend(members.into_bytes());

        // The passwords and tokens of a vector are made up, and a test needs them to compare its values.
        let decoding = DecodeOptions { show_secrets: true, ..DecodeOptions::new(catalog) };
        let layout = MessageLayout::new(catalog, catalog.api_plan(api.key, side, version)?, side);
        let mut writer = JsonWriter::new(decoding, &mut line);
        dissect(&layout, &frame, &mut writer);
        writer.note_precision();
        drop(writer);
        close_bracket(&mut line, b'}');
        line.push(b'\n');
        Some(line)
    }
}
