//! `implausible-timestamps`: timestamps in another unit, or far from the time of the capture.

use kafkascope_models::model::Timestamp;

use crate::prelude::*;

/// The default of `message.timestamp.after.max.ms`.
const MAX_AHEAD: i64 = 3_600_000;
const DELETE_RECORDS: ApiKey = ApiKey(21);

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let ahead = cx
        .description
        .producers()
        .filter(|(_, it)| it.pace.ages.implausible.as_ref().is_some_and(|odd| odd.kind == Timestamp::Future));
    let is_capture_late = ahead.map(|(client, _)| client.instance.id).collect::<HashSet<_>>().len() >= 3;
    // Applications delete what they have processed, whatever its age.
    let is_purged = cx.description.clients.values().any(|client| client.activity.calls(DELETE_RECORDS).is_some());
    let mut blamed = HashSet::default();
    let roles = cx.description.producers().map(|it| (it, true)).chain(cx.description.consumers().map(|it| (it, false)));
    for ((client, role), is_producer) in roles {
        // Consumers only stand in for a producer that the capture doesn't have.
        let Some(odd) = role.pace.ages.implausible.as_ref().filter(|it| blamed.insert(it.topic) || is_producer) else {
            continue;
        };
        let places = role.places.iter().filter(|(topic, _)| Some(*topic) == odd.topic);
        let deleted: u64 = places.filter_map(|place| Some(cx.description.partitions.get(place)?.deleted)).sum();
        // Events may have their own times, and the clock of the capture may be the wrong one.
        let now = odd.batches.first().unwrap_or_default().nanoseconds() / Time::MILLISECOND;
        if odd.kind == Timestamp::Expired && (deleted == 0 || is_purged)
            || odd.kind == Timestamp::Future && (is_capture_late || odd.timestamp - now <= MAX_AHEAD)
        {
            continue;
        }
        let case = cases.add(Subject { topic: odd.topic, ..Subject::of(client.instance) }, &odd.batches);
        case.filter(if is_producer { "api=Produce" } else { "api=Fetch" })
            .with("verb", if is_producer { "sent" } else { "fetched" });
        case.with("timestamp", odd.timestamp).with("date", odd.date()).with("deleted", some(deleted));
        match odd.kind {
            Timestamp::Unit(unit) => case.with("unit", unit),
            Timestamp::Future => case.variant("future").with("is_future", true).severity(Severity::Note),
            Timestamp::Expired => case.variant("expired").with("is_future", false),
        };
    }
}
