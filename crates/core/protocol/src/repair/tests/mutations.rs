//! Makes mistakes in valid messages. It only uses the decoder's tree, and nothing of the search.

use std::ops::Range;

use fastrand::Rng;

use crate::dissect::{
    Member, MessageLayout, Node, NodeKind, NullVisitor, Part, Scope, Tree, Value, dissect, format_path,
};
use crate::encode::{Collector, Datum, Instance, example_frame, frame_from_instances, uvarint};
use crate::protocol::{ApiKey, Catalog, Plan, Side, Type};
use crate::repair::Kind;

/// A message with a mistake.
pub(super) struct Mutant<'p> {
    pub(super) layout: MessageLayout<'p>,
    pub(super) frame: Vec<u8>,
    /// What the sender meant, and where it went wrong.
    pub(super) original: Vec<u8>,
    pub(super) path: String,
    /// The version that the original body has.
    pub(super) version: i16,
}

pub(super) const KINDS: [Kind; 11] = [
    Kind::Version,
    Kind::Header,
    Kind::Size,
    Kind::OffByOne,
    Kind::Notation,
    Kind::MissingTags,
    Kind::SurplusTags,
    Kind::MissingField,
    Kind::SurplusField,
    Kind::Width,
    Kind::Varint,
];

/// Mistakes of one kind in the requests and responses of all APIs. [`Kind::Unexplained`] stands for those that the search
/// doesn't know.
pub(super) fn mutants<'p>(catalog: &'p Catalog, kind: Kind, rounds: u32, dice: &mut Rng) -> Vec<Mutant<'p>> {
    let mut all = Vec::new();
    for (api, side) in catalog.apis().iter().flat_map(|api| [(api, Side::Request), (api, Side::Response)]) {
        for _ in 0..rounds {
            let known = catalog.api_versions(api.key, side);
            let plan = catalog.api_plan(api.key, side, dice.i16(known.first..=known.last));
            all.extend(plan.and_then(|plan| mutant(catalog, plan, side, kind, dice)));
        }
    }
    all
}

/// The example of a message, with up to three elements in its arrays, and other names and small numbers.
fn varied(catalog: &Catalog, plan: &Plan, side: Side, dice: &mut Rng) -> Vec<u8> {
    fn vary(instance: &mut Instance, dice: &mut Rng) {
        instance.fields.iter_mut().for_each(|datum| vary_datum(datum, dice));
    }
    fn vary_datum(datum: &mut Datum, dice: &mut Rng) {
        match datum {
            Datum::Bool(value) => *value = dice.bool(),
            Datum::Int(value @ 1..100) => *value += dice.i64(0..20),
            Datum::Int(value @ 0) if dice.u8(..4) == 0 => *value = dice.i64(0..10),
            Datum::String(Some(text)) => text.extend((0..dice.usize(..6)).map(|_| dice.lowercase() as u8)),
            Datum::Struct(Some(inner)) => vary(inner, dice),
            Datum::Array(Some(elements)) => {
                if let Some(first) = elements.first().cloned() {
                    elements.resize(dice.usize(1..=3), first);
                }
                for element in elements {
                    vary_datum(element, dice);
                }
            }
            _ => {}
        }
    }
    let layout = MessageLayout::new(catalog, plan, side);
    let example = example_frame(catalog, ApiKey(plan.api_key.unwrap()), side, plan.version).unwrap();
    let mut collector = Collector::default();
    dissect(&layout, &example, &mut collector);
    let mut body = collector.body().unwrap().clone();
    vary(&mut body, dice);
    frame_from_instances((layout.header.unwrap(), collector.header().unwrap()), (plan, &body)).unwrap()
}

fn compact(stored: i64) -> Vec<u8> {
    let mut bytes = Vec::new();
    uvarint(&mut bytes, stored.cast_unsigned() as u32);
    bytes
}

fn int(value: i64, size: usize) -> Vec<u8> {
    value.to_be_bytes()[8 - size..].to_vec()
}

