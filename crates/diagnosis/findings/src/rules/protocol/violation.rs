//! Makes cases of the violations that the checks in the models have found. The harm of the broken rule, and the reaction of the
//! other side, decide the severity.

use kafkascope_models::figure::Filled;
use kafkascope_models::model::{Harm, Rule, Sender, Violation};

use crate::prelude::*;

figures! {
    /// What the text of any violation can name, besides its own figures.
    pub(crate) struct Circumstances {
        /// The API and version are missing if the rule applies to any API.
        api: Option<ApiKey>,
        version: Option<i16>,
        is_accepted: bool,
        /// How many requests got no error, if others had another fate.
        successes: Option<u64>,
        /// How many requests were left without an answer, if any.
        ignored: Option<u64>,
        is_rejected: bool,
        is_closed: bool,
    }
}

/// The messages of one API in which one sender broke one rule.
#[derive(Clone, Copy)]
pub(super) struct Broken<'m> {
    pub rule: Rule,
    pub sender: Sender,
    pub api: Option<ApiKey>,
    pub violation: &'m Violation,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for broken in of_finding(cx, cx.rule) {
        add(cx, cases, broken, broken.violation.figures.clone().unwrap_or_default());
    }
}

/// The violations that belong to the finding with this name.
pub(super) fn of_finding<'c>(cx: &'c Context<'_>, finding: &'c str) -> impl Iterator<Item = Broken<'c>> {
    let rows = cx.conformance.violations.all.rows();
    rows.map(|(&(rule, sender, api), violation)| Broken { rule, sender, api, violation })
        .filter(move |broken| broken.rule.finding == finding)
}

pub(super) fn add<'c>(cx: &Context<'_>, cases: &'c mut Cases, broken: Broken<'_>, figures: Filled) -> &'c mut Case {
    let Broken { rule, sender, api, violation } = broken;
    let is_accepted = violation.is_accepted() && violation.successes() > 0;
    let figures = figures.and(Circumstances {
        api,
        version: (violation.version >= 0).then_some(violation.version),
        is_accepted,
        successes: violation.has_other_outcomes().then(|| violation.successes()),
        ignored: (violation.ignored > 0).then_some(violation.ignored),
        is_rejected: violation.rejected > 0,
        is_closed: violation.closed > 0 && !is_accepted,
    });
    let case = cases.add_filled(sender.subject(), &violation.messages, figures).variant(rule.variant);
    case.side = Some(sender.side());
    case.kind = (!rule.variant.is_empty()).then_some(rule.variant);
    case.is_tolerated = is_accepted;
    case.topics.clone_from(&violation.topics);
    if let Some(counterpart) = &violation.counterpart {
        case.tally.cite_counterpart(counterpart);
    }
    let api_condition = api.map(|api| format!("api={} ", cx.api(api))).unwrap_or_default();
    case.filter(format!("{api_condition}type={}", sender.side().as_str()));
    match rule.harm {
        Harm::None => case.severity(Severity::Note),
        Harm::Unproven => {
            case.is_prominent = true;
            case.severity(Severity::Note)
        }
        Harm::IfRefused if violation.is_unopposed() => case.severity(Severity::Note),
        // Kafka reads such a batch, so only a refusal in the capture makes it an error.
        Harm::IfRefused if rule.variant == "container" && violation.rejected + violation.closed == 0 => {
            case.severity(Severity::Warning)
        }
        Harm::IfRefused | Harm::Known => case,
    }
}
