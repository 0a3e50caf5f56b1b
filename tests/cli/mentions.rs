//! A name selects the messages that mention it, and the filter for a row of `stats` selects what that row counts.

use std::collections::{BTreeMap, BTreeSet};

use kafkascope_testing::{project_path, read, report};
use serde_json::{Value, json};

use crate::selection::values::resource_of;
use crate::{elements, json_for, json_lines, output_for, piped};

const CHANGES: &str = "settings-and-acls";
const CAPTURES: [&str; 6] =
    [CHANGES, "groups-and-peek", "share-release", "share-record-limit", "44-java-admin-acls", "44-java-txn"];

fn selected(filter: &str, capture: &str) -> Vec<u64> {
    output_for(&["list", "--fields", "index", "-f", filter], capture)
        .lines()
        .map(|line| line.parse().unwrap())
        .collect()
}

/// Finds a condition for each name in a message, by Kafka's schema files.
struct Mentions<'s> {
    schema: &'s Value,
    conditions: BTreeSet<String>,
}

impl Mentions<'_> {
    fn of(message: &Value) -> BTreeSet<String> {
        let side = if message["type"] == "request" { "Request" } else { "Response" };
        let file = format!("crates/core/protocol/schemas/messages/{}{side}.json", message["api"].as_str().unwrap());
        let schema: Value = serde_json::from_slice(&read(&project_path(&file))).unwrap();
        let mut mentions = Mentions { schema: &schema, conditions: BTreeSet::new() };
        mentions.add_struct(&schema, &message["body"]);
        mentions.conditions
    }

    fn add_struct(&mut self, definition: &Value, object: &Value) {
        if let Some((Some(kind), name)) = resource_of(self.schema["name"].as_str().unwrap(), object) {
            self.conditions.insert(format!("{kind}={}", json!(name)));
        }
        for field in elements(&definition["fields"]) {
            let (first, rest) = field["name"].as_str().unwrap().split_at(1);
            let value = &object[first.to_lowercase() + rest];
            for item in elements(value).chain([value]) {
                self.add_value(field, item);
            }
        }
    }

    fn add_value(&mut self, field: &Value, value: &Value) {
        if value.is_object() {
            let ty = field["type"].as_str().unwrap().trim_start_matches("[]");
            let common = elements(&self.schema["commonStructs"]).find(|common| common["name"] == ty);
            return self.add_struct(common.unwrap_or(field), value);
        }
        let kind = match field["entityType"].as_str() {
            Some("topicName") => "topic",
            Some("groupId") => "group",
            Some("transactionalId") => "transaction",
            _ => return,
        };
        if value.as_str().is_some_and(|name| !name.is_empty()) {
            self.conditions.insert(format!("{kind}={value}"));
        }
    }
}

#[test]
fn a_name_selects_each_message_that_mentions_it() {
    let mut problems = Vec::new();
    for capture in CAPTURES {
        let mut mentioning = BTreeMap::<String, Vec<u64>>::new();
        for message in json_lines(output_for(&["export", "-f", "not SaslToken"], capture)) {
            for condition in Mentions::of(&message) {
                mentioning.entry(condition).or_default().push(message["index"].as_u64().unwrap());
            }
        }
        assert!(mentioning.len() > 1, "{capture}");
        for (condition, mut missed) in mentioning {
            let found = selected(&condition, capture);
            missed.retain(|index| !found.contains(index));
            if !missed.is_empty() {
                problems.push(format!("{capture}: {condition} misses {missed:?}"));
            }
        }
    }
    report(&problems);
}

#[test]
fn the_filter_for_a_row_selects_the_records_that_it_counts() {
    let tables =
        [("topic", "topic", "topic"), ("client_id,type", "client_id", "client_id"), ("host", "host", "client_ip")];
    let groupings = [("group,type", "group", "group"), ("topic,codec", "topic", "topic")];
    let mut problems = Vec::new();
    for capture in CAPTURES {
        for (by, key, field) in tables.into_iter().chain(groupings) {
            let mut counted = BTreeMap::<String, u64>::new();
            for row in elements(&json_for(&["stats", "--by", by], capture)).filter(|row| row[key].is_string()) {
                let counts = ["records", "records_produced", "records_fetched", "records_replicated"];
                *counted.entry(format!("{field}={}", row[key])).or_default() +=
                    counts.iter().filter_map(|count| row[count].as_u64()).sum::<u64>();
            }
            for (filter, expected) in counted {
                let records = json_lines(output_for(&["export", "--records", "-f", &filter], capture));
                let found = records.iter().filter(|row| row["control"].is_null() && row["acquired"] != false).count();
                if found as u64 != expected || selected(&filter, capture).is_empty() {
                    problems.push(format!("{capture}: --by {by}: {filter} selects {found} of {expected} records"));
                }
            }
        }
    }
    report(&problems);
}

#[test]
fn a_resource_is_only_found_by_its_type() {
    assert_eq!(selected("topic=audit client_id=ops", CHANGES), [1, 2, 5, 6]);
    assert_eq!(selected("group=audit", CHANGES), [7, 8]);
    assert_eq!(selected("group=workers client_id=ops", CHANGES), [9, 10]);
    assert_eq!(selected("topic=1 or topic=workers or transaction=audit", CHANGES), [0; 0]);
    let columns = output_for(&["list", "--fields", "index,topic,group", "-f", "request client_id=ops"], CHANGES);
    assert_eq!(columns, "1\taudit\t\n3\tledger\t\n5\taudit\t\n7\t\taudit\n9\t\tworkers\n11\t\t\n");
}

fn selects(filter: &str, message: &Value) -> bool {
    let capture = piped(&["encode", "--format=pcapng"], message.to_string());
    !piped(&["list", "-q", "--fields=index", "-f", filter, "-"], capture).is_empty()
}

#[test]
fn neither_a_prefix_nor_the_wildcard_is_a_name() {
    let acl = |ty: i64, name: &str, pattern: i64| json!({ "resourceType": ty, "resourceName": name, "resourcePatternType": pattern });
    let creations = [acl(2, "pay", 4), acl(2, "*", 3), acl(5, "pay", 3)];
    let request =
        json!({ "api": "CreateAcls", "apiVersion": 2, "type": "request", "body": { "creations": creations } });
    assert!(!selects("topic", &request));
    assert!(selects("transaction=pay", &request));
}

#[test]
fn an_error_belongs_to_its_own_resource() {
    let result =
        |ty: i64, name: &str, error: i64| json!({ "resourceType": ty, "resourceName": name, "errorCode": error });
    let body = json!({ "responses": [result(2, "a", 0), result(2, "b", 40), result(4, "a", 40)] });
    let response = json!({ "api": "IncrementalAlterConfigs", "apiVersion": 1, "type": "response", "body": body });
    assert!(selects("topic=b error", &response));
    assert!(!selects("topic=a error", &response));
}

#[test]
fn a_forwarded_request_has_its_resources() {
    let setting = json!({ "resourceType": 32, "resourceName": "workers" });
    let inner = json!({ "api": "IncrementalAlterConfigs", "apiVersion": 1, "type": "request", "body": { "resources": [setting] } });
    let data = base64::Engine::encode(&base64::engine::general_purpose::STANDARD, &crate::encoded(&inner)[4..]);
    let envelope = json!({ "api": "Envelope", "apiVersion": 0, "type": "request", "body": { "requestData": data } });
    assert!(selects("group=workers", &envelope));
    assert!(!selects("topic=workers", &envelope));
}
