//! Parser for schema files: JSON in Kafka's notation. Like Kafka's own files and KIP drafts, a file may have comments
//! anywhere, keys in any order, numbers in quotes and extra brackets at the end.

use std::borrow::Cow;
use std::collections::HashMap;
use std::fmt;

use jsonc_parser::ast::{Object, ObjectProp, Value};
use jsonc_parser::common::{Range, Ranged};
use jsonc_parser::errors::ParseErrorKind;
use jsonc_parser::{CollectOptions, ParseOptions, parse_to_ast};

use super::check::{MAX_FIELDS, is_small};
use super::plan::json_name;
use super::schema::{Schema, SchemaError, SchemaField, SchemaKind, SchemaStruct, TypeName, VersionRange};

/// Parses a schema file. `file` is the name used in error messages.
pub fn parse_schema(file: &str, text: &str) -> Result<Schema, SchemaError> {
    let mut parser = Parser { file, text, structs: Vec::new(), is_protobuf: false };
    let root = parser.root(text)?;
    let Value::Object(object) = root else {
        return Err(parser.error(root.range(), "expected an object that describes a message"));
    };
    parser.is_protobuf =
        object.get_string("type").is_some_and(|kind| SchemaKind::parse(&kind.value) == Some(SchemaKind::Protobuf));
    for key in ["fields", "commonStructs"] {
        parser.collect_structs(&object, key, 0)?;
    }
    let schema = parser.schema(&object)?;
    if is_small(&schema) {
        return Ok(schema);
    }
    let problem = format!("the message has more than {MAX_FIELDS} fields, including those of its structs");
    Err(parser.error(object.range, problem))
}

struct Parser<'a> {
    file: &'a str,
    text: &'a str,
    /// Names of all structs declared in the file.
    structs: Vec<String>,
    /// Protocol Buffers schema, where `tag` is the field number.
    is_protobuf: bool,
}

// Attributes used in any Kafka release. `history`, `json`, `hidden` and `prefix` are kafkascope's own.
const MESSAGE_ATTRIBUTES: [&str; 12] = [
    "apiKey",
    "type",
    "name",
    "listeners",
    "validVersions",
    "flexibleVersions",
    "headerVersions",
    "deprecatedVersions",
    "latestVersionUnstable",
    "fields",
    "commonStructs",
    "history",
];
const STRUCT_ATTRIBUTES: [&str; 4] = ["name", "versions", "about", "fields"];
const FIELD_ATTRIBUTES: [&str; 17] = [
    "name",
    "type",
    "versions",
    "nullableVersions",
    "flexibleVersions",
    "taggedVersions",
    "tag",
    "default",
    "ignorable",
    "mapKey",
    "entityType",
    "zeroCopy",
    "about",
    "fields",
    "json",
    "hidden",
    "prefix",
];

/// Maximum number of unknown attributes that are reported.
const MAX_UNKNOWN: usize = 10;

/// Drafts often have `TBD` instead.
const API_KEY: &str = "a number from 0 to 32767 (for a draft, any that no other API uses)";

/// Maximum nesting of structs and arrays. Kafka's own files nest 5 levels deep.
const MAX_DEPTH: usize = 32;

type ParseResult<T> = Result<T, SchemaError>;

