//! Reads fields one after the other, and makes nodes of them.
//!
//! Every leaf starts where the one before ends, so the leaves have no gaps. A function that returns `None` couldn't
//! read on, and has left a fault if that is one.

use std::borrow::Cow;
use std::ops::Range;

use compact_str::CompactString;
use kafkascope_base::units::byte_count;

use super::spec::{Format, Spec, Summary};
use super::{Kind, Layer, Node};
use crate::capture::ByteOrder;

/// After this many nodes, the rest of a packet isn't decoded.
const MAX_NODES: usize = 10_000;
/// The headers of a TCP segment have fewer.
const USUAL_NODES: usize = 96;
/// Their summaries are shorter.
const USUAL_TEXT: usize = 128;
/// The most values of one field in a summary.
const MAX_LISTED: usize = 6;

pub(super) struct Builder<'a> {
    data: &'a [u8],
    /// Their parents and descendants aren't set.
    pub(super) nodes: Vec<Node>,
    /// The next byte.
    pub(super) at: usize,
    /// The end of the captured bytes of the current structure.
    pub(super) end: usize,
    /// Its end according to the lengths in the packet.
    pub(super) claimed: usize,
    /// It is normal that the bytes end early, as in a quoted packet or a TLS record.
    pub(super) is_excerpt: bool,
    pub(super) order: ByteOrder,
    pub(super) layer: Layer,
    pub(super) depth: u16,
    /// That of the current group.
    pub(super) summary: Summary,
    /// Where each value is written before it is copied into its node.
    text: String,
}

impl<'a> Builder<'a> {
    pub(super) fn new(data: &'a [u8], bytes: Range<usize>, claimed: usize) -> Self {
        Self {
            data,
            nodes: Vec::with_capacity(USUAL_NODES),
            at: bytes.start,
            end: bytes.end,
            claimed,
            is_excerpt: false,
            order: ByteOrder::Big,
            layer: Layer::Link,
            depth: 0,
            summary: &[],
            text: String::with_capacity(USUAL_TEXT),
        }
    }

