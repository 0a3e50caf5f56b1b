//! The catalog of message schemas: embedded ones, optionally overridden by the user's own.

use std::borrow::Cow;
use std::path::{Path, PathBuf};
use std::sync::{LazyLock, OnceLock};
use std::{fs, io};

use foldhash::{HashMap, HashMapExt};
use kafkascope_base::small_file::read_text;
use thiserror::Error;

use super::ApiKey;
use super::about::Glossary;
use super::enumeration::Enumerations;
use super::parse::parse_schema;
use super::payload::{FieldRole, PayloadSchema, Payloads, TopicFormat};
use super::plan::Plan;
use super::release::{ReleaseRow, Releases};
use super::schema::{Schema, SchemaError, SchemaKind, TypeName, VersionRange};
use super::secrets::Sensitivity;
use super::traits::{EnumerationId, FieldTraits, Secret};

/// Names and contents of the embedded schema files, sorted by name.
pub(super) static MESSAGES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/messages.rs"));
/// The same for formats without a schema file in Kafka.
pub(super) static LAYOUTS: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/layouts.rs"));
static ENUMERATIONS: &str = include_str!("../../schemas/enumerations.json");
static ABOUT: &str = include_str!("../../schemas/about.json");
static VERSIONS: &str = include_str!("../../schemas/versions.tsv");
static PAYLOADS: &str = include_str!("../../schemas/payloads.tsv");

/// The highest API key and the highest version of any embedded request, to tell request headers from other bytes.
pub static REQUEST_LIMITS: LazyLock<(i16, i16)> = LazyLock::new(|| Releases::parse(VERSIONS).request_limits());

/// All message schemas and the data that goes with them. Schema files are parsed on first use.
#[derive(Debug)]
pub struct Catalog {
    entries: Vec<Entry>,
    by_name: HashMap<Cow<'static, str>, usize>,
    /// Indices of `RequestHeader` and `ResponseHeader`, which every message needs.
    headers: (Option<usize>, Option<usize>),
    /// By API key.
    apis: Vec<Option<Api>>,
    releases: Releases,
    enumerations: OnceLock<Enumerations>,
    glossary: OnceLock<Glossary>,
    secret_requests: OnceLock<Vec<(ApiKey, i16)>>,
    secret_responses: OnceLock<Vec<(ApiKey, i16)>>,
    payloads: Payloads,
    unknown_attributes: Vec<SchemaError>,
}

/// An API: a request and its response.
#[derive(Debug, Clone)]
pub struct Api {
    /// The number that identifies the API in request headers.
    pub key: ApiKey,
    /// Name without `Request` or `Response`, such as `Metadata`.
    pub name: String,
    request: Option<usize>,
    response: Option<usize>,
}

/// The two directions of an API.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Side {
    /// From client to broker.
    Request,
    /// From broker to client.
    Response,
}

impl Side {
    /// `request` or `response`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Request => "request",
            Self::Response => "response",
        }
    }
}

/// A message. For each version, the first layer that has it wins.
#[derive(Debug)]
struct Entry {
    name: Cow<'static, str>,
    kind: SchemaKind,
    api_key: Option<i16>,
    module: Option<&'static str>,
    layers: Vec<Layer>,
}

/// A schema file and the plans built from it.
#[derive(Debug)]
struct Layer {
    file: Cow<'static, str>,
    text: Cow<'static, str>,
    schema: OnceLock<Option<Schema>>,
    /// By version.
    plans: OnceLock<Vec<OnceLock<Plan>>>,
}

