//! Adds to a capture on this host what its packets don't show: that time passes without any, and whose connections they are.
//!
//! Both become blocks of the capture, between its packets. So a viewer that is behind, a temporary copy and a recording all
//! get them at the right place.

use std::collections::VecDeque;
use std::io::{self, Read};
use std::time::Duration;

use kafkascope_base::time::Time;
use kafkascope_traffic::capture::{Packet, own_blocks, segment};

use super::blocks::{Format, Kind, Links, PacketTimes};
use super::conversion::Conversion;
use super::tool::Tool;
use super::{ClientFinder, Clock, LiveOptions};

/// The source fails with [`io::ErrorKind::TimedOut`] when it has been silent for this long.
pub(super) const SILENCE: Duration = Duration::from_millis(50);
/// Time between two clock blocks.
pub const CLOCK_INTERVAL: i64 = 200 * Time::MILLISECOND;
/// Our own program writes its counters every second, so it is stopped or starved if it is silent for longer.
const MAX_SILENCE_OF_OWN_PROGRAM: i64 = 1500 * Time::MILLISECOND;
/// A packet that is older than the capture by more than this doesn't have its time from our clock.
const MAX_HEAD_START: i64 = 10 * Time::SECOND;

/// The state between the reads of a capture.
#[derive(Debug)]
pub(super) struct Annotator {
    pub(super) conversion: Conversion,
    connections: Connections,
    /// What the next reads return.
    ready: VecDeque<u8>,
    /// For how many nanoseconds the program may hold back packets.
    lag: i64,
    is_own_program: bool,
    started: Time,
    /// When the program last wrote anything.
    heard: Time,
    last_clock_block: Time,
}

/// Follows the packets in the bytes of a capture. They stay where they are, because traffic can be as fast as a few copies.
#[derive(Debug)]
struct Connections {
    format: Format,
    links: Links,
    times: PacketTimes,
    /// A copy of the block that the last bytes have begun.
    partial: Vec<u8>,
    last_packet: Option<Time>,
    finder: Option<ClientFinder>,
}

impl Annotator {
    pub(super) fn new(tool: &Tool, options: &LiveOptions, finder: Option<ClientFinder>) -> Self {
        let mut conversion = Conversion::new();
        conversion.origin = Some((options.interface.clone(), options.filter.clone()));
        let (links, times, partial, last_packet) = Default::default();
        let now = Clock::System.now();
        Self {
            conversion,
            connections: Connections { format: Format::Unknown, links, times, partial, last_packet, finder },
            ready: VecDeque::new(),
            lag: tool.lag().as_nanos() as i64,
            is_own_program: tool.is_own(),
            started: now,
            heard: now,
            last_clock_block: now,
        }
    }

    pub(super) fn finder(&self) -> Option<&ClientFinder> {
        self.connections.finder.as_ref()
    }

    /// Reads from a source, and adds its own blocks.
    pub(super) fn read(&mut self, source: &mut impl Read, buffer: &mut [u8]) -> io::Result<usize> {
        while self.ready.is_empty() {
            let before = Clock::System.now();
            let bytes = match source.read(buffer) {
                Ok(0) => return Ok(0),
                Ok(count) => buffer.split_at(count).0,
                Err(error) if error.kind() == io::ErrorKind::TimedOut => {
                    self.pass_silence(before);
                    continue;
                }
                Err(error) => return Err(error),
            };
            self.heard = Clock::System.now();
            if !self.conversion.passes_unchanged() {
                let converted = self.conversion.convert(bytes);
                let (end, own) = self.connections.follow(converted);
                let (complete, rest) = converted.split_at(end);
                for bytes in [complete, &own, rest] {
                    self.ready.extend(bytes);
                }
                self.conversion.check()?;
                continue;
            }
            let (end, own) = self.connections.follow(bytes);
            if own.is_empty() {
                return Ok(bytes.len());
            }
            self.ready.extend(own);
            self.ready.extend(bytes.split_at(end).1);
            return Ok(end);
        }
        self.ready.read(buffer)
    }

    /// The program has had nothing to write since a time.
    fn pass_silence(&mut self, since: Time) {
        let Connections { format: Format::PcapNg(order), last_packet: Some(last_packet), .. } = self.connections else {
            return;
        };
        let is_stuck = self.is_own_program && since.since(self.heard) > MAX_SILENCE_OF_OWN_PROGRAM;
        let is_replay = self.started.since(last_packet) > MAX_HEAD_START;
        if is_stuck || is_replay || !self.connections.partial.is_empty() {
            return;
        }
        let complete_until = since.after(-self.lag);
        self.ready.extend(self.connections.clients(complete_until));
        if complete_until.since(last_packet).min(complete_until.since(self.last_clock_block).abs()) >= CLOCK_INTERVAL {
            self.last_clock_block = complete_until;
            self.ready.extend(own_blocks::clock(complete_until, order));
        }
    }
}

