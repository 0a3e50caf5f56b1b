//! Finds the messages of an index that match a filter, on all cores.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use kafkascope_base::text::one_line;
use kafkascope_pipeline::{Renderer, Report, Rows};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary};
use kafkascope_protocol::protocol::Side;
use kafkascope_query::exchange::{ExchangeFilter, Exchanges, Half, Link, LinkReader, Outcome};
use kafkascope_query::filter::{Conditions, Field, Filter, Matcher, Source};
use kafkascope_traffic::conversation::{Event, Message, OpenRequests};

use super::scan::scan;
use super::{Entry, MessageIndex, Status, Step};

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

/// How a search keeps up with an index that is still growing.
#[derive(Clone, Copy)]
pub struct Follower<'a> {
    /// Ends the search.
    pub cancelled: &'a AtomicBool,
    /// Returns when the index may have changed, or the search was cancelled.
    pub wait: &'a dyn Fn(),
}

impl<'a> Follower<'a> {
    /// One that looks at the index at short intervals.
    pub fn polling(cancelled: &'a AtomicBool) -> Self {
        Self { cancelled, wait: &|| std::thread::sleep(INTERVAL) }
    }
}

/// Finds all messages that match a filter, including those that arrive later. Returns what the listener left.
///
/// A range of time selects only the messages inside of it.
pub fn follow<'p>(
    index: &MessageIndex<'p>,
    decoding: DecodeOptions<'p>,
    filter: Filter,
    follower: Follower<'_>,
    listener: Listener<'_>,
) -> Matches {
    let matcher = &matcher(index, decoding, filter, follower);
    find(index, (matcher, ExchangeFilter::new(matcher.filter()).with_separate_times()), follower, listener)
}

fn find<'p>(
    index: &MessageIndex<'p>,
    (matcher, filter): (&Matcher<'p>, ExchangeFilter<'_>),
    Follower { cancelled, wait }: Follower<'_>,
    listener: Listener<'_>,
) -> Matches {
    let is_cancelled = || cancelled.load(Ordering::Relaxed);
    let exchanges = Exchanges::default();
    // Any message can contain the user or software of its connection.
    let can_skip = matcher.filter().conditions_from(Source::Connection).is_empty();
    let needs_resends = filter.needs_resends();
    let (so_far, unanswered) = Default::default();
    let mut report = FilterReport { matcher, index, filter, exchanges, unanswered, listener, matches: so_far };
    let mut unreadable = 0;
    let mut judged = Arc::<OpenRequests>::default();
    while !is_cancelled() {
        // In this order, no message is missed.
        let Status { finished: is_finished, open_requests, .. } = index.status();
        let (checked, count) = (report.matches.checked, index.len());
        let has_news = needs_resends && judged.waits != open_requests.waits;
        if count > checked || is_finished || has_news {
            let entries = index.entries(checked, Step::Forward).take_while(|entry| entry.index <= count);
            let entries = entries.filter(|entry| !can_skip || !is_excluded(matcher.filter(), entry, needs_resends));
            let numbers = entries.map(|entry| entry.index);
            unreadable += scan(index, numbers, cancelled, &mut report, |_| {}).unreadable;
            report.end_requests(is_finished);
            if needs_resends {
                report.judge_unanswered(&open_requests);
                judged = open_requests;
            }
            (report.matches.checked, report.matches.unreadable) = (count, unreadable);
            listener(&mut report.matches, true);
        }
        if is_finished {
            break;
        }
        wait();
    }
    report.matches
}

/// Prepares a filter for an index. Waits for the messages that its times depend on.
pub(super) fn matcher<'p>(
    index: &MessageIndex<'p>,
    decoding: DecodeOptions<'p>,
    mut filter: Filter,
    Follower { cancelled, wait }: Follower<'_>,
) -> Matcher<'p> {
    let wait_for = |is_ready: &dyn Fn() -> bool| {
        while !is_ready() && !index.status().finished && !cancelled.load(Ordering::Relaxed) {
            wait();
        }
        is_ready()
    };
    wait_for(&|| index.status().first.is_some());
    let Status { first, input, .. } = index.status();
    if let Some(first) = first {
        let has_reached = |time| index.entry(index.len()).is_some_and(|last| last.time >= time);
        filter.resolve_times(first, &|time| input.can_look_ahead().then(|| wait_for(&|| has_reached(time))));
    }
    Matcher::new(Arc::new(filter), decoding)
}

/// Returns the messages of a complete index that match a filter. Exchanges that overlap a range of time stay whole.
pub fn matching<'p>(index: &MessageIndex<'p>, decoding: DecodeOptions<'p>, conditions: Filter) -> Vec<u64> {
    let cancelled = &AtomicBool::new(false);
    let follower = Follower::polling(cancelled);
    let matcher = &matcher(index, decoding, conditions, follower);
    listed(find(index, (matcher, ExchangeFilter::new(matcher.filter())), follower, &|_, _| {}).changes)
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
fn is_excluded(filter: &Filter, entry: &Entry, needs_resends: bool) -> bool {
    // Both halves have these in common.
    let known = |field: &Field| match field {
        Field::Api => entry.key.map(|key| key.0.into()),
        // Batches are sent again on other connections.
        Field::Connection if !needs_resends => i64::try_from(entry.connection.0).ok(),
        _ => None,
    };
    let conditions = Conditions {
        evaluated: filter.select(|condition| known(&condition.field).is_some() && !condition.has_text()),
        met: filter.select(|condition| known(&condition.field).is_some_and(|value| condition.accepts_number(value))),
    };
    filter.evaluate(conditions) == Some(false)
}

