//! Findings, and how detectors write them.

use std::collections::HashSet;

use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::{ApiKey, Catalog};
use kafkascope_traffic::stream::Mark;

use super::advice;
use super::evidence::{Cited, Evidence, Scope};
use super::info::Area;
use super::info::{Info, Severity, Threshold, Thresholds};
use super::survey::{Path, Survey};
use crate::bounded::Table;
use crate::model::Library;
use crate::model::Models;
use crate::observation::Client;
use crate::observation::Symbol;

/// Something worth reporting.
#[derive(Debug, Clone)]
pub struct Finding {
    pub info: &'static Info,
    pub severity: Severity,
    /// One sentence with the figures of this case. Escaped.
    pub summary: String,
    /// What to do in this case.
    pub remedy: String,
    /// The remedy has Java's names of settings, because the client's library isn't known.
    pub assumes_java: bool,
    /// The name of the finding that this one follows from.
    pub caused_by: Option<&'static str>,
    /// The client that it is about, if it is a single one. Escaped.
    pub client: Option<String>,
    /// Selects the messages that it is about.
    pub filter: String,
    /// Tells apart findings with the same name and filter.
    pub kind: Option<&'static str>,
    pub evidence: Vec<Evidence>,
    /// Number of messages or connections concerned. Findings with more come first.
    pub count: u64,
    /// Evidence that is no message.
    pub packets: Vec<Mark>,
    pub(super) scope: Scope,
    /// When it began and ended.
    pub times: Option<(Time, Time)>,
}

impl Finding {
    /// The numbers of the cited messages. Evidence can cite several fields of one.
    pub fn messages(&self) -> Vec<u64> {
        let mut numbers: Vec<u64> = self.evidence.iter().map(|evidence| evidence.message).collect();
        numbers.dedup();
        numbers
    }

    /// Whether it is a note that may be intended, or else is what the user is looking for.
    pub fn may_be_the_problem(&self) -> bool {
        const NAMES: [&str; 6] = [
            "tls-failure",
            "advertised-address",
            "stalled-receiver",
            "skipped-records",
            "idle-consumers",
            "hot-partition",
        ];
        self.severity == Severity::Note && NAMES.contains(&self.info.name)
    }
}

/// Times of the first and the last message of a client.
#[derive(Debug, Default)]
pub struct Activity(pub(super) Option<(Time, Time)>);

/// Collects findings.
#[derive(Debug)]
pub(crate) struct Findings<'c> {
    /// Time of the last message.
    pub now: Option<Time>,
    /// Only some messages were examined.
    pub is_filtered: bool,
    pub models: &'c Models,
    pub survey: &'c Survey<'c>,
    catalog: &'c Catalog,
    thresholds: &'c Thresholds,
    clients: &'c Table<Client, Activity>,
    pub(super) found: Vec<Finding>,
    /// Some cases were not tracked.
    pub(super) is_limited: bool,
    /// Clients whose trouble with a group has been reported.
    explained: HashSet<(Symbol, Client)>,
}

impl<'c> Findings<'c> {
    pub(super) fn new(
        survey: &'c Survey<'c>,
        catalog: &'c Catalog,
        thresholds: &'c Thresholds,
        clients: &'c Table<Client, Activity>,
    ) -> Self {
        Self {
            now: None,
            is_filtered: false,
            models: survey.models,
            survey,
            catalog,
            thresholds,
            clients,
            found: Vec::new(),
            is_limited: false,
            explained: HashSet::new(),
        }
    }

    /// The cases of a detector, without those beyond the limit.
    pub(crate) fn cases<'t, K, V, const LIMIT: usize>(
        &mut self,
        cases: &'t Table<K, V, LIMIT>,
    ) -> impl Iterator<Item = (&'t K, &'t V)> + use<'t, K, V, LIMIT> {
        self.is_limited |= cases.others().is_some();
        cases.rows()
    }

    pub(crate) fn threshold(&self, threshold: &Threshold) -> i64 {
        self.thresholds.get(threshold)
    }

    /// Times of the first and the last message of a client.
    pub(crate) fn activity(&self, client: Client) -> Option<(Time, Time)> {
        self.clients.get(&client)?.0
    }

    pub(crate) fn bytes(&self, name: Symbol) -> &'c [u8] {
        self.models.names.bytes(name)
    }

    /// Says that a finding explains the trouble of a client with a group, so that its consequences aren't reported.
    pub(crate) fn explain(&mut self, group: Symbol, client: Client) {
        self.explained.insert((group, client));
    }

    pub(crate) fn is_explained(&self, group: Symbol, client: Client) -> bool {
        self.explained.contains(&(group, client))
    }

    /// Whether clients simply repeat a request after this error.
    pub(crate) fn is_retriable(&self, code: i64) -> bool {
        self.catalog.enumerations().by_name("ErrorCode").and_then(|errors| errors.code(code)?.retriable) == Some(true)
    }

    /// Whether the library of the clients in `cited` has a setting or mechanism of `settings.tsv`, or isn't known. The
    /// assignor of their group may tell it.
    pub(crate) fn may_have(&self, cited: &Cited, group: Option<Symbol>, key: &str) -> bool {
        let by_assignor = || Library::of_assignor(self.bytes(self.models.groups.groups.get(&group?)?.assignor?));
        let library = self.survey.client_library(&cited.scope).or_else(by_assignor);
        library.is_none_or(|library| advice::setting(key, library).is_some())
    }

    /// Starts a finding about the messages in `cited`.
    pub(crate) fn draft(&mut self, info: &'static Info, cited: &Cited) -> Draft<'_, 'c> {
        let finding = Finding {
            info,
            severity: info.severity,
            summary: String::new(),
            remedy: String::new(),
            assumes_java: false,
            caused_by: None,
            client: None,
            filter: String::new(),
            kind: None,
            evidence: cited.evidence.to_vec(),
            count: cited.count,
            packets: cited.packets.clone(),
            scope: cited.scope,
            times: cited.times,
        };
        Draft { client_library: self.survey.client_library(&cited.scope), findings: self, finding, remedy: info.remedy }
    }
}

