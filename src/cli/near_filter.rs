//! If a filter has matched nothing, looks for a similar one that would, or for a command in which it does.

mod spelling;

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use kafkascope_pipeline::{self as pipeline, CaptureInput, Numbers, Renderer, Report, Rows, Selection, Unit};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary, TopicNames};
use kafkascope_query::exchange::{ExchangeFilter, Exchanges, Half, Link, LinkReader};
use kafkascope_query::filter::{Filter, Matcher, Source};
use kafkascope_query::records::{self, Decoding};
use kafkascope_traffic::capture::Captures;
use kafkascope_traffic::conversation::{Event, Item, Message};
use kafkascope_traffic::stream::KeyLog;

use super::context::Context;
use super::reading::FormatTraits;

/// Each candidate is tried on so many bytes at the start of the captures, so that the advice takes under a second.
const MAX_BYTES: u64 = 16 << 20;
const MAX_CANDIDATES: usize = 8;

/// What the filter of a command selects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Selected {
    Messages,
    Exchanges,
    Records,
}

impl Selected {
    pub(super) fn by(format: FormatTraits) -> Self {
        match format {
            FormatTraits { selects_records: true, .. } => Self::Records,
            FormatTraits { has_exchanges: true, .. } => Self::Exchanges,
            _ => Self::Messages,
        }
    }
}

/// What is needed to read the captures again.
pub(super) struct Rereading<'a> {
    /// The captures, unless they are a stream. Each trial opens them anew.
    pub(super) captures: Option<Captures>,
    pub(super) keys: KeyLog,
    pub(super) topics: &'a TopicNames,
    pub(super) selected: Selected,
}

impl Rereading<'_> {
    /// What to try instead of the filter.
    pub(super) fn advice(&self, context: &Context) -> Option<String> {
        let input = &context.input;
        let typed = input.filter_options.typed.as_ref()?;
        // Only the command itself reads the leaves, or counts the records, that such conditions are about.
        if self.selected != Selected::Records && !typed.conditions_from(Source::Row).is_empty() {
            return None;
        }
        if self.selected == Selected::Messages && self.matches(typed, Selected::Exchanges, context) == Some(true) {
            return Some("a request and its response match together; see `kafkascope list --exchanges`".to_owned());
        }
        let parse = |text: &String| Filter::parse_for(typed.rows, text, input.catalog, &context.output.style.zone).ok();
        let first_match = |candidates: Vec<String>| {
            let mut filters = candidates.iter().filter_map(parse).take(MAX_CANDIDATES);
            filters.find(|near| self.matches(near, self.selected, context) == Some(true))
        };
        let near = first_match(typed.near_filters()).or_else(|| first_match(self.respelled(typed, context)?));
        if let Some(near) = near {
            return Some(format!("this filter does match: {}", near.text));
        }
        let is_only_in_lines = typed.searches_text() && self.selected != Selected::Records;
        is_only_in_lines
            .then(|| "to search the keys, values and headers of records, use `kafkascope records -f TEXT`".to_owned())
    }

    fn open(&self) -> Option<Captures> {
        self.captures.as_ref()?.opener()?()
    }

    fn messages(&self, captures: Captures, context: &Context) -> CaptureInput<'static> {
        CaptureInput {
            options: context.input.conversation.clone(),
            keys: self.keys.clone(),
            topics: self.topics.clone(),
            batch_outcomes: Some(kafkascope_models::batch_outcomes::new),
            ..CaptureInput::new(captures, context.input.catalog)
        }
    }

    /// Whether anything would match if this were the filter. `None` if that can't be found out.
    fn matches(&self, near: &Filter, selected: Selected, context: &Context) -> Option<bool> {
        let input = &context.input;
        let mut filter = input.filter_options.with(Some(near.clone()))?;
        if selected != Selected::Exchanges && !filter.conditions_from(Source::Exchange).is_empty() {
            return None;
        }
        let mut captures = self.open()?;
        filter.resolve_times(captures.peek_time().ok()??, &|time| Some(self.open()?.reaches(time)));
        let matcher = Matcher::new(Arc::new(filter), input.decoding);
        let bytes = captures.meter();
        let mut messages = self.messages(captures, context);
        if selected == Selected::Exchanges {
            let mut trial = ExchangeTrial::new(&matcher, &input.numbers, bytes);
            pipeline::run(pipeline::Input::Captures(Box::new(messages)), &mut trial).ok()?;
            return Some(trial.has_matched);
        }
        messages.selection = Selection::new(input.numbers.clone(), None);
        messages.filter = Some(matcher);
        let records = (selected == Selected::Records).then_some(input.decoding);
        let mut trial = Trial { bytes, records, has_matched: false };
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
        rows: Rows<'_>,
        numbers: &mut Vec<u64>,
        _: &mut dyn FnMut(&mut Vec<u64>),
    ) -> FaultSummary {
        let Some(decoding) = self.records else {
            numbers.push(message.index);
            return FaultSummary::default();
        };
        let mut has_match = false;
        records::read(message, (decoding, Decoding::Wanted), (rows.filter, rows.history), &mut |_| has_match = true);
        numbers.extend(has_match.then_some(message.index));
        FaultSummary::default()
    }
}

