//! Recognizes nodes that read the same, without formatting them.
//!
//! Most nodes of a capture repeat earlier ones, so a search only needs to format a few of them.

use std::marker::PhantomData;
use std::ptr;

use kafkascope_protocol::dissect::{Member, Node, NodeKind, Part, Scope};
use kafkascope_protocol::protocol::{Plan, Side, Type};

use super::TreeFormatter;
use super::values::depends_on_batch;

/// Nodes with equal keys have the same name, [name in their array](TreeFormatter::write_name_in_array), value and
/// [content](TreeFormatter::content), also in different messages. Their types and notes may differ.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct LineKey<'p> {
    role: Role,
    origin: Origin,
    /// The count, length or bytes that the value is made from.
    data: u128,
    /// The addresses in the origin identify something only as long as its plan lives.
    plans: PhantomData<&'p Plan>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Role {
    Frame,
    RequestHeader,
    ResponseHeader,
    Body,
    Struct,
    Array,
    NullArray,
    Records,
    Value,
    Null,
    Size,
    Length,
    CompactLength,
    TaggedCount,
}

/// Where a node gets its name from.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
struct Origin {
    /// The address of a plan, field or element type.
    address: usize,
    /// For an element, the address of its array's field.
    array: usize,
    position: u32,
}

impl Origin {
    fn of<T>(definition: &T) -> Self {
        Self { address: ptr::from_ref(definition).addr(), ..Self::default() }
    }
}

impl LineKey<'_> {
    fn new(role: Role, origin: Origin, data: impl Into<u128>) -> Self {
        Self { role, origin, data: data.into(), plans: PhantomData }
    }

    fn of_part(part: Part<'_>) -> Option<Self> {
        let (role, number) = match part {
            Part::Size(size) => (Role::Size, size.cast_unsigned()),
            Part::ArrayLength { count: Some(length), compact } | Part::ByteLength { length, compact } => {
                (if compact { Role::CompactLength } else { Role::Length }, length)
            }
            Part::TaggedCount { count, .. } => (Role::TaggedCount, count),
            _ => return None,
        };
        Some(Self::new(role, Origin::default(), number))
    }
}

impl<'p> TreeFormatter<'_, 'p> {
    /// The key of a node. It has none if it is rare or long, or if its line also depends on other nodes, on the names of
    /// topics or on the schema of a key or value.
    pub fn line_key(&self, index: usize) -> Option<LineKey<'p>> {
        let node = self.tree.nodes().get(index)?;
        if node.is_withheld || self.tree.value_plan(index).is_some() {
            return None;
        }
        let of_member = |role, member, data: u128| Some(LineKey::new(role, self.origin(node, member)?, data));
        let of_constant = |role, origin| Some(LineKey::new(role, origin, 0_u8));
        match node.kind {
            NodeKind::Value(member) if has_plain_value(member) => {
                of_member(Role::Value, member, packed(self.tree.bytes(self.frame, node.span))?)
            }
            NodeKind::Null(member) => of_member(Role::Null, member, 0),
            NodeKind::Part(part) => LineKey::of_part(part),
            NodeKind::Scope(scope) => match scope {
                Scope::Frame => of_constant(Role::Frame, Origin::default()),
                Scope::Header(Side::Request, _) => of_constant(Role::RequestHeader, Origin::default()),
                Scope::Header(Side::Response, _) => of_constant(Role::ResponseHeader, Origin::default()),
                Scope::Body(plan) => of_constant(Role::Body, Origin::of(plan)),
                Scope::Struct(member, _) | Scope::Batch(member, ..) => of_member(Role::Struct, member, 0),
                Scope::Array(member, _, Some(count)) => of_member(Role::Array, member, count.into()),
                Scope::Array(member, _, None) => of_member(Role::NullArray, member, 0),
                Scope::Records(member, length) => of_member(Role::Records, member, length.into()),
                Scope::Message | Scope::Payload(..) | Scope::LegacyRecord | Scope::Inflated(_) => None,
            },
            NodeKind::Value(_) | NodeKind::Container(_) | NodeKind::Fault(_) => None,
        }
    }

    /// `None` for an element of a nested array, whose name has several positions.
    #[inline]
    fn origin(&self, node: &Node<'p>, member: Member<'p>) -> Option<Origin> {
        let (element, position) = match member {
            Member::Field(field) => return Some(Origin::of(field)),
            Member::Element(element, position) => (element, position),
        };
        let array = match self.tree.nodes().get(node.parent as usize)?.kind {
            NodeKind::Scope(Scope::Array(array, ..)) => Origin::of(array.field()?),
            _ => Origin::default(),
        };
        Some(Origin { array: array.address, position, ..Origin::of(element) })
    }
}

/// Whether the text of a value follows from its field and its bytes alone.
#[inline]
fn has_plain_value(member: Member<'_>) -> bool {
    match member.ty() {
        Type::Bool | Type::String | Type::CompactString => true,
        Type::Int8 | Type::Int16 | Type::Int32 | Type::Uint32 | Type::Int64 | Type::Varint | Type::Varlong => {
            !member.field().is_some_and(depends_on_batch)
        }
        _ => false,
    }
}

/// A few bytes as one number. A 1 precedes them, so that leading zeros count.
#[inline]
fn packed(bytes: &[u8]) -> Option<u128> {
    if bytes.len() >= size_of::<u128>() {
        return None;
    }
    Some(bytes.iter().fold(1, |number, byte| number << u8::BITS | u128::from(*byte)))
}
