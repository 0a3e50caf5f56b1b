//! Reference pages for `kafkascope layout`: the smallest valid or a typical request and response of an API, with hex
//! dump, tree and schema, and the guides to what all messages have in common.

mod batch;
mod codes;
pub mod guide;

pub use batch::BatchPage;
use kafkascope_base::table::{Align, Table, columns, wrap};
use kafkascope_formats::colors::Colors;
use kafkascope_formats::hex_dump::{legend, ruler, write_annotated_hex, write_numbered_hex};
use kafkascope_protocol::dissect::{
    DecodeOptions, MessageLayout, Node, NodeKind, Scope, Tree, Value, dissect, dissect_records,
};
use kafkascope_protocol::encode;
use kafkascope_protocol::protocol::{Api, ApiKey, Catalog, Plan, Schema, SchemaKind, Side, VersionNote, VersionRange};
use kafkascope_render::regions::{RegionRun, region_runs};
use kafkascope_render::schema_text::write_annotated_schema;
use kafkascope_render::tree_formatter::TreeFormatter;
use kafkascope_render::tree_text::{TreeOptions, write_tree};

pub(super) use self::codes::FieldCodes;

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
    /// A second sample with all tagged fields, which this one leaves out. Only if the version has any.
    pub tagged: Option<Box<Self>>,
    /// What each version of the message changed.
    pub(super) history: Vec<VersionNote>,
    /// The values that have names.
    pub(super) codes: Vec<FieldCodes>,
    /// Name and type of the tree's root.
    title: (String, String),
    header_version: i16,
    has_records: bool,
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
            let versions = example.as_ref().map(|example| versions_fact(catalog, &example.name, version));
            facts.push((name, versions.unwrap_or_else(|| "not known".to_owned())));
        }
        for (name, example) in [("Request size", &request), ("Response size", &response)] {
            facts.extend(example.as_ref().map(|example| (name, format!("{} bytes", example.frame.len()))));
        }
        let has_empty_records = known().any(|(_, example)| example.has_empty_records());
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
pub fn versions(catalog: &Catalog, api: &Api) -> VersionRange {
    of_both(catalog, api, Catalog::versions)
}

/// The newest version that the current release has, or else the newest of all.
pub fn default_version(catalog: &Catalog, api: &Api) -> i16 {
    let (known, newest) = (versions(catalog, api), of_both(catalog, api, Catalog::current_versions).last);
    if known.contains(newest) { newest } else { known.last }
}

fn of_both(catalog: &Catalog, api: &Api, versions: fn(&Catalog, &str) -> VersionRange) -> VersionRange {
    let names = [Side::Request, Side::Response].map(|side| catalog.api_schema_name(api.key, side));
    names.iter().flatten().fold(VersionRange::ALL, |both, name| both.intersect(versions(catalog, name)))
}

