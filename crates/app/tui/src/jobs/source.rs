//! Where the listed messages come from.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use kafkascope_formats::ndjson::NdjsonWriter;
use kafkascope_index::{MessageBuffer, MessageIndex, Step, Wanted};
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::Side;

use super::worker::{JobContext, Worker, Workers};
use crate::pasted::{Entry, Pasted};

/// Answers the questions about messages that need no capture.
#[derive(Debug, Clone)]
pub(crate) enum Source {
    Capture(Arc<MessageIndex<'static>>),
    Pasted(Arc<Pasted<'static>>),
}

impl Source {
    /// Creates a worker whose jobs get this source.
    pub(crate) fn worker<J, R>(
        &self,
        workers: &Workers,
        name: &'static str,
        mut run: impl FnMut(&Self, J, &JobContext<'_, R>) + Send + 'static,
    ) -> Worker<J, R> {
        let source = self.clone();
        workers.add(name, move |_, job, context| run(&source, job, context))
    }

    pub(crate) fn pasted(&self) -> Option<&Arc<Pasted<'static>>> {
        match self {
            Self::Capture(_) => None,
            Self::Pasted(pasted) => Some(pasted),
        }
    }

    /// The number of messages so far.
    pub(crate) fn len(&self) -> u64 {
        match self {
            Self::Capture(index) => index.len(),
            Self::Pasted(pasted) => pasted.len(),
        }
    }

    /// Decodes a message. If `cancelled` is set meanwhile, the result is incomplete.
    pub(crate) fn decode(
        &self,
        number: u64,
        decoding: DecodeOptions<'static>,
        cancelled: &Arc<AtomicBool>,
    ) -> Result<DecodedMessage<'static>, String> {
        match self {
            Self::Capture(index) => {
                let mut buffer = MessageBuffer::default();
                let message = index.message(number, &mut buffer).map_err(|error| error.to_string())?;
                Ok(DecodedMessage::new(&message, decoding, index, cancelled))
            }
            Self::Pasted(pasted) => {
                Ok(DecodedMessage::pasted(&entry(pasted, number)?.item, number, decoding, cancelled))
            }
        }
    }

    /// A message as a line of JSON.
    pub(crate) fn json(&self, number: u64, decoding: DecodeOptions<'static>) -> Result<Vec<u8>, String> {
        match self {
            Self::Capture(index) => {
                let mut buffer = MessageBuffer::default();
                let message = index.message(number, &mut buffer).map_err(|error| error.to_string())?;
                let mut json = Vec::new();
                NdjsonWriter::new(decoding).message(&mut json, &message);
                Ok(json)
            }
            Self::Pasted(pasted) => Ok(entry(pasted, number)?.item.json(decoding)),
        }
    }

    pub(crate) fn is_request(&self, number: u64) -> bool {
        match self {
            Self::Capture(index) => index.entry(number).is_some_and(|entry| entry.side == Side::Request),
            Self::Pasted(pasted) => pasted.get(number).is_some_and(|entry| entry.row.side == Some(Side::Request)),
        }
    }

    /// The request that a response answers.
    pub(crate) fn request_of(&self, number: u64) -> Option<u64> {
        match self {
            Self::Capture(index) => index.entry(number)?.request,
            Self::Pasted(pasted) => pasted.get(number)?.counterpart.filter(|other| *other < number),
        }
    }

    /// The other message of an exchange.
    ///
    /// # Errors
    /// A sentence that says that there is none.
    pub(crate) fn counterpart(&self, number: u64) -> Result<u64, String> {
        let (other, place) = match self {
            Self::Capture(index) => (index.counterpart(number), "this capture"),
            Self::Pasted(pasted) => (pasted.get(number).and_then(|entry| entry.counterpart), "these bytes"),
        };
        other.ok_or_else(|| format!("#{number} has no matching request or response in {place}"))
    }

    /// The nearest wanted message after or before a number, among those that are listed.
    pub(crate) fn find_next(
        &self,
        from: u64,
        step: Step,
        wanted: Wanted,
        is_listed: impl Fn(u64) -> bool,
    ) -> Option<u64> {
        let pasted = match self {
            Self::Capture(index) => return index.find_next(from, step, wanted, |entry| is_listed(entry.index)),
            Self::Pasted(pasted) => pasted,
        };
        let is_wanted = |number: &u64| match wanted {
            Wanted::Problem => pasted.get(*number).is_some_and(Entry::has_problem),
            Wanted::Request => self.is_request(*number),
            Wanted::Connection(_) => false,
        };
        match step {
            Step::Forward => (from + 1..=pasted.len()).find(is_wanted),
            Step::Backward => (1..from).rfind(is_wanted),
        }
    }
}

fn entry<'a>(pasted: &'a Pasted<'static>, number: u64) -> Result<&'a Entry<'static>, String> {
    pasted.get(number).ok_or_else(|| "there is no such message".to_owned())
}
