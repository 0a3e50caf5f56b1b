//! `rejected-version`: only a newer version of an API gets its connections closed.

use kafkascope_models::survey::Survey;

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let mut closed = Ordered::<_, Tally>::default();
    for connection in cx.survey.connections() {
        if let Some(((request, version), latest)) =
            Survey::fatal_request(connection).zip(cx.survey.lower_version(connection))
        {
            closed
                .entry((connection.peers(), request.key, version, latest))
                .or_default()
                .add_reference(request, connection.peers());
        }
    }
    // A single one may have met a shutdown.
    for ((peers, api, version, latest), tally) in closed.iter().filter(|(_, tally)| tally.count > 1) {
        let case =
            cases.add(Subject::of(peers.instance).broker(peers.broker), tally).filter(format!("version={version}"));
        case.with("api", cx.apis(api)).with("version", i64::from(*version)).with("latest", *latest);
        case.variant_if(cx.description.clients.get(&peers.instance).is_some_and(|client| client.is_broker), "broker");
    }
}
