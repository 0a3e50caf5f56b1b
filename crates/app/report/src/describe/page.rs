//! Chooses what a description has, and arranges it as a document.

use std::cmp::Reverse;

use foldhash::HashSet;
use kafkascope_document::{Block, Document, Purpose, Section, Table};
use kafkascope_findings::Finding;
use kafkascope_formats::colors::Colors;
use kafkascope_formats::document::text;
use kafkascope_formats::format::FormatOptions;
use kafkascope_models::observation::Instance;
use kafkascope_models::scene::{Profile, Role};

use super::facts::{COUNTED, Facts};
use super::sections::{client, cluster, encrypted, group, topic};
use super::values::id_stem;
use super::{OrderedSet, overview, tables};
use crate::verdict::Results;
use crate::wording::{any_amount, cut_off, listed};

/// The width of text in files and pipes.
const WIDTH: usize = 120;
const MAX_FINDINGS: usize = 5;
/// The sections that are shown without being asked for.
const MAX_CLIENTS: usize = 5;
const MAX_GROUPS_AND_TOPICS: usize = 2;
/// The sections of each kind that a scope can choose.
const MAX_CHOSEN: usize = 200;
/// The clients without a section that are at least named.
const MAX_NAMED: usize = 8;

/// The parts of a description, in the order in which they are read.
#[derive(Default)]
struct Page {
    heading: Vec<String>,
    tables: Vec<Table>,
    findings: Vec<String>,
    remarks: Vec<String>,
    sections: Vec<Section>,
    closing: Vec<String>,
}

/// The description with the findings and the verdict of `check`. With `files`, it suggests a command that reads them.
pub(super) fn with_verdict(facts: &Facts<'_>, results: &Results<'_, '_>, files: Option<&str>) -> Document {
    let mut page = Page::whole(facts);
    let (mut marked, notes): (Vec<&Finding>, Vec<&Finding>) =
        results.findings.iter().partition(|finding| finding.is_marked());
    let next_option = marked.iter().find_map(|finding| overview::next_option(facts, finding));
    let unshown = [cut_off(&mut marked, facts.limit(MAX_FINDINGS)), notes].concat();
    page.findings = marked.into_iter().map(|finding| overview::summary(facts, finding)).collect();
    page.remarks.extend(results.remarks(&unshown));
    // The verdict is only as good as the capture, so this stands beside it.
    page.remarks.extend(incompleteness(facts));
    if facts.scope.is_all()
        && let Some((option, files)) = next_option.zip(files)
    {
        page.remarks.push(format!("Next: kafkascope describe {option} {files}"));
    }
    if !page.sections.is_empty() && !facts.is_complete() {
        let hint = "`list --fold` shows the requests that each client repeats, and how long they take";
        page.closing.push(hint.to_owned());
    }
    page.into_document()
}

/// The description as text, for a report that goes on with the findings.
pub(crate) fn text(facts: &Facts<'_>, options: &FormatOptions<'_>) -> String {
    let mut page = Page::whole(facts);
    page.closing.extend(incompleteness(facts));
    to_text(&page.into_document(), options)
}

/// Only the tables and the remarks below them, which `check` prints for a scope.
pub(crate) fn table_lines(facts: &Facts<'_>, options: &FormatOptions<'_>) -> Vec<String> {
    text::lines(
        &Page::of_tables(facts).into_document(),
        options.width.unwrap_or(WIDTH),
        Colors { enabled: options.color },
    )
}

pub(super) fn to_text(document: &Document, options: &FormatOptions<'_>) -> String {
    text::write(document, options.width.unwrap_or(WIDTH), Colors { enabled: options.color })
}

impl Page {
    fn of_tables(facts: &Facts<'_>) -> Self {
        let mut remarks = Vec::from_iter(tables::clients::quiet_remark(facts));
        remarks.extend(facts.restarts.iter().map(|restart| facts.filtering().marked(restart, COUNTED)));
        remarks.extend(overview::changes(facts));
        Self { tables: tables::all(facts), remarks, ..Self::default() }
    }

    fn whole(facts: &Facts<'_>) -> Self {
        let mut page = Self::of_tables(facts);
        page.heading.extend(facts.mismatch());
        page.heading.extend(overview::heading(facts));
        if facts.scope.is_all() || facts.scope.broker.is_some() {
            page.sections.extend(cluster::sections(facts, |_| true));
        }
        let more_clients = page.add_clients(facts);
        let more_subjects = page.add_groups_and_topics(facts);
        page.sections.push(encrypted::section(facts));
        page.sections.retain(|section| !section.lines.is_empty());

        page.closing.extend(more_subjects);
        page.closing.extend(more_clients);
        if page.sections.is_empty() && page.heading.is_empty() {
            let has_messages = facts.summary.messages.messages > 0;
            let reason = if has_messages { "No message matches the filter" } else { "No Kafka messages to describe" };
            page.closing.push(reason.to_owned());
        }
        page.closing.extend(facts.names.inference_note());
        page
    }

