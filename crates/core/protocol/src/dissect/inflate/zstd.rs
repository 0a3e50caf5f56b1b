//! The zstd library. Like Kafka, it supports windows of up to 128 MiB; memory is allocated as they fill.

use std::cell::RefCell;

use zstd::zstd_safe::{DCtx, InBuffer, OutBuffer, ResetDirective, get_frame_content_size};

use super::{InflateError, truncate_to};

/// Maximum decompressed size of a block.
pub(in crate::dissect) const MAX_BLOCK: usize = 128 << 10;
/// A frame that states at most this size fits into Kafka's buffer. The library then decompresses it in one go, with
/// other checks than in a stream.
pub(in crate::dissect) const SMALL_FRAME: u64 = 16 << 10;

thread_local! {
    /// Creating a context takes longer than decompressing a small batch.
    static CONTEXT: RefCell<Option<DCtx<'static>>> = const { RefCell::new(None) };
}

/// Decompresses concatenated frames, a block at a time, so that the output stays near the limit.
pub(in crate::dissect) fn frames(input: &[u8], limit: usize, out: &mut Vec<u8>) -> Result<(), InflateError> {
    with_context(|context| {
        reset(context)?;
        let mut rest = input;
        let mut wanted = first_piece(rest);
        loop {
            let filled = out.len();
            let mut piece = InBuffer::around(rest.get(..wanted).unwrap_or(rest));
            let next = decompress(context, &mut piece, limit, out)?;
            rest = rest.get(piece.pos()..).unwrap_or_default();
            match next {
                0 if rest.is_empty() => return Ok(()),
                0 => wanted = first_piece(rest),
                // Truncated: more input is needed, but there is none.
                _ if piece.pos() == 0 && out.len() == filled => return Err(InflateError::Damaged),
                _ => wanted = next,
            }
        }
    })
}

/// How many bytes of a frame the library gets at first.
fn first_piece(frame: &[u8]) -> usize {
    /// Magic number and first byte of the frame header, which determines the header's size.
    const HEADER: usize = 5;
    if matches!(get_frame_content_size(frame), Ok(Some(..=SMALL_FRAME))) { frame.len() } else { HEADER }
}

/// Passes the header of a new frame to the library.
pub(in crate::dissect) fn start_frame(header: &[u8], limit: usize, out: &mut Vec<u8>) -> Result<(), InflateError> {
    with_context(reset)?;
    continue_frame(header, limit, out)
}

/// Passes the next field of that frame to the library. A call that fails has no output.
pub(in crate::dissect) fn continue_frame(field: &[u8], limit: usize, out: &mut Vec<u8>) -> Result<(), InflateError> {
    if field.is_empty() {
        return Ok(());
    }
    // There is room for a whole block, so the library takes all bytes.
    with_context(|context| decompress(context, &mut InBuffer::around(field), limit, out).map(drop))
}

/// Returns how many bytes the library wants next, or 0 at the end of a frame.
fn decompress(
    context: &mut DCtx<'static>,
    input: &mut InBuffer<'_>,
    limit: usize,
    out: &mut Vec<u8>,
) -> Result<usize, InflateError> {
    out.reserve(MAX_BLOCK);
    let filled = out.len();
    let mut target = OutBuffer::around_pos(out, filled);
    let next = context.decompress_stream(&mut target, input).map_err(|_| InflateError::Damaged)?;
    truncate_to(limit, out)?;
    Ok(next)
}

fn reset(context: &mut DCtx<'static>) -> Result<(), InflateError> {
    context.reset(ResetDirective::SessionOnly).map(drop).map_err(|_| InflateError::Damaged)
}

fn with_context(work: impl FnOnce(&mut DCtx<'static>) -> Result<(), InflateError>) -> Result<(), InflateError> {
    CONTEXT.with_borrow_mut(|context| {
        if context.is_none() {
            *context = DCtx::try_create();
        }
        work(context.as_mut().ok_or(InflateError::Damaged)?)
    })
}
