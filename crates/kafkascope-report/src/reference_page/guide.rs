//! Guides: the reference pages on what all messages have in common, such as framing and primitive types.
//!
//! A guide is text with tables and examples. The examples are values, which the encoder turns into bytes and the
//! decoder into trees.

mod examples;
mod flexible;
mod framing;
mod headers;
mod message_set;
mod record_batch;
mod text;
mod types;

pub(crate) use self::examples::CATALOG;
pub use self::text::write_guide;
use super::{MessageExample, SampleValues};

/// All guides, in reading order.
pub const GUIDES: [&Guide; 6] =
    [&framing::GUIDE, &headers::GUIDE, &types::GUIDE, &flexible::GUIDE, &record_batch::GUIDE, &message_set::GUIDE];

/// The guide that pages of messages with records refer to.
pub const RECORD_BATCH: &Guide = &record_batch::GUIDE;

/// A page on one subject.
#[derive(Debug)]
pub struct Guide {
    /// Its name on the command line, and that of its file.
    pub name: &'static str,
    pub(crate) title: &'static str,
    pub(crate) about: &'static str,
    /// Returns `None` if an example can't be encoded.
    pub sections: fn(SampleValues) -> Option<Vec<Section>>,
}

/// A part of a guide, with a heading.
#[derive(Debug)]
pub struct Section {
    pub(crate) anchor: &'static str,
    pub(crate) title: &'static str,
    /// What a reader may search for, besides the title.
    terms: &'static [&'static str],
    pub(crate) blocks: Vec<Block>,
}

/// What a section consists of.
#[derive(Debug)]
pub(crate) enum Block {
    Text(String),
    /// Headings and rows. Only the last column has long texts.
    Table(&'static [&'static str], Vec<Vec<String>>),
    /// Bytes and tree.
    Example(Box<MessageExample<'static>>),
    /// Name and text of a schema.
    Schema(&'static str, String),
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

fn paragraph(text: &str) -> Block {
    Block::Text(text.to_owned())
}

fn table<const N: usize>(headings: &'static [&'static str; N], rows: &[[&str; N]]) -> Block {
    Block::Table(headings, rows.iter().map(|row| row.map(str::to_owned).into()).collect())
}
