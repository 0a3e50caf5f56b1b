//! Whether pasted bytes have the sizes of Kafka's frames. That decides between ways to read a text.

use kafkascope_protocol::wire;

use super::Part;

/// Returns the length of the first frame, including its size.
pub fn frame_length(bytes: &[u8]) -> Option<usize> {
    let size = wire::read(bytes, wire::int32)?;
    usize::try_from(size).ok().filter(|size| *size >= 4).map(|size| size + 4)
}

/// Whether the bytes are complete frames.
pub(crate) fn is_chain(mut bytes: &[u8]) -> bool {
    while !bytes.is_empty() {
        match frame_length(bytes).and_then(|length| bytes.get(length..)) {
            Some(rest) => bytes = rest,
            None => return false,
        }
    }
    true
}

/// Whether a part may be a frame, complete or truncated.
pub(super) fn starts_with_size(part: &Part) -> bool {
    const MAX_FRAME: usize = 100 << 20;
    frame_length(&part.bytes).is_some_and(|length| (part.bytes.len()..=MAX_FRAME).contains(&length))
}
