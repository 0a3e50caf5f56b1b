//! Encodes an LZ4 block in several sizes: <https://github.com/lz4/lz4/blob/dev/doc/lz4_Block_format.md>.

use std::iter;

const MIN_MATCH: usize = 4;
/// The largest length that half of a token holds. Further bytes add to it.
const MAX_IN_TOKEN: usize = 15;
/// How many matches are shortened in turn, and by how many bytes at most.
const MAX_TRIES: usize = 12;
/// Longer data isn't searched for its longest matches, which takes quadratic time.
const MAX_SEARCHED: usize = 1 << 10;

/// Bytes that repeat earlier ones. All others are literals.
#[derive(Clone, Copy)]
struct Match {
    start: usize,
    length: usize,
    offset: [u8; 2],
}

/// The library's encoding, some that are a few bytes longer or shorter, and at last the data itself, for an uncompressed
/// block.
pub(super) fn encodings(data: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    let compressed = lz4_flex::block::compress(data);
    let of_library = matches_in(&compressed);
    // Masking saves little in a short block, and the sender's library may have found better matches than ours.
    let searched = iter::once_with(|| longest_matches(data));
    let others = iter::once(of_library).chain(searched).flat_map(|matches| {
        let whole = encode(data, matches.iter());
        whole.into_iter().chain(with_shorter_matches(data, matches))
    });
    iter::once(compressed).chain(others).chain(iter::once_with(|| data.to_vec()))
}

/// Each byte that a match loses becomes a literal. That mostly adds one byte, but two if the number of literals no longer
/// fits its token. Then another match may give the size in between.
fn with_shorter_matches(data: &[u8], matches: Vec<Match>) -> impl Iterator<Item = Vec<u8>> {
    (1..=matches.len()).rev().take(MAX_TRIES).flat_map(move |end| {
        let mut shortened = matches.clone();
        let later = shortened.split_off(end);
        let shorten = move || {
            let last = shortened.pop()?;
            if last.length > MIN_MATCH {
                shortened.push(Match { length: last.length - 1, ..last });
            }
            encode(data, shortened.iter().chain(&later))
        };
        iter::from_fn(shorten).take(MAX_TRIES)
    })
}

fn longest_matches(data: &[u8]) -> Vec<Match> {
    /// The format wants the last match to start, and to end, so many bytes before the end of the block.
    const AFTER_START: usize = 12;
    const AFTER_END: usize = 5;

    let mut matches = Vec::new();
    let mut start = 0;
    while start + AFTER_START <= data.len() && data.len() <= MAX_SEARCHED {
        let wanted = data.get(start..data.len() - AFTER_END).unwrap_or_default();
        let at_offset = |offset: usize| {
            let earlier = data.iter().skip(start - offset);
            let length = earlier.zip(wanted).take_while(|(one, other)| one == other).count();
            Match { start, length, offset: (offset as u16).to_le_bytes() }
        };
        let longest = (1..=start).map(at_offset).max_by_key(|found| found.length);
        let longest = longest.filter(|found| found.length >= MIN_MATCH);
        start += longest.map_or(1, |found| found.length);
        matches.extend(longest);
    }
    matches
}

fn matches_in(mut block: &[u8]) -> Vec<Match> {
    let mut position = 0;
    let next = || {
        let token = *block.split_off_first()?;
        let literals = read_length(token >> 4, &mut block)?;
        // The last sequence ends after its literals.
        let offset = *block.split_off(..literals + 2)?.last_chunk()?;
        let found =
            Match { start: position + literals, length: MIN_MATCH + read_length(token & 15, &mut block)?, offset };
        position = found.start + found.length;
        Some(found)
    };
    iter::from_fn(next).collect()
}

fn read_length(in_token: u8, block: &mut &[u8]) -> Option<usize> {
    if usize::from(in_token) < MAX_IN_TOKEN {
        return Some(in_token.into());
    }
    let last = block.iter().position(|byte| *byte < 255)?;
    Some(MAX_IN_TOKEN + block.split_off(..=last)?.iter().map(|byte| usize::from(*byte)).sum::<usize>())
}

fn encode<'m>(data: &[u8], matches: impl Iterator<Item = &'m Match>) -> Option<Vec<u8>> {
    let (mut block, mut position) = (Vec::new(), 0);
    for found in matches {
        push_literals(&mut block, data.get(position..found.start)?, found.length - MIN_MATCH);
        block.extend(found.offset);
        push_rest_of_length(&mut block, found.length - MIN_MATCH);
        position = found.start + found.length;
    }
    push_literals(&mut block, data.get(position..)?, 0);
    Some(block)
}

/// Starts a sequence. Its token also has the start of the length of its match.
fn push_literals(block: &mut Vec<u8>, literals: &[u8], match_length: usize) {
    block.push((literals.len().min(MAX_IN_TOKEN) << 4 | match_length.min(MAX_IN_TOKEN)) as u8);
    push_rest_of_length(block, literals.len());
    block.extend_from_slice(literals);
}

fn push_rest_of_length(block: &mut Vec<u8>, length: usize) {
    if let Some(rest) = length.checked_sub(MAX_IN_TOKEN) {
        block.extend(iter::repeat_n(255, rest / 255).chain([(rest % 255) as u8]));
    }
}
