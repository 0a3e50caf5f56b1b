//! The section of a client: what it writes, reads and commits, its settings, and its events.

use std::cmp::Reverse;

use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_base::units::amount;
use kafkascope_document::Section;
use kafkascope_models::model::{Admission, Concern, Lane, Subject, short_commits};
use kafkascope_models::observation::{Place, Symbol};
use kafkascope_models::scene::{Count, Profile, Progress, Records, Role, Stage};
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes;

use super::{events, pace, settings};
use crate::describe::facts::Facts;
use crate::describe::sums::{Read, Sent};
use crate::describe::{Ordered, lag};
use crate::settings::name_in;
use crate::wording::{counted, cut_off, joined, listed, number, size};

/// Two of the default intervals of commits, and some time to join a group.
const COMMIT_PERIOD: Duration = Duration::from_seconds(12);
const NOT_CAPTURED: &str = "its records weren't captured";

// The lengths of lists. The brief ones are for the first screen.
const MAX_NAMES: usize = 3;
const MAX_DIFFERENCES: usize = 4;
const MAX_LAGS: usize = 8;
const MAX_BRIEF_TOPICS: usize = 2;
const MAX_TOPICS: usize = 8;
const MAX_BRIEF_APIS: usize = 4;
const MAX_APIS: usize = 16;

pub(in crate::describe) fn section(facts: &Facts<'_>, client: &Profile<'_>) -> Section {
    let mut section = facts.section(title(facts, client), Subject::of(client.instance));
    if let Some(producer) = &client.producer {
        add_writes(facts, client, producer, &mut section);
        pace::add_of_producer(facts, producer, &mut section);
        section.add_all("commits", pace::transactions(client, producer));
    }
    match &client.consumer {
        Some(consumer) if is_only_member(client, consumer) => add_membership(facts, client, &mut section),
        Some(consumer) => add_reads(facts, client, consumer, &mut section),
        None => {}
    }
    if client.roles().next().is_none() {
        section.add("looked up", looked_up(facts, client));
        section.add("sent", requests(facts, client));
    }
    if !facts.is_brief() {
        section.add_all("heartbeats", pace::heartbeats(client));
    }
    section.add_all("settings", settings::lines(facts, client));
    if !facts.is_brief() {
        section.add("differs", differences(client));
    }
    events::add_of_client(facts, client, &mut section);
    section
}

fn title(facts: &Facts<'_>, client: &Profile<'_>) -> String {
    let id = client.instance.id.map_or_else(|| "client without an id".to_owned(), |id| facts.names.text(id));
    let about = joined([
        client.software(facts.names).or(client.library.map(|library| library.name().to_owned())),
        client.user().map(|user| format!("user {}", facts.names.text(user))),
        client.is_broker.then(|| "a broker".to_owned()),
    ]);
    let about = if about.is_empty() { about } else { format!(" ({about})") };
    let hosts = facts.hosts_with_id_of(client.instance);
    joined([
        Some(format!("{id} at {}{about}", client.instance.host)),
        (hosts > 1).then(|| format!("one of {hosts} hosts with this id")),
    ])
}

fn add_writes(facts: &Facts<'_>, client: &Profile<'_>, producer: &Role<'_>, section: &mut Section) {
    if producer.places.is_empty() {
        let topics = looked_up(facts, client);
        let lookups = if topics.is_empty() { topics } else { format!(", looked up {topics}") };
        if has_lost_records(facts, client) {
            return section.add("writes", format!("unknown, because messages are missing or incomplete{lookups}"));
        }
        return section.add("writes", format!("no records in {}{lookups}", facts.filtering().extent()));
    }
    let accounts = producer.places.iter().filter_map(|place| facts.description.partitions.get(place));
    let sent = Sent::of(accounts.flat_map(|account| account.writes_of(client.instance)));
    let uncounted = uncounted_writes(client, &sent);
    let watched = if uncounted.is_none() { facts.records_of(client.instance) } else { None };
    let records = Count::<Records>::new(sent.fates.total(), watched);
    let records = records.map_or_else(|| NOT_CAPTURED.to_owned(), |count| count.to_string());
    let are_all = shows_all_partitions(facts, client);
    let volume = format!("{}: {records}{}", topics(facts, client, &producer.places, are_all), period(facts, producer));
    if sent.is_plain() && watched.is_some() {
        section.add("writes", volume + ", all acknowledged");
    } else if sent.fates.total() == 0 {
        section.add("writes", volume);
        section.add_all("requests", uncounted);
    } else {
        let error = sent.last_error.map(|code| format!("last error {}", codes::name(facts.scene.catalog, code)));
        section.add("writes", volume);
        section.add("records", joined([Some(sent.text(facts)), error]));
        section.add_all("requests", uncounted);
    }
    if !facts.is_brief() {
        section.add_all("batches", batching(&producer.pace.data, "request"));
    }
}

