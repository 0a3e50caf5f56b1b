//! Field properties that Kafka's schemas don't have: enumeration, secrecy, role.

use super::payload::FieldRole;
use super::schema::TypeName;

/// Identifies an enumeration in [`Enumerations`](super::Enumerations).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct EnumerationId(pub(super) u16);

/// Whether a field's value is withheld from output.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Secret {
    /// The value is shown.
    #[default]
    No,
    /// It is withheld.
    Always,
    /// It is withheld unless the name before it in its struct is that of a configuration that isn't sensitive.
    Configuration,
    /// It is withheld if the name before it in its struct is that of a sensitive configuration.
    ByName,
}

/// Source of the field properties when a plan is built. By default, fields have none.
pub(super) trait FieldTraits {
    /// The enumeration that a field uses. `path` is `Message.Field.Field`.
    fn enumeration(&self, _path: &str, _name: &str, _ty: &TypeName) -> Option<EnumerationId> {
        None
    }

    /// The enumeration of error codes.
    fn errors(&self) -> Option<EnumerationId> {
        None
    }

    /// Whether the field is secret.
    fn secret(&self, _path: &str) -> Secret {
        Secret::No
    }

    /// The role that the field's path implies.
    fn role(&self, _path: &str) -> FieldRole {
        FieldRole::None
    }
}
