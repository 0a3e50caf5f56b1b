//! Paths of nodes, for people and in the JSON of a message.

use std::collections::HashMap;
use std::fmt::Write;

use kafkascope_base::text::sanitize;
use kafkascope_protocol::dissect::{Member, NodeKind, Scope, Value};
use kafkascope_protocol::protocol::Form;
use serde_json::value::RawValue;

use super::decoded::DecodedMessage;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Segment {
    Key(String),
    Index(u32),
}

/// The path from the message to a node, and whether its JSON has the same structure.
fn segments(message: &DecodedMessage<'_>, node: u32) -> (Vec<Segment>, bool) {
    let mut nodes: Vec<u32> = std::iter::successors(Some(node), |node| message.parent(*node)).collect();
    nodes.pop();
    let mut segments = Vec::new();
    let mut is_in_json = true;
    let segment = |member: Member<'_>| match member {
        Member::Field(field) => Segment::Key(field.key().to_owned()),
        Member::Element(_, index) => Segment::Index(index),
    };
    for at in nodes.into_iter().rev() {
        let Some(kind) = message.kind(at) else { break };
        if message.tree.value_plan(at as usize).is_some() {
            is_in_json &= value_segments(message, at, &mut segments);
            continue;
        }
        segments.push(match kind {
            NodeKind::Scope(Scope::Header(..)) => Segment::Key("header".to_owned()),
            NodeKind::Scope(Scope::Body(_)) => Segment::Key("body".to_owned()),
            NodeKind::Scope(
                Scope::Struct(member, _)
                | Scope::Array(member, ..)
                | Scope::Records(member, _)
                | Scope::Batch(member, ..),
            )
            | NodeKind::Value(member)
            | NodeKind::Null(member) => segment(member),
            NodeKind::Scope(Scope::Payload(member, _)) => match segment(member) {
                Segment::Key(key) => Segment::Key(format!("_{key}")),
                index @ Segment::Index(_) => index,
            },
            NodeKind::Scope(Scope::Inflated(_)) if at != node => continue,
            NodeKind::Scope(Scope::Message | Scope::LegacyRecord | Scope::Frame | Scope::Inflated(_))
            | NodeKind::Part(_)
            | NodeKind::Container(_)
            | NodeKind::Fault(_) => {
                is_in_json = false;
                Segment::Key(message.name(at).to_lowercase())
            }
        });
        // Old message sets can be nested; their JSON is one flat list.
        let is_message_set =
            |member: Member<'_>| member.field().is_some_and(|field| field.path.starts_with("MessageSet."));
        if let NodeKind::Scope(Scope::Array(member, ..)) | NodeKind::Value(member) | NodeKind::Null(member) = kind {
            is_in_json &= !is_message_set(member);
        }
    }
    (segments, is_in_json)
}

/// Adds the steps to a node in a key or value that has a schema. Returns whether its JSON has the node.
fn value_segments(message: &DecodedMessage<'_>, node: u32, segments: &mut Vec<Segment>) -> bool {
    let form = |node: u32| match message.kind(node)? {
        NodeKind::Scope(Scope::Struct(_, of)) => Some(of.form),
        NodeKind::Scope(Scope::Payload(..)) => {
            Some(message.tree.schema_value(&message.frame, node as usize)?.root()?.form)
        }
        _ => None,
    };
    let outer = message.parent(node).and_then(form);
    let Some(kind) = message.kind(node) else { return false };
    match (kind, kind.member()) {
        (NodeKind::Scope(Scope::Inflated(_)), _) => {}
        (NodeKind::Scope(Scope::Payload(..)), Some(Member::Field(field))) => {
            segments.extend([DECODED, field.key()].map(|key| Segment::Key(key.to_owned())));
        }
        (_, Some(Member::Element(..))) if form(node) == Some(Form::MapEntry) => {
            let is_key = |child: &usize| message.name(*child as u32) == "key";
            let mut keys = message.tree.children(node as usize).filter(is_key).map(|child| message.value(child as u32));
            segments.push(Segment::Key(match keys.find_map(|key| key) {
                Some(Value::String(key)) => String::from_utf8_lossy(key.unwrap_or_default()).into_owned(),
                Some(Value::Int(key)) => key.to_string(),
                Some(Value::Uint(key)) => key.to_string(),
                Some(Value::Bool(key)) => key.to_string(),
                _ => return false,
            }));
        }
        (_, Some(Member::Element(_, index))) => segments.push(Segment::Index(index)),
        (_, Some(Member::Field(field))) => match outer {
            _ if field.is_bare() => {}
            Some(Form::MapEntry) => return field.key() == "value",
            Some(Form::Wrapper | Form::Value) => {}
            Some(Form::Any) if field.tag == Some(1) => segments.push(Segment::Key("@type".to_owned())),
            Some(Form::Any) if form(node) == Some(Form::Plain) => {}
            _ => {
                segments.push(Segment::Key(field.key().to_owned()));
                return !matches!(outer, Some(Form::Timestamp | Form::Duration | Form::FieldMask));
            }
        },
        (_, None) => {
            segments.push(Segment::Key(message.name(node)));
            return false;
        }
    }
    true
}

