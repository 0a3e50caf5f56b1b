//! Decodes the selected message or packet.

use std::time::Duration;

use kafkascope_index::MessageIndex;
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_protocol::dissect::{DecodeOptions, Decoders};
use kafkascope_protocol::values::FailureKind;

use super::source::Source;
use super::worker::JobContext;
use crate::message::dissection::packet::Packet;

/// Time between checks for answers of the schema registry.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Replies at once, and again whenever the registry has sent a schema that the message may need.
pub(crate) fn decode(
    source: &Source,
    decoding: DecodeOptions<'static>,
    number: u64,
    context: &JobContext<'_, Result<Box<DecodedMessage<'static>>, String>>,
) {
    let answered = || decoding.decoders.map(Decoders::answered);
    while !context.is_cancelled() {
        let before = answered();
        let decoded = match source.decode(number, decoding.impatient(), &context.cancelled) {
            Ok(decoded) => decoded,
            Err(error) => return context.reply(Err(error)),
        };
        let is_pending = decoded.tree.failure(FailureKind::Pending).is_some();
        context.reply(Ok(Box::new(decoded)));
        if !is_pending {
            return;
        }
        while answered() == before && !context.is_cancelled() {
            context.sleep(POLL_INTERVAL);
        }
    }
}

pub(crate) fn packet<'p>(index: &MessageIndex<'p>, decoding: DecodeOptions<'p>, number: u64) -> Result<Packet, String> {
    let decoded = index.packet(number, decoding.impatient()).map_err(|error| format!("packet {number}: {error}"))?;
    Ok(Packet::new(decoded, index.status().is_decompressed()))
}