/// An error while loading the user's schemas.
#[derive(Debug, Error)]
pub enum OverlayError {
    /// A file or folder could not be read.
    #[error("cannot read {path}", path = path.display())]
    Unreadable {
        /// The file or folder.
        path: PathBuf,
        /// The underlying error.
        source: io::Error,
    },
    /// A file is not a valid schema.
    #[error(transparent)]
    Schema(#[from] SchemaError),
    /// The folder contains no schema files.
    #[error("{path} contains no schema files (*.json)", path = path.display())]
    Empty {
        /// The folder.
        path: PathBuf,
    },
}

impl Catalog {
    /// Creates a catalog of the embedded schemas.
    pub fn builtin() -> Self {
        let releases = Releases::parse(VERSIONS);
        let rows: HashMap<&str, &ReleaseRow> = releases.rows().iter().map(|row| (row.name, row)).collect();
        let mut catalog = Self {
            entries: Vec::with_capacity(MESSAGES.len() + LAYOUTS.len()),
            by_name: HashMap::with_capacity(MESSAGES.len() + LAYOUTS.len()),
            headers: (None, None),
            apis: Vec::with_capacity(MESSAGES.len() / 2),
            releases: Releases::default(),
            enumerations: OnceLock::new(),
            glossary: OnceLock::new(),
            secret_responses: OnceLock::new(),
            secret_requests: OnceLock::new(),
            payloads: Payloads::parse(PAYLOADS),
            unknown_attributes: Vec::new(),
        };
        for (name, text) in MESSAGES {
            let layer = Layer::new(*name, Cow::Borrowed(text));
            if let Some(row) = rows.get(name) {
                catalog.add(Cow::Borrowed(name), row.kind, row.api_key, Some(row.module), layer);
            } else if let Some((kind, api_key)) = layer.schema().map(|schema| (schema.kind, schema.api_key)) {
                // Not in versions.tsv yet.
                catalog.add(Cow::Borrowed(name), kind, api_key, None, layer);
            }
        }
        for (name, text) in LAYOUTS {
            let layer = Layer::new(*name, Cow::Borrowed(text));
            // Formats in versions.tsv are messages that Kafka serializes without a schema file.
            match rows.get(name) {
                Some(row) => catalog.add(Cow::Borrowed(name), row.kind, row.api_key, Some(row.module), layer),
                None => catalog.add(Cow::Borrowed(name), SchemaKind::Layout, None, None, layer),
            }
        }
        catalog.releases = releases;
        catalog
    }

    /// Adds the schema files in a folder and its subfolders. They take precedence over existing schemas, whose other
    /// versions remain available. Files without valid versions (removed messages) have no effect.
    pub fn overlay(&mut self, folder: &Path) -> Result<(), OverlayError> {
        for path in schema_files(folder)? {
            let text = read_text(&path).map_err(|source| OverlayError::Unreadable { path: path.clone(), source })?;
            self.overlay_text(&path.display().to_string(), text)?;
        }
        Ok(())
    }

    /// Adds a single schema file and returns the name of its message. `file` is the name used in error messages.
    pub fn overlay_text(&mut self, file: &str, text: String) -> Result<String, SchemaError> {
        let schema = parse_schema(file, &text)?;
        let (name, kind, api_key) = (schema.name.to_string(), schema.kind, schema.api_key);
        self.unknown_attributes.extend_from_slice(&schema.unknown_attributes);
        if !schema.valid.is_empty() {
            let layer = Layer::new(file.to_owned(), Cow::Owned(text));
            let _ = layer.schema.set(Some(schema));
            self.add(Cow::Owned(name.clone()), kind, api_key, None, layer);
        }
        Ok(name)
    }

    /// The first message in the user's schemas whose header has no schema: its name and the version of the header. The
    /// message can't be decoded.
    pub fn missing_header(&self) -> Option<(&str, i16)> {
        let is_own = |layer: &&Layer| matches!(layer.text, Cow::Owned(_));
        self.entries.iter().flat_map(|entry| &entry.layers).filter(is_own).filter_map(Layer::schema).find_map(
            |schema| {
                let side = if schema.kind == SchemaKind::Request { Side::Request } else { Side::Response };
                let mut versions = schema.header_versions.iter().map(|(_, version)| *version);
                Some((&*schema.name, versions.find(|version| self.header(side, *version).is_none())?))
            },
        )
    }

