//! `broker-outage`: a broker goes away without handing over its partitions.

use kafkascope_models::model::Departure;

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    // The attempts of all hosts, by broker and by the time when it was back.
    let (mut outages, min) = (Ordered::default(), cx.seconds());
    // A machine whose broker has stopped answers with a RST, and a router without it with "host unreachable".
    let errors = cx.survey.all_legs().filter_map(|it| Some((it.broker, cx.survey.icmp_error(it)?)));
    let rejections: HashMap<_, _> =
        errors.filter(|(_, it)| matches!(it.reason, "port unreachable" | "administratively prohibited")).collect();
    for attempts in &cx.survey.attempts {
        let Some(lost) = attempts.lost.filter(|_| !attempts.is_blocked) else { continue };
        let outage = outages.entry((attempts.path.1, attempts.back));
        let (start, tally, _) = outage.or_insert((lost, Tally::default(), attempts.is_refused));
        *start = lost.min(*start);
        tally.append(&attempts.connections);
    }
    for ((broker, back), (lost, mut tally, is_refused)) in outages {
        let (end, last_attempt) = (back.unwrap_or(Time::from_nanoseconds(i64::MAX)), tally.last().unwrap_or(lost));
        let Departure { is_controlled, was_leader, moved } = cx.cluster.departure(broker, (lost, end), min);
        let back = back.filter(|_| was_leader || last_attempt.since(lost) >= min);
        let until = moved.or(back).unwrap_or(last_attempt);
        // Without Metadata, a shutdown looks the same at first.
        if !is_controlled && until.since(lost) >= min.saturating_mul(if was_leader { 1 } else { 2 }) {
            tally.extend_to(lost);
            tally.extend_to(until);
            let case = cases.add(Subject::ALL.broker(broker), &tally).variant_if(was_leader, "leader");
            case.with("outage", Duration(until.since(lost))).with("is_refused", is_refused);
            case.with("have_moved", moved.is_some()).with("is_back", back.is_some());
            if let Some(error) = rejections.get(&broker).filter(|_| !is_refused) {
                case.variant("rejected").with("icmp", error.reason).with("reporter", error.reporter);
            }
        }
    }
}
