//! The pcapng format: blocks with their length at both ends, in sections that each have a byte order.
//!
//! Reference: draft-ietf-opsawg-pcapng.
#![expect(clippy::inline_always, reason = "a packet would be copied at each call")]

use std::borrow::Cow;
use std::io::Read;
use std::net::IpAddr;
use std::ops::Range;
use std::sync::Arc;

use kafkascope_base::time::Time;

use super::bytes::{ByteOrder, padded};
use super::drops::Drops;
use super::extras::{Extra, Extras};
use super::own_blocks::{self, CLOCK, HELLOS, INTERRUPTION, LOCAL_CLIENTS};
use super::own_comments::{
    PLACEHOLDER_COMMENT, RECORDS_NOT_LOGGED_COMMENT, SLICED_FROM_FILES_COMMENT, SYNTHETIC_COMMENT, parse_topics,
};
use super::packet::{Options, PacketRange};
use super::window::Window;
use super::{CaptureError, Comments, InterfaceId, LinkType, LocalClient, Names, PacketDirection, Process, pcap};

const SECTION_HEADER: u32 = 0x0a0d_0d0a;
const INTERFACE_DESCRIPTION: u32 = 1;
const PACKET: u32 = 2;
const SIMPLE_PACKET: u32 = 3;
const NAME_RESOLUTION: u32 = 4;
const INTERFACE_STATISTICS: u32 = 5;
const ENHANCED_PACKET: u32 = 6;
const JOURNAL_ENTRY: u32 = 9;
const DECRYPTION_SECRETS: u32 = 10;
/// Apple's tcpdump writes one for each process, before the first packet that refers to it.
const PROCESS_INFORMATION: u32 = 0x8000_0001;
const CUSTOM: [u32; 2] = [0x0000_0bad, 0x4000_0bad];
/// The three layouts of a system call that Sysdig has recorded.
const SYSDIG_EVENTS: [u32; 3] = [0x204, 0x216, 0x221];

/// The option for comments, in all blocks.
const COMMENT: u16 = 1;

/// Type and length of a block.
const BLOCK_HEADER: usize = 8;
/// The length repeated at the end of a block.
const BLOCK_TRAILER: usize = 4;
/// Type, length, byte-order magic, version, section length, and the length again.
const SECTION_HEADER_LENGTH: u32 = 28;
/// A packet of 64 MiB and its options.
const BLOCK_LIMIT: u32 = 65 * 1024 * 1024;
/// Type of a secrets block that holds a TLS key log: "TLSK".
const TLS_KEY_LOG: u32 = 0x544c_534b;
/// Maximum length of the key logs before a packet.
const SECRETS_LIMIT: usize = 16 << 20;
/// More interfaces than any capture has, so that they can't fill the memory.
const INTERFACE_LIMIT: usize = 65_536;
/// Processes beyond this number are ignored, so that they can't fill the memory.
const PROCESS_LIMIT: usize = 65_536;

/// A pcapng file.
#[derive(Debug, Default)]
pub(super) struct PcapNg {
    order: ByteOrder,
    /// Interfaces of the current section.
    interfaces: Vec<Interface>,
    /// The Process Information Blocks of the current section.
    processes: Vec<Process>,
    /// Number of interfaces in earlier sections.
    interfaces_before: u32,
    /// Packets dropped by interfaces of earlier sections.
    drops_before: u64,
    /// Time of the last packet.
    last_time: Time,
    /// The time of the latest clock block, and the number of the packet before it.
    clock: Option<(Time, u64)>,
    /// What is added to all times, to align them with other captures.
    pub(super) shift: i64,
    /// Blocks of this section were skipped, so the numbers of interfaces and processes described from here on are unknown.
    has_skipped: bool,
    /// Where to store names, and the name of the capture itself.
    names: Option<(Names, Arc<str>)>,
    /// Those of the first section.
    pub(super) comments: Vec<String>,
    extras: Extras,
}

#[derive(Debug)]
struct Interface {
    link: LinkType,
    snap_length: u32,
    clock: Clock,
    drops: Drops,
    id: InterfaceId,
}

/// Time resolution and offset of an interface.
#[derive(Clone, Copy, Debug)]
struct Clock {
    resolution: u8,
    offset_seconds: i64,
}

struct Block {
    kind: u32,
    offset: u64,
    length: u32,
}

