//! Captured packets and their metadata.

use std::borrow::Cow;
use std::ops::Range;

use kafkascope_base::time::Time;

use super::bytes::{ByteOrder, padded};
use super::{InterfaceId, Outlook, Process};

/// Position of a byte in an input, from which it can be read again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Location {
    /// Index of the input. Reassembled datagrams and decrypted data have separate inputs.
    pub source: u16,
    /// Index of the capture that the byte comes from.
    pub capture: u16,
    /// The interface that captured the byte.
    pub interface: InterfaceId,
    /// Offset in the input.
    pub offset: u64,
}

impl Location {
    /// The place of bytes that can't be read again.
    pub const UNKNOWN: Self = Self::new(u16::MAX, 0);

    /// A place without a known interface.
    pub const fn new(source: u16, offset: u64) -> Self {
        Self { source, capture: 0, interface: InterfaceId::NONE, offset }
    }

    /// Sets the interface.
    #[must_use]
    pub const fn from_interface(self, interface: InterfaceId) -> Self {
        Self { interface, ..self }
    }

    /// Sets capture and interface to those of `origin`, from which the bytes were decrypted or reassembled.
    #[must_use]
    pub const fn derived_from(self, origin: Self) -> Self {
        Self { capture: origin.capture, interface: origin.interface, ..self }
    }

    /// The place `bytes` further on.
    #[must_use]
    pub const fn after(self, bytes: u64) -> Self {
        Self { offset: self.offset.saturating_add(bytes), ..self }
    }
}

/// A captured packet.
#[derive(Clone, Debug)]
pub struct Packet<'a> {
    /// Number of the packet in its file, from 1.
    pub number: u64,
    /// Capture time. A Simple Packet Block has none and gets the time of the packet before it.
    pub time: Time,
    /// Interface index, counted from 0 through all sections of the file; always 0 in pcap.
    pub interface: u32,
    /// Type of the link-layer header.
    pub link: LinkType,
    /// Captured bytes.
    pub data: &'a [u8],
    /// Position of the captured bytes.
    pub place: Location,
    /// Length on the network, never less than the length of the data.
    pub original_length: u32,
    /// Comments stored with the packet (pcapng).
    pub comments: Comments<'a>,
    /// TLS key log lines stored between the previous packet and this one.
    pub secrets: &'a [u8],
    /// Set if the timestamps around it are unusual.
    pub outlook: Option<&'a Outlook>,
}

/// A packet in the reader's window. Ranges are relative to the start of the window.
pub(super) struct PacketRange {
    pub(super) data: Range<usize>,
    pub(super) options: Range<usize>,
    /// Length of the whole record or block.
    pub(super) total: usize,
    pub(super) time: Time,
    /// Its fraction of a second is out of range, or has another unit than the file says.
    pub(super) is_time_invalid: bool,
    pub(super) interface: u32,
    pub(super) interface_id: InterfaceId,
    pub(super) link: LinkType,
    pub(super) original_length: u32,
    pub(super) order: ByteOrder,
}

/// A link-layer header type, numbered as on tcpdump.org.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LinkType(pub u16);

impl LinkType {
    /// BSD loopback: a protocol family in the byte order of the capturing host.
    pub const NULL: Self = Self(0);
    /// Ethernet.
    pub const ETHERNET: Self = Self(1);
    /// IP without a link layer, as numbered on most systems.
    pub(crate) const RAW_12: Self = Self(12);
    /// IP without a link layer, as numbered on `OpenBSD`.
    pub(crate) const RAW_14: Self = Self(14);
    /// IP without a link layer.
    pub const RAW: Self = Self(101);
    /// Wi-Fi, which isn't supported.
    pub(super) const IEEE802_11: Self = Self(105);
    /// `OpenBSD` loopback: a protocol family in network byte order.
    pub const LOOP: Self = Self(108);
    /// Linux cooked capture, version 1.
    pub const LINUX_SLL: Self = Self(113);
    /// A number for private use, which macOS uses for [`LinkType::PKTAP`].
    pub(crate) const USER2: Self = Self(149);
    /// IPv4 without a link layer.
    pub(crate) const IPV4: Self = Self(228);
    /// IPv6 without a link layer.
    pub const IPV6: Self = Self(229);
    /// Packets logged by Linux's packet filter.
    pub const NFLOG: Self = Self(239);
    /// Apple's header with interface and process, before another link layer.
    pub const PKTAP: Self = Self(258);
    /// Linux cooked capture, version 2.
    pub const LINUX_SLL2: Self = Self(276);
}

/// An iterator over the comments of a packet.
#[derive(Clone, Debug)]
pub struct Comments<'a> {
    options: Options<'a>,
    /// Offset of the options in the input.
    offset: u64,
    /// The process that the options refer to, in a capture of Apple's tcpdump.
    pub(super) process: Option<&'a Process>,
}

