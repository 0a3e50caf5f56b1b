//! What fields mean, whatever they are called in a message, from `schemas/meanings.tsv`.

use std::sync::LazyLock;

/// What the values of a field stand for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Meaning {
    /// The name of a topic.
    Topic,
    /// The id of a topic (KIP-516).
    TopicId,
    /// The number of a partition.
    Partition,
    /// The id of a group.
    Group,
    /// The id of a group's member, or its instance id.
    Member,
    /// A transactional id.
    Transaction,
    /// A producer id.
    Producer,
    /// An error code: 0 for success.
    ErrorCode,
    /// The broker's explanation of an error.
    ErrorMessage,
}

const NAMES: [(&str, Meaning); 9] = [
    ("topic", Meaning::Topic),
    ("topic-id", Meaning::TopicId),
    ("partition", Meaning::Partition),
    ("group", Meaning::Group),
    ("member", Meaning::Member),
    ("transaction", Meaning::Transaction),
    ("producer", Meaning::Producer),
    ("error-code", Meaning::ErrorCode),
    ("error-message", Meaning::ErrorMessage),
];

static TABLE: &str = include_str!("../../schemas/meanings.tsv");

/// Field, type and meaning.
static ROWS: LazyLock<Vec<(&str, &str, Meaning)>> = LazyLock::new(|| {
    let row = |line: &'static str| {
        let mut columns = line.split('\t');
        let (field, ty, name) = (columns.next()?, columns.next()?, columns.next()?);
        Some((field, ty, Meaning::named(name)?))
    };
    TABLE.lines().filter_map(row).collect()
});

impl Meaning {
    /// The meaning with a name in the tables of `schemas/`.
    pub(super) fn named(name: &str) -> Option<Self> {
        NAMES.iter().find(|(known, _)| *known == name).map(|(_, meaning)| *meaning)
    }

    /// Looks up a field. `path` is `Message.Field.Field`, and `ty` is written as in a schema.
    pub(super) fn of(path: &str, ty: &str, entity: Option<&str>, has_error_codes: bool) -> Option<Self> {
        let is_field = |field: &str| match field.split_at_checked(1) {
            Some(("@", name)) => entity == Some(name),
            Some(("=", "ErrorCode")) => has_error_codes,
            _ => {
                let end = path.len().checked_sub(field.len()).and_then(|start| path.split_at_checked(start));
                end.is_some_and(|(start, end)| start.ends_with('.') && end.eq_ignore_ascii_case(field))
            }
        };
        let has_type = |wanted: &str| ty == wanted || ty.strip_prefix("[]") == Some(wanted);
        ROWS.iter().find(|(field, ty, _)| has_type(ty) && is_field(field)).map(|(.., meaning)| *meaning)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::Catalog;

    #[test]
    fn all_rows_are_valid() {
        assert_eq!(ROWS.len(), TABLE.lines().filter(|line| !line.starts_with('#')).count());
    }

    /// According to the descriptions in Kafka's schemas.
    #[test]
    fn fields_have_their_meanings() {
        let catalog = Catalog::builtin();
        for (path, version, expected) in [
            ("ProduceRequest.TopicData.Name", 9, Some(Meaning::Topic)),
            ("ProduceRequest.TopicData.TopicId", 13, Some(Meaning::TopicId)),
            ("ProduceRequest.TopicData.PartitionData.Index", 9, Some(Meaning::Partition)),
            ("ProduceRequest.TransactionalId", 9, Some(Meaning::Transaction)),
            ("ProduceResponse.Responses.PartitionResponses.ErrorCode", 9, Some(Meaning::ErrorCode)),
            ("ProduceResponse.Responses.PartitionResponses.RecordErrors.BatchIndex", 9, None),
            ("ElectLeadersResponse.ReplicaElectionResults.PartitionResult.PartitionId", 2, Some(Meaning::Partition)),
            ("ElectLeadersRequest.TopicPartitions.Partitions", 2, Some(Meaning::Partition)),
            // A number of partitions.
            ("StreamsGroupHeartbeatRequest.Topology.Subtopologies.StateChangelogTopics.Partitions", 0, None),
            ("DescribeGroupsRequest.Groups", 5, Some(Meaning::Group)),
            ("DeleteShareGroupStateRequest.GroupId", 0, Some(Meaning::Group)),
            ("GetTelemetrySubscriptionsRequest.ClientInstanceId", 0, None),
            ("ApiVersionsResponse.SupportedFeatures.Name", 3, None),
        ] {
            let plan = catalog.plan(path.split('.').next().unwrap(), version).unwrap();
            let field = plan.fields().iter().find(|field| &*field.path == path).unwrap();
            assert_eq!(field.meaning, expected, "{path}");
        }
    }
}
