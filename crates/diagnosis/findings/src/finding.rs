//! Renders cases as findings.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use foldhash::fast::RandomState;
use indexmap::IndexSet;
use kafkascope_base::time::Time;
use kafkascope_document::Counted;
use kafkascope_models::model::{Citation, Peers, Subject};
use kafkascope_models::observation::{Instance, Misfit, Place, Symbol, Symbols};
use kafkascope_protocol::dissect::ClusterKey;
use kafkascope_protocol::protocol::Side;
use kafkascope_query::filter::{literal, pattern_of};
use kafkascope_traffic::stream::Mark;

use crate::case::Case;
use crate::context::Context;
use crate::folding::{Family, filter, pattern};
use crate::info::{Area, Basis, Info, Severity};
use crate::onset::Precursor;
use crate::wording::Wording;

/// Joins the numbers of counterparts to a filter. They only hold for one capture.
const OR_MESSAGES: &str = " or index in {";

/// The part of a finding's filter that is the same in other captures of the same problem.
pub fn lasting_filter(filter: &str) -> &str {
    let is_numbers = |rest: &str| rest.chars().all(|character| character.is_ascii_digit() || ", }".contains(character));
    match filter.rsplit_once(OR_MESSAGES) {
        Some((lasting, rest)) if is_numbers(rest) => lasting,
        _ => filter,
    }
}

/// Something worth reporting.
#[derive(Debug, Clone)]
pub struct Finding {
    pub info: &'static Info,
    pub severity: Severity,
    /// Who did what, in one clause without a period. Escaped.
    pub headline: String,
    /// The evidence for the headline, in whole sentences. Escaped.
    pub summary: String,
    /// What limits the headline, in a few words each. The summary says the same.
    qualifiers: Vec<String>,
    /// What its figures and its evidence count. With a filter, the summary ends with that.
    pub counted: Counted,
    pub basis: Basis,
    /// Who broke the protocol.
    pub side: Option<Side>,
    /// What is wrong with the bytes of the first message.
    pub misfit: Option<Misfit>,
    /// What to do in this case, as steps that start with `Fix:` or `Check:`. It can be empty, as for most consequences.
    pub advice: Vec<String>,
    /// The advice has Java's names of settings, because the client's library isn't known.
    pub assumes_java: bool,
    /// The name of the finding that this one probably follows from.
    pub caused_by: Option<&'static str>,
    /// The client that it is about, if it is a single one. Escaped.
    pub client: Option<String>,
    /// Selects the messages that it is about, and all that it cites.
    pub filter: String,
    /// A form of the filter that doesn't depend on which signs of the problem were seen.
    pub key: String,
    /// Tells apart findings with the same name and filter.
    pub kind: Option<&'static str>,
    pub evidence: Vec<Citation>,
    /// Number of messages or connections concerned.
    pub count: u64,
    /// Evidence that is no message.
    pub packets: Vec<Mark>,
    /// When it began and ended.
    pub times: Option<(Time, Time)>,
    /// One for each instance that has the problem. The summary is about the first.
    pub cases: Vec<Identity>,
    /// Who or what it is about.
    pub subject: Subject,
    pub about: About,
    /// What changed just before it began, unless it has a cause, or is a note that isn't about partitions.
    pub precursors: Vec<Precursor>,
    is_prominent: bool,
}

/// All that the cases of a finding name.
#[derive(Debug, Clone, Default)]
pub struct About {
    /// The clients that it is about, and those that its messages are of, with their brokers.
    pub clients: Vec<Instance>,
    pub peers: Vec<Peers>,
    pub topics: Vec<Symbol>,
    pub places: Vec<Place>,
    /// The broker that it is about, by its id or its address.
    pub node: Option<(ClusterKey, i64)>,
    pub broker: Option<SocketAddr>,
}

impl About {
    fn new<'c>(cases: impl Iterator<Item = &'c Case>) -> Self {
        let mut about = Self::default();
        for case in cases {
            for subject in [case.subject, case.also] {
                if let Some(host) = subject.host
                    && subject.client.is_some()
                {
                    about.clients.push(Instance { id: subject.client_id(), host });
                }
                about.topics.extend(subject.topic);
                about.places.extend(subject.topic.zip(subject.partition));
            }
            about.peers.extend(case.tally.peers.iter().map(|(peers, _)| *peers));
            about.topics.extend(case.topics.iter().chain(case.places.iter().map(|(topic, _)| topic)));
            about.places.extend(&case.places);
            about.node = about.node.or(case.node);
            let is_of_client = case.subject.client_id().is_some() || case.node.is_some();
            if !is_of_client {
                about.broker = about.broker.or(case.subject.broker).or(case.also.broker);
            }
        }
        about
    }
}

