//! Makes cases of the violations that the checks in the models have found. The harm of the broken rule, and the reaction of the
//! other side, decide the severity.

use kafkascope_models::figure::Filled;
use kafkascope_models::model::{First, Harm, Rule, Sender, Violation};
use kafkascope_models::observation::Symbol;

use crate::prelude::*;

figures! {
    /// What the text of any violation can name, besides its own figures.
    pub(crate) struct Circumstances {
        /// The API and version are missing if the rule applies to any API.
        api: Option<ApiKey>,
        version: First<i16>,
        /// The topic, if only one is affected.
        topic: Option<Symbol>,
        /// The other side went on after each message.
        is_accepted: bool,
        /// It closed the connection after each one.
        is_closed: bool,
        /// How many requests were left without an answer, if any.
        ignored: Option<u64>,
        /// A sentence about what became of the requests, without its full stop.
        reaction: Option<String>,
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
    let count = violation.messages.count;
    let topics: Details<Symbol> = violation.topics.iter().map(|topic| cx.names.united(*topic)).collect();
    let figures = figures.and(Circumstances {
        api,
        version: violation.version.clone(),
        topic: topics.common().copied(),
        is_accepted: violation.successes() >= count,
        is_closed: violation.silent_closes() >= count,
        ignored: (violation.ignored > 0).then_some(violation.ignored),
        reaction: reaction(violation),
    });
    let case = cases.add_filled(sender.subject(), &violation.messages, figures).variant(rule.variant);
    case.side = Some(sender.side());
    case.kind = (!rule.variant.is_empty()).then_some(rule.variant);
    case.is_tolerated = violation.is_accepted() && violation.successes() > 0;
    if rule.finding == "inconsistent-log" {
        case.situation("it may be innocent", rule.harm == Harm::Unproven);
    }
    case.topics.clone_from(&violation.topics);
    if let Some(counterpart) = &violation.counterpart {
        case.compare_with(counterpart);
    }
    let api_condition = api.map_or_default(|api| format!("api={} ", cx.api(api)));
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

/// Says an outcome of all requests only if all had it, and otherwise counts them.
fn reaction(violation: &Violation) -> Option<String> {
    let total = violation.messages.count;
    let outcomes = [
        (violation.successes(), "The broker answered without an error", "got a response without an error"),
        (violation.rejected, "The broker returned an error", "got an error"),
        (violation.silent_closes(), "The connection was closed without an answer", "ended in a closed connection"),
        (violation.ignored, "The broker sent no response", "got no response"),
    ];
    let mut parts = Vec::new();
    for (count, of_all, of_some) in outcomes {
        if count >= total {
            return Some(format!("{of_all}{}", if total > 1 { " each time" } else { "" }));
        }
        if count > 0 {
            parts.push(format!("{count} {of_some}"));
        }
    }
    let last = parts.pop()?;
    if parts.is_empty() {
        return Some(format!("Of the {total} requests, {last}"));
    }
    Some(format!("Of the {total} requests, {} and {last}", parts.join(", ")))
}
