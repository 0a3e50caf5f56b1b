//! Captures made from frames.

use kafkascope_protocol::protocol::Side;

use super::encapsulation::block;

/// A pcapng file of raw IPv4: one connection including its handshake, with one packet per frame.
pub struct Capture {
    pub bytes: Vec<u8>,
    /// The next sequence numbers of client and broker.
    sequence: [u32; 2],
    microseconds: u64,
}

impl Capture {
    /// Starts a capture. The packets of the handshake have these comments.
    pub fn new(comments: &[&[u8]]) -> Self {
        let section = block(0x0a0d_0d0a, &[&0x1a2b_3c4d_u32.to_le_bytes()[..], &[1, 0, 0, 0], &[0xff; 8]].concat());
        let bytes = [section, block(1, &[101, 0, 0, 0, 0, 0, 4, 0])].concat();
        let mut capture = Self { bytes, sequence: [1000, 5000], microseconds: 1_700_000_000_000_000 };
        capture.segment(Side::Request, 0x02, &[], comments);
        capture.segment(Side::Response, 0x12, &[], comments);
        capture
    }

    pub fn push(&mut self, side: Side, frame: &[u8], comments: &[&[u8]]) {
        self.segment(side, 0x18, frame, comments);
    }

    /// Lets time pass before the next packet.
    pub fn wait(&mut self, milliseconds: u64) {
        self.microseconds += 1000 * milliseconds;
    }

    /// Closes the connection, and opens another one from the same port.
    pub fn reconnect(&mut self) {
        for flags in [0x11, 0x02] {
            self.segment(Side::Request, flags, &[], &[]);
            self.segment(Side::Response, flags | 0x10, &[], &[]);
        }
    }

    fn segment(&mut self, side: Side, flags: u8, payload: &[u8], comments: &[&[u8]]) {
        let (from, to) = if side == Side::Request { (0, 1) } else { (1, 0) };
        let (address, port) = ([[10, 0, 0, 9], [10, 0, 0, 1]], [51522_u16, 9092].map(u16::to_be_bytes));
        let sequence = self.sequence.map(u32::to_be_bytes);
        let packet = [
            &[0x45, 0][..],
            &(40 + payload.len() as u16).to_be_bytes(),
            &[0, 1, 0, 0, 64, 6, 0, 0],
            &address[from],
            &address[to],
            &port[from],
            &port[to],
            &sequence[from],
            &sequence[to],
            &[0x50, flags, 0xff, 0xff, 0, 0, 0, 0],
            payload,
        ]
        .concat();
        self.sequence[from] += payload.len() as u32 + u32::from(flags & 3 != 0);
        let [high, low] = [(self.microseconds >> 32) as u32, self.microseconds as u32].map(u32::to_le_bytes);
        let length = (packet.len() as u32).to_le_bytes();
        let mut body = [&[0; 4][..], &high, &low, &length, &length, &packet].concat();
        body.resize(body.len().next_multiple_of(4), 0);
        for comment in comments {
            body.extend([&1_u16.to_le_bytes()[..], &(comment.len() as u16).to_le_bytes(), comment].concat());
            body.resize(body.len().next_multiple_of(4), 0);
        }
        body.extend([0; 4]);
        self.bytes.extend(block(6, &body));
        self.microseconds += 700;
    }
}

/// Creates a capture of these frames. All packets have the same comments.
pub fn pcapng(frames: &[(Side, Vec<u8>)], comments: &[&[u8]]) -> Vec<u8> {
    let mut capture = Capture::new(comments);
    for (side, frame) in frames {
        capture.push(*side, frame, comments);
    }
    capture.bytes
}
