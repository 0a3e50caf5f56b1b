//! Reads a written capture again, to make sure that nothing is left to withhold.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};

use kafkascope_index::MessageIndex;
use kafkascope_pipeline::{self as pipeline, CaptureInput, Input, Part, Renderer, Report};
use kafkascope_protocol::dissect::FaultSummary;
use kafkascope_traffic::capture::{Captures, Damage, Reread};
use kafkascope_traffic::conversation::Message;
use kafkascope_traffic::topic_sources;

use super::redact::MASK;
use super::secrets::Secrets;
use super::{PacketKey, Redactor, Written, packet_keys, refusal};

/// Returns the number of messages, and the packets of those that still have something to withhold: a damaged message can change how
/// the ones after it are read.
pub(super) fn verify<'p>(
    mut file: &File,
    Written { header_length, options }: Written,
    redactor: &Redactor<'p>,
    index: &MessageIndex<'p>,
) -> io::Result<(u64, Vec<PacketKey>)> {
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
        options,
        jobs: index.jobs(),
        on_damage: Box::new(move |damage: &Damage| _ = report_damage.send(failed(damage))),
        ..CaptureInput::new(captures, index.catalog())
    };
    let mut verifier = Verifier { redactor, changed: Vec::new() };
    let summary = pipeline::run(Input::Captures(Box::new(input)), &mut verifier).map_err(|error| failed(&error))?;
    damage.try_recv().map_or(Ok((summary.messages.messages, verifier.changed)), Err)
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
        let done = bytes.len().saturating_sub(Secrets::OVERLAP);
        bytes.drain(..done);
    }
}

/// Redacts messages that were redacted before.
struct Verifier<'r, 'p> {
    redactor: &'r Redactor<'p>,
    changed: Vec<PacketKey>,
}

impl<'p> Report<'p> for Verifier<'_, 'p> {
    type Renderer = Checker<'p>;

    fn renderer(&self) -> Checker<'p> {
        let mut redactor = self.redactor.clone();
        (redactor.is_checking, redactor.is_verifying) = (true, true);
        Checker(redactor)
    }

    fn merge(&mut self, Changed(messages): &mut Changed) -> io::Result<()> {
        self.changed.append(messages);
        Ok(())
    }
}

struct Checker<'p>(Redactor<'p>);

#[derive(Default)]
struct Changed(Vec<PacketKey>);

impl Part for Changed {
    fn size(&self) -> usize {
        size_of_val(&*self.0)
    }
}

impl<'p> Renderer<'p> for Checker<'p> {
    type Part = Changed;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        part: &mut Changed,
        _: &mut dyn FnMut(&mut Changed),
    ) -> FaultSummary {
        let redacted = self.0.redact(message, &mut Vec::new());
        // Captured packets keep their length, so they have asterisks where a generated message would end.
        let rest = message.frame.strip_prefix(redacted.as_slice());
        if rest.is_none_or(|rest| rest.iter().any(|byte| *byte != MASK)) {
            part.0.extend(packet_keys(message));
        }
        FaultSummary::default()
    }
}
