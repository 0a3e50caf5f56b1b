use std::net::Ipv4Addr;

use kafkascope_protocol::dissect::uuid_text;
use kafkascope_protocol::encode::{self, Header, from_json};
use kafkascope_testing::catalog;
use serde_json::{Value as Json, json};

use super::*;

#[test]
fn responses_that_differ_only_in_correlation_id_are_learned_once() {
    let plan = catalog().plan("MetadataResponse", 12).unwrap();
    let layout = &MessageLayout::new(catalog(), plan, Side::Response);
    let mut learner = TopicLearner::default();
    let mut is_new = |broker: u8, correlation: u8, body: &[u8]| {
        // Size, correlation id, body.
        let frame = &[&[0, 0, 0, 9, 0, 0, 0, correlation], body].concat();
        let broker = (Ipv4Addr::new(10, 0, 0, broker), 9092).into();
        let lesson =
            Lesson { layout, frame, time: Time::default(), connection: ConnectionId(1), broker, may_be_log: false };
        learner.is_new(plan, &TopicNames::default(), &lesson)
    };
    assert!(is_new(1, 1, b"orders"));
    assert!(!is_new(1, 2, b"orders"));
    assert!(is_new(1, 3, b"parcel"));
    assert!(!is_new(1, 4, b"parcel"));
    // Which brokers have listed an id tells its age.
    assert!(is_new(2, 4, b"parcel"));
}

const X: TopicRef<'_> = TopicRef::Id([1; 16]);
const Y: TopicRef<'_> = TopicRef::Id([2; 16]);
const A: TopicRef<'_> = TopicRef::Name(b"a");
const B: TopicRef<'_> = TopicRef::Name(b"b");

/// The traffic of brokers.
struct Traffic {
    catalog: &'static Catalog,
    learner: TopicLearner<'static>,
    names: TopicNames,
    broker: u8,
    batch: Json,
}

impl Traffic {
    fn new() -> Self {
        let batch = json!({ "baseTimestamp": 1_800_000_000_000_i64, "records": [{ "value": "x" }] });
        Self { catalog: catalog(), learner: TopicLearner::default(), names: TopicNames::default(), broker: 1, batch }
    }

    fn send(&mut self, (key, side, version): (ApiKey, Side, i16), body: &Json) -> &mut Self {
        let Self { catalog, learner, names, .. } = self;
        let plan = catalog.api_plan(key, side, version).unwrap();
        let body = from_json(catalog.schema_for(&plan.name, version).unwrap(), plan, body).unwrap();
        let frame = &encode::frame(catalog, key, side, version, &Header::default(), &body).unwrap();
        let (layout, broker) =
            (&MessageLayout::new(catalog, plan, side), (Ipv4Addr::new(10, 0, 0, self.broker), 9092).into());
        let lesson =
            Lesson { layout, frame, time: Time::default(), connection: ConnectionId(1), broker, may_be_log: false };
        learner.learn(names, catalog, &mut Picker::default(), &lesson);
        self
    }

    fn produce(&mut self, topic: TopicRef<'_>) -> &mut Self {
        let (mut data, version) = identified(topic, "name");
        data["partitionData"] = json!([{ "records": [self.batch] }]);
        self.send((ApiKey::PRODUCE, Side::Request, version), &json!({ "topicData": [data] }))
    }

    /// The response to the last Produce request.
    fn accept(&mut self, topic: TopicRef<'_>, offset: i64) -> &mut Self {
        let (mut response, version) = identified(topic, "name");
        response["partitionResponses"] = json!([{ "baseOffset": offset }]);
        self.send((ApiKey::PRODUCE, Side::Response, version), &json!({ "responses": [response] }))
    }

    fn fetch(&mut self, topics: &[TopicRef<'_>], offset: i64) -> &mut Self {
        let mut batch = self.batch.clone();
        batch["baseOffset"] = offset.into();
        let response = |topic: &TopicRef<'_>| {
            let (mut response, _) = identified(*topic, "topic");
            response["partitions"] = json!([{ "records": [batch] }]);
            response
        };
        let body = json!({ "responses": topics.iter().map(response).collect::<Vec<_>>() });
        self.send((ApiKey::FETCH, Side::Response, identified(topics[0], "topic").1), &body)
    }

    /// The names of X and Y.
    fn names(&self) -> String {
        [1, 2].map(|id| self.names.name([id; 16]).unwrap_or_else(|| "?".into())).join(" ")
    }
}

