//! Mistakes in the size before a message.

use crate::dissect::MessageLayout;
use crate::wire;

use crate::repair::walk::write_int;
use crate::repair::{Kind, Mistake, Repair, excerpt, fits, naming, wording};

pub(super) fn size(frame: &[u8]) -> Option<i64> {
    wire::read(frame, wire::int32).map(i64::from)
}

/// The repair of a frame whose message fits all its bytes.
pub(super) fn wrong_size(layout: &MessageLayout<'_>, frame: &[u8]) -> Option<Repair> {
    let (stated, actual, mut expected) = (size(frame)?, i64::try_from(frame.len().checked_sub(4)?).ok()?, Vec::new());
    write_int(&mut expected, actual, 4);
    let (text, label) = (wording::size(stated, actual), format!("expected {}", excerpt::hex(&expected)));
    let (path, span) = (String::new(), naming::span(&(0..4)));
    let mistakes = vec![Mistake { kind: Kind::Size, path, span, expected: Some(expected), text, label }];
    let is_fit = fits(&MessageLayout { has_size: false, truncated: 0, ..*layout }, frame.get(4..)?);
    is_fit.then(|| Repair { mistakes, edits: Vec::new(), versions: None, cost: 0, prior: 0 })
}

/// The repair of a frame that is a message without a size.
pub(super) fn missing_size(layout: &MessageLayout<'_>, frame: &[u8]) -> Option<Repair> {
    let expected = u32::try_from(frame.len()).ok()?.to_be_bytes().to_vec();
    let (text, label) =
        ("the size before the message is missing".to_owned(), format!("expected {} here", excerpt::hex(&expected)));
    let (path, span, edits) = (String::new(), naming::span(&(0..0)), vec![(0..0, expected.clone())]);
    let mistakes = vec![Mistake { kind: Kind::Size, path, span, expected: Some(expected), text, label }];
    fits(&MessageLayout { has_size: false, truncated: 0, ..*layout }, frame).then_some(Repair {
        mistakes,
        edits,
        versions: None,
        cost: 0,
        prior: 0,
    })
}
