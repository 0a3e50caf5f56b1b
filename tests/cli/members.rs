//! All reports agree on who is a member of a group.

use std::collections::{BTreeMap, BTreeSet};

use kafkascope_testing::{capture_path, read};
use serde_json::Value;

use crate::{elements, json_for, output_for, piped, words, words_for};

/// They have members that stay, leave, disconnect and are removed.
const CAPTURES: [&str; 4] = ["lab-classic", "lab-epochs", "brokers-by-name", "fencing-replicas"];

fn text<'v>(row: &'v Value, key: &str) -> &'v str {
    row[key].as_str().unwrap_or_default()
}

/// The states of the member ids of each client, by its group, id and host.
fn states(members: &Value) -> BTreeMap<[&str; 3], BTreeSet<&str>> {
    let mut states = BTreeMap::<_, BTreeSet<_>>::new();
    for row in elements(members) {
        states.entry(["group", "client_id", "host"].map(|key| text(row, key))).or_default().insert(text(row, "state"));
    }
    states
}

#[test]
fn the_events_have_the_departures_of_the_table() {
    let mut seen = BTreeSet::new();
    for name in CAPTURES {
        let members = json_for(&["stats", "--by", "member"], name);
        let description = json_for(&["describe", "--all"], name);
        for ([group, client, host], states) in states(&members) {
            let is_own = |event: &&Value| {
                [text(event, "subject"), text(event, "host")] == [client, host]
                    && text(event, "summary").contains(&format!("group \"{group}\""))
            };
            let kinds: BTreeSet<&str> =
                elements(&description["events"]).filter(is_own).map(|event| text(event, "kind")).collect();
            for (state, kind) in [("left", "left"), ("removed", "removed"), ("disconnected", "abandoned")] {
                assert_eq!(
                    states.contains(state),
                    kinds.contains(kind),
                    "{name}: {client} is {states:?}, but {kinds:?}"
                );
            }
            seen.extend(states.into_iter().map(str::to_owned));
        }
    }
    assert_eq!(Vec::from_iter(seen), ["active", "disconnected", "left", "removed"]);
}

#[test]
fn the_description_marks_those_that_the_table_has_as_gone() {
    for name in CAPTURES {
        let members = json_for(&["stats", "--by", "member"], name);
        let description = words_for(&["describe", "--all"], name);
        for ([group, client, host], states) in states(&members) {
            let (_, section) = description.split_once(&format!(" group {group} state ")).unwrap();
            let (_, after) = section.split_once(&format!("{client} at {host}")).unwrap();
            let mark = after.strip_prefix(" (").and_then(|rest| rest.split_once(')')).map(|(mark, _)| mark);
            let expected = match states.first() {
                Some(&"active") => None,
                Some(&"disconnected") => Some("disconnected"),
                _ => Some("former"),
            };
            assert_eq!(mark, expected, "{name}: {client} is {states:?}");
        }
    }
}

#[test]
fn the_last_generation_has_the_active_members_and_their_lag() {
    for name in ["lab-classic", "lab-epochs"] {
        let members = json_for(&["stats", "--by", "member"], name);
        let rebalances = json_for(&["stats", "--by", "rebalance"], name);
        for group in elements(&json_for(&["stats", "--by", "group"], name)) {
            let is_active = |row: &&Value| row["group"] == group["group"] && row["state"] == "active";
            let active: Vec<&Value> = elements(&members).filter(is_active).collect();
            if active.is_empty() {
                continue;
            }
            let last = elements(&rebalances).filter(|row| row["group"] == group["group"]).last().unwrap();
            if group["protocol"] == "classic" {
                assert_eq!(last["members"], active.len(), "{last}");
            }
            let lag: Option<u64> = active.iter().map(|member| member["lag"].as_u64()).sum();
            assert_eq!(lag, group["lag"].as_u64(), "{group}");
        }
    }
}

#[test]
fn a_stream_has_its_rebalances_as_they_happen_and_the_departures_of_the_file() {
    let capture = read(&capture_path("lab-classic"));
    let live = String::from_utf8(piped(&["live", "-q", "-i", "-", "--events"], capture)).unwrap();
    assert!(live.lines().nth(1).unwrap().contains(r#"group "delete-group" rebalanced"#), "{live}");

    let departures = |events: &str| -> BTreeSet<String> {
        events.lines().filter(|line| line.contains(" abandoned ") || line.contains(" removed ")).map(words).collect()
    };
    assert_eq!(departures(&live), departures(&output_for(&["list", "--events"], "lab-classic")));
    assert_eq!(departures(&live).len(), 4);
}
