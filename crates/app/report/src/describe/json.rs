//! The description for programs: one object, with a line for each client, partition and event.

mod cluster;

use foldhash::HashSet;
use kafkascope_document::Counted;
use kafkascope_formats::document::json::{Breaks, Json};
use kafkascope_models::model::{Fate, Subject};
use kafkascope_models::observation::Place;
use kafkascope_models::scene::{Account, Again, Reader, StoryEvent};
use serde_json::{Value, json};

use super::facts::{COUNTED, Facts};
use super::sections::encrypted;
use super::sums::Sent;
use super::tables::{brokers, clients, topics};
use super::values::{instances, milliseconds, raw_name, with_known_counts};
use crate::events;

pub(crate) fn outline<'a>(facts: &'a Facts<'a>) -> Json<'a> {
    let partitions = facts.selection.partitions().map(|(place, account)| partition(facts, place, account));
    let flows = vec![
        ("duration_ms", Json::value(milliseconds(facts.flows.end().duration_since(facts.flows.period.0)))),
        ("brokers", Json::rows(brokers::json(facts))),
        ("topics", Json::rows(topics::json(facts))),
    ];
    let members = vec![
        ("cluster", COUNTED, Json::value(cluster::object(facts))),
        ("incomplete", Counted::AllPackets, Json::value(facts.losses().all())),
        ("encrypted", Counted::WholeConnections, Json::value(encrypted::json(facts))),
        ("clients", COUNTED, Json::rows(clients::json(facts))),
        ("partitions", COUNTED, Json::rows(partitions)),
        ("replicas", COUNTED, Json::rows(cluster::replicas(facts))),
        ("events", COUNTED, Json::rows(chosen_events(facts).map(|chosen| events::object(chosen, facts.names)))),
        ("flows", COUNTED, Json::Object(Breaks::BetweenItems, flows)),
    ];
    Json::of_figures(Breaks::BetweenItems, facts.filtering(), members)
}

fn partition(facts: &Facts<'_>, (topic, number): Place, account: &Account<'_>) -> Value {
    let sent = Sent::of(&account.writers);
    let object = json!({
        "topic": raw_name(facts.names, topic),
        "inferred_topic_id": facts.names.inferred_id(topic),
        "partition": number,
        "cluster": facts.names.cluster_id(facts.names.cluster(topic)),
        "sent": sent.fates.total(),
        "acknowledged": sent.fates.get(Fate::Acknowledged),
        "failed": sent.fates.get(Fate::Refused),
        "unconfirmed": sent.fates.unconfirmed(),
        "resent": sent.resent,
        "duplicates": sent.duplicates,
        "possible_duplicates": sent.possible_duplicates,
        "reordered": sent.reordered,
        "lost": account.lost,
        "deleted_unread": account.deleted,
        "readers": facts.selection.readers(account).map(|chosen| reader(facts, chosen)).collect::<Value>(),
        "dropped": sent.dropped,
        "topic_id": facts.names.topic_id_text(topic),
        "deleted": facts.names.is_deleted(topic),
    });
    with_known_counts(&facts.models.coverage, object)
}

fn reader(facts: &Facts<'_>, reader: &Reader<'_>) -> Value {
    let again = reader.fetched.is_some().then(|| reader.again());
    let object = json!({
        "group": raw_name(facts.names, reader.group),
        "clients": instances(facts.names, reader.shares.keys()),
        "fetched": reader.fetched,
        "fetched_again": again.as_ref().map(Again::total),
        "fetched_again_by_cause": again.map(|again| again.causes().into_iter().collect::<Value>()),
        "skipped": reader.skipped,
        "committed": reader.committed.filter(|committed| !committed.is_deleted).map(|committed| committed.offset.get()),
        "lag": super::lag::offsets(reader.lag),
        "lag_bound": super::lag::bound(reader.lag),
        "has_gap": reader.gap.is_some(),
    });
    with_known_counts(&facts.models.coverage, object)
}

/// The events of the chosen clients and their hosts, and those of the chosen groups and topics.
fn chosen_events<'a>(facts: &'a Facts<'a>) -> impl Iterator<Item = &'a StoryEvent> {
    let selection = facts.selection;
    let mut senders = HashSet::default();
    for client in selection.clients() {
        senders.extend([Subject::of(client.instance), Subject::ALL.host(client.instance.host)]);
    }
    let is_of_scope = move |subject: Subject| match subject.host {
        Some(host) => {
            facts.scope.is_all() || senders.contains(&Subject { client: subject.client, ..Subject::ALL.host(host) })
        }
        None => {
            facts.scope.client.is_none() && selection.has_group(subject.group) && selection.has_topic(subject.topic)
        }
    };
    facts.events().filter(move |event| is_of_scope(event.subject) || selection.asks_for_event(event))
}
