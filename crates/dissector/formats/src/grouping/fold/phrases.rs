//! Merges the phrases of many requests, or of many responses.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use foldhash::HashMap;
use kafkascope_base::units;
use kafkascope_protocol::dissect::{TopicNames, uuid_of};
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::summary::outline::{Outline, Phrase, Place, Sense, Term, hash_of};

use super::LineKind;
use super::key::Action;
use super::room::Room;
use super::values::{self, MAX_PARTITIONS, Numbers, Texts, write_partitions};

/// Phrases of different forms in one half of a line.
const MAX_FORMS: usize = 160;
/// Younger records aren't worth mentioning.
const MIN_AGE_MS: u64 = 250;

#[derive(Debug, Clone, Default)]
pub(super) struct Phrases {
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
    /// An outline has it more than once.
    is_repeated: bool,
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
    pub(super) fn add(&mut self, outline: &Outline, room: &mut Room) {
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
    pub(super) fn absorb(&mut self, other: Self) {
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

    /// Joins what was said about topics before their ids had names with what was said afterwards.
    pub(super) fn join_late_topics(&mut self, names: &TopicNames) {
        for form in &mut self.forms {
            form.join_late_topics(names);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.messages == 0
    }

    /// The names of its topics, groups and transactions.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        let parts = self.forms.iter().flat_map(|form| &form.parts);
        let texts = parts.filter_map(|part| match part {
            Part::Texts(Sense::Topic | Sense::Subject, texts) => Some(texts),
            _ => None,
        });
        texts.flat_map(Texts::iter)
    }

    /// The partitions of the first phrase that starts with some: `orders[0-2]`.
    fn places(&self) -> Option<String> {
        self.forms.iter().find_map(|form| form.places_at(&form.parts))
    }

    /// Joins the phrases of requests.
    pub(super) fn request_text(&self, action: Action) -> String {
        self.text(action, Side::Request, None)
    }

    /// Joins the phrases of responses. They don't repeat the partitions that their requests have.
    pub(super) fn response_text(&self, action: Action, requests: &Self) -> String {
        self.text(action, Side::Response, requests.places().as_deref())
    }

    fn text(&self, action: Action, side: Side, known_places: Option<&str>) -> String {
        let has_topics = self.forms.iter().any(|form| !form.is_implied && form.starts_with_topic());
        let is_fetch_request = action.is_fetch() && side == Side::Request;
        let noun = match (action.kind(), side) {
            (LineKind::Connection, _) => "connection",
            (LineKind::Exchange, Side::Request) => "request",
            (LineKind::Exchange, Side::Response) => "response",
        };
        let mut texts = Vec::new();
        for form in &self.forms {
            if form.is_implied && has_topics || form.is_negligible() {
                continue;
            }
            let whole = form.text(action);
            let without_places = known_places.and_then(|places| whole.strip_prefix(places)?.strip_prefix(": "));
            let mut text = without_places.unwrap_or(&whole).to_owned();
            if form.is_implied && is_fetch_request {
                text.push_str(" from the same offsets as before");
            }
            // In a fetch session, requests leave out the partitions that haven't changed.
            let is_always_meant = form.is_implied || is_fetch_request && form.starts_with_topic();
            if form.messages < self.messages && !is_always_meant {
                let _ = write!(text, " (in {})", units::amount(form.messages, noun));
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
        // Apart, the names, hosts and ports of listeners would no longer say which belong together.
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
            is_repeated: false,
            parts,
            places: BTreeSet::new(),
            has_more_places: false,
        }
    }

    fn add(&mut self, outline: &Outline, phrase: &Phrase, message: u64, room: &mut Room) {
        if self.last_message == message {
            self.is_repeated = true;
        } else {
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
        self.is_repeated |= other.is_repeated;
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

    fn join_late_topics(&mut self, names: &TopicNames) {
        let mut by_hash_of_id = HashMap::default();
        for part in &mut self.parts {
            let Part::Texts(Sense::Topic, topics) = part else { continue };
            topics.rename(|text| {
                let topic = names.known(uuid_of(text.as_bytes())?)?;
                by_hash_of_id.insert(hash_of(text), (hash_of(&*topic.name), topic.generation));
                Some((*topic.name).into())
            });
        }
        if by_hash_of_id.is_empty() {
            return;
        }
        let renamed = |place: Place| match by_hash_of_id.get(&place.topic) {
            Some(&(topic, generation)) => Place { topic, generation, ..place },
            None => place,
        };
        self.places = self.places.iter().copied().map(renamed).collect();
        for part in &mut self.parts {
            if let Part::Numbers(_, numbers) = part {
                numbers.move_places(&renamed);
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
            [Part::Words(_), Part::Numbers(Sense::Age, ages), ..] => ages.magnitude() < MIN_AGE_MS,
            _ => false,
        }
    }

    fn text(&self, action: Action) -> String {
        if let [Part::Words(subject), Part::Numbers(Sense::Age, ages), ..] = &*self.parts
            && let Some(dates) = ages.future_dates()
        {
            return format!("{subject}{dates}");
        }
        let mut text = String::new();
        let mut is_one = false;
        // They follow the unit of their value.
        let mut notes: Vec<String> = Vec::new();
        let mut rest = &*self.parts;
        while let Some((part, after)) = rest.split_first() {
            if let Some(places) = self.places_at(rest)
                && let [_topics, _bracket, _partitions, Part::Words(words), after @ ..] = rest
            {
                text.extend([&places, words.trim_start_matches(']')]);
                rest = after;
                continue;
            }
            rest = after;
            match part {
                Part::Words(words) => {
                    if words.starts_with([',', ':']) {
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
                    notes.extend(self.note(numbers, *sense, &text, action));
                    write_numbers(&mut text, numbers, *sense, action);
                    is_one = numbers.is_always(1);
                }
            }
        }
        write_notes(&mut text, &mut notes);
        if self.is_repeated && self.has(Sense::Partition) && self.has(Sense::Bytes) {
            text.push_str(" per partition");
        }
        text
    }

    /// What the range of a number doesn't show. `before` is the text that leads up to the number.
    fn note(&self, numbers: &Numbers, sense: Sense, before: &str, action: Action) -> Option<String> {
        // An idle partition is fetched from the same offset as well, and a stuck one gets a line or a phrase of its own.
        if sense == Sense::Offset && action.is_one_of(&[ApiKey::OFFSET_COMMIT, ApiKey::TXN_OFFSET_COMMIT]) {
            return numbers.standstill(&|place| self.name_of(place));
        }
        if action.is_one_of(&[ApiKey::METADATA])
            && before.ends_with("leader ")
            && let Some(changes @ 1..) = numbers.changes()
        {
            return Some(units::amount(changes, "leader change"));
        }
        numbers.majority(sense).map(|common| format!("mostly {common}"))
    }

    /// If some of its parts start with topics and their partitions: `items[0,1] and orders[0-2]`.
    fn places_at(&self, parts: &[Part]) -> Option<String> {
        let [Part::Texts(Sense::Topic, topics), Part::Words(bracket), Part::Numbers(Sense::Partition, partitions), ..] =
            parts
        else {
            return None;
        };
        if &**bracket != "[" {
            return None;
        }
        let mut text = String::new();
        if !topics.is_constant() {
            topics.write_each(&mut text, Sense::Topic, &|topic| self.with_partitions(topic));
            return Some(text);
        }
        topics.write(&mut text, Sense::Topic);
        text.push('[');
        partitions.write(&mut text, Sense::Partition);
        text.push(']');
        if let Some(common) = partitions.majority(Sense::Partition) {
            let _ = write!(text, " (mostly {common})");
        }
        Some(text)
    }

    /// Writes `orders[0-2]`, or only the name if some partitions weren't kept.
    fn with_partitions(&self, topic: &str) -> String {
        if self.has_more_places {
            return topic.to_owned();
        }
        let hash = hash_of(topic);
        let first = Place { topic: hash, partition: i64::MIN, generation: 0 };
        let own = self.places.range(first..).take_while(|place| place.topic == hash);
        let mut partitions: Vec<i64> = own.map(|place| place.partition).collect();
        partitions.dedup();
        let mut text = format!("{topic}[");
        write_partitions(&mut text, &partitions);
        text + "]"
    }

    fn name_of(&self, place: Place) -> Option<String> {
        let topic = self.parts.iter().find_map(|part| match part {
            Part::Texts(Sense::Topic, topics) => topics.iter().find(|topic| hash_of(topic) == place.topic),
            _ => None,
        })?;
        Some(format!("{topic}[{}]", place.partition))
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

fn write_numbers(out: &mut String, numbers: &Numbers, sense: Sense, action: Action) {
    if sense != Sense::Offset {
        return numbers.write(out, sense);
    }
    // Offsets bring their own noun, which may be a plural.
    if let Some(before) = out.strip_suffix("offset ") {
        out.truncate(before.len());
    }
    // The earliest and then the latest offset of a partition are no rise.
    if action.is_one_of(&[ApiKey::LIST_OFFSETS]) {
        numbers.write_offset_range(out);
    } else {
        numbers.write(out, sense);
    }
}

fn write_notes(out: &mut String, notes: &mut Vec<String>) {
    if !notes.is_empty() {
        out.extend([" (", &notes.join("; "), ")"]);
        notes.clear();
    }
}
