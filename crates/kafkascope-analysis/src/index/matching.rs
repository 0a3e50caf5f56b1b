//! Finds the messages of an index that match a filter, on all cores.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use kafkascope_base::text::one_line;
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary};
use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::conversation::{Message, Unanswered};
use kafkascope_traffic::stream::ConnectionId;

use super::scan::scan;
use super::{Entry, MessageIndex, Status, Step};
use crate::exchange::resends::{BatchId, ProduceReader, SentBatches};
use crate::filter::{Conditions, ConnectionConditions, Field, Filter, Matcher};
use crate::pipeline::{Part, Renderer, Report};

/// Messages that were checked since the changes were last taken.
#[derive(Debug, Default)]
pub struct Matches {
    /// Which messages are listed or no longer listed.
    pub changes: BTreeMap<u64, bool>,
    /// Number of messages checked so far.
    pub checked: u64,
    /// Number of messages so far that can't be read.
    pub unreadable: u64,
}

impl Matches {
    /// Takes the changes, with a copy of the counts.
    #[must_use]
    pub fn take(&mut self) -> Self {
        Self { changes: std::mem::take(&mut self.changes), ..*self }
    }
}

/// Receives matches as they are found. The flag says that all messages so far were checked.
type Listener<'l> = &'l dyn Fn(&mut Matches, bool);

/// Maximum number of characters of comments in a row.
const MAX_COMMENT: usize = 400;
/// Time between checks for new messages.
const INTERVAL: Duration = Duration::from_millis(30);

/// Finds all messages that match a filter, including those that arrive later. Returns what the listener left.
pub fn follow<'p>(
    index: &MessageIndex<'p>,
    decoding: DecodeOptions<'p>,
    mut filter: Filter,
    cancelled: &AtomicBool,
    listener: Listener<'_>,
) -> Matches {
    let is_cancelled = || cancelled.load(Ordering::Relaxed);
    let wait_for = |is_ready: &dyn Fn() -> bool| {
        while !is_ready() && !index.status().finished && !is_cancelled() {
            std::thread::sleep(INTERVAL);
        }
        is_ready()
    };
    wait_for(&|| index.status().first.is_some());
    let Status { first, total, .. } = index.status();
    if let Some(first) = first {
        let has_reached = |time| index.entry(index.len()).is_some_and(|last| last.time >= time);
        filter.resolve_times(first, &|time| total.map(|_| wait_for(&|| has_reached(time))));
    }
    let matcher = Matcher::new(Arc::new(filter), decoding);
    let exchanges = Exchanges::new(matcher.filter());
    let mut report = FilterReport { matcher: &matcher, index, exchanges, listener, matches: Matches::default() };
    let mut unreadable = 0;
    while !is_cancelled() {
        // In this order, no message is missed.
        let is_finished = index.status().finished;
        let (checked, count) = (report.matches.checked, index.len());
        if count > checked || is_finished {
            let entries = index.entries(checked, Step::Forward).take((count - checked) as usize);
            // Any message can contain the user or software of its connection.
            let can_skip = report.exchanges.connections.bits == 0;
            let entries = entries.filter(|entry| !can_skip || !is_excluded(matcher.filter(), entry));
            let numbers = entries.map(|entry| entry.index);
            unreadable += scan(index, numbers, cancelled, &mut report, |_| {}).unreadable;
            report.exchanges.end_requests(index, is_finished, &mut report.matches.changes);
            (report.matches.checked, report.matches.unreadable) = (count, unreadable);
            listener(&mut report.matches, true);
        }
        if is_finished {
            break;
        }
        std::thread::sleep(INTERVAL);
    }
    report.matches
}

/// Returns the messages of a complete index that match a filter.
pub fn matching<'p>(index: &MessageIndex<'p>, decoding: DecodeOptions<'p>, conditions: Filter) -> Vec<u64> {
    let matches = follow(index, decoding, conditions, &AtomicBool::new(false), &|_, _| {});
    listed(matches.changes)
}

fn listed(changes: BTreeMap<u64, bool>) -> Vec<u64> {
    changes.into_iter().filter_map(|(number, is_listed)| is_listed.then_some(number)).collect()
}

