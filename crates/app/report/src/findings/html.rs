//! Findings as a web page, with their evidence, a timeline and the tables of `stats`.
//!
//! All of it comes from one analysis, except for the bytes of the cited messages. For these, the capture is read again up
//! to the last one. For cited packets, it is indexed.

mod packets;
mod timeline;

use std::collections::BTreeMap;
use std::io;

use askama::Template;
use kafkascope_base::time::Time;
use kafkascope_base::units::counted;
use kafkascope_document::{self as document, Table};
use kafkascope_findings::Finding;
use kafkascope_formats::format::FormatOptions;
use kafkascope_formats::time_format::interval_label;
use kafkascope_formats::tree_text::with_formatter;
use kafkascope_index::Replay;
use kafkascope_models::analysis::Analysis;
use kafkascope_models::observation::EventType;
use kafkascope_pages::html::messages::Section;
use kafkascope_pages::html::{Contents, Focus, MAX_DISSECTIONS, page, render, table};
use kafkascope_pipeline::{self as pipeline, Part, Renderer, Report, Rows};
use kafkascope_protocol::dissect::FaultSummary;
use kafkascope_query::summary::Summarizer;
use kafkascope_traffic::conversation::Message;

use self::packets::CitedPacket;
use super::html::timeline::{Period, Timeline};
use super::{CheckOptions, documents};
use crate::describe;
use crate::events::{self, EventRow};
use crate::stats::{ConnectionKey, ConnectionTable, Digest, span};
use crate::verdict::Results;

/// Further findings are left out, so that the page stays under 5 MB.
const MAX_FINDINGS: usize = 100;
/// Rows of the tree of a cited message.
const ROWS: usize = 120;
/// Findings that describe their subjects.
const MAX_DESCRIBED: usize = 5;
const MAX_TABLE_ROWS: usize = 50;
const MAX_EVENTS: usize = 200;
/// Their bytes are the evidence, so these are shown without a click.
const OF_BYTES: [&str; 4] = ["malformed-request", "malformed-response", "corrupt-batch", "undecodable-record"];

#[derive(Template)]
#[template(path = "report.html", whitespace = "minimize")]
struct Body<'a> {
    title: &'a str,
    totals: Vec<String>,
    closing: Vec<String>,
    findings: Vec<Entry<'a>>,
    /// The timeline, the flows and the tables are HTML already.
    timeline: Option<String>,
    flows: Option<String>,
    /// Time, kind and summary, and the number of those that are left out.
    events: Vec<(String, &'static str, String)>,
    more_events: usize,
    /// What the findings and events count, if they need to say so.
    mark: Option<String>,
    tables: Vec<(&'static str, String)>,
}

impl Body<'_> {
    /// The finding that the page starts with.
    fn answer(&self) -> Option<&Entry<'_>> {
        self.findings.first().filter(|entry| entry.finding.is_marked())
    }

    fn has_messages(&self) -> bool {
        self.findings.iter().any(|entry| !entry.messages.is_empty())
    }
}

struct Entry<'a> {
    finding: &'a Finding,
    anchor: String,
    /// The numbers of its messages.
    cited: Option<String>,
    packets: Vec<CitedPacket>,
    messages: Vec<Section>,
    connections: Vec<CitedConnection>,
    is_open: bool,
    subjects: Vec<document::Section>,
    /// What changed before it, with the times.
    precursors: Vec<(String, String)>,
}

impl Entry<'_> {
    /// The numbers of its packets, with the addresses of those that the page has.
    fn packet_links(&self) -> Vec<(u64, Option<&str>)> {
        let anchor =
            |number| self.packets.iter().find(|packet| packet.number == number).map(|packet| packet.anchor.as_str());
        self.finding.packets.iter().map(|mark| (mark.packet, anchor(mark.packet))).collect()
    }
}

/// A connection with cited packets.
struct CitedConnection {
    title: String,
    facts: Vec<(String, String)>,
}

