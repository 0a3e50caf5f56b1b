//! The bytes of a message or a packet beside its tree.

mod grid;
mod outline;
pub(super) mod packet;

use std::collections::{HashMap, HashSet};

use askama::Template;
use kafkascope_base::units::{byte_count, counted};
use kafkascope_protocol::dissect::{Member, Node, NodeKind, Scope, Span};
use kafkascope_protocol::protocol::Field;
use kafkascope_render::field_tree::{FieldTree, Outline, Role};
use kafkascope_render::regions::{Region, region_of};
use kafkascope_render::tree_formatter::{NodeLine, TreeFormatter};
use kafkascope_render::tree_text::write_span;

use self::grid::{Grid, Line};
use self::outline::Entry;
use super::shortened;
use kafkascope_inspect::bits::{Bits, bits};
pub use kafkascope_inspect::privacy::Contents;
use kafkascope_inspect::privacy::Privacy;

/// Characters of a value, or of a note that may come from the capture or a registry.
const MAX_TEXT: usize = 300;
const MAX_SIGNPOSTS: usize = 3;
/// Classes that follow that of the region.
const FAULT: &str = " fault";
const FAILED: &str = " failed";
const HIDDEN: &str = " hidden";
const CITED: &str = " cited";
const BITS: &str = " bits";

/// What to show of a message.
#[derive(Debug, Clone, Copy)]
pub struct Focus {
    /// Larger trees lose elements of their arrays. As many rows again may be bits.
    pub rows: usize,
    pub contents: Contents,
    /// Offset and length of a field that is marked, and never left out.
    pub cited: Option<(u32, u32)>,
}

impl Focus {
    /// For a message that is the subject of its page.
    pub const WHOLE: Self = Self { rows: 1000, contents: Contents::Shown, cited: None };
}

#[derive(Debug, Template)]
#[template(path = "dissection.html", whitespace = "suppress")]
struct Dissection {
    grids: Vec<Grid>,
    rows: Vec<Row>,
    /// What was left out.
    notes: Vec<String>,
}

/// A node of the tree, or several that were left out.
#[derive(Debug)]
struct Row {
    /// Its address in the page.
    id: String,
    /// Which bits of its parent it stands for. Empty if it has bytes of its own.
    mask: String,
    line: NodeLine,
    span: Span,
    class: String,
    depth: u16,
    has_children: bool,
    /// Ancestors that end with this row.
    closed_levels: u16,
}

impl Row {
    /// The row of a node, without its address. `color` is the class of its region or layer.
    fn of_node(tree: &dyn FieldTree, node: u32, color: &str) -> Option<Self> {
        let Outline { role, span, depth, .. } = tree.outline(node)?;
        let mut line = NodeLine::default();
        tree.fill_line(&mut line, node);
        line.value = shortened(line.value, MAX_TEXT);
        if role == Role::Derived {
            line.name = format!("[{}]", line.name);
        }
        let role_class = match role {
            Role::Field => "",
            Role::Fault => FAULT,
            Role::Bits => BITS,
            Role::Derived => " derived",
        };
        let mask = tree.mask(node).unwrap_or_default().to_string();
        Some(Self { mask, ..Self::new(line, span, [color, role_class].concat(), depth) })
    }

    fn new(line: NodeLine, span: Span, class: String, depth: u16) -> Self {
        Self { id: String::new(), mask: String::new(), line, span, class, depth, has_children: false, closed_levels: 0 }
    }

    fn span_text(&self) -> String {
        let mut text = String::new();
        write_span(&mut text, self.span);
        text
    }
}

/// Returns HTML. The addresses of the fields start with `anchor`.
pub(super) fn render(formatter: &TreeFormatter<'_, '_>, anchor: &str, focus: Focus) -> String {
    Dissection::new(formatter, anchor, focus).html()
}

impl Dissection {
    fn html(mut self) -> String {
        let mut next_depth = 0;
        for row in self.rows.iter_mut().rev() {
            row.has_children = next_depth > row.depth;
            row.closed_levels = row.depth.saturating_sub(next_depth);
            next_depth = row.depth;
        }
        // Writing to a string can't fail. The template's line breaks would show in the grid.
        self.render().unwrap_or_default().lines().map(str::trim_start).collect()
    }

