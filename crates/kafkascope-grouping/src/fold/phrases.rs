//! Merges the phrases of many requests, or of many responses.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_query::summary::outline::{Outline, Phrase, Place, Sense, Term, hash_of};

use super::room::Room;
use super::values;
use super::values::{MAX_PARTITIONS, Numbers, Texts, write_partitions};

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
    /// Which topic has which partitions. The parts only know both separately.
    places: BTreeSet<Place>,
    has_more_places: bool,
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
        let terms = outline.terms(phrase);
        // Apart, the ids, hosts and ports of brokers would no longer say which belong together.
        let has_address = terms.iter().any(|term| matches!(term, Term::Number(Sense::Port, _)));
        let parts = if has_address {
            vec![Part::Texts(Sense::Port, Texts::default())]
        } else {
            terms.iter().map(part).collect()
        };
        Self {
            hash: phrase.form,
            is_implied: phrase.is_implied,
            messages: 0,
            last_message: 0,
            parts,
            places: BTreeSet::new(),
            has_more_places: false,
        }
    }

    fn add(&mut self, outline: &Outline, phrase: &Phrase, message: u64, room: &mut Room) {
        if self.last_message != message {
            self.last_message = message;
            self.messages += 1;
        }
        if let [Part::Texts(Sense::Port, addresses)] = self.parts.as_mut_slice() {
            return addresses.add(Sense::Port, &whole_text(outline, phrase), room);
        }
        if let Some(place) = phrase.place
            && !self.places.contains(&place)
        {
            if self.places.len() < MAX_PARTITIONS && room.take(2 * size_of::<Place>()) {
                self.places.insert(place);
            } else {
                self.has_more_places = true;
            }
        }
        for (part, term) in self.parts.iter_mut().zip(outline.terms(phrase)) {
            match (part, term) {
                (Part::Texts(sense, texts), Term::Text(_, text)) => texts.add(*sense, outline.text(*text), room),
                (Part::Numbers(sense, numbers), Term::Number(_, number)) => {
                    numbers.add(*sense, *number, phrase.place, room);
                }
                _ => {}
            }
        }
    }

    fn absorb(&mut self, other: &Self) {
        self.messages += other.messages;
        self.places.extend(&other.places);
        self.has_more_places |= other.has_more_places;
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
        let mut rest = parts;
        while let Some((part, after)) = rest.split_first() {
            rest = after;
            if let (
                Part::Texts(Sense::Topic, topics),
                [Part::Words(bracket), Part::Numbers(Sense::Partition, _), after @ ..],
            ) = (part, rest)
                && &**bracket == "["
                && let Some(places) = self.partitions_by_topic(topics)
            {
                text.push_str(&places);
                rest = after;
                continue;
            }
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

    /// Writes `items[0,1]|orders[0-2`, without the last bracket. `None` if all topics have the same partitions.
    fn partitions_by_topic(&self, topics: &Texts) -> Option<String> {
        let partitions_of = |topic: &str| -> Vec<i64> {
            let topic = hash_of(topic);
            let all = Place { topic, partition: i64::MIN }..=Place { topic, partition: i64::MAX };
            self.places.range(all).map(|place| place.partition).collect()
        };
        let (shown, others) = topics.shown(Sense::Topic);
        let first = partitions_of(shown.first()?);
        let are_alike = !self.has_more_places
            && self.places.len() == first.len() * topics.iter().count()
            && topics.iter().all(|topic| partitions_of(topic) == first);
        if are_alike || topics.is_constant() {
            return None;
        }
        let mut texts = Vec::new();
        for topic in shown {
            let mut text = format!("{topic}[");
            write_partitions(&mut text, &partitions_of(topic));
            text.push_str(if self.has_more_places { "…" } else { "" });
            texts.push(text);
        }
        texts.extend(others.map(|others| format!("{others}[…")));
        Some(texts.join("]|"))
    }

    fn name_of(&self, place: Place) -> String {
        let topic = self.parts.iter().find_map(|part| match part {
            Part::Texts(Sense::Topic, topics) => topics.iter().find(|topic| hash_of(topic) == place.topic),
            _ => None,
        });
        format!("{}[{}]", topic.unwrap_or("…"), place.partition)
    }
}

/// A phrase with its values, as one text.
fn whole_text(outline: &Outline, phrase: &Phrase) -> String {
    let mut text = String::new();
    let mut is_one = false;
    for term in outline.terms(phrase) {
        match *term {
            Term::Words(words) | Term::Text(_, words) => text.push_str(outline.text(words)),
            Term::Singular(words) if is_one => text.push_str(outline.text(words)),
            Term::Plural(words) if !is_one => text.push_str(outline.text(words)),
            Term::Singular(_) | Term::Plural(_) => {}
            Term::Number(sense, number) => {
                text.push_str(&values::text(sense, number));
                is_one = number == 1;
            }
        }
    }
    text
}

fn write_notes(out: &mut String, notes: &mut Vec<String>) {
    if !notes.is_empty() {
        out.extend([" (", &notes.join("; "), ")"]);
        notes.clear();
    }
}
