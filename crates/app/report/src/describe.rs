//! `describe`: how records flow, and what each client did.
//!
//! `facts` holds the scene together with what the user has asked for. `tables` and `sections` put it into words, and
//! `page` arranges them as one [`Document`], from which all formats for people are written. JSON is nested and has no
//! limits, so `json` has its own outline, but takes the objects of brokers, topics, partitions and clients from `tables`.

mod facts;
mod focus;
mod json;
mod lag;
mod live;
mod marks;
mod mismatch;
mod nodes;
mod overview;
mod page;
mod ranking;
mod restarts;
mod sections;
mod selection;
mod sums;
mod tables;
mod values;
mod web;

use std::io::{self, Write};

use clap::ValueEnum;
pub use kafkascope_document::Scope;
use kafkascope_document::{Document, Table};
use kafkascope_findings::Thresholds;
use kafkascope_formats::document::markdown;
use kafkascope_formats::format::FormatOptions;
use kafkascope_models::analysis::Analysis;
use kafkascope_models::observation::Needs;
use kafkascope_pages::html;
use kafkascope_pipeline::{self as pipeline, Input, Summary};

pub(crate) use self::facts::Facts;
use self::facts::{Detail, examine};
pub(crate) use self::json::outline as json;
pub use self::live::watch;
pub(crate) use self::nodes::cluster_ids;
pub(crate) use self::page::{table_lines, text};
pub(crate) use self::sections::sections_about;
pub(crate) use self::web::flows_html;

type Ordered<K, V> = indexmap::IndexMap<K, V, foldhash::fast::RandomState>;
type OrderedSet<T> = indexmap::IndexSet<T, foldhash::fast::RandomState>;

/// Output formats of `describe`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum DescribeFormat {
    /// Tables of the flows, and a paragraph per subject
    Text,
    /// One object with all clients, partitions and events
    Json,
    /// For issues and tickets
    Markdown,
    /// A web page
    Html,
}

/// What to describe, and how.
#[derive(Debug)]
pub struct DescribeOptions {
    pub scope: Scope,
    pub format: DescribeFormat,
    /// Show all rows, and also what is routine.
    pub all: bool,
    /// The thresholds of the rules whose findings are marked.
    pub thresholds: Thresholds,
    pub subject: html::Subject,
    /// The captures as they are typed in a command, if it can be repeated like that.
    pub files: Option<String>,
}

/// Reads messages and describes them.
pub fn write<'p>(
    input: Input<'_, 'p>,
    describe: &DescribeOptions,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    let mut analysis = Analysis::of_input(&input, options.decoding, Needs::FINDINGS);
    let mut summary = pipeline::run_relayed(input, &mut analysis)?;
    summary.limits.extend(analysis.limits());
    let detail = if describe.all {
        Detail::WithRoutine
    } else if describe.format == DescribeFormat::Html {
        Detail::Complete
    } else {
        Detail::Screen
    };
    examine(&analysis, &describe.scope, &describe.thresholds, &summary, detail, |facts, results| {
        let document = |files| page::with_verdict(facts, results, files);
        let text = match describe.format {
            DescribeFormat::Json => return json(facts).write(out),
            DescribeFormat::Text => page::to_text(&document(describe.files.as_deref()), options),
            DescribeFormat::Markdown => markdown::write(&document(None)),
            DescribeFormat::Html => web::page(facts, &document(None), &describe.subject)?,
        };
        out.write_all(text.as_bytes())
    })?;
    Ok(summary)
}

/// The description with more rows than fit a screen. The analysis must have [`Needs::FINDINGS`].
pub fn document(analysis: &Analysis<'_>, scope: &Scope, thresholds: &Thresholds, summary: &Summary) -> Document {
    examine(analysis, scope, thresholds, summary, Detail::Complete, |facts, results| {
        page::with_verdict(facts, results, None)
    })
}

/// The table of topics that the [`document`] of the whole capture has.
pub fn flows(analysis: &Analysis<'_>, thresholds: &Thresholds, summary: &Summary) -> Table {
    examine(analysis, &Scope::default(), thresholds, summary, Detail::Complete, |facts, _| tables::topics::table(facts))
}
