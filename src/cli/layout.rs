//! `kafkascope layout`: shows the byte layout of a message type.

use anyhow::bail;
use kafkascope_base::suggest::did_you_mean;
use kafkascope_protocol::protocol::{Api, Catalog, Side, VersionRange};

use super::args::{Common, LayoutArgs, LayoutFormat, SideArg};
use super::common::{self, End};
use crate::report::hex_dump::write_hex;
use crate::report::reference_page::{
    BatchPage, PageOptions, ReferencePage, SampleValues, write_batch_page, write_page,
};

pub(super) fn run(layout: &LayoutArgs, common: &Common) -> anyhow::Result<End> {
    let catalog = common::catalog(common)?;
    if ["RecordBatch", "Record"].iter().any(|name| name.eq_ignore_ascii_case(&layout.api)) {
        return batch(catalog, layout, common);
    }
    let (api, named_side) = find(catalog, &layout.api)?;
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

/// Prints the page of a record batch and its records.
fn batch(catalog: &Catalog, layout: &LayoutArgs, common: &Common) -> anyhow::Result<End> {
    if side(layout).is_some() {
        bail!("{} is part of Produce requests and Fetch responses; it has no request or response itself", layout.api);
    }
    if layout.version.is_some_and(|version| version != 2) {
        bail!("record batches have only version 2; for older formats: kafkascope schema show MessageSet");
    }
    let Some(page) = BatchPage::new(catalog, values(layout)) else { bail!("no schema for record batches") };
    let mut text = String::new();
    match layout.format {
        LayoutFormat::Text => write_batch_page(&mut text, catalog, &page, options(None, common)),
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
    // With `--schemas`, an API can have only a request or only a response.
    let names = [Side::Request, Side::Response].map(|side| catalog.api_schema_name(api.key, side));
    let of_both = |versions: fn(&Catalog, &str) -> VersionRange| {
        names.iter().flatten().fold(VersionRange::ALL, |both, name| both.intersect(versions(catalog, name)))
    };
    let known = of_both(Catalog::versions);
    let newest = of_both(Catalog::current_versions).last;
    match wanted {
        None => Ok(if known.contains(newest) { newest } else { known.last }),
        Some(version) if known.contains(version) => Ok(version),
        Some(version) => bail!("{} has no version {version}; known versions: {known}", api.name),
    }
}
