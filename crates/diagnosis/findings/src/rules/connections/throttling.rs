//! `throttling`: the pauses that quotas demand of a client add up to at least `milliseconds`, and to at least `percent`
//! of the time from its first message to its last.

use kafkascope_models::scene::percent_of_time;

use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct Throttled {
        paused: Duration,
        active: Duration,
        percent: u64,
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
            let case = cases.add(Subject::of(*client), &throttling.responses, Throttled { paused, active, percent });
            case.filter("throttle").extent(paused);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::tests::{check_file, summaries};

    #[test]
    fn adds_up_pauses() {
        let findings = check_file("throttling.pcap");
        let expected = "bulk had to pause for 7.8 s of 8.7 s (89 %) because of quotas";
        assert_eq!(summaries(&findings, "throttling"), [expected]);
        let evidence = &findings[0].evidence[0];
        assert_eq!((evidence.message, &*evidence.field.as_ref().unwrap().path), (66, "throttleTimeMs"));
    }
}
