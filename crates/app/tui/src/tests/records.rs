//! The view of records, and values with a schema in the viewer.

use kafkascope_base::time::Time;
use kafkascope_formats::format::FormatOptions;
use kafkascope_formats::records::{self, RecordsFormat};
use kafkascope_index::records::{Run, Runs};
use kafkascope_pipeline::{CaptureInput, Input};
use kafkascope_query::filter::{Filter, Matcher, RowKind};
use kafkascope_query::history::{BatchHistory, History, Role};
use ratatui::buffer::Cell;
use ratatui::style::Modifier;

use super::*;

const WIDTH: u16 = 200;

/// The role, partition and offset of each record that the command `records` prints.
fn printed(ui: &TestUi, path: &Path, filter: &str) -> Vec<String> {
    let catalog = ui.app.index().catalog();
    let decoding = DecodeOptions::new(catalog);
    let filter = (!filter.is_empty()).then(|| {
        let mut filter = Filter::parse_for(RowKind::Records, filter, catalog, &Zone::utc()).unwrap();
        filter.resolve_times(ui.app.index().status().first.unwrap(), &|_| None);
        Matcher::new(Arc::new(filter), decoding)
    });
    let input = CaptureInput {
        topics: ui.app.index().topics(),
        filter,
        batch_outcomes: Some(kafkascope_models::batch_outcomes::new),
        ..CaptureInput::new(Captures::open([path], Reread::No).unwrap(), catalog)
    };
    let (options, mut out) = (FormatOptions::plain(decoding, Zone::utc()), Vec::new());
    records::write(Input::Captures(Box::new(input)), RecordsFormat::Text, None, &options, &mut out).unwrap();
    let text = String::from_utf8(out).unwrap();
    text.lines().map(|line| line.split_whitespace().skip(1).step_by(2).take(2).collect::<Vec<_>>().join(" ")).collect()
}

/// The cells of all rows.
fn shown(ui: &mut TestUi) -> Vec<Vec<String>> {
    ui.copied("c t").lines().skip(1).map(|line| line.split('\t').map(str::to_owned).collect()).collect()
}

#[test]
fn lines_and_filters_are_those_of_the_command() {
    let tour = capture("tour.pcapng");
    with_ui(&tour, (WIDTH, 320), MONOCHROME, |ui| {
        ui.press("8");
        for filter in [
            "",
            "key-3",
            "key=key-3",
            "records.key=key-3*",
            "offset>=38 topic=txn",
            "software=*java* transaction",
            "time>+10s fetch",
        ] {
            ui.press(&format!("f ctrl-u \"{filter}\" enter g g"));
            let expected = printed(ui, &tour, filter);
            assert!(!expected.is_empty(), "{filter}");
            let rows: Vec<_> = shown(ui).iter().map(|row| format!("{} {}@{}", row[1], row[3], row[4])).collect();
            assert_eq!(rows, expected, "{filter}");
        }
    });
}

/// The tour has batches and legacy messages, both also compressed.
#[test]
fn enter_leads_to_the_bytes_of_each_record() {
    with_ui(&capture("tour.pcapng"), (WIDTH, 320), MONOCHROME, |ui| {
        ui.press("8");
        let lines = shown(ui);
        ui.resize(80, 24);
        ui.press("enter");
        ui.assert_shown(&["0x0071 (113), byte 1 of 249 in records[0]"]);
        ui.press("esc");
        let mut buffers = [0; 2];
        for line in lines {
            let view = ui.app.message().view.as_ref().unwrap();
            if let Some(key) = line.get(7).filter(|key| key.starts_with("key-")) {
                let mut fields = view.message.tree.children(view.tree.selected() as usize).map(|node| node as u32);
                let field = fields.find(|node| view.message.name(*node) == "key").unwrap();
                assert_eq!(view.message.content(field), Some(key.as_bytes()), "{line:?}");
                buffers[usize::from(view.hex.buffer > 0)] += 1;
            }
            ui.press("j");
        }
        assert!(buffers.iter().all(|count| *count >= 20), "{buffers:?}");
    });
}

#[test]
fn starts_at_the_selected_message_and_opens_values() {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        ui.press(r#": "280" enter 8 j v"#);
        ui.assert_shown(&["#280 records[1] value", "value 37 "]);
    });
}

#[test]
fn follows_live_records() {
    let all = with_ui(&production(), (80, 24), MONOCHROME, |ui| {
        ui.press("8");
        ui.place().1
    });
    with_live_ui(&options(), (&production(), 400), (80, 24), |ui, resume| {
        ui.press_with("8", TestUi::draw);
        ui.wait_for(|ui| ui.text().contains(" fetched "));
        assert!(ui.place().1 < all);
        drop(resume);
        ui.wait_for(|ui| ui.app.index().status().finished);
        ui.settle();
        assert_eq!(ui.place(), (all, all));
    });
}

