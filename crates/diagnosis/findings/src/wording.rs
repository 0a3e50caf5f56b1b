//! Puts a case into the words of its page.

use std::net::{IpAddr, SocketAddr};

use kafkascope_base::dev_assert;
use kafkascope_base::measured::Measured;
use kafkascope_base::units;
use kafkascope_models::figure::{Figure, Filled};
use kafkascope_models::model::Library;
use kafkascope_models::observation::Symbol;

use crate::info::Summary;
use crate::prelude::*;
use crate::template::Phrase;
use crate::{advice, situations, template};

/// Common first words of a sentence that are no names, so that they lose their capital after an introduction.
const PLAIN_WORDS: [&str; 28] = [
    "A",
    "After",
    "An",
    "At",
    "Broker",
    "But",
    "Client",
    "Each",
    "For",
    "Group",
    "In",
    "It",
    "Its",
    "Member",
    "No",
    "On",
    "One",
    "Partition",
    "Producer",
    "Record",
    "That",
    "The",
    "Their",
    "There",
    "These",
    "They",
    "This",
    "Topic",
];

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

    /// Who did what. It is about all instances, so it can't name a figure in which they differ.
    pub(crate) fn headline(&self) -> String {
        let agreed = |name: &str| self.phrase(name).filter(|phrase| !phrase.is_list && !phrase.is_of_first);
        let headline = self.summary().and_then(|summary| template::fill(&summary.headline, &agreed));
        dev_assert!(headline.is_some(), "{}: a figure is missing in the headline", self.case.info.name);
        headline.map_or_else(|| self.case.info.title.to_owned(), |headline| headline.text)
    }

    /// The sentences about what was observed, followed by the inference if there is one.
    pub(crate) fn evidence(&self) -> Vec<String> {
        let mut sentences = Vec::new();
        let mut is_about_first = false;
        for template in self.summary().into_iter().flat_map(|summary| &summary.evidence) {
            let sentence = template::fill(template, &|name| self.phrase(name));
            let Some(Phrase { text, is_of_first, .. }) = sentence.filter(|it| !it.text.is_empty()) else { continue };
            let is_of_first = is_of_first || self.lacks_figure_of_later_instance(template);
            sentences.push(if is_of_first && !is_about_first { in_the_first_case(&text) } else { text });
            is_about_first = is_of_first;
        }
        if let Some(inference) = self.case.inference {
            let template = format!("{}, since {}.", inference.claim, inference.from);
            sentences.extend(self.fill(&heading("Inference", inference.name), &template));
        }
        sentences
    }

    /// Whether a template was filled without a figure that only the first instance lacks. That may have chosen its words.
    fn lacks_figure_of_later_instance(&self, template: &str) -> bool {
        let insides = template.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
        let mut figures = insides.filter_map(|inside| self.case.figures.get(template::Placeholder::new(inside).name));
        figures.any(|figure| matches!(figure, Figure::OfFirst(first) if **first == Figure::Missing))
    }

    fn summary(&self) -> Option<&'static Summary> {
        let (variants, summary) = self.case.info.summary(&self.case.variant)?;
        self.assert_figures_for(&heading("Summary", variants));
        Some(summary)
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
        let is_broker = has_settings && self.is_client_a_broker();
        let mut sentences = Vec::new();
        if is_broker {
            sentences = advice.for_brokers();
        } else {
            if !has_cause && self.case.figures.headings.contains(&"First step") {
                // A step in brackets only applies to some cases.
                sentences.extend(self.fill("First step", &info.first_step).filter(|step| !step.is_empty()));
            }
            sentences.extend(advice.sentences(self.library.unwrap_or(Library::Java)));
        }
        // If the cause is established, nothing is left to check.
        if sentences.iter().any(|step| step.starts_with(advice::FIX)) {
            sentences.retain(|step| step.starts_with(advice::FIX));
        }
        let names_setting = |key| {
            advice::setting(key, Library::Java).is_some_and(|name| sentences.iter().any(|step| step.contains(name)))
        };
        let assume_java = !is_broker && self.library.is_none() && advice.settings().any(names_setting);
        Steps { sentences, assume_java }
    }

    fn is_client_a_broker(&self) -> bool {
        let clients = &self.cx.description.clients;
        self.case.tally.common(|peers| Some(clients.get(&peers.instance)?.is_broker)) == Some(true)
    }

    /// Fills in the template under a heading of the page. It is only `None` if a rule has a bug.
    fn fill(&self, heading: &str, template: &str) -> Option<String> {
        self.assert_figures_for(heading);
        let phrase = template::fill(template, &|name| self.phrase(name));
        dev_assert!(phrase.is_some(), "{}: missing figure in {template}", self.case.info.name);
        Some(phrase?.text)
    }

    fn assert_figures_for(&self, heading: &str) {
        let Case { info, figures, .. } = self.case;
        dev_assert!(figures.headings.contains(&heading), "{}: {:?} lack {heading:?}", info.name, figures.headings);
    }

    /// The words for a placeholder. `None` if its figure is missing.
    fn phrase(&self, name: &str) -> Option<Phrase> {
        let Some(figure) = self.case.figures.get(name).or_else(|| self.common.get(name)) else {
            return self.setting(name).map(Phrase::from);
        };
        let is_list = matches!(figure, Figure::Several(_));
        Some(Phrase { text: self.text(figure)?, is_list, is_of_first: matches!(figure, Figure::OfFirst(_)) })
    }

    fn text(&self, figure: &Figure) -> Option<String> {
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
            Figure::Several(figures) => figures.text(|figure| self.text(figure).unwrap_or_else(|| "none".to_owned())),
            Figure::OfFirst(figure) => self.text(figure)?,
            Figure::Bound(bound, figure) => Measured { value: self.text(figure)?, bound: *bound }.to_string(),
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

/// Limits a sentence to the first of several instances.
fn in_the_first_case(sentence: &str) -> String {
    match sentence.split_once(' ') {
        Some((word, rest)) if PLAIN_WORDS.contains(&word) => {
            format!("In the first case, {} {rest}", word.to_lowercase())
        }
        _ => format!("In the first case, {sentence}"),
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
