use super::*;
use crate::stream::Close;

const CONNECT: &[u8] = b"CONNECT broker:9092 HTTP/1.1\r\nHost: broker:9092\r\n\r\n";
const CONNECTED: &[u8] = b"HTTP/1.1 200 Connection established\r\n\r\n";

/// The client address that the sink sees, and the data of each direction with the stream offset of the first byte.
#[derive(Debug, Default, PartialEq)]
struct Received {
    client: Option<SocketAddr>,
    data: [(Option<u64>, Vec<u8>); 2],
}

impl StreamSink for Received {
    fn open(&mut self, _: &Connection) {}

    fn data(&mut self, connection: &Connection, direction: Direction, bytes: &[u8], origin: Origin) {
        self.client = Some(connection.initiator);
        let (start, data) = &mut self.data[direction as usize];
        assert_eq!(*start.get_or_insert(origin.offset) + data.len() as u64, origin.offset);
        data.extend_from_slice(bytes);
    }

    fn gap(&mut self, _: &Connection, _: Direction, _: Gap) {}

    fn close(&mut self, _: &Connection, _: End) {}
}

/// Sends the alternating data of client and server in segments of at most `length` bytes.
fn receive(turns: &[&[u8]], length: usize) -> (Received, ProxyCounters) {
    let connection =
        Connection { initiator: SocketAddr::from(([10, 0, 0, 5], 40_000)), ..Connection::example(1, 0, 9092) };
    let mut streams = ProxyHandshakes::new(Received::default());
    streams.open(&connection);
    let mut sent = [0; 2];
    for (turn, bytes) in turns.iter().enumerate() {
        let direction = [Direction::Forward, Direction::Backward][turn % 2];
        for segment in bytes.chunks(length) {
            let offset = sent[turn % 2];
            let origin = Origin { packet: 1, offset, ..Origin::default() };
            streams.data(&connection, direction, segment, origin);
            sent[turn % 2] += segment.len() as u64;
        }
    }
    streams.close(&connection, Close::EndOfCapture.into());
    assert!(streams.states.is_empty());
    (streams.sink, streams.counters)
}

#[test]
fn removes_handshakes() {
    // PROXY protocol: section 2.1 has this line, section 2.2 the signature.
    let v1 = b"PROXY TCP4 192.168.0.1 192.168.0.11 56324 443\r\n";
    let v2 = b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0f\xc0\xa8\0\x01\xc0\xa8\0\x0b\xdc\x04\x01\xbb\x04\0\0";
    let local = b"\r\n\r\n\0\r\nQUIT\n\x20\0\0\0";
    let balancer = SocketAddr::from(([10, 0, 0, 5], 40_000));
    let client = SocketAddr::from(([192, 168, 0, 1], 56324));
    let [proxy_protocol, http, socks5] = [[1, 0, 0], [0, 1, 0], [0, 0, 1]]
        .map(|[proxy_protocol, http, socks5]| ProxyCounters { proxy_protocol, http, socks5 });
    let cases: [(&[&[u8]], SocketAddr, ProxyCounters); 7] = [
        (&[v1], client, proxy_protocol),
        (&[v2], client, proxy_protocol),
        (&[local], balancer, proxy_protocol),
        (&[b"PROXY UNKNOWN\r\n"], balancer, proxy_protocol),
        (&[CONNECT, CONNECTED], balancer, http),
        (
            &[b"\x05\x01\0", b"\x05\0", b"\x05\x01\0\x03\x06broker\x23\x84", b"\x05\0\0\x01\x0a\0\0\x02\x23\x84"],
            balancer,
            socks5,
        ),
        (
            &[
                b"\x05\x02\0\x02",
                b"\x05\x02",
                b"\x01\x04user\x06secret",
                b"\x01\0",
                b"\x05\x01\0\x01\x0a\0\0\x02\x23\x84",
                b"\x05\0\0\x04\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x01\x23\x84",
            ],
            balancer,
            socks5,
        ),
    ];
    for (handshake, client, counters) in cases {
        let skipped = [0, 1].map(|side| handshake.iter().skip(side).step_by(2).map(|turn| turn.len() as u64).sum());
        let mut turns = handshake.to_vec();
        if turns.len() % 2 == 1 {
            // The client doesn't wait for an answer.
            turns.push(b"");
        }
        turns.extend([&b"request"[..], b"response"]);
        for length in [1, 7, 1000] {
            let (received, counted) = receive(&turns, length);
            assert_eq!(counted, counters);
            assert_eq!(received.client, Some(client));
            let [request, response] = [&b"request"[..], b"response"].map(<[u8]>::to_vec);
            assert_eq!(received.data, [(Some(skipped[0]), request), (Some(skipped[1]), response)]);
        }
    }
}

#[test]
fn passes_on_everything_else() {
    let cases: [&[&[u8]]; 8] = [
        &[b"\0\0\0\x0arequest", b"response"],
        &[b"", b"server first", b"\x05\x01\0"],
        &[b"CONTINUE", b""],
        &[CONNECT, b"HTTP/1.1 407 Proxy Authentication Required\r\n\r\n", CONNECT],
        &[CONNECT, b""],
        &[b"\x05\x01\0", b"\x05\xff"],
        &[b"\x05\x01\0", b"\x05\0", b"\x05\x01\0\x01\x0a\0\0\x02\x23\x84", b"\x05\x05\0\x01\0\0\0\0\0\0"],
        &[&[b'C'; 9000]],
    ];
    for turns in cases {
        for length in [1, 7, 1000] {
            let (received, counters) = receive(turns, length);
            assert_eq!(counters, ProxyCounters::default());
            for side in [0, 1] {
                let sent: Vec<u8> = turns.iter().skip(side).step_by(2).flat_map(|turn| turn.to_vec()).collect();
                assert_eq!(received.data[side].1, sent);
            }
        }
    }
}