    /// The unread bytes of the current structure.
    pub(super) fn rest(&self) -> &'a [u8] {
        self.since(self.at)
    }

    pub(super) fn since(&self, start: usize) -> &'a [u8] {
        self.data.get(start..self.end).unwrap_or_default()
    }

    /// Reads a field, and returns its bytes as a number.
    pub(super) fn field(&mut self, spec: &Spec) -> Option<u64> {
        if self.is_full() {
            return None;
        }
        let fits = self.at + spec.length <= self.claimed;
        let Some(bytes) = self.rest().get(..spec.length).filter(|_| fits) else {
            let shown = if spec.format == Format::Secret || !fits { 0 } else { self.rest().len() };
            self.lack(spec.name, self.at..self.at + spec.length, shown);
            return None;
        };
        let push = |number: u64, byte: &u8| number << 8 | u64::from(*byte);
        let number = match self.order {
            ByteOrder::Big => bytes.iter().fold(0, push),
            ByteOrder::Little => bytes.iter().rev().fold(0, push),
        };
        if !bytes.is_empty() {
            let kind = if spec.format == Format::Secret { Kind::Payload } else { Kind::Field };
            let range = self.at..self.at + bytes.len();
            let value = self.value(spec, bytes, number);
            self.leaf(kind, spec.name, spec.field, value, bytes.len());
            self.depth += 1;
            for bit in spec.bits {
                let value = self.value(bit, bytes, number);
                self.push(Kind::Bits { mask: bit.mask }, bit.name, bit.field, value, range.clone());
            }
            self.depth -= 1;
        }
        Some(number)
    }

    fn value(&mut self, spec: &Spec, bytes: &[u8], number: u64) -> CompactString {
        self.text.clear();
        spec.write_value(&mut self.text, bytes, number);
        self.text.as_str().into()
    }

    pub(super) fn fields(&mut self, specs: &[Spec]) -> Option<()> {
        specs.iter().try_for_each(|spec| self.field(spec).map(drop))
    }

    /// Reads a field that is a length or a count.
    pub(super) fn length(&mut self, spec: &Spec) -> Option<usize> {
        self.field(spec).map(|length| (length & spec.mask) as usize)
    }

    /// Puts the nodes that `read` adds below a new one.
    pub(super) fn group(
        &mut self,
        name: &'static str,
        field: &'static str,
        read: impl FnOnce(&mut Self) -> Option<()>,
    ) -> Option<()> {
        let (index, outer) = (self.nodes.len(), std::mem::take(&mut self.summary));
        self.push(Kind::Group, name, field, CompactString::default(), self.at..self.at);
        self.depth += 1;
        let result = read(self);
        self.depth -= 1;
        let summary = std::mem::replace(&mut self.summary, outer);
        match self.nodes.get_mut(index..) {
            Some([group, below @ ..]) if !below.is_empty() => {
                group.bytes.end = self.at as u32;
                self.text.clear();
                summarize(&mut self.text, summary, below);
                group.value = self.text.as_str().into();
                for derived in below.iter_mut().filter(|it| it.kind == Kind::Derived && it.depth == group.depth + 1) {
                    derived.bytes = group.bytes.clone();
                }
            }
            _ => self.nodes.truncate(index),
        }
        result
    }

    /// Limits `read` to a structure of known length, whose unread bytes become a payload. A fault within it doesn't
    /// affect what follows.
    pub(super) fn within(
        &mut self,
        name: &'static str,
        length: usize,
        read: impl FnOnce(&mut Self) -> Option<()>,
    ) -> Option<()> {
        let (bytes, outer) = (self.at..self.at.saturating_add(length), (self.end, self.claimed));
        if bytes.end > self.claimed {
            self.lack(name, bytes, 0);
            return None;
        }
        let is_whole = bytes.end <= self.end;
        (self.end, self.claimed) = (self.end.min(bytes.end), bytes.end);
        let result = read(self);
        self.undecoded();
        if result.is_some() && !is_whole {
            self.lack(name, bytes, 0);
        }
        (self.end, self.claimed) = outer;
        is_whole.then_some(())
    }

    /// Reads a length, and then a structure of that length.
    pub(super) fn prefixed(
        &mut self,
        name: &'static str,
        length: &Spec,
        read: impl FnOnce(&mut Self) -> Option<()>,
    ) -> Option<()> {
        let length = self.length(length)?;
        self.within(name, length, read)
    }

    /// Repeats `read`, which has to consume bytes, up to the end of the structure.
    pub(super) fn repeat(&mut self, mut read: impl FnMut(&mut Self) -> Option<()>) -> Option<()> {
        while self.at < self.end {
            read(self)?;
        }
        Some(())
    }

    /// Makes a payload of the rest of the structure.
    pub(super) fn payload(&mut self, name: &'static str, field: &'static str) {
        if self.at < self.end {
            self.leaf(Kind::Payload, name, field, "", self.end - self.at);
        }
    }

    pub(super) fn undecoded(&mut self) {
        self.payload("Undecoded bytes", "");
    }

    /// Like [`Self::payload`], for bytes that should be zero. Otherwise they may be left over from another packet.
    pub(super) fn padding(&mut self, name: &'static str, field: &'static str) {
        match self.rest() {
            zeros @ [_, ..] if zeros.iter().all(|byte| *byte == 0) => {
                self.leaf(Kind::Field, name, field, "zeros", zeros.len());
            }
            _ => self.payload(name, field),
        }
    }

    pub(super) fn derived(&mut self, name: &'static str, field: &'static str, value: String) {
        self.push(Kind::Derived, name, field, value.into(), self.at..self.at);
    }

    /// Adds a fault before the next byte.
    pub(super) fn fault(&mut self, name: &'static str, text: String) {
        self.leaf(Kind::Fault, name, "", text, 0);
    }

    /// Turns the last field into a fault.
    pub(super) fn reject(&mut self, text: String) -> Option<()> {
        let node = self.nodes.iter_mut().rfind(|node| node.kind == Kind::Field)?;
        (node.kind, node.value) = (Kind::Fault, text.into());
        None
    }

    pub(super) fn is_full(&self) -> bool {
        self.nodes.len() >= MAX_NODES
    }

    pub(super) fn leaf(
        &mut self,
        kind: Kind,
        name: &'static str,
        field: &'static str,
        value: impl Into<CompactString>,
        length: usize,
    ) {
        self.push(kind, name, field, value.into(), self.at..self.at + length);
        self.at += length;
    }

    /// Says why some of the wanted bytes aren't there. The fault takes the next `shown` bytes.
    fn lack(&mut self, name: &'static str, wanted: Range<usize>, shown: usize) {
        let expected = byte_count(wanted.len() as u64);
        if wanted.end > self.claimed {
            self.fault(name, format!("expected {expected}, found {}", self.claimed.saturating_sub(wanted.start)));
        } else if !self.is_excerpt {
            let text = format!("truncated: expected {expected}, captured {}", self.end.saturating_sub(wanted.start));
            self.leaf(Kind::Fault, name, "", text, shown);
        }
    }

    fn push(&mut self, kind: Kind, name: &'static str, field: &'static str, value: CompactString, bytes: Range<usize>) {
        let (name, bytes) = (Cow::Borrowed(name), bytes.start as u32..bytes.end as u32);
        let (layer, depth) = (self.layer, self.depth);
        self.nodes.push(Node { kind, layer, name, field, value, bytes, parent: 0, descendants: 0, depth });
    }
}

fn summarize(text: &mut String, summary: Summary, nodes: &[Node]) {
    for (before, field) in summary {
        let found = nodes.iter().filter(|node| {
            (node.field == *field || node.name == *field) && node.kind != Kind::Fault && !node.value.is_empty()
        });
        for (index, node) in found.enumerate().take(MAX_LISTED + 1) {
            // Of `6 (TCP)`, the name is enough.
            let name = node.value.strip_suffix(')').and_then(|value| value.split_once(" ("));
            let value = name.filter(|_| node.kind != Kind::Group).map_or(node.value.as_str(), |(_, name)| name);
            text.push_str(match index {
                0 if text.is_empty() => before.trim_start_matches(", "),
                0 => before,
                _ => ", ",
            });
            text.push_str(if index == MAX_LISTED { "…" } else { value });
        }
    }
}
