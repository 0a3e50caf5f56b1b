//! Packets, bits and the width of rows in the panes below the list.

use kafkascope_index::packets::{DecodedPacket, PacketRow};
use kafkascope_traffic::packet_tree::{Kind, Layer, Node, PacketTree};

use super::bytes::copy;
use super::{MONOCHROME, TestUi, capture, with_ui};
use crate::message::dissection::packet::Packet;
use crate::panes::view::Destination;

/// Four bytes of headers, and eight of a message from its offset 100 on. The last four are withheld.
fn packet(number: u64) -> Packet {
    let node = |kind, layer, (name, field, value): (&'static str, _, &str), bytes, (parent, descendants, depth)| Node {
        kind,
        layer,
        name: name.into(),
        field,
        value: value.into(),
        bytes,
        parent,
        descendants,
        depth,
    };
    let (ip, tcp, kafka) = (Layer::Network, Layer::Transport, Layer::Application);
    let nodes = vec![
        node(Kind::Group, Layer::Link, ("Packet", "frame", "12 bytes"), 0..12, (0, 8, 0)),
        node(Kind::Group, ip, ("IPv4", "ip", "a to b"), 0..2, (0, 1, 1)),
        node(Kind::Field, ip, ("Time to live", "ip.ttl", "64"), 0..2, (1, 0, 2)),
        node(Kind::Group, tcp, ("TCP", "tcp", "SYN,ACK"), 2..4, (0, 3, 1)),
        node(Kind::Field, tcp, ("Flags", "tcp.flags", "0x012"), 2..4, (3, 1, 2)),
        node(Kind::Bits { mask: 2 }, tcp, ("SYN", "tcp.flags.syn", "true"), 2..4, (4, 0, 3)),
        node(Kind::Fault, tcp, ("Options", "", "expected 4 bytes"), 4..4, (3, 0, 2)),
        node(Kind::Group, kafka, ("Payload", "tcp.payload", "8 bytes"), 4..12, (0, 1, 1)),
        node(Kind::Message { number: 20, offset: 100 }, kafka, ("#20", "", "part 2 of 2"), 4..12, (7, 0, 2)),
    ];
    let decoded = DecodedPacket {
        row: PacketRow { number, ..PacketRow::default() },
        bytes: b"\0\x40\x50\x12user\0\0\0\0".to_vec(),
        withheld: std::iter::once(8..12).collect(),
        tree: PacketTree { nodes },
        file_offset: Some(0x1000),
    };
    Packet::new(decoded, false)
}

fn show_packet(ui: &mut TestUi, number: u64) {
    let panes = ui.message_mut();
    panes.packet = Some(number);
    assert!(panes.is_loading() && panes.want_packet());
    panes.show_packet(Ok(packet(number)), 20);
    ui.settle();
}

fn with_tour(size: (u16, u16), test: impl FnOnce(&mut TestUi)) {
    with_ui(&capture("tour.pcapng"), size, MONOCHROME, test);
}

