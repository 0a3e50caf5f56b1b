//! Reads `schemas/record_layouts.tsv`, and finds the layouts of a topic in it.

use std::sync::LazyLock;

use super::{Extent, Kind, RecordLayout, Step, TIME};
use crate::protocol::{Encoding, Form, Logical, Type, ValuePlanBuilder};
use crate::values::RecordSchema;
use crate::values::framing::RecordPart;

const TEXT: &str = include_str!("../../../../schemas/record_layouts.tsv");

/// The last bytes of the topics' patterns. Most topics have none of them, and then the table isn't even read.
const ENDINGS: [&[u8; 4]; 5] = [b"eats", b"rnal", b"elog", b"tion", b"opic"];

/// The embedded text is checked by tests, so invalid layouts are ignored here.
static LAYOUTS: LazyLock<Vec<RecordLayout>> = LazyLock::new(|| {
    let entries = entries(TEXT);
    entries.iter().filter_map(|entry| layout(entry, &entries)).collect()
});

/// The layouts that the keys or the values of a topic may have, as sets of positions in the table.
#[derive(Debug, Clone, Copy, Default)]
pub(in crate::dissect) struct Candidates {
    /// The topic is named like those that have the layout.
    named: u32,
    /// Any topic may have it.
    anywhere: u32,
}

impl Candidates {
    /// Whether a topic may be named like those that have a layout.
    #[inline]
    pub(in crate::dissect) fn may_be_named(topic: &[u8]) -> bool {
        topic.last_chunk().is_some_and(|ending| ENDINGS.contains(&ending))
    }

    pub(in crate::dissect) fn of(topic: &[u8], part: RecordPart) -> Self {
        static ANYWHERE: LazyLock<[u32; 2]> =
            LazyLock::new(|| [RecordPart::Key, RecordPart::Value].map(|part| select(part, |pattern| pattern == "*")));
        let is_named = |pattern: &str| pattern != "*" && matches(pattern, topic);
        let named = if Self::may_be_named(topic) { select(part, is_named) } else { 0 };
        Self { named, anywhere: ANYWHERE.get(part as usize).copied().unwrap_or(0) }
    }

    pub(in crate::dissect) fn has_named(self) -> bool {
        self.named != 0
    }

    /// A quick test. Layouts for any topic end in a time, whose first two bytes are 0.
    #[inline]
    pub(in crate::dissect) fn may_fit(self, bytes: &[u8]) -> bool {
        self.named != 0 || self.anywhere != 0 && matches!(bytes, [_, .., 0, 0, _, _, _, _, _, _])
    }

    /// Each layout, and whether the topic is named for it.
    pub(in crate::dissect) fn iter(self) -> impl Iterator<Item = (&'static RecordLayout, bool)> {
        let all = (0..u32::BITS).map(|position| 1 << position).zip(LAYOUTS.iter());
        all.filter(move |(bit, _)| (self.named | self.anywhere) & bit != 0)
            .map(move |(bit, layout)| (layout, self.named & bit != 0))
    }
}

fn select(part: RecordPart, is_wanted: impl Fn(&str) -> bool) -> u32 {
    let all = (0..u32::BITS).zip(LAYOUTS.iter());
    let wanted = all.filter(|(_, layout)| layout.part == part && layout.topics.iter().any(|it| is_wanted(it)));
    wanted.map(|(position, _)| 1 << position).sum()
}

/// Matches a pattern that starts with `*`, and may have another one.
fn matches(pattern: &str, topic: &[u8]) -> bool {
    let Some((inner, end)) = pattern.rsplit_once('*') else { return false };
    let inner = inner.trim_start_matches('*').as_bytes();
    let has_inner = |start: &[u8]| inner.is_empty() || start.windows(inner.len()).any(|window| window == inner);
    topic.strip_suffix(end.as_bytes()).is_some_and(has_inner)
}

type Cells = [&'static str; 3];

/// The line of a layout, and those of its fields.
type Entry = (Cells, Vec<Cells>);

fn entries(text: &'static str) -> Vec<Entry> {
    let mut entries: Vec<Entry> = Vec::new();
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let mut cells = line.trim_start().split('\t');
        let cells = [(); 3].map(|()| cells.next().unwrap_or_default());
        match entries.last_mut() {
            Some((_, fields)) if line.starts_with('\t') => fields.push(cells),
            _ => entries.push((cells, Vec::new())),
        }
    }
    entries
}

