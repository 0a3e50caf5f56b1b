//! Summaries as data instead of text, so that those of many messages can be combined.
//!
//! An [`Outline`] is made by the same rules as a summary, unless `data/outlines.tsv` has another one. It has a
//! [`Phrase`] for each part of the rule, and for each element of a block: `orders[0] from 7`, `orders[1] from 9`. Phrases
//! that differ only in their values have the same form.

mod collector;
mod draft;
mod phrases;
mod reader;

pub use self::phrases::{Outline, Phrase, PhraseBuilder, Place, Term, Text, Watermark, hash_of};
pub use self::reader::Outliner;
pub use super::sense::Sense;
