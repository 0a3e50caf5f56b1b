use std::path::PathBuf;

use super::{MONOCHROME, capture, root, with_ui};
use crate::views::ViewKind;

/// The broker's connection was cut while it hadn't answered four requests.
#[test]
fn findings_lead_to_their_evidence() {
    with_ui(&capture("44-java-failover.pcap"), (120, 40), MONOCHROME, |ui| {
        ui.press("4 j");
        let finding = "result: \"checkout\" got no response to 4 requests";
        assert!(ui.text().contains(finding) && ui.text().contains("#57 #58 #59 #60"), "{}", ui.text());
        for number in [57, 58, 59, 60, 57] {
            ui.press("enter");
            assert_eq!(ui.app.list().selected(), Some(number));
        }
        ui.press("N");
        assert_eq!(ui.notice(), "evidence 4 of 4: #60");
        ui.press("esc");
        let words = ui.text().split_whitespace().collect::<Vec<_>>().join(" ");
        let evidence =
            "The broker closed the connection instead of answering. This probably follows from broker-outage";
        assert!(words.contains(evidence), "{}", ui.text());
        ui.press("esc");
        assert_eq!(ui.app.list().selected(), Some(60));
    });
}

#[test]
fn evidence_selects_the_cited_field() {
    with_ui(&capture("44-java-errors-part.pcap"), (120, 40), MONOCHROME, |ui| {
        ui.press("4 j j j j enter");
        assert_eq!(ui.notice(), "evidence 1 of 1: #78 responses[0].partitionResponses[0].errorCode");
        assert!(ui.text().contains(" ErrorCode int16 = 32 (INVALID_TIMESTAMP)  [0x001f, 2B]"), "{}", ui.text());
    });
}

#[test]
fn rows_of_the_overview_filter_messages() {
    with_ui(&capture("44-java-errors-part.pcap"), (120, 40), MONOCHROME, |ui| {
        ui.press("3");
        ui.assert_shown(&["! small      first and 1 more", "… 4 more"]);
        // The last row of the clients shows all of them.
        ui.press("right j j j j j j j j enter");
        assert!(!ui.text().contains("… 4 more"), "{}", ui.text());
        ui.press("right right enter");
        ui.assert_shown(&["► topic small ═", "! small  first and 1 more"]);
        ui.press("end");
        assert!(ui.text().contains("1 refused"), "{}", ui.text());
        ui.press("home enter");
        assert_eq!(ui.app.list().filter().text.as_deref(), Some("topic == small"));
        // Now, the views cover only these messages.
        let listed = ui.app.list().messages().len();
        ui.press("3");
        assert!(ui.text().contains(&format!("{listed} messages examined")), "{}", ui.text());
        ui.press("esc esc");
        assert_eq!(ui.app.list().filter().text, None);
    });
}

