//! The values of a row as one string of bytes, so that looking it up needs no allocation. Each value is a tag, a
//! length of two bytes, and its contents.

use std::hash::BuildHasher;
use std::net::{IpAddr, SocketAddr};

use base16ct::HexDisplay;
use foldhash::quality::FixedState;
use kafkascope_document::{Cell, CellRef};
use kafkascope_protocol::datum::Scalar;

use super::topic::Mention;

/// A value of a field.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Atom<'a> {
    Null,
    Flag(bool),
    Int(i64),
    Float(f64),
    Size(i64),
    /// In nanoseconds.
    Duration(i64),
    /// In microseconds.
    Time(i64),
    /// Usually UTF-8.
    Text(&'a [u8]),
    Address(IpAddr, Option<u16>),
    Topic(Mention<'a>),
}

pub(super) const NULL: &[u8] = &[0; HEADER];
const HEADER: usize = 3;
/// The rest of a longer text is replaced by a hash. Every name of a topic fits.
const MAX_TEXT: usize = 256;

impl<'a> Atom<'a> {
    pub(super) fn text(text: &'a str) -> Self {
        Self::Text(text.as_bytes())
    }

    /// Negative timestamps are codes, and those after the year 2262 are in another unit.
    pub(super) fn timestamp(milliseconds: i64) -> Self {
        let is_time = (0..i64::MAX / 1_000_000).contains(&milliseconds);
        if is_time { Self::Time(milliseconds * 1000) } else { Self::Int(milliseconds) }
    }

    /// A number, unless that would lose some of the digits.
    pub(super) fn digits(digits: &'a [u8]) -> Self {
        let text = str::from_utf8(digits).unwrap_or_default();
        let float = || {
            text.parse()
                .ok()
                .filter(|number: &f64| number.is_finite() && (text.len() <= 15 || number.to_string() == text))
        };
        text.parse().ok().map(Self::Int).or_else(|| float().map(Self::Float)).unwrap_or(Self::Text(digits))
    }

    /// The value for a table. Unlike a key, it keeps all of a long text.
    pub(super) fn to_cell(self) -> Cell {
        if let Self::Text(bytes) = self {
            return str::from_utf8(bytes).map_or_else(|_| Cell::text(&hex(bytes)), Cell::text);
        }
        let mut value = Vec::new();
        self.write(&mut value);
        cell(&value)
    }

    #[inline]
    pub(super) fn write(self, out: &mut Vec<u8>) {
        let mut put = |tag: u8, first: &[u8], second: &[u8]| {
            let [low, high] = ((first.len() + second.len()) as u16).to_le_bytes();
            out.extend_from_slice(&[tag, low, high]);
            out.extend_from_slice(first);
            out.extend_from_slice(second);
        };
        match self {
            Self::Null => put(0, &[], &[]),
            Self::Flag(flag) => put(b'b', &[flag.into()], &[]),
            Self::Int(number) => put(b'i', &number.to_le_bytes(), &[]),
            Self::Float(number) => put(b'f', &number.to_le_bytes(), &[]),
            Self::Size(number) => put(b's', &number.to_le_bytes(), &[]),
            Self::Duration(number) => put(b'd', &number.to_le_bytes(), &[]),
            Self::Time(number) => put(b't', &number.to_le_bytes(), &[]),
            Self::Text(text) => match text.split_at_checked(MAX_TEXT) {
                Some((start, [_, ..])) => put(b'x', start, &FixedState::default().hash_one(text).to_le_bytes()),
                _ => put(b'x', text, &[]),
            },
            Self::Topic(mention) => {
                let (start, rest) = mention.bytes();
                put(b'o', &start, rest);
            }
            Self::Address(address, port) => {
                let port = port.map(u16::to_le_bytes);
                let port = port.as_ref().map_or(&[][..], |port| port);
                match address {
                    IpAddr::V4(address) => put(b'4', &address.octets(), port),
                    IpAddr::V6(address) => put(b'6', &address.octets(), port),
                }
            }
        }
    }
}

impl<'a> From<Scalar<'a>> for Atom<'a> {
    fn from(scalar: Scalar<'a>) -> Self {
        match scalar {
            Scalar::Null => Self::Null,
            Scalar::Bool(flag) => Self::Flag(flag),
            Scalar::Int(number) => Self::Int(number),
            // 0.1 would become 0.10000000149011612.
            Scalar::Float(number) => Self::Float(number.to_string().parse().unwrap_or(number.into())),
            Scalar::Double(number) => Self::Float(number),
            Scalar::Digits(digits) => Self::digits(digits),
            Scalar::Json(text) => Self::text(text),
            Scalar::Text(text)
            | Scalar::Symbol(text, _)
            | Scalar::Duration(text)
            | Scalar::Base64(text)
            | Scalar::Formatted(text, _)
            | Scalar::Bytes(text) => Self::Text(text),
        }
    }
}

