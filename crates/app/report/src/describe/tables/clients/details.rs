//! The nested parts of a client's JSON object.

use kafkascope_findings::is_default;
use kafkascope_models::model::{Age, Fate, Times};
use kafkascope_models::scene::{Profile, Role};
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes;
use serde_json::{Value, json};

use crate::describe::facts::Facts;
use crate::describe::values::{age_in_milliseconds, milliseconds};
use crate::settings;

pub(super) fn settings(facts: &Facts<'_>, client: &Profile<'_>) -> Value {
    let value = |value| settings::json(value, facts.names);
    let by_name = client.settings.iter().map(|setting| {
        let object = json!({
            "value": value(&setting.value),
            "basis": if setting.is_estimate() { "estimate" } else { "wire" },
            "other_values": setting.others.iter().map(value).collect::<Value>(),
            "is_default": is_default(client, setting, facts.names),
            "message": setting.message,
        });
        (setting.name, object)
    });
    by_name.collect()
}

pub(super) fn requests(facts: &Facts<'_>, client: &Profile<'_>) -> Value {
    let by_api = client.activity.calls.iter().map(|calls| {
        let object = json!({
            "count": calls.requests,
            "version": calls.version,
            "bytes": calls.bytes,
            "failed": calls.failed_requests(),
        });
        (codes::api(facts.scene.catalog, calls.api), object)
    });
    by_api.collect()
}

pub(super) fn differences(client: &Profile<'_>) -> Value {
    let all = client.differences.iter();
    all.map(|difference| json!({ "what": difference.what, "own": difference.own, "usual": difference.usual })).collect()
}

pub(super) fn producer(client: &Profile<'_>) -> Option<Value> {
    let producer = client.producer.as_ref()?;
    let queue_times = producer.time.has_queue_times.then_some(&producer.pace.ages.batches);
    Some(json!({
        "records": client.sent.total(),
        "acknowledged": client.sent.get(Fate::Acknowledged),
        "failed": client.sent.get(Fate::Refused),
        "unconfirmed": client.sent.unconfirmed(),
        "queue_ms_p50": milliseconds(queue_times.and_then(Times::median).map(Age::wait)),
        "queue_ms_max": milliseconds(queue_times.and_then(|times| times.max).map(Age::wait)),
        "transactions": producer.pace.commits.requests.count,
        "bytes": client.sent_bytes,
        "time_percent": time_percent(producer),
        "round_trip_ms": milliseconds(producer.time.handshake_round_trip),
        "limit": producer.explain_limit(client),
    }))
}

pub(super) fn consumer(client: &Profile<'_>) -> Option<Value> {
    let consumer = client.consumer.as_ref()?;
    // Share consumers have none of these counts. They acknowledge records in their fetches.
    let has_counts = client.fetched.is_some();
    Some(json!({
        "records": client.fetched,
        "fetched_again": has_counts.then(|| client.again.total()),
        "commits": has_counts.then_some(consumer.pace.commits.requests.count),
        "end_to_end_ms_p50": age_in_milliseconds(consumer.pace.ages.fetched.median()),
        "end_to_end_ms_max": age_in_milliseconds(consumer.pace.ages.fetched.max()),
        "bytes": consumer.pace.data.bytes,
        "time_percent": time_percent(consumer),
        "round_trip_ms": milliseconds(consumer.time.handshake_round_trip),
        "limit": consumer.explain_limit(client),
        "refused_commits": has_counts.then(|| client.refusals(ApiKey::OFFSET_COMMIT)),
    }))
}

/// How a client has spent its time, with one decimal. `None` if the capture only has a part of its requests.
fn time_percent(role: &Role<'_>) -> Option<Value> {
    if role.time.is_partial {
        return None;
    }
    let shares = role.time.shares(1000).into_iter();
    Some(shares.map(|(state, per_mille)| (state.key(), f64::from(per_mille as i32) / 10.0)).collect())
}