    /// Attributes in the user's schemas that were ignored because they are unknown.
    pub fn unknown_attributes(&self) -> &[SchemaError] {
        &self.unknown_attributes
    }

    fn add(
        &mut self,
        name: Cow<'static, str>,
        kind: SchemaKind,
        api_key: Option<i16>,
        module: Option<&'static str>,
        layer: Layer,
    ) {
        self.secret_requests.take();
        let index = *self.by_name.entry(name.clone()).or_insert(self.entries.len());
        match kind {
            SchemaKind::Request => self.add_side(Side::Request, &name, api_key, index),
            SchemaKind::Response => self.add_side(Side::Response, &name, api_key, index),
            _ => {}
        }
        if let Some(entry) = self.entries.get_mut(index) {
            entry.layers.insert(0, layer);
            entry.kind = kind;
            entry.api_key = api_key;
            return;
        }
        match &*name {
            "RequestHeader" => self.headers.0 = Some(index),
            "ResponseHeader" => self.headers.1 = Some(index),
            _ => {}
        }
        self.entries.push(Entry { name, kind, api_key, module, layers: vec![layer] });
    }

    /// Adds a request or response to its API.
    fn add_side(&mut self, side: Side, name: &str, api_key: Option<i16>, index: usize) {
        let Some(key) = api_key.map(ApiKey) else { return };
        let Ok(position) = usize::try_from(key.0) else { return };
        if position >= self.apis.len() {
            self.apis.resize(position + 1, None);
        }
        let Some(api) = self.apis.get_mut(position) else { return };
        let suffix = if side == Side::Request { "Request" } else { "Response" };
        let short = name.strip_suffix(suffix).unwrap_or(name);
        let api = api.get_or_insert_with(|| Api { key, name: String::new(), request: None, response: None });
        short.clone_into(&mut api.name);
        match side {
            Side::Request => api.request = Some(index),
            Side::Response => api.response = Some(index),
        }
    }

    /// Looks up an API by key.
    #[inline]
    pub fn api(&self, key: ApiKey) -> Option<&Api> {
        self.apis.get(usize::try_from(key.0).ok()?)?.as_ref()
    }

    /// Looks up an API by name, ignoring case, or by its key in decimal.
    pub fn api_by_name(&self, name: &str) -> Option<&Api> {
        if let Ok(key) = name.parse::<i16>() {
            return self.api(ApiKey(key));
        }
        self.apis.iter().flatten().find(|api| api.name.eq_ignore_ascii_case(name))
    }

    /// All APIs, sorted by key.
    pub fn apis(&self) -> Vec<&Api> {
        self.apis.iter().flatten().collect()
    }

    /// The names of all messages, without layouts.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.entries.iter().filter(|entry| entry.kind != SchemaKind::Layout).map(|entry| &*entry.name)
    }

    /// Looks up the newest schema of a message by name, ignoring case.
    pub fn schema(&self, name: &str) -> Option<&Schema> {
        self.entry(name)?.layers.first()?.schema()
    }

    /// All schemas, including those that the user's replace in part.
    pub fn schemas(&self) -> impl Iterator<Item = &Schema> {
        self.entries.iter().flat_map(|entry| &entry.layers).filter_map(Layer::schema)
    }

    /// Whether Kafka has a schema file for a message. If not, Kafka serializes it with handwritten code.
    pub fn has_schema_file(name: &str) -> bool {
        LAYOUTS.iter().all(|(layout, _)| *layout != name)
    }

    /// Whether the user's schemas include a message.
    pub fn is_overridden(&self, name: &str) -> bool {
        self.entry(name).is_some_and(|entry| entry.layers.iter().any(|layer| matches!(layer.text, Cow::Owned(_))))
    }

    /// The schema that describes a version of a message.
    pub fn schema_for(&self, name: &str, version: i16) -> Option<&Schema> {
        let schemas = self.entry(name)?.layers.iter().filter_map(Layer::schema);
        schemas.into_iter().find(|schema| schema.valid.contains(version))
    }