#[test]
fn a_second_visit_has_all_rows_without_another_search() {
    // It has no ids of topics, whose names would start a new search.
    let path = capture("39-kafkajs-none.pcap");
    with_live_ui(&options(), (&path, 10), (WIDTH, 24), |ui, mut traffic| {
        ui.settle();
        ui.press("8 1");
        traffic.send(usize::MAX);
        ui.settle();
        ui.press_with("8", TestUi::draw);
        assert!(!ui.sabotage("finding records"));
        assert_eq!(ui.place().1, printed(ui, &path, "").len() as u64);
        assert!(ui.place().1 > 0);
    });
}

/// The runs that the view keeps are compared with a plain list of their records.
#[test]
fn stored_runs_keep_their_places_and_histories() {
    let mut random = fastrand::Rng::with_seed(123);
    let (mut runs, mut records) = (Runs::default(), Vec::new());
    for message in (3..3000).step_by(3) {
        // Some pages have only replicated records.
        let role = random.choice([Role::Produced, Role::Fetched, Role::Replicated]).unwrap();
        let role = if (900..1500).contains(&message) { Role::Replicated } else { role };
        let own = BatchHistory {
            start: random.u32(..),
            offset: random.choice([None, Some(0), Some(i64::MAX)]).unwrap(),
            error: random.choice([None, Some(-1), Some(6)]).unwrap(),
            produced: random.bool().then_some(Time::from_nanoseconds(1_795_977_585_574_000_001)),
            is_aborted: random.choice([None, Some(false), Some(true)]).unwrap(),
        };
        let batches = if random.bool() { vec![own] } else { Vec::new() };
        let history =
            Arc::new(History { role, resends: random.bool().then_some(message - 1), batches, share_group: None });
        let first = random.u32(..200);
        let run = Run { message, batch: own.start, positions: first..first + random.u32(1..4), history };
        runs.push(&run);
        records.extend(run.positions.clone().map(|at| Run { positions: at..at + 1, ..run.clone() }));
    }
    for has_replication in [true, false] {
        records.retain(|record| has_replication || record.history.role != Role::Replicated);
        assert_eq!(runs.rows(has_replication), records.len() as u64);
        let rows: Vec<u64> = (0..=records.len() as u64).collect();
        assert_eq!(format!("{:?}", runs.records(&rows, has_replication)), format!("{records:?}"));
        for message in (0..3010).step_by(7) {
            let expected = records.iter().position(|record| record.message >= message);
            assert_eq!(runs.first_row_from(message, has_replication), expected.map(|row| row as u64));
        }
    }
}

/// The bytes that the viewer highlights for the first line with a text.
fn highlighted(ui: &mut TestUi, text: &str) -> Vec<u8> {
    ui.press(&format!("g g / \"{text}\" enter"));
    assert!(ui.notice().starts_with("match 1 of"), "{text}: {}", ui.text());
    // The bytes are at the right: an offset, then 16 in hex.
    let buffer = &mut Buffer::empty(ui.screen.area);
    ui.app.screen().draw(buffer);
    let buffer = &*buffer;
    let cells = (2..buffer.area.height - 1).flat_map(|y| (WIDTH - 65..WIDTH - 18).map(move |x| &buffer[(x, y)]));
    let digits: String = cells.filter(|cell| cell.modifier == Modifier::REVERSED).map(Cell::symbol).collect();
    kafkascope_testing::hex(&digits.replace(' ', ""))
}

/// Avro writes numbers and lengths as zigzag varints, and Protobuf as plain ones.
#[test]
fn viewer_highlights_the_bytes_of_fields() {
    with_ui(&root().join("tests/data/values/values.pcapng.gz"), (WIDTH, 50), MONOCHROME, |ui| {
        for (filter, fields) in [
            ("topic=orders-header", [("Ada Okafor", &b"\x14Ada Okafor"[..]), ("quantity", &[4])]),
            ("topic=payments-header", [("EUR", b"\x03EUR"), ("96230", &[0xe6, 0xef, 0x05])]),
            ("topic=proto2-groups", [("unit", b"\x04unit"), ("type", b"\x04type")]),
            ("topic=clicks", [("label", br#""page":"/label","#), ("Okafor", br#""name":"Ada Okafor""#)]),
        ] {
            ui.press(&format!("8 f \"{filter}\" enter g g v"));
            for (text, bytes) in fields {
                assert_eq!(highlighted(ui, text), bytes, "{text}: {}", ui.text());
            }
            ui.press("esc");
        }
    });
}
