//! Brokers that answer nothing for a while, and what that explains about other brokers.

use std::cmp::Reverse;
use std::net::SocketAddr;

use kafkascope_models::scene::Pause;

use super::{grade, threshold};
use crate::prelude::*;

pub(super) struct SilentBroker<'m> {
    pub address: SocketAddr,
    /// Its pauses that reach the threshold.
    pub pauses: Vec<&'m Pause<'m>>,
    pub longest: &'m Pause<'m>,
    pub severity: Severity,
}

/// The brokers that are silent often or long enough, without those whose silence follows from that of another one.
pub(super) fn silent_brokers<'m>(cx: &Context<'m>) -> Vec<SilentBroker<'m>> {
    let all = cx.connectivity.pauses.iter();
    let mut candidates: Vec<_> =
        all.filter_map(|(address, pauses)| SilentBroker::judge(*address, pauses, threshold(cx))).collect();
    // The likeliest causes come first.
    candidates.sort_by_key(|broker| (broker.longest.may_be_for_replicas(), Reverse(broker.longest.duration())));
    let mut causes: Vec<SilentBroker<'m>> = Vec::new();
    for candidate in candidates {
        if !causes.iter().any(|cause| cause.explains_silence(cx, &candidate)) {
            causes.push(candidate);
        }
    }
    causes
}

impl<'m> SilentBroker<'m> {
    fn judge(address: SocketAddr, pauses: &'m [Pause<'m>], threshold: Duration) -> Option<Self> {
        let pauses: Vec<_> = pauses.iter().filter(|pause| pause.duration() >= threshold).collect();
        let longest = *pauses.iter().max_by_key(|pause| pause.duration())?;
        let severity = grade(pauses.len(), longest.duration(), threshold)?;
        Some(Self { address, pauses, longest, severity })
    }

    /// The packets of the requests that waited in its longest pause.
    pub(super) fn waiting_requests(&self) -> Tally {
        let mut requests = Tally::default();
        for (connection, wait) in &self.longest.waiting {
            requests.add_packets(connection.peers(), [wait.asked]);
        }
        requests.packets.sort_unstable();
        requests
    }

    /// Whether it was silent during most of the time for which another broker held up responses.
    pub(super) fn explains_most_delays(&self, cx: &Context<'_>, other: SocketAddr) -> bool {
        let Some(server) = cx.nodes.server(other) else { return false };
        let mut explained = Duration::ZERO;
        let mut unexplained = Duration::ZERO;
        for slow in server.delays().occasions() {
            if self.was_silent_during(slow.period()) {
                explained += slow.delay;
            } else {
                unexplained += slow.delay;
            }
        }
        explained > unexplained && self.may_share_cluster(cx, other)
    }

    /// Whether another silent address is a listener of this broker, or a leader that waits for it.
    fn explains_silence(&self, cx: &Context<'_>, other: &Self) -> bool {
        let may_depend = other.longest.may_be_for_replicas() || cx.nodes.have_same_id(self.address, other.address);
        may_depend
            && self.may_share_cluster(cx, other.address)
            && self.was_silent_during((other.longest.start, other.longest.end))
    }

    fn was_silent_during(&self, period: (Time, Time)) -> bool {
        self.pauses.iter().any(|pause| pause.covers(period))
    }

    fn may_share_cluster(&self, cx: &Context<'_>, other: SocketAddr) -> bool {
        match (cx.cluster_at(self.address), cx.cluster_at(other)) {
            (Some(own), Some(other)) => own == other,
            _ => true,
        }
    }
}
