//! Finds the creations and deletions of topics in responses.

use std::collections::VecDeque;

use kafkascope_protocol::dissect::{Member, Span, TopicNames, Value, Visitor, dissect};
use kafkascope_protocol::protocol::{ApiKey, Meaning, Plan, Side};
use kafkascope_protocol::wire;

use super::{CREATE_TOPICS, DELETE_TOPICS, Lesson, TopicRef, contents, partitions};
use crate::conversation::picker::Picker;
use crate::stream::ConnectionId;

/// From this version on, both Produce and Fetch have ids instead of names.
const FIRST_WITH_IDS: i16 = 13;

const NONE: i64 = 0;
const UNKNOWN_TOPIC_OR_PARTITION: i64 = 3;
const LEADER_NOT_AVAILABLE: i64 = 5;

/// Learns from a response, whose ids have been learned before. `creation` is its request, if that is for one.
#[inline]
pub(super) fn learn(
    names: &mut TopicNames,
    key: ApiKey,
    plan: &Plan,
    lesson: &Lesson<'_, '_>,
    creation: Option<Creation>,
) {
    let Lesson { time, broker, .. } = *lesson;
    match key {
        CREATE_TOPICS | DELETE_TOPICS => each_topic(lesson, &mut |name, error| match (key, error) {
            (CREATE_TOPICS, NONE) => names.created(name, time, creation.map(|creation| creation.version)),
            (DELETE_TOPICS, NONE) => names.deleted(name, time),
            _ => {}
        }),
        ApiKey::METADATA if !plan.has_topic_ids() && names.has_deletions() => {
            each_topic(lesson, &mut |name, error| match error {
                NONE => names.listed_without_id(name, true, broker, time),
                // With ZooKeeper, a broker answers the latter while it creates a topic on first use.
                UNKNOWN_TOPIC_OR_PARTITION | LEADER_NOT_AVAILABLE => names.listed_without_id(name, false, broker, time),
                _ => {}
            });
        }
        _ => {}
    }
}

/// A broker that accepts or returns records under the name of a deleted topic has a new one, even if no listing was captured.
pub(super) fn learn_from_records<'p>(
    names: &mut TopicNames,
    picker: &mut Picker<'p>,
    plan: &Plan,
    lesson: &Lesson<'_, 'p>,
) {
    let has_records = matches!(plan.api_key.map(ApiKey), Some(ApiKey::PRODUCE | ApiKey::FETCH));
    if !has_records || plan.version >= FIRST_WITH_IDS {
        return;
    }
    for carried in partitions(picker, lesson) {
        let is_served = carried.base_offset >= 0 || !carried.records.is_empty();
        if is_served && let TopicRef::Name(name) = carried.topic {
            names.listed_without_id(name, true, lesson.broker, lesson.time);
        }
    }
}

/// Reports the name and the error code of each topic in a response.
fn each_topic(lesson: &Lesson<'_, '_>, found: &mut dyn FnMut(&[u8], i64)) {
    let mut topics = TopicResults { frame: lesson.frame, name: None, error: None, found };
    dissect::<dyn Visitor>(lesson.layout, lesson.frame, &mut topics);
}

struct TopicResults<'a> {
    frame: &'a [u8],
    /// What the current topic has had so far. Some APIs have the name first, and others the error code.
    name: Option<&'a [u8]>,
    error: Option<i64>,
    found: &'a mut dyn FnMut(&[u8], i64),
}

impl<'p> Visitor<'p> for TopicResults<'_> {
    fn value(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        let Some(field) = member.field() else { return };
        // As in `MetadataResponse.Topics.ErrorCode`. Partitions have error codes of their own.
        let is_of_topic = field.path.matches('.').count() == 2;
        match (field.meaning, value) {
            (Some(Meaning::Topic), Value::String(name)) if is_of_topic => {
                self.name = Some(contents(self.frame, span, name.map_or(0, <[u8]>::len)));
            }
            (Some(Meaning::ErrorCode), Value::Int(code)) if is_of_topic && field.tag.is_none() => {
                self.error = Some(code);
            }
            _ => return,
        }
        if let Some((name, error)) = self.name.zip(self.error) {
            (self.found)(name, error);
            (self.name, self.error) = (None, None);
        }
    }
}

/// The latest `CreateTopics` requests without a response.
#[derive(Debug, Default)]
pub(super) struct Creations(VecDeque<Creation>);

#[derive(Debug, Clone, Copy)]
pub(super) struct Creation {
    connection: ConnectionId,
    correlation: i32,
    /// The version of the names at the request.
    version: u64,
    /// It only validates. Its response looks like a creation, with ids that no topic gets.
    pub(super) is_dry_run: bool,
}

const MAX_CREATIONS: usize = 64;

impl Creations {
    /// Follows a message of that API. For a response, returns its request.
    pub(super) fn follow(&mut self, names: &TopicNames, lesson: &Lesson<'_, '_>) -> Option<Creation> {
        let connection = lesson.connection;
        if lesson.layout.side == Side::Response {
            let correlation = wire::frame::correlation_id(lesson.frame)?;
            let is_own = |request: &Creation| request.connection == connection && request.correlation == correlation;
            return self.0.remove(self.0.iter().position(is_own)?);
        }
        let (.., correlation) = wire::frame::request_start(lesson.frame)?;
        let mut validate_only = ValidateOnly(false);
        dissect::<dyn Visitor>(lesson.layout, lesson.frame, &mut validate_only);
        if self.0.len() == MAX_CREATIONS {
            self.0.pop_front();
        }
        self.0.push_back(Creation { connection, correlation, version: names.version(), is_dry_run: validate_only.0 });
        None
    }
}

struct ValidateOnly(bool);

impl<'p> Visitor<'p> for ValidateOnly {
    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        self.0 |= value == Value::Bool(true) && member.field().is_some_and(|field| field.key() == "validateOnly");
    }
}
