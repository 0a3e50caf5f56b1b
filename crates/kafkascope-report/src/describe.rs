//! `describe`: puts a [`Description`] into words. All formats for people draw the same [`Page`].

mod client;
mod cluster;
mod encrypted;
mod events;
mod formats;
mod json;
mod ledger;
mod live;
mod pace;
mod scope;
pub(crate) mod settings;

use std::cmp::Reverse;
use std::io::{self, Write};

use clap::ValueEnum;
use foldhash::HashMap;
use kafkascope_analysis::analysis::Analysis;
use kafkascope_analysis::pipeline::{self, Input, Summary};
use kafkascope_base::sort::ColdSort;
use kafkascope_base::time::Time;
use kafkascope_base::units::{self, amount};
use kafkascope_models::description::{Description, Profile, StoryEvent, story};
use kafkascope_models::model::{Subject, without_number};
use kafkascope_models::observation::{Client, Instance, Needs, Symbol, Symbols};
use kafkascope_models::survey::Survey;
use kafkascope_protocol::dissect::ClusterKey;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::{Matcher, literal, pattern_of};

pub(crate) use self::cluster::ids as cluster_ids;
pub use self::live::watch;
pub use self::scope::Scope;
use crate::format::FormatOptions;
use crate::html;

type Ordered<K, V> = indexmap::IndexMap<K, V, foldhash::fast::RandomState>;

/// Output formats of `describe`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum DescribeFormat {
    /// A paragraph per subject
    Text,
    /// One object with all clients, partitions and events
    Json,
    /// For issues and tickets
    Markdown,
    /// A web page
    Html,
}

/// Texts are escaped for terminals.
#[derive(Debug, Default)]
pub struct Page {
    pub sections: Vec<Section>,
    /// What was left out, as sentences without a period.
    pub closing: Vec<String>,
}

/// The cluster, or one client, group or topic.
#[derive(Debug, Clone)]
pub struct Section {
    pub title: String,
    /// Selects its messages.
    pub filter: String,
    pub lines: Vec<Line>,
    cluster: Option<ClusterKey>,
}

#[derive(Debug, Clone)]
pub struct Line {
    pub label: &'static str,
    pub text: String,
    weight: Weight,
}

/// How much a fact stands out.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Weight {
    Detail,
    /// What the subject does.
    Work,
    Unusual,
    Limit,
    /// Records don't add up.
    Harm,
}

impl Weight {
    fn only_if(self, applies: bool) -> Self {
        if applies { self } else { Self::Detail }
    }
}

impl Line {
    pub fn stands_out(&self) -> bool {
        self.weight >= Weight::Unusual
    }
}

impl Section {
    /// Nothing is added for an empty text.
    fn add(&mut self, label: &'static str, weight: Weight, text: String) {
        self.lines.extend((!text.is_empty()).then_some(Line { label, text, weight }));
    }

    fn weight(&self) -> Weight {
        self.lines.iter().map(|line| line.weight).max().unwrap_or(Weight::Detail)
    }
}

/// What the sections are made from.
struct Facts<'a> {
    description: &'a Description<'a>,
    survey: &'a Survey<'a>,
    names: &'a Symbols,
    catalog: &'a Catalog,
    scope: &'a Scope,
    /// Time of the first packet.
    start: Time,
    events: &'a [StoryEvent],
    /// By client, host, group or topic alone.
    stories: HashMap<Subject, Vec<&'a StoryEvent>>,
    /// Numbers of instances, and of the partitions that the cluster names.
    replicas: HashMap<Client, u64>,
    sizes: HashMap<Symbol, u64>,
}

/// Without a scope: clients, and topics and groups that stand out. With one: sections of each kind.
const MAX_CLIENTS: usize = 5;
const MAX_OTHERS: usize = 2;
const MAX_CHOSEN: usize = 200;
const MAX_HIGHLIGHTS: usize = 3;

fn with_facts<T>(analysis: &Analysis<'_>, scope: &Scope, summary: &Summary, read: impl FnOnce(&Facts<'_>) -> T) -> T {
    let (models, catalog) = (analysis.models(), analysis.catalog());
    let survey = &Survey::new(models);
    let description = &Description::new(survey);
    let events = &story(description, survey, catalog, analysis.filter())
        .into_iter()
        .filter(|event| event.is_selected)
        .collect::<Vec<_>>();
    let (mut replicas, mut sizes) = (HashMap::default(), HashMap::default());
    description.clients.keys().for_each(|instance| *replicas.entry(instance.client()).or_default() += 1);
    models.cluster.leaders.all().for_each(|((topic, _), _)| *sizes.entry(topic).or_default() += 1);
    let (names, start, stories) = (&models.names, summary.start.unwrap_or_default(), events::by_subject(events));
    read(&Facts { description, survey, names, catalog, scope, start, events, stories, replicas, sizes })
}

/// The analysis must have [`Needs::FINDINGS`].
pub fn page(analysis: &Analysis<'_>, scope: &Scope, summary: &Summary) -> Page {
    with_facts(analysis, scope, summary, |facts| facts.page(summary))
}

