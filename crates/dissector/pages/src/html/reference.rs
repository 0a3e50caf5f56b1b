//! The pages of `layout`: one for each version of an API, and the index of these and the guides.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use askama::Template;
use kafkascope_protocol::protocol::{Api, Catalog, Code, Enumerations, Side, VersionNote};
use kafkascope_render::schema_text::write_annotated_schema;

use super::changes::{Difference, differences, field_names};
use super::dissection::{self, Focus};
use super::guide::guide_page;
use super::page;
use crate::reference_page::guide::{CATALOG, GUIDES, Guide, RECORD_BATCH, Section};
use crate::reference_page::{
    FieldCodes, MessageExample, RECORD_FACT, ReferencePage, SampleValues, default_version, versions,
};

#[derive(Template)]
#[template(path = "reference.html", whitespace = "minimize")]
struct Reference<'a> {
    title: &'a str,
    version: i16,
    about: Option<&'a str>,
    intro: &'a str,
    facts: &'a [(&'static str, String)],
    examples: Vec<Example<'a>>,
    previous: Option<i16>,
    history: Vec<HistoryEntry>,
    /// The other pages are beside this one.
    is_in_folder: bool,
}

impl Reference<'_> {
    fn has_removed_versions(&self) -> bool {
        self.history.iter().any(|entry| entry.is_removed)
    }
}

/// The request or the response.
struct Example<'a> {
    anchor: &'static str,
    name: &'a str,
    headline: &'a str,
    dissection: String,
    tagged: Option<TaggedExample<'a>>,
    codes: &'a [FieldCodes],
    schema: String,
    /// What this version changed, in words and as lines.
    change: String,
    differences: Vec<Difference>,
}

/// The same message with its tagged fields.
struct TaggedExample<'a> {
    headline: &'a str,
    intro: String,
    dissection: String,
}

struct HistoryEntry {
    version: i16,
    file: String,
    /// The Kafka releases that have it.
    releases: String,
    /// Current brokers reject it.
    is_removed: bool,
    /// One text for each example.
    changes: Vec<String>,
}

#[derive(Template)]
#[template(path = "index.html", whitespace = "minimize")]
struct Index<'a> {
    apis: Vec<IndexEntry<'a>>,
    guides: Vec<GuideEntry>,
    errors: &'a [Code],
}

struct IndexEntry<'a> {
    key: i16,
    name: &'a str,
    file: String,
    versions: String,
    about: &'a str,
    /// Fields and KIPs for the search, each with a version that has it: `MinBytes:18 KIP-951:16`.
    terms: String,
}

struct GuideEntry {
    guide: &'static Guide,
    /// Terms and fields for the search, each with its address in the page: `zigzag#varints|ProducerId#ProducerId`.
    terms: String,
}

/// The page of a version, with both messages unless `side` is given.
pub fn api_page<'c>(
    catalog: &'c Catalog,
    (api, version): (&Api, i16),
    content: &ReferencePage<'c>,
    side: Option<Side>,
    is_in_folder: bool,
) -> io::Result<String> {
    let sides = [Side::Request, Side::Response].into_iter().filter(|one| side.is_none_or(|only| only == *one));
    let messages: Vec<_> = sides.filter_map(|side| Some((side, content.message(side)?))).collect();
    let known = versions(catalog, api);
    let previous = version.checked_sub(1).filter(|previous| known.contains(*previous));
    let mut examples = Vec::new();
    for (side, message) in &messages {
        let (anchor, plan) = (side.as_str(), |version| catalog.plan(&message.name, version));
        let plans = previous.and_then(plan).zip(plan(version));
        let differences = plans.map_or_default(|(old, new)| differences(old, new));
        let change = note(message, version).map_or_default(VersionNote::text_with_kips);
        examples.push(Example { change, differences, ..Example::new(catalog, anchor, message) });
    }
    let entry = |version| {
        let notes = messages.iter().map(|(_, message)| note(message, version));
        HistoryEntry {
            version,
            file: file_name(api, version),
            is_removed: notes.clone().flatten().any(|note| note.removed.is_some()),
            releases: notes.clone().flatten().next().map_or_default(releases),
            changes: notes.map(|note| note.map_or_default(VersionNote::text_with_kips)).collect(),
        }
    };
    let reference = Reference {
        title: &content.title,
        version,
        about: content.about.as_deref(),
        intro: &content.intro,
        facts: &content.facts,
        examples,
        previous,
        history: (known.first..=known.last).map(entry).collect(),
        is_in_folder,
    };
    page(&format!("{} v{version}", content.title), &reference)
}

