//! `metadata-storm`: a client's longest burst of successful Metadata requests has at least `count` of them, at a rate of
//! at least `per-second`, and no restart of a broker explains it.
//!
//! It is only a note if the burst was brief, has passed, and has most of the client's Metadata requests.

use kafkascope_models::model::Activity;

use super::connection_storm::has_passed;
use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct Storm {}
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (client, activity) in cx.clients.instances.rows() {
        let burst = activity.longest_refresh_burst();
        if !cx.is_storm(burst) || cx.connectivity.restarts.explains(burst) {
            continue;
        }
        let case = cases.add(Subject::of(*client), burst, Storm {}).filter("api=Metadata");
        if only_polls_offsets(activity) {
            case.variant("polling");
        }
        if is_only_storm(burst, activity) && has_passed(burst, activity.last_time()) {
            case.severity(Severity::Note);
        }
    }
}

/// Whether it asks for the ends of partitions without reading or writing them, as lag monitors do.
fn only_polls_offsets(activity: &Activity) -> bool {
    activity.has_called(ApiKey::LIST_OFFSETS)
        && !activity.has_called(ApiKey::PRODUCE)
        && !activity.has_called(ApiKey::FETCH)
}

/// Whether the client's other Metadata requests are too few for a second burst of this size.
fn is_only_storm(burst: &Tally, activity: &Activity) -> bool {
    activity.calls(ApiKey::METADATA).is_some_and(|calls| calls.requests < 2 * burst.count)
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Scenario, summaries};

    fn ask(times: usize, pause: u64) -> Vec<String> {
        let mut scenario = Scenario::new();
        for _ in 0..times {
            scenario.exchange(Link("catalog", 1, 1), ApiKey::METADATA, 7, &[], &[]);
            scenario.wait(pause);
        }
        summaries(&scenario.findings(), "metadata-storm")
    }

    #[test]
    fn reports_many_requests_per_second() {
        let expected = "catalog asks for metadata many times per second. In its longest burst, it asked for metadata \
                        50 times in 2.4 s.";
        assert_eq!(ask(51, 49), [expected]);
        assert_eq!(ask(50, 49), [""; 0]);
        assert_eq!(ask(100, 99), [""; 0]);
    }
}
