//! Keeps kafkascope's own password out of captures.
//!
//! Asking a broker for topic names with PLAIN and without TLS sends the password in clear text, and a capture that is
//! running sees that. So it is overwritten in each packet, before anything else gets the packet.

mod refusal;
mod search;
#[cfg(test)]
mod tests;

use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, Read};
use std::sync::Arc;

use kafkascope_protocol::dissect::range_or_all;
use kafkascope_traffic::capture::{IpFragment, LinkType, Packet, PacketLayout, PipeFilter, segment};

use self::refusal::Refusals;
use self::search::Search;
use super::blocks::{Blocks, Links};

/// A token of SASL PLAIN (RFC 4616): NUL, the user, NUL and the password.
#[derive(Clone)]
pub struct OwnLogin(Arc<[u8]>);

/// A capture in which the password of a login is overwritten. The user's name and all lengths stay.
#[derive(Debug)]
pub(super) struct Masked<R> {
    pub(super) source: R,
    /// Without it, reads go straight to the source.
    masker: Option<Masker>,
}

#[derive(Debug)]
struct Masker {
    search: Search,
    refusals: Refusals,
    blocks: Blocks,
    /// How many bytes at the start of `blocks` are masked, and haven't been passed on yet.
    ready: usize,
    links: Links,
    /// The number of bytes so far. It takes the place of sequence numbers where no packets are recognized.
    position: u32,
}

impl OwnLogin {
    pub fn new(token: &[u8]) -> Self {
        Self(token.into())
    }
}

impl PipeFilter for OwnLogin {
    fn apply(&self, capture: Box<dyn Read + Send>) -> Box<dyn Read + Send> {
        let mut masked = Masked::new(capture);
        masked.mask(self);
        Box::new(masked)
    }
}

impl fmt::Debug for OwnLogin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OwnLogin").finish_non_exhaustive()
    }
}

impl<R> Masked<R> {
    /// It changes nothing yet.
    pub(super) fn new(source: R) -> Self {
        Self { source, masker: None }
    }

    /// Call it before the first read.
    pub(super) fn mask(&mut self, login: &OwnLogin) {
        self.masker = Some(Masker {
            search: Search::new(&login.0),
            refusals: Refusals::new(&login.0),
            blocks: Blocks::new(),
            ready: 0,
            links: Links::default(),
            position: 0,
        });
    }
}

impl<R: Read> Read for Masked<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Some(masker) = &mut self.masker else { return self.source.read(buffer) };
        while masker.ready == 0 {
            if masker.blocks.read_from(&mut self.source)? == 0 {
                // The reader reports an incomplete last block.
                masker.search.mask(masker.blocks.unconsumed_mut(), Some(masker.position));
                masker.ready = masker.blocks.unconsumed().len();
                break;
            }
            masker.mask_complete_blocks();
        }
        let mut bytes = masker.blocks.consume(masker.ready.min(buffer.len()));
        masker.ready -= bytes.len();
        bytes.read(buffer)
    }
}

impl Masker {
    fn mask_complete_blocks(&mut self) {
        while let Some((kind, length)) = self.blocks.next_after(self.ready) {
            let format = self.blocks.format();
            let block = range_or_all(self.blocks.unconsumed_mut(), self.ready..self.ready + length);
            self.ready += length;
            if let Some(record) = self.links.packet_in(format, kind, block)
                && let Some(packet) = block.get_mut(record.data)
            {
                mask_packet(&mut self.search, &mut self.refusals, record.link, packet, record.original_length);
            } else {
                self.search.mask(block, Some(self.position));
            }
            self.position = self.position.wrapping_add(length as u32);
        }
    }
}

fn mask_packet(search: &mut Search, refusals: &mut Refusals, link: LinkType, bytes: &mut [u8], original_length: u32) {
    let packet = Packet::again(link, bytes, original_length);
    let (payload, sequence, ends) = if let Ok(segment) = segment(&packet) {
        let start = segment.place.offset as usize;
        (start..start + segment.payload.len(), Some(segment.sequence), Some((segment.source, segment.destination)))
    } else {
        (PacketLayout::of(link, bytes, original_length).data, IpFragment::of(&packet).as_ref().map(sequence_of), None)
    };
    let payload = range_or_all(bytes, payload);
    let has_token = search.mask(payload, sequence);
    let has_copy = ends.is_some_and(|(source, destination)| refusals.mask(source, destination, payload, has_token));
    let is_overwritten = has_token || has_copy;
    // A checksum would help to guess the password, even if the snap length has cut that off.
    if is_overwritten || bytes.len() < original_length as usize {
        PacketLayout::of(link, bytes, original_length).seal(bytes, is_overwritten);
    }
}

/// Numbers the bytes of a datagram like those of a TCP stream.
fn sequence_of(fragment: &IpFragment) -> u32 {
    let mut hasher = DefaultHasher::new();
    fragment.datagram.hash(&mut hasher);
    (hasher.finish() as u32).wrapping_add(fragment.offset as u32)
}
