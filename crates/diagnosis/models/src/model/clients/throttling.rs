//! The pauses that quotas demand of a client.
//!
//! A pause is counted from the response that announces it (KIP-219). Brokers before Kafka 2.0 delay that response
//! instead, so their pauses are counted later than they were.

use std::collections::BTreeSet;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;

use crate::model::Tally;
use crate::observation::{Fact, Observation};

#[derive(Debug, Default)]
pub struct Throttling {
    /// The responses with a throttle time.
    pub responses: Tally,
    /// The APIs of these responses.
    pub apis: BTreeSet<ApiKey>,
    /// The length of all pauses. Where they overlap, the time counts once.
    total: Duration,
    paused_until: Option<Time>,
}

impl Throttling {
    /// The total of the pauses up to a time after the last response.
    pub fn total_until(&self, time: Time) -> Duration {
        self.total - self.remaining_at(time)
    }

    pub(super) fn add<'p>(&mut self, response: &Observation<'p>, throttle_time: &Fact<'p>) {
        self.responses.add(response, Some(throttle_time));
        self.apis.extend(response.key);
        let pause = Duration::from_milliseconds(throttle_time.int());
        let already_counted = self.remaining_at(response.time);
        if pause > already_counted {
            self.total += pause - already_counted;
            self.paused_until = Some(response.time + pause);
        }
    }

    fn remaining_at(&self, time: Time) -> Duration {
        self.paused_until.map_or(Duration::ZERO, |end| end - time)
    }
}
