//! Each operator is tried on each name that has a number in one of ten captures.

use std::collections::BTreeSet;
use std::sync::Arc;

use kafkascope_index::{MessageBuffer, MessageIndex};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::{Filter, Matcher};
use kafkascope_query::zone::Zone;
use kafkascope_testing::{catalog, report};

use super::values::{Entry, Exchange, Name};
use super::{Traffic, reference};

/// The program's verdict on one exchange, without reading the rest of its capture.
fn selects(index: &MessageIndex<'static>, filter: &Arc<Filter>, exchange: &Exchange) -> bool {
    let mut matcher = Matcher::new(Arc::clone(filter), DecodeOptions::new(catalog()));
    let (conditions, elements): (Vec<_>, Vec<_>) = exchange
        .messages()
        .map(|message| matcher.all(&index.message(message.index, &mut MessageBuffer::default()).unwrap()))
        .unzip();
    filter.matches(conditions.into_iter().reduce(|one, other| one | other).unwrap(), &elements)
}

/// The name that a filter takes for an entry.
fn name_of(entry: &Entry) -> String {
    let keys = match &entry.name {
        Name::Field(name) if name == "api" => return "api_key".to_owned(),
        Name::Field(name) => return name.clone(),
        Name::Path(keys) => keys,
    };
    keys[keys.len().saturating_sub(if keys.iter().any(|key| key == "records") { 2 } else { 1 })..].join(".")
}

fn conditions(name: &str, number: i64) -> Vec<String> {
    let unit = if ["latency", "throttle", "records.age"].contains(&name) { "ns" } else { "" };
    let [same, next, later] = [0, 1, 2].map(|more| format!("{}{unit}", number + more));
    let comparisons = ["=", "!=", "<", "<=", ">", ">="].map(|operator| format!("{name}{operator}{same}"));
    let sets = [
        format!("{name} in {{{same}, {next}}}"),
        format!("{name} in {{{same}..{next}}}"),
        format!("{name} not in {{{next}..{later}}}"),
    ];
    comparisons.into_iter().chain(sets).collect()
}

#[test]
fn each_operator_works_on_each_numeric_name() {
    let (mut names, mut problems) = (BTreeSet::new(), Vec::new());
    for capture in CAPTURES {
        let traffic = Traffic::read(&format!("captures/{capture}"));
        let index = traffic.index();
        for (exchange, message) in traffic.messages() {
            for entry in &message.entries {
                let Some(number) = entry.value.as_i64().filter(|number| *number < i64::MAX - 2) else { continue };
                let name = name_of(entry);
                if name == "type" || !names.insert(name.clone()) {
                    continue;
                }
                for text in conditions(&name, number) {
                    let filter = match Filter::parse(&text, catalog(), &Zone::utc()) {
                        // Names such as `version` also belong to a field of the table, which has its own entries.
                        Ok(filter) if !entry.name.is(&filter.conditions[0].field) => break,
                        Ok(filter) => Arc::new(filter),
                        Err(error) => {
                            problems.push(format!("{capture}: {error}"));
                            break;
                        }
                    };
                    let expected = reference::selects_exchange(&filter, exchange);
                    // A range that is taken for text would fool the reference too.
                    let is_wrong = text.contains(&format!(" in {{{number}")) && !expected;
                    if is_wrong || selects(&index, &filter, exchange) != expected {
                        problems.push(format!("{capture}: {text} is wrong for message {}", message.index));
                    }
                }
            }
        }
    }
    report(&problems);
    assert!(names.len() > 150, "only {} names have numbers", names.len());
}

/// Together, they have all kinds of clients and brokers.
const CAPTURES: [&str; 10] = [
    "tour.pcapng",
    "28-zk.pcap",
    "39-java-admin-cluster.pcap",
    "44-java-admin-acls.pcap",
    "44-java-admin-topics.pcap",
    "44-java-consumer-protocol.pcap",
    "44-java-share-console.pcap",
    "44-java-streams-protocol-1.pcap",
    "44-java-telemetry.pcap",
    "44-java-tokens.pcap",
];
