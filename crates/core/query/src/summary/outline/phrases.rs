//! An outline, and the phrases and terms that it consists of.

use std::hash::{BuildHasher, Hash, Hasher};
use std::ops::Range;

use foldhash::HashMap;
use foldhash::quality::FixedState;

use crate::summary::sense::Sense;

/// What a message says. All texts are safe to print.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent")]
pub struct Outline {
    pub phrases: Vec<Phrase>,
    /// How far the logs of the partitions in a Fetch response reach.
    pub watermarks: Vec<Watermark>,
    /// A hash of the set of its error codes; 0 without any.
    pub errors: u64,
    /// One of these errors isn't routine.
    pub has_failure: bool,
    /// It has faults that aren't due to missing bytes.
    pub is_faulty: bool,
    pub is_throttled: bool,
    /// It has too many elements, so some were left out.
    pub is_incomplete: bool,
    /// The number of its records, and the size of their batches.
    pub records: u64,
    pub record_bytes: u64,
    pub(super) terms: Vec<Term>,
    pub(super) text: String,
}

/// Words with values between them.
#[derive(Debug, Clone)]
pub struct Phrase {
    /// A hash of everything but the values.
    pub form: u64,
    /// The partition that it is about.
    pub place: Option<Place>,
    /// It is known from earlier messages, as the topics of a fetch session are.
    pub is_implied: bool,
    pub(super) terms: Range<u32>,
}

/// A partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Place {
    /// The [`hash_of`] the topic's name.
    pub topic: u64,
    pub partition: i64,
    /// Tells the topics with one name apart.
    pub generation: u32,
}

/// The offsets of a partition in a Fetch response.
#[derive(Debug, Clone, Copy)]
pub struct Watermark {
    pub place: Place,
    pub topic: Text,
    pub high: i64,
    pub last_stable: Option<i64>,
    /// The offset at which the first batch in the response begins, and that after the last complete one.
    pub first_offset: Option<i64>,
    pub next_offset: Option<i64>,
}

/// A part of a phrase.
#[derive(Debug, Clone, Copy)]
pub enum Term {
    Words(Text),
    /// Words that only follow the number 1.
    Singular(Text),
    /// Words that follow all other numbers.
    Plural(Text),
    Text(Sense, Text),
    Number(Sense, i64),
}

/// A text in an outline; see [`Outline::text`].
#[derive(Debug, Clone, Copy, Default)]
pub struct Text {
    pub(super) start: u32,
    pub(super) end: u32,
}

/// The same hash on all threads, and in every run.
pub fn hash_of(value: impl Hash) -> u64 {
    FixedState::default().hash_one(value)
}

impl Outline {
    #[inline]
    pub fn terms(&self, phrase: &Phrase) -> &[Term] {
        self.terms.get(phrase.terms.start as usize..phrase.terms.end as usize).unwrap_or_default()
    }

    /// The terms of all phrases.
    pub fn all_terms(&self) -> &[Term] {
        &self.terms
    }

    #[inline]
    pub fn text(&self, text: Text) -> &str {
        self.text.get(text.start as usize..text.end as usize).unwrap_or_default()
    }

    /// The memory that it has allocated.
    pub fn size(&self) -> usize {
        size_of_val(&*self.phrases) + size_of_val(&*self.watermarks) + size_of_val(&*self.terms) + self.text.len()
    }

