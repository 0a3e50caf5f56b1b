//! Compares two schemas, or two versions of a schema: field by field and as encoded on the wire.

use std::collections::{BTreeSet, HashMap};

use super::header::header_version;
use super::plan::{Field, Plan, Struct, Type};
use super::schema::{Schema, SchemaField, SchemaKind, TypeName, VersionRange};
use super::traits::FieldTraits;

/// The differences between two schemas. Paths consist of field names, as in `Topics.Name`; renamed fields appear under
/// their new names.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Comparison {
    /// Changes to attributes of the message.
    pub message: Vec<MessageChange>,
    /// Changes to fields, in the order of the new schema, with removed fields at their old position.
    pub fields: Vec<FieldChange>,
    /// Changes to descriptions.
    pub explanations: Vec<DescriptionChange>,
    /// How the encodings compare, by version.
    pub wire: Vec<WireRange>,
}

impl Comparison {
    /// Whether the schemas are the same.
    pub fn is_empty(&self) -> bool {
        self.message.is_empty() && self.fields.is_empty() && self.explanations.is_empty()
    }
}

/// A change to an attribute of the message: old and new value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MessageChange {
    /// `name`.
    Name(Box<str>, Box<str>),
    /// `type`.
    Kind(SchemaKind, SchemaKind),
    /// `apiKey`.
    ApiKey(Option<i16>, Option<i16>),
    /// `validVersions`.
    Valid(VersionRange, VersionRange),
    /// `flexibleVersions`.
    Flexible(VersionRange, VersionRange),
    /// `headerVersions`, for some versions of the message. Not reported if it follows from `flexibleVersions`.
    Header(VersionRange, i16, i16),
    /// `latestVersionUnstable`.
    Unstable(bool, bool),
    /// `listeners`.
    Listeners(Vec<Box<str>>, Vec<Box<str>>),
}

/// A change to a field.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FieldChange {
    /// Path of the field.
    pub path: String,
    /// What changed.
    pub change: Change,
}

/// What changed in a field: old and new value, unless stated otherwise.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// New field: type, versions, tag.
    Added(TypeName, VersionRange, Option<u32>),
    /// Removed field: type, versions, tag.
    Removed(TypeName, VersionRange, Option<u32>),
    /// Same type and position as a field with this old name.
    Renamed(Box<str>),
    /// `type`.
    Type(TypeName, TypeName),
    /// Only the name of the struct type.
    StructName(TypeName, TypeName),
    /// New position: after the named field, or first if `None`.
    Moved(Option<Box<str>>),
    /// `versions`.
    Versions(VersionRange, VersionRange),
    /// `nullableVersions`.
    Nullable(VersionRange, VersionRange),
    /// `tag` and `taggedVersions`.
    Tagged(Option<(u32, VersionRange)>, Option<(u32, VersionRange)>),
    /// `default`. `None` for the default of the type.
    Default(Option<Box<str>>, Option<Box<str>>),
    /// `flexibleVersions`.
    Flexible(Option<VersionRange>, Option<VersionRange>),
    /// `ignorable`.
    Ignorable(bool, bool),
    /// `mapKey`.
    MapKey(bool, bool),
    /// `entityType`.
    Entity(Option<Box<str>>, Option<Box<str>>),
}

/// A change to the description of a field.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DescriptionChange {
    /// Path of the field.
    pub path: String,
    /// Old description.
    pub old: Option<Box<str>>,
    /// New description.
    pub new: Option<Box<str>>,
}

/// How the encodings compare in a range of versions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WireRange {
    /// The versions that this result applies to.
    pub versions: VersionRange,
    /// The result.
    pub wire: Compatibility,
}

/// Wire compatibility of two schemas, from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Compatibility {
    /// Identical encoding.
    Same,
    /// Identical except for null values that only one schema allows.
    Nulls,
    /// Identical except for tagged fields that only one schema has and the other skips.
    Tagged,
    /// Incompatible encoding.
    Different,
    /// Only the old schema has the version.
    OnlyOld,
    /// Only the new schema has the version.
    OnlyNew,
}

