//! What the tables and sections of a description are made from: the scene, the user's choices, and some indexes.

use foldhash::HashMap;
use kafkascope_base::time::Time;
use kafkascope_document::{Counted, Filtering, Scope, Section};
use kafkascope_findings::{Finding, Thresholds, check_scene};
use kafkascope_models::analysis::Analysis;
use kafkascope_models::model::{Concern, Models, Subject, Watched};
use kafkascope_models::observation::{Client, EventType, Instance, Place, Symbol, Symbols};
use kafkascope_models::scene::{Description, Flows, Progress, Reader, Scene, StoryEvent};
use kafkascope_pipeline::Summary;
use kafkascope_protocol::dissect::ClusterKey;
use kafkascope_query::filter::{literal, pattern_of};

use super::focus::Focus;
use super::marks::Marks;
use super::selection::Selection;
use super::values::Clock;
use super::{mismatch, restarts};
use crate::completeness::Losses;
use crate::verdict::{Only, Results};

/// The most rows of a table, and sections of a kind, in a complete description.
const MAX_COMPLETE: usize = 2000;
/// The events of a host are looked at for each of its clients, so only this many are kept.
const MAX_EVENTS_OF_HOST: usize = 64;

/// What all figures of a description count. A filter only chooses the rows, the sections and the events.
pub(super) const COUNTED: Counted = Counted::AllMessages;

/// How much a description has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    /// Tables are cut to fit a screen.
    Screen,
    /// Nothing is cut, because the reader can scroll and fold.
    Complete,
    /// With `--all`, it also has connects, the steps of restarts, and healthy followers.
    WithRoutine,
}

pub(crate) struct Facts<'a> {
    pub(super) scene: Scene<'a>,
    pub(super) models: &'a Models,
    pub(super) names: &'a Symbols,
    pub(super) description: &'a Description<'a>,
    pub(super) flows: &'a Flows<'a>,
    pub(super) summary: &'a Summary,
    pub(super) clock: Clock,

    pub(super) scope: &'a Scope,
    pub(super) selection: Selection<'a>,
    /// `None` without a scope, and if nothing fits it.
    pub(super) focus: Option<Focus>,
    pub(super) marks: Marks,
    detail: Detail,

    /// The sentences about brokers that went away.
    pub(super) restarts: Vec<String>,
    progress: HashMap<ReaderKey, &'a Progress<'a>>,
    last_held: HashMap<Instance, Vec<&'a Progress<'a>>>,
    events_by_subject: HashMap<Subject, Vec<&'a StoryEvent>>,
    hosts_per_id: HashMap<Client, u64>,
}

/// Tells the readers of all partitions apart.
#[derive(PartialEq, Eq, Hash)]
struct ReaderKey {
    place: Place,
    group: Option<Symbol>,
    first_client: Option<Instance>,
}

impl ReaderKey {
    fn new(place: Place, reader: &Reader<'_>) -> Self {
        Self { place, group: reader.group, first_client: reader.shares.keys().next().copied() }
    }
}