/// Comments of the packets before a message, as listed.
pub fn comments(number: u64, index: &MessageIndex<'_>) -> String {
    // A message can be read even if its comments can't.
    let comments = index.comments_before(number).unwrap_or_default();
    one_line(&comments.join(" ")).chars().take(MAX_COMMENT).collect()
}

/// Whether a message can't match, not even together with the other half of its exchange.
fn is_excluded(filter: &Filter, entry: &Entry) -> bool {
    // Both halves have these in common.
    let known = |field: &Field| match field {
        Field::Api => entry.key.map(|key| key.0.into()),
        Field::Connection => i64::try_from(entry.connection.0).ok(),
        _ => None,
    };
    let conditions = Conditions {
        evaluated: filter.bits(|condition| known(&condition.field).is_some()),
        met: filter.bits(|condition| known(&condition.field).is_some_and(|value| condition.accepts_number(value))),
    };
    filter.evaluate(conditions) == Some(false)
}

/// Decides which messages are listed. A request and its response are both listed if they match together.
struct Exchanges<'f> {
    filter: &'f Filter,
    /// Conditions that the request and the response have to meet separately, as bits.
    separate: u64,
    /// Conditions on unanswered requests.
    unanswered: u64,
    /// Conditions on resent batches.
    resent: u64,
    /// The latest batches, if there are such conditions.
    sent: SentBatches,
    connections: ConnectionConditions,
    /// Conditions of the requests that may still be answered.
    pending: BTreeMap<u64, Conditions>,
}

/// Maximum number of requests to remember. Some never get a response.
const MAX_PENDING: usize = 1 << 19;

impl<'f> Exchanges<'f> {
    fn new(filter: &'f Filter) -> Self {
        Self {
            filter,
            separate: filter.bits(|condition| matches!(condition.field, Field::Side | Field::Index)),
            unanswered: filter.conditions_on(&Field::Unanswered),
            resent: filter.conditions_on(&Field::Resent),
            sent: SentBatches::default(),
            connections: ConnectionConditions::new(filter),
            pending: BTreeMap::new(),
        }
    }

    fn matches(&self, conditions: Conditions) -> bool {
        self.filter.evaluate(conditions) == Some(true)
    }

    /// Adds a message. `changes` receives the messages that are now listed or no longer listed.
    fn add(&mut self, message: Checked, changes: &mut BTreeMap<u64, bool>) {
        let Checked { number, connection, side, request, mut conditions, batches } = message;
        conditions.evaluated |= self.resent;
        for batch in batches {
            // A damaged request can contain a batch twice.
            if self.sent.add(batch, number).is_some_and(|before| before != number) {
                conditions.met |= self.resent;
            }
        }
        self.connections.apply(connection, &mut conditions);
        if side == Side::Request {
            self.pending.insert(number, conditions);
            if self.pending.len() > MAX_PENDING {
                self.pending.pop_first();
            }
        } else {
            conditions.evaluated |= self.unanswered;
        }
        let Some((request, asked)) = request.and_then(|request| self.pending.remove_entry(&request)) else {
            if self.matches(conditions) {
                changes.insert(number, true);
            }
            return;
        };
        let both = asked | conditions;
        let together = |half: Conditions| Conditions {
            evaluated: both.evaluated,
            met: both.met & !self.separate | half.met & self.separate,
        };
        if self.matches(together(conditions)) {
            changes.insert(number, true);
        }
        let is_listed = self.matches(together(asked));
        if is_listed != self.matches(asked) {
            changes.insert(request, is_listed);
        }
    }

    /// Evaluates conditions on requests that won't be answered.
    fn end_requests(&mut self, index: &MessageIndex<'_>, is_finished: bool, changes: &mut BTreeMap<u64, bool>) {
        let Self { filter, unanswered, .. } = *self;
        if unanswered == 0 {
            return;
        }
        self.pending.retain(|request, conditions| {
            let reason = index.entry(*request).and_then(|entry| entry.unanswered);
            let is_pending = reason.is_none() && !is_finished;
            if !is_pending {
                // For other reasons, the response may exist.
                let is_certain = matches!(reason, Some(Unanswered::Skipped | Unanswered::Closed));
                let met = if is_certain { unanswered } else { 0 };
                let conditions = *conditions | Conditions { evaluated: unanswered, met };
                changes.insert(*request, filter.evaluate(conditions) == Some(true));
            }
            is_pending
        });
    }
}