/// Compares two schemas in all their versions.
pub fn compare(old: &Schema, new: &Schema) -> Comparison {
    // Drop fields that no valid version has.
    let (old, new) = (&old.within(old.valid), &new.within(new.valid));
    let mut comparison = Comparison { message: message_changes(old, new), ..Comparison::default() };
    if old.valid != new.valid {
        comparison.message.push(MessageChange::Valid(old.valid, new.valid));
    }
    let common = old.valid.intersect(new.valid);
    for version in common.first..=common.last {
        let Some((old_header, new_header)) = header_change((old, version), (new, version)) else { continue };
        match comparison.message.last_mut() {
            Some(MessageChange::Header(range, before, after))
                if (*before, *after) == (old_header, new_header) && range.last + 1 == version =>
            {
                range.last = version;
            }
            _ => {
                let range = VersionRange { first: version, last: version };
                comparison.message.push(MessageChange::Header(range, old_header, new_header));
            }
        }
    }
    let mut differ = Differ { old, new, ancestors: Vec::new(), out: comparison };
    differ.structs("", (&old.fields, old.valid), (&new.fields, new.valid));
    let mut comparison = differ.out;
    comparison.wire = wire_ranges(old, new);
    comparison
}

/// Compares two versions of the same schema or of different schemas. `wire` has a single range, with the new version.
pub fn compare_versions(old: (&Schema, i16), new: (&Schema, i16)) -> Comparison {
    let (old_schema, new_schema) = (resolved(old.0, old.1), resolved(new.0, new.1));
    let mut differ = Differ {
        old: &old_schema,
        new: &new_schema,
        ancestors: Vec::new(),
        out: Comparison { message: message_changes(&old_schema, &new_schema), ..Comparison::default() },
    };
    differ.structs("", (&old_schema.fields, old_schema.valid), (&new_schema.fields, new_schema.valid));
    let mut comparison = differ.out;
    if let Some((old_header, new_header)) = header_change(old, new) {
        comparison.message.push(MessageChange::Header(VersionRange::ALL, old_header, new_header));
    }
    let (old_plan, new_plan) = (Plan::build(old.0, old.1, &NoTraits), Plan::build(new.0, new.1, &NoTraits));
    let wire = compare_plans(&old_plan, &new_plan);
    comparison.wire = vec![WireRange { versions: VersionRange { first: new.1, last: new.1 }, wire }];
    comparison
}

/// The header versions if they differ although both versions are flexible, or both aren't.
fn header_change(old: (&Schema, i16), new: (&Schema, i16)) -> Option<(i16, i16)> {
    let headers = (header_version(old.0, old.1)?, header_version(new.0, new.1)?);
    let is_flexible = |(schema, version): (&Schema, i16)| schema.flexible.contains(version);
    (headers.0 != headers.1 && is_flexible(old) == is_flexible(new)).then_some(headers)
}

/// Resolves a schema for one version: every range becomes either all versions or none.
fn resolved(schema: &Schema, version: i16) -> Schema {
    fn always(holds: bool) -> VersionRange {
        if holds { VersionRange::ALL } else { VersionRange::NONE }
    }
    fn fields(list: &mut [SchemaField], version: i16, is_flexible: bool) {
        for field in list {
            field.versions = VersionRange::ALL;
            field.nullable = always(field.nullable.contains(version));
            field.tagged = always(is_flexible && field.tagged.contains(version));
            field.tag = field.tag.filter(|_| !field.tagged.is_empty());
            field.flexible = field.flexible.map(|flexible| always(flexible.contains(version)));
            fields(&mut field.fields, version, is_flexible);
        }
    }
    let mut one = schema.within(VersionRange { first: version, last: version });
    let is_flexible = schema.flexible.contains(version);
    fields(&mut one.fields, version, is_flexible);
    for shared in &mut one.common {
        fields(&mut shared.fields, version, is_flexible);
    }
    one.valid = VersionRange::ALL;
    one.flexible = always(is_flexible);
    one
}

fn message_changes(old: &Schema, new: &Schema) -> Vec<MessageChange> {
    let mut changes = Vec::new();
    if old.name != new.name {
        changes.push(MessageChange::Name(old.name.clone(), new.name.clone()));
    }
    if old.kind != new.kind {
        changes.push(MessageChange::Kind(old.kind, new.kind));
    }
    if old.api_key != new.api_key {
        changes.push(MessageChange::ApiKey(old.api_key, new.api_key));
    }
    let flexible = |schema: &Schema| (schema.flexible.intersect(schema.valid), schema.valid);
    if !is_same_range(flexible(old), flexible(new), (old.valid, new.valid)) {
        changes.push(MessageChange::Flexible(old.flexible, new.flexible));
    }
    if old.latest_unstable != new.latest_unstable {
        changes.push(MessageChange::Unstable(old.latest_unstable, new.latest_unstable));
    }
    let sorted = |schema: &Schema| schema.listeners.iter().cloned().collect::<BTreeSet<_>>();
    if sorted(old) != sorted(new) {
        changes.push(MessageChange::Listeners(old.listeners.clone(), new.listeners.clone()));
    }
    changes
}