impl PcapNg {
    /// Reads the first section header. Returns None if the file has another format.
    pub(super) fn open<R: Read>(window: &mut Window<R>) -> Result<Option<Self>, CaptureError> {
        let needed = SECTION_HEADER_LENGTH as usize;
        let start = window.fill(needed).map_err(|source| CaptureError::Io { offset: 0, source })?;
        if !start.starts_with(&SECTION_HEADER.to_be_bytes()) {
            return Ok(None);
        }
        if start.len() < needed {
            return Err(CaptureError::FileHeaderTruncated { length: start.len() as u64, needed: needed as u64 });
        }
        let mut pcapng = Self::default();
        let block = pcapng.block_header(window, 1)?.ok_or(CaptureError::Empty)?;
        let options = section_options(pcapng.block_body(window, &block, 1)?);
        pcapng.note_section(options);
        pcapng.comments = Comments::new(options, pcapng.order, 0).map(Cow::into_owned).collect();
        window.consume(block.length as usize);
        Ok(Some(pcapng))
    }

    /// Stores host and interface names in `names`. `capture` is the name of the file itself.
    pub(super) fn use_names(&mut self, names: Names, capture: &str) {
        names.add_extras(self.extras);
        self.names = Some((names, capture.into()));
    }

    /// Length of the block at the start of `bytes`, if it contains a packet.
    pub(super) fn packet_length(&self, bytes: &[u8]) -> Option<usize> {
        let [kind, length] = self.order.words(bytes)?;
        matches!(kind, ENHANCED_PACKET | PACKET | SIMPLE_PACKET).then_some(length as usize)
    }

    /// How many bytes it takes at least to read the next packet, with the blocks before it. `None` if there is damage
    /// or a new section on the way.
    pub(super) fn needed_for_packet(&self, bytes: &[u8]) -> Option<usize> {
        let mut start = 0;
        loop {
            let Some([kind, length]) = bytes.get(start..).and_then(|rest| self.order.words(rest)) else {
                return Some(start + BLOCK_HEADER);
            };
            if kind == SECTION_HEADER || !(Block { kind, offset: 0, length }).is_length_possible() {
                return None;
            }
            start += length as usize;
            if matches!(kind, ENHANCED_PACKET | PACKET | SIMPLE_PACKET) {
                return Some(start);
            }
        }
    }

    /// Packets dropped during the capture, on all interfaces.
    pub(super) fn drops(&self) -> u64 {
        let drops = self.interfaces.iter().map(|interface| interface.drops.total());
        drops.fold(self.drops_before, u64::saturating_add)
    }

    /// Finds the next packet at the start of the window, and appends the key logs before it to `secrets`. Returns None
    /// at the end of the file, which one in another format may follow. `last_number` is that of the previous packet; other blocks that take a number raise it.
    pub(super) fn next<R: Read>(
        &mut self,
        window: &mut Window<R>,
        last_number: &mut u64,
        secrets: &mut Vec<u8>,
    ) -> Result<Option<PacketRange>, CaptureError> {
        while let Some(block) = self.block_header(window, *last_number + 1)? {
            let packet = *last_number + 1;
            let body = self.block_body(window, &block, packet)?;
            if matches!(block.kind, ENHANCED_PACKET | PACKET | SIMPLE_PACKET) {
                let mut range = self.packet(&block, body, packet)?;
                if block.kind == PACKET {
                    self.count_obsolete_drops(body, &range);
                }
                if !range.options.is_empty() {
                    self.read_packet_options(body, &mut range);
                }
                self.last_time = range.time;
                return Ok(Some(range));
            }
            self.read_other(&block, body, last_number, secrets)?;
            window.consume(block.length as usize);
        }
        Ok(None)
    }

    /// The packet in the block at the start of `bytes`, for a look ahead.
    pub(super) fn peek(&self, bytes: &[u8]) -> Option<PacketRange> {
        let mut skipped = 0;
        loop {
            let [kind, length] = self.order.words(bytes.get(skipped..)?)?;
            let block = Block { kind, offset: 0, length };
            if kind == SECTION_HEADER || !block.is_length_possible() {
                return None;
            }
            let body = bytes.get(skipped + BLOCK_HEADER..skipped + length as usize - BLOCK_TRAILER)?;
            if matches!(kind, ENHANCED_PACKET | PACKET | SIMPLE_PACKET) {
                let range = self.packet(&block, body, 0).ok()?;
                let data = skipped + range.data.start..skipped + range.data.end;
                return Some(PacketRange { data, options: 0..0, total: skipped + range.total, ..range });
            }
            skipped += length as usize;
        }
    }