impl<'a> Parser<'a> {
    fn root(&self, text: &'a str) -> ParseResult<Value<'a>> {
        let options = ParseOptions { allow_missing_commas: false, ..ParseOptions::default() };
        match parse_to_ast(text, &CollectOptions::default(), &options) {
            Ok(parsed) => parsed.value.ok_or_else(|| self.error(Range::new(0, 0), "the file is empty")),
            Err(error) => {
                // Kafka 2.8's DescribeProducersRequest.json has extra brackets at the end.
                let end = error.range().start;
                let rest = text.get(end..).unwrap_or_default();
                if matches!(error.kind(), ParseErrorKind::MultipleRootJsonValues | ParseErrorKind::UnexpectedCloseBrace)
                    && matches!(&*rest.split_whitespace().collect::<String>(), "}" | "]}")
                    && let Some(valid) = text.get(..end)
                {
                    return self.root(valid);
                }
                Err(self.bare_api_key(end).unwrap_or_else(|| self.error(error.range(), error.kind())))
            }
        }
    }

    /// The error for an API key that isn't valid JSON, such as `"apiKey": TBD`, if it starts at `start`.
    fn bare_api_key(&self, start: usize) -> Option<SchemaError> {
        let (before, rest) = self.text.split_at_checked(start)?;
        if !before.trim_end().strip_suffix(':')?.trim_end().ends_with("\"apiKey\"") {
            return None;
        }
        let word: String = rest.chars().take_while(|next| !",}\n".contains(*next)).take(20).collect();
        Some(self.error(Range::new(start, start), format!("apiKey is {:?}; expected {API_KEY}", word.trim_end())))
    }

    fn collect_structs(&mut self, object: &Object<'a>, key: &str, depth: usize) -> ParseResult<()> {
        let Some(array) = object.get_array(key) else { return Ok(()) };
        if depth >= MAX_DEPTH {
            return Err(self.error(array.range, format!("structs are nested more than {MAX_DEPTH} levels deep")));
        }
        for member in array.elements.iter().filter_map(Value::as_object) {
            let name = if key == "commonStructs" { "name" } else { "type" };
            if let Some(name) = member.get_string(name).filter(|_| member.get("fields").is_some()) {
                self.structs.push(name.value.trim_start_matches("[]").to_owned());
            }
            self.collect_structs(member, "fields", depth + 1)?;
        }
        Ok(())
    }

    /// Rejects misspelled attributes. Other unknown attributes are ignored, since newer Kafka versions may add some.
    fn check_attributes(&self, object: &Object<'a>, known: &[&str]) -> ParseResult<()> {
        for property in &object.properties {
            let name = property.name.as_str();
            let is_similar = |known: &&&str| {
                let max_distance = if known.len() < 6 { 1 } else { 2 };
                strsim::osa_distance(&name.to_ascii_lowercase(), &known.to_ascii_lowercase()) <= max_distance
            };
            if !known.contains(&name)
                && let Some(similar) = known.iter().find(is_similar)
            {
                let problem = format!("unknown attribute {name:?}; did you mean {similar:?}?");
                return Err(self.error(property.range(), problem));
            }
        }
        Ok(())
    }

    /// The fields of a message or struct. Names in JSON output and tags must be unique in each version.
    fn fields(&self, object: &Object<'a>) -> ParseResult<Vec<SchemaField>> {
        let fields = self.list(object, "fields", |value| self.field(value))?;
        let ranges = object.get_array("fields").map(|array| array.elements.iter().map(Ranged::range));
        let mut by_name: HashMap<Cow<'_, str>, Vec<&SchemaField>> = HashMap::new();
        let mut by_tag: HashMap<u32, Vec<&SchemaField>> = HashMap::new();
        for (field, range) in fields.iter().zip(ranges.into_iter().flatten()) {
            let key = field.json.as_deref().map_or_else(|| json_name(&field.name).into(), Cow::Borrowed);
            let same_name = by_name.entry(key).or_default();
            if let Some(other) = same_name.iter().find(|other| !other.versions.intersect(field.versions).is_empty()) {
                let problem = format!("duplicate field: versions {} already have {:?}", other.versions, other.name);
                return Err(self.error(range, problem));
            }
            same_name.push(field);
            let Some(tag) = field.tag else { continue };
            let same_tag = by_tag.entry(tag).or_default();
            if let Some(other) = same_tag.iter().find(|other| !other.tagged.intersect(field.tagged).is_empty()) {
                let problem = format!("duplicate tag: {:?} already has tag {tag}", other.name);
                return Err(self.error(range, problem));
            }
            same_tag.push(field);
        }
        Ok(fields)
    }

    fn schema(&self, object: &Object<'a>) -> ParseResult<Schema> {
        self.check_attributes(object, &MESSAGE_ATTRIBUTES)?;
        let name = self.name(object, "name")?;
        let kind = match object.get("type") {
            None => SchemaKind::Data,
            Some(property) => {
                let word = self.string(&property.value)?;
                SchemaKind::parse(&word)
                    .ok_or_else(|| self.error(property.value.range(), format!("unknown message type {word:?}")))?
            }
        };
        let valid = self.versions(object, "validVersions")?.ok_or_else(|| self.missing(object, "validVersions"))?;
        if let (i16::MAX, Some(property)) = (valid.last, object.get("validVersions")) {
            let problem = format!("validVersions is \"{valid}\"; expected a range with an end, as in \"0-3\"");
            return Err(self.error(property.value.range(), problem));
        }
        Ok(Schema {
            kind,
            api_key: self.integer::<i16>(object, "apiKey", API_KEY)?,
            valid,
            flexible: self.versions(object, "flexibleVersions")?.unwrap_or(VersionRange::NONE),
            header_versions: self.header_versions(object)?,
            latest_unstable: self.boolean(object, "latestVersionUnstable")?,
            listeners: self.list(object, "listeners", |value| Ok(self.string(value)?.into()))?,
            fields: self.fields(object)?,
            common: self.list(object, "commonStructs", |value| self.common_struct(value))?,
            unknown_attributes: self.unknown_attributes(object),
            name,
        })
    }

    /// Parses `headerVersions`: header versions by range of message versions, as in `{"0-1": "1", "2+": "2"}`.
    fn header_versions(&self, object: &Object<'a>) -> ParseResult<Vec<(VersionRange, i16)>> {
        let Some(property) = object.get("headerVersions") else { return Ok(Vec::new()) };
        let expected = || "expected header versions by message version, as in {\"0-1\": \"1\", \"2+\": \"2\"}";
        let Value::Object(map) = &property.value else { return Err(self.error(property.value.range(), expected())) };
        let mut versions: Vec<(VersionRange, i16)> = Vec::new();
        for entry in &map.properties {
            let header = match &entry.value {
                Value::NumberLit(number) => number.value.parse().ok(),
                Value::StringLit(text) => text.value.trim().parse().ok(),
                _ => None,
            };
            let range = VersionRange::parse(entry.name.as_str().trim()).filter(|range| !range.is_empty());
            let (Some(range), Some(header)) = (range, header.filter(|header: &i16| *header >= 0)) else {
                return Err(self.error(entry.range(), expected()));
            };
            if let Some((other, _)) = versions.iter().find(|(other, _)| !other.intersect(range).is_empty()) {
                let problem = format!("headerVersions has two header versions for {}", other.intersect(range));
                return Err(self.error(entry.range(), problem));
            }
            versions.push((range, header));
        }
        Ok(versions)
    }

    /// Newer releases may add attributes that affect the encoding, so the user should know about them.
    fn unknown_attributes(&self, object: &Object<'a>) -> Vec<SchemaError> {
        let unknown = object.properties.iter().filter(|property| !MESSAGE_ATTRIBUTES.contains(&property.name.as_str()));
        let error = |property: &ObjectProp<'a>| {
            self.error(property.range(), format!("ignoring unknown attribute {:?}", property.name.as_str()))
        };
        unknown.take(MAX_UNKNOWN).map(error).collect()
    }

