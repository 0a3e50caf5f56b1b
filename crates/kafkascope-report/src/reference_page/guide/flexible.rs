//! The guide to flexible versions. Sources: the README of Kafka's message schemas, and `TaggedFields`.

use kafkascope_protocol::protocol::{SchemaField, SchemaKind, VersionRange};
use serde_json::json;

use super::examples::{CATALOG, message};
use super::{Block, Guide, Section, paragraph, table};

pub(super) const GUIDE: Guide = Guide {
    name: "Flexible",
    title: "Flexible versions",
    about: "The newer encoding of messages, with compact lengths and optional tagged fields",
    sections: |_| Some(vec![compact()?, tagged()?, unknown()?, all_tags()]),
};

fn compact() -> Option<Section> {
    let values = json!({ "groupsNames": ["billing", "audit"] });
    let blocks = vec![
        paragraph(
            "Since Kafka 2.4, an API can become flexible in some version, and then stays so (KIP-482). Its schema says \
             when, in flexibleVersions; nothing on the wire does. The table has all differences.",
        ),
        table(
            &["Part", "Not flexible", "Flexible"],
            &[
                [
                    "length of a string",
                    "INT16",
                    "UNSIGNED_VARINT of the length plus 1, except for the header's client ID",
                ],
                ["length of bytes or records", "INT32", "UNSIGNED_VARINT of the length plus 1"],
                ["length of an array", "INT32", "UNSIGNED_VARINT of the number of elements plus 1"],
                ["null", "length -1", "the byte 0"],
                ["end of a struct or body", "nothing", "tagged fields"],
                ["request header", "v1", "v2, which ends with tagged fields"],
                ["response header", "v0", "v1, which ends with tagged fields; still v0 for ApiVersions"],
            ],
        ),
        paragraph("These two requests have the same fields and values. Only the second one is flexible."),
        message("DeleteGroupsRequest", 1, &values)?,
        message("DeleteGroupsRequest", 2, &values)?,
    ];
    let terms = &["KIP-482", "compact types", "compact string", "compact bytes", "compact array"];
    Some(Section { anchor: "compact", title: "Compact encoding", terms, blocks })
}

fn tagged() -> Option<Section> {
    let leader = json!({ "leaderId": 2, "leaderEpoch": 6 });
    let partition = json!({ "errorCode": 6, "baseOffset": -1, "currentLeader": leader });
    let values = json!({
        "responses": [{ "name": "orders", "partitionResponses": [partition] }],
        "nodeEndpoints": [{ "nodeId": 2, "host": "broker-2", "port": 9092 }],
    });
    let blocks = vec![
        paragraph(
            "Tagged fields are optional. They come after the other fields of their struct, wherever the schema \
             declares them. Kafka leaves out those that have their default, so most structs end with a single 0.",
        ),
        table(
            &["Part", "Type", "Contents"],
            &[
                ["count", "UNSIGNED_VARINT", "Number of fields, not plus 1. Each has the next three parts."],
                ["tag", "UNSIGNED_VARINT", "Identifies the field in its struct. Tags ascend and don't repeat."],
                ["size", "UNSIGNED_VARINT", "Length of the value in bytes, not plus 1"],
                ["value", "any", "Encoded like an untagged field, so a string or array also has its own length"],
            ],
        ),
        paragraph(
            "This response tells a producer that a partition has a new leader. CurrentLeader has tag 0 in the \
             partition, and NodeEndpoints has tag 0 in the body.",
        ),
        message("ProduceResponse", 10, &values)?,
    ];
    let terms = &["tag buffer", "optional fields", "taggedVersions"];
    Some(Section { anchor: "tagged-fields", title: "Tagged fields", terms, blocks })
}

fn unknown() -> Option<Section> {
    let blocks = vec![
        paragraph(
            "A tagged field can be added to a version that is already released, so readers must expect tags that they \
             don't know. They use the size to skip the value. Once a tag has been used, it never gets another meaning.",
        ),
        message("HeartbeatResponse", 4, &json!({ "_unknownTaggedFields": [{ "tag": 5, "value": "yv4=" }] }))?,
    ];
    Some(Section { anchor: "unknown-tags", title: "Unknown tags", terms: &[], blocks })
}

fn all_tags() -> Section {
    let mut rows = Vec::new();
    for schema in CATALOG.schemas().filter(|schema| matches!(schema.kind, SchemaKind::Request | SchemaKind::Response)) {
        let shared = schema.common.iter().map(|shared| &shared.fields);
        for fields in [&schema.fields].into_iter().chain(shared) {
            add_tags(&mut rows, &schema.name, schema.valid, fields);
        }
    }
    rows.sort();
    let blocks = vec![
        paragraph("These requests and responses have tagged fields. The page of each version has an example with all."),
        Block::Table(&["Message", "Versions", "Tag", "Field"], rows),
    ];
    Section { anchor: "all-tags", title: "Tags in use", terms: &[], blocks }
}

fn add_tags(rows: &mut Vec<Vec<String>>, message: &str, parent: VersionRange, fields: &[SchemaField]) {
    for field in fields {
        let versions = field.versions.intersect(parent);
        if let Some(tag) = field.tag {
            let tagged = field.tagged.intersect(versions);
            rows.push(vec![message.to_owned(), tagged.to_string(), tag.to_string(), field.name.to_string()]);
        }
        add_tags(rows, message, versions, &field.fields);
    }
}
