//! `kafkascope layout`: the byte layout of a message type, a guide to what all messages have in common, or test vectors.

use std::fs;
use std::io::{self, Write};

use anyhow::{Context as _, bail};
use kafkascope_base::suggest::did_you_mean;
use kafkascope_formats::hex_dump::write_hex;
use kafkascope_pages::html::guide::guide_page;
use kafkascope_pages::html::reference;
use kafkascope_pages::reference_page::guide::{GUIDES, Guide, RECORD_BATCH, Section, write_guide};
use kafkascope_pages::reference_page::{
    BatchPage, MessageExample, PageOptions, ReferencePage, SampleValues, default_version, versions, write_page,
};
use kafkascope_pages::test_vectors::{TestVectors, UnencodableVector};
use kafkascope_protocol::protocol::{Api, Catalog, Side};

use super::args::{LayoutArgs, SideArg};
use super::context::Context;
use super::exit::End;
use super::formats::LayoutFormat;
use super::interruption;
use super::output::Target;

pub(super) fn run(layout: &LayoutArgs, context: &Context) -> anyhow::Result<End> {
    let catalog = context.input.catalog;
    if layout.fills_folder() {
        return web_pages(catalog, layout, context);
    }
    let Some(word) = &layout.api else { return vectors(&catalog.apis(), side(layout), layout, context) };
    let (api, named_side) = match find(catalog, word) {
        Ok(found) => found,
        Err(error) => return guide(Guide::find(word).ok_or(error)?, word, layout, context),
    };
    let side = side(layout).or(named_side);
    let version = version(catalog, api, layout.version)?;
    let Some(page) = ReferencePage::new(catalog, api, version, values(layout)) else {
        bail!("no schema for {} v{version}", api.name);
    };
    if let Some(side) = side.filter(|side| page.message(*side).is_none()) {
        bail!("no schema for the {} of {}", side.as_str(), api.name);
    }
    let mut text = String::new();
    match layout.format {
        LayoutFormat::Text => write_page(&mut text, catalog, &page, options(side, context)),
        LayoutFormat::Html => text = reference::api_page(catalog, (api, version), &page, side, false)?,
        LayoutFormat::Hex => text = hex(sides(side).into_iter().filter_map(|side| page.message(side))),
        LayoutFormat::Ndjson => return vectors(&[api], side, layout, context),
    }
    context.output.print(&text)
}

/// Writes test vectors: of all versions with `--all`, otherwise of one.
fn vectors(apis: &[&Api], side: Option<Side>, layout: &LayoutArgs, context: &Context) -> anyhow::Result<End> {
    let catalog = context.input.catalog;
    interruption::handle_signals(None)?;
    let mut output = context.output.open()?;
    for api in apis {
        let known = versions(catalog, api);
        let chosen = version(catalog, api, layout.version)?;
        let wanted = if layout.all { known.first..=known.last } else { chosen..=chosen };
        for version in wanted {
            // An API of the user may have only one direction.
            for side in sides(side).into_iter().filter(|side| catalog.api_plan(api.key, *side, version).is_some()) {
                let vectors = TestVectors { catalog, api, version, side };
                match if layout.example { vectors.example() } else { vectors.all() } {
                    Ok(lines) => output.write_all(&lines)?,
                    Err(UnencodableVector { instance }) => {
                        bail!("cannot encode the {instance} {} of {} v{version}", side.as_str(), api.name);
                    }
                }
            }
        }
    }
    output.publish()?;
    Ok(End::Done)
}

/// Writes the web pages of all versions into a folder.
fn web_pages(catalog: &Catalog, layout: &LayoutArgs, context: &Context) -> anyhow::Result<End> {
    let (Target::Folder(folder), LayoutFormat::Html) = (context.output.target(), layout.format) else {
        bail!(
            "--all writes test vectors with --format ndjson, or web pages into a folder: kafkascope layout --all \
             --format html -o FOLDER"
        );
    };
    if layout.api.is_some() || side(layout).is_some() {
        bail!("--all writes the web pages of all APIs and both directions; to select one, leave out --all");
    }
    fs::create_dir_all(folder).with_context(|| format!("cannot create the folder {}", folder.display()))?;
    interruption::handle_signals(None)?;
    reference::all_pages(catalog, values(layout), |name, page| {
        context.output.write_page(&folder.join(name), page).map_err(io::Error::other)
    })?;
    Ok(End::Done)
}

