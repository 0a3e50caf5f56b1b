//! The state of one transactional id, which has at most one transaction at a time.
//!
//! A transaction begins with its first request that isn't refused. It ends with `EndTxn`, with the coordinator's marker,
//! when a successor registers, or when its producer is fenced. It is dropped if the capture may have missed its end.

use arrayvec::ArrayVec;
use foldhash::HashSet;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::{
    CONCURRENT_TRANSACTIONS, INVALID_PRODUCER_EPOCH, INVALID_PRODUCER_ID_MAPPING, INVALID_TXN_STATE, NOT_COORDINATOR,
    PRODUCER_FENCED,
};

use super::endings::{Ending, Sign, is_commit};
use super::journal::Journal;
use super::transaction::TransactionOutcome::{self, Aborted, Committed, Unconfirmed};
use super::transaction::{Ender, ProducerEpoch, Transaction, TransactionEnd};
use crate::model::{Aspect, Concern, Coverage, Models, Moment, Tally, Watched};
use crate::observation::{Field, Instance, Observation, Place, Symbol};

/// Only this many of a producer's latest connections are checked for gaps.
const MAX_CONNECTIONS: usize = 8;
/// From this version on, `TxnOffsetCommit` can begin a transaction (KIP-890). Before it, `AddOffsetsToTxn` comes first.
const FIRST_VERSION_WITHOUT_ADD_OFFSETS: i16 = 5;

#[derive(Debug, Default)]
pub struct TransactionalId {
    open: Option<Transaction>,
    previous: PreviousTransaction,
    longest_ended: Option<Transaction>,
    longest_committed: Duration,
    /// The latest producer that has registered the id.
    holder: Option<Holder>,
    /// `transaction.timeout.ms`.
    timeout: Option<Duration>,
    last_timed_out: Option<TimedOut>,
    /// The number of its connections that the client hasn't closed.
    pub(super) connections: u64,
    /// The last request on each of its connections, the oldest first.
    last_requests: ArrayVec<Moment, MAX_CONNECTIONS>,
    /// The last request that its coordinator didn't refuse.
    last_at_coordinator: Option<Moment>,
    /// That broker has since stopped being its coordinator.
    has_coordinator_moved: bool,
    /// A request that ends the open transaction is under way. Its markers may come before its response.
    is_ending: bool,
    /// The last EndTxn request, until its exchange is complete.
    unanswered_end: Option<Moment>,
}

/// The transaction that has ended last.
#[derive(Debug, Default)]
struct PreviousTransaction {
    /// The number of the message that ended it; 0 if no end was captured yet.
    end_message: u64,
    end_time: Time,
    producer: Option<ProducerEpoch>,
    /// Its position in the journal.
    entry: Option<usize>,
}

#[derive(Debug, Clone, Copy)]
struct Holder {
    instance: Instance,
    /// What the coordinator gave it when it registered.
    producer: ProducerEpoch,
}

/// A transaction that the coordinator aborted after its timeout.
#[derive(Debug, Clone, Copy)]
struct TimedOut {
    producer: ProducerEpoch,
    timeout: Duration,
}

/// A request with a transactional id, and its outcome.
#[derive(Debug)]
pub(super) struct Call<'o, 'p> {
    request: &'o Observation<'p>,
    response: Option<&'o Observation<'p>>,
    /// `None` if a new producer asks for its id.
    pub producer: Option<ProducerEpoch>,
    /// The error code, if the request had no effect.
    refusal: Option<i64>,
}

/// What a message has done to the transaction, as far as that matters outside of its id.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Effect {
    /// The request belongs to a transaction.
    Work,
    /// The transaction was aborted without an `EndTxn` request.
    ForcedAbort,
    Other,
}

/// How the open transaction ends.
#[derive(Debug, Clone, Copy)]
struct Closing {
    end: TransactionEnd,
    outcome: Option<TransactionOutcome>,
    /// Findings cite the message that shows the end.
    is_cited: bool,
}

impl<'o, 'p> Call<'o, 'p> {
    pub(super) fn new(request: &'o Observation<'p>, response: Option<&'o Observation<'p>>) -> Self {
        let refusal = response.and_then(|response| refusal(request, response));
        Self { request, response, producer: producer_of(request), refusal }
    }

