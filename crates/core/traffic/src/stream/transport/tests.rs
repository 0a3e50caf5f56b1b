//! Segments as a sender and a receiver exchange them under RFC 2018, 2883 and 9293.

use kafkascope_base::time::Time;

use super::{Sent, Watch, Watcher};
use crate::capture::{Location, Segment, Signals};
use crate::stream::{Connection, Direction, Origin};

/// A client that sends, and a server that acknowledges. Sequence numbers wrap around after 1500 bytes.
struct Pair {
    watch: Option<Watch>,
    period: Option<i64>,
    packet: u64,
    time: Time,
    identifications: [u16; 2],
}

const ORIGIN: u32 = u32::MAX - 1500;

impl Pair {
    fn new() -> Self {
        let mut pair =
            Self { watch: None, period: None, packet: 0, time: Time::default(), identifications: [100, 200] };
        pair.data(0, 0).ack(0);
        pair
    }

    fn after(&mut self, milliseconds: i64) -> &mut Self {
        self.time = self.time.after(milliseconds * Time::MILLISECOND);
        self
    }

    fn add(
        &mut self,
        is_client: bool,
        (sequence, acknowledgment): (u32, u32),
        size: u32,
        signals: Signals,
    ) -> &mut Self {
        let address = "10.0.0.1:1".parse().unwrap();
        self.packet += 1;
        self.time = self.time.after(10_000);
        let segment = Segment {
            packet: self.packet,
            time: self.time,
            source: address,
            destination: address,
            sequence,
            acknowledgment: Some(acknowledgment),
            syn: false,
            fin: false,
            rst: false,
            payload: &[],
            place: Location::default(),
            truncated: size,
        };
        let next = &mut self.identifications[usize::from(is_client)];
        *next = next.wrapping_add(1);
        let signals = Signals { identification: signals.identification.or(Some(*next)), ..signals };
        let mut watcher = Watcher { period: self.period, signals, ..Watcher::default() };
        self.watch.get_or_insert_with(|| Watch::new(is_client, &segment, &mut watcher)).segment(
            is_client,
            &segment,
            &mut watcher,
        );
        self
    }

    fn data(&mut self, start: u32, size: u32) -> &mut Self {
        self.add(true, (ORIGIN.wrapping_add(start), 0), size, Signals::default())
    }

    fn ack(&mut self, end: u32) -> &mut Self {
        self.ack_with(end, Signals::default())
    }

    fn ack_with(&mut self, end: u32, signals: Signals) -> &mut Self {
        self.add(false, (0, ORIGIN.wrapping_add(end)), 0, signals)
    }

    fn sent(&mut self) -> [Sent; 2] {
        let connection = Connection { handshake: false, ..Connection::example(1, 40_000, 9092) };
        let transport = self.watch.as_mut().unwrap().report(&connection, true, None, self.time);
        [transport.client.sent, transport.server.sent]
    }

    /// Retransmissions, harmless ones, losses, and bytes that only the capture lost.
    fn counts(&mut self) -> [u64; 4] {
        let [sent, _] = self.sent();
        [sent.retransmissions, sent.harmless, sent.losses, sent.not_captured]
    }
}

const GAP: Signals = Signals {
    window: 0,
    window_scale: None,
    generator: None,
    is_window_closed: false,
    identification: None,
    timestamp: None,
    max_segment_size: None,
    reports_gap: true,
    reports_duplicate: false,
    has_cut_reports: false,
};
const NOTHING: Signals = Signals { reports_gap: false, ..GAP };

#[test]
fn loss_counts_on_either_side_of_the_capture_point() {
    let mut after = Pair::new();
    after.data(0, 1000).data(1000, 1000).ack_with(0, GAP).data(0, 1000).ack(2000);
    assert_eq!(after.counts(), [1, 0, 1, 0]);
    let mut before = Pair::new();
    before.data(1000, 1000).ack_with(0, GAP).data(0, 1000).ack(2000);
    assert_eq!(before.counts(), [1, 0, 1, 0]);
}

#[test]
fn old_stall_doesnt_hide_a_shorter_one_two_periods_later() {
    let longest = |pair: &mut Pair| pair.sent()[0].longest_stall.map(|stall| stall.duration / Time::SECOND);
    for (period, losses, seconds) in [(None, 2, 9), (Some(60 * Time::SECOND), 1, 3)] {
        let mut pair = Pair { period, ..Pair::new() };
        pair.data(0, 100).after(9000).data(0, 100).ack(100);
        pair.after(60_000).data(100, 100).ack(200);
        assert_eq!((pair.counts()[2], longest(&mut pair)), (1, Some(9)));
        pair.after(60_000).data(200, 100).after(3000).data(200, 100).ack(300);
        assert_eq!((pair.counts()[2], longest(&mut pair)), (losses, Some(seconds)));
    }
}

#[test]
fn acknowledged_bytes_were_only_lost_in_the_capture() {
    assert_eq!(Pair::new().data(1000, 1000).ack(2000).ack(2500).counts(), [0, 0, 0, 1500]);
}

