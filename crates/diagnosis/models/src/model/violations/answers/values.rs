//! Whether a result without an error has the values that success needs.

use std::cell::LazyCell;
use std::net::SocketAddr;

use kafkascope_base::bounded::Recent;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_protocol::answer::{Breach, Requirement, Success};
use kafkascope_protocol::protocol::ApiKey;

use super::{cited, harmful_if};
use crate::model::partitions::{EARLIEST, LATEST, is_read_committed};
use crate::model::violations::figures::invalid_response_value::{
    NegativeError, NegativeOffset, Sentinel, UnaskedSession, Unlisted, WrongValue,
};
use crate::model::violations::{Harm, Rule, Violations};
use crate::model::{Citation, Offset};
use crate::observation::{Field, Observation, Outlined};

const SENTINEL: Rule = Rule { finding: "invalid-response-value", variant: "", harm: Harm::Known };
const UNLISTED: Rule = Rule { variant: "unlisted", ..SENTINEL };
const ERROR_CODE: Rule = Rule { variant: "error-code", harm: Harm::None, ..SENTINEL };
const SESSION: Rule = Rule { variant: "session", harm: Harm::None, ..SENTINEL };

/// Two unlisted values that are further apart may be two harmless races.
const SAME_INCIDENT: Duration = Duration::from_seconds(60);
const MAX_UNLISTED: usize = 1024;
/// `UNKNOWN_SERVER_ERROR`. Newer releases only add positive codes.
const LOWEST_ERROR_CODE: i64 = -1;

/// Reports the values in outlines that don't meet their requirements.
#[derive(Debug, Default)]
pub(super) struct Breaches {
    /// When each broker last referred to a value that it didn't list.
    unlisted: Recent<(SocketAddr, String), Time, MAX_UNLISTED>,
}

impl Breaches {
    pub(super) fn check(
        &mut self,
        request: &Observation<'_>,
        response: &Observation<'_>,
        answer: &Outlined<'_>,
        violations: &mut Violations,
    ) {
        let asked = request.outline.as_ref().map(|question| &question.outline);
        for breach in answer.outline.breaches(asked) {
            // Kafka lists brokers and leaders at different moments, so once proves nothing.
            if matches!(breach.requirement, Requirement::Among(_)) {
                let previous = self.unlisted.insert((response.broker, breach.value.clone()), response.time);
                if previous.is_none_or(|time| response.time - time > SAME_INCIDENT) {
                    continue;
                }
            }
            add_breach(&breach, request, response, answer, violations);
        }
    }
}

#[inline]
pub(super) fn check_error_codes(response: &Observation<'_>, violations: &mut Violations) {
    if let Some((_, error)) = response.rows_with(Field::Error).find(|(_, error)| error.int() < LOWEST_ERROR_CODE) {
        violations.add(ERROR_CODE, response, Some(error)).describe(NegativeError { value: error.int() });
    }
}

pub(super) fn check_produce(request: &Observation<'_>, response: &Observation<'_>, violations: &mut Violations) {
    let has_records = || request.carried.iter().all(|carried| carried.all.records > 0);
    check_offsets(request, response, &[Field::BaseOffset, Field::LogStartOffset], has_records, violations);
}

pub(super) fn check_fetch(request: &Observation<'_>, response: &Observation<'_>, violations: &mut Violations) {
    check_fetched_offsets(request, response, violations);
    check_session_id(request, response, violations);
}

fn check_fetched_offsets(request: &Observation<'_>, response: &Observation<'_>, violations: &mut Violations) {
    let fields = [Field::HighWatermark, Field::LastStableOffset, Field::LogStartOffset];
    let always = || true;
    check_offsets(request, response, &fields, always, violations);
}

