//! The rows of the tables of fields, and how their values are printed.

use std::fmt::Write;
use std::net::Ipv6Addr;

use kafkascope_base::text::{display_text, hex_digit, write_hex};
use kafkascope_base::units::{integer, write_byte_count};

/// The parts of a group's summary: a text, and the field or name of the nodes whose values follow it. A part without values
/// is left out.
pub(crate) type Summary = &'static [(&'static str, &'static str)];

/// A field, or some of its bits.
#[derive(Clone, Copy)]
pub(crate) struct Spec {
    pub(super) name: &'static str,
    /// Wireshark's name.
    pub(super) field: &'static str,
    /// In bytes.
    pub(crate) length: usize,
    /// The bits that make up the value.
    pub(super) mask: u64,
    pub(super) format: Format,
    pub(super) bits: &'static [Spec],
    names: Names,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Format {
    Decimal,
    Hex,
    /// A length, with the size of its unit in bytes.
    Size(u64),
    /// A number of units of eight bytes.
    Offset,
    /// Hexadecimal, with the names of the single bits that are set.
    Flags,
    /// A single bit.
    Flag,
    /// Hexadecimal digits.
    Bytes,
    Mac,
    /// IPv4 or IPv6.
    Address,
    Text,
    /// Text up to the first zero.
    Terminated,
    /// It has no value, and becomes a payload.
    Secret,
}

#[derive(Clone, Copy)]
enum Names {
    Table(&'static [(u16, &'static str)]),
    Function(fn(u64) -> Option<&'static str>),
}

pub(crate) const fn field(name: &'static str, field: &'static str, length: usize, format: Format) -> Spec {
    let mask = if length >= 8 { u64::MAX } else { (1 << (8 * length)) - 1 };
    Spec { name, field, length, mask, format, bits: &[], names: Names::Table(&[]) }
}

pub(crate) const fn bits(name: &'static str, wireshark: &'static str, mask: u64, format: Format) -> Spec {
    field(name, wireshark, 0, format).masked(mask)
}

pub(crate) const fn flag(name: &'static str, field: &'static str, mask: u64) -> Spec {
    bits(name, field, mask, Format::Flag)
}

/// A field that consists of bits.
pub(crate) const fn packed(name: &'static str, wireshark: &'static str, length: usize, bits: &'static [Spec]) -> Spec {
    Spec { bits, ..field(name, wireshark, length, Format::Flags) }
}

const ETHER_TYPES: &[(u16, &str)] = &[
    (0x0800, "IPv4"),
    (0x0806, "ARP"),
    (0x22eb, "ERSPAN III"),
    (0x6558, "Ethernet"),
    (0x8100, "VLAN"),
    (0x86dd, "IPv6"),
    (0x8847, "MPLS"),
    (0x8848, "MPLS multicast"),
    (0x8863, "PPPoE discovery"),
    (0x8864, "PPPoE"),
    (0x88a8, "service VLAN"),
    (0x88be, "ERSPAN"),
    (0x88cc, "LLDP"),
    (0x88e5, "MACsec"),
    (0x88e7, "802.1ah"),
    (0x8903, "FabricPath"),
    (0x8926, "VN-Tag"),
    (0x8988, "Cisco time tag"),
    (0x9100, "QinQ"),
];

pub(crate) const fn ether_type(wireshark: &'static str) -> Spec {
    field("Type", wireshark, 2, Format::Hex).named(ETHER_TYPES)
}

impl Spec {
    pub(super) const fn masked(self, mask: u64) -> Self {
        Self { mask, ..self }
    }

    pub(super) const fn named(self, table: &'static [(u16, &'static str)]) -> Self {
        Self { names: Names::Table(table), ..self }
    }

    pub(super) const fn named_by(self, function: fn(u64) -> Option<&'static str>) -> Self {
        Self { names: Names::Function(function), ..self }
    }

    /// For a field whose length is in the packet.
    pub(super) const fn sized(self, length: usize) -> Self {
        Self { length, ..self }
    }

    pub(super) fn name_of(&self, number: u64) -> Option<&'static str> {
        match self.names {
            Names::Table(table) => table.iter().find(|(key, _)| u64::from(*key) == number).map(|(_, name)| *name),
            Names::Function(function) => function(number),
        }
    }

    /// `whole` is the number that `bytes` stand for.
    pub(super) fn write_value(&self, out: &mut String, bytes: &[u8], whole: u64) {
        let number = (whole & self.mask).checked_shr(self.mask.trailing_zeros()).unwrap_or_default();
        match self.format {
            Format::Decimal | Format::Flag => integer(out, number),
            Format::Hex | Format::Flags => write_hex_number(out, number, self.mask.count_ones().div_ceil(4)),
            Format::Size(unit) => write_byte_count(out, number.saturating_mul(unit)),
            Format::Offset if number == 0 => out.push('0'),
            Format::Offset => {
                integer(out, number);
                out.push_str(" (");
                write_byte_count(out, number.saturating_mul(8));
                out.push(')');
            }
            Format::Bytes => write_hex_bytes(out, bytes, None),
            Format::Mac => write_hex_bytes(out, bytes, Some(':')),
            Format::Address => write_address(out, bytes),
            Format::Text => out.push_str(&display_text(bytes)),
            Format::Terminated => {
                out.push_str(&display_text(bytes.split(|byte| *byte == 0).next().unwrap_or_default()));
            }
            Format::Secret => {}
        }
        // From the lowest bit, which gives the usual `SYN, ACK`.
        let set = self.bits.iter().rev().filter(|bit| bit.format == Format::Flag && whole & bit.mask != 0);
        let mut names = self.name_of(number).into_iter().chain(set.map(|bit| bit.name));
        if let Some(first) = names.next() {
            out.extend([" (", first]);
            names.for_each(|name| out.extend([", ", name]));
            out.push(')');
        }
    }
}

fn write_hex_number(out: &mut String, number: u64, min_digits: u32) {
    let digits = number.bit_width().div_ceil(4).max(min_digits).max(1);
    out.push_str("0x");
    out.extend((0..digits).rev().map(|place| char::from(hex_digit((number >> (4 * place)) as u8))));
}

fn write_hex_bytes(out: &mut String, bytes: &[u8], separator: Option<char>) {
    for (position, byte) in bytes.iter().enumerate() {
        if position > 0
            && let Some(separator) = separator
        {
            out.push(separator);
        }
        write_hex(out, *byte);
    }
}

fn write_address(out: &mut String, bytes: &[u8]) {
    if let [first, _, _, _] = bytes {
        integer(out, *first);
        for byte in bytes.iter().skip(1) {
            out.push('.');
            integer(out, *byte);
        }
    } else if let Ok(address) = <[u8; 16]>::try_from(bytes) {
        // Writing into a string cannot fail.
        let _ = write!(out, "{}", Ipv6Addr::from(address));
    } else {
        write_hex_bytes(out, bytes, None);
    }
}
