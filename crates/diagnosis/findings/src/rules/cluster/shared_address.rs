//! `shared-address`: one Metadata response names the same host and port for several brokers.
//!
//! It is an error if requests in that cluster reach a broker that isn't the leader or coordinator, apart from restarts.
//! Otherwise it is a note, because some proxies route each request.

use kafkascope_protocol::dissect::ClusterKey;

use crate::prelude::*;

figures! {
    /// The brokers with one address, and the number of responses from a wrong broker.
    #[fills("Summary")]
    struct Shared { ids: String, address: String, refusals: Option<u64> }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let refusals_by_cluster = count_refusals(cx);
    for cluster in cx.nodes.clusters() {
        let refusals = refusals_by_cluster.get(&cluster.key).copied().unwrap_or(0);
        for (address, shared) in cluster.shared_addresses() {
            let figures = Shared {
                ids: numbers(&shared.brokers),
                address: format!("{}:{}", cx.names.text(address.host), address.port),
                refusals: unless_zero(refusals),
            };
            let case = cases.add(Subject::ALL, &shared.responses, figures).filter("api=Metadata type=response");
            case.situation("requests reach the wrong broker", refusals > 0);
            if refusals == 0 {
                case.severity(Severity::Note);
            }
            // Clients keep the address, so the problem lasts beyond the last response.
            for (peers, _) in &shared.responses.peers {
                if let Some(period) = cx.coverage.client_period(peers.instance) {
                    case.tally.extend_to(period.end());
                }
            }
        }
    }
}

/// The number of responses in each cluster that say that a request has reached the wrong broker.
fn count_refusals(cx: &Context<'_>) -> HashMap<ClusterKey, u64> {
    let mut counts = HashMap::default();
    for ((subject, code), errors) in cx.clients.errors.counts() {
        if !matches!(*code, NOT_LEADER_OR_FOLLOWER | NOT_COORDINATOR) || is_due_to_restart(cx, &errors.responses) {
            continue;
        }
        if let Some(cluster) = subject.cluster(&cx.names).or_else(|| answering_cluster(cx, &errors.responses)) {
            *counts.entry(cluster).or_default() += errors.responses.count;
        }
    }
    counts
}

/// Such refusals themselves count as a sign of a restart, so a broker must also have left or come back.
fn is_due_to_restart(cx: &Context<'_>, refusals: &Tally) -> bool {
    let Some(cluster) = answering_cluster(cx, refusals).and_then(|key| cx.nodes.cluster(key)) else { return false };
    let has_downtime = cluster.nodes().any(|(_, node)| !node.downtimes().is_empty());
    has_downtime && cx.connectivity.restarts.explains(refusals)
}

fn answering_cluster(cx: &Context<'_>, responses: &Tally) -> Option<ClusterKey> {
    responses.common(|peers| cx.cluster_at(peers.broker))
}