    /// Reads the blocks before the next packet, as far as the window has them. Damage is left to [`PcapNg::next`].
    pub(super) fn read_buffered<R: Read>(
        &mut self,
        window: &mut Window<R>,
        last_number: &mut u64,
        secrets: &mut Vec<u8>,
    ) {
        while let Some([kind, length]) = self.order.words(window.bytes())
            && !matches!(kind, ENHANCED_PACKET | PACKET | SIMPLE_PACKET | SECTION_HEADER)
            && let block = (Block { kind, offset: window.offset(), length })
            && block.is_length_possible()
            && length as usize <= window.bytes().len()
            && let Ok(body) = self.block_body(window, &block, *last_number + 1)
            && self.read_other(&block, body, last_number, secrets).is_ok()
        {
            window.consume(length as usize);
        }
    }

    /// The time until which the capture has gone on after the packet with this number, if it says so.
    pub(super) fn clock_after(&self, packet: u64) -> Option<Time> {
        self.clock.filter(|(_, before)| *before == packet).map(|(time, _)| time.after(self.shift))
    }

    /// Reads a block that has no packet.
    #[cold]
    fn read_other(
        &mut self,
        block: &Block,
        body: &[u8],
        last_number: &mut u64,
        secrets: &mut Vec<u8>,
    ) -> Result<(), CaptureError> {
        match block.kind {
            INTERFACE_DESCRIPTION => self.describe_interface(block, body)?,
            INTERFACE_STATISTICS => self.count_drops(body, *last_number),
            NAME_RESOLUTION => {
                self.read_hosts(body);
                self.read_topics(appended_options(body));
            }
            SECTION_HEADER => self.read_topics(section_options(body)),
            PROCESS_INFORMATION => self.describe_process(body),
            DECRYPTION_SECRETS if secrets.len() < SECRETS_LIMIT => {
                if let Some([TLS_KEY_LOG, length]) = self.order.words(body) {
                    let text = body.get(8..).unwrap_or_default();
                    secrets.extend_from_slice(text.get(..length as usize).unwrap_or(text));
                    secrets.push(b'\n');
                }
            }
            HELLOS if secrets.len() < SECRETS_LIMIT => secrets.extend(body.iter().chain(b"\n")),
            CLOCK => self.clock = own_blocks::parse_clock(body).map(|time| (time, *last_number)),
            INTERRUPTION => self.note_interruption(*last_number),
            LOCAL_CLIENTS => self.read_local_clients(body),
            _ => {}
        }
        self.note_block(block.kind, body);
        *last_number += u64::from(block.takes_number());
        Ok(())
    }

    fn note_interruption(&self, last_number: u64) {
        if let Some((names, _)) = &self.names {
            let last_packet = self.last_time.after(self.shift);
            names.add_interruption(self.clock_after(last_number).map_or(last_packet, |time| time.max(last_packet)));
        }
    }

    fn read_local_clients(&self, body: &[u8]) {
        let Some((names, _)) = &self.names else { return };
        for entry in own_blocks::parse_local_clients(body) {
            let (since, seen) = (entry.since.after(self.shift), entry.seen.after(self.shift));
            names.local_clients().add(LocalClient { since, seen, ..entry });
        }
    }

    fn read_packet_options(&mut self, body: &[u8], range: &mut PacketRange) {
        const DROP_COUNT: u16 = 4;

        let options = body.get(range.options.start - BLOCK_HEADER..).unwrap_or_default();
        for (code, value) in (Options { options, order: self.order }) {
            match code {
                COMMENT if value == PLACEHOLDER_COMMENT.as_bytes() => range.interface_id = InterfaceId::PLACEHOLDER,
                COMMENT if value == RECORDS_NOT_LOGGED_COMMENT.as_bytes() => {
                    range.interface_id = InterfaceId::RECORDS_NOT_LOGGED;
                }
                COMMENT => self.note(Extra::PacketComments),
                // A slice has their sum in its statistics.
                DROP_COUNT if let Some(&count) = value.as_array() => {
                    self.count_drops_before(range, self.order.u64(count));
                    self.note(Extra::PacketOptions);
                }
                // A slice of packets keeps their direction.
                PacketDirection::OPTION
                    if self.order.words(value).is_some_and(|[flags]| flags & !PacketDirection::BITS == 0) => {}
                _ => self.note(Extra::PacketOptions),
            }
        }
    }

