//! Reads selected fields of messages.
//!
//! A [`FieldPath`] names a field, such as `topics[].name`. A [`Selection`] resolves any number of paths for one version
//! of a message. A [`Selector`] then decodes messages of that version and passes on the selected fields only.

mod path;
mod plan_map;
mod selection;

pub use path::FieldPath;
pub use plan_map::PlanMap;
pub use selection::{FieldConsumer, FieldValue, ScopeId, Selection, Selector};
