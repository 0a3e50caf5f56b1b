//! A description as a web page, which adds a diagram and plots to the document.

mod bundles;
mod diagram;
mod plot;

use std::io;

use askama::Template;
use kafkascope_document::{Document, Purpose, Section};
use kafkascope_pages::html::{self, render};

use self::diagram::Diagram;
use self::plot::Plot;
use super::facts::{COUNTED, Facts};
use super::ranking::{self, RankedTopic};
use super::tables;
use crate::wording::cut_off;

/// The plots that are shown at once, and after a click.
const MAX_OPEN: usize = 8;
const MAX_PLOTS: usize = 96;

#[derive(Template)]
#[template(path = "description.html")]
struct Body<'a> {
    title: &'a str,
    selection: Option<&'a str>,
    heading: Vec<&'a String>,
    findings: Vec<&'a String>,
    remarks: Vec<&'a String>,
    /// The HTML of [`FlowsPart`].
    flows: Option<String>,
    sections: Vec<&'a Section>,
}

#[derive(Template)]
#[template(path = "flows.html", whitespace = "minimize")]
struct FlowsPart {
    /// What the diagram and the plots count, if they need to say so.
    mark: Option<String>,
    /// The HTML of the diagram.
    diagram: Option<String>,
    /// The title and the HTML of each table.
    tables: Vec<(&'static str, String)>,
    plots: Vec<Plot>,
    more_plots: Vec<Plot>,
    /// There are more plots than the page has.
    is_cut: bool,
}

pub(super) fn page(facts: &Facts<'_>, document: &Document, subject: &html::Subject) -> io::Result<String> {
    let title = &format!("What happened in {}", subject.name);
    let body = Body {
        title,
        selection: subject.selection.as_deref(),
        heading: document.sentences(Purpose::Heading).collect(),
        findings: document.sentences(Purpose::Finding).collect(),
        remarks: document.sentences(Purpose::Remark).chain(document.sentences(Purpose::Closing)).collect(),
        flows: flows_html(facts)?,
        sections: document.sections().collect(),
    };
    html::page(title, &body)
}

/// The diagram, plots and tables, which the pages of `check` and `diff` have, too. `None` if no table has rows.
pub(crate) fn flows_html(facts: &Facts<'_>) -> io::Result<Option<String>> {
    let mut tables = Vec::new();
    for table in tables::all(facts) {
        tables.push((table.title, html::table::write(&table)?));
    }
    if tables.is_empty() {
        return Ok(None);
    }
    let topics = ranking::topics(facts);
    let diagram = if topics.is_empty() { None } else { Some(render(&Diagram::new(facts, &topics))?) };
    let mut all_plots = topics.iter().flat_map(|topic| plots_of(facts, *topic));
    let mut plots: Vec<Plot> = all_plots.by_ref().take(MAX_PLOTS).collect();
    plots.sort_by_key(|plot| !plot.is_marked);
    let more_plots = cut_off(&mut plots, MAX_OPEN);
    let mark = facts.filtering().mark(COUNTED);
    render(&FlowsPart { mark, diagram, tables, plots, more_plots, is_cut: all_plots.next().is_some() }).map(Some)
}

/// A plot for each reader of a topic, or else one of its writes.
fn plots_of<'a>(facts: &'a Facts<'a>, RankedTopic { flow, .. }: RankedTopic<'a>) -> impl Iterator<Item = Plot> {
    let of_writes = if flow.readers.is_empty() { Plot::of_writes(facts, flow) } else { None };
    flow.readers.iter().filter_map(|reader| Plot::of_reader(facts, flow, reader)).chain(of_writes)
}
