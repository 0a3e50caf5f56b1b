//! Decides which readings take part in the ranking. If none does, the bytes aren't recognized.

use kafkascope_protocol::dissect::{PayloadVersion, payload_version};
use kafkascope_protocol::protocol::{Catalog, Field, Plan, SchemaKind, Type};

use super::{CONVINCING, Kind, Ranked, is_cut_request, is_exact_request, is_proved_body};
use crate::explain::readings::{Basis, Form};
use crate::explain::score::Score;
use crate::explain::stated::Stated;
use crate::explain::{Finding, Hint};
use crate::notation::frame_length;

/// Less evidence than this is accidental.
const MIN_EVIDENCE: i32 = 14;

pub(super) fn retain_admitted(
    bytes: &[u8],
    hint: &Hint,
    candidates: &mut Vec<Ranked<'_>>,
    stated: Option<&Stated<'_>>,
) {
    // A size that matches is no correlation id, unless the message fits exactly without it.
    if candidates.iter().any(|(reading, _)| reading.form == Form::Complete) {
        candidates.retain(|(reading, score)| reading.form != Form::Unsized || score.is_exact);
        // Neither is it the start of an offset.
        candidates.retain(|(reading, score)| reading.basis != Basis::Signature || !score.is_odd);
    }
    if let Some(stated) = stated {
        candidates.retain(|candidate| !is_refuted(candidate, stated));
    }
    if *hint == Hint::None {
        candidates.retain(|candidate| has_evidence(bytes, candidate));
    }
}

/// To say that the sender used another version or header, a reading must explain every byte.
pub(super) fn blames_sender_without_proof(catalog: &Catalog, (reading, score): &Ranked<'_>) -> bool {
    let blames_sender = reading.overrules_version(catalog) || reading.has_wrong_header(catalog);
    blames_sender && (!score.is_exact || score.has_unknown_tags)
}

/// Whether a reading has another framing, version or header than stated, although the search for mistakes speaks
/// against that.
fn is_refuted(candidate @ (reading, score): &Ranked<'_>, stated: &Stated<'_>) -> bool {
    // It can't win, but a note may name it.
    if reading.basis == Basis::OtherVersion {
        return false;
    }
    let is_named_by_user = matches!(reading.basis, Basis::Api | Basis::AskedVersion);
    if is_named_by_user && !stated.is_same_message(reading) {
        return stated.has_repair() && !score.is_exact;
    }
    if !stated.has_alternative(reading) {
        return false;
    }
    let is_complete = reading.form == Form::Complete;
    if reading.is_request() && is_complete && !stated.is_sure() {
        // The broker reads the version in the header, so that tree shows where it fails.
        return true;
    }
    if stated.blames_layout() {
        return false;
    }
    if !score.is_exact {
        return stated.has_repair() || is_complete;
    }
    stated.has_repair() && !stated.is_repaired_to(reading) && !stated.is_replaced_by(candidate)
}

/// Whether something speaks for a reading. That nothing contradicts it isn't enough: any bytes are valid numbers.
fn has_evidence(bytes: &[u8], candidate @ (reading, score): &Ranked<'_>) -> bool {
    if reading.basis == Basis::Body {
        return is_plausible_body(bytes, score);
    }
    if reading.basis == Basis::Signature || reading.basis.is_sound_header() {
        return true;
    }
    // However many faults follow, a size that matches and a client id are no accident.
    if reading.is_request() && reading.has_schema() && reading.form == Form::Complete && score.names > 0 {
        return true;
    }
    if is_exact_request(candidate) || is_cut_request(candidate) || score.has_checksum && score.is_sound {
        return true;
    }
    let is_evident = match reading.finding {
        _ if reading.is_request() => score.is_exact || score.names > 0 || reading.form == Form::Complete,
        Finding::Payload(plan) => is_evident_payload(bytes, plan, score),
        _ => is_evident_response(bytes, candidate),
    };
    is_evident && (score.bits >= MIN_EVIDENCE || Kind::of(candidate) >= Kind::FlawlessWithSize)
}

fn is_evident_response(bytes: &[u8], (reading, score): &Ranked<'_>) -> bool {
    if score.is_exact && matches!(reading.form, Form::Complete | Form::DoubledSize | Form::Misread(_)) {
        return true;
    }
    // Neither sizes nor correlation ids are negative.
    if bytes.first().is_some_and(|byte| *byte >= 0x80) {
        return false;
    }
    if !score.is_exact {
        return score.is_sound && score.has_name() && !score.is_odd && reading.form != Form::WrongSize;
    }
    let has_usual_numbers = reading.form == Form::Unsized && !score.is_odd && score.bits >= CONVINCING;
    score.has_name() || has_usual_numbers
}

fn is_evident_payload(bytes: &[u8], plan: &Plan, score: &Score) -> bool {
    if !score.is_exact {
        // Payloads have no size, so nearly anything could be a truncated one.
        return score.is_sound && score.has_name() && !score.is_odd && score.bits >= CONVINCING;
    }
    // The zeros before the id of a schema are no version.
    let has_version = plan.kind != SchemaKind::CoordinatorKey
        && matches!(payload_version(plan, bytes), PayloadVersion::Version(_))
        && !matches!(bytes, [0, 0, 0, 0, 1..=255, ..]);
    // Any bytes of the right length fit a payload that has only numbers.
    let is_number = |field: &Field| matches!(field.ty, Type::Int8 | Type::Int16 | Type::Int32 | Type::Int64);
    let has_structure = plan.kind != SchemaKind::Data || plan.flexible || !plan.fields().iter().all(is_number);
    score.has_name() || has_version && has_structure && !score.is_odd
}

fn is_plausible_body(bytes: &[u8], score: &Score) -> bool {
    if score.is_odd || score.has_binary_text || score.has_unknown_tags {
        return false;
    }
    // Every frame fits a body that is only bytes with their length.
    is_proved_body(score) || score.bits >= MIN_EVIDENCE && frame_length(bytes) != Some(bytes.len())
}
