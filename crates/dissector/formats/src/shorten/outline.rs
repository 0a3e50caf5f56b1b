//! Chooses the characters of a name that are shown in a narrow column.

use std::ops::Range;

use kafkascope_base::width::{start, width};

use super::address::address_around;

const UUID: &[u8] = b"xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
/// The digits of a UUID that count like other characters, and those that are shown if there is room to spare.
const UUID_START: usize = 4;
const UUID_GROUP: usize = 8;
/// Characters of its word that are shown before a difference, and after it.
const BEFORE_DIFFERENCE: usize = 3;
const AFTER_DIFFERENCE: usize = 7;
/// A difference in so many first characters is shown with all before it.
const NEAR_START: usize = 6;
/// Beside a difference, fewer characters of the start or the end aren't worth the gap that they cost.
const MIN_END: usize = 3;

/// A name in pieces that are kept or left out.
pub(super) struct Outline<'n> {
    name: &'n str,
    pieces: Vec<Piece>,
    /// The pieces that tell it from similar names.
    differences: Vec<usize>,
}

/// A character with its combining marks, or an address.
struct Piece {
    bytes: Range<usize>,
    width: usize,
    is_in_word: bool,
    worth: Worth,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Worth {
    Usual,
    /// It is only shown if all usual pieces are.
    Little,
    /// It is only shown as a difference.
    Nothing,
}

impl<'n> Outline<'n> {
    pub(super) fn new(name: &'n str) -> Self {
        let mut pieces: Vec<Piece> = Vec::new();
        let mut uuid = 0..0;
        for (at, letter) in name.char_indices() {
            let mut bytes = at..at + letter.len_utf8();
            if let Some(last) = pieces.last_mut()
                && (at < last.bytes.end || width(name.get(bytes.clone()).unwrap_or_default()) == 0)
            {
                last.bytes.end = last.bytes.end.max(bytes.end);
                continue;
            }
            if !uuid.contains(&at) && name.as_bytes().get(at..at + UUID.len()).is_some_and(is_uuid) {
                uuid = at..at + UUID.len();
            }
            let starts_word = pieces.last().is_none_or(|last| !last.is_in_word);
            if starts_word && let Some(address) = address_around(name, at) {
                bytes.end = address.end;
            }
            let worth = match at - uuid.start {
                _ if !uuid.contains(&at) => Worth::Usual,
                ..UUID_START => Worth::Usual,
                UUID_START..UUID_GROUP => Worth::Little,
                _ => Worth::Nothing,
            };
            let width = width(name.get(bytes.clone()).unwrap_or_default());
            pieces.push(Piece { bytes, width, is_in_word: letter.is_alphanumeric(), worth });
        }
        Self { name, pieces, differences: Vec::new() }
    }

    pub(super) fn name(&self) -> &'n str {
        self.name
    }

    /// Notes that the name differs from a similar one at this byte.
    pub(super) fn keep(&mut self, difference: usize) {
        let piece = self.pieces.partition_point(|piece| piece.bytes.end <= difference);
        self.differences.push(piece.min(self.pieces.len().saturating_sub(1)));
    }

    /// The name in at most so many columns, with `…` for each part that is left out.
    pub(super) fn text(&self, columns: usize) -> String {
        let mut ends = Ends { has_start: true, has_end: true };
        let mut choice = self.choose(columns, ends);
        if !self.differences.is_empty() {
            let count = self.pieces.len();
            if !(0..MIN_END).all(|piece| choice.has(piece)) {
                ends.has_start = false;
                choice = self.choose(columns, ends);
            }
            if !(count.saturating_sub(MIN_END)..count).all(|piece| choice.has(piece)) {
                ends.has_end = false;
                choice = self.choose(columns, ends);
            }
        }
        let mut text = String::new();
        for (number, piece) in self.pieces.iter().enumerate() {
            if choice.has(number) {
                text.push_str(self.name.get(piece.bytes.clone()).unwrap_or_default());
            } else if number.checked_sub(1).is_none_or(|before| choice.has(before)) {
                text.push('…');
            }
        }
        // Some sequences of characters are wider than their parts.
        start(&text, columns).into_owned()
    }

    fn having(&self, worth: Worth) -> impl DoubleEndedIterator<Item = usize> {
        self.pieces.iter().enumerate().filter(move |(_, piece)| piece.worth == worth).map(|(number, _)| number)
    }

    fn choose(&self, columns: usize, ends: Ends) -> Choice<'_> {
        let is_usual = |number: &usize| self.pieces.get(*number).is_some_and(|piece| piece.worth == Worth::Usual);
        let is_in_word = |number: &usize| self.pieces.get(*number).is_some_and(|piece| piece.is_in_word);
        let mut choice = Choice { pieces: &self.pieces, is_kept: vec![false; self.pieces.len()], used: 1, columns };
        for difference in &self.differences {
            choice.try_keep(*difference);
        }
        let mut directions: Vec<Box<dyn Iterator<Item = usize>>> = Vec::new();
        for difference in self.differences.iter().copied() {
            let before = (0..difference).rev();
            if difference < NEAR_START {
                choice.keep_while_room(before);
            } else {
                choice.keep_while_room(before.take_while(is_in_word).take(BEFORE_DIFFERENCE));
                directions.push(Box::new((difference + 1..).take_while(is_in_word).take(AFTER_DIFFERENCE)));
            }
        }
        if ends.has_end {
            directions.push(Box::new(self.having(Worth::Usual).rev()));
        }
        if ends.has_start {
            directions.push(Box::new((0..).take_while(is_usual)));
        }
        // The words with differences, the end and the start grow in turns.
        while !directions.is_empty() {
            directions.retain_mut(|direction| direction.next().is_some_and(|piece| choice.try_keep(piece)));
        }
        if self.having(Worth::Usual).all(|piece| choice.has(piece)) {
            choice.keep_while_room(self.having(Worth::Little));
        }
        choice
    }
}

/// Which ends of a name get a share of the room.
#[derive(Clone, Copy)]
struct Ends {
    has_start: bool,
    has_end: bool,
}

fn is_uuid(bytes: &[u8]) -> bool {
    bytes.iter().zip(UUID).all(|(byte, wanted)| if *wanted == b'-' { *byte == b'-' } else { byte.is_ascii_hexdigit() })
}

/// The pieces that are kept so far.
struct Choice<'o> {
    pieces: &'o [Piece],
    is_kept: Vec<bool>,
    /// The columns that they take, including one for each gap.
    used: usize,
    columns: usize,
}

impl Choice<'_> {
    fn has(&self, piece: usize) -> bool {
        self.is_kept.get(piece) == Some(&true)
    }

    fn keep_while_room(&mut self, pieces: impl Iterator<Item = usize>) {
        for piece in pieces {
            if !self.try_keep(piece) {
                break;
            }
        }
    }

    /// Keeps a piece if there is room for it. Returns whether it is kept.
    fn try_keep(&mut self, number: usize) -> bool {
        if self.has(number) {
            return true;
        }
        // Its gap is replaced by those on both of its sides.
        let neighbors = [number.checked_sub(1), Some(number + 1)];
        let gaps = neighbors.into_iter().flatten().filter(|other| self.is_kept.get(*other) == Some(&false)).count();
        let Some((piece, is_kept)) = self.pieces.get(number).zip(self.is_kept.get_mut(number)) else { return false };
        let used = self.used + piece.width + gaps - 1;
        if used <= self.columns {
            *is_kept = true;
            self.used = used;
        }
        *is_kept
    }
}
