//! Every command, the library and the terminal UI select what a plain reference selects, for drawn filters.
//!
//! `KAFKASCOPE_SEED` draws other filters, and `KAFKASCOPE_THOROUGH` more of them.

mod commands;
mod drawing;
mod laws;
mod numbers;
mod omissions;
mod reference;
pub(crate) mod values;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use kafkascope::Capture;
use kafkascope_index::matching::{Follower, follow};
use kafkascope_index::{Indexer, MessageIndex};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::{FIELDS, Field, Filter, Getter, Source};

use kafkascope_testing::{catalog, random_trials, report};
use kafkascope_traffic::capture::{Captures, Reread};

use self::values::{Exchange, Message, Row};
use crate::{json_values, stdout};

const SEVERAL_TOPICS: &str = "captures/topic-ids.pcap.gz";
const TRANSACTIONS: &str = "captures/44-java-txn.pcap";

/// A capture, and the JSON of its whole exchanges.
struct Traffic {
    path: String,
    exchanges: Vec<Exchange>,
}

impl Traffic {
    fn read(path: &str) -> Self {
        let json = json_values(stdout(&["export", "-q", "--exchanges", path]));
        let fetches = json_values(stdout(&["export", "-q", "--fields", "index,group", "-f", "Fetch", path]));
        let groups = fetches.iter().map(|fetch| (fetch["index"].as_u64().unwrap(), fetch["group"].clone())).collect();
        Self { path: path.to_owned(), exchanges: values::exchanges(&json, &groups) }
    }

    fn draw_filters(&self, usual: usize) -> Vec<Filter> {
        self.draw_with(drawing::filter, usual)
    }

    fn draw_with(&self, text: fn(&[Exchange], &mut fastrand::Rng) -> String, usual: usize) -> Vec<Filter> {
        let draw = |seed| drawing::parse(&text(&self.exchanges, &mut fastrand::Rng::with_seed(seed)));
        random_trials(0..100_000, usual).into_iter().map(draw).collect()
    }

    fn index(&self) -> MessageIndex<'static> {
        let index = MessageIndex::new(catalog());
        let captures = Captures::open([Path::new(&self.path)], Reread::Yes).unwrap();
        Indexer::new(&index, captures, kafkascope_traffic::conversation::Options::default())
            .run(&AtomicBool::new(false));
        // The terminal UI does this before it applies a condition on groups.
        kafkascope_report::inference::prepare_groups(&index, &AtomicBool::new(false));
        index
    }

    /// All messages with their exchanges, in the order of the capture.
    fn messages(&self) -> Vec<(&Exchange, &Message)> {
        let all =
            self.exchanges.iter().flat_map(|exchange| exchange.messages().map(move |message| (exchange, message)));
        let mut all: Vec<_> = all.collect();
        all.sort_by_key(|(_, message)| message.index);
        all
    }

    fn numbers(&self, is_selected: impl Fn(&Exchange, &Message) -> bool) -> Vec<u64> {
        let selected = self.messages().into_iter().filter(|(exchange, message)| is_selected(exchange, message));
        selected.map(|(_, message)| message.index).collect()
    }

    fn selected_messages(&self, filter: &Filter) -> Vec<u64> {
        self.numbers(|exchange, message| reference::selects_message(filter, exchange, message))
    }

    /// The number of the first message of each.
    fn selected_exchanges(&self, filter: &Filter) -> Vec<u64> {
        let selected = self.exchanges.iter().filter(|exchange| reference::selects_exchange(filter, exchange));
        selected.map(|exchange| exchange.messages().next().unwrap().index).collect()
    }

    fn listed_halves(&self, filter: &Filter) -> Vec<u64> {
        self.numbers(|exchange, message| reference::lists_half(filter, exchange, message))
    }

    fn selected_records(&self, filter: &Filter) -> Vec<(&Message, &Row)> {
        let mut selected = Vec::new();
        for (exchange, message) in self.messages() {
            if message.records.is_empty() {
                continue;
            }
            let selects = reference::row_selector(filter, exchange, message);
            let records = message.records.iter().filter(|row| selects(row));
            selected.extend(records.map(|record| (message, record)));
        }
        selected
    }

    /// The number of the message and the offset of each.
    fn offsets_of_selected_records(&self, filter: &Filter) -> Vec<(u64, Option<i64>)> {
        self.selected_records(filter).into_iter().map(|(message, record)| (message.index, record.offset)).collect()
    }
}

/// Says what was selected wrongly, if anything.
fn difference<T: Ord + std::fmt::Debug>(expected: &[T], found: &[T]) -> Option<String> {
    let [all_expected, all_found] = [expected, found].map(BTreeSet::from_iter);
    let missing: Vec<_> = all_expected.difference(&all_found).take(5).collect();
    let extra: Vec<_> = all_found.difference(&all_expected).take(5).collect();
    let counts = format!("{} instead of {}", found.len(), expected.len());
    (expected != found).then(|| format!("{counts}; missing {missing:?}, extra {extra:?}"))
}

