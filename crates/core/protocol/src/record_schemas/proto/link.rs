//! Resolves the names in a set of files, and checks what the decoder relies on.

use foldhash::{HashMap, HashMapExt as _, HashSet};

use super::descriptor::{self, ENCODING_DELIMITED, Features, LABEL_REPEATED, PRESENCE_IMPLICIT, TYPE_GROUP, path};
use super::files::{Origin, Unit};
use super::{Definitions, Enum, Field, FieldType, MAX_COMMENT, MAX_DEPTH, MAX_NAME, Message, truncate};

const MAX_FIELD_NUMBER: u32 = (1 << 29) - 1;
/// Number of missing imports that an error lists.
const MAX_LISTED: usize = 5;
/// Number of copies of a type that a lookup checks for visibility.
const MAX_COPIES: usize = 4;

/// Links files. The first is the main file.
pub(super) fn link(units: &[Unit]) -> Result<Definitions, String> {
    let is_complete = units.iter().all(|unit| !unit.imports.contains(&None));
    let (symbols, numbers) = (HashMap::new(), HashMap::new());
    let mut linker = Linker { units, is_complete, out: Definitions::default(), symbols, numbers };
    let mut files = Vec::new();
    // Built-in types come last, because they give way to others of the same name.
    let (built_in, given): (Vec<_>, Vec<_>) =
        units.iter().enumerate().partition(|(_, unit)| unit.origin == Origin::BuiltIn);
    for (index, unit) in given.into_iter().chain(built_in) {
        files.push(linker.declare_file(index, unit)?);
    }
    for file in &files {
        linker.add_fields(file)?;
    }
    let indexed = indexed_unit(units)?;
    linker.out.top = files.into_iter().find(|file| file.index == indexed).map_or_default(|file| file.top);
    Ok(linker.out)
}

/// The file that message indexes refer to: the main file or, if that only re-exports another, the other.
fn indexed_unit(units: &[Unit]) -> Result<usize, String> {
    let mut index = 0;
    // The range ends a cycle.
    for _ in 0..units.len() {
        let Some(Unit { file, imports, .. }) = units.get(index) else { break };
        let (&[position], []) = (file.public_imports.as_slice(), file.messages.as_slice()) else { break };
        let Some((target, name)) = imports.iter().zip(&file.imports).nth(position as usize) else { break };
        let missing = || file.error(&[path::IMPORT, position.cast_signed()], &format!("import \"{name}\" not found"));
        index = target.ok_or_else(missing)?;
    }
    Ok(index)
}

struct Linker<'a> {
    units: &'a [Unit],
    /// No import is missing.
    is_complete: bool,
    out: Definitions,
    symbols: HashMap<String, Symbol<'a>>,
    /// The position of each field in its message, by message and number.
    numbers: HashMap<(usize, u32), usize>,
}

struct Symbol<'a> {
    ty: FieldType,
    declaration: Declaration<'a>,
    /// The units that declare the type.
    units: Vec<usize>,
}

#[derive(Clone, Copy, PartialEq)]
enum Declaration<'a> {
    Message(&'a descriptor::Message),
    Enum(&'a descriptor::Enum),
}

/// A file whose types have their indexes, but no fields yet.
struct Declared<'a> {
    index: usize,
    unit: &'a Unit,
    features: Features,
    top: Vec<usize>,
    scopes: Vec<Scope<'a>>,
}

/// A file or a message, as a container of declarations.
struct Scope<'a> {
    name: String,
    path: Vec<i32>,
    /// Index of the message, unless this is a file or another file has declared the message.
    message: Option<usize>,
    fields: &'a [descriptor::Field],
    messages: &'a [descriptor::Message],
    enums: &'a [descriptor::Enum],
    extensions: &'a [descriptor::Field],
}

impl Scope<'_> {
    fn tags(&self) -> [i32; 3] {
        if self.path.is_empty() { path::IN_FILE } else { path::IN_MESSAGE }
    }

    fn path_to(&self, tag: i32, position: i32) -> Vec<i32> {
        [&self.path[..], &[tag, position]].concat()
    }
}