/// How a case is recognized in the findings of another capture, which may be about more or fewer instances.
#[derive(Debug, Clone)]
pub struct Identity {
    /// The filter of a finding about it alone, and of one about its whole family, for each of its signs.
    pub filters: Vec<String>,
    /// They go on with a list of what occurred, which may differ.
    pub have_list: bool,
    pub severity: Severity,
}

impl Finding {
    /// The numbers of the cited messages. Evidence can cite several fields of one.
    pub fn messages(&self) -> Vec<u64> {
        let mut numbers: Vec<u64> = self.evidence.iter().map(|evidence| evidence.message).collect();
        numbers.dedup();
        numbers
    }

    /// The headline for a place that doesn't show the summary.
    pub fn brief(&self) -> String {
        self.qualifiers.iter().fold(self.headline.clone(), |text, qualifier| format!("{text} ({qualifier})"))
    }

    /// The headline and the summary as one paragraph.
    pub fn statement(&self) -> String {
        format!("{}. {}", self.headline, self.summary)
    }

    pub fn remedy(&self) -> String {
        self.advice.join(" ")
    }

    /// Whether it is a note that may be intended, or else is what the user is looking for.
    pub(crate) fn may_be_the_problem(&self) -> bool {
        self.severity == Severity::Note && self.is_prominent
    }

    /// Whether it counts as a problem: `describe` marks it with `!`, and `check` doesn't say that it found none.
    pub fn is_marked(&self) -> bool {
        self.severity > Severity::Note || self.is_prominent
    }

    /// Describes the worst case of a family, and counts the others.
    pub(crate) fn new(cx: &Context<'_>, case: &Case, others: &[&Case], caused_by: Option<&'static str>) -> Self {
        let folded = Folded { worst: case, others, family: Family::of(case, &cx.names), names: &cx.names };
        let mut tally = case.tally.clone();
        for other in others {
            tally.append(&other.tally);
        }
        tally.packets.sort_unstable();

        let wording = Wording::new(cx, case);
        let mut sentences = wording.evidence();
        let mut qualifiers = Vec::new();
        for remark in folded.remarks(cx) {
            sentences.push(remark.sentence);
            qualifiers.push(remark.qualifier);
        }
        if let Some(mark) = cx.coverage.filtering.mark(folded.counted(cx)) {
            sentences.push(format!("The figures are unfiltered ({mark})."));
            qualifiers.push(mark);
        }
        let advice = wording.advice(others, caused_by.is_some());
        let client = if folded.has_one_client() { case.subject.client } else { None };
        Self {
            info: case.info,
            severity: case.severity,
            headline: wording.headline(),
            summary: sentences.join(" "),
            qualifiers,
            counted: folded.counted(cx),
            basis: if case.inference.is_some() { Basis::Inferred } else { Basis::Observed },
            side: case.side,
            misfit: case.misfit.clone(),
            advice: advice.sentences,
            assumes_java: advice.assume_java,
            caused_by,
            client: client.map(|client| cx.names.client(client)),
            cases: folded.cases().map(|case| folded.identity(case)).collect(),
            filter: folded.filter(&case.conditions) + &folded.list() + &folded.counterparts(&tally.citations),
            key: folded.filter(case.signs.first().copied().unwrap_or(&case.conditions)),
            kind: case.kind,
            subject: Subject {
                group: case.subject.group.or(case.also.group),
                topic: case.subject.topic.or(case.also.topic),
                ..case.subject
            },
            about: About::new(folded.cases()),
            precursors: Vec::new(),
            is_prominent: case.is_prominent,
            count: folded.cases().map(|case| case.count).fold(0, u64::saturating_add),
            evidence: tally.citations,
            packets: tally.packets,
            times: tally.times,
        }
    }
}

/// What a page can't know about a case, for the summary and for a headline that stands alone.
struct Remark {
    sentence: String,
    qualifier: String,
}

/// The cases that become one finding.
struct Folded<'c> {
    worst: &'c Case,
    others: &'c [&'c Case],
    family: Option<Family<'c>>,
    names: &'c Symbols,
}

