//! Guides: the reference pages on what all messages have in common, such as framing and primitive types.
//!
//! A guide is a Markdown file with placeholders for examples and generated tables. The examples are values, which the
//! encoder turns into bytes and the decoder into trees.

mod batches;
mod examples;
mod markdown;
mod placeholders;
mod text;

pub(crate) use self::examples::CATALOG;
pub use self::text::write_guide;
use super::{MessageExample, SampleValues};

/// All guides, in reading order.
pub const GUIDES: [&Guide; 6] = [FRAMING, HEADERS, TYPES, FLEXIBLE, RECORD_BATCH, MESSAGE_SET];

const FRAMING: &Guide = &Guide {
    name: "Framing",
    title: "Framing",
    about: "How a TCP stream is divided into requests and responses, in which order they come, and how a connection \
            starts",
    sections: |values| markdown::sections(include_str!("guide/framing.md"), values),
};

const HEADERS: &Guide = &Guide {
    name: "Headers",
    title: "Headers",
    about: "The fields between the size and the body of a request or response, in all header versions",
    sections: |values| markdown::sections(include_str!("guide/headers.md"), values),
};

const TYPES: &Guide = &Guide {
    name: "Types",
    title: "Primitive types",
    about: "The encodings of numbers, strings, bytes, arrays and structs, of which all messages consist",
    sections: |values| markdown::sections(include_str!("guide/types.md"), values),
};

const FLEXIBLE: &Guide = &Guide {
    name: "Flexible",
    title: "Flexible versions",
    about: "The newer encoding of messages, with compact lengths and optional tagged fields",
    sections: |values| markdown::sections(include_str!("guide/flexible.md"), values),
};

/// The guide that pages of messages with records refer to.
pub const RECORD_BATCH: &Guide = &Guide {
    name: "RecordBatch",
    title: "Record batches",
    about: "The format of records in Produce requests, Fetch responses and log segments, since Kafka 0.11",
    sections: |values| markdown::sections(include_str!("guide/record_batch.md"), values),
};

const MESSAGE_SET: &Guide = &Guide {
    name: "MessageSet",
    title: "Message sets",
    about: "The formats 0 and 1, which held records before Kafka 0.11",
    sections: |values| markdown::sections(include_str!("guide/message_set.md"), values),
};

/// A page on one subject.
#[derive(Debug)]
pub struct Guide {
    /// Its name on the command line, and that of its file.
    pub name: &'static str,
    pub(crate) title: &'static str,
    pub(crate) about: &'static str,
    /// Returns `None` if the Markdown has a mistake, or an example can't be encoded.
    pub sections: fn(SampleValues) -> Option<Vec<Section>>,
}

/// A part of a guide, with a heading.
#[derive(Debug)]
pub struct Section {
    pub(crate) anchor: &'static str,
    pub(crate) title: &'static str,
    /// What a reader may search for, besides the title.
    terms: Vec<&'static str>,
    pub(crate) blocks: Vec<Block>,
}

/// What a section consists of.
#[derive(Debug)]
pub(crate) enum Block {
    Text(String),
    /// Headings and rows. Only the last column has long texts.
    Table(Vec<&'static str>, Vec<Vec<String>>),
    /// Bytes and tree.
    Example(Box<MessageExample<'static>>),
    /// Name and text of a schema.
    Schema(String, String),
}

impl Guide {
    /// Finds a guide by its name or title, or by a term that it explains.
    pub fn find(word: &str) -> Option<&'static Self> {
        let plain = |text: &str| text.replace([' ', '_', '-'], "").to_lowercase();
        let is_word = |text: &str| plain(text) == plain(word);
        let explains = |guide: &&Self| {
            (guide.sections)(SampleValues::Minimal).iter().flatten().flat_map(Section::terms).any(is_word)
        };
        let named = GUIDES.into_iter().find(|guide| is_word(guide.name) || is_word(guide.title));
        named.or_else(|| GUIDES.into_iter().find(explains))
    }
}

impl Section {
    /// The title, and other words that lead to this section.
    pub(crate) fn terms(&self) -> impl Iterator<Item = &'static str> {
        [self.title].into_iter().chain(self.terms.iter().copied())
    }

    pub fn examples(&self) -> impl Iterator<Item = &MessageExample<'static>> {
        self.blocks.iter().filter_map(|block| match block {
            Block::Example(example) => Some(&**example),
            _ => None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_guides_can_be_built() {
        for guide in GUIDES {
            assert!((guide.sections)(SampleValues::Typical).is_some(), "{}", guide.name);
        }
    }
}