impl<'a> Linker<'a> {
    fn declare_file(&mut self, index: usize, unit: &'a Unit) -> Result<Declared<'a>, String> {
        let descriptor::File { package, messages, enums, extensions, .. } = &*unit.file;
        let features = unit.file.features().ok_or_else(|| unit.file.error(&[], "unsupported syntax or edition"))?;
        if package.len() > MAX_NAME || package.split('.').count() > MAX_DEPTH {
            let cause = format!("package name has more than {MAX_NAME} bytes or {MAX_DEPTH} parts");
            return Err(unit.file.error(&[], &cause));
        }
        if !package.is_empty() {
            package.split('.').try_for_each(check_name).map_err(|cause| unit.file.error(&[], &cause))?;
        }
        let mut file = Declared { index, unit, features, top: Vec::new(), scopes: Vec::new() };
        let name = package.clone();
        let scope = Scope { name, path: Vec::new(), message: None, fields: &[], messages, enums, extensions };
        file.top = self.declare_scope(&mut file, scope)?;
        Ok(file)
    }

    /// Returns the messages that message indexes count.
    ///
    /// Confluent counts the `message` declarations of a text, so neither groups nor entries implied by `map<>`. It
    /// converts a descriptor to a text that declares all of them.
    fn declare_scope(&mut self, file: &mut Declared<'a>, scope: Scope<'a>) -> Result<Vec<usize>, String> {
        let Unit { file: source, origin, .. } = file.unit;
        let [message_tag, enum_tag, _] = scope.tags();
        let groups = scope.fields.iter().chain(scope.extensions).filter(|field| field.ty == TYPE_GROUP);
        let groups: HashSet<_> = groups.map(|field| &field.type_name).collect();
        let mut counted = Vec::new();
        for (position, message) in (0..).zip(scope.messages) {
            let path = scope.path_to(message_tag, position);
            // The entry of a map can be one level deeper than any declared message.
            if path.len() / 2 > MAX_DEPTH + usize::from(message.has_entry_flag()) {
                return Err(source.error(&path, &format!("messages are nested more than {MAX_DEPTH} levels deep")));
            }
            let next = self.out.messages.len();
            let (name, ty) = self
                .declare(file.index, &scope.name, Declaration::Message(message))
                .map_err(|cause| source.error(&path, &cause))?;
            let FieldType::Message(index) = ty else { continue };
            if *origin == Origin::Descriptor || !(message.has_entry_flag() || groups.contains(&message.name)) {
                counted.push(index);
            }
            let is_new = index == next;
            if !is_new && *origin == Origin::BuiltIn {
                continue;
            }
            let descriptor::Message { fields, messages, enums, extensions, .. } = message;
            let inner = Scope { name, path, message: is_new.then_some(index), fields, messages, enums, extensions };
            let nested = self.declare_scope(file, inner)?;
            if is_new && let Some(added) = self.out.messages.get_mut(index) {
                added.nested = nested;
            }
        }
        for (position, declaration) in (0..).zip(scope.enums) {
            self.declare(file.index, &scope.name, Declaration::Enum(declaration))
                .map_err(|cause| source.error(&scope.path_to(enum_tag, position), &cause))?;
        }
        file.scopes.push(scope);
        Ok(counted)
    }

    /// Adds a type, and returns its full name.
    fn declare(
        &mut self,
        unit: usize,
        scope: &str,
        declaration: Declaration<'a>,
    ) -> Result<(String, FieldType), String> {
        let (Declaration::Message(descriptor::Message { name, .. }) | Declaration::Enum(descriptor::Enum { name, .. })) =
            declaration;
        let name = full_name(scope, name)?;
        if let Some(symbol) = self.symbols.get_mut(&name) {
            // One file can be imported by several paths.
            let is_copy = symbol.units.last() != Some(&unit) && symbol.declaration == declaration;
            if !is_copy && self.units.get(unit).is_some_and(|unit| unit.origin != Origin::BuiltIn) {
                let first = symbol.units.first().and_then(|&first| self.units.get(first));
                return Err(format!("{name} is already defined in {}", first.map_or("", |unit| &unit.file.name)));
            }
            symbol.units.push(unit);
            return Ok((name, symbol.ty));
        }
        let ty = match declaration {
            Declaration::Message(message) => {
                let is_map_entry = message.is_map_entry();
                self.out.messages.push(Message { name: name.clone(), is_map_entry, ..Message::default() });
                FieldType::Message(self.out.messages.len() - 1)
            }
            Declaration::Enum(descriptor::Enum { values, .. }) => {
                values.iter().try_for_each(|value| check_name(&value.name))?;
                let values = values.iter().map(|value| (value.number, value.name.clone())).collect();
                self.out.enums.push(Enum { name: name.clone(), values });
                FieldType::Enum(self.out.enums.len() - 1)
            }
        };
        self.symbols.insert(name.clone(), Symbol { ty, declaration, units: vec![unit] });
        Ok((name, ty))
    }

    fn add_fields(&mut self, file: &Declared) -> Result<(), String> {
        let source = &file.unit.file;
        let visible = self.visible_from(file);
        let comments: HashMap<_, _> = source.locations().filter_map(|at| Some((&at.path, comment(at)?))).collect();
        for scope in &file.scopes {
            let Some(message) = scope.message else { continue };
            let context = Context { scope: &scope.name, visible: &visible, features: file.features };
            let mut names = HashSet::default();
            for (position, field) in (0..).zip(scope.fields) {
                let path = scope.path_to(path::FIELD, position);
                if !names.insert(&field.name) {
                    return Err(source.error(&path, &format!("{} has two fields named {}", scope.name, field.name)));
                }
                self.field(context, message, field)
                    .and_then(|field| self.add_field(message, Field { comment: comments.get(&path).cloned(), ..field }))
                    .map_err(|cause| source.error(&path, &cause))?;
            }
            if let Some(message) = self.out.messages.get_mut(message).filter(|message| message.is_map_entry) {
                check_entry(message).map_err(|cause| source.error(&scope.path, &cause))?;
            }
        }
        for scope in &file.scopes {
            let context = Context { scope: &scope.name, visible: &visible, features: file.features };
            let [.., tag] = scope.tags();
            for (position, field) in (0..).zip(scope.extensions) {
                let path = scope.path_to(tag, position);
                self.add_extension(context, field, comments.get(&path)).map_err(|cause| source.error(&path, &cause))?;
            }
        }
        Ok(())
    }

    fn add_extension(
        &mut self,
        at: Context,
        field: &descriptor::Field,
        comment: Option<&String>,
    ) -> Result<(), String> {
        // Custom options don't occur in records, and unrelated libraries use the same numbers for them.
        let extendee = field.extendee.trim_start_matches('.');
        if extendee.starts_with("google.protobuf.")
            && (extendee.ends_with("Options") || extendee.ends_with("FeatureSet"))
        {
            return Ok(());
        }
        let message = match self.resolve(at, &field.extendee) {
            Some(FieldType::Message(index)) if !self.is_map_entry(index) => index,
            Some(_) => return Err(format!("{extendee} can't be extended")),
            // No field has this type, or it would be an error there.
            None if !self.is_complete => return Ok(()),
            None => return Err(self.unknown_type(&field.extendee)),
        };
        let plain = self.field(at, message, field)?;
        let name = format!("[{}]", full_name(at.scope, &field.name)?);
        let has_presence = !plain.is_repeated;
        self.add_field(message, Field { name, has_presence, oneof: None, comment: comment.cloned(), ..plain })
    }

    fn add_field(&mut self, index: usize, field: Field) -> Result<(), String> {
        let Some(message) = self.out.messages.get_mut(index) else { return Ok(()) };
        let position = *self.numbers.entry((index, field.number)).or_insert(message.fields.len());
        match message.fields.get(position) {
            None => message.fields.push(field),
            // An extension in a file that is imported by several paths.
            Some(other) if *other == field => {}
            Some(other) => {
                let Field { name, number, .. } = field;
                return Err(format!("{} and {name} in {} have the same number, {number}", other.name, message.name));
            }
        }
        Ok(())
    }

    fn field(&self, at: Context, message: usize, field: &descriptor::Field) -> Result<Field, String> {
        check_name(&field.name)?;
        let number = u32::try_from(field.number).ok().filter(|number| (1..=MAX_FIELD_NUMBER).contains(number));
        let number = number.ok_or_else(|| format!("field {} has the invalid number {}", field.name, field.number))?;
        let features = field.features(at.features);
        let ty = match scalar(field.ty).or_else(|| self.resolve(at, &field.type_name)) {
            None => return Err(self.unknown_type(&field.type_name)),
            Some(FieldType::Message(index)) if self.is_map_entry(index) || self.is_map_entry(message) => {
                FieldType::Message(index)
            }
            Some(FieldType::Message(index)) if field.ty == TYPE_GROUP || features.encoding == ENCODING_DELIMITED => {
                FieldType::Group(index)
            }
            Some(ty) => ty,
        };
        let is_repeated = field.label == LABEL_REPEATED;
        let has_presence = !is_repeated
            && (features.presence != PRESENCE_IMPLICIT
                || field.proto3_optional
                || field.oneof.is_some()
                || matches!(ty, FieldType::Message(_) | FieldType::Group(_)));
        // Descriptors put each `optional` field of proto3 into a oneof of its own.
        let oneof = if field.proto3_optional || is_repeated { None } else { field.oneof };
        Ok(Field { name: field.name.clone(), number, ty, is_repeated, has_presence, oneof, comment: None })
    }

    fn is_map_entry(&self, message: usize) -> bool {
        self.out.messages.get(message).is_some_and(|message| message.is_map_entry)
    }

    /// For each unit, whether it is the file itself, one of its imports, or re-exported by one.
    fn visible_from(&self, file: &Declared) -> Vec<bool> {
        let mut visible = vec![false; self.units.len()];
        let mut pending: Vec<_> = file.unit.imports.iter().flatten().copied().chain([file.index]).collect();
        while let Some(index) = pending.pop() {
            if let (Some(seen @ false), Some(unit)) = (visible.get_mut(index), self.units.get(index)) {
                *seen = true;
                let public = unit.file.public_imports.iter().take(unit.imports.len());
                pending.extend(public.filter_map(|&position| *unit.imports.get(position as usize)?));
            }
        }
        visible
    }

    /// Looks for a name from the innermost scope outward. Unlike protoc, falls back to files that aren't imported
    /// directly.
    fn resolve(&self, at: Context, name: &str) -> Option<FieldType> {
        if let Some(full) = name.strip_prefix('.') {
            return Some(self.symbols.get(full)?.ty);
        }
        let (mut scope, mut hidden) = (at.scope, None);
        loop {
            if let Some(symbol) = self.symbols.get(&join(scope, name)) {
                if symbol.units.iter().take(MAX_COPIES).any(|&unit| at.visible.get(unit) == Some(&true)) {
                    return Some(symbol.ty);
                }
                hidden = hidden.or(Some(symbol.ty));
            }
            if scope.is_empty() {
                return hidden;
            }
            scope = scope.rsplit_once('.').map_or("", |(outer, _)| outer);
        }
    }

    fn unknown_type(&self, name: &str) -> String {
        let imports = self.units.iter().flat_map(|unit| unit.imports.iter().zip(&unit.file.imports));
        let mut seen = HashSet::default();
        let missing = imports.filter(|&(unit, path)| unit.is_none() && seen.insert(path));
        let mut missing: Vec<_> = missing.map(|(_, path)| path.as_str()).collect();
        if missing.len() > MAX_LISTED {
            missing.splice(MAX_LISTED.., ["..."]);
        }
        let name = truncate(name.trim_start_matches('.'), MAX_NAME);
        if missing.is_empty() {
            format!("unknown type {name}")
        } else {
            format!("unknown type {name} (imports not found: {})", missing.join(", "))
        }
    }
}

/// What the meaning of a field depends on.
#[derive(Clone, Copy)]
struct Context<'a> {
    scope: &'a str,
    visible: &'a [bool],
    features: Features,
}