    /// Records go to the leaders of partitions, and offsets to the coordinator of their group.
    fn is_to_coordinator(&self) -> bool {
        !matches!(self.request.key, Some(ApiKey::PRODUCE | ApiKey::TXN_OFFSET_COMMIT))
    }
}

fn ends_transaction(request: &Observation<'_>) -> bool {
    matches!(request.key, Some(ApiKey::END_TXN | ApiKey::INIT_PRODUCER_ID))
}

fn producer_of(message: &Observation<'_>) -> Option<ProducerEpoch> {
    let (row, id) = message.rows_with(Field::ProducerId).next()?;
    if id.int() < 0 {
        return None;
    }
    Some(ProducerEpoch { id: id.int(), epoch: row.int(Field::ProducerEpoch)? })
}

/// The error of a request that had no effect. Only the partitions of a Produce request succeed or fail one by one.
fn refusal(request: &Observation<'_>, response: &Observation<'_>) -> Option<i64> {
    let error = response.error()?;
    if request.key == Some(ApiKey::PRODUCE) {
        let failed: HashSet<Place> = response.rows_with(Field::Error).filter_map(|(row, _)| row.place()).collect();
        if request.partitions().any(|(_, place)| !failed.contains(&place)) {
            return None;
        }
    }
    Some(error)
}

impl TransactionalId {
    pub(crate) fn open_transaction(&self) -> Option<&Transaction> {
        self.open.as_ref()
    }

    pub(crate) fn longest_ended_transaction(&self) -> Option<&Transaction> {
        self.longest_ended.as_ref()
    }

    /// The duration of its longest transaction that was committed.
    pub(crate) fn longest_committed(&self) -> Duration {
        self.longest_committed
    }

    /// Whether the client has closed all connections on which it used the id.
    pub(crate) fn is_disconnected(&self) -> bool {
        self.connections == 0
    }

    /// Whether its coordinator was captured, so that the end of a transaction would be too.
    pub(crate) fn has_coordinator(&self) -> bool {
        self.last_at_coordinator.is_some()
    }

    /// The time in which the end of the open transaction would have been captured. `name` is the transactional id.
    pub fn watched(&self, name: Symbol, models: &Models) -> Option<Watched> {
        let open = self.open.as_ref()?;
        let (began, _) = open.period();
        if open.timeout.is_some() {
            models.watched_after(Concern::Outcome(name), began)?;
        } else {
            // The timeout may have been lost with the registration, and so may the marker that the timeout has led to.
            models.watched_after(Concern::Outcome(name), self.previous.end_time)?;
            models.watched_after(Concern::Markers, began)?;
        }
        models.coverage.since(self.last_at_coordinator?, &models.connections, Aspect::Requests)
    }

    /// The producer that has taken the id over from the one with this epoch.
    pub(super) fn successor(&self, fenced: ProducerEpoch) -> Option<Instance> {
        let holder = self.holder?;
        (holder.producer.id == fenced.id && holder.producer.epoch > fenced.epoch).then_some(holder.instance)
    }

    /// The timeout after which the coordinator has aborted the transaction with this epoch.
    pub(super) fn exceeded_timeout(&self, fenced: ProducerEpoch) -> Option<Duration> {
        let timed_out = self.last_timed_out?;
        (timed_out.producer == fenced).then_some(timed_out.timeout)
    }

    /// Adds a request as soon as it is seen.
    pub(super) fn request(&mut self, request: &Observation<'_>, coverage: &Coverage) {
        self.is_ending |= ends_transaction(request);
        if request.key == Some(ApiKey::END_TXN) {
            self.unanswered_end = Some(Moment::of(request));
        }
        let previous = match self.last_requests.iter().position(|last| last.connection == request.connection) {
            Some(position) => self.last_requests.remove(position),
            // On a new connection, only a gap right before the request counts.
            None => Moment { message: request.index - 1, ..Moment::of(request) },
        };
        if coverage.between(previous, request, Aspect::Requests).is_none() {
            // The end of the transaction may be missing.
            self.open = None;
        }
        if self.last_requests.is_full() {
            self.last_requests.remove(0);
        }
        self.last_requests.push(Moment::of(request));
    }