    /// The embedded schema of a message, even if the user's replace it.
    pub(super) fn embedded_schema(&self, name: &str) -> Option<&Schema> {
        self.entry(name)?.layers.last().filter(|layer| matches!(layer.text, Cow::Borrowed(_)))?.schema()
    }

    /// The Kafka module that defines a message, such as `clients` or `group-coordinator`.
    pub fn module(&self, name: &str) -> Option<&str> {
        self.entry(name)?.module
    }

    /// Looks up a record in one of Kafka's internal topics by module and record type (`apiKey` in its schema).
    pub fn record_schema(&self, module: &str, kind: SchemaKind, record_type: i16) -> Option<&Schema> {
        let matches =
            |entry: &&Entry| entry.kind == kind && entry.api_key == Some(record_type) && entry.module == Some(module);
        self.entries.iter().find(matches)?.layers.first()?.schema()
    }

    /// The versions of a message that can be decoded: those of all Kafka releases and of the user's schemas.
    pub fn versions(&self, name: &str) -> VersionRange {
        self.entry(name).map_or(VersionRange::NONE, Entry::versions)
    }

    /// The versions of a message in the user's schemas, else in the newest release that has the message.
    pub fn current_versions(&self, name: &str) -> VersionRange {
        let schema = self.schema(name);
        let from_table = if self.is_overridden(name) { None } else { self.releases.row(name).map(ReleaseRow::current) };
        from_table.or(schema.map(|schema| schema.valid)).unwrap_or(VersionRange::NONE)
    }

    /// The plan for a version of a message. `None` if the message or version is unknown.
    pub fn plan(&self, name: &str, version: i16) -> Option<&Plan> {
        self.entry(name)?.plan(version, self)
    }

    /// The plan for a version of a request or response.
    #[inline]
    pub fn api_plan(&self, key: ApiKey, side: Side, version: i16) -> Option<&Plan> {
        self.api_entry(key, side)?.plan(version, self)
    }

    /// The versions of a request or response that can be decoded.
    pub fn api_versions(&self, key: ApiKey, side: Side) -> VersionRange {
        self.api_entry(key, side).map_or(VersionRange::NONE, Entry::versions)
    }

    /// The name of a request or response, such as `MetadataRequest`.
    pub fn api_schema_name(&self, key: ApiKey, side: Side) -> Option<&str> {
        self.api_entry(key, side).map(|entry| &*entry.name)
    }

    fn api_entry(&self, key: ApiKey, side: Side) -> Option<&Entry> {
        let api = self.api(key)?;
        let index = match side {
            Side::Request => api.request,
            Side::Response => api.response,
        };
        self.entries.get(index?)
    }

    /// Whether the newest version of a request or response has secret fields.
    pub fn has_secrets(&self, key: ApiKey, side: Side) -> bool {
        self.api_plan(key, side, self.api_versions(key, side).last).is_some_and(Plan::has_secrets)
    }

    /// All versions of the requests or responses that have secret fields.
    pub(crate) fn messages_with_secrets(&self, side: Side) -> impl Iterator<Item = &Plan> {
        let known = if side == Side::Request { &self.secret_requests } else { &self.secret_responses };
        let messages = known.get_or_init(|| {
            let with_versions = |key| {
                let versions = self.api_versions(key, side);
                (versions.first..=versions.last).map(move |version| (key, version))
            };
            let is_listed = |key: &ApiKey| self.api_schema_name(*key, side).is_some_and(super::Secret::is_in_message);
            self.apis.iter().flatten().map(|api| api.key).filter(is_listed).flat_map(with_versions).collect()
        });
        messages.iter().filter_map(move |(key, version)| self.api_plan(*key, side, *version))
    }

    /// The header that precedes the body of a request or response.
    pub fn header_for(&self, body: &Plan, side: Side) -> Option<&Plan> {
        self.header(side, body.header_version?)
    }

