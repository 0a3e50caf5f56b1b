//! Decides by what an event is about whether a filter selects it.
//!
//! The message that shows an event may be about many other topics or about the metadata log, and a packet is about none.

use kafkascope_query::filter::{EventNames, Filter};

use super::event::StoryEvent;
use crate::model::MAX_RESOURCES;
use crate::observation::{Resource, Symbol, Symbols};

/// `None` if that depends on the message.
pub(super) fn is_selected(event: &StoryEvent, filter: &Filter, names: &Symbols) -> Option<bool> {
    if event.resources.len() >= MAX_RESOURCES {
        return None;
    }
    let names_of = |of_kind: fn(Resource) -> Option<Symbol>| {
        let found: Vec<&[u8]> = event.all_resources().filter_map(of_kind).map(|name| names.bytes(name)).collect();
        // A command names all that it is about. Another event may be of a topic or group that the models don't know.
        (event.is_command || !found.is_empty()).then_some(found)
    };
    filter.accepts_event(&EventNames {
        topics: names_of(Resource::topic),
        groups: names_of(Resource::group),
        transactions: names_of(Resource::transaction),
        partition: event.subject.partition,
    })
}