    /// Adds a request once its outcome is known.
    pub(super) fn call(&mut self, call: &Call<'_, '_>, coverage: &Coverage, journal: &mut Journal) -> Effect {
        let request = call.request;
        self.is_ending &= !ends_transaction(request);
        self.unanswered_end.take_if(|end| end.message == request.index);
        if call.is_to_coordinator() && call.refusal.is_none() {
            self.reach_coordinator(request, coverage);
        }
        match (request.key, call.refusal) {
            // The coordinator first aborts the transaction of the predecessor, and has the request repeated.
            (Some(ApiKey::INIT_PRODUCER_ID), None | Some(CONCURRENT_TRANSACTIONS)) => self.register(call, journal),
            (Some(ApiKey::END_TXN), None) => {
                self.end_by_request(call, coverage, journal);
                Effect::Other
            }
            (Some(ApiKey::TXN_OFFSET_COMMIT), None) if request.version < FIRST_VERSION_WITHOUT_ADD_OFFSETS => {
                Effect::Other
            }
            // The missing part may have an error.
            (_, None) if call.response.is_some_and(|response| !response.is_decoded) => Effect::Work,
            (_, None) => {
                self.extend(call, coverage, journal);
                Effect::Work
            }
            (_, Some(NOT_COORDINATOR)) if call.is_to_coordinator() => {
                let closing = Closing { end: TransactionEnd::After(request.time), outcome: None, is_cited: true };
                self.close(closing, request, journal);
                self.has_coordinator_moved = true;
                Effect::Other
            }
            (_, Some(PRODUCER_FENCED | INVALID_PRODUCER_EPOCH | INVALID_PRODUCER_ID_MAPPING))
            | (Some(ApiKey::END_TXN), Some(INVALID_TXN_STATE)) => self.end_by_fencing(call, journal),
            _ => Effect::Other,
        }
    }

    /// Ends the open transaction if `ending` is its marker.
    pub(super) fn end_by_marker(&mut self, ending: Ending, message: &Observation<'_>, journal: &mut Journal) -> Effect {
        let end = match ending.sign {
            Sign::Marker => TransactionEnd::At(message.time),
            Sign::FetchedMarker => {
                self.date_forced_abort(ending, journal);
                self.end_in_marker(ending, message)
            }
            // These requests name the transactional id, so they were added as calls.
            Sign::Request | Sign::NewEpoch => return Effect::Other,
        };
        if self.is_ending || !self.is_marker_of_open(ending) {
            return Effect::Other;
        }
        let outcome = if ending.is_commit {
            Committed
        } else if self.has_coordinator() {
            // The capture would have the producer's request.
            Aborted(Some(Ender::Coordinator))
        } else {
            Aborted(None)
        };
        let was_open = self.close(Closing { end, outcome: Some(outcome), is_cited: false }, message, journal);
        if was_open && outcome == Aborted(Some(Ender::Coordinator)) { Effect::ForcedAbort } else { Effect::Other }
    }

    fn end_in_marker(&self, marker: Ending, response: &Observation<'_>) -> TransactionEnd {
        if let Some(open) = &self.open
            && let Some(time) = open.producer.and_then(|producer| marker.decided(producer))
            && open.may_end_at(time, response.time)
        {
            return TransactionEnd::At(time);
        }
        TransactionEnd::Before(response.time)
    }

    /// A consumer may get the marker of a transaction after its producer has found out that it is gone.
    fn date_forced_abort(&self, marker: Ending, journal: &mut Journal) {
        if let Some(time) = self.previous.producer.and_then(|producer| marker.decided(producer)) {
            journal.date_end(self.previous.entry, time);
        }
    }

    fn is_marker_of_open(&self, marker: Ending) -> bool {
        let Some(producer) = self.open_producer() else { return false };
        if producer.id != marker.producer {
            return false;
        }
        // A marker with the transaction's own epoch may be that of the transaction before, but a leader takes no records
        // until it has written that one.
        let is_at_leader = marker.sign == Sign::Marker && !self.has_coordinator();
        producer.epoch < marker.epoch || (is_at_leader && producer.epoch == marker.epoch)
    }

    fn open_producer(&self) -> Option<ProducerEpoch> {
        self.open.as_ref()?.producer
    }

