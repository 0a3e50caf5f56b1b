//! The repair of a message in which only the checksums of batches are wrong.

use kafkascope_base::text::spaced_hex;

use super::inspection::Inspection;
use super::{Diagnosis, Kind, Mistake, Region, Repair};
use crate::dissect::{DecodeOptions, Fault, FaultKind, MessageLayout, path_in_text};

/// `None` if the message has another mistake, or a wrong checksum that is withheld or in compressed data.
pub(super) fn diagnose<'p>(options: DecodeOptions<'p>, layout: &MessageLayout<'p>, frame: &[u8]) -> Option<Diagnosis> {
    if !layout.body?.has_records() || layout.truncated > 0 {
        return None;
    }
    let Inspection { verdict, mistakes: faults, withheld, records, .. } =
        Inspection::with_records(options, layout, frame);
    let fault = faults.first()?;
    let mistakes: Vec<Mistake> = faults.iter().map(wrong_checksum).collect::<Option<_>>()?;
    let edit =
        |mistake: &Mistake| Some((mistake.span.start as usize..mistake.span.end() as usize, mistake.expected.clone()?));
    let edits = mistakes.iter().map(edit).collect::<Option<_>>()?;
    let first = mistakes.into_iter().next()?;
    Some(Diagnosis {
        verdict,
        symptom: Mistake { kind: Kind::Unexplained, expected: None, text: fault.text_in(frame), ..first.clone() },
        fault: Some(fault.clone()),
        repairs: vec![Repair { mistakes: vec![first], edits, versions: None, cost: 0, prior: 0 }],
        more: 0,
        misread_from: None,
        region: Region::Records,
        // The repair moves no bytes, so those that are withheld stay so.
        has_withheld: false,
        reception: None,
        // Unless a mistake explains a checksum, it may be right for data that was changed later.
        is_sure: faults.iter().all(|fault| matches!(fault.kind, FaultKind::Crc { mistake: Some(_), .. })),
        is_torn: false,
        ends_early: false,
        is_searched: false,
        is_over_budget: false,
        withheld,
        records,
    })
}

fn wrong_checksum(fault: &Fault) -> Option<Mistake> {
    let (FaultKind::Crc { computed: Some(computed), mistake }, 0) = (fault.kind, fault.span.buffer) else {
        return None;
    };
    let expected = computed.to_be_bytes();
    let cause = mistake.map_or_default(|mistake| format!(", but {mistake}"));
    let text = format!("{} should be {}{cause}", path_in_text(&fault.path), spaced_hex(&expected));
    Some(Mistake {
        kind: Kind::Checksum,
        path: fault.path.clone(),
        span: fault.span,
        expected: Some(expected.to_vec()),
        text,
        label: format!("expected {}", spaced_hex(&expected)),
    })
}