    /// Notes the extras of a block that has no packet.
    #[cold]
    fn note_block(&mut self, kind: u32, body: &[u8]) {
        match kind {
            SECTION_HEADER => self.note_section(section_options(body)),
            // The options of an interface are noted while they are read. A slice writes its end and its processes anew.
            INTERFACE_DESCRIPTION | CLOCK | INTERRUPTION | LOCAL_CLIENTS => {}
            INTERFACE_STATISTICS => self.note(Extra::Statistics),
            // A slice writes the names of its topics anew.
            NAME_RESOLUTION if has_only_topics(body, self.order) => {}
            NAME_RESOLUTION => self.note(Extra::HostNames),
            DECRYPTION_SECRETS => self.note(Extra::Keys),
            _ => self.note(Extra::OtherBlocks),
        }
    }

    fn note_section(&mut self, options: &[u8]) {
        const APPLICATION: u16 = 4;

        let is_of_slice = |comment: &str| {
            [SYNTHETIC_COMMENT, SLICED_FROM_FILES_COMMENT].contains(&comment) || parse_topics(comment).is_some()
        };
        for (code, value) in (Options { options, order: self.order }) {
            match code {
                // A slice writes these anew.
                APPLICATION if value.starts_with(b"kafkascope ") => {}
                COMMENT if str::from_utf8(value).is_ok_and(is_of_slice) => {}
                COMMENT => self.note(Extra::FileComments),
                _ => self.note(Extra::HostDetails),
            }
        }
    }

    fn note(&mut self, extra: Extra) {
        if self.extras.has(extra) {
            return;
        }
        self.extras.add(extra);
        if let Some((names, _)) = &self.names {
            names.add_extras(self.extras);
        }
    }

    /// Notes that the reader continues after damage.
    pub(super) fn skip_damage(&mut self) {
        self.has_skipped = true;
    }

    /// Whether the bytes start with a complete block of a known type whose two lengths agree.
    pub(super) fn is_start(&self, bytes: &[u8]) -> bool {
        let is_section = bytes.starts_with(&SECTION_HEADER.to_be_bytes());
        let Some(order) = (if is_section { section_order(bytes) } else { Some(self.order) }) else { return false };
        let Some([kind, length]) = order.words(bytes) else { return false };
        let is_known = matches!(kind, SECTION_HEADER | JOURNAL_ENTRY | DECRYPTION_SECRETS | PROCESS_INFORMATION)
            || own_blocks::ALL.contains(&kind)
            || (INTERFACE_DESCRIPTION..=ENHANCED_PACKET).contains(&kind)
            || CUSTOM.contains(&kind);
        let block = Block { kind, offset: 0, length };
        is_known
            && block.is_length_possible()
            && bytes.get(..length as usize).and_then(<[u8]>::last_chunk).is_some_and(|end| order.u32(*end) == length)
    }

    /// Reads type and length of the block at the start of the window. A section header starts a new section.
    #[inline(always)]
    fn block_header<R: Read>(&mut self, window: &mut Window<R>, packet: u64) -> Result<Option<Block>, CaptureError> {
        let offset = window.offset();
        let io = |source| CaptureError::Io { offset, source };
        let bytes = window.fill(BLOCK_HEADER).map_err(io)?;
        if bytes.is_empty() || pcap::starts_file(bytes) {
            return Ok(None);
        }
        // The type of a section header reads the same in both byte orders.
        let is_section = bytes.starts_with(&SECTION_HEADER.to_be_bytes());
        let needed = if is_section { SECTION_HEADER_LENGTH as usize } else { BLOCK_HEADER };
        let bytes = window.fill(needed).map_err(io)?;
        if bytes.len() < needed {
            return Err(CaptureError::Truncated {
                offset: offset + bytes.len() as u64,
                block: self.order.words(bytes).map(|[kind]| kind),
                packet,
                has: bytes.len() as u64,
                needed: needed as u64,
            });
        }
        if is_section {
            self.start_section(bytes, offset)?;
        }
        let [kind, length] = self.order.words(bytes).unwrap_or_default();
        let block = Block { kind, offset, length };
        if !block.is_length_possible() {
            return Err(CaptureError::BlockLength { offset, block: kind, length });
        }
        Ok(Some(block))
    }