    /// The first rows that a reader looks for: the cited one and faults, or else faults and errors.
    fn signposts(&self) -> Vec<&Row> {
        let cited = self.rows.iter().find(|row| row.class.contains(CITED));
        let is_problem = |row: &&Row| row.class.contains(FAULT) || cited.is_none() && row.class.contains(FAILED);
        let problems = self.rows.iter().filter(is_problem).filter(|row| !row.class.contains(CITED));
        cited.into_iter().chain(problems).take(MAX_SIGNPOSTS).collect()
    }

    fn new(formatter: &TreeFormatter<'_, '_>, anchor: &str, focus: Focus) -> Self {
        let privacy = Privacy::new(formatter, focus.contents);
        let cited = focus.cited.and_then(|(start, len)| cited_node(formatter, Span { buffer: 0, start, len }));
        let entries = outline::entries(formatter, &privacy, cited, focus.rows);
        let mut builder = RowBuilder { formatter, anchor, privacy: &privacy, cited, known: Known::default() };
        let (mut rows, mut room_for_bits) = (Vec::new(), focus.rows);
        for entry in &entries {
            let Some(row) = builder.row(entry) else { continue };
            let bits = builder.bit_rows(entry, &row);
            rows.push(row);
            if let Some(left) = room_for_bits.checked_sub(bits.len()) {
                room_for_bits = left;
                rows.extend(bits);
            }
        }
        let mut notes = Vec::new();
        if entries.iter().any(|entry| matches!(entry, Entry::Omitted { first, .. } if *first < privacy.end)) {
            notes.push("The tree is cut, because the message is large. The text format has all of it.".to_owned());
        }
        if focus.contents == Contents::Hidden && privacy.hides_contents() {
            notes
                .push("Bytes that may be contents of records are left out, unless --show-records is given.".to_owned());
        }
        Self { grids: grid::grids(formatter, &entries, &privacy, cited, focus.rows), rows, notes }
    }
}

/// The fault with this span, or else the innermost field that contains it.
fn cited_node(formatter: &TreeFormatter<'_, '_>, span: Span) -> Option<usize> {
    let nodes = formatter.tree.nodes();
    let contains =
        |node: &Node<'_>| node.span.buffer == 0 && node.span.start <= span.start && span.end() <= node.span.end();
    let fault =
        nodes.iter().position(|node| is_fault(node) && (node.span.start, node.span.len) == (span.start, span.len));
    fault.or_else(|| {
        nodes.iter().rposition(|node| !matches!(node.kind, NodeKind::Fault(_) | NodeKind::Part(_)) && contains(node))
    })
}

fn is_fault(node: &Node<'_>) -> bool {
    matches!(node.kind, NodeKind::Fault(_))
}

/// Whether a node reports a failure.
fn is_error(formatter: &TreeFormatter<'_, '_>, node: &Node<'_>) -> bool {
    formatter.tree.is_failure(formatter.frame, node)
}

/// The class that gives a node its color.
fn region_class(formatter: &TreeFormatter<'_, '_>, index: usize) -> &'static str {
    region_of(formatter.tree, index).map_or("data", Region::short)
}

/// What earlier rows have.
#[derive(Debug, Default)]
struct Known {
    /// What the addresses of a node's children start with.
    prefixes: HashMap<usize, String>,
    /// How often each address was wanted.
    ids: HashMap<String, usize>,
    /// Descriptions of fields, which each element of an array would repeat.
    descriptions: HashSet<(String, String)>,
}

struct RowBuilder<'b, 'a, 'p> {
    formatter: &'b TreeFormatter<'a, 'p>,
    anchor: &'b str,
    privacy: &'b Privacy,
    cited: Option<usize>,
    known: Known,
}

