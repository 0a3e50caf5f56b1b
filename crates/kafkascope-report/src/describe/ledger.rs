//! Sums of the ledger in words, and the sections of topics and groups.

use kafkascope_base::units::amount;
use kafkascope_models::description::{Account, Again, Gap, Reader, Written};
use kafkascope_models::model::{Fate, Fates, Subject};
use kafkascope_models::observation::{Instance, Place, Symbol};
use kafkascope_models::survey::Blind;

use super::cluster::as_of;
use super::{Facts, Ordered, Section, counted, events, joined, listed, number};

/// Lines of one kind in a section, without and with a scope.
const MAX_LINES: [usize; 2] = [3, 32];

#[derive(Debug, Default)]
pub(super) struct Sent {
    pub fates: Fates,
    pub resent: u64,
    pub duplicates: u64,
    pub possible_duplicates: u64,
    pub reordered: u64,
    pub error: Option<i64>,
    /// The number of the request that got it.
    refused: u64,
}

impl Sent {
    pub(super) fn of<'a>(accounts: impl IntoIterator<Item = &'a Account<'a>>) -> Self {
        let mut sent = Self::default();
        accounts.into_iter().flat_map(|account| &account.writers).for_each(|written| sent.add(written));
        sent
    }

    pub(super) fn add(&mut self, written: &Written<'_>) {
        self.fates.absorb(&written.stream.fates);
        self.duplicates += written.duplicates;
        self.possible_duplicates += written.possible_duplicates;
        if let Some(mishaps) = written.mishaps() {
            self.resent += mishaps.resent;
            self.reordered += mishaps.reordered;
            if mishaps.refused > self.refused {
                (self.error, self.refused) = (mishaps.error, mishaps.refused);
            }
        }
    }

    pub(super) fn text(&self) -> String {
        joined([
            Some(format!("{} acknowledged", number(self.fates.get(Fate::Acknowledged)))),
            counted(self.fates.get(Fate::Refused), "refused"),
            counted(self.fates.get(Fate::Unanswered), "without a response"),
            counted(self.fates.get(Fate::Unrequested), "unconfirmed (acks=0)"),
            counted(self.fates.get(Fate::Unknown), "with an unknown outcome"),
            counted(self.resent, "in retries"),
            counted(self.duplicates, "written twice"),
            counted(self.possible_duplicates, "perhaps written twice"),
            counted(self.reordered, "out of order"),
        ])
    }
}

#[derive(Debug, Default)]
pub(super) struct Read {
    pub fetched: Option<u64>,
    aborted: u64,
    again: Again,
    overlap: u64,
    skipped: Option<u64>,
    jumped: u64,
    /// Offsets after the committed ones, and after those that were fetched.
    pub lag: Option<u64>,
    pub backlog: u64,
    pub has_commits: bool,
    gap: Option<Gap>,
    /// Why fetches of some partitions may be hidden.
    blind: Option<Blind>,
    /// Numbers of partitions: all, and those that each sum covers.
    pub partitions: u64,
    with_fetches: u64,
    with_backlog: u64,
    with_lag: u64,
    /// Those that another client had last.
    pub handed_over: u64,
    /// Offsets before those at which it began: committed ones, and those of a reset.
    earlier: [u64; 2],
}

fn plus(sum: Option<u64>, more: Option<u64>) -> Option<u64> {
    sum.into_iter().chain(more).reduce(u64::saturating_add)
}

/// ` in 3 of 10 partitions`, unless a sum covers all.
fn extent(known: u64, all: u64) -> String {
    if known < all { format!(" in {} of {} partitions", number(known), number(all)) } else { String::new() }
}

impl Read {
    /// Adds a reader, or the part of one of its clients.
    pub(super) fn add(&mut self, reader: &Reader<'_>, client: Option<Instance>) {
        let share = client.and_then(|client| reader.shares.get(&client));
        self.fetched = plus(self.fetched, share.map(|share| share.records.len()).or(reader.fetched));
        self.aborted = self.aborted.saturating_add(share.map_or(reader.aborted, |share| share.aborted.len()));
        for share in share.into_iter().chain(reader.shares.values().take_while(|_| client.is_none())) {
            (self.again, self.jumped) = (self.again.plus(share.again), self.jumped.saturating_add(share.jumped));
            self.overlap = self.overlap.saturating_add(share.overlap);
        }
        self.skipped = plus(self.skipped, reader.skipped);
        // The lag of a partition that a client has handed over is that of its successor.
        let is_own = client.is_none() || client == reader.holder;
        let (lag, backlog) = (reader.lag.filter(|_| is_own), reader.backlog.filter(|_| is_own));
        self.lag = plus(self.lag, lag);
        self.backlog = self.backlog.saturating_add(backlog.unwrap_or(0));
        self.has_commits |= reader.committed.is_some_and(|committed| !committed.committers.is_empty());
        if let Some((origin, offsets)) = reader.began
            && let Some(earlier) = self.earlier.get_mut(origin as usize)
        {
            *earlier = earlier.saturating_add(offsets);
        }
        self.gap = self.gap.into_iter().chain(reader.gap).min();
        self.partitions += 1;
        self.with_fetches += u64::from(reader.fetched.is_some());
        self.with_backlog += u64::from(backlog.is_some());
        self.with_lag += u64::from(lag.is_some());
    }