/// Reads up to the first exchange that matches.
struct ExchangeTrial<'t, 'p> {
    matcher: &'t Matcher<'p>,
    filter: ExchangeFilter<'t>,
    /// If there are any, an exchange needs a message with one of them.
    numbers: &'t [Numbers],
    exchanges: Exchanges<()>,
    bytes: Arc<AtomicU64>,
    has_matched: bool,
}

impl<'t, 'p> ExchangeTrial<'t, 'p> {
    fn new(matcher: &'t Matcher<'p>, numbers: &'t [Numbers], bytes: Arc<AtomicU64>) -> Self {
        let filter = ExchangeFilter::new(matcher.filter());
        Self { matcher, filter, numbers, exchanges: Exchanges::default(), bytes, has_matched: false }
    }

    fn try_complete_exchanges(&mut self) {
        while let Some(exchange) = self.exchanges.pop() {
            let is_wanted = |half: &Half<()>| self.numbers.iter().any(|numbers| numbers.contains(half.link.number));
            let has_number = self.numbers.is_empty() || exchange.halves().any(is_wanted);
            self.has_matched |= has_number && self.filter.matches(&exchange);
        }
    }
}

impl<'p> Report<'p> for ExchangeTrial<'_, 'p> {
    type Renderer = Links<'p>;

    fn renderer(&self) -> Links<'p> {
        Links { matcher: self.matcher.for_thread(), reader: LinkReader::new(self.filter.needs_resends()) }
    }

    fn merge(&mut self, items: &mut Vec<Item<Link>>) -> io::Result<()> {
        for item in items.drain(..) {
            match item {
                Item::Message(mut link) => {
                    self.filter.add_connection(&mut link);
                    self.exchanges.add(Box::new(Half { link, data: (), size: 0 }));
                }
                Item::Event(event) => self.exchanges.event(&event),
                Item::Comment(_) => {}
            }
            self.try_complete_exchanges();
        }
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.has_matched || self.bytes.load(Ordering::Relaxed) > MAX_BYTES
    }

    fn finish(&mut self) -> io::Result<()> {
        // Otherwise, the responses that would decide weren't read.
        if !self.is_done() {
            self.exchanges.finish();
            self.try_complete_exchanges();
        }
        Ok(())
    }
}

/// Evaluates a filter on each message by itself.
struct Links<'p> {
    matcher: Matcher<'p>,
    reader: LinkReader<'p>,
}

impl<'p> Renderer<'p> for Links<'p> {
    type Part = Vec<Item<Link>>;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        _: Rows<'_>,
        items: &mut Self::Part,
        _: &mut dyn FnMut(&mut Self::Part),
    ) -> FaultSummary {
        let mut link = self.reader.read(message);
        (link.conditions, link.elements) = self.matcher.all(message);
        items.push(Item::Message(link));
        FaultSummary::default()
    }

    fn event(&mut self, event: &Event, items: &mut Self::Part) {
        items.push(Item::Event(*event));
    }
}
