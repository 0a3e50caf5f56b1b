//! Live input whose temporary copy has a limit, as with a ring.

use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::frame;
use kafkascope_traffic::capture::LinkType;
use kafkascope_traffic::pcapng::{self, GeneratedTcp, Resolution};

use super::*;

const LIMIT: u64 = 256 << 10;

/// A Metadata v1 request for no topics.
fn request(client: &str, correlation: u32) -> Vec<u8> {
    frame(&[b"\0\x03\0\x01", &correlation.to_be_bytes(), &[0, client.len() as u8], client.as_bytes(), &[0; 4]])
}

fn response(correlation: u32) -> Vec<u8> {
    frame(&[&correlation.to_be_bytes(), b"\0\0\0\x01\0\0\0\x01\0\x0810.0.0.2\0\0\x23\x84\xff\xff\0\0\0\x01\0\0\0\0"])
}

/// Rounds of four messages: a request on a lasting connection, an exchange on a short one, and the first one's response.
struct Traffic {
    lasting: GeneratedTcp,
    rounds: u32,
    input: Feed,
}

impl Traffic {
    fn connect(out: &mut Vec<u8>, number: u32, time: Time) -> GeneratedTcp {
        let client = ([10, 0, 0, 1], 20_000 + number as u16).into();
        let mut tcp = GeneratedTcp::new(client, ([10, 0, 0, 2], 9092).into(), number.into());
        tcp.handshake(out, time);
        tcp
    }

    fn start(input: Feed) -> Self {
        let mut out = Vec::new();
        pcapng::section_header(&mut out, None, None);
        pcapng::interface(&mut out, LinkType::RAW, Resolution::Nanoseconds);
        let lasting = Self::connect(&mut out, 0, Time::default());
        input.write(&out);
        Self { lasting, rounds: 0, input }
    }

    /// Sends more rounds, and waits until the UI has them.
    fn send(&mut self, ui: &mut TestUi, rounds: u32) {
        let mut out = Vec::new();
        for round in self.rounds + 1..=self.rounds + rounds {
            let time = |step: i64| Time::from_nanoseconds(i64::from(round) * Time::SECOND + step * Time::MILLISECOND);
            self.lasting.data(&mut out, Side::Request, &request("lasting", round), time(0));
            let mut short = Self::connect(&mut out, round, time(1));
            short.data(&mut out, Side::Request, &request("short", 1), time(2));
            short.data(&mut out, Side::Response, &response(1), time(3));
            short.close(&mut out, Side::Request, false, time(4));
            short.close(&mut out, Side::Response, false, time(5));
            self.lasting.data(&mut out, Side::Response, &response(round), time(6));
        }
        self.rounds += rounds;
        self.input.write(&out);
        let messages = u64::from(self.rounds) * 4;
        ui.wait_for(|ui| ui.app.index().len() == messages);
        ui.draw();
    }
}

fn with_limited_ui(test: impl FnOnce(&mut TestUi, Traffic)) {
    let traffic = Traffic::start(Feed::default());
    let mut captures = Captures::new();
    captures.limit_spools(LIMIT);
    test(&mut TestUi::start(&options(), traffic.input.open(captures), (220, 40), MONOCHROME), traffic);
}

fn end(ui: &mut TestUi, traffic: &Traffic) {
    traffic.input.drain();
    ui.wait_for(|ui| ui.app.index().status().finished);
    ui.settle();
}

