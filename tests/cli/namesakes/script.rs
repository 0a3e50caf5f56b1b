//! Traffic for partition 0 of the topic `orders`, which the group `billing` reads.

use std::ops::Range;
use std::process::Output;

use serde_json::{Value, json};

use crate::{kafkascope, piped, words};

pub(super) const OLD_ID: &str = "b2xkLXRvcGljLWlkLTAwMQ";
pub(super) const NEW_ID: &str = "bmV3LXRvcGljLWlkLTAwMg";
pub(super) const LEADER: u8 = 1;
pub(super) const LAGGING_BROKER: u8 = 2;

#[derive(Default)]
pub(super) struct Script {
    /// The input of `encode`.
    messages: Vec<String>,
    milliseconds: u64,
}

/// An API, and the connection on which it is used.
#[derive(Clone, Copy)]
struct Call {
    api: &'static str,
    version: i16,
    client: &'static str,
    connection: u8,
    broker: u8,
}

const ADMIN: Call = Call { api: "Metadata", version: 12, client: "admin", connection: 1, broker: LEADER };
const PRODUCE: Call = Call { api: "Produce", version: 9, client: "writer", connection: 3, broker: LEADER };
const FETCH: Call = Call { api: "Fetch", version: 12, client: "reader", connection: 4, broker: LEADER };
const COMMIT: Call = Call { api: "OffsetCommit", version: 8, connection: 5, ..FETCH };

impl Script {
    pub(super) fn wait(&mut self, milliseconds: u64) {
        self.milliseconds += milliseconds;
    }

    pub(super) fn create(&mut self) {
        let request = json!({ "topics": [{ "name": "orders", "numPartitions": 1, "replicationFactor": 1 }] });
        let call = Call { api: "CreateTopics", version: 4, ..ADMIN };
        self.exchange(call, &request, &json!({ "topics": [{ "name": "orders" }] }));
    }

    pub(super) fn delete(&mut self) {
        let call = Call { api: "DeleteTopics", version: 5, ..ADMIN };
        self.exchange(call, &json!({ "topicNames": ["orders"] }), &json!({ "responses": [{ "name": "orders" }] }));
    }

    pub(super) fn metadata(&mut self, broker: u8, id: &str, partitions: usize) {
        let partition = |index| json!({ "partitionIndex": index, "leaderId": LEADER, "replicaNodes": [LEADER], "isrNodes": [LEADER] });
        let partitions: Value = (0..partitions).map(partition).collect();
        let brokers =
            [LEADER, LAGGING_BROKER].map(|id| json!({ "nodeId": id, "host": format!("10.0.0.{id}"), "port": 9092 }));
        let topic = json!({ "name": "orders", "topicId": id, "partitions": partitions });
        let response = json!({ "clusterId": "shop", "brokers": brokers, "topics": [topic] });
        self.exchange(
            Call { connection: broker, broker, ..ADMIN },
            &json!({ "topics": [{ "name": "orders" }] }),
            &response,
        );
    }

    /// Sends one record.
    pub(super) fn produce(&mut self, error: i64) {
        self.produce_to(PRODUCE, "name", "orders", error);
    }

    pub(super) fn produce_by_id(&mut self, id: &str) {
        self.produce_to(Call { version: 13, ..PRODUCE }, "topicId", id, 0);
    }

    fn produce_to(&mut self, call: Call, field: &str, topic: &str, error: i64) {
        let batch = json!({ "records": [{ "value": format!("record {}", self.messages.len()) }] });
        let request = json!({ "acks": -1, "topicData": [{ field: topic, "partitionData": [{ "records": [batch] }] }] });
        let response = json!({ "responses": [{ field: topic, "partitionResponses": [{ "errorCode": error }] }] });
        self.exchange(call, &request, &response);
    }

    pub(super) fn fetch(&mut self, offsets: Range<i64>, end: i64) {
        let records: Value = offsets.clone().map(|offset| json!({ "offset": offset, "value": "v" })).collect();
        let batch = json!({ "baseOffset": offsets.start, "records": records });
        let answer = json!({ "highWatermark": end, "lastStableOffset": end, "logStartOffset": 0, "records": [batch] });
        self.fetch_from(offsets.start, &answer);
    }

