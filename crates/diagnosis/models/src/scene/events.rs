//! What changed when, in clients and in the cluster.
//!
//! [`story`] collects the events of all models and puts them into words. [`fold`] makes one entry of their repeats.

mod cluster;
mod draft;
mod errors;
mod event;
mod folding;
mod groups;
mod network;
mod partitions;
mod selection;
mod timeline;

use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::Filter;

use self::draft::Draft;
pub use self::event::{Evidence, StoryEvent};
pub use self::folding::{Folded, fold, without_echoes};
use crate::observation::EventType;
use crate::scene::{Connectivity, Description};

/// The events of clients and of the cluster, in order of time.
pub fn story(
    description: &Description<'_>,
    connectivity: &Connectivity<'_>,
    catalog: &Catalog,
    filter: Option<&Filter>,
) -> Vec<StoryEvent> {
    let mut draft = Draft { models: description.models, events: Vec::new() };
    // Events with the same time keep this order.
    network::add_events(&mut draft, connectivity);
    groups::add_events(&mut draft, description);
    errors::add_events(&mut draft, catalog);
    partitions::add_events(&mut draft, description);
    cluster::add_events(&mut draft);
    timeline::add_events(&mut draft, catalog);

    let mut events = draft.events;
    let names = &description.models.names;
    for event in &mut events {
        if let Some(by_names) = filter.and_then(|filter| selection::is_selected(event, filter, names)) {
            event.is_selected = by_names;
        }
        if event.is_notable && is_part_of_restart(event, connectivity) {
            event.is_notable = false;
        }
    }
    events.sort_by_key(|event| event.time);
    events
}

fn is_part_of_restart(event: &StoryEvent, connectivity: &Connectivity<'_>) -> bool {
    let is_usual_in_restarts = matches!(
        event.kind,
        EventType::Disconnected | EventType::Unreachable | EventType::Icmp | EventType::Fenced | EventType::Unlisted
    );
    if !is_usual_in_restarts {
        return false;
    }
    let moment = (event.time, event.time);
    match event.cluster.and_then(|key| connectivity.models.nodes.cluster(key)) {
        Some(cluster) => connectivity.restarts.covers_cluster(cluster, moment),
        // Without keys, TLS shows no cluster.
        None => event.subject.broker.is_some_and(|broker| connectivity.restarts.covers_broker(broker, moment)),
    }
}