#[test]
fn memory_levels_off_while_numbers_keep_counting() {
    with_limited_ui(|ui, mut traffic| {
        // The largest size would depend on how soon the indexer gets to forget after it has listed the messages.
        let mut median = |ui: &mut TestUi| {
            let mut sizes = [(); 20].map(|()| {
                traffic.send(ui, 50);
                ui.app.index().memory()
            });
            sizes.sort_unstable();
            sizes[sizes.len() / 2]
        };
        let [_, early, _, late] = [(); 4].map(|()| median(ui));
        assert!(late < early + early / 4, "{early}, then {late}");
        ui.wait_for(|ui| ui.app.list().selected() == Some(16_000));
        end(ui, &traffic);

        let index = &*std::sync::Arc::clone(ui.app.index());
        let forgotten = index.forgotten();
        ui.assert_shown(&["16000 messages", &format!("first {} forgotten", forgotten.messages)]);
        assert!(!ui.text().contains("following"), "{}", ui.text());
        let kept_bytes = (16_000 - forgotten.messages) * index.status().bytes / 16_000;
        assert!((LIMIT * 49 / 100..LIMIT * 76 / 100).contains(&kept_bytes), "{kept_bytes}");
        let mut buffer = MessageBuffer::default();
        assert!(index.message(forgotten.messages, &mut buffer).is_err());
        for number in forgotten.messages + 1..=16_000 {
            let round = number.div_ceil(4) as u32;
            let (expected, asked) = match number % 4 {
                1 => (request("lasting", round), None),
                2 => (request("short", 1), None),
                3 => (response(1), Some(number - 1)),
                _ => (response(round), Some(number - 3)),
            };
            let message = index.message(number, &mut buffer).unwrap();
            assert_eq!(message.frame, expected, "#{number}");
            let is_cut = asked.is_some_and(|request| request <= forgotten.messages);
            assert_eq!(message.answers_earlier_request(), is_cut, "#{number}");
            assert_eq!(message.request.map(|answered| answered.request), asked.filter(|_| !is_cut), "#{number}");
        }
        let packets: Vec<u64> = (forgotten.packets + 1..=index.packet_count()).collect();
        let carried = index.packet_rows(&packets).into_iter().flat_map(|row| row.unwrap().messages);
        assert!(carried.eq(forgotten.messages + 1..=16_000));
    });
}

#[test]
fn filter_and_selection_survive_until_the_message_is_forgotten() {
    with_limited_ui(|ui, mut traffic| {
        traffic.send(ui, 400);
        ui.press_with(r#"f "client_id=lasting request" enter"#, TestUi::draw);
        ui.wait_for(|ui| ui.app.list().selected() == Some(1597));
        ui.press_with("k", TestUi::draw);
        let before = ui.app.index().forgotten();
        while ui.app.index().forgotten() == before {
            traffic.send(ui, 5);
        }
        ui.draw();
        assert_eq!(ui.app.list().selected(), Some(1593));
        traffic.send(ui, 600);
        end(ui, &traffic);

        let first = ui.app.index().forgotten().messages + 1;
        let expected = (first..=ui.app.index().len()).filter(|number| number % 4 == 1);
        assert_eq!(ui.app.list().messages().subset, Some(expected.collect()));
        ui.press(r#": "1593" enter"#);
        assert_eq!(ui.notice(), "#1593 is forgotten; only the latest messages are kept");
    });
}

#[test]
fn views_cover_the_messages_that_are_left() {
    for view in ["2", "3", "4", "5", "6", "7", "8", "9", "Z"] {
        with_limited_ui(|ui, mut traffic| {
            traffic.send(ui, 100);
            ui.press_with(view, TestUi::draw);
            traffic.send(ui, 500);
            end(ui, &traffic);
            let forgotten = ui.app.index().forgotten();
            let kept = 2400 - forgotten.messages;
            ui.press("g g");
            let screen = ui.text();
            assert!(!screen.contains("unreadable") && !screen.contains("there is no"), "{screen}");
            match ui.app.views().shown {
                action::ViewKind::Exchanges => assert_eq!(ui.app.list().selected(), Some(forgotten.messages + 1)),
                action::ViewKind::Overview => ui.assert_shown(&[&format!("{kept} messages examined")]),
                action::ViewKind::Packets => {
                    assert_eq!(ui.app.views().packets.selected(), Some(forgotten.packets + 1));
                    assert_eq!(ui.place().1, ui.app.index().packet_count() - forgotten.packets);
                }
                _ => {}
            }
        });
    }
}

#[test]
fn saves_the_messages_that_are_left() {
    with_limited_ui(|ui, mut traffic| {
        traffic.send(ui, 600);
        end(ui, &traffic);
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("left.pcapng");
        ui.press(&format!("s a p ctrl-u \"{}\" enter", file.display()));
        assert!(file.exists(), "{}", ui.text());
        assert_eq!(read(ui.app.index().catalog(), &file).len(), 2400 - ui.app.index().forgotten().messages);
    });
}

#[test]
fn copied_cells_are_no_formulas() {
    with_limited_ui(|ui, mut traffic| {
        let mut out = Vec::new();
        traffic.lasting.data(&mut out, Side::Request, &request("=1+1", 1), Time::default());
        traffic.input.write(&out);
        end(ui, &traffic);
        ui.press("6");
        for keys in ["c r", "c t"] {
            let copied = ui.copied(keys);
            assert!(copied.split(['\t', '\n']).any(|cell| cell == "'=1+1"), "{copied}");
        }
    });
}