/// The page without a scope, as text.
pub(crate) fn text(analysis: &Analysis<'_>, summary: &Summary, options: &FormatOptions<'_>) -> String {
    formats::text(&page(analysis, &Scope::default(), summary), options)
}

/// The facts that stand out most, as sentences without a period.
pub(crate) fn highlights(analysis: &Analysis<'_>, summary: &Summary) -> Vec<String> {
    with_facts(analysis, &Scope::default(), summary, |facts| {
        let clients = facts.ranked_clients().into_iter().filter(|(client, _)| !client.is_broker).take(MAX_HIGHLIGHTS);
        let clients = clients.map(|(client, it)| Section { title: facts.names.client(client.instance.client()), ..it });
        let others = cluster::sections(facts).into_iter().chain(facts.notable_others());
        let sections: Vec<Section> = clients.chain(others).collect();
        let mut lines: Vec<_> = sections.iter().flat_map(|it| it.lines.iter().map(move |line| (it, line))).collect();
        lines.retain(|(_, line)| line.stands_out());
        lines.cold_sort_by_key(|(_, line)| Reverse(line.weight));
        lines
            .iter()
            .take(MAX_HIGHLIGHTS)
            .map(|(it, line)| format!("{}, {}: {}", it.title, line.label, line.text))
            .collect()
    })
}

/// For each subject, the sections that concern it, with that of the cluster if its flag is set.
pub(crate) fn sections(analysis: &Analysis<'_>, summary: &Summary, subjects: &[(Subject, bool)]) -> Vec<Vec<Section>> {
    with_facts(analysis, &Scope::default(), summary, |facts| {
        let (clusters, mut others) = (cluster::sections(facts), ledger::groups(facts));
        others.extend(ledger::topics(facts));
        let of = |(subject, is_of_cluster): &(Subject, bool)| {
            let is_meant = |it: &&Profile<'_>| {
                subject.host == Some(it.instance.host)
                    && subject.client_id().is_none_or(|id| it.instance.id == Some(id))
            };
            let clients = facts
                .description
                .clients
                .values()
                .filter(is_meant)
                .filter(|it| !it.is_broker)
                .take(1)
                .map(|it| client::section(facts, it));
            let other = subject
                .group
                .map(|it| Subject::ALL.group(it))
                .or(subject.topic.map(|it| Subject::ALL.topic(it)))
                .map(|it| facts.section(String::new(), it).filter);
            let mut sections: Vec<Section> =
                clients.chain(others.iter().find(|it| Some(&it.filter) == other.as_ref()).cloned()).collect();
            if *is_of_cluster || sections.is_empty() {
                let own =
                    subject.cluster(facts.names).or_else(|| Some(analysis.models().cluster.at(subject.broker?)?.key));
                sections.splice(..0, clusters.iter().filter(|it| own.is_none() || it.cluster == own).cloned());
            }
            sections
        };
        subjects.iter().map(of).collect()
    })
}

