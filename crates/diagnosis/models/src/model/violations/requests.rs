//! Well-formed requests that Apache Kafka's brokers refuse, for a value or for naming a subject twice.
//!
//! They need no response. But controllers and earlier releases accept some, so one that succeeds is harmless.

use kafkascope_protocol::protocol::ApiKey;
use kafkascope_protocol::refusal::Refusal;

use super::figures::malformed_request::RefusedValue;
use super::figures::repeated_subject::NamedTwice;
use super::{Harm, Rule, Violations};
use crate::model::CitedField;
use crate::observation::{Observation, Outlined};

pub(super) const VALUE: Rule = Rule { finding: "malformed-request", variant: "value", harm: Harm::IfRefused };
pub(super) const TWICE: Rule = Rule { finding: "repeated-subject", variant: "", harm: Harm::IfRefused };

#[inline]
pub(super) fn check(request: &Observation<'_>, violations: &mut Violations) {
    if let Some(refusal) = &request.refusal
        && request.is_whole()
    {
        add_value(request, refusal, violations);
    }
    if let Some(outlined) = &request.outline
        && let Some(outcome) = outcome_of_repetition(request)
        && request.is_whole()
    {
        check_repetition(request, outlined, outcome, violations);
    }
}

#[cold]
fn add_value(request: &Observation<'_>, refusal: &Refusal, violations: &mut Violations) {
    let violation = violations.add_at(VALUE, request, (&refusal.path, refusal.span));
    violation.describe(RefusedValue {
        field: refusal.field.clone(),
        statement: refusal.statement.clone(),
        codes: refusal.codes.clone(),
        consequence: refusal.consequence.clone(),
    });
}

/// What Apache Kafka 4.4 does about a subject that occurs twice. Other APIs accept that, but for those of SCRAM
/// credentials, in which Kafka's own client leaves the repetition for the broker to judge.
fn outcome_of_repetition(request: &Observation<'_>) -> Option<&'static str> {
    match request.key? {
        ApiKey::LIST_OFFSETS if request.version > 0 => Some("returns INVALID_REQUEST"),
        // CreateTopics, DeleteTopics, CreatePartitions and IncrementalAlterConfigs
        ApiKey(19 | 20 | 37 | 44) => Some("returns INVALID_REQUEST"),
        // AlterConfigs
        ApiKey(33) => Some("throws an exception and never answers"),
        _ => None,
    }
}

fn check_repetition(request: &Observation<'_>, outlined: &Outlined<'_>, outcome: &str, violations: &mut Violations) {
    let Outlined { outline, topics } = outlined;
    let Some(entry) = outline.repeated() else { return };
    let cite = || outline.cite(entry, outline).map(|evidence| CitedField::new(evidence.path, evidence.span));
    let violation = violations.add_with(TWICE, request, cite);
    violation.describe(NamedTwice { subject: outline.subject(entry, topics), outcome: outcome.to_owned() });
}
