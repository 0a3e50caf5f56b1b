//! Whether a response answers its request: it has a result for each subject, and the values that success needs.
//!
//! An [`Outliner`] reduces each of the two messages to an [`Outline`]. What it reads follows from the meanings of fields,
//! with the exceptions in `schemas/subjects.tsv`, and from `schemas/successes.tsv`.

mod recipe;
mod subjects;
mod successes;
#[cfg(test)]
mod tests;

use std::hash::BuildHasher;

use foldhash::quality::FixedState;

use self::recipe::{Kind, Recipe, Target};
pub use self::subjects::{Difference, Digest, differences};
pub use self::successes::{Breach, Requirement, Success};
use crate::dissect::{Interest, Member, MessageLayout, Span, Value};
use crate::protocol::{Catalog, Field, json_name};
use crate::select::{FieldConsumer, FieldValue, PlanMap, ScopeId};

/// Messages with more subjects or values aren't compared.
const MAX_ITEMS: usize = 1 << 17;

/// What is read of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Depth {
    /// Only subjects.
    Subjects,
    /// Also values, except those of the partitions in Metadata, which are many.
    Values,
    /// All of them.
    Partitions,
}

/// Reads outlines on one thread.
#[derive(Debug)]
pub struct Outliner<'p> {
    catalog: &'p Catalog,
    /// Without and with values.
    recipes: [PlanMap<'p, Option<Recipe<'p>>>; 2],
    outline: Outline<'p>,
}

/// The subjects of a message, and the values that have requirements.
#[derive(Debug, Clone, Default)]
pub struct Outline<'p> {
    /// The message, and the structs and array elements in it. Each comes after the one that contains it.
    entries: Vec<Entry<'p>>,
    values: Vec<(Item<'p>, Option<&'static Success>)>,
    /// The contents of all strings and ids.
    text: Vec<u8>,
    /// It is one page of several.
    is_page: bool,
    /// It asks for all subjects of some kind.
    is_unbounded: bool,
}

#[derive(Debug, Clone, Copy, Default)]
struct Entry<'p> {
    parent: u32,
    /// Its index in an array.
    element: Option<u32>,
    kind: Option<Kind>,
    /// A hash of the fields that identify it, and the one of them that is shown.
    key: u64,
    name: Option<Item<'p>>,
    /// The id of a topic, unless it is zero.
    id: Option<Item<'p>>,
    /// In a response, the array of the results within it.
    results: Option<Item<'p>>,
    has_error: bool,
    /// It asks for all subjects within it.
    is_open: bool,
}

/// A value, and where it is.
#[derive(Debug, Clone, Copy)]
struct Item<'p> {
    field: &'p Field,
    entry: u32,
    span: Span,
    content: Content<(u32, u32)>,
}

/// `T` stands for bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Content<T> {
    Null,
    Number(i64),
    Text(T),
    Id(T),
    /// Of an array.
    Length(u32),
}

/// The bytes that show a mistake.
#[derive(Debug, Clone)]
pub struct Evidence {
    /// As in JSON: `topics[0].name`.
    pub path: String,
    /// Position in the frame.
    pub span: Span,
}

impl<'p> Outliner<'p> {
    /// Creates one for the messages of a catalog.
    pub fn new(catalog: &'p Catalog) -> Self {
        Self { catalog, recipes: Default::default(), outline: Outline::default() }
    }