    /// Starts a phrase, which [`PhraseBuilder::end`] adds.
    pub fn phrase(&mut self) -> PhraseBuilder<'_> {
        PhraseBuilder { start: self.terms.len(), outline: self }
    }

    /// Makes it empty, and keeps its memory.
    pub(super) fn clear(&mut self) {
        self.phrases.clear();
        self.watermarks.clear();
        self.terms.clear();
        self.text.clear();
        let Self { phrases, watermarks, terms, text, .. } = std::mem::take(self);
        *self = Self { phrases, watermarks, terms, text, ..Self::default() };
    }

    #[inline]
    pub(super) fn write(&mut self, write: impl FnOnce(&mut String)) -> Text {
        let start = self.text.len() as u32;
        write(&mut self.text);
        Text { start, end: self.text.len() as u32 }
    }

    #[inline]
    pub(super) fn store(&mut self, text: &str) -> Text {
        self.write(|out| out.push_str(text))
    }

    /// Gives the topics with one name different places, because their offsets have nothing to do with each other.
    #[cold]
    pub(super) fn add_generations(&mut self, generation_of: impl Fn(&str) -> u32) {
        let mut generations = HashMap::default();
        let in_phrases = self.terms.iter().filter_map(|term| match term {
            Term::Text(Sense::Topic, text) => Some(*text),
            _ => None,
        });
        for text in in_phrases.chain(self.watermarks.iter().map(|watermark| watermark.topic)) {
            let name = self.text(text);
            generations.entry(hash_of(name)).or_insert_with(|| generation_of(name));
        }
        let of_phrases = self.phrases.iter_mut().filter_map(|phrase| phrase.place.as_mut());
        for place in of_phrases.chain(self.watermarks.iter_mut().map(|watermark| &mut watermark.place)) {
            place.generation = generations.get(&place.topic).copied().unwrap_or(0);
        }
    }

    /// Makes a phrase of the terms from a position on.
    pub(super) fn end_phrase(&mut self, start: usize, is_implied: bool) {
        let mut form = FixedState::default().build_hasher();
        let mut topic = None;
        let mut partition = None;
        for term in self.terms.get(start..).unwrap_or_default() {
            match *term {
                Term::Words(text) | Term::Plural(text) => form.write(self.text(text).as_bytes()),
                Term::Singular(_) => form.write_u8(u8::MAX),
                Term::Text(sense, text) => {
                    form.write_u8(sense as u8);
                    if sense == Sense::Topic {
                        topic = Some(hash_of(self.text(text)));
                    }
                }
                Term::Number(sense, number) => {
                    form.write_u8(0x80 | sense as u8);
                    if sense == Sense::Partition {
                        partition = Some(number);
                    }
                }
            }
        }
        let place = topic.zip(partition).map(|(topic, partition)| Place { topic, partition, generation: 0 });
        let terms = start as u32..self.terms.len() as u32;
        self.phrases.push(Phrase { form: form.finish(), place, is_implied, terms });
    }
}

/// Adds the terms of a phrase. Texts must be safe to print.
#[derive(Debug)]
#[must_use = "the phrase is only added by `end`"]
pub struct PhraseBuilder<'o> {
    outline: &'o mut Outline,
    start: usize,
}

impl PhraseBuilder<'_> {
    pub fn words(self, words: &str) -> Self {
        let words = self.outline.store(words);
        self.outline.terms.push(Term::Words(words));
        self
    }

    pub fn text(self, sense: Sense, text: &str) -> Self {
        let text = self.outline.store(text);
        self.outline.terms.push(Term::Text(sense, text));
        self
    }

    pub fn number(self, sense: Sense, number: i64) -> Self {
        self.outline.terms.push(Term::Number(sense, number));
        self
    }

    /// A number of things, with the singular and the plural that follow it.
    pub fn count(self, count: u64, one: &str, many: &str) -> Self {
        let terms = count_terms(self.outline, count, one, many);
        self.outline.terms.extend(terms);
        self
    }

    pub fn end(self) {
        self.outline.end_phrase(self.start, false);
    }
}

pub(super) fn count_terms(outline: &mut Outline, count: u64, one: &str, many: &str) -> [Term; 3] {
    let count = i64::try_from(count).unwrap_or(i64::MAX);
    let one = outline.write(|out| out.extend([" ", one]));
    let many = outline.write(|out| out.extend([" ", many]));
    [Term::Number(Sense::Count, count), Term::Singular(one), Term::Plural(many)]
}
