//! The lines about the time of a producer or consumer.

use kafkascope_base::time::Time;
use kafkascope_base::units::{amount, brief};
use kafkascope_models::description::{Profile, Role};
use kafkascope_models::model::Timestamp;

use super::{Section, Weight, counted, joined, number};

pub(super) fn time(client: &Profile<'_>, role: &Role<'_>, section: &mut Section) {
    let states =
        joined(role.time.shares(100).into_iter().map(|(state, share)| Some(format!("{share} % {}", state.names().1))));
    let latency =
        role.pace.data.latencies.median().filter(|it| *it > 0).map(|it| format!("median response {}", brief(it)));
    let round_trip =
        role.time.round_trip.filter(|it| *it >= Time::MILLISECOND).map(|it| format!("round trip {}", brief(it)));
    let more = joined([latency, round_trip]);
    section.add(
        "time",
        Weight::Detail,
        if more.is_empty() || states.is_empty() { states } else { format!("{states} ({more})") },
    );
    section.add("limit", Weight::Limit, role.explain_limit(client).unwrap_or_default());
}

pub(super) fn ages(role: &Role<'_>, verb: &str, section: &mut Section) {
    let ages = &role.pace.ages;
    let usual = ages.batches.median().zip(ages.batches.max);
    let odd = ages.implausible.as_ref().map(|odd| {
        let unit = if let Timestamp::Unit(unit) = odd.kind { format!(" (in {unit}?)") } else { String::new() };
        format!("implausible timestamps in {} of its batches, such as {}{unit}", number(odd.batches.count), odd.date())
    });
    let is_queued = ages.predating * 2 > ages.batches.count;
    let is_late =
        usual.is_some_and(|(median, _)| median >= if verb == "sent" { Time::SECOND / 4 } else { Time::SECOND });
    let weight = Weight::Unusual.only_if(odd.is_some() || is_late || ages.legacy != [0; 2]);
    let parts = [
        usual.map(|(median, max)| {
            format!("{} when {verb} (median, by timestamp), at most {}", brief(median), brief(max))
        }),
        is_queued.then(|| "older than the previous batch: queued up, or stamped by the application".to_owned()),
        counted(role.pace.underfilled.count, "of its fetches held by the broker for more bytes"),
        odd,
        (ages.legacy[0] > 0).then(|| "no timestamps and headers in format 0".to_owned()),
        (ages.legacy[1] > 0).then(|| "no headers in format 1".to_owned()),
    ];
    section.add("age", weight, joined(parts));
}

pub(super) fn commits(client: &Profile<'_>, role: &Role<'_>, noun: &str) -> Option<String> {
    let (lane, records) = (&role.pace.commits, role.per_commit(client));
    let each = if records > 0 { format!(" of {}", amount(records, "record")) } else { String::new() };
    let is_stuck = noun == "commit" && lane.requests.count > client.groups.len().max(1) as u64 && client.advance == 0;
    let text =
        format!("{}{each}, {} each (median)", amount(lane.requests.count, noun), brief(lane.latencies.median()?));
    Some(joined([Some(text), is_stuck.then(|| "always of the same offsets".to_owned())]))
}
