//! Reference pages for `kafkascope layout`: the smallest valid or a typical request and response of an API, with hex
//! dump, tree and schema.

mod batch;

use std::fmt::Write;

use kafkascope_base::table::{Align, Table, wrap};
use kafkascope_protocol::dissect::{DecodeOptions, Member, MessageLayout, Part, Span, Tree, Value, Visitor, dissect};
use kafkascope_protocol::encode;
use kafkascope_protocol::protocol::{Api, ApiKey, Catalog, Schema, Side, VersionNote, VersionRange};
use kafkascope_protocol::render::regions::{RegionRun, region_runs};
use kafkascope_protocol::render::schema_text::write_annotated_schema;
use kafkascope_protocol::render::tree_formatter::TreeFormatter;
use kafkascope_protocol::render::tree_text::{TreeOptions, write_tree};

use super::colors::Colors;
use super::hex_dump::{legend, ruler, write_annotated_hex};

pub use batch::{BatchPage, write_batch_page};

/// The reference page of an API in one version.
#[derive(Debug)]
pub struct ReferencePage<'c> {
    /// The API's name.
    pub title: String,
    /// The purpose of the API.
    pub about: Option<String>,
    /// How the examples are built.
    pub intro: String,
    /// Properties of the API, with their names.
    pub facts: Vec<(&'static str, String)>,
    /// The request, if its schema is known.
    pub request: Option<MessageExample<'c>>,
    /// The response, if its schema is known.
    pub response: Option<MessageExample<'c>>,
}

/// Values of the messages on a page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SampleValues {
    /// The smallest valid instance: zeros and empty strings.
    Minimal,
    /// Typical values.
    Typical,
}

/// A sample of a message.
#[derive(Debug)]
pub struct MessageExample<'c> {
    /// Name of the message, such as `MetadataRequest`.
    pub name: String,
    /// Name, version, header and size.
    pub headline: String,
    /// The bytes.
    pub frame: Vec<u8>,
    /// The regions that the bytes belong to.
    pub regions: Vec<RegionRun>,
    /// The decoded message.
    pub tree: Tree<'c>,
    /// The schema of the newest release that has this version, with descriptions.
    pub schema: Schema,
    /// What each version of the message changed.
    pub(super) history: Vec<VersionNote>,
    /// Name and type of the tree's root.
    title: (String, String),
    header_version: i16,
    has_records: bool,
    has_empty_records: bool,
    values: SampleValues,
}

impl<'c> ReferencePage<'c> {
    /// Creates the page of a version. Returns None if the request or response is unknown in that version. User-defined
    /// APIs may have only one of them.
    pub fn new(catalog: &'c Catalog, api: &Api, version: i16, values: SampleValues) -> Option<Self> {
        let example = |side| match catalog.api_schema_name(api.key, side) {
            Some(_) => MessageExample::new(catalog, api, side, version, values).map(Some),
            None => Some(None),
        };
        let (request, response) = (example(Side::Request)?, example(Side::Response)?);
        let known = || {
            [("req", &request), ("resp", &response)]
                .into_iter()
                .filter_map(|(word, example)| Some((word, example.as_ref()?)))
        };
        let (_, either) = known().next()?;
        let headers: Vec<String> =
            known().map(|(word, example)| format!("{word} v{}", example.header_version)).collect();
        let mut facts = vec![
            ("API key", api.key.0.to_string()),
            ("Encoded at", format!("v{version}")),
            ("Flexible versions", either.schema.flexible.to_string()),
            ("Headers", headers.join(", ")),
        ];
        if values == SampleValues::Minimal && known().any(|(_, example)| example.has_records) {
            facts.push((RECORD_FACT, "none in an empty batch; kafkascope layout RecordBatch shows one".to_owned()));
        }
        for (name, example) in [("Request versions", &request), ("Response versions", &response)] {
            let versions = example.as_ref().map(|example| catalog.current_versions(&example.name).to_string());
            facts.push((name, versions.unwrap_or_else(|| "not known".to_owned())));
        }
        for (name, example) in [("Request size", &request), ("Response size", &response)] {
            facts.extend(example.as_ref().map(|example| (name, format!("{} bytes", example.frame.len()))));
        }
        let has_empty_records = known().any(|(_, example)| example.has_empty_records);
        let is_flexible = either.schema.flexible.contains(version);
        let mut intro = intro(version, is_flexible, has_empty_records, values);
        if api.key == ApiKey::API_VERSIONS {
            intro.push_str(API_VERSIONS_HEADER);
        }
        Some(Self {
            title: api.name.clone(),
            about: catalog.glossary().schema(&api.name).map(str::to_owned),
            intro,
            facts,
            request,
            response,
        })
    }