pub(super) fn report<'p>(
    results: &Results<'_, 'p>,
    facts: &describe::Facts<'_>,
    replay: &Replay<'p>,
    check: &CheckOptions,
    options: &FormatOptions<'p>,
) -> io::Result<String> {
    let analysis = results.analysis;
    let filtering = analysis.filtering();
    let findings = results.findings.get(..MAX_FINDINGS).unwrap_or(&results.findings);
    let changes = events::rows(analysis);
    let Digest { mut totals, tables, connections } = Digest::new(analysis, results.summary, options);
    let clock = |time| interval_label(time, 0, &options.zone);

    let mut entries: Vec<Entry<'_>> =
        (1..).zip(findings).map(|(number, finding)| entry(number, finding, &connections)).collect();
    add_descriptions(&mut entries, facts);
    for entry in &mut entries {
        for event in &entry.finding.precursors {
            entry.precursors.push((clock(event.time), format!("{} [{}]", event.summary, event.evidence)));
        }
    }
    let room_for_packets = MAX_DISSECTIONS / 3;
    let unused = packets::add(&mut entries, replay, (check.contents, options), room_for_packets)?;
    add_messages(&mut entries, replay, (check.contents, options), MAX_DISSECTIONS - room_for_packets + unused)?;

    let mut timeline = None;
    if let Some((first, last)) = whole_period(analysis, findings, &changes) {
        // This period replaces that of the messages, because attempts to connect may go on after the last one.
        // But it would pass for that of the selected messages.
        if !filtering.has_filter() {
            if analysis.statistics.times.is_some() {
                totals.remove(0);
            }
            totals.insert(0, span(&options.zone, first, last));
        }
        let mut periods: Vec<Period> = entries.iter().flat_map(precursors).collect();
        periods.extend(entries.iter().filter_map(period));
        periods.extend(rebalances(analysis));
        periods.extend(changes.iter().filter_map(change));
        timeline =
            Some(render(&Timeline::new((first, last), &analysis.statistics.intervals, &periods, &options.zone))?);
    }
    let mut closing = results.closing();
    closing.extend(check.subject.selection.clone());
    if let left_out @ 1.. = results.findings.len() - findings.len() {
        let more = counted(left_out as u64, "more finding is", "more findings are");
        closing.push(format!("{more} left out; check --all prints them"));
    }
    let event = |row: &EventRow| (clock(row.time), row.kind, format!("{} [{}]", row.summary, row.evidence));
    let title = format!("Check of {}", check.subject.name);
    let body = Body {
        title: &title,
        totals,
        closing,
        findings: entries,
        events: changes.iter().take(MAX_EVENTS).map(event).collect(),
        more_events: changes.len().saturating_sub(MAX_EVENTS),
        mark: filtering.mark(events::COUNTED),
        timeline,
        flows: describe::flows_html(facts)?,
        tables: first_rows(tables)?,
    };
    page(&title, &body)
}

/// The period that covers all messages, findings and events of the page.
fn whole_period(analysis: &Analysis<'_>, findings: &[Finding], changes: &[EventRow]) -> Option<(Time, Time)> {
    let mut periods = Vec::from_iter(analysis.models().coverage.selected.times);
    periods.extend(changes.iter().map(|row| (row.time, row.last)));
    for finding in findings {
        periods.extend(finding.times);
        periods.extend(finding.precursors.iter().map(|event| (event.time, event.time)));
    }
    periods.into_iter().reduce(|(start, end), (first, last)| (start.min(first), end.max(last)))
}

/// Describes the subjects of the first marked findings that aren't consequences of others.
fn add_descriptions(entries: &mut [Entry<'_>], facts: &describe::Facts<'_>) {
    let causes = entries.iter_mut().filter(|entry| entry.finding.caused_by.is_none() && entry.finding.is_marked());
    for entry in causes.take(MAX_DESCRIBED) {
        entry.subjects = describe::sections_about(facts, entry.finding);
    }
}

/// The title and the HTML of each table of a [`Digest`] that has rows.
fn first_rows(tables: Vec<(&'static str, Table)>) -> io::Result<Vec<(&'static str, String)>> {
    let mut written = Vec::new();
    for (name, mut table) in tables {
        if table.len() > MAX_TABLE_ROWS {
            table.notes.push(format!("The first {MAX_TABLE_ROWS} of {} rows. For all: stats --by {name}", table.len()));
            table.truncate(MAX_TABLE_ROWS);
        }
        if !table.is_empty() {
            written.push((table.title, table::write(&table)?));
        }
    }
    Ok(written)
}

fn entry<'a>(number: usize, finding: &'a Finding, table: &ConnectionTable) -> Entry<'a> {
    let connection = |(row, key): (usize, &ConnectionKey)| {
        let packets = finding.packets.iter().map(|mark| mark.packet).filter(|packet| key.packets.contains(packet));
        let packets: Vec<String> = packets.map(|packet| packet.to_string()).collect();
        let name = key.number.map_or_else(|| "Attempt to connect".to_owned(), |number| format!("Connection {number}"));
        let title = format!("{name}: {} {}", if packets.len() == 1 { "packet" } else { "packets" }, packets.join(", "));
        (!packets.is_empty()).then(|| CitedConnection { title, facts: table.details(row, 60).concat() })
    };
    let keys = if finding.packets.is_empty() { &[] } else { table.keys() };
    Entry {
        finding,
        anchor: format!("f{number}"),
        cited: documents::numbered("message", finding.messages()),
        packets: Vec::new(),
        messages: Vec::new(),
        connections: keys.iter().enumerate().filter_map(connection).take(finding.packets.len()).collect(),
        is_open: OF_BYTES.contains(&finding.info.name) && number <= MAX_DESCRIBED,
        subjects: Vec::new(),
        precursors: Vec::new(),
    }
}

