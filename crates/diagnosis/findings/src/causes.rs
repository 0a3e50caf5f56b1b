//! Decides which cases follow from others. The page of a rule lists its possible causes.

use std::collections::BTreeSet;
use std::iter::successors;
use std::net::{IpAddr, SocketAddr};

use foldhash::{HashMap, HashSet};
use kafkascope_base::duration::Duration;
use kafkascope_models::model::{Peers, State};
use kafkascope_models::observation::{Client, Symbol};
use kafkascope_models::scene::Limit;
use kafkascope_protocol::dissect::ClusterKey;
use kafkascope_protocol::protocol::ApiKey;

use crate::case::Case;
use crate::info::{Area, Link, PossibleCause, Severity};

/// Cause and consequence can be two steps of one attempt, such as a connection and the refusal of its login.
const ATTEMPT: Duration = Duration::SECOND;
/// A margin for consequences to show after their cause has ended. It is the default of `session.timeout.ms`.
const TIMEOUT: Duration = Duration::from_seconds(45);
/// Further cases of a rule with the same subject aren't considered as causes, so that the work stays linear.
const MAX_CAUSES: usize = 256;
/// Requests that a broker refuses at once. They make a client pause or start over, but no exchange slow.
const REFUSALS: [&str; 9] = [
    "authorization-failed",
    "commit-rejected",
    "fenced-member",
    "fenced-producer",
    "message-too-large",
    "offset-out-of-range",
    "out-of-order-sequence",
    "rejected-request",
    "unknown-topic",
];

/// The cause of a case.
#[derive(Debug, Clone, Copy)]
struct Cause {
    position: usize,
    /// Only the cause is reported.
    replaces: bool,
}

/// What a cause and its consequence can have in common.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Key {
    Host(IpAddr),
    Broker(SocketAddr),
    Topic(Symbol),
    Member(Symbol, Client),
}

/// The cause of each case, by its position: the first one on its page that fits.
#[derive(Debug)]
pub(crate) struct Causes(Vec<Option<Cause>>);

impl Causes {
    pub(crate) fn of(cases: &[Case], cluster: &dyn Fn(&Case) -> Option<ClusterKey>) -> Self {
        let search = Search::new(cases, cluster);
        // A case that is replaced can't be named as a cause, so the replacements are found first.
        let none = Self(Vec::new());
        let replacement = |position| search.first_cause(position, &|possible| possible.replaces, &none, &none);
        let replacements = Self((0..cases.len()).map(replacement).collect());
        let mut all = Self(replacements.0.clone());
        let mut settle = |position: usize, is_wanted: &dyn Fn(&PossibleCause) -> bool| {
            let found = all.get(position).or_else(|| search.first_cause(position, is_wanted, &replacements, &all));
            all.0.splice(position..=position, [found]);
            found
        };
        // A broker that stops reading also closes its window, which slows down everything else. Its silence stays at the top.
        let is_of_silence = |position: &usize| {
            cases.get(*position).is_some_and(|case| case.info.causes.iter().any(|it| it.link == Link::Silent))
        };
        let of_silence = (0..cases.len()).filter(is_of_silence);
        let silences: BTreeSet<usize> =
            of_silence.filter_map(|position| Some(settle(position, &|it| !it.replaces)?.position)).collect();
        for position in (0..cases.len()).filter(|position| !silences.contains(position)).chain(silences.iter().copied())
        {
            settle(position, &|possible| !possible.replaces);
        }
        all
    }

    /// The position of a case's cause.
    pub(crate) fn direct(&self, position: usize) -> Option<usize> {
        self.get(position).map(|cause| cause.position)
    }

    /// A case itself, its cause, the cause of that, and so on.
    pub(crate) fn chain(&self, position: usize) -> impl Iterator<Item = usize> {
        successors(Some(position), |effect| self.direct(*effect))
    }

    /// Whether the cause of a case is reported in its place.
    pub(crate) fn is_replaced(&self, position: usize) -> bool {
        self.get(position).is_some_and(|cause| cause.replaces)
    }

    fn get(&self, position: usize) -> Option<Cause> {
        *self.0.get(position)?
    }
}

