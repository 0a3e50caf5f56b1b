//! What to use instead of the fields of Wireshark that we don't have.

use kafkascope_protocol::protocol::Catalog;

use super::super::field::paths::all_keys;
use crate::filter::field::wireshark::{WIRESHARK_FIELDS, find};
use crate::filter::lookup::error::FieldError;

/// Beginnings of names, and advice. The first that fits applies.
const HINTS: &[(&[&str], &str)] = &[
    (&["frame.len", "frame.cap_len", "tcp.len", "ip.len", "tcp.reassembled"], "for the size of a message, use size"),
    (&["frame.time_delta", "tcp.time_", "kafka.time_"], "for the time until a response, use latency>100ms"),
    (&["tcp.analysis.ack_rtt", "tcp.analysis.initial_rtt"], "use rtt>10ms"),
    (&["tcp.analysis.lost_segment", "tcp.analysis.ack_lost"], "gap selects the messages with missing bytes"),
    (
        &["tcp.analysis", "tcp.flags", "tcp.window", "tcp.seq", "tcp.ack", "tcp.options", "tcp.com", "tcp.conn"],
        "filters select messages, not packets. For retransmissions, zero windows and resets, run \
         `kafkascope packets`, `kafkascope stats --by connection` or `kafkascope check`",
    ),
    (&["_ws.col"], "a quoted text is searched for in the line of each message"),
    (
        &["_ws.", "kafka.bad_", "kafka.pdu_length", "kafka.unknown_"],
        "fault selects the messages with invalid bytes, and `kafkascope check` finds other problems",
    ),
    (&["tls.", "ssl."], "tls selects decrypted messages, and `kafkascope check` reports failed handshakes"),
    (
        &["dns.", "icmp.", "icmpv6.", "udp."],
        "`kafkascope packets` lists them, and `kafkascope check` reports failed lookups and unreachable brokers",
    ),
    (&["eth.", "vlan.", "sll.", "ip.host", "ip.src_", "ip.dst_"], "select hosts with ip.addr, ip.src or ip.dst"),
    (&["data.data", "data.text"], "use frame contains \"text\""),
    (&["kafka.request_frame", "kafka.response_frame"], "`kafkascope list --exchanges` pairs them, and has unanswered"),
    (&["kafka.request_missing"], "use response and not latency"),
    (&["kafka.batch_codec", "kafka.message_codec"], "use codec"),
    (&["kafka.batch_size"], "use records"),
    (&["kafka.message_timestamp"], "use records.timestamp"),
    (&["kafka.coordinator_key"], "use group or transaction"),
    (&["kafka.consumer_group_instance"], "use groupInstanceId"),
];

/// The error for a name that looks like one of Wireshark's, but is no field.
pub(in super::super) fn unsupported(name: &str, catalog: &Catalog) -> Option<FieldError> {
    if name.split_once('[').is_some_and(|(field, _)| find(field).is_some()) {
        return Some("slices aren't supported; use contains, or matches \"^text\"".to_owned().into());
    }
    if let Some((_, hint)) = HINTS.iter().find(|(starts, _)| starts.iter().any(|start| name.starts_with(start))) {
        return Some(format!("Wireshark's {name} isn't supported; {hint}").into());
    }
    let (protocol, rest) = name.split_once('.').filter(|(protocol, _)| find(protocol).is_some())?;
    let siblings = WIRESHARK_FIELDS.iter().map(|field| field.name);
    let siblings = siblings.filter(|other| other.split_once('.').is_some_and(|(start, _)| start == protocol));
    if protocol != "kafka" {
        return Some(format!("{name} isn't supported; these are: {}", siblings.collect::<Vec<_>>().join(", ")).into());
    }
    let problem = format!("{name} isn't supported, but every field works by its name in `kafkascope export`");
    let error = FieldError::from(problem)
        .or_suggest(name, siblings.filter(|other| other.starts_with(name)))
        .or_suggest(&rest.replace('_', ""), all_keys(catalog).iter().map(String::as_str));
    Some(error)
}

/// The error for an operator or function of Wireshark that we don't have.
pub(in super::super) fn operator(word: &str) -> Option<String> {
    let hint = match word {
        "===" | "all_eq" | "all" => "== holds if any value is equal, and != if none is",
        "!==" | "any_ne" => "combine < and > with or; error selects messages with any error",
        "<>" => "use !=",
        "^^" | "xor" => "write (a or b) and not (a and b)",
        "&" | "bitwise_and" => "join conditions with &&; for TCP flags, run `kafkascope packets`",
        "lower" | "upper" | "string" => "matches ignores case in Wireshark's fields",
        "len" | "count" => "use size, records.size, records, or the path of an array: topics > 3",
        "min" | "max" | "abs" => "< and > hold if any value meets them",
        _ => return None,
    };
    Some(format!("{word} isn't supported; {hint}"))
}
