//! `kafkascope layout`: shows the byte layout of a message type.

use std::fs;
use std::io::Write;

use anyhow::{Context, bail};
use kafkascope_base::suggest::did_you_mean;
use kafkascope_protocol::protocol::{Api, Catalog, Side};

use super::args::{Common, LayoutArgs, LayoutFormat, SideArg};
use super::common::{self, End};
use crate::os::files::Output;
use crate::report::hex_dump::write_hex;
use crate::report::html::reference;
use crate::report::reference_page::{
    BatchPage, PageOptions, ReferencePage, SampleValues, default_version, versions, write_batch_page, write_page,
};

pub(super) fn run(layout: &LayoutArgs, common: &Common) -> anyhow::Result<End> {
    let catalog = common::catalog(common)?;
    let Some(word) = &layout.api else { return all(catalog, layout, common) };
    if ["RecordBatch", "Record"].iter().any(|name| name.eq_ignore_ascii_case(word)) {
        return batch(catalog, word, layout, common);
    }
    let (api, named_side) = find(catalog, word)?;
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
        LayoutFormat::Text => write_page(&mut text, catalog, &page, options(side, common)),
        LayoutFormat::Html => text = reference::api_page(catalog, (api, version), &page, side, false)?,
        LayoutFormat::Hex => {
            let sides = side.map_or_else(|| vec![Side::Request, Side::Response], |side| vec![side]);
            for half in sides.into_iter().filter_map(|side| page.message(side)) {
                if !text.is_empty() {
                    text.push('\n');
                }
                write_hex(&mut text, &half.frame);
            }
        }
    }
    common::print(&text, common)
}

/// Writes the web pages of all versions into a folder.
fn all(catalog: &Catalog, layout: &LayoutArgs, common: &Common) -> anyhow::Result<End> {
    let Some(folder) = common::file(common).filter(|_| layout.format == LayoutFormat::Html) else {
        bail!("--all writes web pages into a folder: kafkascope layout --all --format html -o FOLDER");
    };
    fs::create_dir_all(folder).with_context(|| format!("cannot create the folder {}", folder.display()))?;
    common::handle_signals(None)?;
    reference::all_pages(catalog, values(layout), |name, page| {
        let mut output = Output::create(&folder.join(name), true)?;
        output.write_all(page.as_bytes())?;
        output.publish()
    })?;
    Ok(End::Done)
}

/// Prints the page of a record batch and its records.
fn batch(catalog: &Catalog, word: &str, layout: &LayoutArgs, common: &Common) -> anyhow::Result<End> {
    if side(layout).is_some() {
        bail!("{word} is part of Produce requests and Fetch responses; it has no request or response itself");
    }
    if layout.version.is_some_and(|version| version != BatchPage::VERSION) {
        bail!("record batches have only version 2; for older formats: kafkascope schema show MessageSet");
    }
    let Some(page) = BatchPage::new(catalog, values(layout)) else { bail!("no schema for record batches") };
    let mut text = String::new();
    match layout.format {
        LayoutFormat::Text => write_batch_page(&mut text, catalog, &page, options(None, common)),
        LayoutFormat::Html => text = reference::batch_page(catalog, &page, false)?,
        LayoutFormat::Hex => write_hex(&mut text, &page.batch.frame),
    }
    common::print(&text, common)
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

fn options(side: Option<Side>, common: &Common) -> PageOptions {
    let tree = common::tree_options(common);
    PageOptions { side, colors: common::colors(common), width: common::text_width(common), tree }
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
    let hint = did_you_mean(word, catalog.apis().iter().map(|api| api.name.as_str()));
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
