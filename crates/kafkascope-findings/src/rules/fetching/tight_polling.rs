//! `tight-polling`: a consumer asks for records all the time, although there are none.

use kafkascope_models::model::EmptyPolls;

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (instance, polls) in cx.clients.fetching.empty_polls.rows() {
        if polls.busiest >= cx.threshold("per-second") {
            let max_wait = (polls.min_bytes > 0).then_some(polls.max_wait_ms);
            let reason =
                if max_wait.is_some() { &format!("maxWaitMs<={}", EmptyPolls::MAX_WAIT_MS) } else { "minBytes=0" };
            let case =
                cases.add(Subject::of(*instance), &polls.requests).filter(format!("api=Fetch type=request {reason}"));
            case.with("busiest", polls.busiest).with("max_wait", max_wait).extent(polls.busiest);
        }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::encode::Datum;
    use kafkascope_protocol::protocol::ApiKey;

    use crate::Finding;
    use crate::tests::{Link, Scenario, int, summaries};

    /// Fetches 300 times in a row without a result.
    fn poll(max_wait: u32, min_bytes: i64) -> Vec<Finding> {
        let mut scenario = Scenario::new();
        for _ in 0..300 {
            let request = [("maxWaitMs", int(max_wait.into())), ("minBytes", int(min_bytes))];
            let id = scenario.request(Link("audit-1", 1, 1), ApiKey::FETCH, 11, &request);
            scenario.wait(if min_bytes == 0 { 5 } else { max_wait.into() });
            let nothing = [("responses[0].partitions[0].records", Datum::Records(None))];
            scenario.response(Link("audit-1", 1, 1), ApiKey::FETCH, 11, id, &nothing);
        }
        scenario.findings()
    }

    #[test]
    fn reports_cause() {
        // 5.02 ms each: a packet takes 10 µs.
        for (max_wait, min_bytes, cause) in [(5, 1, "fetch.max.wait.ms=5"), (500, 0, "fetch.min.bytes=0")] {
            let expected =
                format!("audit-1 sent 200 fetches within a second that returned nothing, because of {cause}");
            assert_eq!(summaries(&poll(max_wait, min_bytes), "tight-polling"), [expected]);
        }
    }

    #[test]
    fn ignores_normal_waits() {
        assert!(poll(500, 1).is_empty());
    }
}