/// Prints a guide.
fn guide(guide: &Guide, word: &str, layout: &LayoutArgs, context: &Context) -> anyhow::Result<End> {
    if side(layout).is_some() {
        bail!("{word} isn't an API; it has no request or response itself");
    }
    let is_batch = guide.name == RECORD_BATCH.name;
    match layout.version {
        Some(BatchPage::VERSION) if is_batch => {}
        Some(_) if is_batch => {
            bail!("record batches have only version 2; for older formats: kafkascope layout MessageSet")
        }
        Some(_) => bail!("{word} isn't an API; its page covers all versions, so --version doesn't apply"),
        None => {}
    }
    let sections = (guide.sections)(values(layout)).with_context(|| format!("cannot encode the examples of {word}"))?;
    let mut text = String::new();
    match layout.format {
        LayoutFormat::Text => write_guide(&mut text, guide, &sections, options(None, context)),
        LayoutFormat::Html => text = guide_page(guide, &sections, false)?,
        // Scripts use the output for RecordBatch as one batch.
        LayoutFormat::Hex if is_batch => text = hex(sections.iter().flat_map(Section::examples).take(1)),
        LayoutFormat::Hex => text = hex(sections.iter().flat_map(Section::examples)),
        LayoutFormat::Ndjson => bail!("{word} isn't an API, so it has no test vectors"),
    }
    context.output.print(&text)
}

/// The bytes of examples, with empty lines between them.
fn hex<'e, 'c: 'e>(examples: impl Iterator<Item = &'e MessageExample<'c>>) -> String {
    let mut text = String::new();
    for example in examples {
        if !text.is_empty() {
            text.push('\n');
        }
        write_hex(&mut text, &example.frame);
    }
    text
}

fn values(layout: &LayoutArgs) -> SampleValues {
    if layout.example { SampleValues::Typical } else { SampleValues::Minimal }
}

/// The direction to show; none for both.
fn side(layout: &LayoutArgs) -> Option<Side> {
    match layout.side {
        Some(SideArg::Request) => Some(Side::Request),
        Some(SideArg::Response) => Some(Side::Response),
        None if layout.request => Some(Side::Request),
        None => layout.response.then_some(Side::Response),
    }
}

fn sides(chosen: Option<Side>) -> Vec<Side> {
    chosen.map_or_else(|| vec![Side::Request, Side::Response], |side| vec![side])
}

fn options(side: Option<Side>, context: &Context) -> PageOptions {
    let tree = context.output.style.tree_options();
    PageOptions { side, colors: context.output.style.colors(), width: context.output.style.text_width(), tree }
}

/// Finds an API by its name or key, or by the name of its request or response, which also selects the direction.
fn find<'c>(catalog: &'c Catalog, word: &str) -> anyhow::Result<(&'c Api, Option<Side>)> {
    if let Some(api) = catalog.api_by_name(word) {
        return Ok((api, None));
    }
    for api in catalog.apis() {
        for side in [Side::Request, Side::Response] {
            if catalog.api_schema_name(api.key, side).is_some_and(|name| name.eq_ignore_ascii_case(word)) {
                return Ok((api, Some(side)));
            }
        }
    }
    if let Some(schema) = catalog.schema(word) {
        bail!("{} isn't an API; to see its schema: kafkascope schema show {}", schema.name, schema.name);
    }
    let names = catalog.apis().into_iter().map(|api| api.name.as_str());
    let hint = did_you_mean(word, names.chain(GUIDES.map(|guide| guide.name)));
    bail!("unknown API {word:?}{hint} (to list all: kafkascope schema list)")
}

/// Checks the version, or returns the newest one.
fn version(catalog: &Catalog, api: &Api, wanted: Option<i16>) -> anyhow::Result<i16> {
    let known = versions(catalog, api);
    match wanted {
        None => Ok(default_version(catalog, api)),
        Some(version) if known.contains(version) => Ok(version),
        Some(version) => bail!("{} has no version {version}; known versions: {known}", api.name),
    }
}