    /// `None` if there is nothing to compare in its API, or if the bytes don't fit the layout exactly.
    pub fn read(&mut self, layout: &MessageLayout<'p>, frame: &[u8], depth: Depth) -> Option<&Outline<'p>> {
        let Self { catalog, recipes: [without_values, with_values], outline } = self;
        let (plan, has_values) = (layout.body?, depth != Depth::Subjects);
        let recipes = if has_values { with_values } else { without_values };
        let recipe = recipes.get_or_insert_with(plan, || Recipe::new(catalog, plan, layout.side, has_values));
        let recipe = recipe.as_ref()?;
        outline.clear();
        let skipped = recipe.partitions.filter(|_| depth != Depth::Partitions);
        let mut reader = Reader { outline, current: 0, skipped, is_full: false };
        let is_complete =
            recipe.selection.read((layout, frame), frame.len() as u64, &mut reader).is_exact() && !reader.is_full;
        is_complete.then_some(&self.outline)
    }
}

impl<'p> Outline<'p> {
    /// Approximate size in memory.
    pub fn size(&self) -> usize {
        size_of::<Self>() + size_of_val(&*self.entries) + size_of_val(&*self.values) + self.text.len()
    }

    fn clear(&mut self) {
        self.entries.clear();
        self.values.clear();
        self.text.clear();
        self.is_page = false;
        self.is_unbounded = false;
    }

    /// An entry and those around it, with their numbers.
    fn outwards(&self, entry: u32) -> impl Iterator<Item = (u32, &Entry<'p>)> {
        let get = |number: u32| Some((number, self.entries.get(number as usize)?));
        std::iter::successors(get(entry), move |(number, entry)| get(entry.parent).filter(|_| *number > 0))
    }

    fn content(&self, item: &Item<'p>) -> Content<&[u8]> {
        let bytes = |(start, end): (u32, u32)| self.text.get(start as usize..end as usize).unwrap_or_default();
        match item.content {
            Content::Null => Content::Null,
            Content::Number(number) => Content::Number(number),
            Content::Text(range) => Content::Text(bytes(range)),
            Content::Id(range) => Content::Id(bytes(range)),
            Content::Length(length) => Content::Length(length),
        }
    }

    fn evidence(&self, item: &Item<'p>) -> Evidence {
        let mut elements: Vec<_> = self.outwards(item.entry).filter(|it| it.0 > 0).map(|it| it.1.element).collect();
        let steps = item.field.path.split('.').skip(1).map(|name| match elements.pop().flatten() {
            Some(element) => format!("{}[{element}]", json_name(name)),
            None => json_name(name),
        });
        // The span of an array is only its start.
        Evidence { path: steps.collect::<Vec<_>>().join("."), span: Span { len: item.span.len.max(1), ..item.span } }
    }
}

impl Content<&[u8]> {
    fn is_set(self) -> bool {
        match self {
            Self::Null | Self::Length(0) | Self::Text([]) => false,
            Self::Id(id) => id != [0; 16],
            _ => true,
        }
    }

    /// Safe to print.
    fn shown(self) -> String {
        const MAX_SHOWN: usize = 256;
        match self {
            Self::Null => "null".to_owned(),
            Self::Number(number) => number.to_string(),
            Self::Text(text) => kafkascope_base::text::display_text(text.get(..MAX_SHOWN).unwrap_or(text)),
            Self::Id(id) => crate::dissect::uuid_text(id.try_into().unwrap_or_default()),
            Self::Length(length) => format!("of length {length}"),
        }
    }
}

fn hash(value: impl std::hash::Hash) -> u64 {
    FixedState::default().hash_one(value)
}

struct Reader<'o, 'p> {
    outline: &'o mut Outline<'p>,
    current: u32,
    skipped: Option<ScopeId>,
    is_full: bool,
}

impl<'p> Reader<'_, 'p> {
    fn item(&mut self, field: &'p Field, value: FieldValue<'_>, span: Span) -> Item<'p> {
        let mut store = |bytes: &[u8]| {
            let start = self.outline.text.len() as u32;
            self.outline.text.extend_from_slice(bytes);
            (start, self.outline.text.len() as u32)
        };
        let content = match value {
            FieldValue::Value(Value::Int(number)) => Content::Number(number),
            FieldValue::Value(Value::String(Some(text))) => Content::Text(store(text)),
            FieldValue::Value(Value::Uuid(id)) => Content::Id(store(&id)),
            FieldValue::Array(Some(length)) => Content::Length(length),
            _ => Content::Null,
        };
        Item { field, entry: self.current, span, content }
    }

    fn identify(&mut self, kind: Kind, item: Item<'p>, is_compared: bool) {
        let content = self.outline.content(&item);
        let (is_id, is_set, own) = (matches!(content, Content::Id(_)), content.is_set(), hash(content));
        let Some(entry) = self.outline.entries.get_mut(self.current as usize) else { return };
        entry.kind = Some(kind);
        if is_set && is_id {
            entry.id = Some(item);
        } else if is_set && is_compared {
            // The two sides may have the parts of a key in another order.
            entry.key = entry.key.wrapping_add(own);
        }
        let has_text = entry.name.is_some_and(|it| matches!(it.content, Content::Text((start, end)) if start < end));
        if entry.name.is_none() || is_set && !is_id && !has_text {
            entry.name = Some(item);
        }
    }

    /// Adds an array element that is a subject by itself.
    fn element(&mut self, kind: Kind, item: Item<'p>, index: u32, is_compared: bool) {
        self.enter(ScopeId::TOP, Some(index));
        self.identify(kind, Item { entry: self.current, ..item }, is_compared);
        self.leave(ScopeId::TOP);
    }
}

