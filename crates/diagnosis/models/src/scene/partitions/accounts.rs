//! Whether the records of a partition add up: what was written to it, what the log lost, and what was read.

use kafkascope_base::duration::Duration;

use super::attribution::Sources;
use super::fetches::Fetches;
use super::readers::Reader;
use super::writers::{Written, count_duplicates};
use crate::model::{Blind, Committed, Fate, Fates, Log, Models, Offset, Truncation, length};
use crate::observation::{Instance, Place};
use crate::scene::{Connectivity, Ordered, Profile, Role};

/// A margin for the time in which a running consumer fetches a new record.
const FETCH_DUE: Duration = Duration::from_seconds(10);

type Profiles<'m> = Ordered<Instance, Profile<'m>>;

#[derive(Debug, Default)]
pub struct Account<'m> {
    /// The producers, sorted by instance.
    pub writers: Vec<Written<'m>>,
    /// The sum of their fates.
    fates: Fates,
    /// The producers were captured for [`FETCH_DUE`] after the first write.
    has_early_write: bool,
    /// No consumer can fetch its records any more.
    is_topic_gone: bool,
    /// Acknowledged records that were truncated. `None` if their offsets may be those of another topic.
    pub lost: Option<u64>,
    pub truncation: Option<&'m Truncation>,
    /// Acknowledged records below the start of the log that no fetch in the capture has returned.
    pub deleted: u64,
    pub readers: Vec<Reader<'m>>,
    /// Each client with fetches and its index in `readers`, sorted.
    reader_indexes: Vec<(Instance, usize)>,
    /// Share consumers read it.
    pub is_shared: bool,
    /// Why a fetch that returned its records may not have been recognized.
    pub blind: Option<Blind>,
}

/// What the models have about a partition.
#[derive(Default)]
struct Gathered<'m> {
    writers: Vec<Written<'m>>,
    log: Option<&'m Log>,
    sources: Sources<'m>,
    is_shared: bool,
}

/// The accounts of all partitions that clients use, by topic and number. Also adds the part of each client to its profile.
pub(crate) fn all<'m>(connectivity: &Connectivity<'m>, clients: &mut Profiles<'m>) -> Ordered<Place, Account<'m>> {
    let models = connectivity.models;
    let mut partitions = gather(models, clients);
    partitions.sort_by_cached_key(|(topic, number), _| (models.names.bytes(*topic), *topic, *number));
    // The fetches of share consumers aren't followed by offset.
    let has_share_consumers = clients.values().any(|client| client.fetched.is_none());
    let mut accounts = Ordered::default();
    accounts.reserve_exact(partitions.len());
    for (place, Gathered { writers, log, sources, is_shared }) in partitions {
        let mut account = Account::of_writes(models, writers, log);
        account.is_shared = is_shared;
        let (topic, _) = place;
        account.is_topic_gone = models.is_gone(topic);
        // A session from before the capture names the partition as soon as it returns records.
        account.blind =
            models.coverage.hidden_fetches(&models.names, None, place).find(|blind| *blind != Blind::EarlierSession);
        let are_offsets_comparable = !has_share_consumers && account.blind.is_none() && account.lost.is_some();
        if are_offsets_comparable && let Some(log) = log {
            account.deleted = deleted_unread(log, &sources.fetches);
        }
        account.add_readers(models, place, sources, clients);
        accounts.insert(place, account);
    }
    accounts
}

/// Sorts the rows of the models by partition. A topic that was known by its id before its name counts as one.
fn gather<'m>(models: &'m Models, clients: &mut Profiles<'m>) -> Ordered<Place, Gathered<'m>> {
    let partitions = &models.partitions;
    let successors = models.names.successors();
    let united = |(topic, number): Place| (successors.get(&topic).copied().unwrap_or(topic), number);
    let mut all = Ordered::<Place, Gathered<'m>>::default();
    for (&(instance, place), stream) in partitions.writes.streams.rows() {
        let written = Written::new(models, instance, place, stream);
        if let Some(Profile { producer: Some(producer), sent, sent_bytes, .. }) = clients.get_mut(&instance) {
            producer.places.insert(united(place));
            producer.cover(stream.began.zip(stream.last_sent()));
            sent.absorb(&written.fates);
            *sent_bytes += stream.bytes;
        }
        let gathered = all.entry(united(place)).or_default();
        gathered.log = partitions.writes.logs.get(&place).or(gathered.log);
        gathered.writers.push(written);
    }
    for session in partitions.sessions.readings(&models.coverage, &models.connections) {
        all.entry(united(session.place)).or_default().sources.fetches.sessions.push(session);
    }
    for (&(group, place), committed) in partitions.commits.all.rows() {
        all.entry(united(place)).or_default().sources.commits.insert(group, committed);
    }
    for (place, tenure) in models.groups.owners().all() {
        all.entry(united(place)).or_default().sources.tenures.push(tenure);
    }
    for (instance, place) in partitions.share_consumers() {
        all.entry(united(place)).or_default().is_shared = true;
        if let Some(consumer) = consumer_mut(clients, instance) {
            consumer.places.insert(united(place));
        }
    }
    all
}