impl Connections {
    /// Takes the next bytes. Returns the end of the last block that they complete, and the blocks to insert there.
    fn follow(&mut self, bytes: &[u8]) -> (usize, Vec<u8>) {
        let Some(mut end) = self.complete_partial(bytes) else { return (0, Vec::new()) };
        let mut last_packet = None;
        while let Some(rest) = bytes.get(end..)
            && let Some((kind, length)) = self.format.next(rest)
        {
            let block = rest.split_at(length).0;
            self.block(kind, block);
            last_packet = if kind == Kind::Packet { Some(block) } else { last_packet };
            end += length;
        }
        self.partial.extend_from_slice(bytes.split_at(end).1);
        self.last_packet = last_packet.and_then(|block| self.times.of(self.format, block)).or(self.last_packet);
        (end, self.last_packet.filter(|_| end > 0).map_or_default(|time| self.clients(time)))
    }

    /// Returns how many of the bytes belong to the block that earlier ones have begun, unless it needs more.
    fn complete_partial(&mut self, bytes: &[u8]) -> Option<usize> {
        const FIRST_STEP: usize = 2048;
        if self.partial.is_empty() {
            return Some(0);
        }
        let (known, mut rest) = (self.partial.len(), bytes);
        let (kind, length) = loop {
            let more =
                rest.split_off(..self.partial.len().max(FIRST_STEP).min(rest.len())).filter(|it| !it.is_empty())?;
            self.partial.extend_from_slice(more);
            if let Some(found) = self.format.next(&self.partial) {
                break found;
            }
        };
        let mut block = std::mem::take(&mut self.partial);
        block.truncate(length);
        self.block(kind, &block);
        if kind == Kind::Packet {
            self.last_packet = self.times.of(self.format, &block).or(self.last_packet);
        }
        Some(length.saturating_sub(known))
    }

    fn block(&mut self, kind: Kind, block: &[u8]) {
        self.times.learn(self.format, kind, block);
        if let Some(finder) = &mut self.finder
            && let Some(record) = self.links.packet_in(self.format, kind, block)
            && let Some(data) = block.get(record.data)
            && let Ok(segment) = segment(&Packet::again(record.link, data, record.original_length))
        {
            finder.segment(&segment, || self.times.of(self.format, block).unwrap_or_default());
        }
    }

    fn clients(&mut self, complete_until: Time) -> Vec<u8> {
        let (Some(finder), Format::PcapNg(order)) = (&mut self.finder, self.format) else { return Vec::new() };
        own_blocks::local_clients(&finder.take(complete_until), order)
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::Side;
    use kafkascope_traffic::capture::{ByteOrder, LinkType};
    use kafkascope_traffic::pcapng::{self, GeneratedTcp, Resolution};

    use super::*;

    /// Delivers bytes in pieces of drawn sizes, with silences between them.
    struct Pieces<'b>(&'b [u8], fastrand::Rng);

    impl Read for Pieces<'_> {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            if self.1.bool() {
                return Err(io::ErrorKind::TimedOut.into());
            }
            let most = *self.1.choice(&[1, 4, 100, 5000]).unwrap();
            (&mut self.0).take(most).read(buffer)
        }
    }

    #[test]
    fn own_blocks_only_come_between_those_of_the_program() {
        let mut clock_blocks = 0;
        for seed in 0..50 {
            let (mut random, mut capture) = (fastrand::Rng::with_seed(seed), Vec::new());
            pcapng::section_header(&mut capture, None, None);
            pcapng::interface(&mut capture, LinkType::RAW, Resolution::Nanoseconds);
            let mut tcp = GeneratedTcp::new("10.0.0.1:1".parse().unwrap(), "10.0.0.2:2".parse().unwrap(), 1);
            for _ in 0..20 {
                tcp.data(&mut capture, Side::Request, &vec![7; random.usize(1..3000)], Time::default());
            }
            let (links, times, partial, last_packet, ready, started) = Default::default();
            let mut annotator = Annotator {
                conversion: Conversion::new(),
                connections: Connections { format: Format::Unknown, links, times, partial, last_packet, finder: None },
                ready,
                lag: 0,
                is_own_program: false,
                started,
                heard: started,
                last_clock_block: started,
            };
            let (mut source, mut annotated, mut buffer) = (Pieces(&capture, random.fork()), Vec::new(), [0; 9000]);
            while let count @ 1.. = annotator.read(&mut source, &mut buffer[..random.usize(1..9000)]).unwrap() {
                annotated.extend(&buffer[..count]);
                annotator.last_clock_block = started;
            }
            let (mut format, mut rest, mut others) = (Format::PcapNg(ByteOrder::Little), &annotated[..], Vec::new());
            while let Some((kind, length)) = format.next(rest) {
                let block = rest.split_off(..length).unwrap();
                if kind == Kind::Clock { clock_blocks += 1 } else { others.extend_from_slice(block) }
            }
            assert!(rest.is_empty() && others == capture, "seed {seed}");
        }
        assert!(clock_blocks > 10, "{clock_blocks}");
    }
}