/// The bytes of a node's length, its value with -1 for null, whether it is compact, and its size otherwise.
fn length(tree: &Tree<'_>, frame: &[u8], node: &Node<'_>) -> Option<(Range<usize>, i64, bool, usize)> {
    let (start, end) = (node.span.start as usize, node.span.end() as usize);
    match (node.kind, tree.value(frame, node)) {
        (NodeKind::Part(Part::ArrayLength { count, compact }), _) => {
            Some((start..end, count.map_or(-1, i64::from), compact, 4))
        }
        (NodeKind::Value(member), Some(Value::String(it) | Value::Bytes(it) | Value::Records(it))) => Some((
            start..end - it.map_or(0, <[u8]>::len),
            it.map_or(-1, |it| i64::try_from(it.len()).unwrap()),
            matches!(member.ty(), Type::CompactString | Type::CompactBytes | Type::CompactRecords),
            if matches!(member.ty(), Type::String | Type::CompactString) { 2 } else { 4 },
        )),
        _ => None,
    }
}

/// The change at one node. `choice` is the same for all nodes of a field.
fn change(
    kind: Kind,
    tree: &Tree<'_>,
    frame: &[u8],
    node: &Node<'_>,
    choice: usize,
) -> Option<(Range<usize>, Vec<u8>)> {
    let all = node.span.start as usize..node.span.end() as usize;
    let (after, is_field) = (all.end..all.end, matches!(node.kind.member(), Some(Member::Field(_))));
    let number = match tree.value(frame, node) {
        Some(Value::Int(value)) => Some(value),
        Some(Value::Bool(value)) => Some(value.into()),
        _ => None,
    };
    match (kind, length(tree, frame, node)) {
        (Kind::OffByOne, Some((range, length @ 1.., is_compact, size))) => {
            let wrong = length + [-1, 1][choice % 2];
            Some((range, if is_compact { compact(wrong + 1) } else { int(wrong, size) }))
        }
        (Kind::Notation, Some((range, length, is_compact, size))) => {
            Some((range, if is_compact { int(length, size) } else { compact(length + 1) }))
        }
        (Kind::Varint, Some((range, length @ 0.., true, _))) => {
            Some((range, compact(2 * (length + i64::from(choice % 2 == 1)))))
        }
        (Kind::Varint, _) if all.len() > 1 => {
            number.filter(|it| (0..1 << 31).contains(it)).map(|it| (all, compact(it)))
        }
        (Kind::Width, Some((range, length, false, size))) => Some((range, int(length, 6 - size))),
        (Kind::Width, _) => {
            let size =
                if all.len() == 8 || all.len() > 1 && choice.is_multiple_of(2) { all.len() / 2 } else { all.len() * 2 };
            number.filter(|it| size == 8 || it.unsigned_abs() < 1 << (8 * size - 1)).map(|it| (all, int(it, size)))
        }
        (Kind::MissingTags, _) => {
            matches!(node.kind, NodeKind::Part(Part::TaggedCount { .. })).then_some((all, vec![]))
        }
        (Kind::SurplusTags, _) => {
            let is_whole =
                matches!(node.kind, NodeKind::Scope(Scope::Body(_))) || node.kind.member().is_some() && !is_field;
            is_whole.then_some((after, vec![0]))
        }
        (Kind::MissingField, _) => is_field.then_some((all, vec![])),
        (Kind::SurplusField, _) => is_field.then(|| (after, int([0, -1, 7][choice % 3], [1, 2, 4, 8][choice % 4]))),
        (Kind::Unexplained, _) => unknown_change(tree, frame, node, choice),
        _ => None,
    }
}