    /// Returns the request or response.
    pub fn message(&self, side: Side) -> Option<&MessageExample<'c>> {
        match side {
            Side::Request => self.request.as_ref(),
            Side::Response => self.response.as_ref(),
        }
    }
}

/// The versions that both messages of an API have. With the user's schemas, it can have only one of them.
pub(crate) fn versions(catalog: &Catalog, api: &Api) -> VersionRange {
    of_both(catalog, api, Catalog::versions)
}

/// The newest version that the current release has, or else the newest of all.
pub(crate) fn default_version(catalog: &Catalog, api: &Api) -> i16 {
    let (known, newest) = (versions(catalog, api), of_both(catalog, api, Catalog::current_versions).last);
    if known.contains(newest) { newest } else { known.last }
}

fn of_both(catalog: &Catalog, api: &Api, versions: fn(&Catalog, &str) -> VersionRange) -> VersionRange {
    let names = [Side::Request, Side::Response].map(|side| catalog.api_schema_name(api.key, side));
    names.iter().flatten().fold(VersionRange::ALL, |both, name| both.intersect(versions(catalog, name)))
}

/// The name of the fact that refers to the page of record batches.
pub(super) const RECORD_FACT: &str = "Record";

/// Follows the introduction.
const API_VERSIONS_HEADER: &str = " Responses have header version 0 in every version, without tagged fields: clients \
    send this request first, and must be able to read the response before they know which versions the broker supports \
    (KIP-511). If the broker doesn't know the requested version, it answers with version 0 and the error \
    UNSUPPORTED_VERSION.";

impl<'c> MessageExample<'c> {
    fn new(catalog: &'c Catalog, api: &Api, side: Side, version: i16, values: SampleValues) -> Option<Self> {
        let body = catalog.api_plan(api.key, side, version)?;
        let header = catalog.header_for(body, side)?;
        let frame = match values {
            SampleValues::Minimal => encode::minimal_frame(catalog, api.key, side, version)?,
            SampleValues::Typical => encode::example_frame(catalog, api.key, side, version)?,
        };
        let layout = MessageLayout { header: Some(header), body: Some(body), ..MessageLayout::unknown(side) };
        let decoding = DecodeOptions::new(catalog);
        let mut tree = Tree::with_options(decoding);
        dissect(&layout, &frame, &mut tree);
        let mut records = EmptyRecords::default();
        dissect::<dyn Visitor>(&layout, &frame, &mut records);
        let name = body.name.to_string();
        let current = catalog.current_versions(&name);
        let versions = if current.contains(version) { current } else { catalog.versions(&name) };
        let schema = catalog.schema_for(&name, version)?.within(versions);
        Some(Self {
            headline: format!(
                "{name} v{version}, {} header v{}, {} bytes on the wire",
                side.as_str(),
                header.version,
                frame.len()
            ),
            title: (name.clone(), format!("message v{version}")),
            regions: region_runs(&tree),
            history: catalog.history(&name),
            schema: catalog.glossary().explain(schema),
            header_version: header.version,
            has_records: body.has_records(),
            has_empty_records: records.0,
            values,
            name,
            frame,
            tree,
        })
    }

    /// Writes the tree.
    pub fn write_tree(&self, out: &mut String, catalog: &'c Catalog, options: TreeOptions) {
        write_tree(out, &self.formatter(catalog), options);
    }

    pub(super) fn formatter(&self, catalog: &'c Catalog) -> TreeFormatter<'_, 'c> {
        TreeFormatter {
            catalog,
            tree: &self.tree,
            frame: &self.frame,
            title: (&self.title.0, &self.title.1),
            sample: self.values == SampleValues::Minimal,
            topics: None,
            is_brief: false,
        }
    }
}