#[test]
fn duplicates_at_the_receiver_are_harmless() {
    let duplicate = Signals { reports_duplicate: true, ..NOTHING };
    let mut probe = Pair::new();
    probe.data(0, 100).after(10).data(0, 100).ack(100).ack_with(100, duplicate);
    let [sent, _] = probe.sent();
    assert_eq!((probe.counts(), sent.recovery, sent.longest_stall), ([1, 1, 0, 0], 0, None));
    let mut lost_ack = Pair::new();
    lost_ack.data(0, 100).ack(100).after(200).data(0, 100).ack_with(100, duplicate);
    assert_eq!(lost_ack.counts(), [1, 1, 0, 0]);
}

#[test]
fn copies_and_reordered_packets_are_no_retransmissions() {
    let sent_as = |identification| Signals { identification: Some(identification), ..NOTHING };
    let mut copy = Pair::new();
    copy.add(true, (ORIGIN, 0), 100, sent_as(300)).after(30).add(true, (ORIGIN, 0), 100, sent_as(300)).ack(100);
    assert_eq!(copy.counts(), [0; 4]);
    let mut reordered = Pair::new();
    reordered.add(true, (ORIGIN + 100, 0), 100, sent_as(301)).ack_with(0, GAP);
    assert_eq!(reordered.add(true, (ORIGIN, 0), 100, sent_as(300)).ack(200).counts(), [0; 4]);
}

#[test]
fn silence_after_a_pause_is_a_stall_and_no_loss() {
    let mut pair = Pair::new();
    pair.after(60_000).data(0, 100).after(200).data(0, 100).after(400).data(0, 100);
    let stall = pair.sent()[0].last_stall.unwrap();
    let milliseconds = [stall.idle, stall.duration].map(|time| time / Time::MILLISECOND);
    assert_eq!((milliseconds, stall.repeats, stall.size, stall.is_heard), ([60_000, 600], 2, 100, false));
    assert_eq!(pair.counts(), [2, 0, 0, 0]);
}

#[test]
fn keep_alives_only_matter_without_an_answer() {
    let mut pair = Pair::new();
    pair.data(0, 100).ack(100).after(60_000).data(99, 1).ack(100);
    assert_eq!((pair.counts(), pair.sent()[0].last_stall), ([0; 4], None));
    pair.after(60_000).data(99, 0).after(1000).data(99, 0);
    assert_eq!(pair.sent()[0].last_stall.map(|stall| (stall.size, stall.repeats)), Some((0, 1)));
}

#[test]
fn probes_of_a_closed_window_are_no_stall() {
    let closed = Signals { is_window_closed: true, ..NOTHING };
    let mut pair = Pair::new();
    pair.data(0, 100).ack_with(100, closed).after(1000).data(100, 1).ack_with(100, closed).after(1200).ack(100);
    let [client, server] = pair.sent();
    assert_eq!((client.retransmissions, client.last_stall), (0, None));
    assert_eq!((server.zero_windows, server.zero_window_time / Time::MILLISECOND), (2, 2200));
    let [_, unprobed] = Pair::new().data(0, 100).ack_with(100, closed).after(20_000).ack(100).sent();
    assert_eq!(unprobed.zero_window_time, Time::SECOND / 2);
}

#[test]
fn any_segments_give_consistent_counts() {
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..300 {
        let mut pair = Pair::new();
        for _ in 0..100 {
            let mut number = || if random.u8(..20) == 0 { random.u32(..) } else { random.u32(..5000) };
            let (position, size) = (number(), number());
            let [reports_gap, reports_duplicate, is_window_closed] = [3, 3, 9].map(|odds| random.u8(..odds) == 0);
            pair.after(random.i64(-5..50));
            if random.bool() {
                pair.data(position, size);
            } else {
                pair.ack_with(position, Signals { is_window_closed, reports_gap, reports_duplicate, ..NOTHING });
            }
        }
        let [sent, _] = pair.sent();
        assert!(sent.harmless + sent.losses <= sent.retransmissions && sent.recovery >= 0, "{sent:?}");
        assert!(sent.not_captured <= sent.bytes && sent.unacknowledged <= sent.bytes, "{sent:?}");
    }
}

/// The same handshake results however a stream is divided, also from records that make no sense.
#[test]
fn handshakes_do_not_depend_on_segments() {
    let mut random = fastrand::Rng::with_seed(2);
    let mut stages = std::collections::BTreeSet::new();
    for _ in 0..2000 {
        let mut records = vec![(Direction::Forward, vec![22, 3, 1, 0, 4, 1, 0, 0, 0])];
        for _ in 0..random.usize(..12) {
            let length = random.choice([0, 2, 19, 35, 38, 90, 300]).unwrap();
            let mut body = vec![random.choice([1, 2, 11, 13]).unwrap(), 0, 0, length as u8];
            body.extend(std::iter::repeat_with(|| random.choice([0, 0, 3, 48]).unwrap()).take(length));
            let header = [random.u8(20..24), 3, 3, (body.len() >> 8) as u8, body.len() as u8];
            records.push((
                random.choice([Direction::Forward, Direction::Backward]).unwrap(),
                [&header[..], &body].concat(),
            ));
        }
        let [whole, divided] = [usize::MAX, random.usize(6..9)].map(|size| {
            let mut reader = crate::stream::tls::HandshakeReader::default();
            for (direction, bytes) in &records {
                bytes.chunks(size).for_each(|part| reader.push(*direction, part, Origin::default()));
            }
            reader.handshake().cloned().unwrap()
        });
        assert_eq!(whole, divided);
        stages.insert(whole.stage);
    }
    assert_eq!(stages.len(), 5);
}