/// Applies the rules, and passes on the facts with the findings that concern the scope.
pub(super) fn examine<T>(
    analysis: &Analysis<'_>,
    scope: &Scope,
    thresholds: &Thresholds,
    summary: &Summary,
    detail: Detail,
    read: impl FnOnce(&Facts<'_>, &Results<'_, '_>) -> T,
) -> T {
    Scene::with(analysis.models(), analysis.catalog(), analysis.filter(), |scene| {
        let checked = check_scene(scene, thresholds);
        let all_rules = Only::default();
        let mut facts = Facts { detail, ..Facts::new(scene, scope, summary) };
        let results = facts.narrow(Results::new(analysis, &checked, summary, &all_rules));
        read(&facts, &results)
    })
}

impl<'a> Facts<'a> {
    pub(crate) fn new(scene: Scene<'a>, scope: &'a Scope, summary: &'a Summary) -> Self {
        let models = scene.connectivity.models;
        let selection = Selection { scene, models, scope, has_filter: models.coverage.filtering.has_filter() };
        let clock = Clock { start: summary.start.unwrap_or_default() };
        let mut hosts_per_id = HashMap::default();
        for instance in scene.description.clients.keys() {
            *hosts_per_id.entry(instance.client()).or_default() += 1;
        }
        let mut progress = HashMap::default();
        let mut last_held = HashMap::<_, Vec<_>>::default();
        for partition in scene.flows.readers().flat_map(|(_, reader)| &reader.partitions) {
            progress.insert(ReaderKey::new(partition.place, partition.reader), partition);
            if let Some(holder) = partition.holder
                && partition.handed_on.is_none()
                && !partition.reader.is_topic_gone
            {
                last_held.entry(holder).or_default().push(partition);
            }
        }
        Self {
            scene,
            models,
            names: &models.names,
            description: scene.description,
            flows: scene.flows,
            summary,
            clock,
            scope,
            selection,
            focus: Focus::new(selection),
            marks: Marks::default(),
            detail: Detail::Screen,
            restarts: restarts::sentences(scene, clock),
            progress,
            last_held,
            events_by_subject: by_subject(scene.events),
            hosts_per_id,
        }
    }

    /// Keeps the findings that concern the scope, and marks their subjects.
    pub(crate) fn narrow<'c, 'p>(&mut self, mut results: Results<'c, 'p>) -> Results<'c, 'p> {
        if let Some(focus) = &self.focus {
            results.others = focus.remove_distant(self.selection, &mut results.findings);
            results.is_scoped = true;
        }
        results.standstills = self.scene.standstills(|client| self.is_near(client));
        results.mismatch = self.mismatch();
        self.mark(&results.findings);
        results
    }

    pub(crate) fn mark(&mut self, findings: &[Finding]) {
        self.marks = Marks::new(findings);
    }

    pub(crate) fn filtering(&self) -> Filtering {
        self.models.coverage.filtering
    }

    pub(crate) fn has_focus(&self) -> bool {
        self.focus.is_some()
    }

    /// The focus, unless only a broker was chosen.
    pub(super) fn focus_on_flows(&self) -> Option<&Focus> {
        if self.scope.chooses_flows() { self.focus.as_ref() } else { None }
    }

    /// Whether a client takes part in the flows of the focus. Without a focus, every client does.
    pub(super) fn is_near(&self, client: Instance) -> bool {
        self.focus.as_ref().is_none_or(|focus| focus.neighbors.contains(&client))
    }

    /// If nothing fits the scope, a sentence that says why.
    pub(super) fn mismatch(&self) -> Option<String> {
        (!self.scope.is_all() && !self.has_focus()).then(|| mismatch::explain(self.selection))
    }

    pub(super) fn is_complete(&self) -> bool {
        self.detail != Detail::Screen
    }

    pub(super) fn shows_routine(&self) -> bool {
        self.detail == Detail::WithRoutine
    }

    /// Whether sections only have what matters at first sight, because the user has asked for nothing in particular.
    pub(super) fn is_brief(&self) -> bool {
        self.scope.is_all() && !self.is_complete()
    }

    /// How many items of a kind are shown, given how many fit on a screen.
    pub(super) fn limit(&self, on_screen: usize) -> usize {
        if self.is_complete() { MAX_COMPLETE } else { on_screen }
    }

    /// What makes the counts incomplete.
    pub(super) fn losses(&self) -> Losses {
        let mut losses = Losses::new(self.summary, &self.models.coverage);
        losses.of_messages.extend(self.description.limit().map(|what| format!("too many {what}")));
        losses
    }

    /// The proof that the capture has each record of a client, in whole messages.
    pub(super) fn records_of(&self, client: Instance) -> Option<Watched> {
        if !self.has_all_of(client) {
            return None;
        }
        self.models.watched_after(Concern::Records(client), Time::MIN)
    }

    /// Whether the capture has the traffic of a client without gaps, and with its records.
    pub(super) fn has_all_of(&self, client: Instance) -> bool {
        self.models.coverage.client(client).is_some() && !self.models.coverage.lacks_records
    }

    pub(super) fn progress(&self, place: Place, reader: &Reader<'_>) -> Option<&'a Progress<'a>> {
        self.progress.get(&ReaderKey::new(place, reader)).copied()
    }

    /// The partitions that a client was the last to read, unless it has handed them on or their topic is gone.
    pub(super) fn last_held_by(&self, client: Instance) -> &[&'a Progress<'a>] {
        self.last_held.get(&client).map_or_default(Vec::as_slice)
    }

    pub(super) fn hosts_with_id_of(&self, client: Instance) -> u64 {
        self.hosts_per_id.get(&client.client()).copied().unwrap_or(0)
    }

    /// The events that the filter selects.
    pub(super) fn events(&self) -> impl Iterator<Item = &'a StoryEvent> + use<'a> {
        self.scene.events.iter().filter(|event| event.is_selected)
    }

    /// The events of one client, host, group or topic. Those of [`Subject::ALL`] are the clusters'.
    pub(super) fn events_of(&self, subject: Subject) -> &[&'a StoryEvent] {
        self.events_by_subject.get(&subject).map_or_default(Vec::as_slice)
    }

    /// Starts the section about a subject.
    pub(super) fn section(&self, title: String, subject: Subject) -> Section {
        let title = title + &self.names.in_cluster(subject.cluster(self.names));
        Section {
            filter: self.filter(subject),
            is_marked: self.marks.has_subject(subject),
            ..Section::new(&title, COUNTED, self.filtering())
        }
    }

    /// The filter that selects the messages of a subject.
    pub(super) fn filter(&self, subject: Subject) -> String {
        match subject.cluster(self.names) {
            Some(cluster) => self.filter_in(cluster, subject),
            None => subject.filter(self.names),
        }
    }

    pub(super) fn filter_in(&self, cluster: ClusterKey, subject: Subject) -> String {
        let filter = subject.filter(self.names);
        if !self.names.has_several_clusters() {
            return filter;
        }
        let condition = match self.names.topics().cluster_id(cluster) {
            Some(id) => format!("cluster={}", literal(&pattern_of(&id))),
            None => "not cluster".to_owned(),
        };
        format!("{condition} {filter}").trim_end().to_owned()
    }
}

/// Files each event under its client or host, its groups and its topics. Events without a client are also the cluster's.
fn by_subject(events: &[StoryEvent]) -> HashMap<Subject, Vec<&StoryEvent>> {
    let mut index = HashMap::<Subject, Vec<&StoryEvent>>::default();
    for event in events.iter().filter(|event| event.is_selected && event.kind != EventType::LastError) {
        let Subject { client, host, group, .. } = event.subject;
        let is_of_host = host.is_some() && client.is_none();
        if client.is_some() || group.is_none() {
            let own = index.entry(Subject { client, host, ..Subject::ALL }).or_default();
            if !is_of_host || own.len() < MAX_EVENTS_OF_HOST {
                own.push(event);
            }
        }
        let changes_topics = matches!(event.kind, EventType::TopicCreated | EventType::TopicDeleted);
        if is_of_host || host.is_some() && changes_topics {
            index.entry(Subject::ALL).or_default().push(event);
        }
        for resource in event.all_resources().filter(|resource| resource.transaction().is_none()) {
            let of_resource = index.entry(Subject::ALL.resource(resource)).or_default();
            if !of_resource.last().is_some_and(|last| std::ptr::eq(*last, event)) {
                of_resource.push(event);
            }
        }
    }
    index
}