impl<'p> FieldConsumer<'p, Target<'p>> for Reader<'_, 'p> {
    fn field(&mut self, target: &Target<'p>, member: Member<'p>, value: FieldValue<'_>, span: Span) {
        self.is_full |= self.outline.entries.len().max(self.outline.values.len()) >= MAX_ITEMS;
        let entry = self.outline.entries.get_mut(self.current as usize);
        let Some(entry) = entry.filter(|_| !self.is_full) else { return };
        match (*target, value, member) {
            (Target::Error, FieldValue::Value(Value::Int(code)), _) => entry.has_error |= code != 0,
            (Target::Results, _, Member::Field(field)) => {
                entry.results.get_or_insert(Item { field, entry: self.current, span, content: Content::Null });
            }
            (Target::Page, ..) => self.outline.is_page = true,
            (Target::List { is_filter, is_all_if_empty }, FieldValue::Array(length), _)
                if length.is_none_or(|length| length == 0 && (is_filter || is_all_if_empty)) =>
            {
                entry.is_open = true;
                self.outline.is_unbounded |= !is_filter;
            }
            (Target::Key(kind, field), _, Member::Element(_, index)) => {
                let item = self.item(field, value, span);
                self.element(kind, item, index, true);
            }
            (Target::Key(kind, field), ..) => {
                let item = self.item(field, value, span);
                self.identify(kind, item, true);
            }
            (Target::Elements { kind, is_by_position }, FieldValue::Array(Some(length)), Member::Field(field)) => {
                for index in (0..length).take(MAX_ITEMS) {
                    let item = Item { field, entry: self.current, span, content: Content::Number(index.into()) };
                    self.element(kind, item, index, is_by_position);
                }
            }
            (Target::Value(success), _, Member::Field(field)) => {
                let item = self.item(field, value, span);
                self.outline.values.push((item, success));
            }
            _ => {}
        }
    }

    fn reset(&mut self) {
        self.outline.clear();
        self.current = 0;
        self.is_full = false;
    }

    fn enter(&mut self, _: ScopeId, element: Option<u32>) {
        let entries = &mut self.outline.entries;
        self.is_full |= entries.len() >= MAX_ITEMS;
        if !self.is_full {
            entries.push(Entry { parent: self.current, element, ..Entry::default() });
            self.current = entries.len() as u32 - 1;
        }
    }

    fn leave(&mut self, _: ScopeId) {
        self.current = self.outline.entries.get(self.current as usize).map_or(0, |entry| entry.parent);
    }

    fn interest(&self, scope: ScopeId, selected: Interest) -> Interest {
        if self.skipped == Some(scope) { Interest::None } else { selected }
    }
}
