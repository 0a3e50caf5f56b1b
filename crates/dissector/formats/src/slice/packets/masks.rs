//! Overwrites or cuts off what a captured packet must not show.
//!
//! This works by allowing. A byte of payload stays if it is the byte of a message that a slice would keep, a part of a
//! TLS record, or a part of the handshake with a proxy.

use std::io;

use foldhash::HashMap;
use kafkascope_index::packets::{PacketCursor, PacketEntry, Payload};
use kafkascope_protocol::dissect::{MASK, range_or_all};
use kafkascope_traffic::capture::{DataKind, IpFragment, PacketLayout};
use kafkascope_traffic::stream::tls_records_in;

use super::choice::Chosen;
use super::fragments::Datagram;
use super::patches::Patches;
use super::{read, unreadable};
use crate::slice::{Attempt, Level, Slicer};

pub(super) struct Masker<'a, 'p> {
    slicer: &'a Slicer<'a, 'p>,
    chosen: &'a Chosen<'a>,
    cursor: PacketCursor<'a, 'p>,
    patches: Patches,
    /// The masked datagrams of which fragments are still to come, by their last packets.
    datagrams: HashMap<u64, Datagram>,
}

/// What masking has done to the data of a packet.
struct Masked {
    is_overwritten: bool,
    /// The packet ends after this many bytes of its data.
    cut: Option<usize>,
}

impl Masked {
    const CUT_OFF: Self = Self { is_overwritten: false, cut: Some(0) };
}

impl<'a, 'p> Masker<'a, 'p> {
    pub(super) fn new(slicer: &'a Slicer<'a, 'p>, chosen: &'a Chosen<'a>) -> Self {
        let (cursor, patches) = (PacketCursor::new(slicer.index), Patches::default());
        Self { slicer, chosen, cursor, patches, datagrams: HashMap::default() }
    }

    pub(super) fn mask(
        &mut self,
        packet: &PacketEntry,
        bytes: &mut Vec<u8>,
        attempt: &mut Attempt<'_, '_, 'p>,
    ) -> io::Result<()> {
        let layout = PacketLayout::of(packet.link(), bytes, packet.original_length());
        if self.slicer.level == Level::All {
            layout.clear_processes(bytes);
        }
        if let Some(last) = self.chosen.fragments.datagram_of(packet.number()) {
            return self.mask_fragment(packet, last, &layout, bytes, attempt);
        }
        let has_payload = layout.kind == DataKind::Segment && !layout.data.is_empty();
        let payload =
            if has_payload && self.keeps_payload() { self.cursor.payload(packet, bytes) } else { Payload::default() };
        self.mask_data(packet, &payload, &layout, bytes, attempt)
    }

    fn keeps_payload(&self) -> bool {
        self.slicer.level < Level::Records
    }

    /// Fragments that are cut can't be reassembled, so that nobody would see their TCP header.
    fn can_be_cut(&self, packet: &PacketEntry, layout: &PacketLayout) -> bool {
        layout.can_be_cut() && self.chosen.fragments.datagram_of(packet.number()).is_none()
    }

    fn mask_data(
        &mut self,
        packet: &PacketEntry,
        payload: &Payload,
        layout: &PacketLayout,
        bytes: &mut Vec<u8>,
        attempt: &mut Attempt<'_, '_, 'p>,
    ) -> io::Result<()> {
        let data = range_or_all(bytes, layout.data.clone());
        let masked = match layout.kind {
            DataKind::Dns if self.slicer.level < Level::All => {
                Masked { is_overwritten: scrub_copies(data, attempt), cut: None }
            }
            _ if !self.keeps_payload() && self.can_be_cut(packet, layout) => Masked::CUT_OFF,
            _ if !self.keeps_payload() => Masked { is_overwritten: overwrite(data), cut: None },
            DataKind::Segment => self.mask_payload(packet, payload, data, attempt)?,
            DataKind::Dns | DataKind::Quote | DataKind::Other => {
                attempt.redactor.withheld.outside_messages += u64::from(!data.is_empty());
                Masked { is_overwritten: overwrite(data), cut: None }
            }
        };
        finish(layout, bytes, &masked);
        Ok(())
    }