/// The versions of a message in the current release. The page of a removed version names all, as its schema does.
fn versions_fact(catalog: &Catalog, message: &str, version: i16) -> String {
    let (current, all) = (catalog.current_versions(message), catalog.versions(message));
    if current.contains(version) { current.to_string() } else { format!("{all}, of which Kafka now has {current}") }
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
        let frame = match values {
            SampleValues::Minimal => encode::minimal_frame(catalog, api.key, side, version)?,
            SampleValues::Typical => encode::example_frame(catalog, api.key, side, version)?,
        };
        let tagged = encode::tagged_example_frame(catalog, api.key, side, version).and_then(|frame| {
            let headline = format!("{} v{version} with its tagged fields, {} bytes", body.name, frame.len());
            Some(Box::new(Self { headline, ..Self::of_frame(catalog, body, side, frame, SampleValues::Typical)? }))
        });
        Some(Self { tagged, ..Self::of_frame(catalog, body, side, frame, values)? })
    }

    /// Decodes a request or response.
    fn of_frame(
        catalog: &'c Catalog,
        body: &'c Plan,
        side: Side,
        frame: Vec<u8>,
        values: SampleValues,
    ) -> Option<Self> {
        let (name, version, header_version) = (&body.name, body.version, catalog.header_for(body, side)?.version);
        let mut tree = Tree::with_options(DecodeOptions::new(catalog));
        dissect(&MessageLayout::new(catalog, body, side), &frame, &mut tree);
        let headline =
            format!("{name} v{version}, {} header v{header_version}, {} bytes on the wire", side.as_str(), frame.len());
        let title = (name.to_string(), format!("message v{version}"));
        Some(Self { header_version, ..Self::of_tree(catalog, body, (headline, title), frame, tree, values)? })
    }

    /// Decodes record batches or a message set.
    fn of_records(catalog: &'c Catalog, what: &str, bytes: Vec<u8>, values: SampleValues) -> Option<Self> {
        let mut tree = Tree::with_options(DecodeOptions::new(catalog));
        dissect_records(&bytes, &mut tree);
        let names = (format!("{what}, {} bytes", bytes.len()), ("Records".to_owned(), "records".to_owned()));
        Self::of_tree(catalog, catalog.plan("RecordBatch", BatchPage::VERSION)?, names, bytes, tree, values)
    }

    fn of_tree(
        catalog: &'c Catalog,
        plan: &Plan,
        (headline, title): (String, (String, String)),
        frame: Vec<u8>,
        tree: Tree<'c>,
        values: SampleValues,
    ) -> Option<Self> {
        let name = plan.name.to_string();
        let current = catalog.current_versions(&name);
        let versions = if current.contains(plan.version) { current } else { catalog.versions(&name) };
        let schema = catalog.schema_for(&name, plan.version)?.within(versions);
        Some(Self {
            regions: region_runs(&tree),
            history: catalog.history(&name),
            codes: FieldCodes::of(catalog, plan),
            schema: catalog.glossary().explain(schema),
            tagged: None,
            header_version: 0,
            has_records: plan.has_records(),
            headline,
            title,
            values,
            name,
            frame,
            tree,
        })
    }

    /// Versions older than record batches have an empty records field.
    fn has_empty_records(&self) -> bool {
        let is_empty = |node: &Node<'_>| match node.kind {
            NodeKind::Scope(Scope::Records(_, length)) => length == 0,
            _ => matches!(self.tree.value(&self.frame, node), Some(Value::Records(Some([])))),
        };
        self.tree.nodes().iter().any(is_empty)
    }

    /// Introduces a sample with tagged fields, and names them.
    pub(super) fn tagged_intro(&self) -> String {
        let fields = self.tree.nodes().iter().filter_map(|node| node.kind.member()?.field());
        let tags: Vec<String> =
            fields.filter_map(|field| Some(format!("{} (tag {})", field.name, field.tag?))).collect();
        format!(
            "Tagged fields are optional, so the message above has none. This one has made-up values and all tagged \
             fields of the version, even if they never occur together: {}.",
            tags.join(", ")
        )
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

impl PageOptions {
    /// Longer lines of text are hard to read.
    fn prose_width(self) -> usize {
        self.width.min(100)
    }
}

/// Writes a page.
pub fn write_page<'c>(out: &mut String, catalog: &'c Catalog, page: &ReferencePage<'c>, options: PageOptions) {
    let (colors, width) = (options.colors, options.prose_width());
    push_lines(out, [colors.heading(&page.title)]);
    push_lines(out, page.about.iter().flat_map(|about| wrap(about, width, 0)));
    let facts: Vec<_> = page.facts.iter().map(|(name, value)| vec![(*name).to_owned(), value.clone()]).collect();
    for lines in [wrap(&page.intro, width, 0), table_lines(&facts, width), legend(width, colors)] {
        out.push('\n');
        push_lines(out, lines);
    }
    for side in [Side::Request, Side::Response] {
        let Some(example) = page.message(side).filter(|_| options.side.is_none_or(|only| only == side)) else {
            continue;
        };
        write_title(out, &example.headline, colors);
        out.push('\n');
        write_dissection(out, catalog, example, options);
        if let Some(tagged) = &example.tagged {
            push_lines(out, [String::new(), colors.heading(&tagged.headline)]);
            push_lines(out, wrap(&tagged.tagged_intro(), width, 0));
            out.push('\n');
            write_dissection(out, catalog, tagged, options);
        }
        if !example.codes.is_empty() {
            let rows: Vec<_> =
                example.codes.iter().map(|codes| vec![codes.field.clone(), codes.text.clone()]).collect();
            push_lines(out, [String::new(), colors.heading("Named values")]);
            push_lines(out, table_lines(&rows, width));
        }
        push_lines(out, [String::new(), colors.heading("Schema")]);
        write_annotated_schema(out, &example.schema, &example.history);
    }
}

/// Starts a part of a page. Without colors, its title is underlined.
fn write_title(out: &mut String, title: &str, colors: Colors) {
    push_lines(out, [String::new(), String::new(), colors.heading(title)]);
    push_lines(out, (!colors.enabled).then(|| "=".repeat(title.len())));
}

/// Writes the bytes and the tree.
fn write_dissection<'c>(out: &mut String, catalog: &'c Catalog, example: &MessageExample<'c>, options: PageOptions) {
    let colors = options.colors;
    push_lines(out, [colors.heading("Bytes"), colors.dim(ruler())]);
    // The made-up structs of guides are neither requests nor responses, so their bytes have no region.
    if example.schema.kind == SchemaKind::Layout && example.name != guide::RECORD_BATCH.name {
        write_numbered_hex(out, &example.frame);
    } else {
        write_annotated_hex(out, &example.frame, &example.regions, colors);
    }
    push_lines(out, [String::new(), colors.heading("Object tree")]);
    example.write_tree(out, catalog, options.tree);
}

/// Aligns rows in columns, and wraps the last one.
fn table_lines(rows: &[Vec<String>], width: usize) -> Vec<String> {
    /// Columns for the last cell, even if the others leave fewer.
    const MIN_WIDTH: usize = 20;
    let rows: Vec<_> = rows.iter().filter_map(|row| row.split_last()).collect();
    let mut table = Table::new(&vec![Align::Left; rows.first().map_or(0, |(_, cells)| cells.len())]);
    for (_, cells) in &rows {
        table.row(cells.iter().cloned());
    }
    let starts = table.lines(usize::MAX);
    let indent = starts.iter().map(|start| columns(start)).max().unwrap_or_default() + 2;
    let mut lines = Vec::new();
    for (start, (last, _)) in starts.iter().zip(&rows) {
        let mut wrapped = wrap(last, width.max(indent + MIN_WIDTH), indent).into_iter();
        lines.push(format!("{start:indent$}{}", wrapped.next().unwrap_or_default().trim_start()));
        lines.extend(wrapped);
    }
    lines
}

fn push_lines(out: &mut String, lines: impl IntoIterator<Item = String>) {
    for line in lines {
        out.push_str(&line);
        out.push('\n');
    }
}
