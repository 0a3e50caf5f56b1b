//! Arranges the lines: by client, with those that stand out first, and those that behave alike together.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use foldhash::fast::RandomState;
use indexmap::IndexMap;
use kafkascope_base::time::Time;
use kafkascope_base::units::amount;
use kafkascope_protocol::protocol::ApiKey;

use super::activity::Activities;
use super::brokers::Brokers;
use super::clients::{ClientNumber, Clients, stem};
use super::filters::{Scopes, in_ranges};
use super::key::{Action, Fate, LineKey, Outcome, Variant};
use super::reasons::{Reason, Standing, Watch};
use super::tally::{Tallies, Tally};
use super::{Line, LineKind, Options, Section, Selector};

/// Clients aren't alike if the counts or the latencies of their busiest lines differ by more than this factor.
const MAX_RATIO: u64 = 4;
/// Shorter latencies are all alike.
const MIN_LATENCY: i64 = 20 * Time::MILLISECOND;
/// From this many clients on, they are alike even if their topics and groups differ.
const MIN_CROWD: usize = 4;
/// A client with a line of this many exchanges is busy, and its plain lines with at most this many are rare.
const MIN_BUSY: u64 = 10;
const MAX_RARE: u64 = 2;
/// Ids and hosts that a title lists.
const MAX_LISTED: usize = 3;

pub(super) struct Arrangement<'a, 'p> {
    pub(super) options: Options<'a, 'p>,
    pub(super) clients: &'a Clients,
    pub(super) brokers: &'a Brokers,
    pub(super) scopes: &'a Scopes,
    pub(super) activities: &'a Activities,
    /// Until when everything that a client sent was folded, if that is so at all.
    pub(super) watched_until: &'a dyn Fn(ClientNumber) -> Option<Time>,
}

/// One or more clients with their lines.
#[derive(Debug, Default)]
struct Party {
    clients: Vec<ClientNumber>,
    lines: Vec<(LineKey, Tally)>,
    standing: Standing,
    is_replication: bool,
}

/// What clients that are alike have in common.
#[derive(Debug, PartialEq, Eq, Hash)]
struct Behavior {
    stem: String,
    is_forwarded: bool,
    reasons: Vec<Reason>,
    lines: BTreeSet<(Action, Outcome, Variant)>,
}

/// Decides the order of clients, field by field. The smallest comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    best_rank: u8,
    notable_exchanges: Reverse<u64>,
    is_replication: bool,
    is_working: bool,
    exchanges: Reverse<u64>,
}

impl Arrangement<'_, '_> {
    pub(super) fn sections(&self, tallies: Tallies) -> Vec<Section> {
        let mut parties = self.parties(tallies);
        let replication = take_replication(&mut parties);
        let mut parties = self.merge_alike(parties);
        parties.extend(replication);
        parties.sort_by_key(Party::position);
        parties.into_iter().map(|party| self.section(party)).collect()
    }

    /// One for each client.
    fn parties(&self, tallies: Tallies) -> Vec<Party> {
        let mut by_client: BTreeMap<ClientNumber, Vec<(LineKey, Tally)>> = BTreeMap::new();
        for (key, tally) in tallies.lines {
            by_client.entry(key.client).or_default().push((key, tally));
        }
        let party = |(client, mut lines): (ClientNumber, Vec<(LineKey, Tally)>)| {
            lines.sort_by_key(|(_, tally)| tally.first);
            let watched = self.activities.of(client).zip((self.watched_until)(client));
            let watch = watched.map(|(activity, until)| Watch { activity, until });
            let standing = Standing::of(&lines, watch, self.options.decoding.catalog);
            Party { clients: vec![client], lines, standing, is_replication: false }
        };
        by_client.into_iter().map(party).collect()
    }

    fn merge_alike(&self, parties: Vec<Party>) -> Vec<Party> {
        let mut merged = Vec::new();
        let mut by_behavior: IndexMap<Behavior, Vec<Vec<Party>>, RandomState> = IndexMap::default();
        for party in parties {
            let Some(behavior) = self.behavior(&party) else {
                merged.push(party);
                continue;
            };
            let groups = by_behavior.entry(behavior).or_default();
            match groups.iter_mut().find(|group| group.first().is_some_and(|first| first.has_pace_of(&party))) {
                Some(group) => group.push(party),
                None => groups.push(vec![party]),
            }
        }
        for group in by_behavior.into_values().flatten() {
            let has_one_subject = group.iter().zip(group.iter().skip(1)).all(|(one, next)| one.names() == next.names());
            if group.len() == 1 || group.len() < MIN_CROWD && !has_one_subject {
                merged.extend(group);
            } else {
                merged.push(Party::merge(group, |key| LineKey { subject: 0, ..key }));
            }
        }
        merged
    }

