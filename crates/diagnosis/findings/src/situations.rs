//! Decides whether a case is in the situations that the steps of its advice are for.
//!
//! A rule states the situations of its own page with [`Case::situation`]. Those that any page can name are defined here.

use kafkascope_models::model::{GroupProtocol, Leadership, SettingValue};
use kafkascope_models::observation::Symbol;
use kafkascope_models::scene::Profile;
use kafkascope_protocol::protocol::Side;

use crate::prelude::*;

/// The default of `offsets.topic.replication.factor` and `transaction.state.log.replication.factor`.
const INTERNAL_REPLICAS: usize = 3;

/// Whether something is so. `None` if the capture doesn't show it.
enum Question {
    OfClient(fn(&Profile<'_>) -> Option<bool>),
    OfCase(fn(&Context<'_>, &Case) -> Option<bool>),
}

const COMMON: &[(&str, Question)] = &[
    ("it only produces", Question::OfClient(|client| Some(client.producer.is_some() && client.consumer.is_none()))),
    ("it only consumes", Question::OfClient(|client| Some(client.consumer.is_some() && client.producer.is_none()))),
    ("it is idempotent", Question::OfClient(|client| has(client, "enable.idempotence", &SettingValue::Flag(true)))),
    ("it compresses", Question::OfClient(|client| Some(!has_word(client, "compression.type", "none")?))),
    ("it has no transactions", Question::OfClient(has_no_transactions)),
    (
        "it asked for a producer id",
        Question::OfClient(|client| seen(client.activity.has_called(ApiKey::INIT_PRODUCER_ID))),
    ),
    ("it reads uncommitted", Question::OfClient(|client| has_word(client, "isolation.level", "read_uncommitted"))),
    ("it is a group member", Question::OfClient(|client| seen(client.setting("group.protocol").is_some()))),
    ("it is a static member", Question::OfClient(|client| seen(client.setting("group.instance.id").is_some()))),
    ("a client sent it", Question::OfCase(|_, case| Some(case.side? == Side::Request))),
    ("the group is of plain consumers", Question::OfCase(has_plain_consumers)),
    ("partitions have one replica", Question::OfCase(has_single_replicas)),
    ("there are fewer than three brokers", Question::OfCase(has_few_brokers)),
];

pub(crate) fn is_common(name: &str) -> bool {
    COMMON.iter().any(|(own, _)| *own == name)
}

/// Whether the cases of one finding are in a situation. `None` if the capture doesn't show it, or if they differ.
pub(crate) fn holds<'c>(cx: &Context<'_>, cases: impl Iterator<Item = &'c Case>, name: &str) -> Option<bool> {
    agreed(cases.map(|case| match COMMON.iter().find(|(own, _)| *own == name) {
        Some((_, Question::OfClient(question))) => {
            agreed(advised_clients(case).into_iter().map(|client| question(cx.description.clients.get(&client)?)))
        }
        Some((_, Question::OfCase(question))) => question(cx, case),
        None => case.situations.iter().find(|(own, _)| *own == name).map(|(_, holds)| *holds),
    }))
}

/// The answer that all have in common.
pub(crate) fn agreed(mut answers: impl Iterator<Item = Option<bool>>) -> Option<bool> {
    let first = answers.next()??;
    answers.all(|answer| answer == Some(first)).then_some(first)
}

/// For what a capture can show, but not rule out.
pub(crate) fn seen(is_shown: bool) -> Option<bool> {
    is_shown.then_some(true)
}

/// For what a capture can rule out, but not show.
pub(crate) fn ruled_out(is_excluded: bool) -> Option<bool> {
    is_excluded.then_some(false)
}

fn advised_clients(case: &Case) -> Vec<Instance> {
    if case.also.client.is_some() {
        return Vec::from_iter(case.also.host.map(|host| Instance { id: case.also.client_id(), host }));
    }
    case.tally.peers.iter().map(|(peers, _)| peers.instance).collect()
}

/// Several processes can have one client id, so a setting may have more than one value.
fn has(client: &Profile<'_>, name: &str, value: &SettingValue) -> Option<bool> {
    agreed(client.activity.settings.values(name).map(|own| Some(own == value)))
}

fn has_word(client: &Profile<'_>, name: &str, word: &'static str) -> Option<bool> {
    has(client, name, &SettingValue::Word(word))
}

fn has_no_transactions(client: &Profile<'_>) -> Option<bool> {
    let has_id = client.activity.settings.is_stated("transactional.id");
    client.activity.has_called(ApiKey::PRODUCE).then_some(!has_id)
}

/// Whether its members are neither Kafka Streams nor workers of Kafka Connect.
fn has_plain_consumers(cx: &Context<'_>, case: &Case) -> Option<bool> {
    let group = cx.groups.get(case.subject.group.or(case.also.group)?)?;
    match group.protocol {
        GroupProtocol::Unknown => None,
        GroupProtocol::Classic => {
            Some(cx.bytes(group.protocol_type?) == b"consumer" && cx.bytes(group.assignor?) != STREAMS_ASSIGNOR)
        }
        protocol => Some(protocol != GroupProtocol::Streams),
    }
}

/// This is about the topic of a case or, without one, about all known partitions of its cluster.
fn has_single_replicas(cx: &Context<'_>, case: &Case) -> Option<bool> {
    let is_single = |leadership: &Leadership| match leadership.replicas() {
        [] => None,
        replicas => Some(replicas.len() == 1),
    };
    if let Some(topic) = case.subject.topic.or(case.also.topic) {
        return agreed(partitions(cx, topic).map(is_single));
    }
    let cluster = cx.cluster_of(case)?;
    let in_cluster = cx.nodes.leaderships().filter(|((topic, _), _)| cx.names.cluster(*topic) == cluster);
    agreed(in_cluster.map(|(_, leadership)| is_single(leadership)))
}

fn partitions<'c>(cx: &'c Context<'_>, topic: Symbol) -> impl Iterator<Item = &'c Leadership> {
    (0..).map_while(move |number| cx.nodes.leadership((topic, number)))
}

fn has_few_brokers(cx: &Context<'_>, case: &Case) -> Option<bool> {
    let cluster = cx.nodes.cluster(cx.cluster_of(case)?)?;
    agreed(cluster.broker_lists().map(|(_, list)| Some(list.brokers.len() < INTERNAL_REPLICAS)))
}