/// Checks for an empty records field. Versions older than record batches have them.
#[derive(Debug, Default)]
struct EmptyRecords(bool);

impl Visitor<'_> for EmptyRecords {
    fn value(&mut self, _: Member<'_>, value: Value<'_>, _: Span) {
        self.0 |= matches!(value, Value::Records(Some([])));
    }

    fn part(&mut self, _: Part<'_>, _: Span) {}
}

fn intro(version: i16, is_flexible: bool, has_empty_records: bool, values: SampleValues) -> String {
    let contents = match (values, has_empty_records) {
        (SampleValues::Typical, _) => "The messages below have typical, made-up values.",
        (SampleValues::Minimal, false) => {
            "The messages below are minimal: numbers are 0, strings and bytes have length 0, and arrays have a single \
             element to show its layout. Where records belong, there is a batch header (61 bytes) without records."
        }
        (SampleValues::Minimal, true) => {
            "The messages below are minimal: numbers are 0, strings and bytes have length 0, and arrays have a single \
             element to show its layout. Records have length 0 too, because this version predates record batches."
        }
    };
    let lengths = if is_flexible {
        "uses the flexible encoding: a length is stored as an unsigned varint of the length plus 1, and each struct \
         ends with its tagged fields"
    } else {
        "doesn't use the flexible encoding: a length is stored as an int16 for strings and as an int32 for bytes and \
         arrays, and there are no tagged fields"
    };
    format!("{contents} Version {version} {lengths}. All sizes count the 4 bytes of the frame's size field.")
}

/// Options for printing pages.
#[derive(Debug, Clone, Copy)]
pub struct PageOptions {
    /// Only print this message.
    pub side: Option<Side>,
    /// Colors.
    pub colors: Colors,
    /// Width of the text. The tree and the schema may be wider.
    pub width: usize,
    /// Options for the tree.
    pub tree: TreeOptions,
}

/// Writes a page.
pub fn write_page<'c>(out: &mut String, catalog: &'c Catalog, page: &ReferencePage<'c>, options: PageOptions) {
    write_header(out, (&page.title, page.about.as_deref(), &page.intro), &page.facts, options);
    for side in [Side::Request, Side::Response] {
        if let Some(example) = page.message(side).filter(|_| options.side.is_none_or(|only| only == side)) {
            write_example(out, catalog, example, options);
        }
    }
}

/// Writes title, introduction, facts and legend.
fn write_header(
    out: &mut String,
    (title, about, intro): (&str, Option<&str>, &str),
    facts: &[(&'static str, String)],
    options: PageOptions,
) {
    // Longer lines of text are hard to read.
    let (colors, width) = (options.colors, options.width.min(100));
    let mut lines = vec![colors.heading(title)];
    lines.extend(about.iter().flat_map(|about| wrap(about, width, 0)));
    lines.push(String::new());
    lines.extend(wrap(intro, width, 0));
    lines.push(String::new());
    let mut table = Table::new(&[Align::Left, Align::Left]);
    for (name, value) in facts {
        table.row([(*name).to_owned(), value.clone()]);
    }
    lines.extend(table.lines(width));
    lines.push(String::new());
    lines.extend(legend(width, colors));
    for line in lines {
        out.push_str(&line);
        out.push('\n');
    }
}

fn write_example<'c>(out: &mut String, catalog: &'c Catalog, example: &MessageExample<'c>, options: PageOptions) {
    let colors = options.colors;
    let rule = if colors.enabled { String::new() } else { format!("{}\n", "=".repeat(example.headline.len())) };
    // Writing into a string cannot fail.
    let _ = write!(out, "\n\n{}\n{rule}\n", colors.heading(&example.headline));
    let _ = writeln!(out, "{}\n{}", colors.heading("Bytes"), colors.dim(ruler()));
    write_annotated_hex(out, &example.frame, &example.regions, colors);
    let _ = writeln!(out, "\n{}", colors.heading("Object tree"));
    example.write_tree(out, catalog, options.tree);
    let _ = writeln!(out, "\n{}", colors.heading("Schema"));
    write_annotated_schema(out, &example.schema, &example.history);
}