/// Checks the entry of a map, and puts the key first.
fn check_entry(entry: &mut Message) -> Result<(), String> {
    use FieldType::{Bytes, Double, Enum, Float, Group, Message};
    entry.fields.sort_by_key(|field| field.number);
    match entry.fields.as_slice() {
        [key @ Field { number: 1, is_repeated: false, .. }, Field { number: 2, is_repeated: false, .. }] => {
            if matches!(key.ty, Double | Float | Bytes | Enum(_) | Message(_) | Group(_)) {
                return Err(format!("the key of map entry {} must be an integer, bool or string", entry.name));
            }
            Ok(())
        }
        _ => Err(format!("map entry {} must have exactly one key (1) and one value (2)", entry.name)),
    }
}

/// Names in descriptors can be any string, and they end up in the output.
fn check_name(name: &str) -> Result<(), String> {
    let is_valid = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
    if is_valid && (1..=MAX_NAME).contains(&name.len()) {
        Ok(())
    } else {
        Err(format!("invalid name {:?}", truncate(name, 40)))
    }
}

fn full_name(scope: &str, name: &str) -> Result<String, String> {
    check_name(name)?;
    let full = join(scope, name);
    if full.len() > MAX_NAME {
        return Err(format!("the full name of {} is longer than {MAX_NAME} bytes", truncate(name, 40)));
    }
    Ok(full)
}

