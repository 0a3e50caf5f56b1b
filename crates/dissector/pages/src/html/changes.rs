//! The differences between the layouts of two versions, as added and removed lines.

use kafkascope_protocol::protocol::{Plan, Struct, Type};

use super::edits::{Edit, edits};

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Difference {
    Added(String),
    Removed(String),
    /// A field that contains changed ones.
    Context(String),
}

/// A property of the message, or a field.
#[derive(Debug, PartialEq, Eq)]
struct Line<'p> {
    /// Empty for properties.
    path: &'p str,
    text: String,
}

/// How a line changed, if it did.
type Change = Option<fn(String) -> Difference>;

pub(super) fn differences(old: &Plan, new: &Plan) -> Vec<Difference> {
    let (old, new) = (lines(old), lines(new));
    let change = |edit| match edit {
        Edit::Kept(line) => (line, None),
        Edit::Removed(line) => (line, Some(Difference::Removed as fn(_) -> _)),
        Edit::Added(line) => (line, Some(Difference::Added as fn(_) -> _)),
    };
    let all: Vec<(&Line<'_>, Change)> = edits(&old, &new, Line::eq).into_iter().map(change).collect();
    let has_changes = |parent: &Line<'_>| {
        let is_inside = |line: &Line<'_>| line.path.strip_prefix(parent.path).is_some_and(|rest| rest.starts_with('.'));
        all.iter().any(|(line, change)| change.is_some() && is_inside(line))
    };
    let difference = |(line, change): &(&Line<'_>, Change)| match change {
        Some(change) => Some(change(line.text.clone())),
        None => has_changes(line).then(|| Difference::Context(line.text.clone())),
    };
    all.iter().filter_map(difference).collect()
}

fn lines(plan: &Plan) -> Vec<Line<'_>> {
    let header = plan.header_version.map(|version| format!("header v{version}"));
    let flexible = plan.flexible.then(|| "flexible: compact lengths and tagged fields".to_owned());
    let mut lines: Vec<Line<'_>> = header.into_iter().chain(flexible).map(|text| Line { path: "", text }).collect();
    add_fields(&mut lines, plan, plan.top(), 0);
    lines
}

fn add_fields<'p>(lines: &mut Vec<Line<'p>>, plan: &'p Plan, of: &Struct, indent: usize) {
    for field in plan.untagged(of).iter().chain(plan.tagged(of)) {
        let nullable = if field.nullable { ", nullable" } else { "" };
        let tag = field.tag.map_or_default(|tag| format!(", tag {tag}"));
        let text = format!("{:indent$}{} {}{nullable}{tag}", "", field.name, field.type_name);
        lines.push(Line { path: &field.path, text });
        let ty = match field.ty {
            Type::Array(element) | Type::CompactArray(element) => plan.element(element).ty,
            ty => ty,
        };
        if let Type::Struct(inner) = ty {
            add_fields(lines, plan, plan.structure(inner), indent + 2);
        }
    }
}

/// The names of all fields, also of nested ones.
pub(super) fn field_names(plan: &Plan) -> Vec<&str> {
    lines(plan).iter().filter_map(|line| Some(line.path.rsplit_once('.')?.1)).collect()
}
