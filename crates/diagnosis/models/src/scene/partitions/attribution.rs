//! Whose fetches of a partition are whose. Fetches don't name a group, so commits and assignments decide.

use foldhash::{HashMap, HashSet};
use kafkascope_protocol::protocol::Side;

use super::fetches::Fetches;
use crate::model::{Committed, Models, Ranges, SessionReading, Tenure};
use crate::observation::{Instance, Reference, Symbol};
use crate::scene::{Ordered, Profile};

/// More groups of one client in one partition aren't told apart, so that the work stays linear.
const MAX_GROUPS: usize = 256;

/// What the models have about the readers of a partition.
#[derive(Debug, Default)]
pub(super) struct Sources<'m> {
    pub fetches: Fetches<'m>,
    /// The offset of each group.
    pub commits: Ordered<Symbol, &'m Committed>,
    pub tenures: Vec<&'m Tenure>,
}

/// The sources of one reader.
#[derive(Debug, Default)]
pub(super) struct Attributed<'m> {
    pub group: Option<Symbol>,
    pub fetches: Fetches<'m>,
    pub committed: Option<&'m Committed>,
    pub last_tenure: Option<&'m Tenure>,
}

/// What is known of all readers of a partition together.
#[derive(Debug)]
pub(super) struct Audience {
    /// The offsets that any fetch has got past.
    pub covered: Ranges,
    /// Some fetches are of no known group.
    pub has_strangers: bool,
    /// The clients with fetches that may be those of several groups.
    ambiguous_clients: HashSet<Instance>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum ReaderKey {
    Group(Symbol),
    Client(Instance),
}

/// The groups for which one client has committed or owned the partition, with its tenures in each.
type Claims<'m> = Ordered<Symbol, Vec<&'m Tenure>>;

impl Audience {
    /// Whether a client of these fetches is in several groups whose fetches can't be told apart.
    pub(super) fn is_ambiguous(&self, fetches: &Fetches<'_>) -> bool {
        fetches.sessions.iter().any(|session| self.ambiguous_clients.contains(&session.peers.instance))
    }
}

impl<'m> Sources<'m> {
    /// The clients that have committed, owned or fetched the partition. A client can occur more than once.
    pub(super) fn clients(&self) -> impl Iterator<Item = Instance> {
        let committers = self.commits.values().flat_map(|committed| &committed.committers);
        let owners = self.tenures.iter().map(|tenure| tenure.instance);
        let fetchers = self.fetches.sessions.iter().map(|session| session.peers.instance);
        committers.map(|committer| committer.peers.instance).chain(owners).chain(fetchers)
    }

    /// Divides the sources among the groups, and among the clients whose group isn't known.
    pub(super) fn attribute(
        mut self,
        models: &Models,
        clients: &Ordered<Instance, Profile<'_>>,
    ) -> (Vec<Attributed<'m>>, Audience) {
        let mut readers = Ordered::<ReaderKey, Attributed<'m>>::default();
        for (&group, &committed) in &self.commits {
            reader_of_group(&mut readers, group).committed = Some(committed);
        }
        for &tenure in &self.tenures {
            reader_of_group(&mut readers, tenure.group).last_tenure = Some(tenure);
        }
        let claims = self.claims();
        let sessions = &mut self.fetches.sessions;
        sessions.sort_by_key(|session| session.reading.first_response.map_or(u64::MAX, |first| first.message));
        let mut audience =
            Audience { covered: self.fetches.covered(), has_strangers: false, ambiguous_clients: HashSet::default() };
        for session in self.fetches.sessions {
            let instance = session.peers.instance;
            let Some(client) = clients.get(&instance).filter(|client| client.consumer.is_some()) else { continue };
            let group = match claims.get(&instance) {
                Some(claims) => claiming_group(models, &session, claims),
                None => only(client.groups.iter().copied()),
            };
            if let Some(group) = group {
                reader_of_group(&mut readers, group).fetches.sessions.push(session);
                continue;
            }
            readers.entry(ReaderKey::Client(instance)).or_default().fetches.sessions.push(session);
            audience.has_strangers = true;
            if !client.groups.is_empty() {
                audience.ambiguous_clients.insert(instance);
            }
        }
        (readers.into_values().collect(), audience)
    }

    fn claims(&self) -> HashMap<Instance, Claims<'m>> {
        let mut claims = HashMap::<Instance, Claims<'m>>::default();
        for (&group, committed) in &self.commits {
            for committer in &committed.committers {
                claims.entry(committer.peers.instance).or_default().entry(group).or_default();
            }
        }
        for &tenure in &self.tenures {
            claims.entry(tenure.instance).or_default().entry(tenure.group).or_default().push(tenure);
        }
        claims
    }
}

fn reader_of_group<'r, 'm>(
    readers: &'r mut Ordered<ReaderKey, Attributed<'m>>,
    group: Symbol,
) -> &'r mut Attributed<'m> {
    readers.entry(ReaderKey::Group(group)).or_insert_with(|| Attributed { group: Some(group), ..Attributed::default() })
}

/// Consumers on one host often have their library's default id. Their fetches belong to the only group that may have had the
/// partition when they began.
fn claiming_group(models: &Models, session: &SessionReading<'_>, claims: &Claims<'_>) -> Option<Symbol> {
    if let Some(group) = only(claims.keys().copied()) {
        return Some(group);
    }
    if claims.len() > MAX_GROUPS {
        return None;
    }
    let first_fetch = session.reading.start?.message;
    let candidates = claims.iter().filter(|(_, tenures)| {
        tenures.is_empty() || tenures.iter().any(|tenure| is_current(models, tenure, first_fetch))
    });
    only(candidates.map(|(group, _)| *group))
}

fn is_current(models: &Models, tenure: &Tenure, fetch: Reference) -> bool {
    let has_begun = tenure.from.message < fetch.message;
    let has_ended = tenure.until.is_some_and(|until| until.message <= fetch.message);
    // A member that has crashed doesn't give up its partitions, but its connection is closed.
    let closed = models.connections.get(tenure.connection).and_then(|connection| connection.closed);
    let is_gone = closed.is_some_and(|(time, by)| time <= fetch.time && by == Some(Side::Request));
    has_begun && !has_ended && !is_gone
}

/// The group, if there is exactly one.
fn only(mut groups: impl Iterator<Item = Symbol>) -> Option<Symbol> {
    let first = groups.next()?;
    groups.next().is_none().then_some(first)
}
