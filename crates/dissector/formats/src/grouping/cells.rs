//! The values of a message, with a cell for each field.

use std::fmt::Write as _;
use std::net::SocketAddr;

use foldhash::HashSet;
use kafkascope_base::text::display_text;
use kafkascope_base::time::Time;
use kafkascope_base::units::{exact_milliseconds, integer};
use kafkascope_document::Cell;
use kafkascope_query::zone::Zone;

use super::key::Atom;

#[derive(Debug)]
pub(super) struct Cells {
    pub(super) texts: Vec<String>,
    /// If these are wanted, they get the values with their types, and the texts stay empty.
    pub(super) typed: Option<Vec<Vec<Cell>>>,
    /// The fields that have a value, as bits. It may be null.
    filled: u64,
    /// The fields that come in two forms, such as the name and the id of a topic. Only the first one in a node counts.
    twofold: u64,
    /// The fields that list each value only once, as bits.
    pub(super) distinct: u64,
    /// The fields in whose texts a comma is escaped, because it also separates their values.
    pub(super) escapes_commas: u64,
    /// The values that the distinct fields have so far, with their field.
    listed: HashSet<(usize, Vec<u8>)>,
    /// Length from which on a text gets no more values.
    limit: usize,
    pub(super) zone: Zone,
    /// Stands between the values of a field.
    pub(super) separator: char,
}

impl Cells {
    pub(super) fn new(count: usize, twofold: u64, limit: usize, zone: Zone) -> Self {
        let texts = vec![String::new(); count];
        let listed = HashSet::default();
        Self {
            texts,
            typed: None,
            filled: 0,
            twofold,
            distinct: 0,
            escapes_commas: 0,
            listed,
            limit,
            zone,
            separator: ',',
        }
    }

    pub(super) fn clear(&mut self) {
        self.texts.iter_mut().for_each(String::clear);
        self.typed.iter_mut().flatten().for_each(Vec::clear);
        self.filled = 0;
        if !self.listed.is_empty() {
            // Clearing would take as long as the largest set so far, for each later message.
            self.listed = HashSet::default();
        }
    }

    /// Appends a value. `in_node` has the fields that its node has values of, as bits.
    #[inline(never)]
    pub(super) fn add(&mut self, field: usize, atom: Atom<'_>, in_node: &mut u64) {
        let Some(text) = self.texts.get_mut(field).filter(|text| text.len() < self.limit) else { return };
        let bit = 1 << field;
        if *in_node & self.twofold & bit != 0 {
            return;
        }
        *in_node |= bit;
        if self.distinct & bit != 0 {
            let mut key = Vec::new();
            atom.write(&mut key);
            if !self.listed.insert((field, key)) {
                return;
            }
        }
        if let Some(values) = self.typed.as_mut().and_then(|typed| typed.get_mut(field)) {
            return values.push(atom.to_cell());
        }
        // Null keeps its place, so that the values of several fields can be paired.
        if self.filled & bit != 0 {
            text.push(self.separator);
        }
        self.filled |= bit;
        match atom {
            Atom::Null => {}
            Atom::Flag(flag) => text.push_str(if flag { "true" } else { "false" }),
            Atom::Int(number) | Atom::Size(number) => integer(text, number),
            // Writing to a string can't fail.
            Atom::Float(number) => _ = write!(text, "{number}"),
            Atom::Duration(nanoseconds) => text.push_str(&exact_milliseconds(nanoseconds)),
            Atom::Time(microseconds) => {
                self.zone.write(text, Time::from_nanoseconds(microseconds.saturating_mul(1000)));
            }
            Atom::Text(bytes) if self.escapes_commas & bit != 0 => {
                for (position, piece) in bytes.split(|byte| *byte == b',').enumerate() {
                    text.push_str(if position > 0 { r"\," } else { "" });
                    escape_cell(text, piece);
                }
            }
            Atom::Text(bytes) => escape_cell(text, bytes.get(..self.limit).unwrap_or(bytes)),
            Atom::Topic(mention) => text.push_str(&mention.text()),
            Atom::Address(address, Some(port)) => _ = write!(text, "{}", SocketAddr::new(address, port)),
            Atom::Address(address, None) => _ = write!(text, "{address}"),
        }
    }
}

/// Cells have no quotes around them, so those in JSON stay as they are.
pub(crate) fn escape_cell(out: &mut String, bytes: &[u8]) {
    let quoted = display_text(bytes);
    out.push_str(&quoted.get(1..quoted.len() - 1).unwrap_or_default().replace("\\\"", "\""));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_stay_in_their_cell() {
        let mut cells = Cells::new(1, 0, usize::MAX, Zone::utc());
        for atom in
            [Atom::Null, Atom::Text(b"a\tb\r\n\x1b\xff"), Atom::text(r#"{"a":"\""}"#), Atom::Duration(1_500_000)]
        {
            cells.add(0, atom, &mut 0);
        }
        assert_eq!(cells.texts, [r#",a\tb\r\n\x1b\xff,{"a":"\\""},1.500"#]);
    }
}
