//! The screen shows what is the case, stays in place, and loses no keys.

use std::collections::HashSet;

use super::*;

#[test]
fn status_bar_counts_the_findings_of_the_whole_capture() {
    with_ui(&capture("44-java-failover.pcap"), (80, 24), MONOCHROME, |ui| {
        let status = ui.text().lines().nth(1).unwrap().to_owned();
        ui.press("4");
        let count = format!(" {} findings ", ui.place().1);
        assert!(status.contains(&count) && !status.contains("error"), "{status}");
        ui.press(r#"f "apiversions" enter"#);
        // Only Metadata responses, which the filter hides, show that the broker was a leader.
        ui.assert_shown(&[&count, "10 messages examined", "while it led partitions"]);
        assert_eq!(ui.place().1, 1);
    });
    // Its only error code is routine for a new producer.
    with_ui(&capture("44-franz-zstd.pcap"), (80, 24), MONOCHROME, |ui| ui.assert_shown(&["no findings"]));
}

/// The cells of the list below a header that is aligned at the right.
fn column(ui: &TestUi, header: &str, width: usize) -> Vec<String> {
    let screen = ui.text();
    let mut lines = screen.lines().skip(2).take_while(|line| !line.starts_with('─'));
    let end = lines.next().unwrap().split_once(header).expect(&screen).0.chars().count() + header.chars().count();
    lines.map(|line| line.chars().take(end).skip(end - width).collect::<String>().trim().to_owned()).collect()
}

#[test]
fn sorted_column_is_visible_and_in_order() {
    // Many of its fetches wait by design, so their latency isn't their delay.
    with_ui(&production(), (80, 100), MONOCHROME, |ui| {
        for view in ["1", "2"] {
            ui.press(&format!("{view} S"));
            ui.assert_shown(&["Latency ▼"]);
            ui.press("S");
            let delays = column(ui, "Delay ▼", 8).into_iter().filter(|cell| !cell.is_empty());
            let delays: Vec<f64> = delays.map(|cell| cell.strip_suffix(" ms").unwrap().parse().unwrap()).collect();
            assert!(delays.len() > 10 && delays.iter().rev().is_sorted(), "{}", ui.text());
            ui.press("S");
            let sizes: Vec<u64> = column(ui, "Size ▼", 6).iter().map(|cell| cell.parse().unwrap()).collect();
            assert!(sizes.len() > 10 && sizes.iter().rev().is_sorted(), "{}", ui.text());
            ui.press("S");
        }
    });
}

#[test]
fn columns_line_up_after_long_api_names() {
    for width in [80, 100, 120] {
        with_ui(&capture("tour.pcapng"), (width, 50), MONOCHROME, |ui| {
            ui.press(r#": "135" enter"#);
            let is_version = |cell: &String| cell.strip_prefix('v').is_some_and(|number| number.parse::<u8>().is_ok());
            assert!(column(ui, "Ver", 4).iter().all(is_version), "{}", ui.text());
            ui.assert_shown(&["Heartbeat "]);
        });
    }
}

#[test]
fn border_stays_where_it_is() {
    for size in [(80, 24), (120, 35), (200, 55)] {
        with_ui(&capture("tour.pcapng"), size, MONOCHROME, |ui| {
            let mut borders = HashSet::new();
            for keys in ["", "j", r#": "19" enter"#, r#": "280" enter"#, "tab *", r#"f "-fetch" enter"#, "2 S"] {
                ui.press(keys);
                borders.insert(ui.text().chars().position(|letter| letter == '┬').unwrap());
            }
            assert_eq!(borders.len(), 1);
        });
    }
}

/// No worker runs between the keys.
#[test]
fn keys_typed_ahead_do_the_same_as_slow_ones() {
    let scripts = [
        "4 j enter enter",
        "3 j j enter enter G",
        r#": "20" enter : "0x2a" enter : "+4" enter V l l"#,
        r#"/ "key-" enter n n n v"#,
        r#"f "produce" enter S j j enter j"#,
        "2 S j j r J r",
        "7 G k k + + enter j",
        "8 G k k enter l",
        r#": "137" enter 5 j enter"#,
        "6 j j enter j",
        "P 8 j j enter",
        r#"3 : "0x8" enter"#,
    ];
    for keys in scripts {
        let screen = |after_each| {
            with_ui(&capture("tour.pcapng"), (100, 30), MONOCHROME, |ui| {
                ui.press_with(keys, if after_each { TestUi::settle } else { |_| {} });
                ui.settle();
                // How far the list has scrolled depends on which rows it had meanwhile.
                let view = ui.app.message().view.as_ref().unwrap();
                let selected = (view.message.number, view.tree.selected(), view.hex.cursor, view.hex.anchor);
                (ui.text().lines().nth(1).unwrap().to_owned(), selected, ui.text().lines().last().unwrap().to_owned())
            })
        };
        assert_eq!(screen(false), screen(true), "{keys}");
    }
}

#[test]
fn waiting_keys_are_announced_and_can_be_cancelled() {
    with_ui(&capture("tour.pcapng"), (80, 24), MONOCHROME, |ui| {
        ui.press_with("S j j", TestUi::draw);
        ui.assert_shown(&["your keys are waiting for the sort; ctrl-c cancels"]);
        ui.press("ctrl-c");
        assert_eq!((ui.exit.take(), ui.app.list().selected()), (None, Some(1)));
        assert!(ui.app.typeahead().is_empty() && !ui.text().contains("by latency"));
        ui.press("3 ctrl-c");
        assert!(ui.exit.is_some());
    });
}

#[test]
fn sorting_and_jumping_wait_for_the_rest_of_a_file() {
    for (keys, expected) in [("S S", 137), (r#": "300" enter j"#, 301), (r#": "+17" enter"#, 215)] {
        let mut ui = start_ui(&options(), &capture("tour.pcapng"), (80, 24));
        ui.press_with(keys, TestUi::draw);
        ui.assert_shown(&["your keys are waiting"]);
        ui.settle();
        assert_eq!(ui.app.list().selected(), Some(expected), "{keys}");
    }
}

#[test]
fn sorted_list_says_that_newer_messages_are_missing() {
    with_live_ui(&options(), (&production(), 200), (120, 24), |ui, resume| {
        ui.wait_for(|ui| ui.app.list().len() > 0);
        ui.press_with("S", TestUi::draw);
        ui.wait_for(|ui| ui.app.list().messages().order.is_some());
        drop(resume);
        ui.wait_for(|ui| ui.app.index().status().finished);
        ui.settle();
        ui.assert_shown(&[&format!("by latency, without {} newer", ui.app.index().len() - ui.app.list().len())]);
    });
}

#[test]
fn empty_views_say_why() {
    with_ui(&capture("tour.pcapng"), (80, 24), MONOCHROME, |ui| {
        ui.press(r#"5 f "client_id=nobody" enter"#);
        ui.assert_shown(&["none of its messages match the filter"]);
        for (key, reason) in [
            ("1", "no message matches the filter"),
            ("2", "no message matches the filter"),
            ("3", "0 messages"),
            ("4", "0 messages"),
            ("6", "no connections match the filter"),
            ("7", "no message matches the filter"),
            ("8", "no record matches the filter"),
        ] {
            ui.press(key);
            ui.assert_shown(&[reason]);
        }
        ui.press(r#"f "resent" enter"#);
        ui.assert_shown(&["resent is a property of exchanges"]);
    });
    with_ui(&capture("44-java-admin-acls.pcap"), (80, 24), MONOCHROME, |ui| {
        ui.press("8");
        ui.assert_shown(&["no message has records"]);
    });
}

#[test]
fn a_field_of_records_selects_records_and_the_list_says_so() {
    with_ui(&capture("44-java-txn.pcap"), (160, 24), MONOCHROME, |ui| {
        ui.press(r#"f "control=ABORT" enter"#);
        ui.assert_shown(&["control is a field of the table of batches, not of messages; see :records"]);
        ui.press("8");
        ui.assert_shown(&["ABORT"]);
    });
}

#[test]
fn ladder_folds_repeats_without_losing_messages() {
    with_ui(&root().join("tests/data/groups/rebalance-loop.pcap"), (120, 500), MONOCHROME, |ui| {
        ui.press("4 enter 5 5");
        let arrows = |ui: &TestUi| ui.text().lines().filter(|line| line.contains(['├', '┤'])).count();
        let folded = |ui: &TestUi| -> Vec<usize> {
            let count = |line: &str| line.split_once("┆  + ")?.1.split(' ').next()?.parse().ok();
            ui.text().lines().filter_map(count).collect()
        };
        let (all, errors) = (arrows(ui) + folded(ui).iter().sum::<usize>(), ui.text().matches("_IN_PROGRESS").count());
        assert!(arrows(ui) < all && errors > 0, "{}", ui.text());
        while !folded(ui).is_empty() {
            ui.click("┆");
            ui.press("enter");
        }
        assert_eq!((arrows(ui), ui.text().matches("_IN_PROGRESS").count()), (all, errors));
    });
}

#[test]
fn keys_of_old_message_sets_are_text() {
    with_ui(&capture("tour.pcapng"), (140, 35), MONOCHROME, |ui| {
        ui.press(r#": "99" enter / "key-22" enter"#);
        ui.assert_shown(&[r#"key bytes = 6 bytes "key-22" (int32 len=6)"#]);
    });
}