impl Facts<'_> {
    fn page(&self, summary: &Summary) -> Page {
        let (mut page, scope) = (Page::default(), self.scope);
        if scope.is_all() || scope.broker.is_some() {
            page.sections.extend(cluster::sections(self));
        }
        let groups = scope.group.iter().flat_map(|_| ledger::groups(self));
        let mut chosen: Vec<Section> = groups.chain(scope.topic.iter().flat_map(|_| ledger::topics(self))).collect();
        let more = chosen.split_off(chosen.len().min(MAX_CHOSEN)).len() as u64;
        page.sections.extend(chosen);
        page.closing.extend((more > 0).then(|| format!("{more} more groups and topics (--format json has all)")));

        let mut clients = self.ranked_clients();
        let applications = clients.iter().filter(|(client, _)| !client.is_broker).count();
        let shown =
            if scope.is_all() || scope.is_broker_only() { applications.clamp(1, MAX_CLIENTS) } else { MAX_CHOSEN };
        let busiest = busiest(clients.iter().map(|(client, _)| *client));
        let mut rest = clients.split_off(clients.len().min(shown));
        clients.extend(rest.extract_if(.., |(client, _)| busiest.contains(&Some(client.instance))));
        page.sections.extend(clients.into_iter().map(|(_, section)| section));
        if scope.is_all() {
            page.sections.extend(self.notable_others());
        }
        page.sections.push(encrypted::section(self));
        page.sections.retain(|section| !section.lines.is_empty());
        if !rest.is_empty() {
            let ids: Ordered<_, ()> = rest.iter().map(|(client, _)| (client.instance.client(), ())).collect();
            let ids = listed(ids.keys().map(|id| self.names.client(*id)), 8);
            page.closing.push(format!(
                "{}: {ids} (choose with --client, --group or --topic)",
                amount(rest.len() as u64, "more client")
            ));
        }
        if page.sections.is_empty() {
            page.closing.push(self.why_empty(summary));
        }
        page.closing.extend(self.names.inference_note());
        let missing = self.missing(summary);
        page.closing
            .extend((!missing.is_empty()).then(|| format!("Incomplete, so counts may be off: {}", missing.join(", "))));
        page
    }

    fn why_empty(&self, summary: &Summary) -> String {
        let clients = self.description.clients.keys().map(|it| (it.client(), ())).collect::<Ordered<_, _>>();
        if summary.messages.messages == 0 {
            return "No Kafka messages to describe".to_owned();
        }
        format!(
            "Nothing matches; stats lists the groups and topics, and the clients are {}",
            listed(clients.keys().map(|it| self.names.client(*it)), 8)
        )
    }

    fn missing(&self, summary: &Summary) -> Vec<String> {
        summary.missing().into_iter().chain(self.description.limit().map(|what| format!("too many {what}"))).collect()
    }

    /// By how much they stand out, and then by their traffic. Replicas of a client come after all other clients.
    fn ranked_clients(&self) -> Vec<(&Profile<'_>, Section)> {
        let mut clients: Vec<_> = self.clients().map(|client| (client, client::section(self, client))).collect();
        clients.cold_sort_by_key(|(client, section)| Reverse((section.weight(), client.activity.bytes())));
        let mut seen = foldhash::HashSet::default();
        clients.cold_sort_by_key(|(client, _)| {
            (client.is_broker, !seen.insert(client.instance.id.map(|id| without_number(self.names.bytes(id)))))
        });
        clients
    }

    fn notable_others(&self) -> impl Iterator<Item = Section> {
        let mut sections = ledger::topics(self);
        sections.extend(ledger::groups(self));
        sections.retain(|section| section.weight() >= Weight::Unusual);
        sections.cold_sort_by_key(|section| Reverse(section.weight()));
        sections.into_iter().take(MAX_OTHERS)
    }

    fn section(&self, title: String, subject: Subject) -> Section {
        let cluster = subject.cluster(self.names);
        self.section_in(cluster, title + &self.names.in_cluster(cluster), subject)
    }

    fn section_in(&self, cluster: Option<ClusterKey>, title: String, subject: Subject) -> Section {
        let mut filter = subject.filter(self.names);
        if let Some(cluster) = cluster.filter(|_| self.names.has_several_clusters()) {
            let id = self.names.topics().cluster_id(cluster);
            let condition =
                id.map_or_else(|| "not cluster".to_owned(), |id| format!("cluster={}", literal(&pattern_of(&id))));
            filter = format!("{condition} {filter}").trim_end().into();
        }
        Section { title, filter, lines: Vec::new(), cluster }
    }
}

/// The producer and the consumer with the most bytes of records. They are shown even if nothing about them stands out.
fn busiest<'a>(clients: impl Iterator<Item = &'a Profile<'a>>) -> [Option<Instance>; 2] {
    let mut most = [(0, None); 2];
    for client in clients.filter(|client| !client.is_broker) {
        for (most, role) in most.iter_mut().zip([&client.producer, &client.consumer]) {
            if let Some(role) = role.as_ref().filter(|role| role.pace.data.bytes > most.0) {
                *most = (role.pace.data.bytes, Some(client.instance));
            }
        }
    }
    most.map(|(_, instance)| instance)
}

/// Reads messages and describes them.
pub fn write<'p>(
    input: Input<'_, 'p>,
    (scope, format, subject): (&Scope, DescribeFormat, &html::Subject),
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    let mut analysis = Analysis::new(options.decoding, Needs::FINDINGS, input.filter().map(Matcher::filter));
    let mut summary = pipeline::run_relayed(input, &mut analysis)?;
    summary.limits.extend(analysis.limits());
    with_facts(&analysis, scope, &summary, |facts| {
        let text = match format {
            DescribeFormat::Json => return json::write(facts, &summary, out),
            DescribeFormat::Text => formats::text(&facts.page(&summary), options),
            DescribeFormat::Markdown => formats::markdown(&facts.page(&summary)),
            DescribeFormat::Html => formats::html(&facts.page(&summary), subject)?,
        };
        out.write_all(text.as_bytes())
    })?;
    Ok(summary)
}

pub(crate) fn number(number: u64) -> String {
    units::text(units::grouped, number)
}

pub(crate) fn size(bytes: u64) -> String {
    units::text(units::bytes, bytes)
}

/// `3 refused`, or nothing for 0.
fn counted(count: u64, what: &str) -> Option<String> {
    (count > 0).then(|| format!("{} {what}", number(count)))
}

pub(crate) fn joined(parts: impl IntoIterator<Item = Option<String>>) -> String {
    parts.into_iter().flatten().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
}

/// `a, b and 7 more`.
pub(crate) fn listed(items: impl ExactSizeIterator<Item = String>, limit: usize) -> String {
    let more = items.len().saturating_sub(limit);
    let list = joined(items.take(limit).map(Some));
    if more == 0 { list } else { format!("{list} and {} more", number(more as u64)) }
}