/// Passes the file name and the text of every page to `save`. The index is the last.
pub fn all_pages(
    catalog: &Catalog,
    values: SampleValues,
    mut save: impl FnMut(&str, &str) -> io::Result<()>,
) -> io::Result<()> {
    let mut apis = Vec::new();
    for api in catalog.apis() {
        let (known, mut terms) = (versions(catalog, api), BTreeMap::new());
        for version in known.first..=known.last {
            let Some(content) = ReferencePage::new(catalog, api, version, values) else { continue };
            save(&file_name(api, version), &api_page(catalog, (api, version), &content, None, true)?)?;
            for message in [&content.request, &content.response].into_iter().flatten() {
                let names = catalog.plan(&message.name, version).map_or_default(field_names);
                terms.extend(names.into_iter().map(|name| (name.to_owned(), version)));
                for kip in note(message, version).into_iter().flat_map(|note| &note.kips) {
                    terms.entry(format!("KIP-{kip}")).or_insert(version);
                }
            }
        }
        let terms: Vec<String> = terms.iter().map(|(term, version)| format!("{term}:{version}")).collect();
        apis.extend((!known.is_empty()).then(|| IndexEntry {
            key: api.key.0,
            name: &api.name,
            file: file_name(api, default_version(catalog, api)),
            versions: known.to_string(),
            about: catalog.glossary().schema(&api.name).unwrap_or_default(),
            terms: terms.join(" "),
        }));
    }
    let mut guides = Vec::new();
    for guide in GUIDES {
        let Some(sections) = (guide.sections)(values) else { continue };
        save(&format!("{}.html", guide.name), &guide_page(guide, &sections, true)?)?;
        guides.push(GuideEntry { guide, terms: guide_terms(guide, &sections) });
    }
    let errors = catalog.enumerations().by_name("ErrorCode").map_or(&[][..], |errors| &errors.codes);
    save("index.html", &page("Kafka protocol reference", &Index { apis, guides, errors })?)
}

fn guide_terms(guide: &Guide, sections: &[Section]) -> String {
    let terms = sections.iter().flat_map(|section| section.terms().map(|term| format!("{term}#{}", section.anchor)));
    // The guides to the formats of records have the names of their schemas.
    let plan = CATALOG.plan(guide.name, CATALOG.versions(guide.name).last);
    let fields: BTreeSet<&str> = plan.map_or_default(field_names).into_iter().collect();
    terms.chain(fields.iter().map(|field| format!("{field}#{field}"))).collect::<Vec<_>>().join("|")
}

impl<'a> Example<'a> {
    fn new<'c>(catalog: &'c Catalog, anchor: &'static str, message: &'a MessageExample<'c>) -> Self {
        let mut schema = String::new();
        write_annotated_schema(&mut schema, &message.schema, &message.history);
        Self {
            anchor,
            name: &message.name,
            headline: &message.headline,
            dissection: dissection::render(&message.formatter(catalog), anchor, Focus::WHOLE),
            tagged: message.tagged.as_deref().map(|tagged| TaggedExample {
                headline: &tagged.headline,
                intro: tagged.tagged_intro(),
                dissection: dissection::render(&tagged.formatter(catalog), &format!("{anchor}-tagged"), Focus::WHOLE),
            }),
            codes: &message.codes,
            schema,
            change: String::new(),
            differences: Vec::new(),
        }
    }
}

fn note<'m>(message: &'m MessageExample<'_>, version: i16) -> Option<&'m VersionNote> {
    message.history.iter().find(|note| note.version == version)
}

fn releases(note: &VersionNote) -> String {
    let removed = note.removed.iter().map(|release| format!("removed in {release}"));
    note.since.iter().cloned().chain(removed).collect::<Vec<_>>().join(", ")
}

/// The user's schemas can have any names, which must not lead out of the folder.
fn file_name(api: &Api, version: i16) -> String {
    format!("{}-v{version}.html", api.name.replace(|letter: char| !letter.is_ascii_alphanumeric(), "_"))
}
