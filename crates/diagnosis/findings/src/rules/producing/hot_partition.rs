//! `hot-partition`: one partition gets at least `percent` of the records of its topic.
//!
//! The topic must have got `records` records, and have [`MIN_PARTITIONS`] partitions whose leaders are in the capture.
//! If a leader has changed, the capture must have the writes to all brokers of the topic. Otherwise its partitions were
//! seen for different periods. A record counts once, however often it is sent, and not if it was refused in the end.

use std::net::SocketAddr;

use kafkascope_models::model::{EventKind, Fate, Fates, Mishaps, Partition};
use kafkascope_models::observation::{Place, Symbol};
use kafkascope_models::scene::Written;
use kafkascope_protocol::dissect::ClusterKey;

use crate::prelude::*;

/// With two partitions, an even share is already half of the records.
const MIN_PARTITIONS: u64 = 3;
/// A change of the leader takes two brokers, even if the capture names only one.
const MIN_BROKERS_OF_MOVED_TOPIC: usize = 2;

figures! {
    #[fills("Summary")]
    struct HotPartition { percent: u64, records: u64, total: u64, number: i64, partitions: u64 }
}

/// What the capture has of a topic.
#[derive(Default)]
struct CapturedTopic {
    sent: Fates,
    /// The partitions whose leaders got any Produce request in the capture.
    partitions: u64,
}

/// A broker can have several addresses, so it goes by its id if that is known.
#[derive(PartialEq, Eq, Hash)]
enum Broker {
    Id(i64),
    Address(SocketAddr),
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let topics = captured_topics(cx);
    let partly_seen = partly_seen_topics(cx);
    let min_records = cx.threshold("records");
    let min_percent = cx.threshold("percent");
    for (&place, written) in cx.partitions.written.rows() {
        let (name, number) = place;
        let Some(topic) = topics.get(&name) else { continue };
        let total = not_refused(topic.sent);
        if total < min_records || topic.partitions < MIN_PARTITIONS || partly_seen.contains(&name) {
            continue;
        }
        let sent = sent_to(cx, place);
        let records = not_refused(sent);
        // A partition isn't hot just because the others refuse their records.
        let sent_elsewhere = topic.sent.total() - sent.total();
        if records.saturating_mul(100) >= (records + sent_elsewhere).saturating_mul(min_percent) {
            let percent = records.saturating_mul(100) / total.max(1);
            let figures = HotPartition { percent, records, total, number, partitions: topic.partitions };
            cases.add(Subject::ALL.place(place), written, figures).filter("api=Produce type=request");
        }
    }
}

/// The distinct records that all producers have sent to a partition.
fn sent_to(cx: &Context<'_>, place: Place) -> Fates {
    let mut sent = Fates::default();
    if let Some(account) = cx.description.partitions.get(&place) {
        for writer in &account.writers {
            sent.absorb(&writer.fates);
        }
    }
    sent
}

fn not_refused(sent: Fates) -> u64 {
    sent.total() - sent.get(Fate::Refused)
}

fn captured_topics(cx: &Context<'_>) -> HashMap<Symbol, CapturedTopic> {
    let mut topics = HashMap::<Symbol, CapturedTopic>::default();
    let mut captured_leaders = HashSet::<(ClusterKey, i64)>::default();
    for (&place, _) in cx.partitions.written.rows() {
        let (topic, _) = place;
        topics.entry(topic).or_default().sent.absorb(&sent_to(cx, place));
        if let Some(leadership) = cx.nodes.leadership(place)
            && let Some(leader) = leadership.last_leader()
        {
            captured_leaders.insert((cx.names.cluster(topic), leader));
        }
    }
    for ((topic, _), leadership) in cx.nodes.leaderships() {
        if let Some(leader) = leadership.last_leader()
            && captured_leaders.contains(&(cx.names.cluster(topic), leader))
        {
            topics.entry(topic).or_default().partitions += 1;
        }
    }
    topics
}

/// The topics in which a leader has changed, and which have more brokers than got writes in the capture.
fn partly_seen_topics(cx: &Context<'_>) -> HashSet<Symbol> {
    let mut moved = topics_with_new_leaders(cx);
    let replicas = brokers_of_topics(cx, &moved);
    let written_to = brokers_with_writes(cx);
    moved.retain(|topic| {
        let needed = replicas.get(topic).map_or(0, HashSet::len).max(MIN_BROKERS_OF_MOVED_TOPIC);
        let captured = written_to.get(&cx.names.cluster(*topic)).map_or(0, HashSet::len);
        captured < needed
    });
    moved
}

fn topics_with_new_leaders(cx: &Context<'_>) -> HashSet<Symbol> {
    let elections = cx.timeline.events().iter().filter(|event| matches!(event.kind, EventKind::Leader { .. }));
    let mut topics: HashSet<Symbol> = elections.filter_map(|election| election.subject.topic).collect();
    for (&place, account) in &cx.description.partitions {
        let (topic, _) = place;
        let is_redirected = account.writers.iter().filter_map(Written::mishaps).any(Mishaps::is_redirected);
        if is_redirected || cx.partitions.get(place).is_some_and(Partition::has_moved) {
            topics.insert(topic);
        }
    }
    topics
}

