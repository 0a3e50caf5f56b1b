//! Corrects a misspelled topic, group or client in a filter by the names that the captures have.

use std::collections::BTreeSet;
use std::io;
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use kafkascope_base::time::Time;
use kafkascope_formats::grouping::{FieldColumns, FieldReader};
use kafkascope_pipeline::{self as pipeline, Part, Renderer, Report, Rows};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary};
use kafkascope_query::filter::Filter;
use kafkascope_query::zone::Zone;
use kafkascope_report::preparation::Preparation;
use kafkascope_traffic::conversation::Message;

use super::{MAX_BYTES, Rereading};
use crate::cli::context::Context;

/// The fields whose values are names that people type from memory.
const FIELDS_WITH_NAMES: [&str; 4] = ["topic", "group", "client_id", "transaction"];
/// Comparing takes time for each pair of a word and a name, and for each pair of their letters.
const MAX_NAMES: usize = 20_000;
const MAX_LENGTH: usize = 249;

impl Rereading<'_> {
    /// The filter with one word replaced by a similar name, the most similar first.
    pub(super) fn respelled(&self, typed: &Filter, context: &Context) -> Option<Vec<String>> {
        let is_compared = |name: &String| typed.conditions.iter().any(|condition| condition.field.to_string() == *name);
        let fields: Vec<String> = FIELDS_WITH_NAMES.map(str::to_owned).into_iter().filter(is_compared).collect();
        if fields.is_empty() {
            return None;
        }
        let columns = FieldColumns::new(&fields, context.input.catalog).ok()?;
        let captures = self.open()?;
        let mut found =
            Names { columns, decoding: context.input.decoding, bytes: captures.meter(), seen: BTreeSet::new() };
        let (numbers, jobs) = (Vec::new(), NonZeroUsize::MIN);
        let all = Preparation { filter: None, numbers, count: None, jobs, ..self.preparation.clone() };
        let messages = all.plain_input(captures, self.topics.clone());
        pipeline::run(pipeline::Input::Captures(Box::new(messages)), &mut found).ok()?;
        Some(corrections(&typed.text, &found.seen))
    }
}

fn corrections(filter: &str, names: &BTreeSet<String>) -> Vec<String> {
    let is_in_word = |letter: char| letter.is_alphanumeric() || "-_.".contains(letter);
    let pieces: Vec<&str> = filter.split_inclusive(|letter| !is_in_word(letter)).collect();
    let mut corrections = Vec::new();
    for (position, piece) in pieces.iter().enumerate() {
        let word = piece.trim_end_matches(|letter| !is_in_word(letter));
        if word.is_empty() || names.contains(word) {
            continue;
        }
        let (before, after) = pieces.split_at(position);
        for name in names {
            if let Some(mistakes) = mistakes(word, name) {
                corrections.push((mistakes, before.concat() + &after.concat().replacen(word, name, 1)));
            }
        }
    }
    corrections.sort();
    corrections.into_iter().map(|(_, filter)| filter).collect()
}

/// How many letters of a word are wrong, if it may still mean the name.
fn mistakes(word: &str, name: &str) -> Option<usize> {
    let allowed = match word.len() {
        ..3 => 0,
        3..8 => 1,
        _ => 2,
    };
    if word.len().abs_diff(name.len()) > allowed {
        return None;
    }
    Some(strsim::osa_distance(word, name)).filter(|mistakes| *mistakes <= allowed)
}

/// Collects the values of fields at the start of the captures.
struct Names<'p> {
    columns: FieldColumns,
    decoding: DecodeOptions<'p>,
    bytes: Arc<AtomicU64>,
    seen: BTreeSet<String>,
}

impl<'p> Report<'p> for Names<'p> {
    type Renderer = NameReader<'p>;

    fn renderer(&self) -> NameReader<'p> {
        NameReader(FieldReader::new(&self.columns, self.decoding, (Time::default(), &Zone::utc()), usize::MAX))
    }

    fn merge(&mut self, values: &mut Values) -> io::Result<()> {
        let values = std::mem::take(&mut values.0);
        let names = values.split(',').filter(|name| name.len() <= MAX_LENGTH);
        self.seen.extend(names.map(str::to_owned));
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.seen.len() > MAX_NAMES || self.bytes.load(Ordering::Relaxed) > MAX_BYTES
    }
}

/// Values, each followed by a comma.
#[derive(Default)]
struct Values(String);

impl Part for Values {
    fn size(&self) -> usize {
        self.0.len()
    }
}

struct NameReader<'p>(FieldReader<'p>);

impl<'p> Renderer<'p> for NameReader<'p> {
    type Part = Values;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        _: Rows<'_>,
        values: &mut Values,
        _: &mut dyn FnMut(&mut Values),
    ) -> FaultSummary {
        self.0.read(message);
        values.0.extend(self.0.texts().flat_map(|text| [text, ","]));
        FaultSummary::default()
    }
}
