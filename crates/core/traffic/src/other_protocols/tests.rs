use kafkascope_protocol::protocol::{Catalog, Side};

use super::*;

/// `ApiVersions` v3 with client id `c1`.
fn request() -> Vec<u8> {
    let body = [0, 18, 0, 3, 0, 0, 0, 7, 0, 2, b'c', b'1', 0, 1, 1, 0];
    [&16_u32.to_be_bytes()[..], &body].concat()
}

#[test]
fn kafka_frames_are_not_recognized() {
    assert_eq!(identify_protocol(&request()), None);
    assert_eq!(identify_protocol(&[request(), request()].concat()), None);
    assert_eq!(identify_protocol(&request()[..15]), None, "truncated");
    assert_eq!(identify_protocol(&[0, 0, 0, 6, 0, 0, 0, 7, 0, 0]), None, "a response");
    assert_eq!(identify_protocol(&[]), None);
    assert_eq!(explain_size(16, &request()), None);
    assert_eq!(explain_size(1_000_000, &[0, 15, 66, 64, 0, 0, 0, 1, 0]), None);
}

#[test]
fn recognizes_tls() {
    let hello = [0x16, 3, 1, 0, 0xc4, 1, 0, 0, 0xc0, 3, 3];
    assert_eq!(identify_protocol(&hello), Some(OtherProtocol::Tls { content: 22, version: 0x0301, detail: Some(1) }));
    assert!(
        identify_protocol(&hello)
            .unwrap()
            .to_string()
            .starts_with("a TLS record (handshake: ClientHello; record version TLS 1.0)")
    );
    // As in a broker's log: "Invalid receive (size = 369295616 larger than 104857600)".
    let text = explain_size(369_295_616, &[]).unwrap();
    assert!(text.contains("369295616") && text.contains("TLS record (handshake"), "{text}");
    // handshake_failure is 40 (RFC 8446, section 6.2).
    let alert = [0x15, 3, 3, 0, 2, 2, 40];
    assert_eq!(identify_protocol(&alert), Some(OtherProtocol::Tls { content: 21, version: 0x0303, detail: Some(40) }));
    assert!(identify_protocol(&alert).unwrap().to_string().contains("handshake_failure"));
    // As in a Java client's log: "Received an unexpected ... size 352518912".
    assert!(explain_size(352_518_912, &[]).unwrap().contains("alert"));
    std::assert_matches!(identify_protocol(&[0x17, 3, 3, 0, 40, 1]), Some(OtherProtocol::Tls { content: 23, .. }));
    assert_eq!(identify_protocol(&[0x80, 0x2e, 1, 3, 1, 0, 0x15]), Some(OtherProtocol::Ssl2Hello));
    assert_eq!(identify_protocol(&[0x16, 3, 1, 0xff, 0xff, 0, 0]), None, "longer than a record can be");
}

