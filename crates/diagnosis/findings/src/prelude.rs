//! What most rules use.

pub(crate) use foldhash::{HashMap, HashSet};
pub(crate) use kafkascope_base::duration::Duration;
pub(crate) use kafkascope_base::time::Time;
pub(crate) use kafkascope_models::figure::ErrorCode;
pub(crate) use kafkascope_models::figures;
pub(crate) use kafkascope_models::model::{Connection, Details, Offset, Progress, Subject, Tally, Watched};
pub(crate) use kafkascope_models::observation::{Client, Instance};
pub(crate) use kafkascope_protocol::protocol::ApiKey;
pub(crate) use kafkascope_query::codes::*;

pub(crate) use crate::case::{Case, Cases, Rank, numbers, unless_zero};
pub(crate) use crate::context::Context;
pub(crate) use crate::info::Severity;
pub(crate) use crate::situations::{agreed, ruled_out, seen};

/// The assignor of Kafka Streams in the classic protocol.
pub(crate) const STREAMS_ASSIGNOR: &[u8] = b"stream";

/// A map in the order of its first insertions, so that findings don't depend on hashes.
pub(crate) type Ordered<K, V> = indexmap::IndexMap<K, V, foldhash::fast::RandomState>;