fn layout(([name, part, topics], fields): &Entry, entries: &[Entry]) -> Option<RecordLayout> {
    let part = [RecordPart::Key, RecordPart::Value].into_iter().find(|known| known.name() == *part)?;
    let mut builder = ValuePlanBuilder::new(if name.starts_with("Mirror") { "MirrorMaker" } else { "Kafka Streams" });
    let root = builder.declare(name, Form::Plain, false).ok()?;
    let steps = steps(&mut builder, fields, entries)?;
    let schema = RecordSchema::of_layout(builder.finish(), root);
    Some(RecordLayout { schema, has_data: has_data(&steps), part, topics: topics.split(' ').collect(), steps })
}

fn has_data(steps: &[Step]) -> bool {
    steps.iter().any(|step| match step {
        Step::Field(_, Kind::List { steps, .. }) => has_data(steps),
        step => matches!(step, Step::Field(_, Kind::Data(_))),
    })
}

fn steps(builder: &mut ValuePlanBuilder, fields: &[Cells], entries: &[Entry]) -> Option<Vec<Step>> {
    fields.iter().map(|cells| step(builder, *cells, entries)).collect()
}

fn step(builder: &mut ValuePlanBuilder, [name, ty, about]: Cells, entries: &[Entry]) -> Option<Step> {
    let (ty, kind) = match ty.split_once('=').unwrap_or((ty, "")) {
        ("format", number) => return number.parse().ok().map(Step::Format),
        ("version", number) => return number.parse().ok().map(Step::Version),
        ("int32", _) => (Type::Int32, Kind::Plain),
        ("int64", _) => (Type::Int64, Kind::Plain),
        ("time", _) => (Type::Int64, Kind::Time),
        ("start", _) => (Type::Int64, Kind::Start),
        ("string", _) => (Type::String, Kind::Plain),
        ("bytes", _) => (Type::Bytes, Kind::Plain),
        ("hash", _) => (Type::Value(Encoding::Fixed, Logical::None, 16), Kind::Plain),
        ("data", _) => (Type::Raw, Kind::Data(Extent::Rest)),
        ("data?", _) => (Type::Raw, Kind::Data(Extent::RestOrNull)),
        ("varint data", _) => (Type::Raw, Kind::Data(Extent::Varint)),
        ("int32 data", _) => (Type::Raw, Kind::Data(Extent::Int32)),
        ("enum", names) => {
            let symbols = || (0..64).zip(names.split(',')).filter(|(_, name)| *name != "-");
            let valid = symbols().map(|(number, _)| 1 << number).sum();
            (builder.symbols(Encoding::Enum, "int8", symbols()).ok()?, Kind::Enum(valid))
        }
        (list, _) => {
            let (sized, of) = list.split_once("list ")?;
            let (_, fields) = entries.iter().find(|([name, part, _], _)| (*name, *part) == (of, "element"))?;
            let element = builder.declare(of, Form::Plain, false).ok()?;
            let kind = Kind::List { element, steps: steps(builder, fields, &[])?, is_sized: sized == "sized " };
            let element = builder.element(Type::Struct(element)).ok()?;
            (builder.blocks(Encoding::Array, element), kind)
        }
    };
    let given = |text: &'static str| Some(text).filter(|text| *text != "-");
    let mut field = builder.field(given(name), ty, given(about)).ok()?;
    if matches!(kind, Kind::Time | Kind::Start) {
        field.type_name = TIME.into();
    }
    Some(Step::Field(Box::new(field), kind))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A mistake would silently disable a layout.
    #[test]
    fn every_layout_is_valid_and_passes_the_quick_tests() {
        let count = entries(TEXT).iter().filter(|([_, part, _], _)| *part != "element").count();
        assert!(LAYOUTS.len() == count && count <= u32::BITS as usize);
        for layout in LAYOUTS.iter() {
            for pattern in &layout.topics {
                if *pattern == "*" {
                    std::assert_matches!(layout.steps.last(), Some(Step::Field(_, Kind::Time | Kind::Start)));
                } else {
                    let topic = pattern.replace('*', "x");
                    assert!(Candidates::may_be_named(topic.as_bytes()), "{pattern}");
                    assert!(matches(pattern, topic.as_bytes()), "{pattern}");
                }
            }
        }
    }
}
