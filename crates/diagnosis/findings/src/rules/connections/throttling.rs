//! `throttling`: the pauses that quotas demand of a client add up to at least `milliseconds`, and to at least `percent`
//! of the time from its first message to its last.

use std::collections::BTreeSet;

use kafkascope_models::model::carries_records;
use kafkascope_models::scene::percent_of_time;

use crate::prelude::*;

/// CreateTopics, DeleteTopics and CreatePartitions, to which `controller_mutation_rate` applies (KIP-599).
const TOPIC_CHANGES: [ApiKey; 3] = [ApiKey(19), ApiKey(20), ApiKey(37)];

figures! {
    #[fills("Summary")]
    struct Throttled {
        paused: Duration,
        active: Duration,
        percent: u64,
        apis: Details<ApiKey>,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (client, activity) in cx.clients.instances.rows() {
        let Some(throttling) = activity.throttling() else { continue };
        let Some((first_message, last_message)) = activity.times else { continue };
        let paused = throttling.total_until(last_message);
        let active = last_message - first_message;
        let percent = percent_of_time(paused, active.max(Duration::NANOSECOND));
        if percent >= cx.threshold("percent") && paused >= cx.duration_threshold("milliseconds") {
            let figures = Throttled { paused, active, percent, apis: throttling.apis.iter().copied().collect() };
            let case = cases.add(Subject::of(*client), &throttling.responses, figures);
            case.filter("throttle").extent(paused);
            state_quotas(case, &throttling.apis);
        }
    }
}

/// Tells the quotas apart by the APIs that they throttle. `request_percentage` applies to nearly all of them.
fn state_quotas(case: &mut Case, apis: &BTreeSet<ApiKey>) {
    let has_other_api = apis.iter().any(|api| !carries_records(*api) && !TOPIC_CHANGES.contains(api));
    case.situation("writes are throttled", apis.contains(&ApiKey::PRODUCE));
    case.situation("fetches are throttled", apis.contains(&ApiKey::FETCH) || apis.contains(&ApiKey::SHARE_FETCH));
    case.situation("changes of topics are throttled", TOPIC_CHANGES.iter().any(|api| apis.contains(api)));
    case.situation("other requests are throttled", has_other_api);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::{Link, Scenario, check_file, int, summaries};

    #[test]
    fn adds_up_pauses() {
        let findings = check_file("throttling.pcap");
        let expected = "bulk is throttled by a quota for 89 % of the time. The client had to pause for 7.8 s of 8.7 \
                        s. Brokers throttled it in 6 responses to Produce.";
        assert_eq!(summaries(&findings, "throttling"), [expected]);
        let evidence = &findings[0].evidence[0];
        assert_eq!((evidence.message, &*evidence.field.as_ref().unwrap().path), (66, "throttleTimeMs"));
    }

    #[test]
    fn names_the_quota_of_the_throttled_api() {
        for (api, version, quota) in [
            (ApiKey::FETCH, 11, "raise consumer_byte_rate"),
            (ApiKey::METADATA, 7, "raise request_percentage"),
            (TOPIC_CHANGES[0], 4, "raise controller_mutation_rate"),
        ] {
            let mut scenario = Scenario::new();
            for _ in 0..2 {
                scenario.exchange(Link("shop", 1, 1), api, version, &[], &[("throttleTimeMs", int(2000))]);
                scenario.wait(2000);
            }
            let finding = scenario.findings().into_iter().find(|finding| finding.info.name == "throttling").unwrap();
            std::assert_matches!(&finding.advice[..], [step] if step.contains(quota), "{:?}", finding.advice);
        }
    }
}
