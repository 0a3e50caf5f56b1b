//! Reading packets again from the capture.

use kafkascope_traffic::capture::{Packet, TcpOutline};

use super::segment::Header;
use super::store::Stored;
use crate::window::Window;
use crate::{IndexError, MessageIndex};

/// Enough for the headers of nearly any segment.
const HEADERS: u32 = 256;

/// Holds the packet that was read last, and what is known of its neighbors.
#[derive(Debug, Default)]
pub(super) struct PacketBuffer {
    block: Vec<Stored>,
    pub(super) bytes: Vec<u8>,
    window: Window,
}

/// The segment of a packet.
#[derive(Debug, Clone, Copy)]
pub(super) struct Tcp {
    pub(super) header: Header,
    /// Where its payload starts in the packet. `None` if it was reassembled from IP fragments.
    pub(super) payload: Option<u32>,
    pub(super) is_generated: bool,
}

impl PacketBuffer {
    /// A buffer for many packets in ascending order.
    pub(super) fn sequential() -> Self {
        Self { window: Window::enabled(), ..Self::default() }
    }

    pub(super) fn stored(&mut self, index: &MessageIndex<'_>, number: u64) -> Option<Stored> {
        let find =
            |block: &[Stored]| block.get(usize::try_from(number.checked_sub(block.first()?.number)?).ok()?).copied();
        find(&self.block).or_else(|| {
            let store = index.packets();
            (store.forgotten + 1..=store.visible).contains(&number).then_some(())?;
            self.block.clear();
            self.block.extend(store.block(number));
            find(&self.block)
        })
    }

    /// Reads at most this many bytes of a packet.
    pub(super) fn read(&mut self, index: &MessageIndex<'_>, packet: &Stored, limit: u32) -> Result<(), IndexError> {
        let sources = index.state().sources.clone();
        self.bytes.resize(packet.length.min(limit) as usize, 0);
        self.window.read_at(&sources, packet.place, &mut self.bytes)
    }

    /// Reads the TCP header of a packet, if reassembly was given one.
    pub(super) fn tcp(&mut self, index: &MessageIndex<'_>, packet: &Stored) -> Result<Option<Tcp>, IndexError> {
        if packet.segment.is_none() {
            return Ok(None);
        }
        self.read(index, packet, HEADERS)?;
        let outline = TcpOutline::of(&Packet::again(packet.link, &self.bytes, packet.original_length));
        if let Some(outline) = outline.filter(TcpOutline::has_all_options) {
            return Ok(Some(Tcp::of(&outline)));
        }
        self.read(index, packet, u32::MAX)?;
        index.tcp_in(packet, &self.bytes).map(Some).ok_or_else(|| {
            let name = crate::window::name_of(&index.state().sources, packet.place);
            IndexError::Modified { name, offset: packet.place.offset }
        })
    }
}

impl Tcp {
    fn of(outline: &TcpOutline<'_>) -> Self {
        let header = Header::new(&outline.segment, outline.flags_and_window);
        Self { header, payload: Some(outline.segment.place.offset as u32), is_generated: outline.is_generated() }
    }
}

impl MessageIndex<'_> {
    /// The segment in all bytes of a packet, or the one that it completes as a fragment.
    pub(super) fn tcp_in(&self, packet: &Stored, bytes: &[u8]) -> Option<Tcp> {
        if let Some(outline) = TcpOutline::of(&Packet::again(packet.link, bytes, packet.original_length)) {
            return Some(Tcp::of(&outline));
        }
        Some(Tcp { header: self.packets().reassembled(packet.number)?, payload: None, is_generated: false })
    }
}