    /// Adds a whole reader, which may have no known fetch.
    fn add_group(&mut self, facts: &Facts<'_>, place: Place, reader: &Reader<'_>) {
        self.add(reader, None);
        if reader.fetched.is_none() {
            let committers = reader.committed.iter().flat_map(|it| &it.committers);
            let mut hosts = committers.map(|it| Some(it.peers.instance.host)).peekable();
            let any = hosts.peek().is_none().then_some(None);
            let hidden = hosts.chain(any).flat_map(|host| facts.survey.sight.hidden_fetches(facts.names, host, place));
            self.blind = hidden.chain(self.blind).min();
        }
    }

    pub(super) fn text(&self) -> String {
        let Some(fetched) = self.fetched else {
            return self.blind.map_or_else(
                || "no fetch in this capture".to_owned(),
                |it| format!("fetches unknown ({})", it.text()),
            );
        };
        let Again { seek, rebalance, restart, concurrent, .. } = self.again;
        let causes = joined([
            counted(seek, "after going back"),
            counted(rebalance, "after a rebalance or rejoin"),
            counted(restart, "on a new connection"),
            counted(concurrent, "also by another client"),
        ]);
        let (is_exact, extent) = (self.gap.is_none(), extent(self.with_fetches, self.partitions));
        let count = format!("{} fetched{extent}", number(fetched));
        joined([
            Some(if let Some(gap) = self.gap { format!("at least {count} ({})", gap.text()) } else { count }),
            counted(self.again.total(), &format!("again ({causes})")),
            counted(self.overlap, "again on other connections with the same client id"),
            (is_exact && self.again.total() == 0 && self.overlap == 0).then(|| "none twice".to_owned()),
            counted(self.aborted, "more in aborted transactions"),
            (self.jumped > 0).then(|| format!("{} jumped over", amount(self.jumped, "offset"))),
            self.skipped.and_then(|skipped| match skipped {
                0 => (is_exact && self.jumped == 0).then(|| "none skipped".to_owned()),
                _ => Some(format!("{} committed without a fetch", amount(skipped, "offset"))),
            }),
        ])
    }

    pub(super) fn beginning(&self) -> String {
        let [committed, reset] = self.earlier;
        let parts = [(committed, "at the group's committed offsets"), (reset, "without committed offsets")];
        joined(parts.map(|(count, how)| {
            (count > 0).then(|| format!("{how}, after {} in the log", amount(count, "earlier offset")))
        }))
    }

    pub(super) fn lag_text(&self) -> String {
        let kept = self.partitions.saturating_sub(self.handed_over);
        joined([
            (self.backlog > 0).then(|| {
                format!("{} left at the last fetch{}", amount(self.backlog, "offset"), extent(self.with_backlog, kept))
            }),
            self.lag.map(|lag| format!("lag {}{}", number(lag), extent(self.with_lag, kept))),
        ])
    }

    fn with_lag(&self, name: &str) -> String {
        format!("{name}: {}", joined([Some(self.text()), Some(self.lag_text())]))
    }
}

fn reader_name(facts: &Facts<'_>, reader: &Reader<'_>) -> String {
    let client = || Some(facts.names.quoted_client(reader.shares.first()?.0.client()));
    reader.group.map(|group| format!("group {}", facts.names.quoted(group))).or_else(client).unwrap_or_default()
}

/// Adds the first lines, and counts the others.
fn add_lines(
    facts: &Facts<'_>,
    section: &mut Section,
    label: &'static str,
    lines: impl ExactSizeIterator<Item = String>,
) {
    let limit = if facts.scope.is_all() { MAX_LINES[0] } else { MAX_LINES[1] };
    let more = counted(lines.len().saturating_sub(limit) as u64, "more (--format json has all)");
    lines.take(limit).chain(more).for_each(|text| section.add(label, text));
}

pub(super) fn topics(facts: &Facts<'_>) -> Vec<Section> {
    let partitions: Vec<_> = facts.partitions().collect();
    let topics = partitions.chunk_by(|(one, _), (other, _)| one.0 == other.0);
    topics.filter_map(|accounts| Some(topic(facts, accounts.first()?.0.0, accounts))).collect()
}