impl<'a> From<&'a CellRef<'_>> for Atom<'a> {
    fn from(cell: &'a CellRef<'_>) -> Self {
        match *cell {
            CellRef::Flag(flag) => Self::Flag(flag),
            CellRef::Int(number) => Self::Int(number),
            CellRef::Float(number) => Self::Float(number),
            CellRef::Size(bytes) => Self::Size(bytes.cast_signed()),
            CellRef::Duration(nanoseconds) => Self::Duration(nanoseconds),
            CellRef::Time(microseconds) => Self::Time(microseconds),
            CellRef::Text(ref text) => Self::text(text),
            CellRef::Bytes(bytes) => Self::Text(bytes),
            // A field with several values is grouped by each of them, and never read as one cell.
            CellRef::Null | CellRef::Texts(_) | CellRef::Names(_) | CellRef::Headers(_) | CellRef::List(_) => {
                Self::Null
            }
        }
    }
}

/// The encoded values in a key.
#[inline]
pub(super) fn values(mut key: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let [_, low, high] = *key.first_chunk()?;
        key.split_off(..HEADER + usize::from(u16::from_le_bytes([low, high])))
    })
}

/// The topic of an encoded [`Atom::Topic`].
pub(super) fn mention(value: &[u8]) -> Option<Mention<'_>> {
    let ([b'o', _, _], bytes) = value.split_first_chunk()? else { return None };
    Mention::from_bytes(bytes)
}

pub(super) fn cell(value: &[u8]) -> Cell {
    let Some(([tag, _, _], bytes)) = value.split_first_chunk() else { return Cell::Null };
    let number = bytes.try_into().map_or(0, i64::from_le_bytes);
    let address = |ip: IpAddr, port: &[u8]| match port.try_into() {
        Ok(port) => Cell::text(&SocketAddr::new(ip, u16::from_le_bytes(port)).to_string()),
        Err(_) => Cell::text(&ip.to_string()),
    };
    match tag {
        b'b' => Cell::Flag(bytes == [1]),
        b'i' => Cell::Id(number),
        b'f' => Cell::Float(f64::from_bits(number.cast_unsigned())),
        b's' => u64::try_from(number).map_or(Cell::Id(number), Cell::Size),
        b'd' => Cell::Duration(number),
        b't' => Cell::Time(number),
        b'x' => Cell::text(&text(bytes)),
        b'o' if let Some(mention) = Mention::from_bytes(bytes) => Cell::text(&mention.text()),
        b'4' if let Some((ip, port)) = bytes.split_first_chunk::<4>() => address((*ip).into(), port),
        b'6' if let Some((ip, port)) = bytes.split_first_chunk::<16>() => address((*ip).into(), port),
        _ => Cell::Null,
    }
}

fn text(bytes: &[u8]) -> String {
    let (start, hash) = bytes.split_at(bytes.len().min(MAX_TEXT));
    let mut text = match str::from_utf8(start) {
        Ok(text) => text.to_owned(),
        // It was cut within a character.
        Err(error) if !hash.is_empty() && error.error_len().is_none() => {
            start.utf8_chunks().map(|chunk| chunk.valid()).collect()
        }
        Err(_) => hex(start),
    };
    if !hash.is_empty() {
        text.push('…');
    }
    text
}

/// Bytes that are no text.
pub(crate) fn hex(bytes: &[u8]) -> String {
    format!("0x{:x}", HexDisplay(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(atoms: &[Atom<'_>]) -> Vec<u8> {
        let mut key = Vec::new();
        for atom in atoms {
            atom.write(&mut key);
        }
        key
    }

    #[test]
    fn values_keep_their_types() {
        let (atoms, expected): (Vec<_>, Vec<_>) = [
            (Atom::Null, Cell::Null),
            (Atom::text(""), Cell::text("")),
            (Atom::Text(&[0xff, 1]), Cell::text("0xff01")),
            (Atom::Duration(-5), Cell::Duration(-5)),
            (Atom::digits(b"19.90"), Cell::Float(19.9)),
            (Atom::digits(b"18446744073709551615"), Cell::text("18446744073709551615")),
            (Atom::timestamp(-2), Cell::Id(-2)),
            (Atom::Address("::1".parse().unwrap(), Some(9092)), Cell::text("[::1]:9092")),
        ]
        .into_iter()
        .unzip();
        assert_eq!(values(&key(&atoms)).map(cell).collect::<Vec<_>>(), expected);
    }

    #[test]
    fn long_texts_stay_apart() {
        let [one, other] = ["a", "b"].map(|end| key(&[Atom::text(&("中".repeat(30_000) + end))]));
        assert_ne!(one, other);
        assert_eq!(cell(&one), Cell::text(&("中".repeat(85) + "…")));
    }
}