/// Checks the offsets that producers and consumers need, whatever they have asked for.
pub(super) fn check_without_request(
    placeholder: &Observation<'_>,
    response: &Observation<'_>,
    violations: &mut Violations,
) {
    match response.key {
        Some(ApiKey::PRODUCE) => check_produce(placeholder, response, violations),
        Some(ApiKey::FETCH) => check_fetched_offsets(placeholder, response, violations),
        _ => {}
    }
}

pub(super) fn check_list_offsets(request: &Observation<'_>, response: &Observation<'_>, violations: &mut Violations) {
    // A lookup by time finds nothing after the last record.
    let asks_for_ends = || request.rows_with(Field::Timestamp).all(|(_, time)| matches!(time.int(), EARLIEST | LATEST));
    check_offsets(request, response, &[Field::Offset], asks_for_ends, violations);
}

fn add_breach(
    breach: &Breach<'_>,
    request: &Observation<'_>,
    response: &Observation<'_>,
    answer: &Outlined<'_>,
    violations: &mut Violations,
) {
    // The field whose values are allowed, as `Message.field`.
    let other = breach.requirement.other().map(|path| path.split_once('.').unwrap_or_default());
    let rule = harmful_if(breach.is_harmful, if other.is_some() { UNLISTED } else { SENTINEL });
    let violation = violations.add_with(rule, response, || Some(cited(breach.evidence.clone())));
    let value = WrongValue {
        field: breach.field.to_owned(),
        value: breach.value.clone(),
        subject: Some(answer.outline.subject(breach.entry, &answer.topics)).filter(|subject| !subject.is_empty()),
        is_required: breach.is_harmful,
    };
    let Some((other_message, other_field)) = other else {
        let lowest = if let Requirement::Min(lowest) = breach.requirement { Some(lowest) } else { None };
        violation.describe(Sentinel { value, lowest });
        return;
    };
    let is_echo = other_message.ends_with("Request");
    let allowed = Some(breach.allowed.join(", ")).filter(|list| !list.is_empty());
    violation.describe(Unlisted { value, other: other_field.to_owned(), is_echo, allowed });
    if is_echo {
        violation.contradicts(Citation::of(request));
    }
}

/// Looks for a negative offset in a partition without an error. `must_exist` is only asked if there is one.
fn check_offsets(
    request: &Observation<'_>,
    response: &Observation<'_>,
    fields: &[Field],
    must_exist: impl FnOnce() -> bool,
    violations: &mut Violations,
) {
    let must_exist = LazyCell::new(must_exist);
    for (row, fact) in response.facts().filter(|(_, fact)| fact.int() < 0 && fields.contains(&fact.field)) {
        if row.get(Field::Error).is_some() || !*must_exist {
            continue;
        }
        let Some((field, place)) = fact.schema().zip(row.place()) else { continue };
        let Some(success) = Success::of(&field.path, response.version) else { continue };
        let is_asked_for = fact.field != Field::LastStableOffset || is_read_committed(request);
        let is_required = success.is_harmful && is_asked_for;
        let violation = violations.add(harmful_if(is_required, SENTINEL), response, Some(fact));
        let (topic, _) = place;
        violation.affects(topic).describe(NegativeOffset {
            field: field.name.to_string(),
            value: Offset::new(fact.int()),
            subject: place,
            is_required,
            lowest: Offset::ZERO,
        });
    }
}

/// Only a full fetch that asks for a session gets a new one (KIP-227).
fn check_session_id(request: &Observation<'_>, response: &Observation<'_>, violations: &mut Violations) {
    let Some(given) = response.top().get(Field::SessionId) else { return };
    let epoch = request.top().int(Field::SessionEpoch);
    let is_sessionless = epoch < Some(0);
    let is_incremental = epoch > Some(0);
    let asked = if is_incremental { request.top().int(Field::SessionId) } else { None };
    let is_other_session = is_incremental && asked != Some(given.int());
    if is_sessionless || is_other_session {
        let violation = violations.add(SESSION, response, Some(given));
        violation.describe(UnaskedSession { value: given.int(), asked }).contradicts(Citation::of(request));
    }
}