    fn common_struct(&self, value: &Value<'a>) -> ParseResult<SchemaStruct> {
        let object = self.object(value)?;
        self.check_attributes(object, &STRUCT_ATTRIBUTES)?;
        Ok(SchemaStruct {
            name: self.name(object, "name")?,
            versions: self.versions(object, "versions")?.unwrap_or(VersionRange::ALL),
            fields: self.fields(object)?,
        })
    }

    fn field(&self, value: &Value<'a>) -> ParseResult<SchemaField> {
        let object = self.object(value)?;
        self.check_attributes(object, &FIELD_ATTRIBUTES)?;
        let tagged = self.versions(object, "taggedVersions")?.unwrap_or(VersionRange::NONE);
        let versions = self.versions(object, "versions")?;
        let versions = match versions {
            Some(versions) => versions,
            None if !tagged.is_empty() => tagged,
            None => return Err(self.missing(object, "versions")),
        };
        let tag = self.integer::<u32>(object, "tag", "a number")?;
        if !tagged.is_empty() && tag.is_none() {
            return Err(self.missing(object, "tag"));
        }
        if let (Some(property), None, false) = (object.get("tag"), object.get("taggedVersions"), self.is_protobuf) {
            let problem = "\"tag\" requires \"taggedVersions\", such as \"1+\"";
            return Err(self.error(property.range(), problem));
        }
        let ty = self.ty(object)?;
        Ok(SchemaField {
            name: self.name(object, "name")?,
            ty,
            versions,
            nullable: self.versions(object, "nullableVersions")?.unwrap_or(VersionRange::NONE),
            tagged,
            tag,
            flexible: self.versions(object, "flexibleVersions")?,
            default: self.default(object)?,
            ignorable: self.boolean(object, "ignorable")?,
            map_key: self.boolean(object, "mapKey")?,
            entity: self.optional_string(object, "entityType")?,
            about: self.optional_string(object, "about")?,
            json: self.optional_string(object, "json")?,
            hidden: self.boolean(object, "hidden")?,
            prefix: self.optional_string(object, "prefix")?,
            fields: self.fields(object)?,
        })
    }

    fn ty(&self, object: &Object<'a>) -> ParseResult<TypeName> {
        let word = self.required_string(object, "type")?;
        let at = object.get("type").map_or(object.range, |property| property.value.range());
        if word.starts_with(&"[]".repeat(MAX_DEPTH)) {
            return Err(self.error(at, format!("arrays are nested {MAX_DEPTH} levels deep or more")));
        }
        let ty = TypeName::parse(&word);
        let Some(name) = ty.struct_name() else { return Ok(ty) };
        if is_name(name) && self.structs.iter().any(|known| known == name) {
            return Ok(ty);
        }
        Err(self.error(at, format!("{name:?} is neither a type nor a struct of this message")))
    }