    /// A version of the request or response header.
    pub fn header(&self, side: Side, version: i16) -> Option<&Plan> {
        let index = match side {
            Side::Request => self.headers.0,
            Side::Response => self.headers.1,
        };
        self.entries.get(index?)?.plan(version, self)
    }

    /// Names for numeric codes.
    pub fn enumerations(&self) -> &Enumerations {
        self.enumerations.get_or_init(|| Enumerations::parse(ENUMERATIONS))
    }

    /// The record format of an internal topic, by name.
    pub fn topic_format(&self, name: &[u8]) -> Option<TopicFormat> {
        self.payloads.topic(name)
    }

    /// The record format of an internal topic, by id. Only for topics whose id is the same in every cluster.
    pub fn topic_id_format(&self, id: [u8; 16]) -> Option<TopicFormat> {
        self.payloads.topic_id(id)
    }

    /// The record formats of all internal topics.
    pub(crate) fn topic_formats(&self) -> impl Iterator<Item = TopicFormat> {
        self.payloads.topic_formats()
    }

    /// The plans for the SASL tokens of all mechanisms.
    pub(crate) fn token_plans(&self) -> impl Iterator<Item = &Plan> {
        self.payloads.token_schemas().filter_map(|name| self.plan(name, 0))
    }

    /// Candidate schemas for the contents of a bytes field, by path. The right one is the first whose condition is met
    /// and that decodes the bytes completely.
    pub fn payloads(&self, path: &str) -> &[PayloadSchema] {
        self.payloads.field(path)
    }

    /// The schema of a control record's value, by the type in the record's key.
    pub(crate) fn control_schema(&self, code: i16) -> Option<&'static str> {
        self.payloads.control(code)
    }

    /// The plan for a SASL token. `None` if the mechanism has no such token. Without a mechanism, only the tokens of
    /// Kerberos are recognized.
    pub fn token_plan(&self, mechanism: &str, token: &[u8]) -> Option<&Plan> {
        self.plan(self.payloads.token(mechanism, token)?, 0)
    }

    /// Whether the name is that of a password or another secret. The values of unknown names may be secret as well.
    pub fn is_sensitive(&self, name: &[u8]) -> bool {
        Sensitivity::of_configuration(name) == Sensitivity::Sensitive
    }

    /// Descriptions of fields and messages.
    pub fn glossary(&self) -> &Glossary {
        self.glossary.get_or_init(|| Glossary::parse(ABOUT))
    }

    /// The description of a field, from its schema file or else from the glossary.
    pub fn about<'c>(&'c self, field: &'c super::Field) -> Option<&'c str> {
        let explained = || self.glossary().field(&field.path, &field.name).filter(|_| !field.is_in_value());
        field.about.as_deref().or_else(explained)
    }

    /// Message versions supported by each Kafka release.
    pub fn releases(&self) -> &Releases {
        &self.releases
    }

    /// The oldest version of an API's requests that Kafka 4 supports: `None` if it doesn't have the API any more, 0 if
    /// the API is unknown.
    pub fn oldest_in_kafka_4(&self, key: ApiKey) -> Option<i16> {
        let row = self.api_schema_name(key, Side::Request).and_then(|name| self.releases.row(name));
        let cells = row.into_iter().flat_map(|row| row.cells().zip(&self.releases.names));
        let mut supported = cells.filter(|(cell, _)| !cell.versions.is_empty()).peekable();
        if supported.peek().is_none() {
            return Some(0);
        }
        supported.filter(|(_, release)| release.starts_with("4.")).map(|(cell, _)| cell.versions.first).min()
    }

    fn entry(&self, name: &str) -> Option<&Entry> {
        let exact = self.by_name.get(name).and_then(|&index| self.entries.get(index));
        exact.or_else(|| self.entries.iter().find(|entry| entry.name.eq_ignore_ascii_case(name)))
    }
}

