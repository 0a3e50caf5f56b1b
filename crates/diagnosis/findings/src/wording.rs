//! Puts a case into the words of its page.

use std::net::{IpAddr, SocketAddr};

use kafkascope_base::dev_assert;
use kafkascope_base::units;
use kafkascope_models::figure::{Figure, Filled};
use kafkascope_models::model::Library;
use kafkascope_models::observation::Symbol;

use crate::prelude::*;
use crate::{advice, situations, template};

figures! {
    /// What every template can name, unless its rule has a figure with the same name.
    pub(crate) struct CommonFigures {
        client: Option<Client>,
        host: Option<IpAddr>,
        broker: Option<SocketAddr>,
        group: Option<Symbol>,
        transaction: Option<Symbol>,
        topic: Option<Symbol>,
        partition: String,
        /// The first of the case's partitions.
        places: String,
        count: u64,
        is_single: bool,
        duration: Duration,
        /// The count and the duration: `5 times in 1.2 s`.
        times: String,
        /// Like `times`, but missing for a single time.
        repeatedly: Option<String>,
    }
}

/// The texts of one case.
pub(crate) struct Wording<'a> {
    cx: &'a Context<'a>,
    case: &'a Case,
    common: Filled,
    /// The library of the client that gets the advice.
    library: Option<Library>,
}

/// What to do in one case.
#[derive(Default)]
pub(crate) struct Steps {
    pub sentences: Vec<String>,
    /// They have Java's names of settings, because the client's library isn't known.
    pub assume_java: bool,
}

impl<'a> Wording<'a> {
    pub(crate) fn new(cx: &'a Context<'a>, case: &'a Case) -> Self {
        let library = match case.also.client_id() {
            Some(id) => cx.connectivity.client_library(None, Some(id)),
            None => cx.client_library(&case.tally),
        };
        Self { cx, case, common: Filled::new(common_figures(cx, case)), library }
    }

    /// What was observed, followed by the inference if there is one.
    pub(crate) fn summary(&self) -> String {
        let (variants, template) = self.case.info.summary(&self.case.variant);
        let observed = self.fill(&heading("Summary", variants), template);
        let Some(inference) = self.case.inference else { return observed };
        let heading = heading("Inference", inference.name);
        format!("{observed}; {}, since {}", self.fill(&heading, &inference.claim), self.fill(&heading, &inference.from))
    }

    /// `others` are the further cases of the same finding.
    pub(crate) fn advice(&self, others: &[&Case], has_cause: bool) -> Steps {
        let Case { info, inference, variant, follows_violation, .. } = self.case;
        if *follows_violation {
            return Steps::default();
        }
        let advice = match inference {
            Some(inference) if info.has_advice(inference.name) => info.advice(inference.name),
            _ => info.advice(variant),
        };
        let cases = || [self.case].into_iter().chain(others.iter().copied());
        let advice = advice.fitted(has_cause, &|situation| situations::holds(self.cx, cases(), situation));
        let has_settings = advice.settings().next().is_some();
        if has_settings && self.is_client_a_broker() {
            return Steps { sentences: advice.for_brokers(), assume_java: false };
        }
        let mut sentences = Vec::new();
        if !has_cause && self.case.figures.headings.contains(&"First step") {
            // A step in brackets only applies to some cases.
            sentences.extend(Some(self.fill("First step", &info.first_step)).filter(|step| !step.is_empty()));
        }
        sentences.extend(advice.sentences(self.library.unwrap_or(Library::Java)));
        Steps { sentences, assume_java: has_settings && self.library.is_none() }
    }

    fn is_client_a_broker(&self) -> bool {
        let clients = &self.cx.description.clients;
        self.case.tally.common(|peers| Some(clients.get(&peers.instance)?.is_broker)) == Some(true)
    }

    /// Fills in the template under a heading of the page. If a rule has a bug, users get the page's title instead.
    fn fill(&self, heading: &str, template: &str) -> String {
        let Case { info, figures, .. } = self.case;
        dev_assert!(figures.headings.contains(&heading), "{}: {:?} lack {heading:?}", info.name, figures.headings);
        let text = template::fill(template, &|name| self.figure(name));
        dev_assert!(text.is_some(), "{}: missing figure in {template}", info.name);
        text.unwrap_or_else(|| info.title.to_owned())
    }

    fn figure(&self, name: &str) -> Option<String> {
        let Some(figure) = self.case.figures.get(name).or_else(|| self.common.get(name)) else {
            return self.setting(name);
        };
        Some(match figure {
            Figure::Missing => return None,
            Figure::Flag => String::new(),
            Figure::Number(number) => number.to_string(),
            Figure::Duration(duration) => duration.to_string(),
            Figure::Name(name) => self.cx.names.quoted(*name),
            Figure::Place(place) => Subject::ALL.place(*place).name(&self.cx.names),
            Figure::Api(api) => self.cx.api(*api),
            Figure::Error(ErrorCode(code)) => self.cx.error(*code),
            Figure::Text(text) => text.clone(),
        })
    }

    /// The name that a setting of Java has in the client's library. Only settings have dots in their names.
    fn setting(&self, name: &str) -> Option<String> {
        if !name.contains('.') {
            return None;
        }
        Some(self.library.and_then(|library| advice::setting(name, library)).unwrap_or(name).to_owned())
    }
}

/// The heading of a section on a page: `Summary`, or `Summary: closed`.
pub(crate) fn heading(section: &str, variants: &str) -> String {
    if variants.is_empty() { section.to_owned() } else { format!("{section}: {variants}") }
}

fn common_figures(cx: &Context<'_>, case: &Case) -> CommonFigures {
    let Case { subject, also, count, .. } = *case;
    let duration = case.tally.duration();
    let times = units::times(count, duration.nanoseconds());
    CommonFigures {
        client: subject.client.or(also.client),
        host: subject.host,
        broker: subject.broker.or(also.broker),
        group: subject.group.or(also.group),
        transaction: subject.transaction,
        topic: subject.topic.or(also.topic),
        partition: Subject { partition: subject.partition.or(also.partition), ..subject }.name(&cx.names),
        places: cx.names.places(case.places.clone()),
        count,
        is_single: count == 1,
        duration,
        repeatedly: (count != 1).then(|| times.clone()),
        times,
    }
}
