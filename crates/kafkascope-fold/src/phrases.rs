//! Merges the phrases of many requests, or of many responses.

use std::fmt::Write as _;

use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_query::summary::outline::{Outline, Phrase, Place, Sense, Term, hash_of};

use crate::room::Room;
use crate::values::{Numbers, Texts};

/// Phrases of different forms in one half of a line.
const MAX_FORMS: usize = 160;
/// Younger records aren't worth mentioning.
const MIN_AGE: u64 = 250 * Time::MILLISECOND.unsigned_abs();

#[derive(Debug, Clone, Default)]
pub(crate) struct Phrases {
    /// Number of outlines.
    messages: u64,
    forms: Vec<Form>,
    /// Phrases or values were left out.
    is_incomplete: bool,
}

/// The phrases that differ only in their values.
#[derive(Debug, Clone)]
struct Form {
    hash: u64,
    is_implied: bool,
    /// Number of outlines that have it, and the last of them.
    messages: u64,
    last_message: u64,
    parts: Vec<Part>,
}

#[derive(Debug, Clone)]
enum Part {
    Words(Box<str>),
    Singular(Box<str>),
    Plural(Box<str>),
    Texts(Sense, Texts),
    Numbers(Sense, Box<Numbers>),
}

impl Phrases {
    pub(crate) fn add(&mut self, outline: &Outline, room: &mut Room) {
        self.messages += 1;
        self.is_incomplete |= outline.is_incomplete;
        // A new form follows that of the previous phrase, as in the rule.
        let mut next = 0;
        for phrase in &outline.phrases {
            let known = self.forms.iter().position(|form| form.hash == phrase.form);
            if known.is_none() {
                let size = size_of::<Form>() + outline.terms(phrase).len() * size_of::<Numbers>();
                if self.forms.len() >= MAX_FORMS || !room.take(size) {
                    self.is_incomplete = true;
                    continue;
                }
                self.forms.insert(next, Form::new(outline, phrase));
            }
            let position = known.unwrap_or(next);
            next = position + 1;
            if let Some(form) = self.forms.get_mut(position) {
                form.add(outline, phrase, self.messages, room);
            }
        }
    }

    /// Adds those of another client.
    pub(crate) fn absorb(&mut self, other: Self) {
        self.messages += other.messages;
        self.is_incomplete |= other.is_incomplete;
        for form in other.forms {
            if let Some(known) = self.forms.iter_mut().find(|known| known.hash == form.hash) {
                known.absorb(&form);
            } else if self.forms.len() < MAX_FORMS {
                self.forms.push(form);
            } else {
                self.is_incomplete = true;
            }
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.messages == 0
    }

    /// The names of its topics, groups and transactions.
    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        let parts = self.forms.iter().flat_map(|form| &form.parts);
        let texts = parts.filter_map(|part| match part {
            Part::Texts(Sense::Topic | Sense::Subject, texts) => Some(texts),
            _ => None,
        });
        texts.flat_map(Texts::iter)
    }

    /// The partitions of the first phrase that starts with some: `orders[0-2]`.
    fn place(&self) -> Option<String> {
        self.forms.iter().find_map(|form| Some(form.text_of(form.split_place()?.0)))
    }

    /// Joins the phrases of requests.
    pub(crate) fn request_text(&self, is_fetch: bool) -> String {
        self.text(None, is_fetch)
    }

    /// Joins the phrases of responses. They don't repeat the partitions that their requests have.
    pub(crate) fn response_text(&self, requests: &Self) -> String {
        self.text(requests.place().as_deref(), false)
    }

    fn text(&self, known_place: Option<&str>, is_fetch: bool) -> String {
        let with_topics = self.forms.iter().filter(|form| !form.is_implied && form.starts_with_topic()).count();
        let mut texts = Vec::new();
        for form in &self.forms {
            if form.is_implied && with_topics > 0 || form.is_negligible() {
                continue;
            }
            let mut text = form.text(known_place);
            // In a fetch session, requests leave out the partitions that haven't changed.
            let is_always_meant = form.is_implied || is_fetch && form.starts_with_topic() || form.has(Sense::Lead);
            if form.messages < self.messages && !is_always_meant {
                let _ = write!(text, " ({}×)", units::text(units::grouped, form.messages));
            }
            texts.push(text);
        }
        if self.is_incomplete {
            texts.push("(more was left out)".to_owned());
        }
        texts.join(", ")
    }
}