    #[cold]
    fn start_section(&mut self, header: &[u8], offset: u64) -> Result<(), CaptureError> {
        self.order = section_order(header).ok_or(CaptureError::ByteOrder { offset })?;
        let version: [[u8; 2]; 2] =
            header.get(12..16).and_then(|version| version.as_chunks().0.try_into().ok()).unwrap_or_default();
        let [major, minor] = version.map(|number| self.order.u16(number));
        if major != 1 {
            return Err(CaptureError::Version { format: "pcapng", offset, major, minor });
        }
        self.drops_before = self.drops();
        self.interfaces_before = self.interfaces_before.saturating_add(self.interfaces.len() as u32);
        self.interfaces.clear();
        self.processes.clear();
        self.has_skipped = false;
        Ok(())
    }

    /// Loads a whole block into the window, checks its trailing length, and returns what is between the lengths.
    #[inline(always)]
    fn block_body<'w, R: Read>(
        &self,
        window: &'w mut Window<R>,
        block: &Block,
        packet: u64,
    ) -> Result<&'w [u8], CaptureError> {
        let &Block { kind, offset, length } = block;
        let bytes = window.fill(length as usize).map_err(|source| CaptureError::Io { offset, source })?;
        let Some(bytes) = bytes.get(..length as usize) else {
            let has = bytes.len() as u64;
            let (end, needed) = (offset + has, length.into());
            return Err(CaptureError::Truncated { offset: end, block: Some(kind), packet, has, needed });
        };
        let (body, trailer) = bytes.split_last_chunk::<BLOCK_TRAILER>().unwrap_or((&[], &[0; 4]));
        let trailer = self.order.u32(*trailer);
        if trailer != length {
            return Err(CaptureError::BlockTrailer { offset, length, trailer });
        }
        Ok(body.get(BLOCK_HEADER..).unwrap_or_default())
    }

    #[cold]
    fn describe_interface(&mut self, block: &Block, body: &[u8]) -> Result<(), CaptureError> {
        const NAME: u16 = 2;
        const DESCRIPTION: u16 = 3;
        const TIME_RESOLUTION: u16 = 9;
        const FILTER: u16 = 11;
        const TIME_OFFSET: u16 = 14;

        if self.has_skipped {
            // Another link type or clock would give wrong packets, so those of this section are errors from here on.
            self.interfaces.clear();
            return Ok(());
        }
        if self.interfaces.len() >= INTERFACE_LIMIT {
            return Err(CaptureError::BlockLength { offset: block.offset, block: block.kind, length: block.length });
        }
        let mut clock = Clock { resolution: 6, offset_seconds: 0 };
        let [mut name, mut description, mut filter] = [&[][..]; 3];
        for (code, value) in (Options { options: body.get(8..).unwrap_or_default(), order: self.order }) {
            if !matches!(code, TIME_RESOLUTION | TIME_OFFSET) {
                self.note(Extra::HostDetails);
            }
            match (code, value) {
                (NAME, value) => name = value,
                (DESCRIPTION, value) => description = value,
                (FILTER, value) => filter = value,
                (TIME_RESOLUTION, &[resolution]) => clock.resolution = resolution,
                (TIME_OFFSET, value) => {
                    let seconds = value.as_array().map(|&seconds| self.order.i64(seconds));
                    clock.offset_seconds = seconds.unwrap_or_default();
                }
                _ => {}
            }
        }
        let (link, snap_length) = match body {
            &[link_0, link_1, _, _, a, b, c, d, ..] => (self.order.u16([link_0, link_1]), self.order.u32([a, b, c, d])),
            _ => (0, 0),
        };
        let number = self.interfaces_before.saturating_add(self.interfaces.len() as u32);
        let id = match &self.names {
            Some((names, capture)) => names.add_interface(capture, number, name, description),
            None => InterfaceId::NONE,
        };
        self.interfaces.push(Interface {
            link: LinkType(link),
            snap_length,
            clock,
            drops: Drops::of_interface(name, filter),
            id,
        });
        Ok(())
    }

    /// Reads the records of a name resolution block: type, length, an address, and its zero-terminated names.
    #[cold]
    fn read_hosts(&self, body: &[u8]) {
        const IPV4: u16 = 1;
        const IPV6: u16 = 2;

        let Some((names, _)) = self.names.as_ref().filter(|(names, _)| names.uses_host_names()) else { return };
        // Records have the layout of options.
        for (kind, value) in (Options { options: body, order: self.order }) {
            let (address, rest): (IpAddr, _) = match kind {
                IPV4 => match value.split_first_chunk::<4>() {
                    Some((address, rest)) => ((*address).into(), rest),
                    None => continue,
                },
                IPV6 => match value.split_first_chunk::<16>() {
                    Some((address, rest)) => ((*address).into(), rest),
                    None => continue,
                },
                _ => continue,
            };
            names.add_host(address, rest.split(|byte| *byte == 0).next().unwrap_or_default());
        }
    }

    /// Reads the names of topics in the comments of a block after the first header.
    #[cold]
    fn read_topics(&self, options: &[u8]) {
        let Some((names, _)) = &self.names else { return };
        for comment in Comments::new(options, self.order, 0) {
            names.add_topics(&parse_topics(&comment).unwrap_or_default());
        }
    }

    /// Reads a Process Information Block: a process id, and options.
    #[cold]
    fn describe_process(&mut self, body: &[u8]) {
        const NAME: u16 = 2;

        if self.has_skipped || self.processes.len() >= PROCESS_LIMIT {
            return;
        }
        let [pid] = self.order.words(body).unwrap_or_default();
        let mut options = Options { options: body.get(4..).unwrap_or_default(), order: self.order };
        let name = options.find(|(code, _)| *code == NAME).map(|(_, name)| name);
        self.processes.push(Process::of_apple(pid, name.unwrap_or_default()));
    }

    /// The process that the options of the latest packet refer to.
    pub(super) fn process(&self, options: &Comments<'_>) -> Option<&Process> {
        if self.processes.is_empty() {
            return None;
        }
        self.processes.get(options.process_index()?)
    }

    /// Reads an interface statistics block.
    #[cold]
    fn count_drops(&mut self, body: &[u8], last_number: u64) {
        let [interface] = self.order.words(body).unwrap_or_default();
        let Some(Interface { drops, .. }) = self.interfaces.get_mut(interface as usize) else { return };
        let before = drops.total();
        drops.read_statistics(body, self.order);
        if drops.total() > before {
            self.note_interruption(last_number);
        }
    }

    /// Reads the 16 bits that follow the interface in an obsolete packet block. All ones mean that the count is unknown.
    #[cold]
    fn count_obsolete_drops(&mut self, body: &[u8], packet: &PacketRange) {
        if let &[_, _, a, b, ..] = body
            && [a, b] != [0xff; 2]
        {
            self.count_drops_before(packet, self.order.u16([a, b]).into());
        }
    }

    fn count_drops_before(&mut self, packet: &PacketRange, count: u64) {
        if let Some(interface) = self.interfaces.get_mut((packet.interface - self.interfaces_before) as usize) {
            interface.drops.add_before_packet(count);
        }
    }

    /// Finds the packet in the body of one of the three packet blocks.
    #[inline(always)]
    fn packet(&self, block: &Block, body: &[u8], packet: u64) -> Result<PacketRange, CaptureError> {
        // Interface, time (high and low), captured length, original length.
        const FIELDS_LENGTH: usize = 20;

        let (interface, data_start, length, original_length, ticks) = if block.kind == SIMPLE_PACKET {
            let [original_length] = self.order.words(body).unwrap_or_default();
            let room = body.len().saturating_sub(4) as u32;
            let snap_length = self.interfaces.first().map_or(0, |interface| interface.snap_length);
            let kept = if snap_length == 0 { original_length } else { original_length.min(snap_length) };
            // The data may be shorter than both if the writer applied another snap length.
            (0, 4, kept.min(room), original_length, None)
        } else {
            let [interface, high, low, length, original_length] = self.order.words(body).unwrap_or_default();
            let interface = match (block.kind, body) {
                // The obsolete packet block has 16 bits for the interface, then 16 for dropped packets.
                (PACKET, &[a, b, ..]) => u32::from(self.order.u16([a, b])),
                _ => interface,
            };
            let ticks = (u64::from(high) << 32) | u64::from(low);
            (interface, FIELDS_LENGTH, length, original_length, Some(ticks))
        };
        let Some(description) = self.interfaces.get(interface as usize) else {
            return Err(CaptureError::Interface { offset: block.offset, packet, interface });
        };
        let room = body.len().saturating_sub(data_start);
        if length as usize > room {
            return Err(CaptureError::PacketLength { offset: block.offset, packet, length, room });
        }
        let start = BLOCK_HEADER + data_start;
        let data = Range { start, end: start + length as usize };
        let body_end = BLOCK_HEADER + body.len();
        let options_start = if block.kind == SIMPLE_PACKET { body_end } else { start + padded(length as usize) };
        Ok(PacketRange {
            data,
            options: options_start.min(body_end)..body_end,
            total: block.length as usize,
            time: ticks.map_or(self.last_time, |ticks| description.clock.time(ticks)),
            is_time_invalid: false,
            interface: self.interfaces_before.saturating_add(interface),
            interface_id: description.id,
            link: description.link,
            original_length,
            order: self.order,
        })
    }
}

