//! Reads selected fields of messages.
//!
//! A [`FieldPath`] names a field, such as `topics[].name`. A [`Selection`] resolves any number of paths for one version
//! of a message. [`Selection::read`] then passes on the selected fields of such messages, as the visitor [`Selector`] does.

mod path;
mod plan_map;
mod resources;
mod selection;
mod topics;

pub use path::FieldPath;
pub use plan_map::PlanMap;
pub use resources::{Resource, ResourceReader};
pub use selection::{FieldConsumer, FieldValue, ScopeId, Selection, Selector};
pub use topics::{TopicIdReader, TopicKey, TopicReader};