impl FieldTraits for Catalog {
    fn enumeration(&self, path: &str, name: &str, ty: &TypeName) -> Option<EnumerationId> {
        self.enumerations().of_field(path, name, ty)
    }

    fn errors(&self) -> Option<EnumerationId> {
        self.enumerations().errors()
    }

    fn secret(&self, path: &str) -> Secret {
        super::Secret::of_field(path)
    }

    fn role(&self, path: &str) -> FieldRole {
        self.payloads.role(path)
    }
}

impl Entry {
    fn versions(&self) -> VersionRange {
        let all = self.layers.iter().filter_map(Layer::schema).map(|schema| schema.valid);
        all.reduce(|a, b| VersionRange { first: a.first.min(b.first), last: a.last.max(b.last) })
            .unwrap_or(VersionRange::NONE)
    }

    #[inline]
    fn plan<'c>(&'c self, version: i16, catalog: &'c Catalog) -> Option<&'c Plan> {
        self.layers.first()?.built_plan(version).or_else(|| self.find_plan(version, catalog))
    }

    #[cold]
    fn find_plan<'c>(&'c self, version: i16, catalog: &'c Catalog) -> Option<&'c Plan> {
        self.layers.iter().find_map(|layer| layer.plan(version, catalog))
    }
}

impl Layer {
    fn new(file: impl Into<Cow<'static, str>>, text: Cow<'static, str>) -> Self {
        Self { file: file.into(), text, schema: OnceLock::new(), plans: OnceLock::new() }
    }

    fn schema(&self) -> Option<&Schema> {
        self.schema.get_or_init(|| parse_schema(&self.file, &self.text).ok()).as_ref()
    }

    #[inline]
    fn built_plan(&self, version: i16) -> Option<&Plan> {
        self.plans.get()?.get(usize::try_from(version).ok()?)?.get()
    }

    fn plan<'c>(&'c self, version: i16, catalog: &'c Catalog) -> Option<&'c Plan> {
        let schema = self.schema()?;
        if !schema.valid.contains(version) {
            return None;
        }
        let plans = self.plans.get_or_init(|| (0..=schema.valid.last).map(|_| OnceLock::new()).collect());
        let slot = plans.get(usize::try_from(version).ok()?)?;
        Some(slot.get_or_init(|| Plan::build(schema, version, catalog)))
    }
}

/// Depth to which folders are searched.
const MAX_DEPTH: u32 = 8;
/// Number of files and folders that are looked at. Links may lead into a folder again and again.
const MAX_ENTRIES: usize = 100_000;

/// Finds the schema files in a folder and its subfolders, in order. `folder` can also be a single file.
pub fn schema_files(folder: &Path) -> Result<Vec<PathBuf>, OverlayError> {
    let mut files = Vec::new();
    json_files(folder, &mut files, 0, &mut 0)?;
    if files.is_empty() { Err(OverlayError::Empty { path: folder.to_owned() }) } else { Ok(files) }
}

fn json_files(folder: &Path, files: &mut Vec<PathBuf>, depth: u32, entries: &mut usize) -> Result<(), OverlayError> {
    let unreadable = |source| OverlayError::Unreadable { path: folder.to_owned(), source };
    if folder.is_file() {
        files.push(folder.to_owned());
        return Ok(());
    }
    let mut paths = Vec::new();
    for entry in fs::read_dir(folder).map_err(unreadable)? {
        paths.push(entry.map_err(unreadable)?.path());
        *entries += 1;
        if *entries > MAX_ENTRIES {
            let text = format!("more than {MAX_ENTRIES} files; name the folder that holds the schemas");
            return Err(unreadable(io::Error::other(text)));
        }
    }
    paths.sort();
    for path in paths {
        if path.is_dir() && depth < MAX_DEPTH {
            json_files(&path, files, depth + 1, entries)?;
        } else if path.extension().is_some_and(|extension| extension == "json") {
            files.push(path);
        }
    }
    Ok(())
}