    /// Notes a request that the coordinator didn't refuse, and whether the producer has reconnected for it.
    fn reach_coordinator(&mut self, request: &Observation<'_>, coverage: &Coverage) {
        if let Some(last) = self.last_at_coordinator
            && last.connection != request.connection
            && let Some(open) = &mut self.open
            && open.began_before(request)
        {
            match coverage.between(last, request, Aspect::Requests) {
                Some(silence) => open.reconnection = Some(silence),
                None => self.open = None,
            }
        }
        self.has_coordinator_moved = false;
        // An exchange without a response can come after later ones.
        if self.last_at_coordinator.is_none_or(|last| last.message <= request.index) {
            self.last_at_coordinator = Some(Moment::of(request));
        }
    }

    /// Adds `InitProducerId`, which aborts the open transaction.
    fn register(&mut self, call: &Call<'_, '_>, journal: &mut Journal) -> Effect {
        let request = call.request;
        // Producers with an id only ask for a new epoch.
        let is_new_producer = call.producer.is_none();
        if is_new_producer
            && call.refusal.is_none()
            && let Some(producer) = call.response.and_then(producer_of)
        {
            self.holder = Some(Holder { instance: request.instance(), producer });
        }
        let timeout = request.top().int(Field::TransactionTimeout).map(Duration::from_milliseconds);
        self.timeout = timeout.filter(|timeout| timeout.is_positive());

        let ender = if is_new_producer { Ender::Successor } else { Ender::Producer };
        // A coordinator that had nothing left to abort answers at once, and the timeout tells whether that is likely.
        let has_timeout = self.open.as_ref().is_some_and(|open| open.timeout.is_some());
        let end = if call.refusal.is_some() {
            TransactionEnd::At(request.time)
        } else if has_timeout {
            TransactionEnd::AtOrTimeout(request.time)
        } else {
            TransactionEnd::Before(request.time)
        };
        self.force_abort(end, Some(ender), request, journal)
    }

    /// Adds an `EndTxn` request that wasn't refused.
    fn end_by_request(&mut self, call: &Call<'_, '_>, coverage: &Coverage, journal: &mut Journal) {
        let request = call.request;
        let is_commit = is_commit(request.top());
        let end = match call.response {
            None => TransactionEnd::After(request.time),
            Some(_) if is_commit => TransactionEnd::At(request.time),
            // Coordinators accept an abort also if they have aborted the transaction themselves.
            Some(_) => TransactionEnd::AtOrTimeout(request.time),
        };
        let outcome = match call.response {
            None => Unconfirmed,
            Some(_) if is_commit => Committed,
            Some(_) => Aborted(Some(Ender::Producer)),
        };
        let has_start = self.is_captured_since_last_end(request, coverage);
        let previous_end = self.previous.end_time;
        if self.close(Closing { end, outcome: Some(outcome), is_cited: true }, request, journal) {
            return;
        }
        // The transaction's records went to other brokers or were sent before the capture, unless this is a retry.
        if self.previous.producer < call.producer {
            self.previous.producer = call.producer;
            self.previous.entry = journal.begin(request, call.producer, has_start, previous_end);
        }
        if self.previous.producer == call.producer {
            journal.confirm(self.previous.entry, outcome);
        }
    }

    /// Adds an error that tells a producer that its transaction is gone.
    fn end_by_fencing(&mut self, call: &Call<'_, '_>, journal: &mut Journal) -> Effect {
        let Some(open) = &self.open else { return Effect::Other };
        if open.producer != call.producer {
            // The open transaction is that of its successor.
            return Effect::Other;
        }
        let time = call.request.time;
        // A successor outside of the capture causes the same errors as a timeout.
        let ender = open.open_time(time).has_timed_out.then_some(Ender::Coordinator);
        self.force_abort(TransactionEnd::Before(time), ender, call.request, journal)
    }

    fn force_abort(
        &mut self,
        end: TransactionEnd,
        ender: Option<Ender>,
        request: &Observation<'_>,
        journal: &mut Journal,
    ) -> Effect {
        let was_open = self.close(Closing { end, outcome: Some(Aborted(ender)), is_cited: true }, request, journal);
        if was_open { Effect::ForcedAbort } else { Effect::Other }
    }

