//! What an error code in a response is about.

use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::codes::{
    COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, GROUP_AUTHORIZATION_FAILED, NOT_COORDINATOR,
    TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
};

use crate::model::Subject;
use crate::observation::{Field, Observation, Row, Symbol};

/// The fields that name what a request is for, in the order in which they are tried.
const NAME_FIELDS: [Field; 4] = [Field::Topic, Field::Group, Field::Transaction, Field::CoordinatorKey];
/// The `KeyType` with which `FindCoordinator` asks for a transaction coordinator.
const TRANSACTION_KEY_TYPE: i64 = 1;

/// A part of a request that can fail or succeed by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Target {
    /// A topic, group or transactional id.
    pub name: Option<Symbol>,
    pub partition: Option<i64>,
}

impl Target {
    pub(super) const WHOLE_REQUEST: Self = Self { name: None, partition: None };

    /// All targets of an exchange, or those that a response names without its request. Some may occur twice.
    pub(super) fn all<'o, 'p>(
        request: Option<&'o Observation<'p>>,
        response: &'o Observation<'p>,
    ) -> impl Iterator<Item = Self> {
        let naming = request.unwrap_or(response);
        let names = NAME_FIELDS.into_iter().flat_map(move |field| naming.rows_with(field));
        let names = names.map(|(_, fact)| Self { name: fact.name(), partition: None });
        // In a fetch session, only the response may name a partition.
        names.chain(Self::partitions(naming)).chain(Self::partitions(response)).chain([Self::WHOLE_REQUEST])
    }

    fn partitions(message: &Observation<'_>) -> impl Iterator<Item = Self> {
        message.partitions().map(|(_, (topic, partition))| Self { name: Some(topic), partition: Some(partition) })
    }
}

/// Finds the subjects of the errors in one response. Many responses don't repeat the names in their requests.
pub(super) struct Subjects {
    client: Subject,
    /// The name that the request has in each field, if it has exactly one.
    requested: [(Field, Option<Symbol>); NAME_FIELDS.len()],
    /// Whether coordinator keys are transactional ids rather than groups. Only the request says so.
    has_transaction_keys: Option<bool>,
    is_metadata: bool,
}

impl Subjects {
    pub(super) fn new(request: Option<&Observation<'_>>, response: &Observation<'_>) -> Self {
        Self {
            client: Subject::of(response.instance()),
            requested: NAME_FIELDS.map(|field| (field, request.and_then(|request| request.single(field)))),
            has_transaction_keys: request
                .map(|request| request.top().int(Field::CoordinatorType) == Some(TRANSACTION_KEY_TYPE)),
            is_metadata: response.key == Some(ApiKey::METADATA),
        }
    }

    /// The client, with the topic, group or transactional id that an error in this row is about, if there is one.
    pub(super) fn of_error(&self, row: Row<'_, '_>, code: i64) -> Subject {
        // OffsetCommit, for one, reports errors of the group in the rows of partitions.
        let likeliest = match code {
            GROUP_AUTHORIZATION_FAILED | COORDINATOR_LOAD_IN_PROGRESS | COORDINATOR_NOT_AVAILABLE | NOT_COORDINATOR => {
                Field::Group
            }
            TRANSACTIONAL_ID_AUTHORIZATION_FAILED => Field::Transaction,
            _ => Field::Topic,
        };
        let mut fields = [likeliest].into_iter().chain(NAME_FIELDS);
        fields.find_map(|field| self.named_by(row, field)).unwrap_or(self.client)
    }

    fn named_by(&self, row: Row<'_, '_>, field: Field) -> Option<Subject> {
        let name = row.name(field).or_else(|| self.requested_name(row, field))?;
        Some(match field {
            Field::Topic => self.client.topic(name),
            Field::Transaction => self.client.transaction(name),
            Field::CoordinatorKey if self.has_transaction_keys? => self.client.transaction(name),
            _ => self.client.group(name),
        })
    }

    fn requested_name(&self, row: Row<'_, '_>, field: Field) -> Option<Symbol> {
        // These rows are listed under a topic's name. If that name is empty, they aren't about the requested topic.
        let is_under_topic = self.is_metadata || row.int(Field::Partition).is_some();
        if field == Field::Topic && is_under_topic {
            return None;
        }
        let (_, name) = self.requested.iter().find(|(known, _)| *known == field)?;
        *name
    }
}
