//! Decodes what is about to be shown.

use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_protocol::dissect::DecodeOptions;

use super::source::Source;
use super::worker::{Worker, Workers};
use super::{pasted, rows, selected};
use crate::Options;
use crate::message::dissection::packet::Packet;

pub(crate) type RowDecoder = Worker<rows::Job, Vec<rows::ListedRow>>;
/// A message, or why it can't be read.
pub(crate) type Decoded = Result<Box<DecodedMessage<'static>>, String>;

/// Workers that decode the selected message or packet.
pub(crate) struct Decoders {
    pub(crate) message: Worker<u64, Decoded>,
    pub(crate) packet: Worker<u64, Result<Packet, String>>,
}

impl Decoders {
    pub(crate) fn new(decoding: DecodeOptions<'static>, source: &Source, workers: &Workers) -> Self {
        Self {
            message: source.worker(workers, "decoding a message", move |source, number, context| {
                selected::decode(source, decoding, number, context);
            }),
            packet: workers.add("decoding a packet", move |index, number, context| {
                context.reply(selected::packet(index, decoding, number));
            }),
        }
    }
}

/// Creates the worker that decodes the rows of the list.
pub(crate) fn for_rows(options: &Options, source: &Source, workers: &Workers) -> RowDecoder {
    let mut builder = rows::Builder::new(options.decoding, options.zone.clone());
    source.worker(workers, "listing messages", move |source, job: rows::Job, context| match source {
        Source::Capture(index) => rows::decode(index, &mut builder, job, context),
        Source::Pasted(pasted) => context.reply(pasted::rows(pasted, &job.numbers)),
    })
}