    /// Parses a default. Only the string `"null"` makes null the default; a bare `null` means that there is none.
    fn default(&self, object: &Object<'a>) -> ParseResult<Option<Box<str>>> {
        let Some(property) = object.get("default") else { return Ok(None) };
        match &property.value {
            Value::NullKeyword(_) => Ok(None),
            Value::BooleanLit(flag) => Ok(Some(flag.value.to_string().into())),
            Value::NumberLit(number) => Ok(Some(number.value.into())),
            value => Ok(Some(self.string(value)?.into())),
        }
    }

    fn object<'v>(&self, value: &'v Value<'a>) -> ParseResult<&'v Object<'a>> {
        value.as_object().ok_or_else(|| self.error(value.range(), "expected an object"))
    }

    fn list<T>(
        &self,
        object: &Object<'a>,
        key: &str,
        parse: impl Fn(&Value<'a>) -> ParseResult<T>,
    ) -> ParseResult<Vec<T>> {
        let Some(property) = object.get(key) else { return Ok(Vec::new()) };
        let array = property
            .value
            .as_array()
            .ok_or_else(|| self.error(property.value.range(), format!("{key} must be an array")))?;
        array.elements.iter().map(parse).collect()
    }

    fn string(&self, value: &Value<'a>) -> ParseResult<String> {
        match value {
            Value::StringLit(string) => Ok(string.value.to_string()),
            other => Err(self.error(other.range(), "expected a string")),
        }
    }

    fn required_string(&self, object: &Object<'a>, key: &str) -> ParseResult<String> {
        let property = object.get(key).ok_or_else(|| self.missing(object, key))?;
        self.string(&property.value)
    }

    /// Parses a name. Names are printed without escaping, in JSON and on terminals, so they must be identifiers.
    fn name(&self, object: &Object<'a>, key: &str) -> ParseResult<Box<str>> {
        let name = self.required_string(object, key)?;
        if is_name(&name) {
            return Ok(name.into());
        }
        let at = object.get(key).map_or(object.range, |property| property.value.range());
        Err(self.error(at, format!("invalid name {name:?}; expected letters, digits and _")))
    }

    fn optional_string(&self, object: &Object<'a>, key: &str) -> ParseResult<Option<Box<str>>> {
        object.get(key).map(|property| Ok(self.string(&property.value)?.into())).transpose()
    }

    fn versions(&self, object: &Object<'a>, key: &str) -> ParseResult<Option<VersionRange>> {
        let Some(property) = object.get(key) else { return Ok(None) };
        let word = match &property.value {
            Value::NumberLit(number) => number.value.to_owned(),
            value => self.string(value)?,
        };
        match VersionRange::parse(word.trim()) {
            Some(versions) => Ok(Some(versions)),
            None => Err(self.error(
                property.value.range(),
                format!("{key} is {word:?}; expected \"none\", \"3\", \"0-12\" or \"9+\""),
            )),
        }
    }

    fn integer<T: TryFrom<i64>>(&self, object: &Object<'a>, key: &str, expected: &str) -> ParseResult<Option<T>> {
        let Some(property) = object.get(key) else { return Ok(None) };
        let word = match &property.value {
            Value::NumberLit(number) => number.value.to_owned(),
            value => self.string(value)?,
        };
        match word.trim().parse::<i64>().ok().and_then(|number| T::try_from(number).ok()) {
            Some(number) => Ok(Some(number)),
            None => Err(self.error(property.value.range(), format!("{key} is {word:?}; expected {expected}"))),
        }
    }

    fn boolean(&self, object: &Object<'a>, key: &str) -> ParseResult<bool> {
        match object.get(key).map(|property| &property.value) {
            None => Ok(false),
            Some(Value::BooleanLit(flag)) => Ok(flag.value),
            Some(Value::StringLit(string)) if matches!(&*string.value, "true" | "false") => {
                Ok(&*string.value == "true")
            }
            Some(other) => Err(self.error(other.range(), format!("{key} must be true or false"))),
        }
    }

    fn missing(&self, object: &Object<'a>, key: &str) -> SchemaError {
        let owner =
            object.get_string("name").map_or_else(|| "this object".to_owned(), |name| format!("{:?}", name.value));
        self.error(object.range, format!("{owner} has no {key:?}"))
    }

    fn error(&self, at: Range, problem: impl fmt::Display) -> SchemaError {
        let before = self.text.get(..at.start).unwrap_or(self.text);
        let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
        SchemaError {
            file: self.file.to_owned(),
            line: before.matches('\n').count() + 1,
            column: before.get(line_start..).unwrap_or_default().chars().count() + 1,
            problem: problem.to_string(),
        }
    }
}

fn is_name(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_alphabetic() || first == '_')
        && text.chars().all(|letter| letter.is_ascii_alphanumeric() || letter == '_')
}