impl Form {
    fn new(outline: &Outline, phrase: &Phrase) -> Self {
        let part = |term: &Term| match *term {
            Term::Words(text) => Part::Words(outline.text(text).into()),
            Term::Singular(text) => Part::Singular(outline.text(text).into()),
            Term::Plural(text) => Part::Plural(outline.text(text).into()),
            Term::Text(sense, _) => Part::Texts(sense, Texts::default()),
            Term::Number(sense, _) => Part::Numbers(sense, Box::default()),
        };
        let parts = outline.terms(phrase).iter().map(part).collect();
        Self { hash: phrase.form, is_implied: phrase.is_implied, messages: 0, last_message: 0, parts }
    }

    fn add(&mut self, outline: &Outline, phrase: &Phrase, message: u64, room: &mut Room) {
        if self.last_message != message {
            self.last_message = message;
            self.messages += 1;
        }
        for (part, term) in self.parts.iter_mut().zip(outline.terms(phrase)) {
            match (part, term) {
                (Part::Texts(_, texts), Term::Text(_, text)) => texts.add(outline.text(*text), room),
                (Part::Numbers(sense, numbers), Term::Number(_, number)) => {
                    numbers.add(*sense, *number, phrase.place, room);
                }
                _ => {}
            }
        }
    }

    fn absorb(&mut self, other: &Self) {
        self.messages += other.messages;
        for parts in self.parts.iter_mut().zip(&other.parts) {
            match parts {
                (Part::Texts(_, texts), Part::Texts(_, others)) => texts.absorb(others),
                (Part::Numbers(sense, numbers), Part::Numbers(_, others)) => numbers.absorb(others, *sense),
                _ => {}
            }
        }
    }

    fn has(&self, wanted: Sense) -> bool {
        self.parts
            .iter()
            .any(|part| matches!(part, Part::Texts(sense, _) | Part::Numbers(sense, _) if *sense == wanted))
    }

    fn starts_with_topic(&self) -> bool {
        matches!(self.parts.first(), Some(Part::Texts(Sense::Topic, _)))
    }

    /// A member id only matters if it changes, and the age of records if it is high.
    fn is_negligible(&self) -> bool {
        match &*self.parts {
            [Part::Words(_), Part::Texts(Sense::Member, ids)] => ids.is_constant(),
            [Part::Words(_), Part::Numbers(Sense::Age, ages)] => ages.magnitude() < MIN_AGE,
            _ => false,
        }
    }

    /// Splits it after `topic[partition`.
    fn split_place(&self) -> Option<(&[Part], &[Part])> {
        match &*self.parts {
            [Part::Texts(Sense::Topic, _), Part::Words(_), Part::Numbers(Sense::Partition, _), ..] => {
                self.parts.split_at_checked(3)
            }
            _ => None,
        }
    }

    fn text(&self, known_place: Option<&str>) -> String {
        if let Some((place, rest)) = self.split_place()
            && known_place == Some(&self.text_of(place))
            && let Some(rest) = self.text_of(rest).strip_prefix("]: ")
        {
            return rest.to_owned();
        }
        self.text_of(&self.parts)
    }

    fn text_of(&self, parts: &[Part]) -> String {
        let mut text = String::new();
        let mut is_one = false;
        // They follow the unit of their value.
        let mut notes: Vec<String> = Vec::new();
        for part in parts {
            match part {
                Part::Words(words) if let Some(rest) = words.strip_prefix(']') => {
                    text.push(']');
                    write_notes(&mut text, &mut notes);
                    text.push_str(rest);
                }
                Part::Words(words) => {
                    if words.starts_with(',') {
                        write_notes(&mut text, &mut notes);
                    }
                    text.push_str(words);
                }
                Part::Singular(words) if is_one => text.push_str(words),
                Part::Plural(words) if !is_one => text.push_str(words),
                Part::Singular(_) | Part::Plural(_) => {}
                Part::Texts(sense, texts) => {
                    texts.write(&mut text, *sense);
                    notes.extend(texts.majority(*sense).map(|common| format!("mostly {common}")));
                }
                Part::Numbers(sense, numbers) => {
                    numbers.write(&mut text, *sense);
                    is_one = numbers.is_always(1);
                    notes.extend(numbers.notes(*sense, &|place| self.name_of(place)));
                }
            }
        }
        write_notes(&mut text, &mut notes);
        text
    }

    fn name_of(&self, place: Place) -> String {
        let topic = self.parts.iter().find_map(|part| match part {
            Part::Texts(Sense::Topic, topics) => topics.iter().find(|topic| hash_of(topic) == place.topic),
            _ => None,
        });
        format!("{}[{}]", topic.unwrap_or("…"), place.partition)
    }
}

fn write_notes(out: &mut String, notes: &mut Vec<String>) {
    if !notes.is_empty() {
        out.extend([" (", &notes.join("; "), ")"]);
        notes.clear();
    }
}