/// A finding that is being written. Its filter must select the messages that it is about.
#[derive(Debug)]
pub(crate) struct Draft<'f, 'c> {
    findings: &'f mut Findings<'c>,
    finding: Finding,
    /// A template, see [`advice`].
    remedy: &'static str,
    client_library: Option<Library>,
}

impl Draft<'_, '_> {
    /// Adds conditions to the filter: `api=Produce`.
    pub(crate) fn filter(&mut self, conditions: &str) {
        self.finding.filter.push_str(conditions);
        self.finding.filter.push(' ');
    }

    /// Says that the finding is about this client. Returns its name for the summary.
    pub(crate) fn client(&mut self, client: Client) -> String {
        let names = &self.findings.models.names;
        names.client_condition(&mut self.finding.filter, client);
        let text = names.client(client);
        self.finding.client = Some(text.clone());
        text
    }

    /// Adds a condition for a name, such as `topic=orders`. Returns the name for the summary.
    pub(crate) fn name(&mut self, field: &str, name: Symbol) -> String {
        let names = &self.findings.models.names;
        names.condition(&mut self.finding.filter, field, name);
        names.text(name)
    }

    /// Adds a condition for an error code. Returns the name of the error for the summary.
    pub(crate) fn error(&mut self, code: i64) -> String {
        let name = self.error_name(code);
        self.filter(&format!("error={name}"));
        name
    }

    /// The name of an error code, which isn't added to the filter.
    pub(crate) fn error_name(&self, code: i64) -> String {
        let errors = self.findings.catalog.enumerations().by_name("ErrorCode");
        errors.and_then(|errors| errors.label(code)).map_or_else(|| code.to_string(), ToOwned::to_owned)
    }

    /// Changes the number of messages or connections concerned.
    pub(crate) fn count(&mut self, count: u64) {
        self.finding.count = count;
    }

    /// What an error means, for the end of a sentence: `no coordinator available`.
    pub(crate) fn error_meaning(&self, code: i64) -> String {
        let errors = self.findings.catalog.enumerations().by_name("ErrorCode");
        let about = errors.and_then(|errors| errors.code(code)).map_or("unknown error", |error| &error.about);
        // What follows is advice for clients.
        let meaning = about.split(';').next().unwrap_or(about);
        let is_acronym = meaning.chars().nth(1).is_some_and(char::is_uppercase);
        match meaning.split_at_checked(1) {
            Some((first, rest)) if !is_acronym => first.to_lowercase() + rest,
            _ => meaning.to_owned(),
        }
    }

    /// Name of an API.
    pub(crate) fn api_name(&self, key: ApiKey) -> String {
        self.findings.catalog.api(key).map_or_else(|| format!("API {}", key.0), |api| api.name.clone())
    }

    /// A name for the summary that isn't part of the filter.
    pub(crate) fn text(&self, name: Symbol) -> String {
        self.findings.models.names.text(name)
    }

    pub(crate) fn client_text(&self, client: Client) -> String {
        self.findings.models.names.client(client)
    }

    /// Replaces the general remedy.
    pub(crate) fn remedy(&mut self, remedy: &'static str) {
        self.remedy = remedy;
    }

    /// Fits the remedy to a client other than the one in the evidence.
    pub(crate) fn advise(&mut self, client: Client) {
        self.client_library = self.findings.survey.library_of(client);
    }

    /// Puts a sentence with the figures of this case before the remedy.
    pub(crate) fn first_step(&mut self, sentence: &str) {
        self.finding.remedy = format!("{sentence} ");
    }

    /// Tells the finding apart from others with the same name and filter.
    pub(crate) fn kind(&mut self, kind: &'static str) {
        self.finding.kind = Some(kind);
    }

    /// The library of the clients in the evidence, if it is known and the same for all.
    pub(crate) fn client_library(&self) -> Option<Library> {
        self.client_library
    }

    /// The name of a Java setting in that library, for the summary.
    pub(crate) fn setting(&self, java: &'static str) -> &'static str {
        self.client_library.and_then(|library| advice::setting(java, library)).unwrap_or(java)
    }

    /// Says that the finding is about the connections of a host to a broker.
    pub(crate) fn path(&mut self, (host, broker): Path) {
        self.filter(&format!("client={host} broker={broker}"));
    }

    pub(crate) fn severity(&mut self, severity: Severity) {
        self.finding.severity = severity;
    }

    /// Adds the finding, with one sentence that has the figures of this case.
    pub(crate) fn finish(mut self, summary: String) {
        self.finding.summary = summary;
        self.finding.remedy += &advice::remedy(self.remedy, self.client_library.unwrap_or(Library::Java));
        self.finding.assumes_java = self.client_library.is_none() && self.remedy.contains('{');
        self.finding.packets.sort_unstable();
        self.finding.filter.truncate(self.finding.filter.trim_end().len());
        // TCP is measured for whole connections, whatever the filter selects of them.
        let connections = &self.findings.models.connections;
        let is_whole =
            self.findings.is_filtered && self.finding.info.area == Area::Network && self.finding.evidence.is_empty();
        if is_whole {
            self.finding.summary.push_str(" (in whole connections, regardless of the filter)");
        }
        if !is_whole || self.finding.times.is_none_or(|times| connections.is_selected(times)) {
            self.findings.found.push(self.finding);
        }
    }
}
