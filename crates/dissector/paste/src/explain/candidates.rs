//! Collects all that the bytes may be, with the evidence for each. It leaves out only what can't win.

use kafkascope_protocol::dissect::ResponseLayouts;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_traffic::other_protocols::{OtherProtocol, identify_protocol};

use super::ranking::{Ranked, is_exact_request, rank};
use super::readings::{Basis, Form, Framing, Reading, older_payloads, payloads, requests, responses, responses_of};
use super::stated::Stated;
use super::{Finding, Hint, bodies, header};

/// The readings of some bytes, in no order.
pub(super) struct Candidates<'p> {
    pub(super) readings: Vec<Ranked<'p>>,
    /// What the header or the user says, if the bytes contradict it.
    pub(super) stated: Option<Stated<'p>>,
}

impl<'p> Candidates<'p> {
    pub(super) fn collect(layouts: &ResponseLayouts<'p>, bytes: &[u8], hint: &Hint, framings: &[Framing]) -> Self {
        let catalog = layouts.catalog();
        let named = named_readings(catalog, bytes, hint, framings);
        let mut readings = rank(catalog, bytes, named.iter().copied());
        if readings.first().is_some_and(is_exact_request) {
            return Self { readings, stated: None };
        }
        let stated = readings.first().and_then(|(best, _)| Stated::diagnose(catalog, bytes, hint, &named, best));
        if let Some(stated) = &stated
            && let Some(basis) = header::basis_after_repair(stated)
        {
            for (reading, _) in readings.iter_mut().filter(|(reading, _)| stated.is_same_message(reading)) {
                reading.basis = basis;
            }
        }
        if !matches!(hint, Hint::ResponseOf(..)) {
            readings.extend(rank(catalog, bytes, header::restored(catalog, bytes)));
        }
        if *hint == Hint::None {
            readings.extend(rank(catalog, bytes, other_data(bytes)));
            readings.extend(guesses(layouts, bytes, framings));
            if !readings.iter().any(rules_out_body) {
                readings.extend(rank(catalog, bytes, bodies::fitting(catalog, bytes)));
            }
        }
        Self { readings, stated }
    }
}

/// The readings whose API is named by the user, or else by the header of a request. For each framing, the one in the
/// stated version comes first.
fn named_readings<'p>(catalog: &'p Catalog, bytes: &[u8], hint: &Hint, framings: &[Framing]) -> Vec<Reading<'p>> {
    if let Hint::ResponseOf(key, version) = *hint {
        return framings.iter().flat_map(|framing| responses_of(catalog, bytes, *framing, key, version)).collect();
    }
    let mut readings = Vec::new();
    for framing in framings {
        let versions = requests(catalog, bytes, *framing);
        let Some(basis) = versions.first().map(|stated| header::basis(catalog, bytes, stated)) else { continue };
        readings.extend(versions.into_iter().map(|reading| Reading { basis, ..reading }));
    }
    let is_known_frame = |reading: &Reading<'_>| {
        let Finding::Message { fit, .. } = reading.finding else { return false };
        reading.form == Form::Complete && fit.layout.body.is_some() && fit.assumed_version.is_none()
    };
    // Otherwise the size would pass for Produce in an unknown version, whose body can't have a fault.
    if readings.iter().any(is_known_frame) {
        readings.retain(|reading| reading.form != Form::Unsized);
    }
    readings
}

/// Compares the bytes with the schemas of all responses and payloads.
fn guesses<'p>(layouts: &ResponseLayouts<'p>, bytes: &[u8], framings: &[Framing]) -> Vec<Ranked<'p>> {
    let catalog = layouts.catalog();
    let mut responses: Vec<_> = framings.iter().flat_map(|framing| responses(layouts, bytes, *framing)).collect();
    // A response has no header that would show where it starts, so a size in an odd place has to match.
    responses.retain(|response| !response.has_unmatched_misread_size(bytes));
    let mut guesses = rank(catalog, bytes, responses.iter().copied().chain(payloads(catalog, bytes)));
    if !guesses.iter().any(|guess @ (_, score)| is_exact_frame(guess) && !score.is_odd) {
        // Common mistakes of senders count only if they explain every byte.
        let complete = responses.iter().filter(|reading| reading.form == Form::Complete);
        let headers = complete.map(|reading| reading.with_other_header(catalog));
        let cut = guesses.iter().filter(|(_, score)| !score.is_exact && score.names > 0);
        let mistakes = rank(catalog, bytes, headers.chain(cut.flat_map(|(cut, _)| older_payloads(catalog, cut))));
        guesses.extend(mistakes.into_iter().filter(|(_, score)| score.is_exact && !score.is_odd));
    }
    guesses
}

fn is_exact_frame((reading, score): &Ranked<'_>) -> bool {
    score.is_exact && reading.form == Form::Complete
}

/// Whether a size or a header shows that the bytes start before the body.
fn rules_out_body(candidate @ (reading, _): &Ranked<'_>) -> bool {
    is_exact_frame(candidate) || reading.basis.is_sound_header()
}

/// Recognizes data that isn't a Kafka message by itself: other protocols, batches and captured packets.
fn other_data<'p>(bytes: &[u8]) -> Option<Reading<'p>> {
    let protocol = identify_protocol(bytes)?;
    let is_other_data = match protocol {
        OtherProtocol::Packet(start) => {
            let payload = bytes.get(start..).unwrap_or_default();
            // Packets in packets could exhaust the stack.
            !payload.is_empty() && !matches!(identify_protocol(payload), Some(OtherProtocol::Packet(_)))
        }
        OtherProtocol::ExtraBytes { .. }
        | OtherProtocol::MissingBytes { .. }
        | OtherProtocol::LittleEndianSize(_)
        | OtherProtocol::MissingSize { .. } => false,
        _ => true,
    };
    let form = Form::Misread(protocol);
    let finding = if matches!(protocol, OtherProtocol::RecordBatch(_)) { Finding::Records } else { Finding::Unknown };
    is_other_data.then_some(Reading { start: 0, form, finding, prior: 0, basis: Basis::Signature })
}