    /// Adds a request to the open transaction, or begins one with it.
    fn extend(&mut self, call: &Call<'_, '_>, coverage: &Coverage, journal: &mut Journal) {
        let request = call.request;
        // A producer only goes on when its EndTxn is answered, so the capture has lost that response.
        if let Some(end) = self.unanswered_end.take_if(|end| end.message < request.index) {
            let closing = Closing { end: TransactionEnd::After(end.time), outcome: Some(Unconfirmed), is_cited: false };
            self.close(closing, request, journal);
            (self.previous.end_time, self.is_ending) = (end.time, false);
        }
        let has_newer_epoch = self.open_producer().is_some_and(|known| Some(known) < call.producer);
        if has_newer_epoch {
            self.close(Closing { end: TransactionEnd::Unseen, outcome: None, is_cited: false }, request, journal);
        }
        // That a request has no response may become apparent long after the end of its transaction.
        let has_older_epoch = call.producer.is_some() && call.producer < self.open_producer();
        if request.index < self.previous.end_message || has_older_epoch || self.has_coordinator_moved {
            return;
        }
        if self.open.is_none() {
            self.begin(call, coverage, journal);
        }
        let Some(open) = &mut self.open else { return };
        open.requests.extend_to(request.time);
        open.requests.is_selected |= request.is_match;
        // A commit of offsets names the partitions that were read, not written.
        if request.key != Some(ApiKey::TXN_OFFSET_COMMIT) {
            journal.extend(open.entry, request, call.response);
            open.add_topics(request);
        }
    }

    fn begin(&mut self, call: &Call<'_, '_>, coverage: &Coverage, journal: &mut Journal) {
        let has_start = self.has_coordinator() && self.is_captured_since_last_end(call.request, coverage);
        self.open = Some(Transaction {
            instance: call.request.instance(),
            requests: Tally::of(call.request, None),
            topics: ArrayVec::new(),
            outcome: None,
            reconnection: None,
            timeout: self.timeout,
            has_start,
            previous_end: self.previous.end_time,
            entry: journal.begin(call.request, call.producer, has_start, self.previous.end_time),
            producer: call.producer,
            end: None,
        });
    }

    /// Whether the capture has the end of the previous transaction, and all exchanges from then to this request.
    fn is_captured_since_last_end(&self, request: &Observation<'_>, coverage: &Coverage) -> bool {
        let message = self.previous.end_message;
        let has_no_gap =
            |last: &Moment| coverage.between(Moment { message, ..*last }, request, Aspect::Contents).is_some();
        message > 0 && self.last_requests.iter().all(has_no_gap)
    }

    /// Ends the transaction that was open at the time of a message. Returns whether there was one.
    fn close(&mut self, closing: Closing, message: &Observation<'_>, journal: &mut Journal) -> bool {
        if message.index > self.previous.end_message {
            (self.previous.end_message, self.previous.end_time) = (message.index, message.time);
        }
        let Some(mut ended) = self.open.take_if(|open| open.began_before(message)) else { return false };
        self.previous.producer = ended.producer;
        self.previous.entry = ended.entry;

        ended.end = Some(closing.end);
        ended.outcome = closing.outcome;
        let open_time = ended.open_time(message.time);
        // The coordinator may have got there first.
        if open_time.has_timed_out && matches!(ended.outcome, Some(Aborted(Some(Ender::Producer | Ender::Successor)))) {
            ended.outcome = Some(Aborted(None));
        }
        journal.end(&ended, open_time, message);
        if closing.is_cited {
            ended.cite_end(message);
        }

        if ended.outcome == Some(Aborted(Some(Ender::Coordinator)))
            && let (Some(producer), Some(timeout)) = (ended.producer, ended.timeout)
            && open_time.least >= timeout
        {
            self.last_timed_out = Some(TimedOut { producer, timeout });
        }
        if ended.outcome == Some(Committed) {
            self.longest_committed = self.longest_committed.max(open_time.least);
        }
        if self.longest_ended.as_ref().is_none_or(|longest| longest.rank(message.time) < ended.rank(message.time)) {
            self.longest_ended = Some(ended);
        }
        true
    }
}