    pub(super) fn fetch_out_of_range(&mut self, offset: i64) {
        self.fetch_from(offset, &json!({ "errorCode": 1, "highWatermark": -1, "records": [] }));
    }

    fn fetch_from(&mut self, offset: i64, answer: &Value) {
        let partition = json!({ "fetchOffset": offset, "partitionMaxBytes": 1 << 20 });
        let request = json!({ "topics": [{ "topic": "orders", "partitions": [partition] }] });
        self.exchange(FETCH, &request, &json!({ "responses": [{ "topic": "orders", "partitions": [answer] }] }));
    }

    pub(super) fn commit(&mut self, offset: i64, error: i64) {
        self.commit_around(offset, error, |_| {});
    }

    /// `meanwhile` happens between the request and the response.
    pub(super) fn commit_around(&mut self, offset: i64, error: i64, meanwhile: impl FnOnce(&mut Self)) {
        let topics = |partition: Value| json!([{ "name": "orders", "partitions": [partition] }]);
        let correlation = self.messages.len();
        let request = json!({ "groupId": "billing", "topics": topics(json!({ "committedOffset": offset })) });
        self.add(COMMIT, "request", correlation, &request);
        meanwhile(self);
        self.add(COMMIT, "response", correlation, &json!({ "topics": topics(json!({ "errorCode": error })) }));
    }

    /// `meanwhile` happens between the subscription and the assignment.
    pub(super) fn rebalance_around(&mut self, meanwhile: impl FnOnce(&mut Self)) {
        let protocol = json!({ "name": "range", "metadata": { "version": 0, "topics": ["orders"] } });
        let join =
            json!({ "groupId": "billing", "memberId": "m", "protocolType": "consumer", "protocols": [protocol] });
        let joined = json!({ "generationId": 1, "memberId": "m" });
        self.exchange(Call { api: "JoinGroup", version: 9, ..COMMIT }, &join, &joined);
        meanwhile(self);
        let sync = json!({ "groupId": "billing", "generationId": 1, "memberId": "m", "protocolType": "consumer" });
        let assignment = json!({ "version": 0, "assignedPartitions": [{ "topic": "orders", "partitions": [0] }] });
        let assigned = json!({ "protocolType": "consumer", "assignment": assignment });
        self.exchange(Call { api: "SyncGroup", version: 5, ..COMMIT }, &sync, &assigned);
    }

    /// The words that a command prints for the traffic.
    pub(super) fn text(&self, arguments: &[&str]) -> String {
        words(str::from_utf8(&self.run(arguments)).unwrap())
    }

    pub(super) fn json(&self, arguments: &[&str]) -> Value {
        serde_json::from_slice(&self.run(&[arguments, &["--format", "json"]].concat())).unwrap()
    }

    /// Runs a command that reads the traffic from a pipe.
    pub(super) fn output(&self, arguments: &[&str]) -> Output {
        let capture = piped(&["encode", "--format", "pcapng"], self.messages.join("\n"));
        kafkascope(arguments).arg("-").write_stdin(capture).output().unwrap()
    }

    /// The exit code of `check` depends on its findings, so it isn't examined.
    fn run(&self, arguments: &[&str]) -> Vec<u8> {
        let output = self.output(&[arguments, &["-q"]].concat());
        assert!(!output.stdout.is_empty(), "{}", String::from_utf8_lossy(&output.stderr));
        output.stdout
    }

    fn exchange(&mut self, call: Call, request: &Value, response: &Value) {
        let correlation = self.messages.len();
        self.add(call, "request", correlation, request);
        self.add(call, "response", correlation, response);
    }

    fn add(&mut self, call: Call, side: &str, correlation: usize, body: &Value) {
        self.wait(1);
        let mut header = json!({ "correlationId": correlation });
        if side == "request" {
            header["clientId"] = call.client.into();
        }
        let message = json!({
            "time": format!("2026-01-01T00:00:{:02}.{:03}Z", self.milliseconds / 1000, self.milliseconds % 1000),
            "connection": call.connection,
            "client": format!("10.0.0.100:{}", 50_000 + u16::from(call.connection)),
            "broker": format!("10.0.0.{}:9092", call.broker),
            "api": call.api,
            "apiVersion": call.version,
            "type": side,
            "header": header,
            "body": body,
        });
        self.messages.push(message.to_string());
    }
}