/// The ids of the brokers that have replicas of each of these topics.
fn brokers_of_topics(cx: &Context<'_>, topics: &HashSet<Symbol>) -> HashMap<Symbol, HashSet<i64>> {
    let mut by_topic = HashMap::<Symbol, HashSet<i64>>::default();
    for ((topic, _), leadership) in cx.nodes.leaderships() {
        if topics.contains(&topic) {
            let brokers = by_topic.entry(topic).or_default();
            brokers.extend(leadership.replicas().iter().copied().map(i64::from));
            brokers.extend(leadership.last_leader());
        }
    }
    by_topic
}

fn brokers_with_writes(cx: &Context<'_>) -> HashMap<ClusterKey, HashSet<Broker>> {
    let mut by_cluster = HashMap::<ClusterKey, HashSet<Broker>>::default();
    for connection in cx.connectivity.connections() {
        if connection.produced.is_some()
            && let Some(cluster) = cx.cluster_at(connection.broker)
        {
            let broker = cx.nodes.id_at(connection.broker).map_or(Broker::Address(connection.broker), Broker::Id);
            by_cluster.entry(cluster).or_default().insert(broker);
        }
    }
    by_cluster
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use kafkascope_protocol::encode::Record;
    use kafkascope_protocol::protocol::ApiKey;
    use kafkascope_query::codes::{MESSAGE_TOO_LARGE, REQUEST_TIMED_OUT};

    use crate::tests::{Link, Scenario, int, summaries, text, write_batch};

    const SHOP: Link = Link("shop", 1, 1);

    /// Names the leaders of the three partitions of `orders`. The broker that answers is the first of them.
    fn metadata(scenario: &mut Scenario, link: Link, cluster: &str, leaders: [i64; 3]) {
        let Link(_, _, host) = link;
        let response = [
            ("clusterId", text(cluster)),
            ("brokers[0].nodeId", int(leaders[0])),
            ("brokers[0].host", text(&format!("10.0.0.{host}"))),
            ("brokers[0].port", int(9092)),
            ("topics[0].name", text("orders")),
            ("topics[0].partitions[0].leaderId", int(leaders[0])),
            ("topics[0].partitions[1].partitionIndex", int(1)),
            ("topics[0].partitions[1].leaderId", int(leaders[1])),
            ("topics[0].partitions[2].partitionIndex", int(2)),
            ("topics[0].partitions[2].leaderId", int(leaders[2])),
        ];
        scenario.exchange(link, ApiKey::METADATA, 4, &[], &response);
    }

    fn write(scenario: &mut Scenario, link: Link, partition: i64, values: Range<i64>, error: i64) {
        let records = values.map(|value| Record { value: Some(value.to_be_bytes().into()), ..Record::default() });
        write_batch(scenario, link, ("orders", partition), records.collect(), error);
    }

    /// Sends 1000 records to partition 1, and then a batch to partition 0, once for each of the error codes.
    fn findings(records: i64, errors: &[i64]) -> Vec<String> {
        let mut scenario = Scenario::new();
        metadata(&mut scenario, SHOP, "a", [1, 1, 1]);
        write(&mut scenario, SHOP, 1, 0..1000, 0);
        for error in errors {
            write(&mut scenario, SHOP, 0, 1000..1000 + records, *error);
        }
        summaries(&scenario.findings(), "hot-partition")
    }

    #[test]
    fn a_retried_record_counts_once() {
        let errors = [REQUEST_TIMED_OUT, REQUEST_TIMED_OUT, 0];
        assert_eq!(findings(1000, &errors), [""; 0]);
        let expected = "partition 0 got 75 % of the captured records for orders. It got 3000 of the 4000 records for \
                        the 3 partitions whose leaders are in the capture.";
        assert_eq!(findings(3000, &errors), [expected]);
    }

    #[test]
    fn refused_records_make_no_partition_hot() {
        assert_eq!(findings(3000, &[MESSAGE_TOO_LARGE]), [""; 0]);
        let expected = "partition 1 got 100 % of the captured records for orders. It got 1000 of the 1000 records for \
                        the 3 partitions whose leaders are in the capture.";
        assert_eq!(findings(10, &[MESSAGE_TOO_LARGE]), [expected]);
    }

    #[test]
    fn a_broker_of_another_cluster_is_no_captured_leader() {
        for (leaders, expected) in [([1, 1, 1], 1), ([1, 2, 2], 0)] {
            let mirror = Link("mirror", 2, 2);
            let mut scenario = Scenario::new();
            metadata(&mut scenario, SHOP, "a", leaders);
            metadata(&mut scenario, mirror, "b", [2, 2, 2]);
            write(&mut scenario, SHOP, 0, 0..1000, 0);
            write(&mut scenario, mirror, 0, 0..1, 0);
            assert_eq!(summaries(&scenario.findings(), "hot-partition").len(), expected, "{leaders:?}");
        }
    }
}