/// A change that the search has no deviation for.
fn unknown_change(tree: &Tree<'_>, frame: &[u8], node: &Node<'_>, choice: usize) -> Option<(Range<usize>, Vec<u8>)> {
    let all = node.span.start as usize..node.span.end() as usize;
    let is_field = matches!(node.kind.member(), Some(Member::Field(_)));
    let write_length = |length, is_compact, size| if is_compact { compact(length + 1) } else { int(length, size) };
    match (choice, length(tree, frame, node), node.kind) {
        // A length that is far too high, missing, zero or negative.
        (0 | 1, Some((range, length @ 1.., is_compact, size)), _) => {
            Some((range, write_length(length + 5, is_compact, size)))
        }
        (2, Some((range, 2.., ..)), _) => Some((range, vec![])),
        (3, Some((range, 2.., is_compact, size)), _) => Some((range, write_length(0, is_compact, size))),
        (4, Some((range, -1, false, size)), _) => Some((range, int(-2, size))),
        // A tagged field with a wrong size, and tags in the wrong order.
        (5, _, NodeKind::Part(Part::TagSize(size))) => Some((all, compact(i64::from(size) + 2))),
        (6, _, NodeKind::Part(Part::TaggedCount { count: 0, .. })) => Some((all, vec![2, 41, 0, 40, 0])),
        // A number as text, a field that is written twice, and stray bytes.
        (7, _, NodeKind::Value(_)) => match tree.value(frame, node) {
            Some(Value::Int(number)) => Some((all, number.to_string().into_bytes())),
            _ => None,
        },
        (8, ..) if is_field && all.len() > 8 => Some((all.end..all.end, frame[all].to_vec())),
        (9, ..) if is_field => Some((all.end..all.end, vec![0, 0, 1])),
        (10, ..) if is_field => Some((all.end..all.end, vec![0, 0, 0, 1, 0xff, 0xff])),
        // The unused end of a buffer.
        (11, _, NodeKind::Scope(Scope::Body(_))) => Some((all.end..all.end, vec![0; 40])),
        _ => None,
    }
}

/// `None` if the message has no place for such a mistake, or still fits with it.
pub(super) fn mutant<'p>(
    catalog: &'p Catalog,
    plan: &'p Plan,
    side: Side,
    kind: Kind,
    dice: &mut Rng,
) -> Option<Mutant<'p>> {
    let (layout, mut original) = (MessageLayout::new(catalog, plan, side), varied(catalog, plan, side, dice));
    let mut tree = Tree::default();
    dissect(&layout, &original, &mut tree);
    let nodes = tree.nodes();
    let body = nodes.iter().position(|node| matches!(node.kind, NodeKind::Scope(Scope::Body(_)))).unwrap();
    let (mut frame, start, mut path) = (original.clone(), nodes[body].span.start as usize, String::new());
    let mut version = plan.version;
    match kind {
        Kind::Size => {}
        Kind::Version => {
            let known = catalog.versions(&plan.name);
            let other = catalog.plan(&plan.name, dice.i16(known.first..=known.last)).filter(|other| {
                other.flexible == plan.flexible
                    && catalog.header_for(other, side).unwrap().version == layout.header.unwrap().version
            })?;
            frame.splice(start.., varied(catalog, other, side, dice).into_iter().skip(start));
            original.clone_from(&frame);
            version = other.version;
        }
        Kind::Header if layout.header.unwrap().flexible => drop(frame.remove(start - 1)),
        Kind::Header => frame.insert(start, 0),
        _ => {
            let choice = dice.usize(..12);
            let path_of = |index| {
                format_path(
                    tree.ancestors(index).filter_map(|it| it.kind.member()).collect::<Vec<_>>().into_iter().rev(),
                )
            };
            let field = |index| path_of(index).replace(|it: char| it.is_ascii_digit(), "");
            let changes: Vec<_> = (body..nodes.len())
                .filter_map(|at| Some((at, change(kind, &tree, &original, &nodes[at], choice)?)))
                .collect();
            let (chosen, is_once) = (dice.choice(&changes)?.0, dice.u8(..4) == 0);
            let own = changes.into_iter().filter(|(at, _)| *at == chosen || !is_once && field(*at) == field(chosen));
            for (at, (range, bytes)) in own.rev() {
                frame.splice(range, bytes);
                path = path_of(at);
            }
        }
    }
    let stated = frame.len() as u32 - if kind == Kind::Size { 0 } else { 4 };
    frame[..4].copy_from_slice(&stated.to_be_bytes());
    (!dissect(&layout, &frame, &mut NullVisitor).is_exact()).then_some(Mutant {
        layout,
        frame,
        original,
        path,
        version,
    })
}
