//! What the model of nodes shows together with connections and coverage: an inventory of each cluster, how its followers
//! keep up, and when its brokers were away or silent.

mod inventory;
mod outages;
mod pauses;
mod replication;
mod restarts;

pub use self::inventory::{Node, nodes, unreachable};
pub use self::outages::Outage;
pub(super) use self::outages::outages;
pub(super) use self::pauses::pauses;
pub use self::pauses::{Pause, Pauses};
pub use self::replication::{Follower, LaggingPartition, followers, replicated, replicated_in};
pub use self::restarts::{RESTART, Restarts};
