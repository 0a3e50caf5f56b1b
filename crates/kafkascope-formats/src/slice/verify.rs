//! Reads a written capture again, to make sure that nothing is left to withhold.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::num::NonZeroUsize;

use kafkascope_pipeline::{self as pipeline, CaptureInput, Input, Part, Renderer, Report};
use kafkascope_protocol::dissect::FaultSummary;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_traffic::capture::{Captures, Damage, Reread};
use kafkascope_traffic::conversation::{Endpoint, Message, Options};
use kafkascope_traffic::pcapng::PacketBuilder;
use kafkascope_traffic::topic_sources;

use super::secrets::Secrets;
use super::{PacketKey, Redactor, packet_keys};

/// Returns the number of messages, and the packets of those that still have something to withhold: a damaged message can change how
/// the ones after it are read.
pub(super) fn verify<'p>(
    file: &mut File,
    redactor: &Redactor<'p>,
    (catalog, jobs): (&'p Catalog, NonZeroUsize),
    ports: BTreeSet<u16>,
    comments: &[String],
) -> Result<(u64, Vec<PacketKey>), String> {
    let failed = |error: &dyn std::fmt::Display| format!("cannot read the result again: {error}");
    // A password can be a word of the file header, which is constant apart from names that were searched before.
    let mut header = Vec::new();
    PacketBuilder::with_comments(&mut header, comments);
    file.seek(SeekFrom::Start(header.len() as u64)).map_err(|error| failed(&error))?;
    if contains_secret(file, redactor).map_err(|error| failed(&error))? {
        return Err("nothing written: a secret is still in the result".to_owned());
    }
    let mut captures = Captures::new();
    let copy = file.try_clone().map_err(|error| failed(&error))?;
    captures.add_open_file("the result", copy, Reread::No).map_err(|error| failed(&error))?;
    let decode_as = ports.into_iter().map(|port| (Endpoint::from(port), true)).collect();
    let (report_damage, damage) = std::sync::mpsc::channel();
    let input = CaptureInput {
        topics: topic_sources::stored(&captures),
        options: Options { max_frame: u32::MAX >> 1, decode_as, max_buffered: usize::MAX, check_checksums: true },
        jobs,
        on_damage: Box::new(move |damage: &Damage| _ = report_damage.send(failed(damage))),
        ..CaptureInput::new(captures, catalog)
    };
    let mut verifier = Verifier { redactor, changed: Vec::new() };
    let summary = pipeline::run(Input::Captures(Box::new(input)), &mut verifier).map_err(|error| failed(&error))?;
    damage.try_recv().map_or(Ok((summary.messages.messages, verifier.changed)), Err)
}

/// Searches the rest of a file, including what isn't part of any message.
fn contains_secret(file: &mut File, redactor: &Redactor<'_>) -> io::Result<bool> {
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
        if self.0.redact(message, &mut Vec::new()) != message.frame {
            part.0.extend(packet_keys(message));
        }
        FaultSummary::default()
    }
}