#[test]
fn events_lead_to_their_messages() {
    with_ui(&capture("44-java-errors-part.pcap"), (160, 40), MONOCHROME, |ui| {
        ui.press("9");
        assert!(ui.text().contains("\n! 0.478185  error "), "{}", ui.text());
        assert!(
            ui.text().contains(r#""denied" at 127.0.0.1 got TOPIC_AUTHORIZATION_FAILED for topic "secret""#),
            "{}",
            ui.text()
        );
        ui.press("enter");
        assert!(ui.app.views().opened.is_some(), "{}", ui.text());
    });
}

#[test]
fn exchanges_have_one_row() {
    with_ui(&capture("44-java-failover.pcap"), (160, 40), MONOCHROME, |ui| {
        ui.press("j j j 2");
        // Messages 3 and 4.
        let row = "orders → 3 brokers, orders (1 partition)";
        assert!(ui.text().lines().any(|line| line.starts_with("   3 ") && line.contains(row)), "{}", ui.text());
        assert_eq!((ui.app.list().len(), ui.app.list().selected()), (58, Some(4)));
        ui.press("p");
        assert_eq!(ui.app.list().selected(), Some(3));
        ui.press("G");
        assert!(ui.text().contains("from 56, session 84667193 epoch 10, replica 1 → capture ended"), "{}", ui.text());
        // With a filter, an exchange is listed if one of its messages is.
        ui.press("f \"response error\" enter");
        assert_eq!((ui.app.list().messages().len(), ui.app.list().len()), (1, 1));
        assert!(ui.text().contains("idempotent → COORDINATOR_LOAD_IN_PROGRESS"), "{}", ui.text());
        ui.press("esc");
        assert_eq!((ui.app.list().len(), ui.app.list().selected()), (58, Some(5)));
        ui.press("esc");
        assert_eq!(ui.app.list().len(), 111);
    });
}

#[test]
fn exchanges_can_be_sorted() {
    with_ui(&capture("44-java-errors-part.pcap"), (80, 24), MONOCHROME, |ui| {
        ui.press("2");
        ui.click("Latency");
        assert!(ui.text().contains("Latency ▼"), "{}", ui.text());
        let index = &*std::sync::Arc::clone(ui.app.index());
        let time = |number| index.entry(number).unwrap().time;
        let rows = ui.app.list().pane().exchanges.iter().flatten();
        let latencies: Vec<i64> = rows.filter_map(|row| Some(time(row.response?).since(time(row.first)))).collect();
        assert!(latencies.len() > 20 && latencies.iter().rev().is_sorted(), "{latencies:?}");

        ui.press("S");
        assert!(ui.text().contains("Delay ▼"), "{}", ui.text());
        let rows = ui.app.list().pane().exchanges.iter().flatten();
        let delays: Vec<i64> = rows.filter_map(|row| index.delay(&index.entry(row.response?)?)).collect();
        assert!(delays.len() > 20 && delays.iter().rev().is_sorted(), "{delays:?}");
        ui.press("j j");
        let selected = ui.app.list().selected();
        ui.press("esc");
        assert!(ui.app.list().pane().exchanges.iter().flatten().is_sorted_by_key(|row| row.first));
        assert_eq!(ui.app.list().selected(), selected);
    });
}

#[test]
fn views_mark_resent_and_unanswered_requests() {
    with_ui(&capture("44-java-failover.pcap"), (200, 60), MONOCHROME, |ui| {
        ui.press("2 : \"72\" enter");
        assert!(ui.text().lines().any(|line| line.starts_with("  72!") && line.contains("resent")), "{}", ui.text());
        ui.press("5");
        assert_eq!(ui.text().matches("no response").count(), 4, "{}", ui.text());
    });
}

#[test]
fn ladder_goes_from_generation_to_generation() {
    with_ui(&root().join("tests/data/groups/rebalance-loop.pcap"), (80, 24), MONOCHROME, |ui| {
        ui.press("4 enter 5");
        for (key, heading) in [
            ("right", " ── generation 2: thumbnails-2 joined, 2 members, took 577.8 ms ─"),
            ("right", " ── generation 3: thumbnails-2 timed out, 1 member, took at most 40.1 ms ─"),
            ("left", " ── generation 2: "),
        ] {
            ui.press(key);
            let text = ui.text();
            let lines: Vec<&str> = text.lines().collect();
            assert_eq!(lines[4].trim_end(), "    Delta  │           │           │  Message");
            assert!(lines[5].starts_with(heading), "{text}");
        }
    });
}

/// The capture has two findings, and neither is about the transactional producer.
#[test]
fn views_say_which_figures_ignore_the_filter() {
    with_ui(&capture("consumer-lag.pcap.gz"), (160, 60), MONOCHROME, |ui| {
        for view in ["3", "4", "6", "9"] {
            ui.press(view);
            assert!(!ui.text().contains("whole capture"), "{}", ui.text());
        }
        ui.press("f \"client_id=tx-producer\" enter 3");
        ui.assert_shown(&["packets (whole capture)", "Flows from producers to consumers (whole capture)"]);
        ui.press("4");
        ui.assert_shown(&["2 notes (whole capture)", "no rule matched in the selected messages"]);
        ui.press("6");
        ui.assert_shown(&["Connections (whole capture)"]);
    });
}

#[test]
fn ladder_has_the_same_rebalances_with_a_filter() {
    with_ui(&root().join("tests/data/groups/rebalance-loop.pcap"), (120, 500), MONOCHROME, |ui| {
        let rebalances = |text: String| -> Vec<String> {
            text.lines().filter(|line| line.starts_with(" ── generation")).map(str::to_owned).collect()
        };
        ui.press("4 enter 5");
        let all = rebalances(ui.text());
        assert!(all[1].contains("thumbnails-2 joined, 2 members, took 577.8 ms"), "{all:?}");
        ui.press("f \"group=thumbnails and response\" enter");
        assert!(!ui.text().contains('├'), "{}", ui.text());
        assert_eq!(rebalances(ui.text()), all);
    });
}

#[test]
fn selected_rows_are_copied() {
    with_ui(&capture("44-java-failover.pcap"), (80, 24), MONOCHROME, |ui| {
        ui.press("space space c m");
        assert!(ui.notice().starts_with("copied 2 messages as NDJSON"), "{}", ui.notice());
    });
}

fn failure(name: &str) -> PathBuf {
    kafkascope_testing::capture_path(name)
}

#[test]
fn connections_open_first_without_messages() {
    with_ui(&failure("tls12-expired-java-client.pcap.gz"), (80, 24), MONOCHROME, |ui| {
        let text = ui.text();
        for detail in ["(use --keylog,", "Alert: certificate_expired", "Certificate expires: 2026-12-20T00:00:00Z"] {
            assert!(text.contains(detail), "{text}");
        }
        ui.press("enter");
        assert_eq!(ui.app.views().shown, ViewKind::Packets);
        ui.press("1");
        assert_eq!(ui.app.views().shown, ViewKind::Messages);
    });
}

#[test]
fn connections_filter_their_messages() {
    with_ui(&capture("44-java-failover.pcap"), (80, 24), MONOCHROME, |ui| {
        assert_eq!(ui.app.views().shown, ViewKind::Messages);
        ui.press("6 j enter");
        assert_eq!(
            (ui.app.views().shown, ui.app.list().filter().text.as_deref()),
            (ViewKind::Messages, Some("connection == 2"))
        );
        ui.press("6");
        // It has a row for its selected messages, and one for its packets.
        assert_eq!(ui.place(), (1, 2));
    });
}
