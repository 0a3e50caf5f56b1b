//! If a filter has matched nothing, looks for a similar one that would.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use kafkascope_pipeline::{self as pipeline, CaptureInput, Renderer, Report, Rows, Selection, Unit};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary, TopicNames};
use kafkascope_query::filter::{Filter, Matcher, Source};
use kafkascope_query::records::{self, Decoding, Found};
use kafkascope_traffic::capture::Captures;
use kafkascope_traffic::conversation::Message;
use kafkascope_traffic::stream::KeyLog;

use super::context::Context;

/// Each candidate is tried on so many bytes at the start of the captures, so that the advice takes under a second.
const MAX_BYTES: u64 = 16 << 20;
const MAX_CANDIDATES: usize = 8;

/// What is needed to read the captures again.
pub(super) struct Rereading<'a> {
    /// The captures, unless they are a stream. Each trial opens them anew.
    pub(super) captures: Option<Captures>,
    pub(super) keys: KeyLog,
    pub(super) topics: &'a TopicNames,
    pub(super) selects_records: bool,
}

impl Rereading<'_> {
    /// What to try instead of the filter.
    pub(super) fn advice(&self, context: &Context) -> Option<String> {
        let input = &context.input;
        let typed = input.filter_options.typed.as_ref()?;
        let parse = |text: &String| Filter::parse(text, input.catalog, &context.output.style.zone).ok();
        let candidates = typed.near_filters();
        let mut candidates = candidates.iter().filter_map(parse).take(MAX_CANDIDATES);
        if let Some(near) = candidates.find(|near| self.matches(near, context).unwrap_or(false)) {
            return Some(format!("this filter does match: {}", near.text));
        }
        let is_only_in_lines = typed.searches_text() && !self.selects_records;
        is_only_in_lines
            .then(|| "to search the keys, values and headers of records, use `kafkascope records -f TEXT`".to_owned())
    }

    fn open(&self) -> Option<Captures> {
        self.captures.as_ref()?.opener()?()
    }

    /// Whether a message would match if this were the filter. `None` if that can't be found out.
    fn matches(&self, near: &Filter, context: &Context) -> Option<bool> {
        let input = &context.input;
        let mut filter = input.filter_options.with(Some(near.clone()))?;
        if filter.conditions_from(Source::Exchange) != 0 {
            return None;
        }
        let mut captures = self.open()?;
        filter.resolve_times(captures.peek_time().ok()??, &|time| Some(self.open()?.reaches(time)));
        let filter = if self.selects_records { filter.for_records() } else { filter };
        let mut trial = Trial {
            bytes: captures.meter(),
            records: self.selects_records.then_some(input.decoding),
            has_matched: false,
        };
        let messages = CaptureInput {
            options: input.conversation.clone(),
            keys: self.keys.clone(),
            topics: self.topics.clone(),
            selection: Selection::new(input.numbers.clone(), None),
            filter: Some(Matcher::new(Arc::new(filter), input.decoding)),
            batch_outcomes: Some(kafkascope_models::batch_outcomes::new),
            ..CaptureInput::new(captures, input.catalog)
        };
        pipeline::run(pipeline::Input::Captures(Box::new(messages)), &mut trial).ok()?;
        Some(trial.has_matched)
    }
}

/// Reads up to the first match.
struct Trial<'p> {
    bytes: Arc<AtomicU64>,
    /// How to read records, if the filter selects those instead of messages.
    records: Option<DecodeOptions<'p>>,
    has_matched: bool,
}

impl<'p> Report<'p> for Trial<'p> {
    type Renderer = Matches<'p>;

    fn unit(&self) -> Unit {
        if self.records.is_some() { Unit::Records } else { Unit::Messages }
    }

    fn renderer(&self) -> Matches<'p> {
        Matches { records: self.records }
    }

    fn merge(&mut self, numbers: &mut Vec<u64>) -> io::Result<()> {
        self.has_matched |= !std::mem::take(numbers).is_empty();
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.has_matched || self.bytes.load(Ordering::Relaxed) > MAX_BYTES
    }
}

/// Lists the numbers of the messages that match, or that have a matching record.
struct Matches<'p> {
    records: Option<DecodeOptions<'p>>,
}

impl<'p> Renderer<'p> for Matches<'p> {
    type Part = Vec<u64>;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        numbers: &mut Vec<u64>,
        _: &mut dyn FnMut(&mut Vec<u64>),
    ) -> FaultSummary {
        numbers.push(message.index);
        FaultSummary::default()
    }

    fn rows(
        &mut self,
        message: &Message<'_, 'p>,
        rows: Rows<'_>,
        numbers: &mut Vec<u64>,
        _: &mut dyn FnMut(&mut Vec<u64>),
    ) -> FaultSummary {
        let Some(decoding) = self.records else { return FaultSummary::default() };
        let mut has_match = false;
        records::read(message, (decoding, Decoding::Wanted), (rows.filter, rows.history), &mut |found| {
            has_match |= matches!(found, Found::Record(..));
        });
        numbers.extend(has_match.then_some(message.index));
        FaultSummary::default()
    }
}