impl<'c> Folded<'c> {
    fn cases(&self) -> impl Iterator<Item = &'c Case> {
        [self.worst].into_iter().chain(self.others.iter().copied())
    }

    fn has_one_client(&self) -> bool {
        let client = self.worst.subject.client;
        self.others.iter().all(|other| other.subject.client_id().is_some() && other.subject.client == client)
    }

    fn has_one_transactional_id(&self) -> bool {
        self.others.iter().all(|other| other.subject.transaction == self.worst.subject.transaction)
    }

    fn remarks(&self, cx: &Context<'_>) -> Vec<Remark> {
        let subject = self.worst.subject;
        let mut remarks = Vec::from_iter(self.one_of_how_many());
        // Names and node ids can be those of any cluster.
        if subject == Subject::ALL || subject.cluster(self.names).is_some() {
            let place = self.names.in_cluster(cx.cluster_of(self.worst));
            if let Some(place) = place.strip_prefix(' ') {
                remarks.push(Remark { sentence: format!("This is {place}."), qualifier: place.to_owned() });
            }
        }
        if self.inferred_topic().is_some() {
            remarks.push(Remark {
                sentence: "The topic's name is inferred, because no message has it beside the id.".to_owned(),
                qualifier: "topic name inferred".to_owned(),
            });
        }
        remarks
    }

    /// A filter only chooses among the cases. Its range of time limits the messages of a case, but not the packets.
    fn counted(&self, cx: &Context<'_>) -> Counted {
        let has_only_packets = self.cases().all(|case| case.tally.citations.is_empty());
        if cx.coverage.has_range() && self.worst.info.area == Area::Network && has_only_packets {
            Counted::WholeConnections
        } else {
            Counted::AllMessages
        }
    }

    fn one_of_how_many(&self) -> Option<Remark> {
        if self.others.is_empty() {
            return None;
        }
        let host = self.worst.subject.host?;
        let count = self.others.len() + 1;
        let (which, family) = match self.family? {
            Family::Hosts => ("This".to_owned(), "hosts".to_owned()),
            Family::Transactions(stem) if !self.has_one_transactional_id() => {
                ("This".to_owned(), format!("transactional ids named \"{}\"", pattern(stem)))
            }
            Family::Numbered(stem) if !self.has_one_client() => {
                ("This".to_owned(), format!("clients named \"{}\"", pattern(stem)))
            }
            _ => (format!("This client at {host}"), "instances".to_owned()),
        };
        let qualifier = format!("one of {count} {family}");
        Some(Remark { sentence: format!("{which} is {qualifier} with this problem."), qualifier })
    }

    /// The topic of the finding and its id, if its name was inferred.
    fn inferred_topic(&self) -> Option<(Symbol, String)> {
        let topic = self.worst.subject.topic.or(self.worst.also.topic)?;
        Some((topic, self.names.inferred_id(topic)?))
    }

    /// The narrowest filter that covers all of the cases.
    fn filter(&self, conditions: &str) -> String {
        if self.has_one_client() && self.has_one_transactional_id() {
            return filter(self.worst.subject, conditions, self.names);
        }
        self.family_filter(conditions)
    }

    fn family_filter(&self, conditions: &str) -> String {
        match self.family {
            Some(family) => family.filter(self.worst, conditions, self.names),
            None => filter(self.worst.subject, conditions, self.names),
        }
    }

    /// The end of the filter, with all that occurred in any of the cases.
    fn list(&self) -> String {
        let items: IndexSet<&str, RandomState> =
            self.cases().flat_map(|case| &case.listed.items).map(String::as_str).collect();
        Vec::from_iter(items).join(self.worst.listed.separator) + self.worst.listed.end
    }

    /// The alternative that selects the cited messages which others are only compared with.
    fn counterparts(&self, cited: &[Citation]) -> String {
        let is_counterpart = |number: &u64| self.cases().any(|case| case.counterparts.contains(number));
        let numbers: BTreeSet<u64> = cited.iter().map(|citation| citation.message).filter(is_counterpart).collect();
        if numbers.is_empty() {
            return String::new();
        }
        let numbers: Vec<String> = numbers.iter().map(u64::to_string).collect();
        format!("{OR_MESSAGES}{}}}", numbers.join(", "))
    }

    fn identity(&self, case: &Case) -> Identity {
        let signs = if self.worst.signs.is_empty() { &[&*self.worst.conditions] } else { self.worst.signs };
        let inferred_topic = self.inferred_topic();
        let mut filters = Vec::new();
        for text in signs.iter().flat_map(|sign| [filter(case.subject, sign, self.names), self.family_filter(sign)]) {
            if let Some((topic, id)) = &inferred_topic {
                // The capture of a baseline may have shown only the id, and stored baselines have both.
                let [name, id] = [self.names.bytes(*topic), id.as_bytes()].map(|it| literal(&pattern_of(it)));
                let forms = [format!("topic={id}"), format!("topic in {{{name}, {id}}}")];
                filters.extend(forms.iter().map(|form| text.replacen(&format!("topic={name}"), form, 1)));
            }
            filters.push(text);
        }
        Identity { filters, have_list: !case.listed.items.is_empty(), severity: case.severity }
    }
}
