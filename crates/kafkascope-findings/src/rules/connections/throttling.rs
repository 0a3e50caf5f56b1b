//! `throttling`: quotas slow a client down.

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (instance, activity) in cx.clients.instances.rows() {
        let Some((throttling, (first, last))) = activity.throttling.as_ref().zip(activity.times) else { continue };
        let (paused, active) = (throttling.total_until(last), last.since(first));
        let percent = paused.saturating_mul(100) / active.max(1);
        if percent >= cx.threshold("percent").cast_signed() && paused >= cx.milliseconds() {
            let case = cases.add(Subject::of(*instance), &throttling.responses).filter("throttle").extent(paused);
            case.with("paused", Duration(paused)).with("active", Duration(active)).with("percent", percent);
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
