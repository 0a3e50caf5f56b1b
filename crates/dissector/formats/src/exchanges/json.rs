//! An exchange as a line of JSON, with an object for each of its messages.

use std::io::{self, Write};
use std::num::NonZeroUsize;

use kafkascope_pipeline::LARGE;
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary};
use kafkascope_query::exchange::{Listed, Outcome};
use kafkascope_query::history::History;
use kafkascope_traffic::conversation::{Message, Unanswered};

use super::Summarized;
use crate::ndjson::NdjsonWriter;
use crate::tree_json::TreeJsonWriter;

/// What the object of a message contains.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    HeaderAndBody,
    Tree,
}

/// Writes the objects of messages on one thread.
pub(super) struct ObjectWriter<'p> {
    shape: Shape,
    messages: NdjsonWriter<'p>,
    trees: TreeJsonWriter<'p>,
    line: Vec<u8>,
}

impl<'p> ObjectWriter<'p> {
    pub(super) fn new(shape: Shape, decoding: DecodeOptions<'p>, jobs: NonZeroUsize) -> Self {
        let trees = TreeJsonWriter::new(decoding).with_jobs(jobs);
        Self { shape, messages: NdjsonWriter::new(decoding), trees, line: Vec::new() }
    }

    pub(super) fn object(&mut self, message: &Message<'_, 'p>, history: Option<&History>) -> (Box<[u8]>, FaultSummary) {
        self.line.clear();
        let faults = match self.shape {
            Shape::HeaderAndBody => self.messages.message_with_history(&mut self.line, message, history),
            Shape::Tree => self.trees.message(&mut self.line, message, |_| {}),
        };
        self.line.pop_if(|last| *last == b'\n');
        // A copy of a large message would double its memory.
        let object =
            if self.line.len() >= LARGE { std::mem::take(&mut self.line).into() } else { self.line.as_slice().into() };
        (object, faults)
    }
}

/// Appends the line of an exchange to `text`. A large message goes directly to `out`, after the text before it.
pub(super) fn write_line(
    item: &Listed<Summarized>,
    has_reached_limit: bool,
    text: &mut Vec<u8>,
    out: &mut dyn Write,
) -> io::Result<()> {
    let Listed::Exchange(exchange) = item else { return Ok(()) };
    for (key, half) in [("{\"request\":", exchange.request()), (",\"response\":", exchange.response())] {
        text.extend_from_slice(key.as_bytes());
        let object = half.map_or(b"null".as_slice(), |half| &half.object);
        if object.len() >= LARGE {
            out.write_all(text)?;
            text.clear();
            out.write_all(object)?;
        } else {
            text.extend_from_slice(object);
        }
    }
    // Without this mark, it would seem that the request never gets a response.
    let may_still_be_answered = matches!(exchange.outcome, Outcome::Unanswered(Unanswered::Waiting(_), _));
    if may_still_be_answered || has_reached_limit && exchange.outcome == Outcome::Pending {
        text.extend_from_slice(b",\"outcome\":\"pending\"");
    }
    text.extend_from_slice(b"}\n");
    Ok(())
}