/// Whether a section header starts in the place of a record of another format.
pub(super) fn starts_section(bytes: &[u8]) -> bool {
    bytes.starts_with(&SECTION_HEADER.to_be_bytes()) && section_order(bytes).is_some()
}

/// The byte order of the section that starts with `header`.
fn section_order(header: &[u8]) -> Option<ByteOrder> {
    match header.get(8..12) {
        Some([0x4d, 0x3c, 0x2b, 0x1a]) => Some(ByteOrder::Little),
        Some([0x1a, 0x2b, 0x3c, 0x4d]) => Some(ByteOrder::Big),
        _ => None,
    }
}

/// Options follow the byte-order magic, the version and the length of the section.
fn section_options(body: &[u8]) -> &[u8] {
    body.get(16..).unwrap_or_default()
}

/// The options of a name resolution block without records, as a recording appends it. Other ones have no topics.
fn appended_options(body: &[u8]) -> &[u8] {
    const END_OF_RECORDS: [u8; 4] = [0; 4];

    body.strip_prefix(&END_OF_RECORDS).unwrap_or_default()
}

/// Whether a name resolution block has comments with the names of topics, and nothing else.
fn has_only_topics(body: &[u8], order: ByteOrder) -> bool {
    let mut options = Options { options: appended_options(body), order }.peekable();
    let has_topics = |value| str::from_utf8(value).is_ok_and(|comment| parse_topics(comment).is_some());
    options.peek().is_some() && options.all(|(code, value)| code == COMMENT && has_topics(value))
}

