//! The lines of bytes that aren't the value of a field: lengths, counts, tags, and what can't be decoded.

use kafkascope_base::text::write_quoted;
use kafkascope_base::units::{integer, write_byte_count};
use kafkascope_protocol::dissect::{Node, Part};

use super::{TreeFormatter, WITHHELD_NOTE, write_withheld};
use crate::leaf::{PartTitle, wire_number};
use crate::node_line::{NodeLine, write_size_and_start};
use crate::token_text::write_der_headers;
use crate::value_lines::{fill_marker, fill_unknown_field};

impl<'p> TreeFormatter<'_, 'p> {
    pub(super) fn fill_part(&self, line: &mut NodeLine, index: usize, leaf: &Node<'p>, part: Part<'static>) {
        let bytes = self.tree.bytes(self.frame, leaf.span);
        match part {
            Part::Marker(marker, number) => return fill_marker(line, self.tree, index, (marker, number), bytes),
            Part::UnknownTag(number, _) if let Some(plan) = self.tree.value_plan(index) => {
                return fill_unknown_field(line, self.tree, (index, plan), number, bytes);
            }
            _ => {}
        }
        let title = PartTitle::of(part, bytes);
        line.name.push_str(title.name);
        if let Part::UnknownTag(tag, _) = part {
            line.name.push('_');
            integer(&mut line.name, tag);
        }
        line.ty.push_str(title.ty);
        write_value(&mut line.value, part, leaf, bytes);
        self.write_note(&mut line.note, part);
        let is_unexplained = matches!(part, Part::UnknownTag(..) | Part::Trailing(_) | Part::Undecoded(_));
        if is_unexplained && leaf.is_withheld && !bytes.is_empty() {
            // The hint comes first, because the ends of long notes are cut off.
            let separator = if line.note.is_empty() { "" } else { "; " };
            line.note = [WITHHELD_NOTE, separator, &line.note].concat();
        }
    }

    fn write_note(&self, out: &mut String, part: Part<'_>) {
        let note = match part {
            Part::Size(_) => "length of the rest of the message",
            Part::ArrayLength { count, .. } => match count {
                None => "null array",
                Some(0) => "no elements follow",
                Some(1) if self.sample => "1 element in this example",
                Some(1) => "1 element follows",
                Some(count) => {
                    integer(out, count);
                    return out.push_str(" elements follow");
                }
            },
            Part::ByteLength { length, .. } => {
                write_byte_count(out, length);
                return out.push_str(" follow");
            }
            Part::Compressed(codec) => return out.extend(["compressed with ", codec.name()]),
            Part::Partial(_) => "start of a batch without its end; after a fetch's size limit, clients fetch it again",
            Part::Presence => "whether the struct is present or null",
            Part::TaggedCount { header: true, .. } => "count of optional fields that end the header",
            Part::TaggedCount { header: false, .. } => "count of optional fields that end the struct",
            Part::Tag(_) => "number of the tagged field that follows",
            Part::TagSize(_) => "number of bytes in the tagged field",
            Part::FieldKey { number, wire } => {
                out.push_str("field ");
                integer(out, number);
                return out.extend([", ", wire.as_str()]);
            }
            Part::FieldSize(_) => "number of bytes in the field",
            Part::UnknownTag(..) => "tagged field that isn't in the schema",
            Part::Prefix(..) => "determines the format of the payload",
            Part::Delimiter(_) => "separator in a token",
            Part::DerHeaders => "tags, each with the length of its content",
            Part::Trailing(_) => "bytes after the end of the message",
            Part::Marker(..) | Part::Undecoded(_) => "",
        };
        out.push_str(note);
    }
}

fn write_value(out: &mut String, part: Part<'_>, leaf: &Node<'_>, bytes: &[u8]) {
    match (part, wire_number(part, bytes)) {
        (Part::ArrayLength { compact: true, .. } | Part::ByteLength { compact: true, .. }, Some(number)) => {
            integer(out, number);
            out.push_str(" (compact, n+1)");
        }
        (_, Some(number)) => integer(out, number),
        (Part::Delimiter(_), None) => write_quoted(out, bytes),
        (Part::DerHeaders, None) => write_der_headers(out, bytes),
        _ if leaf.is_withheld && !bytes.is_empty() => write_withheld(out, leaf.span.len),
        _ => write_size_and_start(out, bytes),
    }
}
