//! Joins the pieces of a frame that a log has printed on several lines. Only the frame's size can show that they belong
//! together.

use super::Part;
use super::frames::{frame_length, is_chain};

/// A piece may end within a later frame. This many are followed, which keeps the work linear.
const MAX_FRAMES: usize = 64;

/// Joins consecutive pieces in the same notation if they are complete frames together, and not by themselves.
pub(super) fn join_frames(pieces: &[Part]) -> Vec<Part> {
    let continues = |earlier: &Part, later: &Part| {
        // Some programs print the size by itself, and a response after it may start like a size.
        let is_separate = earlier.bytes.len() > 4 && is_chain(&later.bytes);
        earlier.format == later.format && earlier.missing == Some(0) && !is_separate
    };
    pieces.chunk_by(continues).flat_map(join_run).collect()
}

fn join_run(run: &[Part]) -> Vec<Part> {
    let mut bytes = Vec::new();
    let mut ends = Vec::new();
    for piece in run {
        bytes.extend_from_slice(&piece.bytes);
        ends.push(bytes.len());
    }
    let mut joined = Vec::new();
    let mut start = 0;
    let mut next = 0;
    while next < run.len() {
        let last = last_piece(&bytes, start, &ends).unwrap_or(next);
        let (Some(pieces), Some(&end)) = (run.get(next..=last), ends.get(last)) else { break };
        joined.extend(Part::join(pieces));
        start = end;
        next = last + 1;
    }
    joined
}

/// The first piece that ends together with one of the frames from `start` on.
fn last_piece(bytes: &[u8], start: usize, ends: &[usize]) -> Option<usize> {
    let mut end = start;
    for _ in 0..MAX_FRAMES {
        end += frame_length(bytes.get(end..)?)?;
        if let Ok(piece) = ends.binary_search(&end) {
            return Some(piece);
        }
    }
    None
}
