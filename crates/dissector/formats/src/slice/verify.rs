//! Reads a written capture again, to make sure that nothing is left to withhold, and to count the messages that got lost.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};

use kafkascope_index::MessageIndex;
use kafkascope_pipeline::{self as pipeline, CaptureInput, Input, Part, Renderer, Report, Rows};
use kafkascope_protocol::dissect::{FaultSummary, MASK, SecretSet};
use kafkascope_traffic::capture::{Captures, Damage, Reread};
use kafkascope_traffic::conversation::Message;
use kafkascope_traffic::topic_sources;

use super::corrections::{Corrections, Objection};
use super::inventory::{Checklist, Found};
use super::{Redactor, Written, refusal};

/// What a reader makes of a slice.
pub(super) struct Reading {
    /// What is still to withhold. With less context or after a damaged message, bytes are read in another way.
    pub(super) corrections: Corrections,
    /// Number of saved messages that the reader doesn't find, or not with their API.
    pub(super) unrecognized: u64,
}

/// Reads a slice with the options of its capture, and with nothing else that the file doesn't have.
pub(super) fn verify<'p>(
    mut file: &File,
    Written { header_length, inventory }: Written,
    redactor: &Redactor<'p>,
    index: &MessageIndex<'p>,
) -> io::Result<Reading> {
    let failed = |error: &dyn std::fmt::Display| io::Error::other(format!("cannot read the result again: {error}"));
    file.seek(SeekFrom::Start(header_length)).map_err(|error| failed(&error))?;
    if contains_secret(file, redactor).map_err(|error| failed(&error))? {
        return Err(refusal("a secret is still in the result"));
    }
    let mut captures = Captures::new();
    let copy = file.try_clone().map_err(|error| failed(&error))?;
    captures.add_open_file("the result", copy, Reread::No).map_err(|error| failed(&error))?;
    let (report_damage, damage) = std::sync::mpsc::channel();
    let input = CaptureInput {
        topics: topic_sources::stored(&captures),
        options: index.options(),
        jobs: index.jobs(),
        on_damage: Box::new(move |damage: &Damage| _ = report_damage.send(failed(damage))),
        ..CaptureInput::new(captures, index.catalog())
    };
    let mut verifier = Verifier { redactor, checklist: inventory.checklist(), corrections: Corrections::default() };
    pipeline::run(Input::Captures(Box::new(input)), &mut verifier).map_err(|error| failed(&error))?;
    if let Ok(error) = damage.try_recv() {
        return Err(error);
    }
    Ok(Reading { corrections: verifier.corrections, unrecognized: verifier.checklist.unrecognized() })
}

/// Searches the rest of a file, including what isn't part of any message.
fn contains_secret(file: &File, redactor: &Redactor<'_>) -> io::Result<bool> {
    const STEP: u64 = 1 << 20;
    let mut bytes = Vec::new();
    loop {
        let read = file.take(STEP).read_to_end(&mut bytes)?;
        if read == 0 || redactor.secrets.is_empty() {
            return Ok(false);
        }
        if redactor.secrets.find(&bytes, 0).is_some() {
            return Ok(true);
        }
        // A secret can continue in the next part.
        let done = bytes.len().saturating_sub(SecretSet::OVERLAP);
        bytes.drain(..done);
    }
}

/// Redacts messages that were redacted before.
struct Verifier<'r, 'p> {
    redactor: &'r Redactor<'p>,
    checklist: Checklist,
    corrections: Corrections,
}

impl<'p> Report<'p> for Verifier<'_, 'p> {
    type Renderer = Checker<'p>;

    fn renderer(&self) -> Checker<'p> {
        let mut redactor = self.redactor.clone();
        (redactor.is_checking, redactor.is_verifying) = (true, true);
        Checker(redactor)
    }

    fn merge(&mut self, part: &mut Checked) -> io::Result<()> {
        part.size = 0;
        for (found, objection) in part.messages.drain(..) {
            let original = self.checklist.check_off(found);
            let Some(objection) = objection else { continue };
            match original {
                // The reader withholds this body because it lacks the request. The capture has shown what is in it.
                Some(original) if found.lacks_request && original.is_understood => {}
                Some(_) => self.corrections.replace(found.identity, *objection),
                None => self.corrections.remove(*objection),
            }
        }
        Ok(())
    }
}

struct Checker<'p>(Redactor<'p>);

#[derive(Default)]
struct Checked {
    messages: Vec<(Found, Option<Box<Objection>>)>,
    /// The memory of the objections.
    size: usize,
}

impl Part for Checked {
    fn size(&self) -> usize {
        size_of_val(&*self.messages) + self.size
    }
}

impl<'p> Renderer<'p> for Checker<'p> {
    type Part = Checked;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        _: Rows<'_>,
        part: &mut Checked,
        _: &mut dyn FnMut(&mut Checked),
    ) -> FaultSummary {
        let redacted = self.0.redact(message, &mut Vec::new());
        // Captured packets keep their length, so they have asterisks where a generated message would end.
        let rest = message.frame.strip_prefix(redacted.as_slice());
        let is_unchanged = rest.is_some_and(|rest| rest.iter().all(|byte| *byte == MASK));
        let objection = if is_unchanged { None } else { Some(Box::new(Objection::new(message, redacted))) };
        part.size += objection.as_deref().map_or(0, Objection::size);
        part.messages.push((Found::new(message), objection));
        FaultSummary::default()
    }
}
