//! The options of IPv4, IPv6 and TCP: a kind, a length unless the option is a single byte, and data.

use super::builder::Builder;
use super::spec::{Spec, Summary};

const BLOCK: &str = "Block";
/// The summary of an option whose fields repeat, as the edges of SACK do.
pub(super) const BLOCKS: Summary = &[("", BLOCK)];

/// The options of a protocol.
pub(super) struct Options {
    pub(super) kind: Spec,
    pub(super) length: Spec,
    /// In IPv6, the length is only that of the data, and the only single byte is 0. Elsewhere 0 ends the list.
    pub(super) is_ipv6: bool,
    pub(super) known: &'static [Known],
}

/// Kind, name, Wireshark's name, the fields of the data, and the summary.
pub(super) type Known = (u8, &'static str, &'static str, &'static [Spec], Summary);

impl Options {
    /// Reads options up to the end of the structure.
    pub(super) fn read(&self, b: &mut Builder<'_>) -> Option<()> {
        b.repeat(|b| {
            let kind = *b.rest().first()?;
            let known = self.known.iter().find(|known| known.0 == kind);
            let (_, name, field, fields, summary) = known.copied().unwrap_or((kind, "Unknown option", "", &[], &[]));
            b.group(name, field, |b| {
                b.summary = summary;
                b.field(&self.kind)?;
                if kind == 0 || kind == 1 && !self.is_ipv6 { Some(()) } else { self.data(b, name, fields) }
            })?;
            if kind == 0 && !self.is_ipv6 {
                b.padding("Padding", "");
            }
            Some(())
        })
    }

    fn data(&self, b: &mut Builder<'_>, name: &'static str, fields: &[Spec]) -> Option<()> {
        let summary = b.summary;
        let (length, header) = (b.length(&self.length)?, if self.is_ipv6 { 0 } else { 2 });
        let most = header + b.claimed.saturating_sub(b.at);
        if !(header..=most).contains(&length) {
            return b.reject(format!("expected {header} to {most} bytes, found {length}"));
        }
        b.within(name, length - header, |b| {
            if fields.is_empty() {
                b.padding("Data", "");
                return Some(());
            }
            if summary == BLOCKS {
                return b.repeat(|b| {
                    b.group(BLOCK, "", |b| {
                        b.summary = &[("", "Left edge"), (" to ", "Right edge")];
                        b.fields(fields)
                    })
                });
            }
            b.fields(fields)
        })
    }
}
