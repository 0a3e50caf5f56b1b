//! Columns that are named by a path in the JSON of messages.

use std::sync::Arc;

use kafkascope_base::suggest::did_you_mean;
use kafkascope_document::Cell;
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_query::filter::datum::json_at;
use kafkascope_query::filter::{JsonPath, is_known_path};

use super::schema::Table;

/// A field of the message, by its path in the JSON of `export`.
#[derive(Debug, Clone)]
pub(super) struct JsonColumn {
    /// Each name follows a dot.
    path: String,
    /// In the table of exchanges: which message has the field.
    pub(super) side: Option<Side>,
}

/// Members of a message in the JSON output.
static MEMBERS: &[&str] = &[
    "index",
    "time",
    "connection",
    "client",
    "broker",
    "clientName",
    "brokerName",
    "type",
    "api",
    "apiKey",
    "apiVersion",
    "correlationId",
    "clientId",
    "mechanism",
    "size",
    "packets",
    "interfaces",
    "streamOffset",
    "request",
    "latencyMs",
    "outOfOrder",
    "expectedCorrelationId",
    "assumedVersion",
    "guessed",
    "topicInferred",
    "gap",
    "_tls",
    "header",
    "body",
    "faults",
    "leftOut",
    "cutBy",
];

impl JsonColumn {
    /// Parses a path such as `body.topics[].name`. `[]` and a leading dot are optional. In the table of exchanges, it
    /// starts with `request` or `response`.
    pub(super) fn parse(text: &str, table: Table, catalog: &Catalog) -> Result<Self, String> {
        let keys = keys_of(text);
        let is_name = |key: &String| !key.is_empty() && key.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        if !keys.iter().all(is_name) {
            return Err(format!(
                "expected a path as in the JSON output, without indexes, such as body.timeoutMs, but found {text}"
            ));
        }
        let (side, path) = match (table, keys.split_first()) {
            (Table::Exchanges, Some((side, path))) if side == "request" => (Some(Side::Request), path.to_vec()),
            (Table::Exchanges, Some((side, path))) if side == "response" => (Some(Side::Response), path.to_vec()),
            (Table::Exchanges, _) => return Err("start the path with request. or response.".to_owned()),
            _ => (None, keys),
        };
        let Some((first, rest)) = path.split_first() else { return Err("add a field".to_owned()) };
        if !MEMBERS.contains(&first.as_str()) {
            let hint = did_you_mean(first, MEMBERS.iter().copied());
            return Err(format!("messages have no member {first}{hint}; their fields are in body"));
        }
        // Members that start with an underscore aren't in any schema.
        let is_schema_path = first == "body" && !rest.is_empty() && !rest.iter().any(|key| key.starts_with('_'));
        let keys = rest.iter().map(|key| key.as_str().into()).collect();
        if is_schema_path && !is_known_path(&JsonPath::from_root(keys), catalog) {
            return Err("no message has this field".to_owned());
        }
        Ok(Self { path: format!(".{}", path.join(".")), side })
    }

    /// Whether a name can only be meant as such a path.
    pub(super) fn is_meant(text: &str) -> bool {
        keys_of(text).iter().take(2).any(|key| key == "body")
    }

    /// A name with underscores between its keys.
    pub(super) fn plain_name(text: &str) -> String {
        keys_of(text).join("_")
    }

    /// Reads the field from a message in JSON. Text is returned as it is, everything else as JSON.
    pub(super) fn read(&self, json: &[u8]) -> Cell {
        match simdutf8::basic::from_utf8(json).ok().and_then(|json| json_at(json, &self.path)) {
            None => Cell::Null,
            Some(json) if json == "null" => Cell::Null,
            Some(json) => Cell::Text(serde_json::from_str::<String>(&json).map_or_else(|_| json.into(), Arc::from)),
        }
    }
}

fn keys_of(text: &str) -> Vec<String> {
    let keys = text.strip_prefix('.').unwrap_or(text).split('.');
    keys.map(|key| key.strip_suffix("[]").unwrap_or(key).to_owned()).collect()
}
