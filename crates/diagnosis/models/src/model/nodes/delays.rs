//! How long a broker itself takes for the requests that it should answer at once.

use kafkascope_base::duration::Duration;
use kafkascope_base::spread::Spread;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;

use crate::model::is_heartbeat;
use crate::observation::{Field, Observation, Reference};

const MAX_OCCASIONS: usize = 8;
/// A margin: shorter times between two responses don't count as a silence of the broker.
const MIN_SILENCE: Duration = Duration::from_milliseconds(100);
/// Shorter delays are only counted, which saves ranking nearly all responses.
const MIN_RANKED_DELAY: Duration = Duration::from_milliseconds(10);
/// `acks=all` on the wire.
const ACKS_ALL: i64 = -1;

#[derive(Debug, Default)]
pub struct Delays {
    /// The delays of Produce in nanoseconds. They are kept apart so that many fast requests of another kind hide nothing.
    pub produce: Spread,
    /// The delays of all other APIs in nanoseconds.
    pub other: Spread,
    slowest: Vec<SlowResponse>,
    occasions: Vec<SlowResponse>,
    longest_selected: Duration,
    last_response: Time,
    last_silence: (Time, Time),
}

#[derive(Debug, Clone, Copy)]
pub struct SlowResponse {
    pub delay: Duration,
    pub response: Reference,
    pub connection: u64,
    /// The request had `acks=all`, and the broker answered others in the meantime.
    pub waited_for_replicas: bool,
    /// The capture lacks the handshake, so the round trip wasn't subtracted.
    pub includes_round_trip: bool,
    /// The time of the first slow response of its occasion.
    resumed: Time,
}

impl SlowResponse {
    /// When the delay began.
    pub fn start(&self) -> Time {
        self.response.time - self.delay
    }

    pub fn period(&self) -> (Time, Time) {
        (self.start(), self.response.time)
    }
}

impl Delays {
    pub(crate) const MAX_SLOWEST: usize = 32;

    /// The slowest responses, the slowest first.
    pub fn slowest(&self) -> &[SlowResponse] {
        &self.slowest
    }

    /// The slowest response of each of the worst occasions, the slowest first. Delays that overlap are one occasion,
    /// because one pause of a broker holds up many requests.
    pub fn occasions(&self) -> &[SlowResponse] {
        &self.occasions
    }

    /// The longest delay of a response that matches the filter.
    pub fn longest_selected(&self) -> Duration {
        self.longest_selected
    }

    pub(super) fn add(&mut self, request: &Observation<'_>, response: &Observation<'_>) {
        // Without the whole request, it isn't known how long the broker was asked to wait.
        if !request.is_decoded || !is_prompt(response) {
            return;
        }
        let Some(answer) = response.answers else { return };
        let Some(total) = answer.delay().map(Duration::from_nanoseconds) else { return };
        let round_trip = answer.round_trip().map(Duration::from_nanoseconds);
        let delay = total - Duration::from_nanoseconds(answer.timing.transfer) - round_trip.unwrap_or_default();

        if response.time - self.last_response >= MIN_SILENCE {
            self.last_silence = (self.last_response, response.time);
        }
        self.last_response = response.time;
        let spread = if response.key == Some(ApiKey::PRODUCE) { &mut self.produce } else { &mut self.other };
        spread.add(delay.nanoseconds().max(0), 1);
        if response.is_match {
            self.longest_selected = self.longest_selected.max(delay);
        }
        if delay < MIN_RANKED_DELAY {
            return;
        }

        let was_mostly_silent = self.silence_since(response.time - delay) >= delay / 2;
        let slow = SlowResponse {
            delay,
            response: response.reference(),
            connection: response.connection,
            waited_for_replicas: !was_mostly_silent && request.top().int(Field::Acks) == Some(ACKS_ALL),
            includes_round_trip: round_trip.is_none(),
            resumed: response.time,
        };
        insert_ranked(&mut self.slowest, slow, Self::MAX_SLOWEST);
        self.add_to_occasions(slow);
    }

    /// The part of the broker's last silence that is after a time.
    fn silence_since(&self, time: Time) -> Duration {
        let (start, end) = self.last_silence;
        end - start.max(time)
    }

    fn add_to_occasions(&mut self, mut slow: SlowResponse) {
        // A request that came after a pause had ended was held up by another one.
        let same_occasion = self.occasions.iter().enumerate().find(|(_, known)| slow.start() < known.resumed);
        if let Some((position, known)) = same_occasion {
            if known.delay >= slow.delay {
                return;
            }
            slow.resumed = known.resumed;
            self.occasions.remove(position);
        }
        insert_ranked(&mut self.occasions, slow, MAX_OCCASIONS);
    }
}

/// Inserts a response into a list that has the slowest first, and at most `limit` entries.
fn insert_ranked(ranking: &mut Vec<SlowResponse>, slow: SlowResponse, limit: usize) {
    let position = ranking.partition_point(|known| known.delay >= slow.delay);
    if position < limit {
        ranking.truncate(limit - 1);
        ranking.insert(position, slow);
    }
}

/// Whether brokers send a response at once when all is well.
fn is_prompt(response: &Observation<'_>) -> bool {
    let is_prompt = match response.key {
        // Brokers delay failed logins on purpose.
        Some(ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE) => !response.has(Field::Error),
        Some(
            ApiKey::PRODUCE
            | ApiKey::FETCH
            | ApiKey::LIST_OFFSETS
            | ApiKey::METADATA
            | ApiKey::API_VERSIONS
            | ApiKey::OFFSET_COMMIT
            | ApiKey::OFFSET_FETCH
            | ApiKey::FIND_COORDINATOR
            | ApiKey::HEARTBEAT
            | ApiKey::INIT_PRODUCER_ID
            | ApiKey::ADD_PARTITIONS_TO_TXN
            | ApiKey::ADD_OFFSETS_TO_TXN
            | ApiKey::SHARE_ACKNOWLEDGE
            | ApiKey::TXN_OFFSET_COMMIT
            | ApiKey::END_TXN,
        ) => true,
        key => is_heartbeat(key),
    };
    is_prompt && !response.has(Field::Throttle) && !response.is_incomplete
}
