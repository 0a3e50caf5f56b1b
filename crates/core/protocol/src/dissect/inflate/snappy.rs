//! Snappy blocks.

use super::{InflateError, grow, repeat, truncate_to};

/// Decompresses a block. The caller compares the size of the output with the one that the block states.
pub(in crate::dissect) fn block(block: &[u8], limit: usize, out: &mut Vec<u8>) -> Result<(), InflateError> {
    let filled = out.len();
    let length = snap::raw::decompress_len(block).unwrap_or(usize::MAX);
    // Snappy encodes at most 64 bytes in 3, so a block with a larger stated length is invalid. Don't allocate memory
    // for it.
    if length <= block.len().saturating_mul(64) && length <= limit - filled {
        grow(out, length);
        let room = out.get_mut(filled..).unwrap_or_default();
        if snap::raw::Decoder::new().decompress(block, room).is_ok() {
            return Ok(());
        }
        out.truncate(filled);
    }
    elements(block, limit, out)
}

/// Decompresses a block element by element. Slower, but keeps the output up to an error or the limit.
fn elements(block: &[u8], limit: usize, out: &mut Vec<u8>) -> Result<(), InflateError> {
    let start = out.len();
    // The block starts with its decompressed length as a varint.
    let preamble = block.iter().take(5).position(|byte| *byte < 0x80).ok_or(InflateError::Damaged)? + 1;
    let mut rest = block.get(preamble..).unwrap_or_default();
    while let Some((&tag, remaining)) = rest.split_first() {
        let number = |count| little_endian(remaining, count).ok_or(InflateError::Damaged);
        let bits = usize::from(tag >> 2);
        let (extra, length, distance) = match tag & 3 {
            0 if bits < 60 => (0, bits + 1, None),
            0 => (bits - 59, number(bits - 59)? + 1, None),
            1 => (1, 4 + (bits & 7), Some(usize::from(tag >> 5) << 8 | number(1)?)),
            2 => (2, bits + 1, Some(number(2)?)),
            _ => (4, bits + 1, Some(number(4)?)),
        };
        rest = remaining.get(extra..).unwrap_or_default();
        if let Some(distance) = distance {
            if distance == 0 || distance > out.len() - start {
                return Err(InflateError::Damaged);
            }
            repeat(distance, length, out);
        } else {
            let (literal, remaining) = rest.split_at(length.min(rest.len()));
            out.extend_from_slice(literal);
            rest = remaining;
            truncate_to(limit, out)?;
            if literal.len() < length {
                return Err(InflateError::Damaged);
            }
        }
        truncate_to(limit, out)?;
    }
    Ok(())
}

/// Reads an integer of up to four bytes.
fn little_endian(bytes: &[u8], count: usize) -> Option<usize> {
    let bytes = bytes.get(..count)?;
    Some(bytes.iter().rev().fold(0, |number, byte| number << 8 | usize::from(*byte)))
}
