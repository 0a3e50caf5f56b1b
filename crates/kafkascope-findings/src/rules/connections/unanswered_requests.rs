//! `unanswered-requests`: requests get no response.

use kafkascope_models::model::Requests;
use kafkascope_protocol::protocol::Side;

use crate::prelude::*;

/// One request is enough if it has waited this long.
const LONG_WAIT: i64 = 5 * Time::SECOND;
/// Clients that close a connection earlier are stopping, and don't wait for responses.
const MIN_WAIT: i64 = Time::SECOND / 2;
const REASONS: [&str; 4] = [
    "the client gave up waiting",
    "the broker closed the connection",
    "the broker only answered later ones",
    "it was still waiting when the capture ended",
];

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let mut clients = Ordered::<_, (Requests, [u64; REASONS.len()], i64)>::default();
    let mut connections: Vec<_> = cx.survey.troubles().filter(|(known, _)| known.other_server.is_none()).collect();
    connections.cold_sort_by_key(|(known, _)| known.closed.map(|(time, _)| time).ok_or(()));
    for (connection, trouble) in connections {
        let (requests, [by_client, by_broker, skipped, open], longest) =
            clients.entry(connection.instance()).or_default();
        requests.append(&trouble.skipped);
        *skipped += trouble.skipped.tally.count;
        let min = trouble.cut_off.map_or(MIN_WAIT, |(_, max_wait)| max_wait.saturating_add(LONG_WAIT));
        let (count, end, min) = match (connection.closed, trouble.cut_off) {
            (Some((end, Some(Side::Request))), _) => (by_client, end, min),
            // Requests that cross the broker's FIN were never processed.
            (Some((end, Some(Side::Response))), _) => (by_broker, end, 0),
            (None, Some((end, _))) => (open, cx.coverage.packets(connection).until(end).end(), min),
            _ => continue,
        };
        if let Some(waited) = trouble.overdue.tally.first().map(|first| end.since(first)).filter(|it| *it >= min) {
            requests.append(&trouble.overdue);
            (*count, *longest) = (*count + trouble.overdue.tally.count, waited.max(*longest));
        }
    }
    for (instance, (Requests { tally, apis }, counts @ [_, by_broker, ..], longest)) in clients {
        if tally.count >= cx.threshold("count").max(1) || longest >= LONG_WAIT {
            let reasons: Vec<_> = REASONS.into_iter().zip(counts).filter(|it| it.1 > 0).map(|it| it.0).collect();
            let case = cases.add(Subject::of(instance), &tally).variant_if(by_broker * 2 > tally.count, "closed");
            case.filter_list(["type=request api in {", ", ", "}"], apis.iter().map(|key| cx.api(*key)));
            case.with("reasons", reasons.join(", or "));
            case.with("longest", (longest >= LONG_WAIT).then_some(Duration(longest)));
        }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::{ApiKey, Side};

    use crate::tests::{Link, Scenario, check_file, summaries};

    #[test]
    fn recognizes_timeouts() {
        let findings = check_file("resent-batches.pcap");
        let expected = "orders got no response to 4 requests: the client gave up waiting";
        assert_eq!(summaries(&findings, "unanswered-requests"), [expected]);
    }

    /// Sends three requests without responses, and closes the connection.
    fn close(api: ApiKey, version: i16, by: Side) -> Vec<String> {
        let mut scenario = Scenario::new();
        let link = Link("shop", 1, 1);
        scenario.exchange(link, ApiKey::METADATA, 7, &[], &[]);
        for _ in 0..3 {
            scenario.request(link, api, version, &[]);
        }
        scenario.wait(100);
        scenario.close(link, by);
        summaries(&scenario.findings(), "unanswered-requests")
    }

    #[test]
    fn ignores_clients_that_stop() {
        let expected = "shop got no response to 3 requests: the broker closed the connection";
        assert_eq!(close(ApiKey::METADATA, 7, Side::Response), [expected]);
        assert!(close(ApiKey::METADATA, 7, Side::Request).is_empty());
        assert!(close(ApiKey::FETCH, 11, Side::Response).is_empty());
    }
}
