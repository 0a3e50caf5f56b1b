//! Finds connections that were captured before and after NAT, and makes them one.
//!
//! Packets are only compared where a connection appears: SYNs, and the packets after a start without one. From then on,
//! segments of the copy get the endpoints of the original, where they are retransmissions or fill gaps.
//!
//! A redirect to a sidecar shows each direction on one side of NAT only. These halves have no packet in common, so the
//! client's address and TCP's numbers join them.
//!
//! The copies stay separate if a firewall rewrites sequence numbers or timestamps, or if the connection was idle while two
//! captures overlapped.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use foldhash::HashMap;

use super::Reassembler;
use crate::capture::{Fingerprint, MIN_RANDOM, Packet, Segment, Viewpoint};
use crate::decisions::Place;
use crate::stream::flow::{Endpoint, Flow, Key};
use crate::stream::{Close, StreamSink};

/// Number of packets to compare after a connection has appeared without its SYN.
const COMPARED_PACKETS: u64 = 1024;
/// At least this many compared packets are remembered, and at most twice as many.
const REMEMBERED: usize = 14_000;
/// Maximum number of translations of a connection.
const MAX_COPIES: usize = 4;
const MAX_SERVERS: usize = 1 << 12;
/// The numbers of two halves differ by no more than the data that is under way. By chance, one pair in 250,000 is as close.
const MAX_IN_FLIGHT: u32 = 4 << 20;

/// Source and destination.
type Endpoints = (SocketAddr, SocketAddr);

#[derive(Debug, Default)]
pub(super) struct Nat {
    /// Packets with lower numbers are compared.
    pub(super) compare_until: u64,
    recent: HashMap<Fingerprint, Sighting>,
    older: HashMap<Fingerprint, Sighting>,
    /// For each copy, the slot of the original, and its endpoints for segments from [`Endpoint::Low`].
    originals: HashMap<Key, (u32, Endpoints)>,
    servers: BTreeSet<(SocketAddr, SocketAddr)>,
    /// The first segments of connections, by their sources and by their destinations.
    by_source: HashMap<SocketAddr, Half>,
    by_destination: HashMap<SocketAddr, Half>,
}

/// The first segment of a connection, whose other direction may have another address for the server.
#[derive(Clone, Copy, Debug)]
struct Half {
    endpoints: Endpoints,
    sequence: u32,
    acknowledgment: Option<u32>,
}

impl Half {
    fn of(segment: &Segment<'_>) -> Option<Self> {
        let Segment { sequence, acknowledgment, .. } = *segment;
        let is_distinctive = sequence.max(acknowledgment.unwrap_or(0)) >= MIN_RANDOM;
        is_distinctive.then_some(Self { endpoints: (segment.source, segment.destination), sequence, acknowledgment })
    }

    /// Whether it and a later segment each acknowledge about what the other one sends. A SYN has only one number, which
    /// therefore has to be exact.
    fn is_opposite_of(&self, later: &Self) -> bool {
        let is_near = |one: u32, other: u32| one.wrapping_sub(other).cast_signed().unsigned_abs() <= MAX_IN_FLIGHT;
        match (self.acknowledgment, later.acknowledgment) {
            (Some(own), Some(other)) => is_near(self.sequence, other) && is_near(own, later.sequence),
            (None, Some(other)) => other == self.sequence.wrapping_add(1),
            (_, None) => false,
        }
    }
}

/// A packet that was compared.
#[derive(Clone, Copy, Debug)]
struct Sighting {
    endpoints: Endpoints,
    viewpoint: Viewpoint,
    /// A copy was found, so further ones need no proof. Linux cooked captures of version 1 don't name the interface.
    is_forwarded: bool,
}

impl Nat {
    /// For a segment of a copy: the slot of the original, and the sender there.
    pub(super) fn original(&self, key: Key, side: Endpoint) -> Option<(u32, Endpoint)> {
        let &(slot, endpoints) = self.originals.get(&key)?;
        let (source, destination) = oriented(endpoints, side);
        Some((slot, Key::between(&source, &destination).1))
    }

    /// Remembers the first segment of a connection.
    pub(super) fn expect_other_half(&mut self, segment: &Segment<'_>) {
        let Some(half) = Half::of(segment) else { return };
        if self.by_source.len().max(self.by_destination.len()) >= REMEMBERED {
            self.by_source.clear();
            self.by_destination.clear();
        }
        self.by_source.insert(segment.source, half);
        self.by_destination.insert(segment.destination, half);
    }

    /// The first segment of a connection that goes the other way, for the same client and with matching numbers. Also
    /// returns whether that segment is from the client.
    fn other_half(&self, segment: &Segment<'_>) -> Option<(Half, bool)> {
        let own = Half::of(segment)?;
        // Tools that clone connections change the client's port, so a shared server proves nothing.
        let is_client = |shared: SocketAddr, one: SocketAddr, other: SocketAddr| {
            one != other && shared.port() > one.port().min(other.port())
        };
        let request = self.by_source.get(&segment.destination);
        let request = request.filter(|half| is_client(segment.destination, half.endpoints.1, segment.source));
        let response = self.by_destination.get(&segment.source);
        let response = response.filter(|half| is_client(segment.source, half.endpoints.0, segment.destination));
        let mut halves = request.map(|half| (*half, true)).into_iter().chain(response.map(|half| (*half, false)));
        halves.find(|(half, _)| half.is_opposite_of(&own))
    }

