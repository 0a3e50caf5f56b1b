//! What the decoder keeps track of within a message.

use super::DecodeOptions;
use super::context::{DecodeContext, ShortName};
use super::decoders::Formats;
use super::inflate::Codec;
use super::secrets::connect::Form;
use crate::protocol::{PayloadCondition, Sensitivity, TopicFormat};

/// Facts from earlier fields of the message that determine how later ones are decoded.
#[derive(Debug, Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct DecodeState {
    /// Format of the current topic's records.
    pub(super) topic: Option<TopicFormat>,
    /// User-defined formats for the current topic.
    pub(super) formats: Formats,
    /// Protocol type of the group.
    pub(super) protocol_type: ShortName,
    /// Assignor of the group.
    pub(super) assignor: ShortName,
    /// Codec of the compressed bytes that follow.
    pub(super) codec: Codec,
    /// The message is enclosed in an Envelope message.
    pub(super) in_envelope: bool,
    /// A slice has masked the key and the value of the current record.
    pub(super) is_redacted: bool,
    /// Whether the current configuration holds a secret.
    pub(super) sensitivity: Sensitivity,
    /// The message marks the current configuration as sensitive.
    pub(super) is_marked_sensitive: bool,
    /// The current configurations are log levels, named by their loggers.
    pub(super) in_loggers: bool,
}

impl DecodeState {
    /// Initial state of a message.
    #[inline]
    pub(super) fn new(context: &DecodeContext) -> Self {
        Self { protocol_type: context.protocol_type, assignor: context.protocol_name, ..Self::default() }
    }

    /// Checks the condition of a payload schema.
    pub(super) fn satisfies(&self, condition: PayloadCondition) -> bool {
        match condition {
            PayloadCondition::Always => true,
            PayloadCondition::ProtocolType(name) => *self.protocol_type == *name,
            PayloadCondition::Assignor(name) => *self.assignor == *name,
        }
    }

    /// Whether to decode the records that follow.
    pub(super) fn decodes_records(&self, options: &DecodeOptions<'_>) -> bool {
        !options.internal_only || self.topic.is_some()
    }

    /// Whether the topic's records may hold secrets. The metadata log contains SCRAM credentials and configurations.
    pub(super) fn may_hold_secrets(&self) -> bool {
        matches!(self.topic, Some(TopicFormat::Metadata(_)))
    }

    /// Schema of a record's value, given the one implied by its key. Records of the metadata log have no keys.
    pub(super) fn value_schema<'p>(&self, from_key: ValueSchema<'p>) -> ValueSchema<'p> {
        match self.topic {
            Some(TopicFormat::Metadata(module)) => ValueSchema::Metadata(module),
            _ => from_key,
        }
    }
}

/// What to withhold from a visitor, from least to most strict.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(super) enum SecretPolicy {
    /// Withhold nothing.
    #[default]
    ShowAll,
    /// Withhold secret values and undecoded bytes.
    HideSecrets,
    /// Withhold everything except small numbers.
    HideAll,
}

/// What determines the schema of a record's value.
#[derive(Debug, Clone, Copy)]
pub(super) enum ValueSchema<'p> {
    Unknown,
    Name(&'p str),
    /// The value starts with its record type. Holds the module that defines the record types.
    Metadata(&'static str),
    /// The value has no schema, but may have secrets of Kafka Connect.
    Connect(Form),
}

/// Whether the decoder can trust its position in the current part.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Alignment {
    /// No fault has occurred.
    InStep,
    /// An inner part had a fault, so its length may have been wrong.
    Doubtful,
    /// This part had a fault.
    Lost,
}