    /// Returns a sentence about the clients that there is no room for.
    fn add_clients(&mut self, facts: &Facts<'_>) -> Option<String> {
        let mut clients = ranked_clients(facts);
        let applications = clients.iter().filter(|client| !client.is_broker).count();
        if facts.is_brief() {
            // What brokers and tools have done is in the table of brokers, and among the changes.
            clients.retain(|client| {
                let is_tool = client.roles().next().is_none() && facts.scene.motion(client).is_routine();
                let is_aside = client.is_broker || is_tool && applications > 1;
                !is_aside || facts.marks.clients.contains(&client.instance)
            });
        }
        let always_shown = [
            busiest(&clients, |client| client.producer.as_ref()),
            busiest(&clients, |client| client.consumer.as_ref()),
        ];
        let limit = if facts.scope.chooses_flows() { MAX_CHOSEN } else { applications.clamp(1, MAX_CLIENTS) };
        let mut left_out = OrderedSet::default();
        for (rank, client) in clients.into_iter().enumerate() {
            if rank < facts.limit(limit) || always_shown.contains(&Some(client.instance)) {
                self.sections.push(client::section(facts, client));
            } else {
                left_out.insert(client.instance.client());
            }
        }
        let more = any_amount(left_out.len(), "more client")?;
        let ids = listed(left_out.iter().map(|id| facts.names.quoted_client(*id)), MAX_NAMED);
        Some(format!("{more}: {ids} (choose with --client, or see --all)"))
    }

    /// Returns a sentence about the groups and topics that were asked for, but that there is no room for.
    fn add_groups_and_topics(&mut self, facts: &Facts<'_>) -> Option<String> {
        let scope = facts.scope;
        let is_wanted = |subject| !facts.is_brief() || facts.marks.has_subject(subject);
        let mut sections = Vec::new();
        if scope.is_all() || scope.group.is_some() {
            sections.extend(group::sections(facts, is_wanted));
        }
        if scope.is_all() || scope.topic.is_some() {
            sections.extend(topic::sections(facts, is_wanted));
        }
        let limit = if scope.is_all() { MAX_GROUPS_AND_TOPICS } else { MAX_CHOSEN };
        let more = cut_off(&mut sections, facts.limit(limit)).len();
        self.sections.extend(sections);
        (more > 0 && !facts.is_brief()).then(|| format!("{more} more groups and topics (--format json has all)"))
    }

    fn into_document(self) -> Document {
        let mut document = Document::default();
        document.add(Block::Sentences(Purpose::Heading, self.heading));
        self.tables.into_iter().for_each(|table| document.add(Block::Table(table)));
        document.add(Block::Sentences(Purpose::Finding, self.findings));
        document.add(Block::Sentences(Purpose::Remark, self.remarks));
        self.sections.into_iter().for_each(|section| document.add(Block::Section(section)));
        document.add(Block::Sentences(Purpose::Closing, self.closing));
        document
    }
}

fn incompleteness(facts: &Facts<'_>) -> Vec<String> {
    facts.losses().sentences("Incomplete, so counts may be off")
}

/// Clients with findings come first, then those that make no progress, and then the rest by their traffic. Further
/// instances of an application come after all other applications, and brokers last.
fn ranked_clients<'a>(facts: &Facts<'a>) -> Vec<&'a Profile<'a>> {
    let mut clients: Vec<_> = facts.selection.clients().collect();
    clients.sort_by_cached_key(|client| {
        let is_marked = facts.marks.clients.contains(&client.instance);
        Reverse((is_marked, facts.scene.motion(client).is_standstill(), client.activity.bytes()))
    });
    let mut applications = HashSet::default();
    clients.sort_by_cached_key(|client| {
        let is_further_instance = !applications.insert(id_stem(facts.names, client.instance));
        (client.is_broker, is_further_instance)
    });
    clients
}

/// The application with the most bytes of records in a role.
fn busiest<'a>(clients: &[&'a Profile<'a>], role: fn(&'a Profile<'a>) -> Option<&'a Role<'a>>) -> Option<Instance> {
    let bytes = |client: &'a Profile<'a>| role(client).map_or(0, |role| role.pace.data.bytes);
    let candidates = clients.iter().filter(|client| !client.is_broker && bytes(client) > 0);
    Some(candidates.min_by_key(|client| Reverse(bytes(client)))?.instance)
}