    fn mask_payload(
        &mut self,
        packet: &PacketEntry,
        payload: &Payload,
        data: &mut [u8],
        attempt: &mut Attempt<'_, '_, 'p>,
    ) -> io::Result<Masked> {
        let (mut is_overwritten, mut has_unknown_bytes) = (false, false);
        // Everything before this is done.
        let mut done = keep_proxy_handshake(data, payload, &mut is_overwritten);
        if payload.pieces.is_empty() {
            done += tls_length(data, done, payload);
        }
        is_overwritten |= scrub_copies(range_or_all(data, 0..done), attempt);
        for piece in &payload.pieces {
            if piece.bytes.start < done {
                continue;
            }
            let end = piece.bytes.end.min(data.len());
            let Some(own) = data.get_mut(piece.bytes.start..end) else { continue };
            let length = self.cursor.matching_length(packet, piece, own).map_err(|error| unreadable(packet, &error))?;
            let (matching, rest) = own.split_at_mut(length.min(own.len()));
            is_overwritten |= self.patches.of(piece.message, self.slicer, attempt)?.apply(piece.offset, matching);
            has_unknown_bytes |= overwrite(rest);
            has_unknown_bytes |= overwrite(range_or_all(data, done..piece.bytes.start));
            done = end;
        }
        // The message of these bytes may only be incomplete so far. Asterisks would read as a malformed one.
        let cut = (!self.chosen.is_final && done < data.len()).then_some(done);
        let rest = done..data.len();
        has_unknown_bytes |= overwrite(range_or_all(data, rest));
        attempt.redactor.withheld.outside_messages += u64::from(has_unknown_bytes);
        Ok(Masked { is_overwritten: is_overwritten || has_unknown_bytes, cut })
    }

    /// Replaces a fragment by its part of the masked datagram, whose checksums cover all fragments.
    fn mask_fragment(
        &mut self,
        packet: &PacketEntry,
        last: u64,
        layout: &PacketLayout,
        bytes: &mut Vec<u8>,
        attempt: &mut Attempt<'_, '_, 'p>,
    ) -> io::Result<()> {
        let datagram = match self.datagrams.remove(&last) {
            Some(datagram) => datagram,
            None => self.masked_datagram(last, attempt)?,
        };
        let offset = IpFragment::of(&packet.with(bytes)).map_or(0, |fragment| fragment.offset);
        let (part, data) = (datagram.part(offset), range_or_all(bytes, layout.data.clone()));
        let masked =
            Masked { is_overwritten: !part.starts_with(data), cut: (part.len() < data.len()).then_some(part.len()) };
        data.iter_mut().zip(part).for_each(|(old, new)| *old = *new);
        finish(layout, bytes, &masked);
        if packet.number() < last {
            self.datagrams.insert(last, datagram);
        }
        Ok(())
    }

    fn masked_datagram(&mut self, last: u64, attempt: &mut Attempt<'_, '_, 'p>) -> io::Result<Datagram> {
        let mut datagram = self.chosen.fragments.reassemble(last, &mut self.cursor)?;
        let Some(packet) = self.cursor.entry(last) else { return Ok(Datagram { bytes: Vec::new(), ..datagram }) };
        let mut bytes = Vec::new();
        read(&mut self.cursor, &packet, &mut bytes)?;
        let payload = self.cursor.payload(&packet, &bytes);
        self.mask_data(&packet, &payload, &datagram.layout(), &mut datagram.bytes, attempt)?;
        Ok(datagram)
    }
}

fn finish(layout: &PacketLayout, bytes: &mut Vec<u8>, masked: &Masked) {
    if let Some(length) = masked.cut {
        bytes.truncate(layout.data.start + length);
    }
    layout.seal(bytes, masked.is_overwritten);
}

/// Replaces the handshake with a proxy by its form without credentials, and returns its length. Without it, nobody
/// could read the connection, or know its client.
fn keep_proxy_handshake(data: &mut [u8], payload: &Payload, is_overwritten: &mut bool) -> usize {
    for (old, new) in data.iter_mut().zip(&payload.proxy_handshake) {
        *is_overwritten |= std::mem::replace(old, *new) != *new;
    }
    payload.proxy_handshake.len().min(data.len())
}

/// How many bytes from `start` on are TLS records.
fn tls_length(data: &[u8], start: usize, payload: &Payload) -> usize {
    match data.get(start..).unwrap_or_default() {
        // With this alert, a server refuses a client that doesn't speak TLS.
        alert @ [21, 3, _, 0, 2, 2, _] => alert.len(),
        records if payload.is_tls => {
            let continued = if start == 0 { payload.continued } else { None };
            tls_records_in(records, continued)
        }
        _ => 0,
    }
}

/// Overwrites the secrets of messages in other bytes, with the host names that they are in. Returns whether there were any.
fn scrub_copies(bytes: &mut [u8], attempt: &mut Attempt<'_, '_, '_>) -> bool {
    let count = attempt.redactor.secrets.mask_words(bytes);
    attempt.redactor.withheld.repeated += count;
    count > 0
}

/// Returns whether there were any bytes.
fn overwrite(bytes: &mut [u8]) -> bool {
    bytes.fill(MASK);
    !bytes.is_empty()
}