/// Position of comments, from which they can be read again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CommentsAt {
    /// Position of the options that contain them.
    pub place: Location,
    /// Length of the options in bytes.
    pub length: u32,
    order: ByteOrder,
}

impl CommentsAt {
    /// Parses comments from the options at [`CommentsAt::place`].
    pub fn comments(self, options: &[u8]) -> Comments<'_> {
        Comments::new(options, self.order, self.place.offset)
    }
}

impl<'a> Packet<'a> {
    /// A packet that was read again. It has only what its bytes are parsed with.
    pub fn again(link: LinkType, data: &'a [u8], original_length: u32) -> Self {
        let (time, place, comments) = (Time::default(), Location::default(), Comments::new(&[], ByteOrder::Big, 0));
        Self {
            number: 0,
            time,
            interface: 0,
            link,
            data,
            place,
            original_length,
            comments,
            secrets: &[],
            outlook: None,
        }
    }

    /// The number of bytes after its data that weren't captured.
    #[inline]
    pub(crate) fn truncated(&self) -> u32 {
        self.original_length.saturating_sub(self.data.len() as u32)
    }

    /// Whether it has a place for its process: options, or Apple's header.
    #[inline]
    pub(crate) fn may_name_process(&self) -> bool {
        !self.comments.options.options.is_empty() || matches!(self.link, LinkType::PKTAP | LinkType::USER2)
    }

    /// Position of the packet's comments, if it has any.
    pub fn comments_at(&self) -> Option<CommentsAt> {
        self.comments.clone().next()?;
        let Options { options, order } = self.comments.options;
        let place = Location { offset: self.comments.offset, ..self.place };
        Some(CommentsAt { place, length: options.len() as u32, order })
    }
}

impl<'a> Comments<'a> {
    pub(super) fn new(options: &'a [u8], order: ByteOrder, offset: u64) -> Self {
        let options = Options { options, order };
        Self { options, offset, process: None }
    }

    /// The number of the packet's Process Information Block in its section.
    pub(super) fn process_index(&self) -> Option<usize> {
        /// `PCAPNG_EPB_PIB_INDEX` in Apple's libpcap.
        const PROCESS_INDEX: u16 = 0x8001;
        let (_, value) = self.options.clone().find(|(code, _)| *code == PROCESS_INDEX)?;
        let [index] = self.options.order.words(value)?;
        Some(index as usize)
    }

    /// The direction that the flags beside the comments give the packet.
    #[inline]
    pub fn direction(&self) -> Option<PacketDirection> {
        let (_, flags) = self.options.clone().find(|(code, _)| *code == PacketDirection::OPTION)?;
        let [flags] = self.options.order.words(flags)?;
        PacketDirection::of_flags(flags)
    }
}

/// Whether the capturing host has received or sent a packet. The numbers are those in the flags of pcapng.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PacketDirection {
    /// Received.
    Inbound = 1,
    /// Sent.
    Outbound = 2,
}

impl PacketDirection {
    /// The code of the option `epb_flags`.
    pub(crate) const OPTION: u16 = 2;
    /// The bits of the direction in these flags.
    pub(super) const BITS: u32 = 0b11;

    /// Reads the direction from the flags of a packet.
    pub fn of_flags(flags: u32) -> Option<Self> {
        [Self::Inbound, Self::Outbound].into_iter().find(|direction| *direction as u32 == flags & Self::BITS)
    }
}

impl<'a> Iterator for Comments<'a> {
    type Item = Cow<'a, str>;

    fn next(&mut self) -> Option<Self::Item> {
        const COMMENT: u16 = 1;
        self.options.find(|&(code, _)| code == COMMENT).map(|(_, value)| String::from_utf8_lossy(value))
    }
}

/// An iterator over the options of a pcapng block, as code and value. Stops at the first invalid one.
#[derive(Clone, Debug)]
pub(super) struct Options<'a> {
    pub(super) options: &'a [u8],
    pub(super) order: ByteOrder,
}

impl<'a> Iterator for Options<'a> {
    type Item = (u16, &'a [u8]);

    fn next(&mut self) -> Option<Self::Item> {
        const END_OF_OPTIONS: u16 = 0;
        let (&[code_0, code_1, length_0, length_1], rest) = self.options.split_first_chunk()?;
        let code = self.order.u16([code_0, code_1]);
        let length = usize::from(self.order.u16([length_0, length_1]));
        if code == END_OF_OPTIONS {
            self.options = &[];
            return None;
        }
        let value = rest.get(..length)?;
        self.options = rest.get(padded(length)..).unwrap_or_default();
        Some((code, value))
    }
}