    fn sighting(&mut self, fingerprint: &Fingerprint) -> Option<&mut Sighting> {
        self.recent.get_mut(fingerprint).or_else(|| self.older.get_mut(fingerprint))
    }

    /// Returns where a packet was seen before with other endpoints, or remembers it.
    fn compare(&mut self, fingerprint: Fingerprint, endpoints: Endpoints, viewpoint: Viewpoint) -> Option<Sighting> {
        if let Some(earlier) = self.sighting(&fingerprint)
            && earlier.endpoints != endpoints
            && (earlier.is_forwarded && earlier.viewpoint.is_near(&viewpoint)
                || fingerprint.is_forwarded(&earlier.viewpoint, &viewpoint))
        {
            earlier.is_forwarded = true;
            return Some(*earlier);
        }
        if self.recent.len() >= REMEMBERED {
            std::mem::swap(&mut self.recent, &mut self.older);
            self.recent.clear();
        }
        self.recent.insert(fingerprint, Sighting { endpoints, viewpoint, is_forwarded: false });
        None
    }
}

impl Reassembler {
    /// Compares every packet, for captures from both sides of NAT: one of them may start at any time.
    pub(crate) fn expect_nat(&mut self) {
        self.nat.compare_until = u64::MAX;
    }

    /// The addresses of servers on both sides of NAT, in both orders.
    pub(crate) fn translated_servers(&self) -> BTreeSet<(SocketAddr, SocketAddr)> {
        self.nat.servers.clone()
    }

    /// Processes a segment if it is the copy of another connection's. `own` is the slot for its endpoints.
    #[inline(never)]
    pub(super) fn push_if_copy<S: StreamSink + ?Sized>(
        &mut self,
        segment: &Segment<'_>,
        packet: &Packet<'_>,
        own: Option<u32>,
        sink: &mut S,
    ) -> bool {
        let known = self.known_original(segment);
        // A further copy may have this packet in common only with this one.
        if known.is_some()
            && (segment.syn || segment.packet < self.nat.compare_until)
            && let Some((fingerprint, viewpoint, _)) = Fingerprint::of(packet)
        {
            self.nat.compare(fingerprint, (segment.source, segment.destination), viewpoint);
        }
        let mut original = known.or_else(|| self.find_original(segment, packet, own, sink));
        if original.is_none() && own.is_none() {
            original = self.join_halves(segment, sink);
        }
        original.inspect(|original| self.push(original, sink)).is_some()
    }

