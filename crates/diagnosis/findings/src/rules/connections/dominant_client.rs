//! `dominant-client`: one application causes at least `percent` of the bytes of all applications of a cluster, and at
//! least a mebibyte.
//!
//! If its largest API is one that carries records, that only counts when many clients move records.

use kafkascope_base::units;
use kafkascope_models::model::carries_records;
use kafkascope_models::scene::{Profile, percent};
use kafkascope_protocol::dissect::ClusterKey;

use crate::own_client;
use crate::prelude::*;

/// Less traffic is no load: by default, a single batch may be this large.
const MIN_BYTES: u64 = 1024 * 1024;
/// Among fewer clients with records, one often has a large share.
const MIN_CLIENTS_WITH_RECORDS: usize = 5;

figures! {
    #[fills("Summary")]
    struct Dominant {
        percent: u64,
        bytes: String,
        /// The API with the most bytes.
        api: ApiKey,
        api_bytes: String,
        requests: u64,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let applications = applications_by_cluster(cx);
    for cluster in cx.nodes.clusters() {
        if let Some(clients) = applications.get(&cluster.key) {
            find_among(cx, clients, cases);
        }
    }
}

/// A client of several clusters has one total, which counts for the first of them.
fn applications_by_cluster<'a>(cx: &Context<'a>) -> HashMap<ClusterKey, Vec<&'a Profile<'a>>> {
    let mut applications = HashMap::<_, Vec<_>>::default();
    for client in
        cx.description.clients.values().filter(|client| !client.is_broker && !own_client::is_own(cx, client.instance))
    {
        if let Some(calls) = client.activity.calls.first() {
            applications.entry(calls.first.cluster).or_default().push(client);
        }
    }
    applications
}

fn find_among(cx: &Context<'_>, clients: &[&Profile<'_>], cases: &mut Cases) {
    let Some(largest) = clients.iter().max_by_key(|client| client.activity.bytes()) else { return };
    let bytes = largest.activity.bytes();
    let all_bytes: u64 = clients.iter().map(|client| client.activity.bytes()).sum();
    let percent = percent(bytes, all_bytes);
    if bytes < MIN_BYTES || percent < cx.threshold("percent") {
        return;
    }
    let Some(calls) = largest.activity.largest_calls() else { return };
    let is_mostly_records = carries_records(calls.api);
    if is_mostly_records && clients.iter().filter(|client| moves_records(client)).count() < MIN_CLIENTS_WITH_RECORDS {
        return;
    }
    let figures = Dominant {
        percent,
        bytes: units::text(units::bytes, bytes),
        api: calls.api,
        api_bytes: units::text(units::bytes, calls.bytes),
        requests: calls.requests,
    };
    let case = cases.add(Subject::of(largest.instance), &largest.activity.tally(), figures);
    if is_mostly_records {
        case.variant("records");
        // Most clusters have one application that is far larger than the others.
        case.is_prominent = false;
    }
}

fn moves_records(client: &Profile<'_>) -> bool {
    client.roles().any(|role| role.pace.data.records > 0)
}
