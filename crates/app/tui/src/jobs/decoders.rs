//! Decodes what is about to be shown.

use kafkascope_inspect::decoded::DecodedMessage;

use super::source::Source;
use super::worker::{Worker, Workers};
use super::{pasted, rows, selected};
use crate::Options;
use crate::message::dissection::packet::Packet;

/// Workers that decode the messages that are about to be shown.
pub(crate) struct Decoders {
    pub(crate) rows: Worker<rows::Job, Vec<rows::ListedRow>>,
    pub(crate) message: Worker<u64, Result<Box<DecodedMessage<'static>>, String>>,
    pub(crate) packet: Worker<u64, Result<Packet, String>>,
}

impl Decoders {
    pub(crate) fn new(options: &Options, source: &Source, workers: &Workers) -> Self {
        let decoding = options.decoding;
        let mut builder = rows::Builder::new(decoding, options.zone.clone());
        Self {
            rows: source.worker(workers, "listing messages", move |source, job: rows::Job, context| match source {
                Source::Capture(index) => rows::decode(index, &mut builder, job, context),
                Source::Pasted(pasted) => context.reply(pasted::rows(pasted, &job.0)),
            }),
            message: source.worker(workers, "decoding a message", move |source, number, context| {
                selected::decode(source, decoding, number, context);
            }),
            packet: workers.add("decoding a packet", move |index, number, context| {
                context.reply(selected::packet(index, decoding, number));
            }),
        }
    }
}