#[test]
fn recognizes_text_protocols() {
    let cases: [(&[u8], OtherProtocol); 20] = [
        (b"GET / HTTP/1.1\r\n", OtherProtocol::HttpRequest("GET")),
        (b"POST /topics", OtherProtocol::HttpRequest("POST")),
        (b"POST", OtherProtocol::HttpRequest("POST")),
        (b"PUT /", OtherProtocol::HttpRequest("PUT")),
        (b"HEAD / HTTP/1.0", OtherProtocol::HttpRequest("HEAD")),
        (b"HTTP/1.1 400 Bad Request\r\n", OtherProtocol::HttpResponse(Some(400))),
        (b"HTTP", OtherProtocol::HttpResponse(None)),
        (b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", OtherProtocol::Http2),
        (b"SSH-2.0-OpenSSH_9.6\r\n", OtherProtocol::Ssh),
        (b"PROXY TCP4 10.0.0.1 10.0.0.2 51522 9092\r\n", OtherProtocol::Proxy(1)),
        (b"\x0d\x0a\x0d\x0a\x00\x0d\x0a\x51\x55\x49\x54\x0a\x21\x11\x00\x0c", OtherProtocol::Proxy(2)),
        (b"ruok", OtherProtocol::ZooKeeper(*b"ruok")),
        (b"mntr\n", OtherProtocol::ZooKeeper(*b"mntr")),
        (b"stat\r\n", OtherProtocol::ZooKeeper(*b"stat")),
        (b"{\"type\":\"response\"}", OtherProtocol::Json),
        (b"[\n  {\"id\": 1}]", OtherProtocol::Json),
        (b"*1\r\n$4\r\nPING\r\n", OtherProtocol::Redis),
        (b"-ERR unknown command", OtherProtocol::Redis),
        (b"+OK\r\n", OtherProtocol::Redis),
        (b"\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\x03", OtherProtocol::Gzip),
    ];
    for (bytes, protocol) in cases {
        assert_eq!(identify_protocol(bytes), Some(protocol), "{}", bytes.escape_ascii());
        let size = i32::from_be_bytes(*bytes.first_chunk().unwrap());
        assert!(explain_size(size, bytes).is_some());
    }
    // "GET " is 1195725856, as in "Invalid receive (size = 1195725856 larger than 104857600)".
    assert!(explain_size(1_195_725_856, b"").unwrap().contains("HTTP request (GET)"));
    assert_eq!(identify_protocol(b"statistics"), None);
    assert_eq!(identify_protocol(b"GETAWAY"), None);
}

/// The codes are those of RFC 854 and RFC 1184. A key that sends a signal is followed by DO TIMING-MARK (RFC 860).
#[test]
fn recognizes_telnet() {
    for (bytes, name) in [
        (&b"\xff\xf4\xff\xfd\x06"[..], "ctrl-c"),
        (b"\xff\xed\xff\xfd", "ctrl-z"),
        (b"\xff\xf3\xff\xfd", "break"),
        (b"\xff\xec\xff\xec", "ctrl-d"),
        (b"\xff\xf6\r\n", "are you there"),
        (b"\xff\xfd\x03\xff\xfb\x18", "options"),
        (b"\xff\xfb\x1f\xff", "options"),
    ] {
        let text = identify_protocol(bytes).unwrap().to_string();
        assert!(text.starts_with("a telnet command") && text.contains(name), "{text}");
    }
    for size in [-2_i32, -256, -65_536, -720_896, -200_000] {
        assert_eq!(identify_protocol(&size.to_be_bytes()), None, "{size}");
    }
}

#[test]
fn recognizes_memory_patterns() {
    for pattern in [0xAAAA_AAAA_u32, 0xCCCC_CCCC, 0xDEAD_BEEF, 0xFFFF_FFFF] {
        assert_eq!(identify_protocol(&pattern.to_be_bytes()), Some(OtherProtocol::Fill(pattern)));
    }
    assert!(explain_size(-1, &[]).unwrap().contains("-1: a null length"));
    assert_eq!(identify_protocol(&[0; 64]), Some(OtherProtocol::Fill(0)));
    assert!(identify_protocol(&0xAAAA_AAAA_u32.to_be_bytes()).unwrap().to_string().contains("0xAAAAAAAA"));
}

#[test]
fn recognizes_misread_frames() {
    let request = request();
    let surplus = [&[7][..], &request].concat();
    assert_eq!(identify_protocol(&surplus), Some(OtherProtocol::ExtraBytes { extra: 1, size: 16 }));
    assert_eq!(identify_protocol(&request[1..]), Some(OtherProtocol::MissingBytes { missing: 1, size: 16 }));
    assert_eq!(identify_protocol(&request[3..]), Some(OtherProtocol::MissingBytes { missing: 3, size: 16 }));
    assert!(explain_size(4096, &request[1..]).unwrap().contains("first 1 byte is missing"));
    let little = [&16_u32.to_le_bytes()[..], &request[4..]].concat();
    assert_eq!(identify_protocol(&little), Some(OtherProtocol::LittleEndianSize(16)));
    assert_eq!(identify_protocol(&request[4..]), Some(OtherProtocol::MissingSize { api_key: 18, api_version: 3 }));
    // 5 is too small for a frame size, and 83,886,080 doesn't match.
    let short = identify_protocol(&[&5_u32.to_be_bytes()[..], &request[4..]].concat());
    assert!(!matches!(short, Some(OtherProtocol::LittleEndianSize(_))), "{short:?}");
}

#[test]
fn recognizes_batches() {
    // An empty batch: length 49, magic 2 at offset 16.
    let mut batch = vec![0; 61];
    batch[11] = 49;
    batch[16] = 2;
    assert_eq!(identify_protocol(&batch), Some(OtherProtocol::RecordBatch(2)));
    assert!(identify_protocol(&batch).unwrap().to_string().contains("record batch (magic 2)"));
    // A message with magic 1: offset, length 22, CRC, magic, attributes, timestamp, null key, null value.
    let mut message = vec![0; 34];
    message[11] = 22;
    message[16] = 1;
    message[26..].fill(0xff);
    assert_eq!(identify_protocol(&message), Some(OtherProtocol::RecordBatch(1)));
}

#[test]
fn recognizes_packets() {
    let mut packet = vec![0x45, 0, 0, 60, 0, 1, 0x40, 0, 64, 6, 0, 0, 127, 0, 0, 1, 127, 0, 0, 1];
    packet.extend([0xc9, 0x42, 0x23, 0x84, 0, 0, 0, 1, 0, 0, 0, 1, 0x50, 0x18, 2, 0, 0, 0, 0, 0]);
    packet.extend(request());
    assert_eq!(identify_protocol(&packet), Some(OtherProtocol::Packet(40)));
    let ethernet = [&[2, 0, 0, 0, 0, 1, 2, 0, 0, 0, 0, 2, 8, 0][..], &packet].concat();
    assert_eq!(identify_protocol(&ethernet), Some(OtherProtocol::Packet(54)));
}

#[test]
fn explains_invalid_sizes() {
    assert!(explain_size(0, &[0, 0, 0, 0, 1]).unwrap().contains("correlation id"));
    assert!(explain_size(-2, &[]).unwrap().contains("negative"));
    assert!(explain_size(200_000_000, &[]).unwrap().contains("socket.request.max.bytes"));
    assert!(explain_size(i32::from_be_bytes(*b"HELO"), &[]).unwrap().contains("\"HELO\""));
}

/// New APIs are recognized as soon as they have a schema.
#[test]
fn recognizes_requests_of_every_api() {
    let catalog = Catalog::builtin();
    for api in catalog.apis() {
        let api_version = catalog.api_versions(api.key, Side::Request).last;
        // A long client id, so that the length of the header can't be mistaken for an API key.
        let header =
            [&api.key.0.to_be_bytes()[..], &api_version.to_be_bytes(), &[0, 0, 0, 7, 0, 200], &[b'c'; 200]].concat();
        assert_eq!(
            identify_protocol(&header),
            Some(OtherProtocol::MissingSize { api_key: api.key.0, api_version }),
            "{}",
            api.name
        );
    }
}

proptest::proptest! {
    #[test]
    fn never_panics(
        bytes in proptest::collection::vec(proptest::num::u8::ANY, 0..80),
        size in proptest::num::i32::ANY,
    ) {
        if let Some(protocol) = identify_protocol(&bytes) {
            proptest::prop_assert!(!protocol.to_string().is_empty());
        }
        explain_size(size, &bytes);
    }

    /// Complete frames are never mistaken for another protocol.
    #[test]
    fn complete_frames_are_not_recognized(body in proptest::collection::vec(proptest::num::u8::ANY, 12..80)) {
        let frame = [&(body.len() as u32).to_be_bytes()[..], &body].concat();
        proptest::prop_assert_eq!(identify_protocol(&frame), None);
    }
}