/// All cases, arranged for finding causes among them.
struct Search<'c> {
    cases: &'c [Case],
    clusters: Vec<Option<ClusterKey>>,
    /// The positions of warnings and errors, by the name under which pages list them, and what they are about.
    index: HashMap<(&'static str, Key), Vec<usize>>,
}

impl<'c> Search<'c> {
    fn new(cases: &'c [Case], cluster: &dyn Fn(&Case) -> Option<ClusterKey>) -> Self {
        let mut index = HashMap::<_, Vec<usize>>::default();
        for (position, case) in
            cases.iter().enumerate().filter(|(_, case)| case.can_be_cause && case.severity > Severity::Note)
        {
            let all_keys =
                [Link::HostOrBroker, Link::Topic, Link::Member].into_iter().flat_map(|link| keys(case, link));
            for key in all_keys.collect::<HashSet<Key>>() {
                index.entry((case.info.name, key)).or_default().push(position);
                if case.info.area == Area::Protocol {
                    index.entry((Area::Protocol.name(), key)).or_default().push(position);
                }
            }
        }
        Self { cases, clusters: cases.iter().map(cluster).collect(), index }
    }

    /// Tries the wanted causes on the page of a case in their order, unless they are `settled` as its own effects.
    fn first_cause(
        &self,
        effect: usize,
        is_wanted: &dyn Fn(&PossibleCause) -> bool,
        replacements: &Causes,
        settled: &Causes,
    ) -> Option<Cause> {
        let case = self.cases.get(effect)?;
        let cluster = |position: usize| *self.clusters.get(position)?;
        for possible in &case.info.causes {
            if !is_wanted(possible) || !(case.can_follow)(possible.name) {
                continue;
            }
            let related = keys(case, possible.link).into_iter().filter_map(|key| self.index.get(&(possible.name, key)));
            let candidates = related
                .flatten()
                .take(MAX_CAUSES)
                .filter(|&&position| !replacements.is_replaced(position) && may_be(cluster(position), cluster(effect)))
                .filter(|&&position| settled.chain(position).all(|cause| cause != effect))
                .filter_map(|&position| Some((position, self.cases.get(position)?)))
                // What follows from a broker's silence doesn't explain that silence on its other connections.
                .filter(|(position, cause)| settled.get(*position).is_none() || !may_follow_silence(cause, case));
            if let Some(position) = explain(case, possible.link, candidates) {
                let is_mere_symptom = case.info.is_symptom && case.severity == Severity::Note;
                return Some(Cause { position, replaces: possible.replaces || is_mere_symptom });
            }
        }
        None
    }
}

fn may_follow_silence(case: &Case, silence: &Case) -> bool {
    case.info.causes.iter().any(|possible| possible.link == Link::Silent && possible.name == silence.info.name)
}

fn keys(case: &Case, link: Link) -> Vec<Key> {
    let peers = || case.tally.peers.iter().map(|(peers, _)| peers);
    let hosts = peers().map(|peers| Key::Host(peers.instance.host));
    let brokers = peers().map(|peers| Key::Broker(peers.broker));
    match link {
        Link::Client | Link::Path => hosts.collect(),
        Link::Broker => brokers.collect(),
        Link::HostOrBroker => brokers.chain(hosts).collect(),
        Link::Awaited => case.awaited.map(Key::Broker).into_iter().collect(),
        Link::Silent => case.subject.broker.map(Key::Broker).into_iter().collect(),
        Link::Topic => case.topics.iter().chain(&case.subject.topic).map(|topic| Key::Topic(*topic)).collect(),
        Link::Member => {
            case.members.iter().filter_map(|member| Some(Key::Member(case.subject.group?, *member))).collect()
        }
    }
}

