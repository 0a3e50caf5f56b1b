//! Avro schemas: <https://avro.apache.org/docs/1.12.0/specification/>.
//!
//! Only what determines the encoding is checked. Defaults, aliases and the spelling of names don't matter for reading
//! data with the writer's schema, and registries accept schemas in which they are wrong.

mod files;
mod json;
mod names;
mod reader;
mod schema;

pub(crate) use self::files::read_file;
pub(crate) use self::names::{FailedField, in_reference};
pub(crate) use self::reader::read;
pub(crate) use self::schema::{Primitive, Record, Schema, Type};
