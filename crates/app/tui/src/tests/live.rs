//! Live traffic holds still, and is only given up after a question.

use kafkascope_base::units;
use kafkascope_live::{Backlog, Listening, Switch};
use kafkascope_query::filter::Filter;

use super::*;
use crate::jobs::task::INDEXING;
use crate::terminal::clipboard::Delivery;

const QUESTION: &str = "the captured packets aren't saved";

/// Runs a test with some live traffic so far, and a path for saving.
fn with_traffic(test: impl FnOnce(&mut TestUi, &mut LiveTraffic, &Path)) {
    let mut traffic = LiveTraffic::new(&production());
    traffic.send(100);
    let mut ui = traffic.ui(&options(), (160, 35));
    ui.settle();
    test(&mut ui, &mut traffic, &tempfile::tempdir().unwrap().path().join("saved"));
}

/// The keys that answer the question for a file name.
fn name(path: &Path) -> String {
    format!(r#""{}" enter"#, path.display())
}

#[test]
fn looking_at_a_message_stops_following_until_it_is_resumed() {
    for keys in ["enter", "tab tab", "i", "l", "s esc", "/ esc", "c esc", "enter r", "S"] {
        with_traffic(|ui, traffic, _| {
            let before = ui.app.index().len();
            assert_eq!(ui.app.list().selected(), Some(before));
            ui.press(keys);
            let selected = ui.app.list().selected();
            traffic.send(40);
            ui.settle();
            assert_eq!(ui.app.list().selected(), selected, "{keys}");
            ui.assert_shown(&[&format!("not following, {} new", ui.app.index().len() - before), "F follow"]);
            ui.press("F");
            traffic.send(40);
            ui.settle();
            assert_eq!(ui.app.list().selected(), Some(ui.app.index().len()), "{keys}");
        });
    }
}

#[test]
fn a_request_with_acks_0_awaits_no_response() {
    let path = kafkascope_testing::project_path("captures/44-aiokafka-acks0.pcap");
    with_live_ui(&options(), (&path, u64::MAX), (160, 35), |ui, _traffic| {
        ui.settle();
        ui.press(r#"f "api=Produce" enter 2"#);
        assert!(!ui.app.input().has_ended());
        ui.assert_shown(&["no response requested"]);
        assert!(!ui.text().contains("pending"), "{}", ui.text());
    });
}

#[test]
fn late_topic_names_leave_the_cursor_and_the_folds_alone() {
    with_traffic(|ui, traffic, _| {
        ui.press("enter * tab l l l l l V l");
        let panes = |ui: &TestUi| {
            let view = ui.app.message().view.as_ref().unwrap();
            (view.tree.cursor(), view.hex.cursor, view.hex.anchor)
        };
        let (before, names) = (panes(ui), ui.app.index().topics().version());
        traffic.send(usize::MAX);
        ui.settle();
        assert_ne!(ui.app.index().topics().version(), names);
        assert_eq!(panes(ui), before);
    });
}

#[test]
fn a_pause_also_holds_the_matches_of_a_filter() {
    with_traffic(|ui, traffic, _| {
        ui.press(r#"f "fetch" enter P"#);
        let before = ui.app.list().len();
        traffic.send(100);
        ui.settle();
        assert_eq!(ui.app.list().len(), before);
        ui.press("P");
        assert!(ui.app.list().len() > before);
    });
}

#[test]
fn save_and_quit_has_what_arrives_during_the_prompt_and_the_save() {
    with_traffic(|ui, traffic, path| {
        ui.press("P q");
        ui.assert_shown(&[QUESTION, "s save and quit"]);
        ui.press("s");
        traffic.send(50);
        ui.settle();
        ui.press_with(&name(path), TestUi::draw);
        ui.assert_shown(&["will quit after saving to "]);
        traffic.send(50);
        ui.settle();
        let all = traffic.messages_sent();
        assert_eq!(read(catalog(), path).len(), all);
        assert!(ui.exit.take().unwrap().saved.unwrap().starts_with("saved 200 packets"));
    });
}

#[test]
fn a_failed_save_and_quit_leaves_the_capture_running() {
    with_traffic(|ui, traffic, path| {
        let (good, missing) = (name(path), name(&path.join("missing")));
        let failures = [
            "esc".to_owned(),
            r#""." enter"#.to_owned(),
            format!("{missing} q q"),
            format!("{good} ctrl-c"),
            format!("{good} esc"),
        ];
        for (number, failure) in failures.iter().enumerate() {
            ui.press_with(&format!("q s {failure}"), TestUi::draw);
            ui.settle();
            let one = path.with_extension(number.to_string());
            ui.press(&format!("s m n {}", name(&one)));
            assert!(one.exists() && !path.exists() && ui.exit.is_none() && !traffic.feed.has_ended(), "{failure}");
        }
    });
}

#[test]
fn quitting_waits_for_saves_and_then_asks_about_the_rest() {
    with_traffic(|ui, _, path| {
        let second = path.with_extension("2");
        ui.press_with(&format!("s m n {} s e n {} q q", name(path), name(&second)), TestUi::draw);
        ui.settle();
        assert!(path.exists() && second.exists() && ui.exit.is_none());
        ui.assert_shown(&[QUESTION]);
        // A capture without its records isn't all of it.
        ui.press(&format!("esc s a r {} q", name(&path.with_extension("3"))));
        ui.assert_shown(&[QUESTION]);
        ui.press(&format!("esc s a p {} q", name(&path.with_extension("4"))));
        assert!(ui.exit.is_some());
    });
}

#[test]
fn after_a_save_the_question_is_only_about_what_has_arrived_since() {
    with_traffic(|ui, traffic, path| {
        let before = traffic.messages_sent();
        ui.press(&format!("s a p {}", name(path)));
        traffic.send(40);
        ui.settle();
        ui.press("q");
        ui.assert_shown(&[&format!("{} messages arrived after your save", traffic.messages_sent() - before)]);
    });
}

#[test]
fn a_burst_is_shown_as_a_backlog_while_keys_work_and_a_save_has_all_of_it() {
    for keys in ["s a n", "s a p", "q s"] {
        with_traffic(|ui, traffic, path| {
            let before = traffic.feed.len();
            traffic.feed.fall_behind();
            traffic.send(150);
            ui.wait(Duration::from_secs(2));
            // The simulation decodes 1,000 bytes a second.
            let waiting = (traffic.feed.len() - before - 2000) as u64;
            assert!(waiting > 15_000, "the wait has to exceed the timeouts of saves");
            ui.press_with("g g j", |ui| while ui.step() {});
            ui.draw();
            ui.assert_shown(&[&format!(" {} behind ", units::text(units::bytes, waiting)), " 2/"]);
            ui.press_with(&format!("{keys} {}", name(path)), |ui| while ui.step() {});
            ui.settle();
            let saved = match keys {
                "s a n" => fs::read_to_string(path).unwrap().lines().count() as u64,
                _ => read(catalog(), path).len(),
            };
            assert_eq!(saved, traffic.messages_sent(), "{keys}");
            assert!(!ui.text().contains(" behind "), "{}", ui.text());
        });
    }
}

#[test]
fn the_header_names_the_disk_and_the_limit_of_the_backlog() {
    struct Overrun;
    impl InputControl for Overrun {
        fn drain(&self) {}

        fn backlog(&self) -> Backlog {
            Backlog { limit: 4 << 30, skipped: 7, on_disk: 3 << 30, ..Backlog::default() }
        }
    }
    let mut captures = Captures::new();
    captures.add_live("test", fs::File::open(production()).unwrap(), Reread::Yes).unwrap();
    let first = FirstInput::Open(Document::live("test", Ok(captures), Arc::new(Overrun)));
    let mut options = options();
    options.subject.recording = Some("ring.pcapng".to_owned());
    let mut ui = TestUi::start(&options, first, (160, 35), MONOCHROME);
    ui.settle();
    ui.assert_shown(&["3.0 GiB of packets in TMPDIR", "7 packets not shown at 4.0 GiB behind"]);
}

#[test]
fn a_full_disk_is_reported_at_once_and_the_waiting_packets_are_saved() {
    for (recording, words) in [(None, "30 packets lost"), (Some("all.pcapng"), "30 packets not shown")] {
        let (mut traffic, mut options) = (LiveTraffic::new(&production()), options());
        options.subject.recording = recording.map(str::to_owned);
        traffic.send(100);
        let (mut ui, folder) = (traffic.ui(&options, (80, 24)), tempfile::tempdir().unwrap());
        let path = folder.path().join("saved");
        ui.settle();
        traffic.feed.fall_behind();
        traffic.send(150);
        traffic.feed.run_out_of_space();
        traffic.send(30);
        ui.wait(Duration::from_secs(1));
        ui.draw();
        assert!(ui.app.input().backlog().waiting > 0);
        ui.assert_shown(&[&format!("{words}: TMPDIR full at "), "not enough space", "■ TMPDIR full"]);
        ui.press_with(&format!("s a w u {}", name(&path)), |ui| while ui.step() {});
        ui.settle();
        assert_eq!(read(catalog(), &path).packet_count(), 250);
        assert!(ui.notice().ends_with("it lacks the packets for which there was no room"), "{}", ui.notice());
        ui.press("q");
        assert!(ui.exit.take().unwrap().has_partial_save);
    }
}

#[test]
fn keys_for_another_file_wait_for_the_answer() {
    with_traffic(|ui, traffic, path| {
        fs::create_dir(path).unwrap();
        fs::copy(capture("tour.pcapng"), path.join("tour.pcapng")).unwrap();
        ui.press_with(&format!(r#": "open {}" enter : "7" enter"#, path.display()), TestUi::draw);
        ui.settle();
        ui.assert_shown(&[QUESTION, "q open"]);
        ui.press("q");
        ui.assert_shown(&[" 7/341 "]);
        assert!(traffic.feed.has_ended());
    });
}

#[test]
fn a_panic_is_reported_and_the_traffic_can_still_be_saved() {
    for (keys, task) in
        [("S", "sorting"), ("k", "decoding a message"), (r#"f "fetch" enter"#, "filtering"), ("8", "finding records")]
    {
        with_traffic(|ui, traffic, path| {
            ui.press_with(keys, TestUi::draw);
            assert!(ui.sabotage(task), "{task}");
            ui.settle();
            assert_eq!(ui.notice(), format!("internal error while {task}: sabotaged"));
            ui.press("tab");
            ui.assert_shown(&["internal error"]);
            ui.press(&format!("q s {}", name(path)));
            assert_eq!(read(catalog(), path).len(), traffic.messages_sent());
            assert!(ui.exit.take().unwrap().internal_error.is_some());
        });
    }
}

#[test]
fn a_worker_that_always_panics_does_not_keep_the_ui_busy() {
    let mut ui = start_ui(&options(), &capture("tour.pcapng"), (120, 35));
    let comes_to_rest = (0..200).any(|_| {
        ui.sabotage("listing messages");
        !ui.step_or_wait()
    });
    assert!(comes_to_rest && ui.notice().starts_with("internal error while listing"));
    let mut ui = start_ui(&options(), &capture("tour.pcapng"), (120, 35));
    ui.sabotage(INDEXING);
    ui.settle();
    ui.assert_shown(&["the rest of the input wasn't read"]);
}

#[test]
fn a_compressed_file_is_never_live() {
    // This time of day is more than half a day before the capture. In a stream, it would be that of the next day.
    let first = read(catalog(), &production()).status().first.unwrap();
    let hour = first.nanoseconds() / 3_600_000_000_000 % 24;
    let zone = format!("{:+03}:00", (20 - hour + 12) % 24 - 12).parse::<Zone>().unwrap();
    let filter = Filter::parse("time >= 06:00", catalog(), &zone).unwrap();
    let mut ui = start_ui(&Options { filter: Some(filter), zone, ..options() }, &production(), (120, 35));
    ui.advance(Duration::from_secs(5));
    ui.settle();
    assert_eq!((ui.app.list().len(), ui.app.list().selected()), (ui.app.index().len(), Some(1)));
    assert!(ui.app.screen().live_line().is_none());
    ui.press("q");
    assert!(ui.exit.is_some());
}

#[test]
fn an_idle_capture_says_what_it_listens_to() {
    let mut options = options();
    options.subject.switch = Some(Switch::default());
    options.subject.listening = Some(Listening::new("eth0", "port 1"));
    let mut traffic = LiveTraffic::new(&capture("44-java-none.pcap"));
    let mut ui = traffic.ui(&options, (80, 24));
    ui.settle();
    ui.assert_shown(&["no messages yet", "eth0", "port 1", "0 packets"]);
    traffic.send(3);
    ui.settle();
    ui.assert_shown(&["3 packets"]);
}

#[test]
fn copies_are_made_in_the_background_and_only_claimed_if_known() {
    with_traffic(|ui, _, _| {
        ui.press("g g space space");
        ui.press_with("c m", TestUi::draw);
        assert_eq!(ui.clipboard, None);
        ui.settle();
        assert_eq!(kafkascope_testing::lines(&ui.clipboard.take().unwrap()).len(), 2);
        assert!(ui.notice().starts_with("copied 2 messages"), "{}", ui.notice());
        ui.delivery = Delivery::Unconfirmed;
        ui.press("c h");
        assert!(!ui.notice().contains("copied") && ui.notice().contains("OSC 52"), "{}", ui.notice());
    });
}

#[test]
fn a_saved_file_that_was_replaced_no_longer_counts() {
    with_traffic(|ui, _, path| {
        ui.press(&format!("s a p {0} s m p {0} y q", name(path)));
        ui.assert_shown(&[QUESTION]);
    });
}

#[test]
fn cancelling_after_the_capture_has_ended_still_saves_all_of_it() {
    with_traffic(|ui, traffic, path| {
        ui.press_with(&format!("q s {}", name(path)), TestUi::draw);
        traffic.send(50);
        while !traffic.feed.has_ended() {
            assert!(ui.step_or_wait());
        }
        ui.press_with("ctrl-c", TestUi::draw);
        ui.assert_shown(&["the capture has ended already"]);
        ui.settle();
        assert!(ui.exit.is_none());
        assert_eq!(read(catalog(), path).len(), traffic.messages_sent());
    });
}

#[test]
fn an_opened_row_stays_in_each_view() {
    let views = [r#"f "fetch" enter 2"#, r#"f "fetch" enter 2 S j"#, r#"f "latency>1ms" enter"#, "2", "5", "8", "Z"];
    for view in views {
        with_traffic(|ui, traffic, _| {
            ui.press(&format!("{view} enter"));
            let shown = |ui: &TestUi| ui.app.message().shown().map(|view| view.message.reference());
            let opened = shown(ui);
            assert!(opened.is_some(), "{view}");
            for _ in 0..2 {
                traffic.send(200);
                while ui.step_or_wait() {
                    assert_eq!(shown(ui), opened, "{view}");
                }
            }
        });
    }
}

#[test]
fn going_back_from_a_message_leaves_a_save_running() {
    with_traffic(|ui, _, path| {
        ui.press_with(&format!("s m n {} enter esc", name(path)), TestUi::draw);
        ui.settle();
        assert!(path.exists());
    });
}

#[test]
fn a_narrow_window_has_all_answers_to_the_question() {
    with_traffic(|ui, _, _| {
        ui.resize(40, 10);
        ui.press("q");
        ui.assert_shown(&["s save, q quit, esc stay"]);
    });
}

/// Runs a test with a quiet stream that has lost a request, so that the 79 messages after it wait for that.
fn with_lost_packet(test: impl FnOnce(&mut TestUi, &Path)) {
    let mut traffic = LiveTraffic::new(&kafkascope_testing::capture_path("lost-packet"));
    traffic.send(usize::MAX);
    let mut ui = traffic.ui(&options(), (160, 35));
    ui.wait(Duration::from_millis(500));
    assert_eq!(ui.app.list().len(), 20);
    test(&mut ui, &tempfile::tempdir().unwrap().path().join("saved"));
}

#[test]
fn the_clock_ends_the_wait_for_a_lost_packet() {
    with_lost_packet(|ui, _| {
        ui.wait(Duration::from_secs(4));
        assert_eq!((ui.app.list().len(), ui.app.input().has_ended()), (99, false));
    });
}

#[test]
fn a_save_has_the_messages_behind_a_lost_packet() {
    for keys in ["s a p", "s a w p", r#"f "metadata" enter s a p"#] {
        with_lost_packet(|ui, path| {
            ui.press_with(&format!("{keys} {}", name(path)), |_| {});
            ui.wait(Duration::from_millis(900));
            assert_eq!(read(catalog(), path).len(), 99, "{keys}");
        });
    }
}

#[test]
fn packets_that_follow_a_save_of_packets_are_asked_about() {
    with_traffic(|ui, traffic, path| {
        ui.press(&format!("s a w u {}", name(path)));
        assert_eq!(read(catalog(), path).packet_count(), 100);
        traffic.send(1);
        ui.press("q");
        ui.assert_shown(&["1 packet arrived after your save: s save and quit"]);
    });
}

#[test]
fn failed_attempts_to_connect_can_be_saved_without_any_message() {
    let mut traffic = LiveTraffic::new(&kafkascope_testing::capture_path("icmp-reject"));
    traffic.send(usize::MAX);
    let (mut ui, folder) = (traffic.ui(&options(), (160, 35)), tempfile::tempdir().unwrap());
    let path = folder.path().join("refused.pcapng");
    ui.settle();
    assert!(ui.app.index().is_empty());
    ui.press("q");
    ui.assert_shown(&[QUESTION]);
    ui.press(&format!("esc s p {} q", name(&path)));
    assert!(ui.exit.is_some(), "{}", ui.text());
    assert_eq!(read(catalog(), &path).packet_count(), traffic.index_of_first(usize::MAX).packet_count());
}

#[test]
fn encrypted_packets_come_with_the_offer_of_decrypted_messages() {
    let capture = capture("44-kafkajs-tls13-chacha.pcap");
    let mut options = options();
    options.input.keys.add(&kafkascope_testing::read(&kafkascope_testing::key_log(&capture).unwrap()));
    for (keys, is_readable) in [("q s", false), ("q d", true), ("s a w p", false), ("s a w d", true)] {
        with_live_ui(&options, (&capture, u64::MAX), (160, 35), |ui, _| {
            let folder = tempfile::tempdir().unwrap();
            let path = folder.path().join("saved.pcapng");
            let (asking, answer) = keys.rsplit_once(' ').unwrap();
            ui.settle();
            ui.press(asking);
            ui.assert_shown(&["need the key log", "decrypted messages"]);
            ui.press(&format!("{answer} {}", name(&path)));
            let outcome = ui.exit.take().and_then(|exit| exit.saved).unwrap_or_else(|| ui.notice().to_owned());
            assert_eq!(outcome.contains("the key log"), !is_readable, "{outcome}");
            assert_eq!(read(catalog(), &path).len(), if is_readable { ui.app.index().len() } else { 0 }, "{keys}");
        });
    }
}
