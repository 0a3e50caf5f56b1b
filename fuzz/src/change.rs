//! Tries a change in a message, as `:set` does.

use std::sync::Arc;

use kafkascope_inspect::change::{Target, changed};
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_inspect::pasted::{Found, Hints, find};

use super::{catalog, decoding};

/// The input is the number of a node, the typed text, a zero byte, and then a request.
pub fn run(data: &[u8]) {
    let [node, rest @ ..] = data else { return };
    let mut parts = rest.splitn(2, |byte| *byte == 0);
    let (Some(Ok(text)), Some(bytes)) = (parts.next().map(std::str::from_utf8), parts.next()) else { return };
    let decoding = decoding(catalog());
    let _ = find(bytes.to_vec(), &Hints::default(), decoding, |_, _| Ok(Vec::new()), &mut |found| {
        if let Found::Item(item) = found {
            check(&Arc::new(DecodedMessage::pasted(&item, 1, decoding, &Arc::default())), (*node).into(), text);
        }
        Ok(())
    });
}

fn check(message: &Arc<DecodedMessage<'static>>, node: u32, text: &str) {
    let Some(span) = message.span(node) else { return };
    let at_start = Target::BytesAt { buffer: span.buffer, start: span.start };
    for target in [Target::Field(node), Target::Selection(span), at_start] {
        let Ok(copy) = changed(message, target, text, decoding(catalog()), &Arc::default()) else { continue };
        assert!(!message.contains_secret(0));
        let marked = copy.differences().expect("it is a copy").spans();
        let is_marked =
            |offset: &u32| marked.iter().any(|span| span.buffer == 0 && (span.start..span.end()).contains(offset));
        let mut original = message.frame.iter();
        for (_, byte) in (0..).zip(&copy.frame).filter(|(offset, _)| !is_marked(offset)) {
            assert!(original.any(|old| old == byte), "a byte without a mark isn't in the original");
        }
    }
}
