//! Finds the protocol type of subscriptions and assignments. A capture has it from the request to join, which a paste may lack.

use kafkascope_protocol::dissect::{DecodeOptions, MessageLayout, Scope, Visitor, dissect, short_name};
use kafkascope_protocol::protocol::{Catalog, FieldRole};

use super::{Explained, Finding};

/// Decodes the payloads of a message in the consumer protocol, if all of them fit that exactly.
pub(super) fn assume_consumers<'p>(catalog: &'p Catalog, bytes: &[u8], explained: &mut Explained<'p>) {
    let Finding::Message { fit, .. } = &mut explained.finding else { return };
    let frame = bytes.get(explained.start..explained.end).unwrap_or_default();
    let has_payloads = |layout: &MessageLayout<'_>| {
        layout.body.is_some_and(|body| body.fields().iter().any(|field| field.role == FieldRole::Payload))
    };
    if !has_payloads(&fit.layout) {
        return;
    }
    let mut of_consumers = fit.layout;
    of_consumers.context.protocol_type = short_name(b"consumer");
    let counts = sound_payloads(catalog, &fit.layout, frame).zip(sound_payloads(catalog, &of_consumers, frame));
    if counts.is_some_and(|(before, after)| after > before) {
        fit.layout = of_consumers;
        explained
            .remarks
            .push("the group's protocol type is probably consumer, which its data fits exactly".to_owned());
    }
}

/// The number of payloads that are decoded. `None` if the message or one of them has a fault.
fn sound_payloads<'p>(catalog: &'p Catalog, layout: &MessageLayout<'p>, frame: &[u8]) -> Option<u32> {
    let mut counter = Counter { options: DecodeOptions::new(catalog), payloads: 0 };
    dissect::<dyn Visitor>(layout, frame, &mut counter).is_exact().then_some(counter.payloads)
}

struct Counter<'p> {
    options: DecodeOptions<'p>,
    payloads: u32,
}

impl<'p> Visitor<'p> for Counter<'p> {
    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        self.payloads += u32::from(matches!(scope, Scope::Payload(..)));
    }

    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }
}
