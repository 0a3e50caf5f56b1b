//! Names of topics from outside of the messages read so far: files that the user gives, comments in captures, and
//! the rest of the capture.
//!
//! If sources disagree, a name in the capture takes precedence, and then the first path. If the capture's name first
//! appears after 8 MiB, earlier messages keep the given one. Up to 131,072 names are kept.

mod comments;
mod described;
mod log_folder;
mod look_ahead;

use std::fs::File;
use std::io::{self, Cursor, Read};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{Evidence, LateNames, TopicId, TopicNames};
use kafkascope_protocol::protocol::Catalog;

pub use self::comments::{comments, stored};
pub use self::described::{described, description};
pub use self::look_ahead::{MAX_AHEAD, MAX_AHEAD_ON_TERMINAL, learning_brokers_on_demand, looking_ahead};
use self::look_ahead::{NameReader, Settings};
use crate::capture::{CaptureError, CaptureReader, Captures, OpenError, Reread, unpacked};
use crate::conversation::Options;
use crate::stream::KeyLog;

/// Ids with their names. If several ids share a name, the name means the one that the capture uses first.
pub type Pairs = Vec<(TopicId, Arc<str>)>;

/// Why a path has no names.
#[derive(Debug, thiserror::Error)]
pub enum SourceError {
    /// It can't be read.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// A file in the folder can't be read.
    #[error("cannot read {}", .0.display())]
    InFolder(PathBuf, #[source] io::Error),
    /// It is a capture that can't be read.
    #[error(transparent)]
    Capture(CaptureError),
    /// The same, found later.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// It is a capture without names.
    #[error("this capture doesn't name any topic id")]
    NoNamesInCapture,
    /// A folder without partitions.
    #[error("no TOPIC-N/partition.metadata in this folder; give the log.dirs of a broker of Kafka 2.8 or later")]
    NoPartitions,
    /// The output of an old tool or cluster, or one that was filtered.
    #[error("the topics have no TopicId; it takes `kafka-topics --describe` and brokers of Kafka 2.8 or later")]
    NoIds,
    /// Anything else.
    #[error("not the output of `kafka-topics --describe`, a broker's log folder or a capture")]
    Unknown,
}

/// Reads the names in the output of `kafka-topics --describe`, a broker's log folder or a capture. A file may be
/// compressed, or a pipe.
pub fn read(path: &Path, catalog: &'static Catalog, options: &Options, keys: &KeyLog) -> Result<Pairs, SourceError> {
    /// Enough for the header of any capture, apart from a slice with many names.
    const START: u64 = 1 << 16;
    if path.is_dir() {
        return log_folder::read(path);
    }
    let (mut input, _) =
        unpacked(if path.as_os_str() == "-" { Box::new(io::stdin()) } else { Box::new(File::open(path)?) })?;
    let mut start = Vec::new();
    input.by_ref().take(START).read_to_end(&mut start)?;
    let refusal = CaptureReader::new(start.as_slice()).err();
    let input = Cursor::new(start).chain(input);
    match refusal {
        Some(CaptureError::Empty | CaptureError::NotACapture(_) | CaptureError::UnknownFormat) => {
            return described(input);
        }
        None | Some(CaptureError::Truncated { .. }) => {}
        Some(error) => return Err(SourceError::Capture(error)),
    }
    let mut captures = Captures::new();
    captures.add_stream("capture", input, Reread::No)?;
    let settings = Settings { catalog, options: options.clone(), keys: keys.clone() };
    let known = stored(&captures);
    let mut reader = NameReader::new(captures, settings, &known);
    let names = reader.read(u64::MAX, &|_| false);
    let pairs = pairs(&names, reader.time());
    if pairs.is_empty() { Err(SourceError::NoNamesInCapture) } else { Ok(pairs) }
}

/// What a hint has in place of a broker's address.
pub const ANY_BROKER: &str = "kafka://HOST:PORT";
/// Why an id may stay without a name although a broker has answered.
pub const WHY_UNNAMED: &str =
    "the user may lack the permission to describe a topic, or it was deleted, created later or is in another cluster";

/// Whether a source is a broker instead of a path.
pub fn is_broker_url(source: &str) -> bool {
    source.split_once("://").is_some_and(|(scheme, _)| scheme.eq_ignore_ascii_case("kafka"))
}

/// The source to suggest for missing names. It has nothing from the capture but an IP address and a port.
pub fn suggested_url(names: &TopicNames) -> String {
    let is_host =
        |broker: &SocketAddr| broker.port() != 0 && !broker.ip().is_unspecified() && !broker.ip().is_multicast();
    let broker = names.broker_to_ask().map(|broker| SocketAddr::new(broker.ip().to_canonical(), broker.port()));
    broker.filter(is_host).map_or_else(|| ANY_BROKER.to_owned(), |broker| format!("kafka://{broker}"))
}

/// The names that are stored in captures, those that were given, and those that will be.
pub fn known(captures: &Captures, given: &Pairs, late: &LateNames) -> TopicNames {
    let mut names = stored(captures).receiving(late);
    give(&mut names, given);
    names
}

/// All known names. Of topics with the same name, the one that had it at `time` comes first.
pub fn pairs(names: &TopicNames, time: Time) -> Pairs {
    let mut topics: Vec<_> = names.changed_since(0).into_iter().filter_map(|id| Some((id, names.known(id)?))).collect();
    topics.sort_by_cached_key(|(id, topic)| {
        (topic.generation != names.generation(topic.name.as_bytes(), time), topic.name.clone(), *id)
    });
    topics.dedup();
    topics.into_iter().map(|(id, topic)| (id, topic.name)).collect()
}

/// Adds given names. Returns the pairs whose ids already have other names, which stay.
pub fn give<'a>(names: &mut TopicNames, pairs: &'a [(TopicId, Arc<str>)]) -> Vec<&'a (TopicId, Arc<str>)> {
    for (id, name) in pairs {
        names.learn(*id, name.as_bytes(), Evidence::Given);
    }
    pairs.iter().filter(|(id, name)| names.known(*id).is_some_and(|topic| topic.name != *name)).collect()
}