fn join(scope: &str, name: &str) -> String {
    if scope.is_empty() { name.to_owned() } else { [scope, ".", name].concat() }
}

/// The comment before a declaration, or else the one after it, on one line.
fn comment(location: &descriptor::Location) -> Option<String> {
    [&location.leading_comment, &location.trailing_comment].into_iter().find_map(|bytes| {
        let text = String::from_utf8_lossy(bytes);
        // `/**` leaves a star.
        let words = text.trim_start_matches('*').split(|it: char| it.is_whitespace() || it.is_control());
        let line = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ");
        (!line.is_empty()).then(|| truncate(&line, MAX_COMMENT).to_owned())
    })
}

/// The scalar type with a number of `FieldDescriptorProto.Type`.
fn scalar(number: i32) -> Option<FieldType> {
    Some(match number {
        1 => FieldType::Double,
        2 => FieldType::Float,
        3 => FieldType::Int64,
        4 => FieldType::Uint64,
        5 => FieldType::Int32,
        6 => FieldType::Fixed64,
        7 => FieldType::Fixed32,
        8 => FieldType::Bool,
        9 => FieldType::String,
        12 => FieldType::Bytes,
        13 => FieldType::Uint32,
        15 => FieldType::Sfixed32,
        16 => FieldType::Sfixed64,
        17 => FieldType::Sint32,
        18 => FieldType::Sint64,
        _ => return None,
    })
}