/// Decides which messages are listed. A request and its response are both listed if they match together.
struct FilterReport<'a, 'p> {
    matcher: &'a Matcher<'p>,
    index: &'a MessageIndex<'p>,
    filter: ExchangeFilter<'a>,
    /// With whether each message is listed already.
    exchanges: Exchanges<bool>,
    /// The requests of live traffic that were judged as unanswered, although their responses may still come.
    unanswered: BTreeSet<u64>,
    listener: Listener<'a>,
    matches: Matches,
}

impl FilterReport<'_, '_> {
    fn add(&mut self, mut link: Link) {
        self.filter.add_connection(&mut link);
        let is_listed = link.side == Side::Request && self.filter.matches_already(&link);
        if is_listed {
            self.matches.changes.insert(link.number, true);
        }
        self.exchanges.add(Box::new(Half { link, data: is_listed, size: 0 }));
        self.take_complete();
    }

    /// Ends the exchanges whose requests won't be answered.
    fn end_requests(&mut self, is_finished: bool) {
        for request in self.exchanges.awaited(0).collect::<Vec<_>>() {
            if let Outcome::Unanswered(reason, time) = self.index.final_outcome(request) {
                self.exchanges.event(&Event::Unanswered(request, reason, time));
            }
        }
        if is_finished {
            self.exchanges.finish();
        }
        self.take_complete();
    }

    /// Judges the requests that have become unanswered, and takes that back for those that no longer are.
    fn judge_unanswered(&mut self, open: &OpenRequests) {
        let Self { exchanges, filter, matches, unanswered, .. } = self;
        let mut judge = |request, outcome| {
            exchanges.preview(request, outcome, |exchange| {
                let is_match = |link| match outcome {
                    Outcome::Pending => filter.matches_already(link),
                    _ => filter.matches_half(exchange, link),
                };
                let is_listed = exchange.halves().any(|half| is_match(&half.link));
                if let Some(half) = exchange.request.as_mut().filter(|half| half.data != is_listed) {
                    half.data = is_listed;
                    matches.changes.insert(request, is_listed);
                }
            })
        };
        let mut earlier = std::mem::take(unanswered);
        for (request, reason, until) in open.unanswered() {
            if earlier.remove(&request) || judge(request, Outcome::Unanswered(reason, until)).is_some() {
                unanswered.insert(request);
            }
        }
        for request in earlier {
            judge(request, Outcome::Pending);
        }
    }

    fn take_complete(&mut self) {
        while let Some(mut exchange) = self.exchanges.pop() {
            if exchange.outcome == Outcome::Pending {
                exchange.outcome = self.index.final_outcome(exchange.number());
            }
            for half in exchange.halves() {
                let is_listed = self.filter.matches_half(&exchange, &half.link);
                if is_listed != half.data {
                    self.matches.changes.insert(half.link.number, is_listed);
                }
            }
        }
    }
}

struct FilterRenderer<'a, 'p> {
    matcher: Matcher<'p>,
    index: &'a MessageIndex<'p>,
    links: LinkReader<'p>,
}

impl<'a, 'p> Report<'p> for FilterReport<'a, 'p> {
    type Renderer = FilterRenderer<'a, 'p>;

    fn renderer(&self) -> Self::Renderer {
        let links = LinkReader::new(self.filter.needs_resends());
        FilterRenderer { matcher: self.matcher.for_thread(), index: self.index, links }
    }

    fn merge(&mut self, part: &mut Vec<Link>) -> io::Result<()> {
        for link in part.drain(..) {
            self.matches.checked = link.number;
            self.add(link);
        }
        (self.listener)(&mut self.matches, false);
        Ok(())
    }
}

impl<'p> Renderer<'p> for FilterRenderer<'_, 'p> {
    type Part = Vec<Link>;

    const SEARCHES_REPAIRS: bool = true;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        _: Rows<'_>,
        part: &mut Vec<Link>,
        _: &mut dyn FnMut(&mut Vec<Link>),
    ) -> FaultSummary {
        let (mut conditions, elements) = self.matcher.all(message);
        // The list also shows these.
        let filter = self.matcher.filter();
        if !conditions.met.contains_all(filter.conditions_on(&Field::Line)) {
            let text = comments(message.index, self.index).to_lowercase();
            conditions
                .met
                .insert_all(filter.select(|condition| condition.field == Field::Line && condition.is_in(&text)));
        }
        let mut link = self.links.read(message);
        (link.conditions, link.elements) = (conditions, elements);
        part.push(link);
        FaultSummary::default()
    }
}
