//! The field `key`. It is Kafka's name for the number of an API, but those who look for records mean their key.

use kafkascope_protocol::protocol::Catalog;

use super::{Condition, field};

/// What a comparison of `key` is about.
#[derive(Debug, Clone)]
pub(super) enum KeyMeaning {
    /// The API key, even among records, because it selects some of them: `key=0`.
    Api,
    /// The API key of messages. That API has no records, so among records it is their key: `key=42`.
    ApiOfMessages {
        /// The position of the condition in its filter.
        number: usize,
        of_record: Condition,
    },
    /// The key of a record, because the value is no API: `key=user-42`.
    Record { why_no_api: String },
}

impl KeyMeaning {
    /// The meaning of a comparison that is valid for the API key. `of_record` is the same for the key of a record.
    pub(super) fn of(number: usize, of_api: &Condition, of_record: Option<Condition>, catalog: &Catalog) -> Self {
        let selects_records = field::paths::apis_with_records(catalog).any(|key| of_api.accepts_number(key.into()));
        match of_record {
            Some(of_record) if !selects_records => Self::ApiOfMessages { number, of_record },
            _ => Self::Api,
        }
    }

    /// Says what it means, unless that is what users expect there.
    pub(super) fn note(&self, is_for_records: bool) -> Option<String> {
        match self {
            Self::ApiOfMessages { .. } | Self::Record { .. } if is_for_records => None,
            Self::Api | Self::ApiOfMessages { .. } => {
                Some("key is the API key here; for the key of a record, use records.key".to_owned())
            }
            Self::Record { why_no_api } => {
                Some(format!("key is the key of a record here, because its value is no API key ({why_no_api})"))
            }
        }
    }
}
