//! Traffic over time.

use std::collections::BTreeMap;

use kafkascope_base::units;
use kafkascope_protocol::protocol::Side;
use kafkascope_query::row::{Cell, RowBuilder};

use super::*;

/// The numbers of the visible rows that have any, without bars and padding.
fn rows(ui: &TestUi) -> Vec<String> {
    let screen = ui.text();
    let lines = screen.lines().skip_while(|line| !line.contains("Max delay")).skip(1);
    let words =
        |line: &str| line.split_whitespace().filter(|word| !word.starts_with(is_bar)).collect::<Vec<_>>().join(" ");
    lines
        .map(words)
        .filter(|row| row.starts_with(char::is_numeric) && !row.ends_with(" s") || row.contains('B'))
        .collect()
}

fn is_bar(letter: char) -> bool {
    ('█'..='▏').contains(&letter)
}

#[derive(Default)]
struct Interval {
    requests: u64,
    bytes: u64,
    latency: Option<i64>,
    delay: Option<i64>,
    errors: u64,
}

/// The same from the decoded messages, for intervals of whole seconds.
fn expected_rows(ui: &TestUi, seconds: i64) -> Vec<String> {
    let (index, mut buffer) = (ui.app.index(), MessageBuffer::default());
    let mut rows = RowBuilder::new(index.catalog());
    let mut intervals = BTreeMap::<i64, Interval>::new();
    for number in (1..=index.len()).filter(|number| ui.app.list().messages().contains(*number)) {
        let message = index.message(number, &mut buffer).unwrap();
        let elapsed = message.time.since(index.status().first.unwrap()) / 1_000_000_000;
        let Interval { requests, bytes, latency, delay, errors } =
            intervals.entry(elapsed / seconds * seconds).or_default();
        *requests += u64::from(message.side() == Side::Request);
        *bytes += message.wire_size();
        *latency = message.latency().max(*latency);
        *delay = message.request.and_then(|request| request.delay()).max(*delay);
        *errors += u64::from(!rows.row(&message).get(Cell::Errors).is_empty());
    }
    let row = |(start, Interval { requests, bytes, latency, delay, errors }): (i64, Interval)| {
        let mut text = format!("{start} s {requests} ");
        units::bytes(&mut text, bytes);
        for time in [latency, delay].into_iter().flatten() {
            text.push(' ');
            units::latency(&mut text, time);
        }
        if errors > 0 { format!("{text} {errors}") } else { text }
    };
    intervals.into_iter().map(row).collect()
}

#[test]
fn rows_add_up_the_listed_messages() {
    with_ui(&capture("tour.pcapng"), (120, 35), MONOCHROME, |ui| {
        for keys in ["7", r#"f "metadata" enter"#] {
            ui.press(keys);
            assert_eq!(rows(ui), expected_rows(ui, 1), "{}", ui.text());
        }
        assert!(rows(ui).len() > 5);
    });
}

#[test]
fn ranges_narrow_the_list() {
    for keys in ["", "t"] {
        with_ui(&capture("tour.pcapng"), (80, 24), MONOCHROME, |ui| {
            ui.press(&format!("7 {keys} j V j"));
            ui.assert_shown(&["4 s selected, 12 requests"]);
            ui.press("enter");
            let index = &*std::sync::Arc::clone(ui.app.index());
            let elapsed = |number| index.entry(number).unwrap().time.since(index.status().first.unwrap());
            let is_inside = |number: &u64| (2_000_000_000..6_000_000_000).contains(&elapsed(*number));
            let expected: Vec<u64> = (1..=index.len()).filter(is_inside).collect();
            assert_eq!(ui.app.list().selected(), expected.first().copied());
            assert_eq!(ui.app.list().messages().subset, Some(expected));
        });
    }
}

