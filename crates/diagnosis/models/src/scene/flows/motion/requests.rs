//! What the requests of a client show about its motion, without the offsets of its partitions.

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::ApiKey;

use super::{Motion, NOTABLE};
use crate::model::{Fate, Models, Partition};
use crate::scene::{Ending, Profile};

/// A silence is this many times as long as any earlier pause of the client. It is a margin for irregular traffic.
const SILENCE_FACTOR: i64 = 3;
/// Fewer requests show no pace.
const MIN_REQUESTS: u64 = 5;
/// Clients that close this shortly before the end of the capture were stopped together with it.
const LAST_MOMENTS: Duration = Duration::from_seconds(5);

/// `end` is the end of the capture.
pub(super) fn motion(client: &Profile<'_>, models: &Models, end: Time) -> Motion {
    if client.is_broker {
        return Motion::Other;
    }
    if have_all_writes_failed(client) && is_watched(client, models) {
        return Motion::Refused;
    }
    let ending = client.ending();
    // A capture at a consumer's coordinator may only have its commits.
    let Some(work) = ending.work.or(client.activity.calls(ApiKey::OFFSET_COMMIT)) else {
        return without_work(client, &ending, models);
    };
    if work.error.is_some() && !may_have_moved(client, models) {
        return Motion::Failing;
    }
    if !has_progress(client) && client.sent.total() == 0 {
        let is_certain =
            models.coverage.has_contents(client.instance) && work.cut_off == 0 && client.roles().next().is_some();
        return if is_certain { Motion::Empty } else { Motion::Other };
    }
    let has_closed_early = ending.closed.is_some_and(|(time, _)| end - time >= LAST_MOMENTS);
    if has_closed_early || has_fallen_silent(client, &ending) {
        no_longer_active(client, &ending, models)
    } else {
        active_until_end(client, &ending, models)
    }
}

/// The motion of a client that has never produced, fetched or committed.
fn without_work(client: &Profile<'_>, ending: &Ending<'_>, models: &Models) -> Motion {
    if ending.since.first().is_some_and(|latest| latest.error.is_some()) {
        Motion::Failing
    } else if ending.has_client_disconnected() {
        Motion::Ended
    } else if is_meant_for_records(client, models) && models.coverage.is_of_one_host() {
        Motion::Empty
    } else {
        Motion::Other
    }
}

fn active_until_end(client: &Profile<'_>, ending: &Ending<'_>, models: &Models) -> Motion {
    if !has_progress(client) {
        return Motion::Unconfirmed;
    }
    let has_left_group = ending.since.iter().any(|calls| calls.api == ApiKey::LEAVE_GROUP);
    let has_shut_down = has_left_group || ending.has_client_disconnected();
    if has_shut_down && !may_have_moved(client, models) { Motion::Ended } else { Motion::Working }
}

fn no_longer_active(client: &Profile<'_>, ending: &Ending<'_>, models: &Models) -> Motion {
    // One broker doesn't see what a client does with the others.
    let may_use_others = models.coverage.is_partly_seen(client.instance.host) && !ending.has_client_disconnected();
    if may_use_others || may_have_moved(client, models) || !is_watched(client, models) {
        Motion::Other
    } else if ending.closed.is_none() {
        Motion::Stopped
    } else if ending.has_client_disconnected() && !is_still_member(client) {
        Motion::Ended
    } else {
        Motion::Dropped
    }
}

/// Whether the capture has missed none of the client's messages.
fn is_watched(client: &Profile<'_>, models: &Models) -> bool {
    models.coverage.client(client.instance).is_some()
}

fn have_all_writes_failed(client: &Profile<'_>) -> bool {
    let failed = client.sent.get(Fate::Refused) + client.sent.get(Fate::Unanswered);
    failed > 0 && failed == client.sent.total()
}

fn has_progress(client: &Profile<'_>) -> bool {
    client.sent.get(Fate::Acknowledged) > 0 || client.records_fetched() > 0 || client.advance > 0
}

/// Whether it may have followed its partitions to a broker outside the capture.
fn may_have_moved(client: &Profile<'_>, models: &Models) -> bool {
    let places = client.roles().flat_map(|role| &role.places);
    let mut partitions = places.filter_map(|place| models.partitions.get(*place));
    !models.coverage.is_of_one_host() && partitions.any(Partition::has_moved)
}

/// Whether it sent heartbeats of the classic protocol, and never left its group. Static members are meant to stay.
fn is_still_member(client: &Profile<'_>) -> bool {
    client.activity.has_called(ApiKey::HEARTBEAT)
        && !client.activity.has_called(ApiKey::LEAVE_GROUP)
        && client.setting("group.instance.id").is_none()
}

/// Whether it stayed connected after its last Produce or Fetch for much longer than it had ever paused.
fn has_fallen_silent(client: &Profile<'_>, ending: &Ending<'_>) -> bool {
    let Some(work) = ending.work.filter(|work| work.requests >= MIN_REQUESTS) else { return false };
    let pauses = client.roles().flat_map(|role| [role.pace.data.gaps.max, role.pace.pauses.max]);
    let longest_pause = pauses.flatten().max().unwrap_or_default();
    let min_silence = NOTABLE.max(longest_pause * SILENCE_FACTOR);
    let is_recent = |time: Time| client.end() - time < min_silence;

    // A consumer that still commits may get its records from other brokers.
    let last_commit = client.consumer.as_ref().and_then(|consumer| consumer.pace.commits.requests.last());
    let is_committing = client.advance > 0 && last_commit.is_some_and(is_recent);
    !is_recent(work.last.time) && !is_committing
}

/// Whether it is a producer, or in a group of consumers. Workers of Kafka Connect and others join groups for their own
/// purposes, and only JoinGroup tells them apart.
fn is_meant_for_records(client: &Profile<'_>, models: &Models) -> bool {
    let mut groups = client.groups.iter().filter_map(|group| models.groups.get(*group));
    let is_protocol_known = groups.any(|group| group.protocol_type.is_some());
    client.producer.is_some() || (is_protocol_known && client.foreign_protocol(models).is_none())
}
