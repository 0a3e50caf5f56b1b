//! Finds the exchanges that only repeat an earlier one of their line, for views that keep the order of messages.

use foldhash::HashMap;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::summary::outline::{Outline, Phrase, Sense, Term, hash_of};
use kafkascope_traffic::stream::ConnectionId;

use super::key::LineKey;
use super::sample::Sample;

/// A longer delay is worth seeing, even if there are too few exchanges to call it unusual.
const MAX_DELAY: i64 = Time::SECOND;

#[derive(Debug, Default)]
pub(super) struct Repeats {
    /// The gist of the last exchange. Members of a group may have the same client id, but have their own connections.
    last: HashMap<(LineKey, ConnectionId), [Option<u64>; 2]>,
    pub(super) messages: Vec<u64>,
}

impl Repeats {
    pub(super) fn add(&mut self, sample: &Sample, catalog: &Catalog) {
        // Setting up and rebalancing are what such views are for.
        if !sample.key.is_routine() || !sample.key.action.is_steady(catalog) {
            return;
        }
        let gists = [&sample.request, &sample.response].map(|half| half.as_ref().map(|half| gist(&half.data.outline)));
        let previous = self.last.insert((sample.key, sample.connection), gists);
        if previous == Some(gists) && sample.delay().is_none_or(|delay| delay < MAX_DELAY) {
            self.messages.extend(sample.halves().map(|half| half.link.number));
        }
    }
}

/// A hash of what a message says, apart from what moves in a healthy loop: partitions, offsets, counts and times.
fn gist(outline: &Outline) -> u64 {
    let hashes = outline.phrases.iter().filter(|phrase| phrase.place.is_none() && !phrase.is_implied);
    hashes.filter_map(|phrase| lasting_values(outline, phrase)).fold(0, |gist, hash| hash_of((gist, hash)))
}

/// `None` for a phrase whose values all move.
fn lasting_values(outline: &Outline, phrase: &Phrase) -> Option<u64> {
    let mut hash = phrase.form;
    let mut has_lasting = false;
    let mut has_moving = false;
    for term in outline.terms(phrase) {
        let value = match *term {
            Term::Text(_, text) => hash_of(outline.text(text)),
            Term::Number(Sense::Plain, number) => number.cast_unsigned(),
            Term::Number(..) => {
                has_moving = true;
                continue;
            }
            Term::Words(_) | Term::Singular(_) | Term::Plural(_) => continue,
        };
        hash = hash_of((hash, value));
        has_lasting = true;
    }
    (has_lasting || !has_moving).then_some(hash)
}
