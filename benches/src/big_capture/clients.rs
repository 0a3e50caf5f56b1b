//! Simulates concurrent clients and writes their traffic to a capture.

use std::collections::VecDeque;
use std::io::Write;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::str::FromStr;

use clap::Args;
use fastrand::Rng;
use kafkascope_protocol::protocol::Catalog;

use super::network::{Capture, Faults, LARGEST_SEGMENT, Sender, Tcp};
use super::traffic::{Batches, Call, Codec, Kind, Traffic};

/// Properties of the capture.
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// Approximate file size: 1000000, 3MB, 1GB, 64MiB
    #[arg(long, default_value = "1GB", value_parser = size)]
    pub(crate) size: u64,
    /// Number of clients
    #[arg(long, default_value_t = 16, value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) connections: u16,
    /// Size of record values in bytes
    #[arg(long, default_value_t = 256)]
    pub(crate) record_size: usize,
    /// Write binary record values instead of JSON
    #[arg(long)]
    pub(crate) binary: bool,
    /// Records per batch
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) records: u32,
    /// Compression codec of batches
    #[arg(long, default_value = "none")]
    pub(crate) codec: Codec,
    /// Maximum payload of a TCP segment in bytes
    #[arg(long, default_value_t = 1460, value_parser = clap::value_parser!(u16).range(1..=i64::from(LARGEST_SEGMENT)))]
    pub(crate) segment_size: u16,
    /// Messages: produce, fetch, metadata, small, mixed, or weights such as `produce=1,small=20`
    #[arg(long, default_value = "mixed")]
    pub(crate) mix: Mix,
    /// Make all Metadata responses differ, so that none can be recognized as a repetition
    #[arg(long)]
    pub(crate) changing_metadata: bool,
    /// Use older API versions, which Wireshark 4.0 can decode
    #[arg(long)]
    pub(crate) old_versions: bool,
    /// Seed for random numbers
    #[arg(long, default_value_t = 1)]
    pub(crate) seed: u64,
    /// Segments per thousand that are missing from the capture
    #[arg(long, default_value_t = 0, value_parser = clap::value_parser!(u32).range(..=1000))]
    pub(crate) loss: u32,
    /// Segments per thousand that are captured out of order
    #[arg(long, default_value_t = 0, value_parser = clap::value_parser!(u32).range(..=1000))]
    pub(crate) reorder: u32,
}

/// Writes the capture. Returns the number of packets.
pub(crate) fn generate<W: Write>(options: &Options, out: W) -> anyhow::Result<u64> {
    let catalog = Catalog::builtin();
    let mut rng = Rng::with_seed(options.seed);
    let batches = Batches {
        records: options.records,
        record_size: options.record_size,
        binary: options.binary,
        codec: options.codec,
    };
    let mut traffic = Traffic::new(&catalog, rng.fork(), batches, options.old_versions)?;
    traffic.changes_metadata = options.changing_metadata;
    let faults = Faults { lost: options.loss, late: options.reorder };
    let mut capture = Capture::new(out, rng.fork(), faults)?;

    let mut connections = Vec::new();
    for number in 0..options.connections {
        let mut connection = Connection::new(number, usize::from(options.segment_size), &mut rng);
        connection.tcp.open(&mut capture)?;
        connections.push(connection);
    }
    while capture.written < options.size {
        let Some(connection) = rng.choice(&mut connections) else { break };
        let next = connection.next_kind(&options.mix, &mut rng);
        connection.step(&mut traffic, &mut capture, Some(next), &mut rng)?;
    }
    for connection in &mut connections {
        while connection.step(&mut traffic, &mut capture, None, &mut rng)? {}
        connection.tcp.close(&mut capture)?;
    }
    let packets = capture.packets;
    capture.finish()?;
    Ok(packets)
}

/// Maximum number of requests in flight per connection.
const MAX_IN_FLIGHT: usize = 3;
/// Maximum number of segments that a connection sends before it's another's turn.
const MAX_BURST: usize = 16;

/// A client's connection.
struct Connection {
    tcp: Tcp,
    client_id: String,
    segment_size: usize,
    correlation: i32,
    /// Requests in flight.
    calls: VecDeque<Call>,
    /// A partially sent frame: sender, bytes, number of bytes sent.
    sending: Option<(Sender, Vec<u8>, usize)>,
}

impl Connection {
    fn new(number: u16, segment_size: usize, rng: &mut Rng) -> Self {
        let [high, low] = number.to_be_bytes();
        let client = SocketAddrV4::new(Ipv4Addr::new(10, 1, high, low), rng.u16(32_768..60_000));
        let broker = SocketAddrV4::new(Ipv4Addr::new(10, 0, 0, 1 + (number % 3) as u8), 9092);
        Self {
            tcp: Tcp::new(client, broker, rng),
            client_id: format!("client-{number}"),
            segment_size,
            correlation: 0,
            calls: VecDeque::new(),
            sending: None,
        }
    }