/// Many filters on the messages, exchanges and rows of one capture.
fn compare_many(path: &str, usual: usize) {
    let traffic = Traffic::read(path);
    compare_filters(&traffic, &traffic.draw_filters(usual));
}

fn compare_filters(traffic: &Traffic, filters: &[Filter]) {
    let (path, index, never) = (&traffic.path, traffic.index(), AtomicBool::new(false));
    let (mut problems, mut telling) = (Vec::new(), 0);
    for filter in filters {
        let capture = || Capture::open(path).unwrap().with_filter(&filter.text).unwrap();
        let messages: Vec<u64> = capture().map(|message| message.unwrap().number).collect();
        let records = capture().records().unwrap().map(Result::unwrap);
        let records: Vec<_> = records.map(|record| (record.message, record.offset)).collect();
        let in_ui =
            follow(&index, DecodeOptions::new(catalog()), filter.clone(), Follower::polling(&never), &|_, _| {})
                .changes;
        let in_ui: Vec<u64> = in_ui.into_iter().filter_map(|(number, is_listed)| is_listed.then_some(number)).collect();
        let differences = [
            ("messages", difference(&traffic.selected_messages(filter), &messages)),
            ("records", difference(&traffic.offsets_of_selected_records(filter), &records)),
            ("the UI's list", difference(&traffic.listed_halves(filter), &in_ui)),
            ("partitions", commands::compare_partitions(traffic, filter)),
        ];
        for (what, difference) in differences {
            problems.extend(difference.map(|difference| format!("{path}: {}: {what}: {difference}", filter.text)));
        }
        telling += usize::from((1..traffic.messages().len()).contains(&messages.len()));
    }
    report(&problems);
    assert!(telling * 3 > filters.len(), "only {telling} of {} filters select some messages", filters.len());
}

#[test]
fn filters_on_transactions_agree_with_the_reference() {
    compare_many(TRANSACTIONS, 50);
}

#[test]
fn filters_on_several_topics_agree_with_the_reference() {
    compare_many(SEVERAL_TOPICS, 30);
}

#[test]
fn filters_on_parts_agree_with_the_reference() {
    for (path, usual) in [(SEVERAL_TOPICS, 40), ("captures/many-topics.pcap.gz", 10)] {
        let traffic = Traffic::read(path);
        compare_filters(&traffic, &traffic.draw_with(drawing::filter_on_parts, usual));
    }
}

#[test]
fn filters_on_errors_agree_with_the_reference() {
    compare_many("captures/44-java-errors-part.pcap", 50);
    compare_many("captures/44-java-admin-topics.pcap", 30);
}

#[test]
fn filters_on_settings_and_acls_agree_with_the_reference() {
    compare_many("captures/44-java-admin-acls.pcap", 30);
}

#[test]
fn filters_on_logins_and_old_batches_agree_with_the_reference() {
    compare_many("captures/44-franz-sasl-scram256.pcap", 30);
    compare_many("captures/39-java-0.10.2.2-none.pcap", 15);
    compare_many("captures/39-java-0.9.0.1-gzip.pcap", 30);
}

#[test]
fn responses_get_the_records_of_their_requests_from_other_threads() {
    let traffic = Traffic::read("captures/many-topics.pcap.gz");
    for text in ["records.key contains 1 latency>1ms", "topic=orders partition>3 records.size>20 records.key"] {
        let expected = traffic.selected_messages(&drawing::parse(text));
        assert!(expected.len() > 5, "{text}");
        for jobs in ["1", "2", "7"] {
            let found = stdout(&["list", "-q", "--fields", "index", "-j", jobs, "-f", text, &traffic.path]);
            let found: Vec<u64> = found.lines().map(|line| line.parse().unwrap()).collect();
            assert_eq!(found, expected, "{text}, {jobs} threads");
        }
    }
}

#[test]
fn the_reference_has_values_for_every_field_of_the_body() {
    let captures = [TRANSACTIONS, "captures/44-franz-sasl-scram256.pcap"].map(Traffic::read);
    let exchanges = captures.iter().flat_map(|traffic| &traffic.exchanges);
    let entries: Vec<_> = exchanges.flat_map(Exchange::messages).flat_map(|message| &message.entries).collect();
    // The laws of columns cover the fields that describe a message as a whole.
    let is_in_json = |field: &Field| {
        matches!(field.source(), Source::Body | Source::Connection)
            && !matches!(field.getter(), Getter::Summary | Getter::Whole(_))
    };
    let lacks_values = |field: &Field| !entries.iter().any(|entry| entry.name.is(field));
    let lacking = FIELDS.iter().filter(|info| is_in_json(&info.field) && lacks_values(&info.field));
    // No broker in these captures has quotas.
    assert_eq!(lacking.map(|info| info.name).collect::<Vec<_>>(), ["throttle"]);
}
