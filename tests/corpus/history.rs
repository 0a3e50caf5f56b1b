//! A reader that takes its names from the one that looked ahead knows the same at each message as one that learns them. One
//! that leaves brokers to a pass of their own gets those that the other one knows in the end.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::LazyLock;

use kafkascope_protocol::dissect::{BrokerIdentity, Topic, TopicNames};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::project_path;
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::{Message, MessageReader, MessageSink, Options};
use kafkascope_traffic::reading::{PacketSink, Reading, Step};
use kafkascope_traffic::stream::KeyLog;
use kafkascope_traffic::topic_sources::looking_ahead;
use libtest_mimic::Trial;

static CATALOG: LazyLock<Catalog> = LazyLock::new(Catalog::builtin);

/// The names that each message comes with.
#[derive(Default)]
struct Names {
    known: Vec<(u64, Vec<Option<Topic>>)>,
    /// Their table has had changes that only later messages make.
    was_ahead: bool,
    brokers: BTreeMap<SocketAddr, BrokerIdentity>,
}

/// A change that names no topic, such as the proof of a broker, has the null id.
fn known(names: &TopicNames) -> Vec<Option<Topic>> {
    names.changed_since(0).into_iter().filter(|id| *id != [0; 16]).map(|id| names.known(id)).collect()
}

impl MessageSink<'_> for Names {
    fn message(&mut self, message: &Message<'_, '_>) {
        self.known.push((message.index, known(message.topics)));
        self.brokers.entry(message.broker).or_default();
        let (mut next, version) = (message.topics.clone(), message.topics.version());
        next.advance_to(version + 1);
        self.was_ahead |= !next.changed_since(version).is_empty();
    }
}

impl PacketSink<'_> for Names {}

fn read(path: &Path, is_read_ahead: bool) -> Names {
    let captures = Captures::open([path], Reread::No).unwrap();
    let mut messages = MessageReader::new(&CATALOG, Options::default(), Names::default());
    if is_read_ahead {
        let names = looking_ahead(
            &TopicNames::default(),
            &captures,
            &CATALOG,
            &Options::default(),
            &KeyLog::default(),
            u64::MAX,
        );
        assert_eq!(names.topic([0xab; 16]), None);
        messages.use_topics(&names);
    }
    let mut reading = Reading::new(captures, messages);
    while !matches!(reading.step(), Step::End) {}
    let last = known(reading.messages.topics());
    let mut names = std::mem::take(reading.messages.sink());
    names.known.push((u64::MAX, last));
    for (address, broker) in &mut names.brokers {
        *broker = reading.messages.topics().broker(*address);
    }
    names
}

/// Returns whether the reader had names in its table before their messages.
pub(crate) fn check(path: &Path) -> bool {
    let (learned, taken) = (read(path, false), read(path, true));
    assert!(learned.known == taken.known, "the names differ after looking ahead");
    assert_eq!(learned.brokers, taken.brokers);
    taken.was_ahead && !learned.was_ahead
}

pub(crate) fn test() -> Trial {
    crate::trial("names that come late are only learned once".into(), || {
        assert!(check(&project_path("captures/topic-ids.pcap.gz")));
        for name in ["topics/recreated", "clusters/two", "clusters/mirror-middle", "clusters/relay-middle"] {
            check(&project_path(&format!("tests/data/{name}.pcap.gz")));
        }
    })
}
