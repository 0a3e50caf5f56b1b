//! Recognizes the connections of `--topics kafka://`, which a live capture can have. Looking at a cluster must not cause
//! findings, such as a client that never follows an advertised address.

use foldhash::HashSet;
use kafkascope_models::model::Subject;
use kafkascope_models::observation::Instance;
use kafkascope_protocol::protocol::ApiKey;

use crate::case::Case;
use crate::context::Context;
use crate::info::Area;

const CLIENT_ID: &[u8] = b"kafkascope";
const APIS: [ApiKey; 4] = [ApiKey::API_VERSIONS, ApiKey::SASL_HANDSHAKE, ApiKey::SASL_AUTHENTICATE, ApiKey::METADATA];

/// Whether a client has kafkascope's id, and only calls the APIs that kafkascope does.
pub(crate) fn is_own(cx: &Context<'_>, client: Instance) -> bool {
    let activity = cx.clients.instances.get(&client);
    cx.bytes(client.id) == CLIENT_ID
        && activity.is_some_and(|activity| activity.calls.iter().all(|calls| APIS.contains(&calls.api)))
}

/// Drops the cases about such clients. Violations of the protocol stay, because anybody can use that id.
pub(crate) fn drop_cases(cx: &Context<'_>, cases: &mut Vec<Case>) {
    let clients = cx.clients.instances.rows().map(|(client, _)| *client);
    let own: HashSet<Subject> = clients.filter(|client| is_own(cx, *client)).map(Subject::of).collect();
    cases.retain(|case| {
        let client = Subject { client: case.subject.client, host: case.subject.host, ..Subject::ALL };
        case.info.area == Area::Protocol || !own.contains(&client)
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::{Link, Scenario, summaries};

    fn storms(client: &'static str, other_api: ApiKey) -> usize {
        let mut scenario = Scenario::new();
        scenario.exchange(Link(client, 1, 1), other_api, 1, &[], &[]);
        for _ in 0..60 {
            scenario.exchange(Link(client, 1, 1), ApiKey::METADATA, 7, &[], &[]);
            scenario.wait(40);
        }
        summaries(&scenario.findings(), "metadata-storm").len()
    }

    #[test]
    fn only_a_client_that_acts_like_kafkascope_has_no_findings() {
        assert_eq!(storms("kafkascope", ApiKey::API_VERSIONS), 0);
        assert_eq!(storms("catalog", ApiKey::API_VERSIONS), 1);
        assert_eq!(storms("kafkascope", ApiKey::LIST_OFFSETS), 1);
    }
}