fn has_lost_records(facts: &Facts<'_>, client: &Profile<'_>) -> bool {
    facts.models.watched_after(Concern::Records(client.instance), Time::MIN).is_none()
}

fn shows_all_partitions(facts: &Facts<'_>, client: &Profile<'_>) -> bool {
    !facts.models.coverage.is_partly_seen(client.instance.host) && !has_lost_records(facts, client)
}

/// Names the failed Produce requests that the counts of records don't show, because their batches couldn't be read.
fn uncounted_writes(client: &Profile<'_>, sent: &Sent) -> Option<String> {
    let requests = client.activity.calls(ApiKey::PRODUCE)?.requests;
    let has_attempts_without_response = sent.fates.unconfirmed() > 0 || sent.has_unanswered || sent.resent > 0;
    let unanswered = if has_attempts_without_response { 0 } else { client.unanswered_writes() };
    let refused = if sent.last_error.is_some() { 0 } else { client.refusals(ApiKey::PRODUCE) };
    let outcomes = joined([counted(unanswered, "without a response"), counted(refused, "with an error")]);
    (!outcomes.is_empty()).then(|| format!("{} Produce, {outcomes}", number(requests)))
}

/// Whether a client takes part in a group without reading, as workers of Kafka Connect do.
fn is_only_member(client: &Profile<'_>, consumer: &Role<'_>) -> bool {
    let fetches = [ApiKey::FETCH, ApiKey::SHARE_FETCH].into_iter().any(|api| client.activity.has_called(api));
    !client.groups.is_empty() && !fetches && consumer.places.is_empty()
}

fn add_membership(facts: &Facts<'_>, client: &Profile<'_>, section: &mut Section) {
    let with_admission = |wanted| {
        let all = client.groups.iter().copied();
        let chosen: Vec<_> =
            all.filter(|group| facts.models.groups.admission(*group, client.instance) == wanted).collect();
        (!chosen.is_empty()).then(|| groups(facts, &chosen))
    };
    let about_records = match client.foreign_protocol(facts.models) {
        Some(protocol) => format!(", whose protocol type is {}", facts.names.quoted(protocol)),
        None => format!("; {} has no Fetch request from it", facts.filtering().extent()),
    };
    section.add_all("member", with_admission(Admission::Member).map(|groups| format!("of {groups}{about_records}")));
    section.add_all("refused", with_admission(Admission::Refused).map(|groups| format!("by {groups}")));
    section.add_all("uses", with_admission(Admission::Unknown).map(|groups| format!("{groups}{about_records}")));
}

/// `group "billing"`, or `groups "a", "b"`.
fn groups(facts: &Facts<'_>, groups: &[Symbol]) -> String {
    let noun = if groups.len() == 1 { "group" } else { "groups" };
    format!("{noun} {}", listed(groups.iter().map(|group| facts.names.quoted(*group)), MAX_NAMES))
}

fn add_reads(facts: &Facts<'_>, client: &Profile<'_>, consumer: &Role<'_>, section: &mut Section) {
    let readers_at = |place: Place| {
        facts.description.partitions.get(&place).into_iter().flat_map(|account| account.readers_of(client.instance))
    };
    let mut places: Vec<Place> = consumer.places.iter().copied().collect();
    let mut read = Read::default();
    for reader in places.iter().copied().flat_map(readers_at) {
        read.add_share(reader, client.instance);
    }
    // Commits may name the topics that fetches only have the ids of, so that their partitions would count twice.
    let has_unnamed_topics = places.iter().any(|(topic, _)| facts.names.generation(*topic).is_none());
    if has_unnamed_topics && read.fetched.is_some() {
        places.retain(|place| readers_at(*place).next().is_some());
    }
    read.partitions = places.len() as u64;

    section.add("reads", what_it_reads(facts, client, consumer, &places));
    for stage in [Stage::Committed, Stage::Fetched] {
        section.add_all(stage.lag_name(), lags(facts, client, stage));
    }
    if !facts.is_brief() {
        section.add("began", read.beginning());
    }
    if !read.is_plain() || read.fetched > Some(0) && !facts.is_brief() {
        section.add_all("records", read.text(facts));
    }
    if !facts.is_brief() {
        section.add_all("batches", batching(&consumer.pace.data, "non-empty response"));
    }
    pace::add_of_consumer(facts, consumer, section);
    section.add_all("commits", commits(facts, client, consumer, &read));
}