    fn next_kind(&self, mix: &Mix, rng: &mut Rng) -> Kind {
        match self.correlation {
            0 => Kind::ApiVersions,
            1 => Kind::Metadata,
            _ => mix.draw(rng),
        }
    }

    /// Sends some segments of the current frame or of a new one. Returns false if there is nothing to send.
    fn step<W: Write>(
        &mut self,
        traffic: &mut Traffic<'_>,
        capture: &mut Capture<W>,
        next: Option<Kind>,
        rng: &mut Rng,
    ) -> anyhow::Result<bool> {
        traffic.now = capture.clock;
        if self.sending.is_none() {
            self.sending = self.next_frame(traffic, next, rng)?;
        }
        let Some((sender, frame, mut at)) = self.sending.take() else { return Ok(false) };
        for _ in 0..rng.usize(1..=MAX_BURST) {
            let rest = frame.get(at..).unwrap_or_default();
            let (segment, rest) = rest.split_at(rest.len().min(self.segment_size));
            self.tcp.send(capture, sender, segment, rest.is_empty())?;
            at += segment.len();
            if rest.is_empty() {
                return Ok(true);
            }
        }
        self.sending = Some((sender, frame, at));
        Ok(true)
    }

    fn next_frame(
        &mut self,
        traffic: &mut Traffic<'_>,
        next: Option<Kind>,
        rng: &mut Rng,
    ) -> anyhow::Result<Option<(Sender, Vec<u8>, usize)>> {
        // Clients wait for the responses to ApiVersions and Metadata.
        let max_in_flight = if self.correlation <= 2 { 1 } else { MAX_IN_FLIGHT };
        match next {
            Some(kind) if self.calls.is_empty() || self.calls.len() < max_in_flight && rng.bool() => {
                let (call, frame) = traffic.request(kind, self.correlation, &self.client_id)?;
                self.correlation = self.correlation.wrapping_add(1) & i32::MAX;
                self.calls.push_back(call);
                Ok(Some((Sender::Client, frame, 0)))
            }
            _ => {
                let Some(call) = self.calls.pop_front() else { return Ok(None) };
                Ok(Some((Sender::Broker, traffic.response(&call)?, 0)))
            }
        }
    }
}

/// Relative frequencies of messages.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Mix {
    produce: u32,
    fetch: u32,
    metadata: u32,
    small: u32,
}

impl Mix {
    fn draw(&self, rng: &mut Rng) -> Kind {
        const SMALL: [Kind; 8] = [
            Kind::Heartbeat,
            Kind::Heartbeat,
            Kind::OffsetCommit,
            Kind::OffsetCommit,
            Kind::ListOffsets,
            Kind::OffsetFetch,
            Kind::FindCoordinator,
            Kind::ApiVersions,
        ];
        let mut left = rng.u32(0..self.produce + self.fetch + self.metadata + self.small);
        for (weight, kind) in
            [(self.produce, Kind::Produce), (self.fetch, Kind::Fetch), (self.metadata, Kind::Metadata)]
        {
            if left < weight {
                return kind;
            }
            left -= weight;
        }
        rng.choice(SMALL).unwrap_or(Kind::Heartbeat)
    }
}

impl FromStr for Mix {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut mix = Self::default();
        let text = if text == "mixed" { "produce=10,fetch=10,metadata=1,small=20" } else { text };
        for part in text.split(',') {
            let (name, weight) = part.split_once('=').unwrap_or((part, "1"));
            let weight: u16 = weight.parse().map_err(|_| format!("invalid weight {weight}"))?;
            let slot = match name {
                "produce" => &mut mix.produce,
                "fetch" => &mut mix.fetch,
                "metadata" => &mut mix.metadata,
                "small" => &mut mix.small,
                _ => return Err(format!("unknown mix {name}; expected produce, fetch, metadata, small or mixed")),
            };
            *slot = weight.into();
        }
        if mix.produce + mix.fetch + mix.metadata + mix.small == 0 {
            return Err("all weights are 0".to_owned());
        }
        Ok(mix)
    }
}

/// Parses a size with an optional unit: powers of 1000 (`MB`) or 1024 (`MiB`).
fn size(text: &str) -> Result<u64, String> {
    let digits = text.trim_end_matches(|character: char| character.is_ascii_alphabetic());
    let unit = text.get(digits.len()..).unwrap_or_default().to_ascii_lowercase();
    let factor = match unit.trim_end_matches('b') {
        "" => 1,
        "k" => 1000,
        "m" => 1_000_000,
        "g" => 1_000_000_000,
        "ki" => 1 << 10,
        "mi" => 1 << 20,
        "gi" => 1 << 30,
        _ => return Err(format!("unknown unit {unit}; expected KB, MB, GB, KiB, MiB or GiB")),
    };
    let number: u64 = digits.parse().map_err(|_| format!("invalid number {digits}"))?;
    number.checked_mul(factor).ok_or_else(|| "too large".to_owned())
}
