//! The messages of a history. Each cluster has two brokers: one leads all partitions, and the other one lags.

use serde_json::{Value, json};

use super::history::{Action, Batch, CLUSTERS, Event, History, Key, Topic};
use crate::piped;

/// Each has one connection to each cluster.
#[derive(Debug, Clone, Copy)]
enum Client {
    Admin,
    AtLaggingBroker,
    WriterById,
    WriterByName,
    ReaderById,
    ReaderByName,
}

const LEADER: usize = 1;
const LAGGING_BROKER: usize = 2;
const PORT: u16 = 9092;

/// Returns a pcapng file.
pub(super) fn capture(history: &History) -> Vec<u8> {
    let mut traffic = Traffic::default();
    for cluster in 0..history.clusters {
        traffic.metadata(cluster, Client::Admin, &[]);
    }
    for event in &history.events {
        traffic.add(event, &history.topics[event.topic]);
    }
    piped(&["encode", "--format", "pcapng"], traffic.lines.join("\n"))
}

/// The value of a record, which no other record has.
pub(super) fn value(topic: usize, offset: u64) -> String {
    format!("topic-{topic}-offset-{offset}")
}

#[derive(Default)]
struct Traffic {
    /// The input of `encode`.
    lines: Vec<String>,
}

impl Traffic {
    fn add(&mut self, event: &Event, topic: &Topic) {
        let Topic { cluster, name, partitions, .. } = *topic;
        match &event.action {
            // The responses of these versions have no ids.
            Action::Create => {
                let request =
                    json!({ "topics": [{ "name": name, "numPartitions": partitions, "replicationFactor": 1 }] });
                let response = json!({ "topics": [{ "name": name }] });
                self.exchange(cluster, Client::Admin, ("CreateTopics", 4), [request, response]);
            }
            Action::Delete => {
                let bodies = [json!({ "topicNames": [name] }), json!({ "responses": [{ "name": name }] })];
                self.exchange(cluster, Client::Admin, ("DeleteTopics", 5), bodies);
            }
            Action::Metadata => self.metadata(cluster, Client::Admin, &[described(name, &topic.id, partitions)]),
            Action::LaggingMetadata { old_id, .. } => {
                self.metadata(cluster, Client::AtLaggingBroker, &[described(name, old_id, partitions + 1)]);
            }
            Action::Produce { key, batch } => self.produce(event.topic, topic, *key, batch),
            Action::Fetch { key, batches } => self.fetch(event.topic, topic, *key, batches),
        }
    }

    fn metadata(&mut self, cluster: usize, client: Client, topics: &[Value]) {
        let asked: Vec<Value> = topics.iter().map(|topic| json!({ "name": topic["name"] })).collect();
        let brokers =
            [LEADER, LAGGING_BROKER].map(|id| json!({ "nodeId": id, "host": host(cluster, id), "port": PORT }));
        let request = json!({ "topics": asked, "allowAutoTopicCreation": false });
        let response = json!({ "clusterId": CLUSTERS[cluster], "brokers": brokers, "topics": topics });
        self.exchange(cluster, client, ("Metadata", 12), [request, response]);
    }

    fn produce(&mut self, number: usize, topic: &Topic, key: Key, batch: &Batch) {
        let (client, version, field, reference) = match key {
            Key::Id => (Client::WriterById, 13, "topicId", topic.id.as_str()),
            Key::Name => (Client::WriterByName, 9, "name", topic.name),
        };
        let written = json!([{ field: reference, "partitionData": [{ "records": [records(number, batch, 0)] }] }]);
        let acknowledged = json!([{ field: reference, "partitionResponses": [{ "baseOffset": batch.start }] }]);
        let bodies = [json!({ "acks": -1, "topicData": written }), json!({ "responses": acknowledged })];
        self.exchange(topic.cluster, client, ("Produce", version), bodies);
    }

    /// Fetches from the start to the end of the log.
    fn fetch(&mut self, number: usize, topic: &Topic, key: Key, batches: &[Batch]) {
        let (client, version, field, reference) = match key {
            Key::Id => (Client::ReaderById, 16, "topicId", topic.id.as_str()),
            Key::Name => (Client::ReaderByName, 12, "topic", topic.name),
        };
        let end = batches.last().unwrap().end;
        let batches: Vec<Value> = batches.iter().map(|batch| records(number, batch, batch.start)).collect();
        let asked = json!([{ field: reference, "partitions": [{ "fetchOffset": 0, "partitionMaxBytes": 1 << 20 }] }]);
        let partition =
            json!({ "highWatermark": end, "lastStableOffset": end, "logStartOffset": 0, "records": batches });
        let response = json!({ "responses": [{ field: reference, "partitions": [partition] }] });
        self.exchange(topic.cluster, client, ("Fetch", version), [json!({ "topics": asked }), response]);
    }

    fn exchange(&mut self, cluster: usize, client: Client, (api, version): (&str, i16), bodies: [Value; 2]) {
        let connection = 10 * cluster + client as usize + 1;
        let broker = if matches!(client, Client::AtLaggingBroker) { LAGGING_BROKER } else { LEADER };
        let correlation = self.lines.len();
        let headers = [
            json!({ "correlationId": correlation, "clientId": format!("{client:?}") }),
            json!({ "correlationId": correlation }),
        ];
        for ((side, header), body) in ["request", "response"].into_iter().zip(headers).zip(bodies) {
            let message = json!({
                "connection": connection,
                "client": format!("{}:{}", host(cluster, 100), 50_000 + connection),
                "broker": format!("{}:{PORT}", host(cluster, broker)),
                "api": api,
                "apiVersion": version,
                "type": side,
                "header": header,
                "body": body,
            });
            self.lines.push(message.to_string());
        }
    }
}

fn host(cluster: usize, number: usize) -> String {
    format!("10.0.{cluster}.{number}")
}

/// A topic in a Metadata response.
fn described(name: &str, id: &str, partitions: usize) -> Value {
    let partition =
        |index| json!({ "partitionIndex": index, "leaderId": LEADER, "replicaNodes": [LEADER], "isrNodes": [LEADER] });
    json!({ "name": name, "topicId": id, "partitions": (0..partitions).map(partition).collect::<Vec<_>>() })
}

/// A record batch. A producer's has the base offset 0.
fn records(topic: usize, batch: &Batch, base_offset: u64) -> Value {
    let record = |offset| json!({ "offset": base_offset + offset - batch.start, "value": value(topic, offset) });
    json!({ "baseOffset": base_offset, "records": batch.clone().map(record).collect::<Vec<_>>() })
}
