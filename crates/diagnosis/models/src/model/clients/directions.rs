//! The addresses to which brokers send clients in Metadata and `FindCoordinator` responses.

use kafkascope_base::duration::Duration;
use kafkascope_protocol::protocol::ApiKey;

use super::calls::is_specific_lookup;
use crate::model::Bursts;
use crate::observation::{Fact, Field, Observation, Symbol};

/// A longer pause ends a burst of responses. It is a margin above Java's backoff for an address that it can't reach (1
/// s), and equals librdkafka's longest.
const MAX_PAUSE: Duration = Duration::from_seconds(10);
const MAX_ADDRESSES: usize = 16;

/// Where one broker has sent one client.
#[derive(Debug, Default)]
pub struct Directions {
    /// Responses without errors that name brokers.
    pub responses: Bursts,
    /// The first hosts and ports in the last Metadata response or, without one, in the first `FindCoordinator` response.
    pub addresses: Vec<(Symbol, i64)>,
    /// The client has asked for a particular topic or coordinator.
    pub has_work: bool,
}

impl Directions {
    pub(super) fn add<'p>(
        &mut self,
        request: Option<&Observation<'_>>,
        response: &Observation<'p>,
        first_host: &Fact<'p>,
    ) {
        self.responses.at(response.time, MAX_PAUSE).add(response, Some(first_host));
        self.has_work |= response.key == Some(ApiKey::FIND_COORDINATOR) || request.is_some_and(is_specific_lookup);
        if response.key == Some(ApiKey::METADATA) || self.addresses.is_empty() {
            let hosts = response.rows_with(Field::Host).take(MAX_ADDRESSES);
            self.addresses.clear();
            self.addresses.extend(hosts.filter_map(|(row, host)| host.name().zip(row.int(Field::Port))));
        }
    }
}
