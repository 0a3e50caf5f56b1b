//! Test vectors for other implementations: messages as lines of JSON, each with its bytes and its values.

mod batches;
mod edges;
mod traps;

use kafkascope_base::text::write_hex;
use kafkascope_protocol::dissect::{DecodeOptions, MessageLayout, dissect};
use kafkascope_protocol::encode::{example_frame, minimal_frame};
use kafkascope_protocol::protocol::{Api, Catalog, Side};
use kafkascope_render::json::{JsonWriter, close_bracket, member};

use self::batches::Batches;
use self::edges::edges_frame;
use self::traps::Trap;

/// The values of a vector.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum VectorValues {
    /// Zeros and empty strings, as on the layout page.
    Minimal,
    /// Typical values.
    Example,
    /// What decoders get wrong, all at once.
    Edges,
    /// One thing that decoders get wrong.
    Trap(Trap),
    /// Records of one kind.
    Batches(Batches),
}

impl VectorValues {
    fn name(self) -> String {
        match self {
            Self::Minimal => "minimal".to_owned(),
            Self::Example => "example".to_owned(),
            Self::Edges => "edges".to_owned(),
            Self::Trap(trap) => trap.name().to_owned(),
            Self::Batches(batches) => batches.name(),
        }
    }
}

/// A vector can't be encoded, which takes a schema of the user.
#[derive(Debug)]
pub struct UnencodableVector {
    /// The `_instance` that it would have.
    pub instance: String,
}

/// The test vectors of one message of an API.
#[derive(Debug, Clone, Copy)]
pub struct TestVectors<'a> {
    pub catalog: &'a Catalog,
    pub api: &'a Api,
    pub version: i16,
    pub side: Side,
}

impl TestVectors<'_> {
    /// The line of JSON for the example, with its newline.
    pub fn example(self) -> Result<Vec<u8>, UnencodableVector> {
        self.lines(&[VectorValues::Example])
    }

    /// The lines of all vectors that apply to the message.
    pub fn all(self) -> Result<Vec<u8>, UnencodableVector> {
        let plan = self.catalog.api_plan(self.api.key, self.side, self.version);
        let batches = Batches::ALL.into_iter().filter(|batches| plan.is_some_and(|plan| batches.applies_to(plan)));
        let mut all = vec![VectorValues::Minimal, VectorValues::Example, VectorValues::Edges];
        all.extend(Trap::ALL.map(VectorValues::Trap));
        all.extend(batches.map(VectorValues::Batches));
        self.lines(&all)
    }

    fn lines(self, instances: &[VectorValues]) -> Result<Vec<u8>, UnencodableVector> {
        let mut lines = Vec::new();
        let mut without_trap = None;
        for &values in instances {
            let unencodable = || UnencodableVector { instance: values.name() };
            let frame = self.frame(values).ok_or_else(unencodable)?;
            match values {
                VectorValues::Trap(Trap::Distinct) => without_trap = Some(frame.clone()),
                // The message has no place for this trap.
                VectorValues::Trap(_) if without_trap.as_ref() == Some(&frame) => continue,
                _ => {}
            }
            lines.extend(self.line(values, &frame).ok_or_else(unencodable)?);
        }
        Ok(lines)
    }

    fn frame(self, values: VectorValues) -> Option<Vec<u8>> {
        let Self { catalog, api, version, side } = self;
        match values {
            VectorValues::Minimal => minimal_frame(catalog, api.key, side, version),
            VectorValues::Example => example_frame(catalog, api.key, side, version),
            VectorValues::Edges => edges_frame(catalog, api.key, side, version),
            VectorValues::Trap(trap) => trap.frame(catalog, api.key, side, version),
            VectorValues::Batches(batches) => batches.frame(catalog, api.key, side, version),
        }
    }

    fn line(self, values: VectorValues, frame: &[u8]) -> Option<Vec<u8>> {
        let Self { catalog, api, version, side } = self;
        let mut hex = String::new();
        for byte in frame {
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
        dissect(&layout, frame, &mut writer);
        writer.note_precision();
        drop(writer);
        close_bracket(&mut line, b'}');
        line.push(b'\n');
        Some(line)
    }
}