    /// `None` if the client has a story of its own.
    fn behavior(&self, party: &Party) -> Option<Behavior> {
        let client = self.clients.get(*party.clients.first()?)?;
        if party.lines.iter().any(|(key, _)| matches!(key.variant, Variant::Phase(1..))) {
            return None;
        }
        // Whether a capture has a busy client's occasional Metadata request is a matter of chance.
        let is_busy = party.lines.iter().any(|(_, tally)| tally.count >= MIN_BUSY);
        let gets_records = party.lines.iter().any(|(key, _)| key.outcome.has_records);
        let is_incidental = |key: &LineKey, tally: &Tally| {
            // So is whether a request is in flight when the capture ends.
            if key.outcome.fate == Fate::Cut && key.is_routine() {
                return true;
            }
            // Fetches with and without records are one loop, but a consumer that gets none at all differs.
            if key.action.is_fetch() && key.outcome.is_plain() && gets_records {
                return !key.outcome.has_records && key.is_routine();
            }
            let is_plain =
                key.outcome.is_plain() || key.action.kind() == LineKind::Connection && !key.outcome.has_failure;
            is_busy && tally.count <= MAX_RARE && is_plain
        };
        let lines = party.lines.iter().filter(|(key, tally)| !is_incidental(key, tally));
        Some(Behavior {
            stem: stem(&client.name()),
            is_forwarded: client.is_forwarded,
            reasons: party.standing.reasons.iter().map(Reason::kind).collect(),
            lines: lines.map(|(key, _)| (key.action, key.outcome, key.variant)).collect(),
        })
    }

    fn section(&self, party: Party) -> Section {
        let clients: Vec<_> = party.clients.iter().filter_map(|client| self.clients.get(*client)).collect();
        let hosts: BTreeSet<IpAddr> = clients.iter().map(|client| client.host).collect();
        let names: BTreeSet<String> = clients.iter().map(|client| client.name()).collect();
        let client_id = match names.first() {
            Some(name) if names.len() == 1 => Some(name.clone()),
            Some(name) if names.iter().all(|other| stem(other) == stem(name)) => Some(stem(name)),
            Some(_) => Some("*".to_owned()),
            None => None,
        };
        let client_id = client_id.filter(|id| !id.is_empty());
        // A few ids say more than their pattern.
        let ids = match &client_id {
            Some(_) if names.len() <= MAX_LISTED => Some(Vec::from_iter(names).join("\", \"")),
            pattern => pattern.clone(),
        };
        let mut title = self.title(&party, ids.as_deref(), &hosts);
        if clients.iter().all(|client| client.is_forwarded) && !clients.is_empty() {
            title.push_str(", forwarded by a proxy");
        }
        let brokers = party.lines.iter().flat_map(|(_, tally)| &tally.brokers).collect::<BTreeSet<_>>().len();
        let mut lines: Vec<Line> =
            party.lines.into_iter().map(|(key, tally)| self.line(key, tally, &party.clients, brokers)).collect();
        lines.sort_by_key(|line| line.first.time);
        let hosts = hosts.into_iter().collect();
        Section { title, client_id, hosts, clients: clients.len() as u64, reasons: party.standing.reasons, lines }
    }

    fn title(&self, party: &Party, client_id: Option<&str>, hosts: &BTreeSet<IpAddr>) -> String {
        let place = match hosts.len() {
            0 => return "all other clients".to_owned(),
            1..=MAX_LISTED => hosts.iter().map(|host| self.clients.host_name(*host)).collect::<Vec<_>>().join(", "),
            count => amount(count as u64, "host"),
        };
        let count = amount(party.clients.len() as u64, "client");
        match client_id {
            _ if party.is_replication => format!("replication, {count} at {place}"),
            Some(id) if party.clients.len() == 1 => format!("\"{id}\" at {place}"),
            Some(id) => format!("\"{id}\", {count} at {place}"),
            None => format!("{place}, no client id"),
        }
    }