struct Differ<'s> {
    old: &'s Schema,
    new: &'s Schema,
    /// The enclosing structs. Recursive uses aren't compared again.
    ancestors: Vec<&'s str>,
    out: Comparison,
}

/// The fields of a struct and the versions in which the struct exists.
type Members<'s> = (&'s [SchemaField], VersionRange);

impl<'s> Differ<'s> {
    fn structs(&mut self, path: &str, old: Members<'s>, new: Members<'s>) {
        let pairs = pair_up(old, new);
        let moved = moved(&pairs.matched, new);
        // Removed fields are reported after the field that preceded them.
        let mut removed = pairs.removed.iter().peekable();
        for (position, new_field) in new.0.iter().enumerate() {
            let partner = pairs.partners.get(position).copied().flatten();
            if let Some(before) = partner {
                while let Some(&&index) = removed.peek().filter(|&&&index| index < before) {
                    self.removed(path, old.0.get(index), old.1);
                    removed.next();
                }
            }
            let here = join(path, &new_field.name);
            let Some(old_field) = partner.and_then(|index| old.0.get(index)) else {
                self.added(&here, new_field, new.1);
                continue;
            };
            if old_field.name != new_field.name {
                self.push(&here, Change::Renamed(old_field.name.clone()));
            }
            if moved.contains(&position) {
                let before = position.checked_sub(1).and_then(|before| new.0.get(before));
                self.push(&here, Change::Moved(before.map(|field| field.name.clone())));
            }
            self.field(&here, (old_field, old.1), (new_field, new.1));
        }
        for &index in removed {
            self.removed(path, old.0.get(index), old.1);
        }
    }

