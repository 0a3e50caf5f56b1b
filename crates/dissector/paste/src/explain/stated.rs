//! The reading that a header or the user calls for although the bytes contradict it, and its possible mistakes.

use kafkascope_protocol::dissect::{DecodeOptions, LayoutMatch, MessageLayout};
use kafkascope_protocol::protocol::{Catalog, Plan};
use kafkascope_protocol::repair::{Diagnosis, Kind, Repairer};

use super::ranking::Ranked;
use super::readings::{Form, Reading};
use super::score::{Score, score};
use super::{Finding, Hint};

/// A reading that is called for, but doesn't fit.
pub(super) struct Stated<'p> {
    pub(super) reading: Reading<'p>,
    pub(super) layout: MessageLayout<'p>,
    diagnosis: Option<Diagnosis>,
    /// The bodies that the message has after each of its repairs.
    repaired_bodies: Vec<&'p Plan>,
    /// The evidence for the message after its likeliest repair.
    pub(super) repaired: Option<Score>,
}

impl<'p> Stated<'p> {
    /// Diagnoses the first of the `named` readings that has the framing of the `best` one. `None` if it fits, or only
    /// ends early.
    pub(super) fn diagnose(
        catalog: &'p Catalog,
        bytes: &[u8],
        hint: &Hint,
        named: &[Reading<'p>],
        best: &Reading<'p>,
    ) -> Option<Self> {
        // If only the body was pasted, that is no mistake of its sender.
        let is_only_body = !best.has_header() && best.form == Form::Unsized;
        if is_only_body || matches!(hint, Hint::ResponseOf(_, None)) {
            return None;
        }
        let reading = *named.iter().find(|reading| reading.has_framing_of(best))?;
        let Finding::Message { key, version, fit: LayoutMatch { layout, assumed_version: None } } = reading.finding
        else {
            return None;
        };
        if layout.body.is_none() || !is_contradicted(&reading, &score(catalog, &reading, bytes)) {
            return None;
        }
        let frame = bytes.get(reading.start..)?;
        let diagnosis = Repairer::default().diagnose(DecodeOptions::new(catalog), &layout, frame);
        let repairs = diagnosis.iter().flat_map(|diagnosis| &diagnosis.repairs);
        let messages: Vec<_> = repairs.filter_map(|repair| repair.apply(catalog, &layout, frame)).collect();
        let repaired = messages.first().map(|(layout, frame)| {
            let finding =
                Finding::Message { key, version, fit: LayoutMatch { layout: *layout, assumed_version: None } };
            score(catalog, &Reading { start: 0, finding, ..reading }, frame)
        });
        let repaired_bodies = messages.iter().filter_map(|(layout, _)| layout.body).collect();
        Some(Self { reading, layout, diagnosis, repaired_bodies, repaired })
    }

    /// Whether the mistake is known.
    pub(super) fn is_sure(&self) -> bool {
        self.diagnosis.as_ref().is_some_and(|diagnosis| diagnosis.sure_repair().is_some())
    }

    pub(super) fn has_repair(&self) -> bool {
        self.likeliest_mistake().is_some()
    }

    /// Whether the likeliest mistake is another version or header.
    pub(super) fn blames_layout(&self) -> bool {
        matches!(self.likeliest_mistake(), Some(Kind::Version | Kind::Header))
    }

    fn likeliest_mistake(&self) -> Option<Kind> {
        Some(self.diagnosis.as_ref()?.repairs.first()?.mistakes.first()?.kind)
    }

    /// Whether the mistakes are those of a reading, so that they are shown with it.
    pub(super) fn applies_to(&self, winner @ (reading, _): &Ranked<'_>) -> bool {
        let is_replaced = self.has_alternative(reading) && self.is_replaced_by(winner);
        self.is_same_message(reading) && !reading.basis.is_restored_header() && !is_replaced
    }

    /// Whether a reading is of the same API, side and framing.
    pub(super) fn is_same_message(&self, other: &Reading<'_>) -> bool {
        let (Finding::Message { key, .. }, Finding::Message { key: other_key, .. }) =
            (self.reading.finding, other.finding)
        else {
            return false;
        };
        key == other_key && self.reading.is_request() == other.is_request() && self.reading.has_framing_of(other)
    }

    /// Whether a reading is the same message in another version, or with another header.
    pub(super) fn has_alternative(&self, other: &Reading<'_>) -> bool {
        let Finding::Message { fit, .. } = other.finding else { return false };
        let versions = |layout: &MessageLayout<'_>| [layout.header, layout.body].map(|plan| plan.map(|it| it.version));
        self.is_same_message(other) && versions(&fit.layout) != versions(&self.layout)
    }

    /// Whether one of the repairs leads to the body of a reading.
    pub(super) fn is_repaired_to(&self, other: &Reading<'_>) -> bool {
        let Finding::Message { fit, .. } = other.finding else { return false };
        fit.layout.body.is_some_and(|body| self.repaired_bodies.iter().any(|repaired| body.decodes_like(repaired)))
    }

    /// Whether a reading fits without any of the repairs: as a body alone, or by the fields of its version.
    pub(super) fn is_replaced_by(&self, (other, score): &Ranked<'_>) -> bool {
        let blames_field = matches!(self.likeliest_mistake(), Some(Kind::MissingField | Kind::SurplusField));
        score.is_exact && (!other.has_header() || blames_field && !self.is_repaired_to(other))
    }
}

fn is_contradicted(reading: &Reading<'_>, score: &Score) -> bool {
    match reading.form {
        Form::Complete => !score.is_exact,
        Form::Unsized => !score.is_sound,
        Form::Truncated(_) | Form::WrongSize => true,
        Form::DoubledSize | Form::Misread(_) => false,
    }
}
