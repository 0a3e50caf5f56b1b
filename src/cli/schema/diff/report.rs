//! What a comparison of schemas has found.

use kafkascope_protocol::protocol::VersionNote;
use kafkascope_protocol::protocol::diff::Comparison;

use super::subject::Message;

/// The result of a comparison, for all formats.
pub(super) struct Report {
    pub(super) title: String,
    pub(super) sections: Vec<Section>,
    /// Only if sets of messages are compared.
    pub(super) set: Option<SetSummary>,
}

/// The comparison of two messages.
pub(super) struct Section {
    pub(super) title: String,
    pub(super) old: Message,
    pub(super) new: Message,
    /// The old and the new version, unless all versions are compared.
    pub(super) versions: Option<(i16, i16)>,
    pub(super) comparison: Comparison,
    /// Whether `comparison` has the descriptions that differ.
    pub(super) compares_descriptions: bool,
    /// The history between the two versions.
    pub(super) notes: Vec<VersionNote>,
    /// The effect on the wire, as a sentence.
    pub(super) wire: String,
}

pub(super) struct SetSummary {
    pub(super) counts: String,
    /// Lists of the messages that only one side has.
    pub(super) names: Vec<String>,
    pub(super) added: Vec<Message>,
}