/// The first candidate that concerns a case, if they account for at least half of its messages together.
fn explain<'c>(case: &Case, link: Link, candidates: impl Iterator<Item = (usize, &'c Case)>) -> Option<usize> {
    let candidates = candidates.filter(|(_, cause)| precedes(cause, case) && can_harm(cause, case));
    let mut candidates = candidates.filter(|(_, cause)| match link {
        Link::Member => cause.severity == Severity::Error,
        // A broker that was only slow to answer isn't silent.
        Link::Silent => cause.info.claims_absence(&cause.variant),
        _ => may_be(cause.subject.topic, case.subject.topic) && may_be(cause.subject.group, case.subject.group),
    });
    if matches!(link, Link::Topic | Link::Member | Link::Awaited) {
        return candidates.next().map(|(position, _)| position);
    }
    let sum = |peers: &[(Peers, u64)]| peers.iter().map(|(_, count)| count).sum::<u64>();
    let mut open = case.tally.peers.clone();
    let mut first = None;
    for (position, cause) in candidates {
        // A problem that affects several clients on a host may affect all of them.
        let is_of_host = cause.subject.group.is_none() && cause.tally.common(|peers| peers.instance.id).is_none();
        let before = open.len();
        open.retain(|(peers, _)| !cause.tally.peers.iter().any(|(own, _)| reaches(link, own, peers, is_of_host)));
        first = first.or((open.len() < before).then_some(position));
        if sum(&open) * 2 <= sum(&case.tally.peers) {
            return first;
        }
    }
    None
}

/// Whether there is a way from a violation of the protocol to an effect. Other causes only need the link on the page.
///
/// One that ends its connection explains missing responses and new attempts in any API. But it passes on wrong values only
/// within its topic or its kind of work, so a refusal must be about the same. That holds for all effects if the other side has
/// tolerated it. The values of ApiVersions were then good enough for the next request.
fn can_harm(cause: &Case, effect: &Case) -> bool {
    if cause.info.area != Area::Protocol {
        return true;
    }
    let is_affected = |topic: &Symbol| effect.topics.contains(topic) || effect.subject.topic == Some(*topic);
    if cause.topics.iter().any(is_affected) {
        return true;
    }
    let api = cause.tally.citations.first().and_then(|citation| citation.key);
    let mut effect_apis = effect.tally.citations.iter().filter_map(|citation| citation.key);
    if cause.is_tolerated {
        return api.is_some_and(|api| api != ApiKey::API_VERSIONS && effect_apis.any(|own| own == api));
    }
    let is_refusal = REFUSALS.contains(&effect.info.name) || effect.info.name == "repeated-errors";
    !is_refusal || api.is_some_and(|api| effect_apis.any(|own| is_same_work(own, api)))
}

fn is_same_work(one: ApiKey, other: ApiKey) -> bool {
    one == other || Area::of(one).is_some_and(|area| Area::of(other) == Some(area))
}

/// The causes that a producer's or consumer's limit can follow from, of those on its page.
pub(crate) fn of_limit(limit: Limit) -> fn(&str) -> bool {
    match limit {
        // This is a timer of the client.
        Limit::Linger => |cause| cause == "single-records",
        Limit::Other(State::Backoff | State::Lookup | State::Rebalance | State::Paused) => |_| true,
        _ => |cause| !REFUSALS.contains(&cause),
    }
}

fn reaches(link: Link, cause: &Peers, consequence: &Peers, is_of_host: bool) -> bool {
    let is_host = cause.instance.host == consequence.instance.host;
    let is_broker = cause.broker == consequence.broker;
    let is_client = is_host && (is_of_host || may_be(cause.instance.id, consequence.instance.id));
    match link {
        Link::Path => is_client && is_broker,
        Link::Broker | Link::Silent => is_broker,
        Link::HostOrBroker => is_host || is_broker,
        Link::Client | Link::Topic | Link::Member | Link::Awaited => is_client,
    }
}

/// Whether two values are equal, or one of them isn't known.
pub(crate) fn may_be<T: PartialEq>(one: Option<T>, other: Option<T>) -> bool {
    one.zip(other).is_none_or(|(one, other)| one == other)
}

/// Whether a cause began first, and hadn't long ended when the consequence began.
fn precedes(cause: &Case, consequence: &Case) -> bool {
    let Some(((start, _), (earliest, latest))) = cause.onset().zip(consequence.onset()) else { return false };
    // Both are single messages, so their order is certain.
    let is_refused_violation = cause.info.area == Area::Protocol && REFUSALS.contains(&consequence.info.name);
    if is_refused_violation && consequence.tally.last().is_some_and(|last| last < start) {
        return false;
    }
    start - latest <= ATTEMPT && earliest - cause.tally.last().unwrap_or(start) <= TIMEOUT
}
