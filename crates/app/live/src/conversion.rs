//! Turns the pcap that tcpdump writes into pcapng, which has room for topics, processes, the clock and the hellos of TLS.

use std::io;

use kafkascope_base::time::Time;
use kafkascope_traffic::capture::{ByteOrder, LinkType};
use kafkascope_traffic::pcapng::{self, Resolution, WrittenInterface, WrittenPacket};

use crate::blocks::{Format, Kind};

const NANOSECOND_MAGIC: u32 = 0xa1b2_3c4d;
const RECORD_HEADER: usize = 16;

/// Converts a capture while it arrives. Other formats pass unchanged.
#[derive(Debug)]
pub(super) struct Conversion {
    /// The name of the interface and the capture filter, which pcap doesn't have.
    pub(super) origin: Option<(String, String)>,
    format: Format,
    resolution: Resolution,
    /// An incomplete header or record.
    pending: Vec<u8>,
    converted: Vec<u8>,
    /// The number of converted packets, and the time of the last one.
    packets: Option<(u64, Time)>,
    /// It has been pcap, so bytes that can't be converted would only spoil the file.
    has_converted: bool,
}

impl Conversion {
    pub(super) fn new() -> Self {
        let (origin, pending, converted, packets, has_converted) = Default::default();
        let resolution = Resolution::Microseconds;
        Self { origin, format: Format::Unknown, resolution, pending, converted, packets, has_converted }
    }

    /// Returns the blocks that these bytes complete.
    pub(super) fn convert<'b>(&'b mut self, bytes: &'b [u8]) -> &'b [u8] {
        if self.passes_unchanged() {
            return bytes;
        }
        let mut pending = std::mem::take(&mut self.pending);
        pending.extend_from_slice(bytes);
        self.converted.clear();
        let mut rest = pending.as_slice();
        while let (Some((kind, length)), Format::Pcap(order)) = (self.format.next(rest), self.format)
            && let Some(block) = rest.split_off(..length)
        {
            if kind == Kind::Section { self.header(order, block) } else { self.packet(order, block) }
        }
        if self.passes_unchanged() {
            self.converted.extend_from_slice(std::mem::take(&mut rest));
        }
        pending.drain(..pending.len() - rest.len());
        self.pending = pending;
        &self.converted
    }

    pub(super) fn passes_unchanged(&self) -> bool {
        !self.has_converted && matches!(self.format, Format::PcapNg(_) | Format::Other)
    }

    /// Fails if the next record can't be found.
    pub(super) fn check(&self) -> io::Result<()> {
        if self.has_converted && self.format == Format::Other {
            let packets = self.packets.map_or(0, |(count, _)| count);
            let message = format!("the capture is damaged after packet {packets}");
            return Err(io::Error::new(io::ErrorKind::InvalidData, message));
        }
        Ok(())
    }

    /// A block with the number of dropped packets, if the capture had no place for that.
    pub(super) fn statistics(&self, dropped_by_system: u64) -> Vec<u8> {
        let mut block = Vec::new();
        if let Some((packets, time)) = self.packets {
            let received = packets.saturating_add(dropped_by_system);
            let statistics = pcapng::Statistics { time, received, dropped_by_interface: 0, dropped_by_system };
            pcapng::statistics(&mut block, &statistics, self.resolution);
        }
        block
    }

    fn header(&mut self, order: ByteOrder, header: &[u8]) {
        let [magic, _version, _zone, _accuracy, snap_length, link] = order.words(header).unwrap_or_default();
        self.resolution = if magic == NANOSECOND_MAGIC { Resolution::Nanoseconds } else { Resolution::Microseconds };
        self.has_converted = true;
        let (name, filter) = self.origin.as_ref().map(|(name, filter)| (name.as_str(), filter.as_str())).unzip();
        // The upper bits are the length of the frame check sequence.
        let link = LinkType(link as u16);
        let interface = WrittenInterface { link, resolution: self.resolution, snap_length, name, filter };
        pcapng::section_header(&mut self.converted, None, Some(concat!("kafkascope ", env!("CARGO_PKG_VERSION"))));
        pcapng::described_interface(&mut self.converted, &interface);
    }

    fn packet(&mut self, order: ByteOrder, record: &[u8]) {
        let [seconds, fraction, _length, original_length] = order.words(record).unwrap_or_default();
        let unit = if self.resolution == Resolution::Nanoseconds { 1 } else { 1000 };
        let time = Time::from_nanoseconds(i64::from(seconds) * Time::SECOND + i64::from(fraction) * unit);
        let data = record.get(RECORD_HEADER..).unwrap_or_default();
        let packet = WrittenPacket { time, data, original_length, comments: &[] };
        pcapng::packet(&mut self.converted, &packet, self.resolution);
        self.packets = Some((self.packets.map_or(0, |(count, _)| count) + 1, time));
    }
}