fn what_it_reads(facts: &Facts<'_>, client: &Profile<'_>, consumer: &Role<'_>, places: &[Place]) -> String {
    let began_earlier = client.connections.iter().any(|connection| !connection.has_start());
    let partitions = if !places.is_empty() {
        // A fetch session leaves out idle partitions, and other brokers may serve more.
        let has_all_fetches = !began_earlier && shows_all_partitions(facts, client);
        topics(facts, client, places, has_all_fetches || client.activity.last_assignment.is_some())
    } else if began_earlier && client.activity.has_called(ApiKey::FETCH) {
        "unknown partitions, because its fetch session began before the capture".to_owned()
    } else if has_lost_records(facts, client) {
        "unknown partitions, because messages are missing or incomplete".to_owned()
    } else {
        format!("no partition in {}", facts.filtering().extent())
    };
    let own_groups = client.unrefused_groups(facts.models);
    let groups = if own_groups.is_empty() { String::new() } else { format!(", in {}", groups(facts, &own_groups)) };
    let volume = match facts.flows.fetched_by(client) {
        Some(records) if records.at_least() == 0 => records.to_string(),
        Some(records) => format!("{records}{}", period(facts, consumer)),
        None => NOT_CAPTURED.to_owned(),
    };
    format!("{partitions}{groups}: {volume}")
}

/// A client's lag or fetch lag in each of its groups. The lag of a partition that it has handed over is its successor's.
fn lags(facts: &Facts<'_>, client: &Profile<'_>, stage: Stage) -> Vec<String> {
    let mut by_group = Ordered::<Option<Symbol>, Vec<&Progress<'_>>>::default();
    let held = facts.last_held_by(client.instance);
    let are_all = !held.iter().any(|progress| progress.may_be_fetched_by_id);
    for progress in held.iter().filter(|progress| !progress.may_be_fetched_by_id) {
        by_group.entry(progress.reader.group).or_default().push(progress);
    }
    let mut lines = Vec::new();
    for (group, partitions) in &by_group {
        let Some(lag) = lag::text(partitions, stage, are_all) else { continue };
        lines.push(match group {
            Some(group) if by_group.len() > 1 => format!("{lag} for group {}", facts.names.quoted(*group)),
            _ => lag,
        });
    }
    if !cut_off(&mut lines, MAX_LAGS).is_empty() {
        lines.push("more groups in --format json".to_owned());
    }
    lines
}

fn commits(facts: &Facts<'_>, client: &Profile<'_>, consumer: &Role<'_>, read: &Read) -> Option<String> {
    // Share consumers acknowledge records in their fetches.
    if client.activity.has_called(ApiKey::SHARE_FETCH) {
        return None;
    }
    if let Some(pace) = pace::commits(client, consumer) {
        return Some(joined([Some(pace), odd_commits(facts, client, consumer)]));
    }
    // The protocol shows in requests to the coordinator, which would get the commits, too.
    let has_coordinator = client.setting("group.protocol").is_some();
    let would_show = has_coordinator && facts.has_all_of(client.instance);
    let is_due = client.fetched > Some(0) && client.duration() >= COMMIT_PERIOD;
    (is_due && would_show && !read.has_commits).then(|| format!("none in {}", facts.filtering().extent()))
}

fn odd_commits(facts: &Facts<'_>, client: &Profile<'_>, consumer: &Role<'_>) -> Option<String> {
    if client.retreats > 0 {
        return counted(client.retreats, "to a lower offset");
    }
    let positions =
        consumer.places.iter().filter_map(|place| facts.models.partitions.positions.get(client.instance, *place));
    let are_short = facts.has_all_of(client.instance) && short_commits(positions).is_some();
    are_short.then(|| "none past the last record that it had fetched".to_owned())
}

/// What a client has written to a topic and read from it.
#[derive(Default)]
struct Usage {
    partitions: u64,
    records: u64,
}

