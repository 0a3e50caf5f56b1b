//! Which cluster each server belongs to. The name of a topic only means something within a cluster, so this is kept,
//! versioned and looked ahead for together with the names.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use foldhash::HashMap;

use super::TopicNames;

/// A cluster of a capture. Clusters are numbered in the order in which their ids appear.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ClusterKey(pub u8);

impl ClusterKey {
    /// Also that of all servers if the capture has no cluster id.
    pub const FIRST: Self = Self(0);
    /// The servers that nothing ties to any one of the clusters with an id.
    pub const UNKNOWN: Self = Self(u8::MAX);
}

const MAX_CLUSTERS: usize = 64;
/// Proofs and guesses of all servers together.
const MAX_ENTRIES: usize = 1 << 16;

/// Each value has the version from which on it is known.
#[derive(Debug, Clone, Default)]
pub(super) struct Clusters {
    ids: Vec<(u64, Arc<[u8]>)>,
    servers: HashMap<SocketAddr, Server>,
    entries: usize,
    is_full: bool,
}

#[derive(Debug, Clone, Default)]
struct Server {
    first_proof: Option<(u64, ClusterKey)>,
    /// By the first connection to which they apply, and their version. One address can lead to several clusters.
    later_proofs: BTreeMap<(u64, u64), ClusterKey>,
    guesses: Vec<(u64, ClusterKey)>,
}

impl Clusters {
    fn proven(&self, server: SocketAddr, connection: u64, version: u64) -> Option<ClusterKey> {
        let server = self.servers.get(&server)?;
        let (_, first) = server.first_proof.filter(|(since, _)| *since <= version)?;
        let later = server.later_proofs.range(..=(connection, version)).rfind(|((_, since), _)| *since <= version);
        Some(later.map_or(first, |(_, cluster)| *cluster))
    }

    fn guessed(&self, server: SocketAddr, version: u64) -> Option<ClusterKey> {
        let guesses = &self.servers.get(&server)?.guesses;
        Some(guesses.get(..guesses.partition_point(|(since, _)| *since <= version))?.last()?.1)
    }
}

impl TopicNames {
    /// The cluster at the other end of a connection. It looks ahead until there is proof, and else takes the last guess.
    pub fn cluster(&self, server: SocketAddr, connection: u64) -> ClusterKey {
        self.proven_cluster(server, connection).unwrap_or_else(|| {
            // Connection 0 selects the first proof, which doesn't depend on how far other threads have looked.
            let ahead = self.read_ahead(&|names| names.proven_cluster(server, 0).is_some());
            // The messages may have overtaken a look-ahead that has stopped at its limit.
            let latest = ahead.as_ref().filter(|ahead| ahead.version >= self.version).unwrap_or(self);
            latest.known_cluster(server, 0)
        })
    }

    /// Like [`TopicNames::cluster`], without looking ahead.
    pub fn known_cluster(&self, server: SocketAddr, connection: u64) -> ClusterKey {
        let clusters = &self.table().clusters;
        let proven = clusters.proven(server, connection, self.version);
        proven.or_else(|| clusters.guessed(server, self.version)).unwrap_or(ClusterKey::FIRST)
    }

    /// Like [`TopicNames::known_cluster`], without guesses.
    pub fn proven_cluster(&self, server: SocketAddr, connection: u64) -> Option<ClusterKey> {
        self.table().clusters.proven(server, connection, self.version)
    }

    /// The id of a cluster, as on the wire.
    pub fn cluster_id(&self, cluster: ClusterKey) -> Option<Arc<[u8]>> {
        let known = |names: &Self| {
            let (since, id) = names.table().clusters.ids.get(usize::from(cluster.0))?.clone();
            (since <= names.version).then_some(id)
        };
        if cluster == ClusterKey::UNKNOWN {
            return None;
        }
        let id = known(self).or_else(|| known(&self.read_ahead(&|names| known(names).is_some())?));
        if id.is_none() {
            self.report().has_lacked_cluster_id = true;
        }
        id
    }

    /// Whether the id of a cluster was looked up before it was known.
    pub fn has_lacked_cluster_id(&self) -> bool {
        self.report().has_lacked_cluster_id
    }

    /// Whether clusters or their servers were ignored because there were too many.
    pub fn has_too_many_clusters(&self) -> bool {
        self.table().clusters.is_full
    }

    /// The cluster with an id, which is added if it is new.
    pub fn add_cluster(&mut self, id: &[u8]) -> ClusterKey {
        let find = |names: &Self| names.table().clusters.ids.iter().position(|(_, known)| **known == *id);
        let position = find(self).or_else(|| {
            self.note_cluster_id(id);
            self.change_clusters(|clusters, version| {
                clusters.is_full |= clusters.ids.len() == MAX_CLUSTERS;
                if clusters.ids.len() < MAX_CLUSTERS {
                    clusters.ids.push((version, id.into()));
                }
            });
            find(self)
        });
        position.map_or(ClusterKey::UNKNOWN, |position| ClusterKey(position as u8))
    }

    fn note_cluster_id(&self, id: &[u8]) {
        let seen = &mut self.report().cluster_ids;
        if seen.len() < MAX_CLUSTERS && !seen.iter().any(|known| **known == *id) {
            seen.push(id.into());
        }
    }

    /// Notes proof of a server's cluster. If it contradicts earlier proof, it applies to this connection and later ones.
    pub fn prove_cluster(&mut self, server: SocketAddr, connection: u64, cluster: ClusterKey) {
        if self.proven_cluster(server, connection) != Some(cluster) {
            self.change_clusters(|clusters, version| match clusters.servers.entry(server).or_default() {
                Server { first_proof: first @ None, .. } => *first = Some((version, cluster)),
                known => known.later_proofs.extend([((connection, version), cluster)]),
            });
            self.change(|table, _| table.rehome(server, cluster));
        }
    }

    /// Notes the likeliest cluster of a server without proof.
    pub fn guess_cluster(&mut self, server: SocketAddr, cluster: ClusterKey) {
        if self.known_cluster(server, 0) != cluster {
            self.change_clusters(|all, version| {
                all.servers.entry(server).or_default().guesses.push((version, cluster));
            });
            self.change(|table, _| table.rehome(server, cluster));
        }
    }

    /// Notes at which server the names since a version were learned, so that they follow it if its cluster turns out to be
    /// another one.
    #[cold]
    pub fn note_source(&mut self, server: SocketAddr, version: u64) {
        if self.proven_cluster(server, 0).is_none() {
            self.change(|table, _| table.loosen(server, version));
        }
    }

    fn change_clusters(&mut self, change: impl FnOnce(&mut Clusters, u64)) {
        self.change(|table, _| {
            if table.clusters.entries < MAX_ENTRIES {
                table.clusters.entries += 1;
                let version = table.next_version();
                change(&mut table.clusters, version);
            } else {
                table.clusters.is_full = true;
            }
        });
    }
}