/// Most fetches of a running cluster wait longer than a row lasts.
#[test]
fn exchanges_that_only_span_a_range_are_left_out() {
    with_ui(&production(), (80, 24), MONOCHROME, |ui| {
        ui.press(r#"7 + + : "+5.3s" enter V enter"#);
        assert_eq!(ui.app.list().filter().text.as_deref(), Some("time >= +5.3s time < +5.4s"));
        let index = &*std::sync::Arc::clone(ui.app.index());
        let elapsed = |number| index.entry(number).unwrap().time.since(index.status().first.unwrap()) / 100_000_000;
        let spans = |number| index.entry(number).unwrap().request.is_some_and(|request| elapsed(request) < 53);
        assert!((1..=index.len()).any(|number| elapsed(number) > 53 && spans(number)));
        let expected: Vec<u64> = (1..=index.len()).filter(|number| elapsed(*number) == 53).collect();
        std::assert_matches!(expected[..], [_, ..]);
        assert_eq!(ui.app.list().messages().subset, Some(expected));
    });
}

#[test]
fn ranges_are_selected_with_the_mouse() {
    with_ui(&capture("tour.pcapng"), (80, 24), MONOCHROME, |ui| {
        ui.press("7");
        ui.drag("18 s", "14 s");
        ui.press("enter");
        assert_eq!(ui.app.list().filter().text.as_deref(), Some("time >= +14s time < +20s"));
    });
}

#[test]
fn zooming_follows_the_traffic_down_to_milliseconds() {
    with_ui(&capture("tour.pcapng"), (80, 24), MONOCHROME, |ui| {
        // The only errors after 4 s.
        ui.press("7 j j e + + + + + + + + + + +");
        assert_eq!(ui.notice(), "1 ms is the shortest interval");
        ui.assert_shown(&["1 ms per row"]);
        ui.press("enter");
        let entry = ui.app.index().entry(ui.app.list().selected().unwrap()).unwrap();
        let elapsed = entry.time.since(ui.app.index().status().first.unwrap()) / 1_000_000;
        assert!((18_000..20_000).contains(&elapsed));
        let start = format!("time >= +{}s ", f64::from(elapsed as i32) / 1000.0);
        assert!(ui.app.list().filter().text.as_ref().unwrap().starts_with(&start), "{}", ui.text());
    });
}

#[test]
fn arrows_skip_empty_rows() {
    with_ui(&capture("tour.pcapng"), (80, 24), MONOCHROME, |ui| {
        // The end is beyond the rows that are counted at once.
        ui.press("7 + + + + + + + + + + G right");
        assert_eq!(ui.notice(), "no more traffic");
        std::assert_matches!(rows(ui)[..], [_, ..]);
        let millisecond = |number| {
            let index = &*std::sync::Arc::clone(ui.app.index());
            index.entry(number).unwrap().time.since(index.status().first.unwrap()) / 1_000_000
        };
        let mut busy: Vec<i64> = (1..=ui.app.index().len()).map(millisecond).collect();
        busy.dedup();
        for expected in busy.iter().rev().skip(1).take(20) {
            ui.press("left");
            assert_eq!(ui.place().0.cast_signed(), expected - busy[0] + 1);
        }
    });
}

#[test]
fn follows_live_traffic() {
    for filter in ["", r#"f "fetch" enter"#] {
        let options = options();
        with_live_ui(&options, (&production(), 100), (120, 60), |ui, resume| {
            ui.press_with(&format!("{filter} 7"), TestUi::draw);
            ui.wait_for(|ui| !rows(ui).is_empty());
            let before = ui.app.views().traffic.selected_times().unwrap();
            drop(resume);
            ui.wait_for(|ui| ui.app.index().status().finished);
            ui.settle();
            let (row, len) = ui.place();
            assert!(row == len && ui.app.views().traffic.selected_times().unwrap().0 > before.1);
            ui.resize(120, 20);
            ui.settle();
            ui.assert_shown(&["1 s per row"]);
            assert_eq!(rows(ui), expected_rows(ui, 1));
        });
    }
}
