//! The rows of the tables of fields, and how their values are printed.

use std::net::IpAddr;

use kafkascope_base::text::{display_text, write_hex};
use kafkascope_base::units::byte_count;

/// A field, or some of its bits.
#[derive(Clone, Copy)]
pub(super) struct Spec {
    pub(super) name: &'static str,
    /// Wireshark's name.
    pub(super) field: &'static str,
    /// In bytes.
    pub(super) length: usize,
    /// The bits that make up the value.
    pub(super) mask: u64,
    pub(super) format: Format,
    pub(super) bits: &'static [Spec],
    names: Names,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Format {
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

pub(super) const fn field(name: &'static str, field: &'static str, length: usize, format: Format) -> Spec {
    let mask = if length >= 8 { u64::MAX } else { (1 << (8 * length)) - 1 };
    Spec { name, field, length, mask, format, bits: &[], names: Names::Table(&[]) }
}

pub(super) const fn bits(name: &'static str, wireshark: &'static str, mask: u64, format: Format) -> Spec {
    field(name, wireshark, 0, format).masked(mask)
}

pub(super) const fn flag(name: &'static str, field: &'static str, mask: u64) -> Spec {
    bits(name, field, mask, Format::Flag)
}

/// A field that consists of bits.
pub(super) const fn packed(name: &'static str, wireshark: &'static str, length: usize, bits: &'static [Spec]) -> Spec {
    Spec { bits, ..field(name, wireshark, length, Format::Flags) }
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
    pub(super) fn value(&self, bytes: &[u8], whole: u64) -> String {
        let number = (whole & self.mask).checked_shr(self.mask.trailing_zeros()).unwrap_or_default();
        let text = match self.format {
            Format::Decimal | Format::Flag => number.to_string(),
            Format::Hex | Format::Flags => {
                format!("0x{number:0digits$x}", digits = self.mask.count_ones().div_ceil(4) as usize)
            }
            Format::Size(unit) => byte_count(number.saturating_mul(unit)),
            Format::Offset if number == 0 => "0".into(),
            Format::Offset => format!("{number} ({})", byte_count(number.saturating_mul(8))),
            Format::Bytes => hex(bytes, ""),
            Format::Mac => hex(bytes, ":"),
            Format::Address => match (<[u8; 4]>::try_from(bytes), <[u8; 16]>::try_from(bytes)) {
                (Ok(address), _) => IpAddr::from(address).to_string(),
                (_, Ok(address)) => IpAddr::from(address).to_string(),
                _ => hex(bytes, ""),
            },
            Format::Text => display_text(bytes),
            Format::Terminated => display_text(bytes.split(|byte| *byte == 0).next().unwrap_or_default()),
            Format::Secret => String::new(),
        };
        // From the lowest bit, which gives the usual `SYN, ACK`.
        let set = self.bits.iter().rev().filter(|bit| bit.format == Format::Flag && whole & bit.mask != 0);
        let names: Vec<&str> = self.name_of(number).into_iter().chain(set.map(|bit| bit.name)).collect();
        if names.is_empty() { text } else { format!("{text} ({})", names.join(", ")) }
    }
}

fn hex(bytes: &[u8], separator: &str) -> String {
    let mut text = String::with_capacity(bytes.len() * (2 + separator.len()));
    for byte in bytes {
        text.push_str(if text.is_empty() { "" } else { separator });
        write_hex(&mut text, *byte);
    }
    text
}
