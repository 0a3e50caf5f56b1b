//! The connections to brokers, arranged once for all rules, and what they say about the coverage of the capture.

use std::net::{IpAddr, SocketAddr};

use foldhash::fast::RandomState;
use foldhash::{HashMap, HashSet};
use indexmap::IndexMap;
use kafkascope_base::time::Time;
use kafkascope_base::units::counted;
use kafkascope_traffic::stream::{Stage, Start, Transport};

use super::evidence::{Common, Scope};
use crate::model::{Brokers, Connection, Library, Models, Progress};
use crate::observation::{Client, Symbol};

/// The host of a client, and a broker.
pub(crate) type Path = (IpAddr, SocketAddr);

#[derive(Debug)]
pub(crate) struct Survey<'m> {
    pub models: &'m Models,
    pub brokers: Brokers<'m>,
    /// The connections of each path, in the order in which they were opened.
    pub paths: IndexMap<Path, Vec<&'m Connection>, RandomState>,
    /// Time of the last packet of any connection.
    pub end: Time,
    /// The furthest that each client, and any client of each host, has got.
    progress: HashMap<(IpAddr, Option<Client>), Progress>,
    /// By host and client id, either of which may be any.
    libraries: HashMap<(Option<IpAddr>, Option<Symbol>), Common<Library>>,
}

impl<'m> Survey<'m> {
    pub(super) fn new(models: &'m Models, is_filtered: bool) -> Self {
        let Models { connections, names, .. } = models;
        let last = connections.all().iter().filter_map(|known| Some(known.transport.as_ref()?.last));
        let mut survey = Self {
            models,
            brokers: connections.brokers(names),
            paths: IndexMap::default(),
            end: last.max().unwrap_or_default(),
            progress: HashMap::default(),
            libraries: HashMap::default(),
        };
        for connection in connections.of_kafka(names, is_filtered) {
            let (host, id) = (connection.client.ip(), connection.client_id);
            survey.paths.entry((host, connection.broker)).or_default().push(connection);
            for client in [None, Some(connection.sender())] {
                let known = survey.progress.entry((host, client)).or_insert(Progress::None);
                *known = progress(connection).max(*known);
            }
            for key in [(Some(host), id), (Some(host), None), (None, id), (None, None)] {
                survey.libraries.entry(key).or_default().add(connection.client_library(names));
            }
        }
        survey
    }

    pub(crate) fn connections(&self) -> impl Iterator<Item = &'m Connection> {
        self.paths.values().flatten().copied()
    }

    /// The furthest that a client, or any client, of a host has got with any broker.
    pub(crate) fn progress(&self, host: IpAddr, client: Option<Client>) -> Progress {
        self.progress.get(&(host, client)).copied().unwrap_or(Progress::None)
    }

    pub(super) fn client_library(&self, scope: &Scope) -> Option<Library> {
        self.libraries.get(&(scope.host.one(), scope.client_id.one()))?.one()
    }

    pub(super) fn library_of(&self, client: Client) -> Option<Library> {
        let Client::Id(id) = client else { return None };
        self.libraries.get(&(None, Some(id)))?.one()
    }

    /// What the capture can't show, as objects of a sentence.
    pub(super) fn blind_spots(&self) -> Vec<String> {
        let Models { connections, groups, .. } = self.models;
        let captured = self.connections().filter(|known| !known.has_failed()).map(|known| known.broker);
        let brokers = connections.advertised.rows().len().saturating_sub(captured.collect::<HashSet<_>>().len());
        let late =
            self.connections().filter(|known| known.transport.as_ref().is_some_and(|it| it.start == Start::Missed));
        let absent = groups.groups.rows().filter_map(|(_, group)| {
            let rebalance = group.last_rebalance?;
            Some(rebalance.size?.saturating_sub(rebalance.joined))
        });
        let foreign = connections.all().iter().filter(|known| {
            known.tls().is_some_and(|tls| !tls.has_application_protocols) && !self.brokers.serves(known)
        });
        let counts = [
            (brokers as u64, "", "other broker", "other brokers", " that the cluster names"),
            (absent.sum(), "", "other member", "other members", " of groups"),
            (late.count() as u64, "how ", "connection", "connections", " began"),
            (
                foreign.count() as u64,
                "whether ",
                "TLS connection to another port is",
                "TLS connections to other ports are",
                " Kafka (see --port)",
            ),
        ];
        let counts = counts.into_iter().filter(|(count, ..)| *count > 0);
        let mut spots: Vec<String> = counts
            .map(|(count, before, one, many, after)| format!("{before}{}{after}", counted(count, one, many)))
            .collect();
        if self.connections().any(is_generated) {
            spots.push("the network and TLS between the proxy and the brokers".to_owned());
        }
        spots.push("what happens inside applications and brokers, or at other times".to_owned());
        spots
    }
}

/// Whether the packets of a connection are those of `kafkascope proxy`.
pub(crate) fn is_generated(connection: &Connection) -> bool {
    connection.transport.as_ref().is_some_and(|it| it.is_generated)
}

/// Without keys, any response in TLS counts as work.
pub(crate) fn progress(connection: &Connection) -> Progress {
    let is_answered = match connection.tls() {
        Some(tls) => tls.stage == Stage::Answered || tls.is_incomplete,
        None => {
            connection.transport.as_ref().is_some_and(|it| it.start == Start::Missed && it.server.sent.segments > 0)
        }
    };
    if connection.first.is_none() && is_answered { Progress::Working } else { connection.progress }
}

/// Those of some connections that have been reported.
pub(crate) fn transports<'m>(connections: &[&'m Connection]) -> impl Iterator<Item = (&'m Connection, &'m Transport)> {
    connections.iter().filter_map(|connection| Some((*connection, connection.transport.as_deref()?)))
}