    fn line(&self, key: LineKey, mut tally: Tally, owners: &[ClientNumber], brokers: usize) -> Line {
        let catalog = self.options.decoding.catalog;
        let mut line = tally.line(key, brokers, self.brokers, catalog);
        line.has_several_clients = owners.len() > 1;
        if owners == [ClientNumber::OTHERS] {
            // The pace is that of one client, and these aren't told apart.
            line.pace = None;
        }
        if self.options.selector == Selector::Filter {
            tally.members.sort_unstable();
            line.filter = match line.kind {
                LineKind::Exchange => self.scopes.filter(key.action, owners, &tally.members, self.clients, catalog),
                LineKind::Connection => Some(in_ranges("packet", &tally.members, &|_, _| false)),
            };
        }
        line
    }
}

/// Moves the answered fetches of all followers about which nothing stands out into one line, and the open ones into another.
fn take_replication(parties: &mut Vec<Party>) -> Option<Party> {
    let is_routine = |(key, _): &(LineKey, Tally)| {
        let is_fetch = key.action.is_one_of(&[ApiKey::FETCH]) && key.outcome.is_replication;
        is_fetch && key.outcome.is_plain() && key.variant == Variant::Phase(0)
    };
    let mut followers = Vec::new();
    for party in parties.iter_mut().filter(|party| party.standing.reasons.is_empty()) {
        let lines: Vec<_> = party.lines.extract_if(.., |line| is_routine(line)).collect();
        if !lines.is_empty() {
            followers.push(Party { clients: party.clients.clone(), lines, ..Party::default() });
        }
    }
    parties.retain(|party| !party.lines.is_empty());
    if followers.is_empty() {
        return None;
    }
    let party = Party::merge(followers, |key| {
        let outcome = Outcome { fate: key.outcome.fate, is_replication: true, has_records: true, ..Outcome::default() };
        LineKey::new(key.client, key.action, outcome)
    });
    Some(Party { is_replication: true, ..party })
}

impl Party {
    /// Lines are merged if `common` gives them the same key, apart from the client.
    fn merge(parties: Vec<Self>, common: impl Fn(LineKey) -> LineKey) -> Self {
        let mut merged = Self::default();
        let mut lines: IndexMap<LineKey, Tally, RandomState> = IndexMap::default();
        for party in parties {
            let mut own: IndexMap<LineKey, Tally, RandomState> = IndexMap::default();
            for (key, tally) in party.lines {
                own.entry(LineKey { client: ClientNumber::OTHERS, ..common(key) }).or_default().absorb(tally);
            }
            for (key, mut tally) in own {
                tally.count_gaps_as_one_client();
                lines.entry(key).or_default().absorb(tally);
            }
            merged.standing.is_working |= party.standing.is_working;
            merged.standing.weight += party.standing.weight;
            merged.standing.reasons.extend(party.standing.reasons);
            merged.clients.extend(party.clients);
        }
        merged.standing.reasons = common_reasons(std::mem::take(&mut merged.standing.reasons), merged.clients.len());
        merged.lines = lines.into_iter().collect();
        merged
    }

    fn names(&self) -> BTreeSet<&str> {
        self.lines.iter().flat_map(|(_, tally)| tally.requests.names()).collect()
    }

    fn position(&self) -> Position {
        Position {
            best_rank: self.standing.reasons.iter().map(Reason::rank).min().unwrap_or(u8::MAX),
            notable_exchanges: Reverse(self.standing.weight),
            is_replication: self.is_replication,
            is_working: self.standing.is_working,
            exchanges: Reverse(self.lines.iter().map(|(_, tally)| tally.count).sum()),
        }
    }

    fn busiest_line(&self) -> Option<&Tally> {
        self.lines.iter().map(|(_, tally)| tally).max_by_key(|tally| tally.count)
    }

    fn has_pace_of(&self, other: &Self) -> bool {
        let (Some(own), Some(others)) = (self.busiest_line(), other.busiest_line()) else { return false };
        let latency = |tally: &Tally| tally.median_latency().unwrap_or(0).max(MIN_LATENCY).unsigned_abs();
        is_near(own.count, others.count) && is_near(latency(own), latency(others))
    }
}

fn is_near(one: u64, other: u64) -> bool {
    one.max(other) <= one.min(other).saturating_mul(MAX_RATIO)
}

/// The reasons that all clients have, each with its shortest duration.
fn common_reasons(mut reasons: Vec<Reason>, clients: usize) -> Vec<Reason> {
    reasons.sort_unstable();
    let common = reasons.chunk_by(|one, next| one.kind() == next.kind()).filter(|same| same.len() == clients);
    common.filter_map(|same| same.first().cloned()).collect()
}
