//! LZ4 blocks: <https://github.com/lz4/lz4/blob/dev/doc/lz4_Block_format.md>.

use super::{InflateError, grow, repeat, truncate_to};

/// Decompresses a block. It may refer to earlier output, starting at offset `dictionary`.
pub(in crate::dissect) fn block(
    block: &[u8],
    block_size: usize,
    dictionary: usize,
    limit: usize,
    out: &mut Vec<u8>,
) -> Result<(), InflateError> {
    let filled = out.len();
    // The output buffer has to be zeroed first, so a typical ratio is tried before LZ4's highest one.
    for ratio in [8, 255] {
        let room = block_size.min(block.len().saturating_mul(ratio)).min(limit - filled);
        let more @ 1.. = filled + room - out.len() else { continue };
        grow(out, more);
        let (before, target) = out.split_at_mut(filled);
        let before = before.get(dictionary..).unwrap_or_default();
        if let Ok(length) = lz4_flex::block::decompress_into_with_dict(block, target, before) {
            out.truncate(filled + length);
            return Ok(());
        }
    }
    out.truncate(filled);
    sequences(block, filled + block_size, dictionary, limit, out)
}

/// Decompresses a block sequence by sequence. Slower, but keeps the output up to an error or the limit.
fn sequences(block: &[u8], end: usize, dictionary: usize, limit: usize, out: &mut Vec<u8>) -> Result<(), InflateError> {
    let mut input = Input(block);
    loop {
        let [token] = input.read_array()?;
        let length = input.length(token >> 4)?;
        let (literal, is_whole) = input.up_to(length);
        out.extend_from_slice(literal);
        truncate_to(limit, out)?;
        if !is_whole || out.len() > end {
            return Err(InflateError::Damaged);
        }
        // The last sequence has no match part.
        if input.0.is_empty() {
            return Ok(());
        }
        let distance = usize::from(u16::from_le_bytes(input.read_array()?));
        let length = input.length(token & 0xf)? + 4;
        if distance == 0 || distance > out.len() - dictionary {
            return Err(InflateError::Damaged);
        }
        let room = end.min(limit).saturating_sub(out.len());
        repeat(distance, length.min(room + 1), out);
        truncate_to(limit, out)?;
        if out.len() > end {
            out.truncate(end);
            return Err(InflateError::Damaged);
        }
    }
}

/// Whether liblz4, which Kafka uses, reads a block that is valid except that it ends with fewer than five literals. `room`
/// is how many bytes its output is below the limit for blocks.
///
/// The library doesn't count those literals, but the bytes that remain at three places of each sequence with a match.
pub(in crate::dissect) fn has_enough_after_matches(block: &[u8], room: usize) -> bool {
    /// After the token of a short run of literals. With that many, the run is copied without a further check.
    const AFTER_TOKEN: usize = 17;
    /// After other literals: a distance, a token and the last literals.
    const AFTER_LITERALS: usize = 8;
    /// After a length of a match that needs further bytes.
    const AFTER_LONG_MATCH: usize = 4;
    /// In the output, after the last match.
    const AFTER_OUTPUT: usize = 5;
    let mut input = Input(block);
    while let Ok([token]) = input.read_array() {
        let is_unchecked = token >> 4 < 0xf && input.0.len() >= AFTER_TOKEN;
        let Ok(literals) = input.length(token >> 4) else { break };
        input.up_to(literals);
        if input.0.is_empty() {
            return literals + room >= AFTER_OUTPUT;
        }
        if !is_unchecked && input.0.len() < AFTER_LITERALS {
            return false;
        }
        input.up_to(size_of::<u16>());
        let is_long_match = token & 0xf == 0xf;
        if input.length(token & 0xf).is_err() || is_long_match && input.0.len() < AFTER_LONG_MATCH {
            return false;
        }
    }
    false
}

/// Input that is consumed from the front.
struct Input<'b>(&'b [u8]);

impl<'b> Input<'b> {
    fn read_array<const N: usize>(&mut self) -> Result<[u8; N], InflateError> {
        let (array, rest) = self.0.split_first_chunk().ok_or(InflateError::Damaged)?;
        self.0 = rest;
        Ok(*array)
    }

    /// Takes up to `count` bytes. Also returns whether there were enough.
    fn up_to(&mut self, count: usize) -> (&'b [u8], bool) {
        let (bytes, rest) = self.0.split_at(count.min(self.0.len()));
        self.0 = rest;
        (bytes, bytes.len() == count)
    }

    /// Reads a length: four bits, continued in the following bytes if all of them are set.
    fn length(&mut self, bits: u8) -> Result<usize, InflateError> {
        let mut length = usize::from(bits);
        if bits == 0xf {
            loop {
                let [more] = self.read_array()?;
                length += usize::from(more);
                if more != 0xff {
                    break;
                }
            }
        }
        Ok(length)
    }
}