#[test]
fn packet_takes_the_place_of_the_message() {
    with_tour((140, 40), |ui| {
        ui.press(r#": "20" enter : "0x2a" enter"#);
        show_packet(ui, 7);
        ui.assert_shown(&[
            "packet 7",
            "▾ IPv4 a to b",
            "▾ Flags = 0x012",
            "#20 (part 2 of 2)",
            "** ** ** **",
            ".@P.user",
        ]);
        assert_eq!(ui.app.message().message_byte(), Some((20, 100)));
        ui.press(r#": "0x6" enter"#);
        assert_eq!(ui.app.message().message_byte(), Some((20, 102)));
        ui.press(r#": "0xc" enter"#);
        assert_eq!(ui.notice(), "no byte at 0x000c (12); packet 7 has 0x0000 to 0x000b");
        ui.press("o");
        ui.assert_shown(&["0x1006 (4102), byte 3 of 8 in #20"]);
        ui.press("o");
        assert_eq!(ui.notice(), "offsets in the packet");
        for key in ["R", "p"] {
            ui.press(key);
            assert_eq!(ui.notice(), "this key is for messages; press z for the message in this packet", "{key}");
        }
        ui.message_mut().packet = None;
        ui.settle();
        ui.assert_shown(&["0x002a (42), byte 3 of 4 in ControllerId"]);
    });
}

#[test]
fn fields_of_packets_are_selected_and_copied() {
    with_tour((140, 40), |ui| {
        ui.message_mut().select_packet_byte(7, 3);
        show_packet(ui, 7);
        ui.press("tab l l");
        ui.assert_shown(&[".... .... .... ..1. = SYN: true"]);
        assert_eq!(["v", "p", "h"].map(|form| copy(ui, form)), ["true", "tcp.flags.syn", "50 12"]);
        show_packet(ui, 8);
        assert_eq!(copy(ui, "p"), "tcp.flags.syn");
        ui.press("e");
        ui.assert_shown(&["!! Options expected 4 bytes  [0x0004, 0B]"]);
        ui.press("e");
        assert_eq!(ui.notice(), "no more faults in this packet");
        ui.press("V l l l");
        assert_eq!(copy(ui, "v"), "user");
        for keys in ["l c h", "esc c h", "c v"] {
            ui.press(keys);
            assert!(ui.notice().contains("--show-secrets") && ui.clipboard.is_none(), "{keys}: {}", ui.notice());
        }
    });
}

/// According to tshark, packet 37 has 66 bytes of headers, and then the 71 bytes of message 20.
#[test]
fn packets_are_loaded_from_the_capture() {
    with_tour((140, 50), |ui| {
        ui.message_mut().packet = Some(37);
        ui.message_mut().select_packet_byte(37, 66 + 0x2a);
        ui.settle();
        ui.assert_shown(&["packet 37 ", " UTC ─ 127.0.0.1:9092 -> 127.0.0.1:45460", "▸ IPv4", "▾ TCP"]);
        assert_eq!(ui.app.message().message_byte(), Some((20, 0x2a)));
        ui.message_mut().packet = Some(1 << 40);
        ui.settle();
        ui.assert_shown(&["packet 1099511627776: "]);
        assert_eq!(ui.app.message().message_byte(), None);
    });
}

/// Message 83 has one gzip batch. Its attributes are at 0x51, and so its records at 0x79.
#[test]
fn bytes_of_messages_are_selected_and_reported() {
    with_tour((140, 40), |ui| {
        ui.message_mut().destination = Some((83, Destination::Byte(0x52)));
        ui.press(r#": "83" enter"#);
        assert_eq!(ui.app.message().message_byte(), Some((83, 0x52)));
        ui.press("tab tab b l l");
        assert_eq!(ui.app.message().message_byte(), Some((83, 0x79)));
    });
}

/// The masks are those of Kafka's `DefaultRecordBatch`. Message 219 has a transactional batch.
#[test]
fn attributes_unfold_into_bits() {
    with_tour((160, 50), |ui| {
        ui.press(r#": "219" enter : "0x54" enter shift-tab enter"#);
        ui.assert_shown(&[
            "▾ attributes = 16 (none",
            ".... .... .... .000 = compression: none",
            ".... .... .... 0... = timestamp: CreateTime",
            ".... .... ...1 .... = transactional: true",
            ".... .... ..0. .... = control: false",
            ".... .... .0.. .... = delete horizon: false",
            "0000 0000 0... .... = unused: 0",
        ]);
        ui.press("j j j");
        ui.assert_shown(&["[0x0054, 2B]", "Whether the batch is part of a transaction"]);
        ui.resize(80, 40);
        ui.settle();
        ui.assert_shown(&["… ...1 .... = transactional: true"]);
        ui.press("enter");
        ui.assert_shown(&["▸ attributes"]);
        assert_eq!(copy(ui, "v"), "16");
    });
}

#[test]
fn rows_are_as_long_as_the_tree_allows() {
    for (width, last, next) in [(100, "+7", "+8"), (151, "+7", "+8"), (152, "+f", "10 11"), (200, "+f", "10 11")] {
        with_tour((width, 30), |ui| {
            ui.press(r#": "20" enter : "0x31" enter"#);
            ui.assert_shown(&[last, "..127.0."]);
            assert!(!ui.text().contains(next), "{}", ui.text());
        });
    }
}