    fn known_original<'a>(&mut self, segment: &Segment<'a>) -> Option<Segment<'a>> {
        let (key, side) = Key::of(segment);
        let &(slot, endpoints) = self.nat.originals.get(&key)?;
        let original = readdressed(segment, oriented(endpoints, side));
        if self.continues(slot, &original) {
            return Some(original);
        }
        // NAT has given the port to another connection.
        self.nat.originals.remove(&key);
        self.slots.get_mut(slot as usize)?.copies.retain(|copy| *copy != key);
        None
    }

    fn find_original<'a, S: StreamSink + ?Sized>(
        &mut self,
        segment: &Segment<'a>,
        packet: &Packet<'_>,
        own: Option<u32>,
        sink: &mut S,
    ) -> Option<Segment<'a>> {
        let current = own.filter(|own| self.continues(*own, segment));
        if current.is_none() && !segment.syn && !segment.has_data() {
            return None;
        }
        if current.is_none() && segment.acknowledgment.is_some() {
            self.nat.compare_until = self.nat.compare_until.max(segment.packet.saturating_add(COMPARED_PACKETS));
        }
        let (fingerprint, viewpoint, _) = Fingerprint::of(packet)?;
        let Some(earlier) = self.nat.compare(fingerprint, (segment.source, segment.destination), viewpoint) else {
            return self.join_answer(segment, &fingerprint.answered_syn().filter(|_| current.is_none())?, sink);
        };
        let twin = readdressed(segment, earlier.endpoints);
        let twin = self.known_original(&twin).unwrap_or(twin);
        let other = self.find(Key::of(&twin).0).filter(|other| Some(*other) != own && self.continues(*other, &twin))?;
        let seniority = |slot| self.flow(slot).map(Flow::seniority);
        if let Some(current) = current.filter(|current| seniority(*current) > seniority(other)) {
            self.join(&twin, segment, current, sink);
            return None;
        }
        // A broker should have the same address as in connections with a SYN: the one that clients use. In packets
        // from the broker, which probably has the lower port, that is the address after NAT.
        if earlier.viewpoint.capture == viewpoint.capture && twin.source.port() < twin.destination.port() {
            self.with_flow(other, sink, |flow, _| flow.rename(Key::of(&twin).1, segment));
        }
        self.join(segment, &twin, other, sink).then_some(twin)
    }

    /// Joins a SYN-ACK to the unanswered SYN that it echoes. A capture on a Linux bridge may have one direction only
    /// before NAT, and the other one only after it.
    fn join_answer<'a, S: StreamSink + ?Sized>(
        &mut self,
        answer: &Segment<'a>,
        syn: &Fingerprint,
        sink: &mut S,
    ) -> Option<Segment<'a>> {
        let (client, server) = self.nat.sighting(syn)?.endpoints;
        let original = readdressed(answer, (server, client));
        let slot = self.find(Key::of(&original).0).filter(|slot| self.continues(*slot, &original))?;
        let is_unanswered = self.flow(slot).is_some_and(|flow| flow.id().0 == 0);
        (is_unanswered && self.join(answer, &original, slot, sink)).then_some(original)
    }

    /// Joins the first segment of one direction to the connection that has only the other one.
    fn join_halves<'a, S: StreamSink + ?Sized>(&mut self, segment: &Segment<'a>, sink: &mut S) -> Option<Segment<'a>> {
        let (half, is_from_client) = self.nat.other_half(segment)?;
        let original = readdressed(segment, (half.endpoints.1, half.endpoints.0));
        let (key, side) = Key::of(&original);
        let slot = self.find(key).filter(|slot| self.flow(*slot).is_some_and(Flow::is_half))?;
        // The broker gets the address that it has in connections with a SYN: the destination of the client's packets.
        if !is_from_client {
            self.with_flow(slot, sink, |flow, _| flow.rename(side, segment));
        }
        self.join(segment, &original, slot, sink).then_some(original)
    }

    /// Makes the connection of `copy` a copy of that of `original`, which is the same segment and belongs to `slot`.
    fn join<S: StreamSink + ?Sized>(
        &mut self,
        copy: &Segment<'_>,
        original: &Segment<'_>,
        slot: u32,
        sink: &mut S,
    ) -> bool {
        let (key, side) = Key::of(copy);
        let Some(place) = self.slots.get_mut(slot as usize).filter(|place| place.copies.len() < MAX_COPIES) else {
            return false;
        };
        self.counters.translated += u64::from(place.copies.is_empty());
        place.copies.reserve_exact(1);
        place.copies.push(key);
        if let Some(flow) = &place.flow {
            let stream = self.numbering.count(key, side, copy);
            self.numbering.numbers.add_copy(flow.stream(), stream);
        }
        self.log.write_at(
            Place { packet: Some(copy.packet), connection: None, ends: [copy.source, copy.destination] },
            format_args!(
                "taken for {} <-> {} on the other side of NAT, because their packets match apart from the addresses",
                original.source, original.destination
            ),
        );
        let endpoints = oriented((original.source, original.destination), side);
        self.nat.originals.insert(key, (slot, endpoints));
        let ends = [(copy.source, original.source), (copy.destination, original.destination)];
        let server = ends.into_iter().min_by_key(|(one, other)| one.port().min(other.port()));
        if let Some((one, other)) = server.filter(|(one, other)| one != other && self.nat.servers.len() < MAX_SERVERS) {
            self.nat.servers.extend([(one, other), (other, one)]);
        }

        let Some(redundant) = self.find(key) else { return true };
        let mut undelivered = Vec::new();
        if self.continues(redundant, copy) {
            self.with_flow(redundant, sink, |flow, out| undelivered = flow.surrender(out));
        } else {
            self.with_flow(redundant, sink, |flow, out| flow.close(Close::Reused, out));
        }
        self.forget(redundant);
        for (side, data) in &undelivered {
            self.push(&data.segment(oriented(endpoints, *side)), sink);
        }
        self.counters.segments -= undelivered.len() as u64;
        self.now = (copy.packet, copy.time);
        true
    }

    /// Whether a segment with the endpoints of a slot belongs to the connection in it.
    fn continues(&self, slot: u32, segment: &Segment<'_>) -> bool {
        self.flow(slot).is_some_and(|flow| !flow.is_replaced_by(Key::of(segment).1, segment))
    }

    pub(super) fn forget_copies(&mut self, slot: u32) {
        let copies = self.slots.get_mut(slot as usize).map(|place| std::mem::take(&mut place.copies));
        for key in copies.into_iter().flatten() {
            self.nat.originals.remove(&key);
        }
    }
}

fn readdressed<'a>(segment: &Segment<'a>, (source, destination): Endpoints) -> Segment<'a> {
    Segment { source, destination, ..*segment }
}

/// Converts between the endpoints for segments from `side` and for those from [`Endpoint::Low`].
fn oriented((source, destination): Endpoints, side: Endpoint) -> Endpoints {
    if side == Endpoint::Low { (source, destination) } else { (destination, source) }
}
