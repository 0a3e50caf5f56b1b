//! The sections of topics.

use kafkascope_base::units::amount;
use kafkascope_document::Section;
use kafkascope_models::model::Subject;
use kafkascope_models::observation::{Place, Symbol};
use kafkascope_models::scene::{Account, Count, Reader, Records};

use super::events;
use super::reading::{Reading, first_lines};
use crate::describe::facts::Facts;
use crate::describe::sums::Sent;
use crate::describe::{Ordered, OrderedSet, lag};
use crate::wording::{counted, joined, listed};

/// The producers or readers that one line names.
const MAX_NAMED: usize = 3;

/// The partitions of one topic.
type Accounts<'a> = Ordered<Place, &'a Account<'a>>;
/// The readers of one topic by their names.
type Readers<'a> = Ordered<String, Reading<'a>>;

pub(in crate::describe) fn sections(facts: &Facts<'_>, is_wanted: impl Fn(Subject) -> bool) -> Vec<Section> {
    let mut topics = Ordered::<Symbol, Accounts<'_>>::default();
    for (place @ (topic, _), account) in facts.selection.unfiltered().partitions() {
        topics.entry(topic).or_default().insert(place, account);
    }
    let chosen: OrderedSet<Symbol> = facts.selection.partitions().map(|((topic, _), _)| topic).collect();
    topics.retain(|topic, _| chosen.contains(topic));
    for topic in facts.selection.changed_topics() {
        topics.entry(facts.names.united(topic)).or_default();
    }
    topics.retain(|topic, _| is_wanted(Subject::ALL.topic(*topic)));
    topics.iter().map(|(topic, accounts)| section(facts, *topic, accounts)).collect()
}

fn section(facts: &Facts<'_>, topic: Symbol, accounts: &Accounts<'_>) -> Section {
    let mut readers = Readers::default();
    for (place, account) in accounts {
        for reader in facts.selection.readers(account) {
            readers.entry(reader_name(facts, reader)).or_default().add(facts, *place, reader);
        }
    }
    // Deleted records aren't called lost, because their readers may be outside of the capture.
    let deleted = accounts.values().map(|account| account.deleted).sum();

    let subject = Subject::ALL.topic(topic);
    let mut section = facts.section(format!("topic {}", facts.names.topic_label(topic)), subject);
    section.add_all("sent", sent(facts, accounts));
    section.add("lost", lost(accounts));
    if deleted > 0 {
        section
            .add("deleted", format!("{} without a fetch in {}", amount(deleted, "record"), facts.filtering().extent()));
    }
    section.add_all("read by", first_lines(facts, readers.iter().map(|(name, reading)| reading.line(facts, name))));
    section.add_all("unread", unread(facts, topic, accounts, &readers));
    if !facts.scope.is_all() {
        let partitions = accounts.iter().map(|(place, account)| partition(facts, *place, account));
        section.add_all("partition", first_lines(facts, partitions));
    }
    section.add_all("events", events::of_subject(facts, subject, subject.cluster(facts.names)));
    section
}

fn sent(facts: &Facts<'_>, accounts: &Accounts<'_>) -> Option<String> {
    let writes = || accounts.values().flat_map(|account| &account.writers);
    let producers: OrderedSet<_> = writes().map(|written| written.instance.client()).collect();
    if producers.is_empty() {
        return None;
    }
    let producers = listed(producers.iter().map(|producer| facts.names.quoted_client(*producer)), MAX_NAMED);
    if facts.models.coverage.lacks_records {
        return Some(format!("by {producers}"));
    }
    let sent = Sent::of(writes());
    let records = amount(sent.fates.total(), "record");
    Some(if sent.is_plain() && sent.fates.total() > 0 {
        format!("{records} by {producers}, all acknowledged")
    } else {
        format!("{records} by {producers}: {}", sent.text(facts))
    })
}

fn lost(accounts: &Accounts<'_>) -> String {
    let known = accounts.values().filter_map(|account| account.lost).sum();
    let has_unknown = accounts.values().any(|account| account.lost.is_none());
    joined([
        (known > 0).then(|| format!("{} truncated from the log", amount(known, "acknowledged record"))),
        has_unknown.then(|| "unknown: offsets repeat, as with a new topic or another cluster".to_owned()),
    ])
}

/// Names the partitions that get records, but that nobody fetches.
fn unread(facts: &Facts<'_>, topic: Symbol, accounts: &Accounts<'_>, readers: &Readers<'_>) -> Option<String> {
    let unread = || accounts.iter().filter(|(_, account)| account.is_unread());
    let places: Vec<Place> = unread().map(|(place, _)| *place).collect();
    // A capture of a producer's host can't show that nobody reads.
    if places.is_empty() || !facts.flows.topics.get(&topic)?.has_all_readers {
        return None;
    }
    let claim = match unread().filter_map(|(_, account)| account.blind).min() {
        None => format!("no consumer in {} asks for them", facts.filtering().extent()),
        Some(blind) if readers.values().any(Reading::has_fetches) => {
            format!("no consumer is known to ask for them ({})", blind.text())
        }
        Some(_) => return None,
    };
    Some(format!("{}: records were sent, but {claim}", facts.names.places(places)))
}

fn partition(facts: &Facts<'_>, place @ (_, number): Place, account: &Account<'_>) -> String {
    let has_writes = !account.writers.is_empty() && !facts.models.coverage.lacks_records;
    let writes = has_writes.then(|| {
        let sent = Sent::of(&account.writers);
        let outcomes = if sent.is_plain() { "all acknowledged".to_owned() } else { sent.text(facts) };
        format!("{} sent, {outcomes}", amount(sent.fates.total(), "record"))
    });
    let mut parts = vec![joined([replicas(facts, place), writes])];
    parts.retain(|part| !part.is_empty());
    for reader in facts.selection.readers(account).take(MAX_NAMED) {
        parts.push(format!("{} {}", reader_name(facts, reader), progress(facts, place, reader)));
    }
    if parts.is_empty() && !account.writers.is_empty() {
        parts.push("its records weren't captured".to_owned());
    }
    format!("{number}: {}", parts.join("; "))
}

/// `leader 1, ISR [1, 2]`.
fn replicas(facts: &Facts<'_>, place: Place) -> Option<String> {
    let leadership = facts.models.nodes.leadership(place)?;
    let leader = leadership.leader()?;
    let in_sync = leadership.in_sync();
    Some(if in_sync.is_empty() {
        format!("leader {leader}")
    } else if leadership.is_under_replicated() {
        let (_, last_seen) = leadership.in_sync_times();
        let when = facts.clock.when_last_seen(Some(last_seen));
        format!("leader {leader}, ISR {in_sync:?} {when}")
    } else {
        format!("leader {leader}, ISR {in_sync:?}")
    })
}

fn progress(facts: &Facts<'_>, place: Place, reader: &Reader<'_>) -> String {
    let fetched = reader.fetched.and_then(|records| Count::<Records>::new(records, reader.watched));
    let lags = facts.progress(place, reader).map(|progress| lag::clauses(&[progress]).join(", "));
    joined([
        fetched.map(|records| format!("fetched {records}")),
        counted(reader.aborted, "more aborted"),
        reader.committed.map(|committed| format!("committed offset {}", committed.offset)),
        lags,
    ])
}

fn reader_name(facts: &Facts<'_>, reader: &Reader<'_>) -> String {
    if let Some(group) = reader.group {
        return format!("group {}", facts.names.quoted(group));
    }
    reader.shares.keys().next().map_or_default(|client| facts.names.quoted_client(client.client()))
}