/// The innermost node of a key or value with a schema that is on a path in its JSON.
pub fn node_in_value(message: &DecodedMessage<'_>, value: u32, path: &[Segment]) -> u32 {
    /// A node, and the number of the path's segments that lead to it.
    #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
    struct Match {
        matched: usize,
        node: u32,
    }

    let mut best = Match { matched: 0, node: value };
    let mut pending = vec![best];
    while let Some(Match { matched, node }) = pending.pop() {
        for child in message.tree.children(node as usize).map(|child| child as u32) {
            let mut steps = Vec::new();
            // Lengths, keys and markers aren't in the JSON.
            if matches!(message.kind(child), Some(NodeKind::Part(_) | NodeKind::Fault(_)))
                || !value_segments(message, child, &mut steps)
                || !path.get(matched..).is_some_and(|rest| rest.starts_with(&steps))
            {
                continue;
            }
            let found = Match { matched: matched + steps.len(), node: child };
            // Of Protobuf fields that occur twice, the last one counts.
            if !steps.is_empty() {
                best = best.max(found);
            }
            if found.matched < path.len() {
                pending.push(found);
            }
        }
    }
    best.node
}

/// The member of a record's JSON that has its decoded key and value.
const DECODED: &str = "_decoded";

/// Formats the path of a node: `topics[0].name` in the body, `header.clientId` in the header. For a fault, it's the
/// path of the field with the fault.
pub fn path(message: &DecodedMessage<'_>, node: u32) -> String {
    if let Some(NodeKind::Fault(fault)) = message.kind(node) {
        return message.tree.fault_at(fault).map_or_default(|fault| fault.path.clone());
    }
    let (segments, _) = segments(message, node);
    let is_in_body = segments.len() > 1 && segments.first() == Some(&Segment::Key("body".to_owned()));
    let mut text = String::new();
    for segment in segments.iter().skip(usize::from(is_in_body)) {
        match segment {
            Segment::Key(key) if text.is_empty() => text.push_str(key),
            Segment::Key(key) => text.extend([".", &sanitize(key)]),
            // Writing to a string can't fail.
            Segment::Index(index) => drop(write!(text, "[{index}]")),
        }
    }
    text
}

/// The path of a node for use in a filter: without array indexes, and from `records` on for fields of records. `None`
/// if the JSON doesn't contain the node.
pub fn field_path(message: &DecodedMessage<'_>, node: u32) -> Option<String> {
    let (segments, is_in_json) = segments(message, node);
    let mut keys = segments.iter().filter_map(|segment| match segment {
        Segment::Key(key) => Some(key.as_str()),
        Segment::Index(_) => None,
    });
    let outer: Vec<&str> =
        keys.by_ref().take_while(|key| *key != DECODED).map(|key| key.trim_start_matches('_')).collect();
    let start = outer.iter().rposition(|key| *key == "records").unwrap_or(0);
    // The names in keys and values are the user's.
    let all: Vec<&str> = outer.into_iter().skip(start).chain(keys).collect();
    is_in_json.then(|| all.join("."))
}

/// Finds a node in the JSON of its message. `None` if the JSON doesn't contain it.
pub fn find_json(message: &DecodedMessage<'_>, node: u32, json: &[u8]) -> Option<String> {
    let (segments, is_in_json) = segments(message, node);
    if !is_in_json {
        return None;
    }
    let mut at: &RawValue = serde_json::from_slice(json).ok()?;
    for segment in segments {
        at = match segment {
            Segment::Key(key) => {
                let mut members: HashMap<String, &RawValue> = serde_json::from_str(at.get()).ok()?;
                // Binary record keys and values have another name.
                members.remove(&key).or_else(|| members.remove(&format!("{key}Base64")))?
            }
            Segment::Index(index) => {
                let elements: Vec<&RawValue> = serde_json::from_str(at.get()).ok()?;
                elements.get(index as usize).copied()?
            }
        };
    }
    Some(at.get().to_owned())
}
