//! Packets as lines and as trees.

pub mod list;
pub mod tree;

use kafkascope_base::time::Time;
use kafkascope_index::packets::{PacketRow, TcpRow};
use kafkascope_query::zone::Zone;
use kafkascope_render::json::{integer, member, string};

/// Number, time and endpoints.
pub fn heading(row: &PacketRow, zone: &Zone) -> String {
    let mut text = format!("packet {} ", row.number);
    zone.write(&mut text, row.time);
    if row.source.is_empty() { text } else { format!("{text} {} -> {}", row.source, row.destination) }
}

/// Writes the start of an object, and its members.
fn open_json(out: &mut Vec<u8>, row: &PacketRow) {
    let number = |out: &mut Vec<u8>, key: &[u8], value: Option<u32>| {
        out.extend_from_slice(key);
        match value {
            Some(value) => integer(out, value),
            None => out.extend_from_slice(b"null"),
        }
    };
    out.extend_from_slice(b"{\"packet\":");
    integer(out, row.number);
    member(out, b",\"time\":", row.time.write_rfc3339(&mut [0; Time::TEXT_LENGTH]));
    for (key, address) in [(&b",\"source\":"[..], &row.source), (b",\"destination\":", &row.destination)] {
        out.extend_from_slice(key);
        if address.is_empty() { out.extend_from_slice(b"null") } else { string(out, address) }
    }
    member(out, b",\"protocol\":", row.protocol);
    number(out, b",\"size\":", Some(row.size));
    if let Some(TcpRow { stream, flags, sequence, acknowledgment, window, window_scale, length }) = &row.tcp {
        number(out, b",\"tcp\":{\"stream\":", Some(*stream));
        array(out, b",\"flags\":[", flags.split_terminator(','), string);
        number(out, b",\"sequence\":", Some(*sequence));
        number(out, b",\"acknowledgment\":", *acknowledgment);
        number(out, b",\"window\":", window_scale.map(|_| *window));
        number(out, b",\"rawWindow\":", Some(window >> window_scale.unwrap_or(0)));
        number(out, b",\"length\":", Some(*length));
        out.push(b'}');
    } else {
        out.extend_from_slice(b",\"tcp\":null");
    }
    array(out, b",\"notes\":[", row.notes.iter().map(String::as_str), string);
    array(out, b",\"messages\":[", row.messages.iter().copied(), integer);
    member(out, b",\"contents\":", &row.contents);
}

fn array<T>(out: &mut Vec<u8>, start: &[u8], items: impl Iterator<Item = T>, write: impl Fn(&mut Vec<u8>, T)) {
    out.extend_from_slice(start);
    for (position, item) in items.enumerate() {
        out.extend((position > 0).then_some(b','));
        write(out, item);
    }
    out.push(b']');
}