impl Block {
    /// Whether Wireshark numbers the block like a packet, although it has none. This was compared with tshark 4.0.
    fn takes_number(&self) -> bool {
        self.kind == JOURNAL_ENTRY || CUSTOM.contains(&self.kind) || SYSDIG_EVENTS.contains(&self.kind)
    }

    /// Custom blocks may exceed the limit, but a damaged length is more likely.
    fn is_length_possible(&self) -> bool {
        let minimum = match self.kind {
            SECTION_HEADER => SECTION_HEADER_LENGTH,
            INTERFACE_DESCRIPTION => 20,
            INTERFACE_STATISTICS => 24,
            SIMPLE_PACKET => 16,
            ENHANCED_PACKET | PACKET => 32,
            _ => 12,
        };
        (minimum..=BLOCK_LIMIT).contains(&self.length) && self.length.is_multiple_of(4)
    }
}

impl Clock {
    /// Converts a packet's time. `if_tsresol` is a negative power of ten, or of two if its highest bit is set.
    fn time(self, ticks: u64) -> Time {
        let ticks = u128::from(ticks);
        let exponent = u32::from(self.resolution & 0x7f);
        let nanoseconds = if self.resolution & 0x80 != 0 {
            (ticks * 1_000_000_000) >> exponent
        } else if exponent <= 9 {
            ticks * u128::from(10_u32.pow(9 - exponent))
        } else {
            // Where the power exceeds a u128, 2^64 ticks are less than a nanosecond.
            10_u128.checked_pow(exponent - 9).map_or(0, |divisor| ticks / divisor)
        };
        // At most 2^94, so the sum can't overflow an i128.
        Time::saturating_from(nanoseconds.cast_signed() + i128::from(self.offset_seconds) * i128::from(Time::SECOND))
    }
}