struct FilterReport<'a, 'p> {
    matcher: &'a Matcher<'p>,
    index: &'a MessageIndex<'p>,
    exchanges: Exchanges<'a>,
    listener: Listener<'a>,
    matches: Matches,
}

struct FilterRenderer<'a, 'p> {
    matcher: Matcher<'p>,
    index: &'a MessageIndex<'p>,
    reads_batches: bool,
    produced: ProduceReader<'p>,
}

/// A message and the conditions that it meets.
#[derive(Debug)]
struct Checked {
    number: u64,
    connection: ConnectionId,
    side: Side,
    /// For a response: its request.
    request: Option<u64>,
    conditions: Conditions,
    /// The batches of a Produce request, if the filter depends on them.
    batches: Vec<BatchId>,
}

impl Part for Vec<Checked> {
    fn size(&self) -> usize {
        0
    }
}

impl<'a, 'p> Report<'p> for FilterReport<'a, 'p> {
    type Renderer = FilterRenderer<'a, 'p>;

    fn renderer(&self) -> Self::Renderer {
        FilterRenderer {
            matcher: self.matcher.for_thread(),
            index: self.index,
            reads_batches: self.exchanges.resent != 0,
            produced: ProduceReader::default(),
        }
    }

    fn merge(&mut self, part: &mut Vec<Checked>) -> io::Result<()> {
        for message in part.drain(..) {
            self.matches.checked = message.number;
            self.exchanges.add(message, &mut self.matches.changes);
        }
        (self.listener)(&mut self.matches, false);
        Ok(())
    }
}

impl<'p> Renderer<'p> for FilterRenderer<'_, 'p> {
    type Part = Vec<Checked>;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        part: &mut Vec<Checked>,
        _: &mut dyn FnMut(&mut Vec<Checked>),
    ) -> FaultSummary {
        let mut conditions = self.matcher.all(message);
        // The list also shows these.
        let filter = self.matcher.filter();
        if filter.conditions_on(&Field::Line) & !conditions.met != 0 {
            let text = comments(message.index, self.index).to_lowercase();
            conditions.met |= filter.bits(|condition| condition.field == Field::Line && condition.is_in(&text));
        }
        part.push(Checked {
            number: message.index,
            connection: message.connection,
            side: message.side(),
            request: message.request.map(|answered| answered.request),
            conditions,
            batches: if self.reads_batches { self.produced.read(message).batches } else { Vec::new() },
        });
        FaultSummary::default()
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::Catalog;

    use super::*;
    use crate::zone::Zone;

    #[test]
    fn combines_both_halves_of_exchanges() {
        let catalog = Catalog::builtin();
        // Number, request, and conditions that are met.
        let messages = [(1, None, 0b001), (2, None, 0b100), (4, Some(1), 0b010), (5, Some(3), 0b011), (6, None, 0b001)];
        for (text, expected) in [
            ("topic == a group == b", vec![1, 4, 5]),
            ("topic == a", vec![1, 4, 5, 6]),
            ("topic == a and group != b", vec![6]),
            // Each half has to meet this by itself.
            ("topic == a type == request", vec![4, 5]),
            ("topic == a type != request", vec![1, 6]),
            ("topic != a", vec![2]),
        ] {
            let filter = Filter::parse(text, &catalog, &Zone::utc()).unwrap();
            let mut exchanges = Exchanges::new(&filter);
            let mut changes = BTreeMap::new();
            for (number, request, met) in messages {
                let side = if number < 3 || number == 6 { Side::Request } else { Side::Response };
                let conditions = Conditions { evaluated: u64::MAX, met };
                let (connection, batches) = (ConnectionId(1), Vec::new());
                exchanges.add(Checked { number, connection, side, request, conditions, batches }, &mut changes);
            }
            assert_eq!(listed(changes), expected, "{text}");
        }
    }
}