fn topic(facts: &Facts<'_>, topic: Symbol, accounts: &[(Place, &Account<'_>)]) -> Section {
    let (subject, all) = (Subject::ALL.topic(topic), || accounts.iter().map(|(_, account)| *account));
    let mut section = facts.section(format!("topic {}", facts.names.text(topic)), subject);
    let writers: Ordered<_, ()> = all().flat_map(|it| &it.writers).map(|it| (it.instance.client(), ())).collect();
    if !writers.is_empty() {
        let (sent, writers) = (Sent::of(all()), listed(writers.keys().map(|it| facts.names.quoted_client(*it)), 3));
        section.add("written", format!("{} by {writers}: {}", amount(sent.fates.total(), "record"), sent.text()));
    }
    let lost = counted(all().filter_map(|account| account.lost).sum(), "truncated after their acknowledgment");
    let unknown = "unknown: offsets repeat, as with a new topic or another cluster";
    section.add("lost", joined([lost, all().any(|it| it.lost.is_none()).then(|| unknown.to_owned())]));
    // Their readers may be outside of the capture, and Kafka Streams deletes what it has read.
    let deleted = counted(all().map(|account| account.deleted).sum(), "without a fetch in this capture");
    section.add("deleted", deleted.unwrap_or_default());
    let mut readers = Ordered::<String, Read>::default();
    for (place, reader) in accounts.iter().flat_map(|(place, account)| facts.readers(account).map(|it| (*place, it))) {
        readers.entry(reader_name(facts, reader)).or_default().add_group(facts, place, reader);
    }
    add_lines(facts, &mut section, "read by", readers.iter().map(|(name, read)| read.with_lag(name)));
    let unread: Vec<Place> =
        accounts.iter().filter(|(_, account)| account.is_unread()).map(|(place, _)| *place).collect();
    let blind = all().filter(|account| account.is_unread()).filter_map(|account| account.blind).min();
    let is_partly_read = readers.values().any(|read| read.fetched.is_some());
    if !unread.is_empty() && (blind.is_none() || is_partly_read) {
        let claim = blind.map_or_else(
            || "no consumer in this capture asks for them".to_owned(),
            |it| format!("no consumer is known to ask for them ({})", it.text()),
        );
        let text = format!("{}: records were written, but {claim}", facts.names.places(unread));
        section.add("unread", text);
    }
    if !facts.scope.is_all() {
        add_lines(
            facts,
            &mut section,
            "partition",
            accounts.iter().map(|(place, account)| partition(facts, *place, account)),
        );
    }
    events::add(facts, &[subject], &mut section);
    section
}

fn partition(facts: &Facts<'_>, place: Place, account: &Account<'_>) -> String {
    let replicas = facts.description.models.cluster.leaders.get(place).and_then(|it| {
        Some(joined([
            Some(format!("leader {}", it.leader()?)),
            (!it.in_sync.is_empty()).then(|| format!("ISR {:?}", it.in_sync)).map(|text| {
                let seen = it.is_under_replicated().then(|| format!(" {}", as_of(facts, Some(it.in_sync_times.1))));
                text + &seen.unwrap_or_default()
            }),
        ]))
    });
    let written = (!account.writers.is_empty()).then(|| Sent::of([account]).text());
    let readers = facts.readers(account).take(MAX_LINES[0]).map(|reader| {
        let parts = [
            reader.fetched.map(|it| format!("fetched {}", number(it))),
            counted(reader.aborted, "more aborted"),
            reader.committed.map(|it| format!("committed {}", it.offset)),
            reader.lag.map(|it| format!("lag {}", number(it))),
        ];
        format!("{} {}", reader_name(facts, reader), joined(parts))
    });
    format!("{}: {}", place.1, replicas.into_iter().chain(written).chain(readers).collect::<Vec<_>>().join("; "))
}

#[derive(Default)]
struct Membership {
    clients: Vec<Instance>,
    topics: Ordered<Symbol, Read>,
}

pub(super) fn groups(facts: &Facts<'_>) -> Vec<Section> {
    let (groups, mut all) = (&facts.description.models.groups.groups, Ordered::<Symbol, Membership>::default());
    for client in facts.clients() {
        client.groups.iter().for_each(|group| all.entry(*group).or_default().clients.push(client.instance));
    }
    for (place @ (topic, _), account) in facts.partitions() {
        for (group, reader) in account.readers.iter().filter_map(|reader| Some((reader.group?, reader))) {
            all.entry(group).or_default().topics.entry(topic).or_default().add_group(facts, place, reader);
        }
    }
    let sections = all.iter().filter(|(name, _)| facts.has_group([**name])).filter_map(
        |(name, Membership { clients, topics })| {
            let (group, subject) = (groups.get(name)?, Subject::ALL.group(*name));
            let mut section = facts.section(format!("group {}", facts.names.text(*name)), subject);
            let state = [
                group.protocol.name().map(|protocol| format!("{protocol} protocol")),
                group.assignor.map(|assignor| format!("assignor {}", facts.names.text(assignor))),
                group.coordinator.map(|broker| format!("coordinator {broker}")),
                (group.generation > 0)
                    .then(|| format!("generation {}, {}", group.generation, amount(group.rebalances, "rebalance"))),
            ];
            section.add("state", joined(state));
            let members = clients.iter().map(|it| format!("{} at {}", facts.names.client(it.client()), it.host));
            section.add("members", listed(members, 8));
            add_lines(
                facts,
                &mut section,
                "reads",
                topics.iter().map(|(topic, read)| read.with_lag(&facts.names.text(*topic))),
            );
            events::add(facts, &[subject], &mut section);
            Some(section)
        },
    );
    sections.collect()
}