    fn field(
        &mut self,
        path: &str,
        (old, old_parent): (&'s SchemaField, VersionRange),
        (new, new_parent): (&'s SchemaField, VersionRange),
    ) {
        let (old_versions, new_versions) = (old.versions.intersect(old_parent), new.versions.intersect(new_parent));
        let same = |old_range: VersionRange, new_range: VersionRange| {
            let (old_range, new_range) = (old_range.intersect(old_versions), new_range.intersect(new_versions));
            is_same_range((old_range, old_versions), (new_range, new_versions), (self.old.valid, self.new.valid))
        };
        let mut changes = Vec::new();
        if old.ty != new.ty {
            changes.push(if is_same_type(old, new) {
                Change::StructName(old.ty.clone(), new.ty.clone())
            } else {
                Change::Type(old.ty.clone(), new.ty.clone())
            });
        }
        if !is_same_range((old_versions, old_parent), (new_versions, new_parent), (self.old.valid, self.new.valid)) {
            changes.push(Change::Versions(open_end(old_versions, self.old), open_end(new_versions, self.new)));
        }
        if !same(old.nullable, new.nullable) {
            changes.push(Change::Nullable(
                open_end(old.nullable.intersect(old_versions), self.old),
                open_end(new.nullable.intersect(new_versions), self.new),
            ));
        }
        let tag = |field: &SchemaField, versions: VersionRange, schema: &Schema| {
            let tagged = field.tagged.intersect(versions);
            field.tag.filter(|_| !tagged.is_empty()).map(|tag| (tag, open_end(tagged, schema)))
        };
        let (old_tag, new_tag) = (tag(old, old_versions, self.old), tag(new, new_versions, self.new));
        if old_tag.map(|tag| tag.0) != new_tag.map(|tag| tag.0) || !same(old.tagged, new.tagged) {
            changes.push(Change::Tagged(old_tag, new_tag));
        }
        if default_of(old) != default_of(new) {
            changes.push(Change::Default(old.default.clone(), new.default.clone()));
        }
        if old.flexible != new.flexible {
            changes.push(Change::Flexible(old.flexible, new.flexible));
        }
        if old.ignorable != new.ignorable {
            changes.push(Change::Ignorable(old.ignorable, new.ignorable));
        }
        if old.map_key != new.map_key {
            changes.push(Change::MapKey(old.map_key, new.map_key));
        }
        if old.entity != new.entity {
            changes.push(Change::Entity(old.entity.clone(), new.entity.clone()));
        }
        for change in changes {
            self.push(path, change);
        }
        if old.about != new.about {
            let explanation =
                DescriptionChange { path: path.to_owned(), old: old.about.clone(), new: new.about.clone() };
            self.out.explanations.push(explanation);
        }
        self.descend(&[old, new], |differ| {
            differ.structs(path, (differ.old.members(old), old_versions), (differ.new.members(new), new_versions));
        });
    }

    fn added(&mut self, path: &str, field: &'s SchemaField, parent: VersionRange) {
        let versions = field.versions.intersect(parent);
        let tag = field.tag.filter(|_| !field.tagged.intersect(versions).is_empty());
        self.push(path, Change::Added(field.ty.clone(), open_end(versions, self.new), tag));
        self.descend(&[field], |differ| {
            for inner in differ.new.members(field) {
                differ.added(&join(path, &inner.name), inner, versions);
            }
        });
    }

    fn removed(&mut self, path: &str, field: Option<&'s SchemaField>, parent: VersionRange) {
        let Some(field) = field else { return };
        let (path, versions) = (join(path, &field.name), field.versions.intersect(parent));
        let tag = field.tag.filter(|_| !field.tagged.intersect(versions).is_empty());
        self.push(&path, Change::Removed(field.ty.clone(), open_end(versions, self.old), tag));
        self.descend(&[field], |differ| {
            for inner in differ.old.members(field) {
                differ.removed(&path, Some(inner), versions);
            }
        });
    }

    /// Runs `compare` on the struct types of the fields, unless one of them encloses itself.
    fn descend(&mut self, fields: &[&'s SchemaField], compare: impl FnOnce(&mut Self)) {
        let names: Vec<&'s str> = fields.iter().filter_map(|field| field.ty.struct_name()).collect();
        if names.iter().any(|name| self.ancestors.contains(name)) {
            return;
        }
        let depth = self.ancestors.len();
        self.ancestors.extend(names);
        compare(self);
        self.ancestors.truncate(depth);
    }

    fn push(&mut self, path: &str, change: Change) {
        self.out.fields.push(FieldChange { path: path.to_owned(), change });
    }
}

/// Removes the upper bound of a range that ends with the newest version, as schema files write it.
fn open_end(range: VersionRange, schema: &Schema) -> VersionRange {
    if range.last >= schema.valid.last && !range.is_empty() { VersionRange { last: i16::MAX, ..range } } else { range }
}

fn join(path: &str, name: &str) -> String {
    if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") }
}

/// The nesting depth of an array type; 0 for other types.
fn array_depth(ty: &TypeName) -> usize {
    match ty {
        TypeName::Array(element) => 1 + array_depth(element),
        TypeName::Primitive(_) | TypeName::Struct(_) => 0,
    }
}

/// The default in decimal. `None` if it is the default of the type (`"0"`, `"false"`, `""`).
fn default_of(field: &SchemaField) -> Option<String> {
    let text = field.default.as_deref()?;
    let hexadecimal = text.strip_prefix("0x").and_then(|digits| i64::from_str_radix(digits, 16).ok());
    let text = hexadecimal.map_or_else(|| text.to_owned(), |number| number.to_string());
    let is_type_default = match &field.ty {
        TypeName::Primitive(super::schema::Primitive::Bool) => text == "false",
        TypeName::Primitive(super::schema::Primitive::String) | TypeName::Struct(_) | TypeName::Array(_) => {
            text.is_empty()
        }
        TypeName::Primitive(_) => text == "0" || text.is_empty(),
    };
    if is_type_default { None } else { Some(text) }
}

/// Whether two ranges are equivalent in the versions that both schemas have. Each range comes with that of its parent.
fn is_same_range(
    old: (VersionRange, VersionRange),
    new: (VersionRange, VersionRange),
    valid: (VersionRange, VersionRange),
) -> bool {
    let common = valid.0.intersect(valid.1);
    if common.is_empty() {
        return old.0 == new.0;
    }
    let normalize = |(range, parent): (VersionRange, VersionRange)| {
        if range.is_empty() {
            return VersionRange::NONE;
        }
        let from_the_start = range.first <= parent.first.max(common.first) && range.last >= common.first;
        let to_the_end = range.last >= parent.last && range.first <= common.last;
        VersionRange {
            first: if from_the_start { 0 } else { range.first },
            last: if to_the_end { i16::MAX } else { range.last },
        }
    };
    normalize(old) == normalize(new)
}

/// Corresponding fields of two structs.
struct Pairs {
    /// For each new field, the index of the corresponding old field.
    partners: Vec<Option<usize>>,
    /// New and old index of fields with the same name.
    matched: Vec<(usize, usize)>,
    /// Old fields without a partner.
    removed: Vec<usize>,
}

fn pair_up((old, old_parent): Members<'_>, (new, new_parent): Members<'_>) -> Pairs {
    let mut by_name: HashMap<&str, Vec<usize>> = HashMap::new();
    for (index, field) in old.iter().enumerate().rev() {
        by_name.entry(&field.name).or_default().push(index);
    }
    // A name can be reused for another field. Its versions don't overlap then, and its type differs.
    let is_same = |index: usize, new_field: &SchemaField| {
        let Some(old_field) = old.get(index) else { return false };
        let both = old_field.versions.intersect(old_parent).intersect(new_field.versions.intersect(new_parent));
        !both.is_empty() || is_same_type(old_field, new_field)
    };
    let mut partners: Vec<Option<usize>> = new
        .iter()
        .map(|new_field| {
            let candidates = by_name.get_mut(&*new_field.name)?;
            let at = candidates.iter().rposition(|&index| is_same(index, new_field))?;
            Some(candidates.remove(at))
        })
        .collect();
    let matched: Vec<(usize, usize)> =
        partners.iter().enumerate().filter_map(|(position, partner)| Some((position, (*partner)?))).collect();
    let mut taken = vec![false; old.len()];
    for &(_, index) in &matched {
        if let Some(slot) = taken.get_mut(index) {
            *slot = true;
        }
    }
    // Renamed fields: no match by name, but a similar field follows the same predecessor.
    let mut next = Some(0);
    for (field, partner) in new.iter().zip(&mut partners) {
        if partner.is_none()
            && let Some(index) = next.filter(|index| taken.get(*index) == Some(&false))
            && old.get(index).is_some_and(|old_field| is_renamed(old_field, field))
        {
            *partner = Some(index);
            if let Some(slot) = taken.get_mut(index) {
                *slot = true;
            }
        }
        next = partner.map(|index| index + 1);
    }
    let removed = (0..old.len()).filter(|index| taken.get(*index) == Some(&false)).collect();
    Pairs { partners, matched, removed }
}

/// Whether two fields differ only in name.
fn is_renamed(old: &SchemaField, new: &SchemaField) -> bool {
    is_same_type(old, new) && old.versions.first == new.versions.first && old.tag == new.tag
}

/// Whether the types are the same apart from struct names.
fn is_same_type(old: &SchemaField, new: &SchemaField) -> bool {
    let are_structs = old.ty.struct_name().is_some() && new.ty.struct_name().is_some();
    old.ty == new.ty || (are_structs && array_depth(&old.ty) == array_depth(&new.ty))
}

/// New indices of the fields that have moved: those outside the longest increasing subsequence. Fields that no version
/// has in common have no order.
fn moved(matched: &[(usize, usize)], (fields, parent): Members<'_>) -> BTreeSet<usize> {
    // `best[i]`: length of the longest subsequence that ends with field i, and the field before it.
    let mut best: Vec<(usize, Option<usize>)> = Vec::with_capacity(matched.len());
    for (index, (_, old)) in matched.iter().enumerate() {
        let before = matched.iter().zip(&best).enumerate().take(index).filter(|(_, ((_, earlier), _))| earlier < old);
        let longest =
            before.map(|(at, (_, (length, _)))| (*length, at)).max_by_key(|(length, at)| (*length, usize::MAX - at));
        best.push(longest.map_or((1, None), |(length, at)| (length + 1, Some(at))));
    }
    let mut kept = BTreeSet::new();
    let longest = best.iter().enumerate().max_by_key(|(index, (length, _))| (*length, usize::MAX - index));
    let mut at = longest.map(|(index, _)| index);
    while let Some(index) = at {
        kept.insert(index);
        at = best.get(index).and_then(|(_, before)| *before);
    }
    let versions =
        |position: usize| fields.get(position).map_or(VersionRange::NONE, |field| field.versions.intersect(parent));
    let displaced = matched.iter().enumerate().filter(|(index, _)| !kept.contains(index)).map(|(_, pair)| *pair);
    displaced
        .filter(|&(position, index)| {
            matched.iter().any(|&(other_position, other_index)| {
                let is_swapped = (position < other_position) != (index < other_index);
                is_swapped && !versions(position).intersect(versions(other_position)).is_empty()
            })
        })
        .map(|(position, _)| position)
        .collect()
}

/// Compares the encodings in every version of either schema. Adjacent versions with the same result form one range.
fn wire_ranges(old: &Schema, new: &Schema) -> Vec<WireRange> {
    let mut starts = BTreeSet::new();
    for schema in [old, new] {
        starts.extend(boundaries(schema));
    }
    let starts: Vec<i32> = starts.into_iter().collect();
    let mut ranges: Vec<WireRange> = Vec::new();
    for (&first, next) in starts.iter().zip(starts.iter().skip(1)) {
        let (Ok(first), Ok(last)) = (i16::try_from(first), i16::try_from(next - 1)) else { continue };
        let wire = match (old.valid.contains(first), new.valid.contains(first)) {
            (false, false) => continue,
            (true, false) => Compatibility::OnlyOld,
            (false, true) => Compatibility::OnlyNew,
            (true, true) => compare_plans(&Plan::build(old, first, &NoTraits), &Plan::build(new, first, &NoTraits)),
        };
        match ranges.last_mut() {
            Some(range) if range.wire == wire && i32::from(range.versions.last) + 1 == i32::from(first) => {
                range.versions.last = last;
            }
            _ => ranges.push(WireRange { versions: VersionRange { first, last }, wire }),
        }
    }
    ranges
}

/// The versions in which the encoding may change.
fn boundaries(schema: &Schema) -> BTreeSet<i32> {
    fn add(starts: &mut BTreeSet<i32>, range: VersionRange) {
        if !range.is_empty() {
            starts.extend([i32::from(range.first), i32::from(range.last) + 1]);
        }
    }
    fn fields(starts: &mut BTreeSet<i32>, list: &[SchemaField]) {
        for field in list {
            for range in [field.versions, field.nullable, field.tagged, field.flexible.unwrap_or(VersionRange::NONE)] {
                add(starts, range);
            }
            fields(starts, &field.fields);
        }
    }
    let mut starts = BTreeSet::new();
    add(&mut starts, schema.valid);
    add(&mut starts, schema.flexible);
    for (versions, _) in &schema.header_versions {
        add(&mut starts, *versions);
    }
    fields(&mut starts, &schema.fields);
    for shared in &schema.common {
        fields(&mut starts, &shared.fields);
    }
    starts
}

/// Compares the encodings of two plans, including their headers, but ignoring names.
pub(crate) fn compare_plans(old: &Plan, new: &Plan) -> Compatibility {
    if old.kind == SchemaKind::Protobuf || new.kind == SchemaKind::Protobuf {
        // These plans can be recursive.
        let is_same = old.kind == new.kind && old.decodes_like(new);
        return if is_same { Compatibility::Same } else { Compatibility::Different };
    }
    if old.header_version.zip(new.header_version).is_some_and(|(old, new)| old != new) {
        return Compatibility::Different;
    }
    compare_structs((old, old.top()), (new, new.top()))
}

fn compare_structs((old_plan, old): (&Plan, &Struct), (new_plan, new): (&Plan, &Struct)) -> Compatibility {
    let (old_fields, new_fields) = (wire_fields(old_plan, old), wire_fields(new_plan, new));
    if old_fields.len() != new_fields.len() || old.flexible != new.flexible {
        return Compatibility::Different;
    }
    let mut worst = Compatibility::Same;
    for (old, new) in old_fields.into_iter().zip(new_fields) {
        worst = worst.max(compare_fields((old_plan, old), (new_plan, new)));
    }
    let tags =
        |plan: &Plan, of: &Struct| -> BTreeSet<u32> { plan.tagged(of).iter().filter_map(|field| field.tag).collect() };
    if tags(old_plan, old) != tags(new_plan, new) {
        worst = worst.max(Compatibility::Tagged);
    }
    for old in old_plan.tagged(old) {
        if let Some(new) = old.tag.and_then(|tag| new_plan.tagged_field(new, tag)) {
            let default = if has_same_default(old, new) { Compatibility::Same } else { Compatibility::Different };
            worst = worst.max(default).max(compare_fields((old_plan, old), (new_plan, new)));
        }
    }
    worst
}

/// The untagged fields in wire order. A struct without tags or a presence byte is nothing but its fields.
fn wire_fields<'p>(plan: &'p Plan, parent: &'p Struct) -> Vec<&'p Field> {
    let mut fields = Vec::new();
    for field in plan.untagged(parent) {
        match field.ty {
            Type::Struct(id) if !field.nullable && !plan.structure(id).flexible => {
                fields.extend(wire_fields(plan, plan.structure(id)));
            }
            _ => fields.push(field),
        }
    }
    fields
}

fn compare_fields((old_plan, old): (&Plan, &Field), (new_plan, new): (&Plan, &Field)) -> Compatibility {
    let types = compare_types((old_plan, old.ty), (new_plan, new.ty));
    // Nullable structs are preceded by a presence byte.
    let has_presence_byte = |field: &Field| field.nullable && matches!(field.ty, Type::Struct(_));
    if has_presence_byte(old) != has_presence_byte(new) {
        return Compatibility::Different;
    }
    if old.nullable == new.nullable { types } else { types.max(Compatibility::Nulls) }
}

/// Whether two tagged fields have the same default. Writers omit tagged fields with their default value, so a different
/// default changes the meaning of an absent field.
fn has_same_default(old: &Field, new: &Field) -> bool {
    let is_null = |field: &Field| field.default_json.as_deref() == Some("null");
    match (old.ty, new.ty) {
        // The JSON of a struct contains names, which don't matter here.
        (Type::Struct(_), Type::Struct(_)) => is_null(old) == is_null(new),
        _ => old.default_json == new.default_json,
    }
}

fn compare_types((old_plan, old): (&Plan, Type), (new_plan, new): (&Plan, Type)) -> Compatibility {
    match (old, new) {
        (Type::Struct(old), Type::Struct(new)) => {
            compare_structs((old_plan, old_plan.structure(old)), (new_plan, new_plan.structure(new)))
        }
        (Type::Array(old), Type::Array(new)) | (Type::CompactArray(old), Type::CompactArray(new)) => {
            compare_types((old_plan, old_plan.element(old).ty), (new_plan, new_plan.element(new).ty))
        }
        (Type::Struct(old), _) => compare_wrapped((old_plan, old_plan.structure(old)), (new_plan, new)),
        (_, Type::Struct(new)) => compare_wrapped((new_plan, new_plan.structure(new)), (old_plan, old)),
        _ if wire_type(old_plan, old) == wire_type(new_plan, new) => Compatibility::Same,
        _ => Compatibility::Different,
    }
}

/// Compares a struct with a plain value. Schemas write a list of names both as `[]string` and as structs with one field.
fn compare_wrapped((plan, wrapper): (&Plan, &Struct), value: (&Plan, Type)) -> Compatibility {
    let [field] = wire_fields(plan, wrapper)[..] else { return Compatibility::Different };
    if wrapper.flexible || matches!(field.ty, Type::Struct(_)) {
        return Compatibility::Different;
    }
    let nulls = if field.nullable { Compatibility::Nulls } else { Compatibility::Same };
    compare_types((plan, field.ty), value).max(nulls)
}

/// One type for all those that have the same bytes for each value that they share.
fn wire_type(plan: &Plan, ty: Type) -> Type {
    let is_byte = |element| matches!(plan.element(element).ty, Type::Int8 | Type::Bool);
    match ty {
        Type::Bool => Type::Int8,
        Type::Uint16 => Type::Int16,
        Type::Uint32 => Type::Int32,
        // A string that isn't compact has a shorter length than bytes.
        Type::Records => Type::Bytes,
        Type::CompactRecords | Type::CompactString => Type::CompactBytes,
        Type::Array(element) if is_byte(element) => Type::Bytes,
        Type::CompactArray(element) if is_byte(element) => Type::CompactBytes,
        _ => ty,
    }
}

/// No field properties: they don't affect the encoding.
struct NoTraits;

impl FieldTraits for NoTraits {}
