//! Mistakes in the size before a message.

use kafkascope_base::text::spaced_hex;

use super::walk::write_int;
use super::{Kind, Mistake, Repair, fits, naming, wording};
use crate::dissect::{Marks, MessageLayout};
use crate::wire::frame::SIZE_LENGTH;

/// Whether the size at the start of a frame is that of the bytes after it.
pub(super) fn has_right_size(frame: &[u8]) -> bool {
    let Some((size, message)) = frame.split_first_chunk() else { return false };
    usize::try_from(i32::from_be_bytes(*size)) == Ok(message.len())
}

/// Whether a frame may be shorter than its size because that is wrong. Bytes that only the capture lacks were sent, and a
/// bare token fits any size.
pub(super) fn may_have_wrong_size(layout: &MessageLayout<'_>) -> bool {
    layout.truncated == 0 || !layout.marks.has(Marks::HAS_GAP) && layout.header.is_some()
}

/// The repair of a frame whose message fits all its bytes.
pub(super) fn wrong_size(layout: &MessageLayout<'_>, frame: &[u8]) -> Option<Repair> {
    let (size, message) = frame.split_first_chunk()?;
    if !fits_without_size(layout, message) {
        return None;
    }
    let stated = i32::from_be_bytes(*size);
    let actual = i64::try_from(message.len()).ok()?;
    let mut expected = Vec::new();
    write_int(&mut expected, actual, SIZE_LENGTH as u8);
    let mistake = Mistake {
        kind: Kind::Size,
        path: String::new(),
        span: naming::span(&(0..SIZE_LENGTH)),
        text: wording::size(stated.into(), actual),
        label: format!("expected {}", spaced_hex(&expected)),
        expected: Some(expected),
    };
    // Applying any repair corrects the size, so this one needs no edit.
    Some(Repair { mistakes: vec![mistake], edits: Vec::new(), versions: None, cost: 0, prior: 0 })
}

/// The repair of a frame that is a message without a size.
pub(super) fn missing_size(layout: &MessageLayout<'_>, frame: &[u8]) -> Option<Repair> {
    let expected = u32::try_from(frame.len()).ok()?.to_be_bytes().to_vec();
    if !fits_without_size(layout, frame) {
        return None;
    }
    let mistake = Mistake {
        kind: Kind::Size,
        path: String::new(),
        span: naming::span(&(0..0)),
        text: "the size before the message is missing".to_owned(),
        label: format!("expected {} here", spaced_hex(&expected)),
        expected: Some(expected.clone()),
    };
    Some(Repair { mistakes: vec![mistake], edits: vec![(0..0, expected)], versions: None, cost: 0, prior: 0 })
}

fn fits_without_size(layout: &MessageLayout<'_>, message: &[u8]) -> bool {
    fits(&MessageLayout { has_size: false, truncated: 0, ..*layout }, message)
}
