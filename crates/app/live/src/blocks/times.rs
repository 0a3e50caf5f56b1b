//! Reads the times of packets from the blocks of a capture.

use kafkascope_base::time::Time;
use kafkascope_traffic::capture::ByteOrder;

use super::{Format, Kind};

/// More interfaces than any capture has, so that they can't fill the memory.
const INTERFACE_LIMIT: usize = 65_536;
const MICROSECONDS: Scale = Scale { ticks_per_second: 1_000_000, offset_seconds: 0 };
const NANOSECONDS: Scale = Scale { ticks_per_second: 1_000_000_000, offset_seconds: 0 };

/// How each interface of the current section counts time. A pcap file has one.
#[derive(Debug, Default)]
pub(crate) struct PacketTimes(Vec<Scale>);

#[derive(Debug, Clone, Copy)]
struct Scale {
    ticks_per_second: i128,
    offset_seconds: i64,
}

impl PacketTimes {
    /// Takes note of file headers and interface descriptions.
    pub(crate) fn learn(&mut self, format: Format, kind: Kind, block: &[u8]) {
        const NANOSECOND_MAGIC: u32 = 0xa1b2_3c4d;
        match (format, kind) {
            (Format::Pcap(order), Kind::Section) => {
                self.0 = vec![if order.words(block) == Some([NANOSECOND_MAGIC]) { NANOSECONDS } else { MICROSECONDS }];
            }
            (_, Kind::Section) => self.0.clear(),
            (Format::PcapNg(order), Kind::Preamble) if self.0.len() < INTERFACE_LIMIT => {
                self.0.push(Scale::of_interface(order, block));
            }
            _ => {}
        }
    }

    /// The time of a packet. Simple packet blocks have none.
    pub(crate) fn of(&self, format: Format, block: &[u8]) -> Option<Time> {
        const OBSOLETE_PACKET: u32 = 2;
        const ENHANCED_PACKET: u32 = 6;
        match format {
            Format::Pcap(order) => {
                let [seconds, fraction] = order.words(block)?;
                Some(self.0.first()?.time(fraction.into()).after(i64::from(seconds) * Time::SECOND))
            }
            Format::PcapNg(order) => {
                let [kind, _length, interface, high, low] = order.words(block)?;
                let interface = match kind {
                    ENHANCED_PACKET => interface,
                    OBSOLETE_PACKET => order.u16(*block.get(8..)?.first_chunk()?).into(),
                    _ => return None,
                };
                Some(self.0.get(interface as usize)?.time(u64::from(high) << 32 | u64::from(low)))
            }
            Format::Unknown | Format::Other => None,
        }
    }
}

impl Scale {
    fn of_interface(order: ByteOrder, block: &[u8]) -> Self {
        const END: u16 = 0;
        const RESOLUTION: u16 = 9;
        const OFFSET: u16 = 14;
        let mut scale = MICROSECONDS;
        // Options follow the block's type and length, the link type and the snap length.
        let mut options = block.get(16..).unwrap_or_default();
        while let Some((&[code_0, code_1, length_0, length_1], rest)) = options.split_first_chunk() {
            let length = usize::from(order.u16([length_0, length_1]));
            match (order.u16([code_0, code_1]), rest.get(..length)) {
                (END, _) => break,
                (RESOLUTION, Some(&[resolution])) => {
                    let base: i128 = if resolution & 0x80 == 0 { 10 } else { 2 };
                    scale.ticks_per_second = base.saturating_pow((resolution & 0x7f).into());
                }
                (OFFSET, Some(value)) => scale.offset_seconds = value.as_array().map_or(0, |bytes| order.i64(*bytes)),
                _ => {}
            }
            options = rest.get(length.next_multiple_of(4)..).unwrap_or_default();
        }
        scale
    }

    fn time(self, ticks: u64) -> Time {
        let second = i128::from(Time::SECOND);
        Time::saturating_from(
            i128::from(ticks) * second / self.ticks_per_second + i128::from(self.offset_seconds) * second,
        )
    }
}