impl RowBuilder<'_, '_, '_> {
    fn row(&mut self, entry: &Entry) -> Option<Row> {
        let (Entry::Node(index) | Entry::Omitted { first: index, .. }) = *entry;
        let node = self.formatter.tree.nodes().get(index)?;
        if let Entry::Omitted { count, span, .. } = *entry {
            let name = format!("… {}", counted(count, "more item", "more items"));
            let row = Row::new(NodeLine { name, ..NodeLine::default() }, span, "data more".to_owned(), node.depth);
            return Some(Row { id: self.child_id(node, "more"), ..row });
        }
        let mut row = Row::of_node(self.formatter, index as u32, region_class(self.formatter, index))?;
        row.id = self.id(index, node, &row.line.name);
        row.line = self.abridged(row.line, index, node);
        row.class.extend(self.marks(index, node));
        Some(row)
    }

    /// The rows below a bit field.
    fn bit_rows(&mut self, entry: &Entry, field: &Row) -> Vec<Row> {
        let index = match *entry {
            Entry::Node(index) if !self.privacy.is_hidden(index) => index,
            _ => return Vec::new(),
        };
        let row = |Bits { mask, name, value, about }| {
            let is_new = self.known.descriptions.insert((name.clone(), about.clone()));
            let id = format!("{}.{}", field.id, name.to_lowercase().replace(' ', "_"));
            let line = NodeLine { name, value, note: if is_new { about } else { String::new() }, ty: String::new() };
            let class = [region_class(self.formatter, index), BITS].concat();
            Row { id, mask, ..Row::new(line, field.span, class, field.depth + 1) }
        };
        bits(self.formatter, index).into_iter().map(row).collect()
    }

    /// Leaves out what is private, and what earlier rows have said.
    fn abridged(&mut self, line: NodeLine, index: usize, node: &Node<'_>) -> NodeLine {
        let NodeLine { name, ty, mut value, mut note } = line;
        // The notes of keys and values are about their bytes, not their field.
        let is_described = node.kind.member().is_some_and(|member| !member.field().is_some_and(Field::is_record_part))
            && self.formatter.tree.format_of(index).is_none();
        if self.privacy.is_content(index) {
            value = format!("<not shown: {}>", byte_count(node.span.len));
            note.clear();
        }
        if (is_described || matches!(node.kind, NodeKind::Part(_) | NodeKind::Container(_)))
            && !self.formatter.sample
            && !self.known.descriptions.insert((name.clone(), note.clone()))
        {
            note.clear();
        }
        // The indented rows say that.
        if value == "struct" {
            value.clear();
        }
        if !is_described || self.formatter.tree.value_plan(index).is_some() {
            note = shortened(note, MAX_TEXT);
        }
        NodeLine { name, ty, value, note }
    }

    /// The classes that only the rows of messages have.
    fn marks(&self, index: usize, node: &Node<'_>) -> impl Iterator<Item = &'static str> {
        let marks = [
            (is_error(self.formatter, node), FAILED),
            (self.privacy.is_hidden(index), HIDDEN),
            (self.cited == Some(index), CITED),
        ];
        marks.into_iter().filter_map(|(applies, class)| applies.then_some(class))
    }

    /// Follows the path in JSON output: `response.brokers.0.host`.
    fn id(&mut self, index: usize, node: &Node<'_>, name: &str) -> String {
        let step = match (node.kind, node.kind.member()) {
            (_, Some(Member::Field(field))) => field.key().to_owned(),
            (_, Some(Member::Element(_, position))) => position.to_string(),
            (NodeKind::Scope(Scope::Message), _) => "message".to_owned(),
            (NodeKind::Scope(Scope::Header(..)), _) => "header".to_owned(),
            (NodeKind::Scope(Scope::Body(_)), _) => "body".to_owned(),
            (NodeKind::Fault(_), _) => "fault".to_owned(),
            _ => name.to_lowercase(),
        };
        let id = self.child_id(node, &step);
        if node.descendants > 0 && !matches!(node.kind, NodeKind::Scope(Scope::Message | Scope::Body(_))) {
            self.known.prefixes.insert(index, id.clone());
        }
        id
    }

    fn child_id(&mut self, node: &Node<'_>, step: &str) -> String {
        let prefix = self.known.prefixes.get(&(node.parent as usize)).map_or(self.anchor, String::as_str);
        let id = format!("{prefix}.{}", step.replace(|letter: char| !letter.is_ascii_alphanumeric(), "_"));
        match *self.known.ids.entry(id.clone()).and_modify(|count| *count += 1).or_insert(1) {
            1 => id,
            count => format!("{id}-{count}"),
        }
    }
}