/// Notes mostly describe a habit that lasts as long as its client.
fn period(entry: &Entry<'_>) -> Option<Period> {
    let Finding { info, severity, summary, .. } = entry.finding;
    if !entry.finding.is_marked() {
        return None;
    }
    let times = entry.finding.times?;
    Some(Period { name: info.name, times, class: severity.name(), anchor: entry.anchor.clone(), text: summary.clone() })
}

fn precursors(entry: &Entry<'_>) -> impl Iterator<Item = Period> {
    entry.finding.precursors.iter().map(|event| Period {
        name: "Cited events",
        times: (event.time, event.time),
        class: "cited",
        anchor: entry.anchor.clone(),
        text: event.summary.clone(),
    })
}

fn rebalances(analysis: &Analysis<'_>) -> impl Iterator<Item = Period> {
    let (models, groups) = (analysis.models(), &analysis.models().groups);
    models
        .timeline
        .events()
        .iter()
        .filter(|event| event.kind.event_type() == EventType::Rebalance && event.is_selected(groups))
        .map(|event| Period {
            name: "Rebalances",
            times: event.period(groups),
            class: "rebalance",
            anchor: "rebalances".to_owned(),
            text: event.text(models, analysis.catalog()),
        })
}

fn change(row: &EventRow) -> Option<Period> {
    let name = match row.kind {
        // These have a lane or a plot of their own.
        "rebalance" | "error" | "last-error" => return None,
        "leader" => "New leaders",
        "in-sync" => "ISR changes",
        "abort" => "Forced aborts",
        _ => "Other events",
    };
    Some(Period {
        name,
        times: (row.time, row.last),
        class: "event",
        anchor: "events".to_owned(),
        text: row.summary.clone(),
    })
}

/// A finding cites a message.
#[derive(Debug, Clone, Copy)]
struct Citation {
    /// Among the evidence of the finding.
    position: usize,
    finding: usize,
    focus: Focus,
}

/// Adds the cited messages that fit: the first of each finding, then the second and so on.
fn add_messages<'p>(
    entries: &mut [Entry<'_>],
    replay: &Replay<'p>,
    (contents, options): (Contents, &FormatOptions<'p>),
    mut room: usize,
) -> io::Result<()> {
    let mut citations = BTreeMap::<u64, Vec<Citation>>::new();
    for (finding, entry) in entries.iter().enumerate() {
        for (position, evidence) in entry.finding.evidence.iter().enumerate() {
            let cited = evidence.field.as_ref().map(|field| (field.offset, field.length));
            let focus = Focus { rows: ROWS, contents, cited };
            citations.entry(evidence.message).or_default().push(Citation { position, finding, focus });
        }
    }
    if citations.is_empty() {
        return Ok(());
    }
    let mut report = CitedReport { citations: &citations, options, found: Cited::default() };
    pipeline::run(replay.messages(citations.keys().copied())?, &mut report)?;
    let mut found = report.found.0;
    found.sort_by_key(|(citation, _)| (citation.position, citation.finding));
    for (citation, section) in found {
        if let (Some(rest), Some(entry)) = (room.checked_sub(section.size()), entries.get_mut(citation.finding)) {
            room = rest;
            entry.messages.push(section);
        }
    }
    Ok(())
}

#[derive(Debug, Default)]
struct Cited(Vec<(Citation, Section)>);

impl Part for Cited {
    fn size(&self) -> usize {
        self.0.iter().map(|(_, section)| section.size()).sum()
    }
}

struct CitedReport<'s, 'p> {
    citations: &'s BTreeMap<u64, Vec<Citation>>,
    options: &'s FormatOptions<'p>,
    found: Cited,
}

struct CitedRenderer<'s, 'p> {
    citations: &'s BTreeMap<u64, Vec<Citation>>,
    options: &'s FormatOptions<'p>,
    summarizer: Summarizer<'p>,
}

impl<'s, 'p> Report<'p> for CitedReport<'s, 'p> {
    type Renderer = CitedRenderer<'s, 'p>;

    fn renderer(&self) -> Self::Renderer {
        let summarizer = Summarizer::new(self.options.decoding.catalog);
        CitedRenderer { citations: self.citations, options: self.options, summarizer }
    }

    fn merge(&mut self, part: &mut Cited) -> io::Result<()> {
        self.found.0.append(&mut part.0);
        Ok(())
    }
}

impl<'p> Renderer<'p> for CitedRenderer<'_, 'p> {
    type Part = Cited;

    const BUILDS_TREES: bool = true;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        _: Rows<'_>,
        part: &mut Cited,
        _: &mut dyn FnMut(&mut Cited),
    ) -> FaultSummary {
        let notes = self.summarizer.summarize(message).notes;
        let ((), faults) = with_formatter(message, self.options, |formatter| {
            for citation in self.citations.get(&message.index).into_iter().flatten() {
                let prefix = format!("f{}.{}.", citation.finding + 1, citation.position + 1);
                let section = Section::new(formatter, (&prefix, message.index), citation.focus);
                part.0.push((*citation, section.with_origin(message, self.options, notes)));
            }
        });
        faults
    }
}