/// Lists the topics of some partitions. If some are left out, they are those with the fewest records. Unless the
/// partitions `are_all` of the client's, it may use more.
fn topics<'p>(
    facts: &Facts<'_>,
    client: &Profile<'_>,
    places: impl IntoIterator<Item = &'p Place>,
    are_all: bool,
) -> String {
    let mut topics = Ordered::<Symbol, Usage>::default();
    for place @ (topic, _) in places {
        let usage = topics.entry(*topic).or_default();
        usage.partitions += 1;
        let Some(account) = facts.description.partitions.get(place) else { continue };
        let shares = account.readers_of(client.instance).filter_map(|reader| reader.shares.get(&client.instance));
        let written = account.writes_of(client.instance).map(|written| written.stream.fates.total());
        usage.records = shares.map(|share| share.records.len()).chain(written).fold(usage.records, u64::saturating_add);
    }
    let limit = if facts.is_brief() { MAX_BRIEF_TOPICS } else { MAX_TOPICS };
    if topics.len() > limit {
        topics.sort_by_cached_key(|_, usage| Reverse(usage.records));
    }
    listed(topics.iter().map(|(topic, usage)| topic_with_extent(facts, *topic, usage.partitions, are_all)), limit)
}

/// `orders (2 of its 6 partitions)`.
fn topic_with_extent(facts: &Facts<'_>, topic: Symbol, used: u64, are_all: bool) -> String {
    let flow = facts.flows.topics.get(&topic);
    let seen = flow.map_or(0, |flow| flow.partitions.len() as u64);
    let extent = match flow.and_then(|flow| flow.size) {
        Some(size) if size > used && are_all => format!("{used} of its {size} partitions"),
        Some(size) if size > used => format!("at least {used} of its {size} partitions"),
        _ if seen > used && are_all => format!("{used} of at least {seen} partitions"),
        Some(_) => amount(used, "partition"),
        None => format!("{} seen", amount(used, "partition")),
    };
    let basis = if facts.names.inferred_id(topic).is_some() { "name inferred, " } else { "" };
    let note = facts.names.topic_note(topic).map_or_default(|note| note + ", ");
    format!("{} ({note}{basis}{extent})", facts.names.text(topic))
}

/// ` from 0.2 s to 11.0 s`, when the messages with records passed. A burst isn't spread over the whole capture.
fn period(facts: &Facts<'_>, role: &Role<'_>) -> String {
    let Some((first, last)) = role.record_period.or(role.pace.data.requests.times) else { return String::new() };
    let first = facts.clock.at(first);
    let last = facts.clock.at(last);
    if first == last { format!(" at {first}") } else { format!(" from {first} to {last}") }
}

/// `message` is what carries the records.
fn batching(lane: &Lane, message: &str) -> Option<String> {
    let rounded_mean = lane.records.saturating_add(lane.requests.count / 2).checked_div(lane.requests.count)?;
    let compression = match lane.compressed {
        0 => "not compressed",
        bytes if bytes >= lane.bytes => "compressed",
        bytes if bytes * 2 > lane.bytes => "mostly compressed",
        _ => "mostly uncompressed",
    };
    Some(format!("{}, {compression}, on average {} per {message}", size(lane.bytes), amount(rounded_mean, "record")))
}

fn looked_up(facts: &Facts<'_>, client: &Profile<'_>) -> String {
    let name = |topic: &Symbol| facts.names.quoted(*topic) + &facts.names.topic_suffix(*topic);
    listed(client.activity.wanted.iter().map(name), MAX_NAMES)
}

/// The requests of a client that is neither a producer nor a consumer, those with errors first.
fn requests(facts: &Facts<'_>, client: &Profile<'_>) -> String {
    let mut apis: Vec<_> = client.activity.calls.iter().filter(|calls| calls.requests > 0).collect();
    apis.sort_by_key(|calls| Reverse((calls.failed_requests() > 0, calls.requests)));
    let texts = apis.iter().map(|calls| {
        let failed = counted(calls.failed_requests(), "failed").map_or_default(|failed| format!(" ({failed})"));
        format!("{} {}{failed}", number(calls.requests), codes::api(facts.scene.catalog, calls.api))
    });
    listed(texts, if facts.is_brief() { MAX_BRIEF_APIS } else { MAX_APIS })
}

/// What sets a client apart from the other instances of its application.
fn differences(client: &Profile<'_>) -> String {
    let texts = client.differences.iter().map(|difference| {
        let name = name_in(client.library, difference.what);
        let peers = amount(difference.peers as u64, "peer");
        format!("{name} {} where {peers} have {}", difference.own, difference.usual)
    });
    listed(texts, MAX_DIFFERENCES)
}