/// A struct that identifies a topic, and a version of Produce and Fetch that does it this way.
fn identified(topic: TopicRef<'_>, name_key: &str) -> (Json, i16) {
    match topic {
        TopicRef::Name(name) => (json!({ name_key: str::from_utf8(name).unwrap() }), 12),
        TopicRef::Id(id) => (json!({ "topicId": uuid_text(id) }), 13),
    }
}

#[test]
fn the_same_batch_under_a_name_and_an_id_is_proof() {
    assert_eq!(Traffic::new().produce(A).fetch(&[X], 5).accept(A, 5).names(), "a ?");
    assert_eq!(Traffic::new().produce(X).accept(X, -1).produce(X).accept(X, 5).fetch(&[A], 5).names(), "a ?");
    assert_eq!(Traffic::new().fetch(&[X], 5).fetch(&[A], 5).names(), "a ?");
}

#[test]
fn equal_batches_in_different_topics_are_no_proof() {
    // A producer writes each record to two topics.
    assert_eq!(Traffic::new().produce(A).accept(A, 5).produce(B).fetch(&[X], 5).fetch(&[Y], 5).names(), "? ?");
    assert_eq!(Traffic::new().produce(X).accept(X, 5).produce(Y).fetch(&[B], 5).names(), "? ?");
    assert_eq!(Traffic::new().produce(X).accept(X, 5).produce(B).fetch(&[B], 5).names(), "? ?");
    assert_eq!(Traffic::new().fetch(&[A], 5).fetch(&[Y, X], 5).names(), "? ?");
    assert_eq!(Traffic::new().fetch(&[A], 5).fetch(&[Y], 6).names(), "? ?");
    // A copy of the batch is read, or it was refused.
    assert_eq!(Traffic::new().produce(A).accept(A, 5).fetch(&[Y], 900).names(), "? ?");
    assert_eq!(Traffic::new().produce(A).accept(A, -1).fetch(&[Y], 5).names(), "? ?");
    // A mirror writes what it has read.
    assert_eq!(Traffic::new().fetch(&[X], 5).produce(B).accept(B, 5).fetch(&[B], 5).names(), "? ?");
    let mut traffic = Traffic::new();
    traffic.fetch(&[X], 5).broker = 2;
    assert_eq!(traffic.fetch(&[B], 5).names(), "? ?");
}

#[test]
fn markers_of_transactions_are_no_proof() {
    let mut traffic = Traffic::new();
    traffic.batch["attributes"] = 0x30.into();
    assert_eq!(traffic.fetch(&[A], 5).fetch(&[Y], 5).names(), "? ?");
}

/// Traffic whose batch is a commit of the group `g` for the topic `b`, which has the id Y.
fn with_commit() -> Traffic {
    let mut traffic = Traffic::new();
    let key = "\0\x01\0\x01g\0\x01b\0\0\0\0";
    // Version 4: offset, leader epoch, empty metadata, time, and the tag of the id.
    let value = ["\0\x04", &"\0".repeat(12), "\x01", &"\0".repeat(8), "\x01\0\x10", &"\x02".repeat(16)].concat();
    traffic.batch["records"] = json!([{ "key": key, "value": value }]);
    traffic.names.note_use([1; 16], ([10, 0, 0, 1], 9092).into());
    traffic
}

#[test]
fn committed_offsets_name_their_topics() {
    assert_eq!(with_commit().fetch(&[TopicRef::Name(b"__consumer_offsets")], 0).names(), "? b");
    assert_eq!(with_commit().fetch(&[A], 0).names(), "? ?");
}

#[test]
fn the_topic_of_offsets_is_that_which_has_a_pending_commit() {
    let [request, response] = [Side::Request, Side::Response].map(|side| (ApiKey::OFFSET_COMMIT, side, 9));
    let group = |name| json!({ "groupId": name });
    assert_eq!(with_commit().send(request, &group("g")).fetch(&[X], 0).names(), "__consumer_offsets b");
    let mut with_foreign_names = with_commit();
    with_foreign_names.names.learn([9; 16], b"__consumer_offsets", Evidence::Given);
    assert_eq!(with_foreign_names.send(request, &group("g")).fetch(&[X], 0).names(), "__consumer_offsets b");
    // These could be copies.
    assert_eq!(with_commit().send(request, &group("g")).send(response, &json!({})).fetch(&[X], 0).names(), "? ?");
    assert_eq!(with_commit().send(request, &group("h")).fetch(&[X], 0).names(), "? ?");
}