impl<'m> Account<'m> {
    /// What a client has written. It has two entries if the topic got its name in between.
    pub fn writes_of(&self, client: Instance) -> impl Iterator<Item = &Written<'m>> {
        let first = self.writers.partition_point(|written| written.instance < client);
        self.writers.iter().skip(first).take_while(move |written| written.instance == client)
    }

    /// The readers for which a client has fetched: one for each of its groups.
    pub fn readers_of(&self, client: Instance) -> impl Iterator<Item = &Reader<'m>> {
        let first = self.reader_indexes.partition_point(|(instance, _)| *instance < client);
        let own = self.reader_indexes.iter().skip(first).take_while(move |(instance, _)| *instance == client);
        own.filter_map(|(_, index)| self.readers.get(*index))
    }

    /// The records that brokers have acknowledged, and those with `acks=0`.
    pub fn accepted(&self) -> u64 {
        self.fates.get(Fate::Acknowledged) + self.fates.get(Fate::Unrequested)
    }

    /// Whether it got records so early that a consumer would have fetched them.
    pub fn is_due(&self) -> bool {
        self.accepted() > 0 && self.has_early_write && !self.is_topic_gone
    }

    /// Whether its records are due, but no known fetch has asked for them and no commit has moved.
    pub fn is_unread(&self) -> bool {
        let has_fetches = !self.reader_indexes.is_empty() || self.is_shared;
        let mut commits = self.readers.iter().filter_map(|reader| reader.committed);
        self.is_due() && !has_fetches && !commits.any(Committed::has_advanced)
    }

    fn of_writes(models: &Models, mut writers: Vec<Written<'m>>, log: Option<&'m Log>) -> Self {
        let mut fates = Fates::default();
        for written in &writers {
            fates.absorb(&written.fates);
        }
        if let Some(log) = log {
            count_duplicates(models, log, &fates, &mut writers);
        }
        writers.sort_by_key(|written| written.instance);
        let truncation = log.and_then(|log| log.truncation.as_deref());
        let lost = match truncation {
            Some(truncation) if truncation.is_doubtful => None,
            Some(truncation) => Some(truncation.records),
            None => Some(0),
        };
        Self {
            has_early_write: time_after_first_write(models, &writers) >= Some(FETCH_DUE),
            writers,
            fates,
            lost,
            truncation: truncation.filter(|truncation| !truncation.is_doubtful),
            ..Self::default()
        }
    }

    fn add_readers(&mut self, models: &Models, place: Place, sources: Sources<'m>, clients: &mut Profiles<'m>) {
        for instance in sources.clients() {
            if let Some(consumer) = consumer_mut(clients, instance) {
                consumer.places.insert(place);
            }
        }
        let (readers, audience) = sources.attribute(models, clients);
        self.readers = readers.into_iter().map(|own| Reader::new(models, place, own, &audience)).collect();
        for (index, reader) in self.readers.iter().enumerate() {
            credit_fetches(reader, clients);
            credit_commits(reader, clients);
            self.reader_indexes.extend(reader.shares.keys().map(|instance| (*instance, index)));
        }
        self.reader_indexes.sort_unstable();
    }
}

/// For how long the producers of a partition were captured after its first write.
fn time_after_first_write(models: &Models, writers: &[Written<'_>]) -> Option<Duration> {
    let first_write = writers.iter().filter_map(|written| written.stream.began).min()?;
    let end =
        writers.iter().filter_map(|written| Some(models.coverage.client_period(written.instance)?.end())).max()?;
    Some(end - first_write)
}

/// Counts [`Account::deleted`]; 0 if the capture may lack fetches.
fn deleted_unread(log: &Log, fetches: &Fetches<'_>) -> u64 {
    let deleted = Offset::ZERO..log.start.unwrap_or(Offset::ZERO);
    if log.acknowledged.count(deleted.clone()) == 0 || fetches.has_gap() || fetches.was_sent_away() {
        return 0;
    }
    let covered = fetches.covered();
    if covered.has_forgotten() {
        return 0;
    }
    log.acknowledged.within(deleted).map(|range| covered.missing(range)).sum()
}

fn credit_fetches(reader: &Reader<'_>, clients: &mut Profiles<'_>) {
    for session in reader.fetches.sessions.iter().filter(|session| session.reading.first_response.is_some()) {
        if let Some(consumer) = consumer_mut(clients, session.peers.instance) {
            consumer.brokers.insert(session.peers.broker);
            consumer.cover(session.reading.deliveries);
        }
    }
    for (instance, share) in &reader.shares {
        if let Some(client) = clients.get_mut(instance) {
            client.fetched = client.fetched.map(|known| known + share.records.len());
            client.again = client.again.plus(share.again);
        }
    }
}

fn credit_commits(reader: &Reader<'_>, clients: &mut Profiles<'_>) {
    for committer in reader.committers() {
        if let Some(client) = clients.get_mut(&committer.peers.instance) {
            client.advance = client.advance.saturating_add(committer.advance);
            client.retreats += committer.retreats;
        }
    }
    if let Some(step) = reader.first_step()
        && let Some(first) = reader.committed.and_then(|committed| committed.first)
        && let Some(client) = clients.get_mut(&first.instance)
    {
        client.advance = client.advance.saturating_add(length(&step));
    }
}

fn consumer_mut<'c, 'm>(clients: &'c mut Profiles<'m>, instance: Instance) -> Option<&'c mut Role<'m>> {
    clients.get_mut(&instance)?.consumer.as_mut()
}
