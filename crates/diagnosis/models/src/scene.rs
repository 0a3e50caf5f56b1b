//! Everything that is derived from the models, once for rules and reports.
//!
//! This is the only layer that combines models. Its folders have the names of the things that they are about. It states facts,
//! and leaves judgments to the rules.

mod attempts;
mod clients;
mod common;
mod connectivity;
mod description;
mod events;
mod flows;
mod nodes;
mod outlook;
mod partitions;
mod producers;

use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::Filter;

pub use self::attempts::*;
pub use self::clients::*;
pub use self::common::*;
pub use self::connectivity::*;
pub use self::description::*;
pub use self::events::*;
pub use self::flows::*;
pub use self::nodes::*;
pub use self::partitions::*;
pub use self::producers::*;
use crate::model::Models;

#[derive(Debug, Clone, Copy)]
pub struct Scene<'a> {
    /// Who could reach which broker, and when brokers were away.
    pub connectivity: &'a Connectivity<'a>,
    /// A profile of each client, and an account of each partition.
    pub description: &'a Description<'a>,
    /// How records move through each topic.
    pub flows: &'a Flows<'a>,
    /// What changed, in order of time.
    pub events: &'a [StoryEvent],
    pub catalog: &'a Catalog,
}

impl Scene<'_> {
    /// The parts of a scene refer to each other, so it only lasts for a call.
    pub fn with<T>(
        models: &Models,
        catalog: &Catalog,
        filter: Option<&Filter>,
        read: impl FnOnce(Scene<'_>) -> T,
    ) -> T {
        let connectivity = &Connectivity::new(models);
        let description = &Description::new(connectivity);
        let flows = &Flows::new(description, connectivity);
        let events = &story(description, connectivity, catalog, filter);
        read(Scene { connectivity, description, flows, events, catalog })
    }
}
