//! Finds the frame size that an error line complains about, whichever program has logged it.
//!
//! The words before a number say whether it is a size, and of what. The less they say, the more the number must: an
//! ordinary one needs a complaint about a frame, while the start of a TLS record may be called any size.

use kafkascope_traffic::other_protocols::{OtherProtocol, identify_protocol};

use super::{DEFAULT_LIMIT, field, is_text};

/// Each line with a size has one of these, and pasted bytes mostly don't.
const KEYWORDS: [&str; 4] = ["size", "len", "byte", "too "];
const SIZE_WORDS: [&str; 3] = ["size", "length", "len"];

/// A number that was read as a frame size.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Size {
    pub(super) number: i64,
    /// The largest size that the reader accepts, if the line has it.
    pub(super) limit: Option<i64>,
}

/// The first frame size in a text in lower case.
pub(super) fn find(text: &str) -> Option<Size> {
    let lines = text.lines().filter(|line| KEYWORDS.iter().any(|keyword| line.contains(keyword)));
    lines.map(words).find_map(|words| in_line(&words))
}

/// What a word means for the numbers after it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Word {
    Number(i64),
    Size,
    Bytes,
    Frame,
    /// Programs use this word for both frames and records.
    Message,
    /// The next number is a limit.
    Limit,
    /// It says that a value is wrong.
    Complaint,
    /// It says that a value is wrong, and the next number is a limit.
    Exceeds,
    /// It says that something went wrong.
    Failure,
    /// Netty adds the four bytes of the size to an "adjusted" length.
    Adjusted,
    Of,
    /// It can stand between a size and its number.
    Filler,
    Other,
}

impl Word {
    fn of(word: &str) -> Self {
        match word {
            "bytes" | "byte" => Self::Bytes,
            "frame" | "packet" | "request" | "response" | "receive" => Self::Frame,
            "message" | "msg" => Self::Message,
            "limit" | "equal" | "equals" => Self::Limit,
            "exceeds" | "than" | "maximum" | ">" | "gt" => Self::Exceeds,
            "invalid" | "illegal" | "bad" | "wrong" | "unexpected" | "negative" | "too" | "oversized" | "exceeded" => {
                Self::Complaint
            }
            "not" => Self::Failure,
            "adjusted" => Self::Adjusted,
            "of" => Self::Of,
            "to" | "is" | "was" | "in" | "with" | "the" | "a" | "but" | "got" | "received" | "expected" | "field"
            | "prefix" | "larger" | "greater" | "less" | "large" | "big" | "long" | "small" | "allowed" => Self::Filler,
            _ if word.starts_with("max") || word.contains(".max") => Self::Limit,
            _ if ["err", "exception", "fail", "cannot", "unable", "panic"].iter().any(|part| word.contains(part)) => {
                Self::Failure
            }
            _ => word.parse().map_or(Self::Other, Self::Number),
        }
    }
}

/// Splits a line. Addresses, versions and names with digits stay whole, so that they aren't taken for numbers.
fn words(line: &str) -> Vec<Word> {
    let mut words = Vec::new();
    let pieces = line.split(|c: char| !c.is_ascii_alphanumeric() && !matches!(c, '_' | '-' | '.' | '>'));
    for piece in pieces.map(|piece| piece.trim_end_matches(['.', '-'])).filter(|piece| !piece.is_empty()) {
        if let Some(limit) = piece.strip_prefix("0..") {
            words.extend([Word::Limit, Word::of(limit)]);
        } else if let Some(number) = piece.strip_suffix("-byte") {
            words.extend([Word::of(number), Word::Bytes]);
        } else if let Some(owner) = SIZE_WORDS.iter().find_map(|size| piece.strip_suffix(size)) {
            // A name such as `frame_size` counts as two words.
            if !owner.is_empty() {
                words.push(Word::of(owner.trim_end_matches(['_', '-', '.'])));
            }
            words.push(Word::Size);
        } else {
            words.push(Word::of(piece));
        }
    }
    words
}

/// What a size is the size of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Subject {
    Frame,
    /// The words don't say, or leave it open.
    Unknown,
    Other,
}

impl Subject {
    /// The subject that some words end with.
    fn after(words: &[Word]) -> Self {
        match words {
            // Nobody calls the size of a record invalid: it is only too large.
            [.., Word::Frame]
            | [.., Word::Frame, Word::Of | Word::Filler]
            | [.., Word::Complaint, Word::Message]
            | [.., Word::Message, Word::Of] => Self::Frame,
            [.., Word::Other] | [.., Word::Other, Word::Of] => Self::Other,
            _ => Self::Unknown,
        }
    }
}

fn in_line(words: &[Word]) -> Option<Size> {
    let line = Line::of(words);
    let mut announcement = Announcement::default();
    let (mut size, mut compared_limit, mut named_limit) = (None, None, None);
    for (position, word) in words.iter().enumerate() {
        let (before, rest) = words.split_at(position);
        let Word::Number(number) = *word else {
            announcement.read(*word, before, rest);
            continue;
        };
        let has_unit = matches!(rest, [_, Word::Bytes, ..] | [_, Word::Filler, Word::Bytes, ..]);
        let may_be_limit = size.is_some() || announcement.subject.is_some() || !has_unit;
        match announcement.limit.take() {
            Some(Limit::Compared) if may_be_limit => compared_limit = compared_limit.or(Some(number)),
            Some(Limit::Named) if may_be_limit => named_limit = named_limit.or(Some(number)),
            _ => {
                let subject = announcement.take_subject(before, has_unit);
                let number = if line.is_adjusted { number.saturating_sub(4) } else { number };
                if size.is_none() && subject.is_some_and(|subject| line.is_frame_size(subject, number)) {
                    size = Some(number);
                }
            }
        }
    }
    Some(Size { number: size?, limit: compared_limit.or(named_limit) })
}

/// How a line introduces a limit.
#[derive(Clone, Copy)]
enum Limit {
    /// Only by a name, which may be that of any setting.
    Named,
    /// By a comparison, as in "larger than 4000".
    Compared,
}

/// What the words so far say about the next number. It holds until the number comes, or until the line goes on to
/// something else.
#[derive(Default)]
struct Announcement {
    /// The number is the size of this.
    subject: Option<Subject>,
    limit: Option<Limit>,
}

impl Announcement {
    /// `rest` starts with the word.
    fn read(&mut self, word: Word, before: &[Word], rest: &[Word]) {
        match (word, before) {
            (Word::Exceeds, _) => self.limit = Some(Limit::Compared),
            (Word::Limit, _) => self.limit = self.limit.or(Some(Limit::Named)),
            (Word::Size, _) if self.limit.is_none() => self.subject = Some(Subject::after(before)),
            // In "frame too large: 5000", no word says that it is a size.
            (Word::Complaint, [.., Word::Frame] | [.., Word::Frame, Word::Filler]) if is_too(rest) => {
                self.subject = Some(Subject::Frame);
            }
            (Word::Complaint, [.., Word::Message]) if is_too(rest) => self.subject = Some(Subject::Unknown),
            (Word::Frame | Word::Message | Word::Failure, _) if self.limit.is_none() => self.subject = None,
            (Word::Other, _) => *self = Self::default(),
            _ => {}
        }
    }

    /// What the number after these words is the size of, if it is a size.
    fn take_subject(&mut self, before: &[Word], has_unit: bool) -> Option<Subject> {
        match self.subject.take() {
            None if has_unit && matches!(before, [.., Word::Frame, Word::Of]) => Some(Subject::Frame),
            None if has_unit => Some(Subject::Other),
            subject => subject,
        }
    }
}

/// Whether the words start like "too large".
fn is_too(words: &[Word]) -> bool {
    matches!(words, [Word::Complaint, Word::Filler, ..])
}

/// What a line says as a whole.
#[expect(clippy::struct_excessive_bools, reason = "independent observations")]
struct Line {
    has_complaint: bool,
    has_failure: bool,
    is_about_frames: bool,
    is_adjusted: bool,
}

impl Line {
    fn of(words: &[Word]) -> Self {
        Self {
            has_complaint: words.contains(&Word::Complaint) || words.contains(&Word::Exceeds),
            has_failure: words.contains(&Word::Failure),
            is_about_frames: words.contains(&Word::Frame),
            is_adjusted: words.array_windows().any(|pair| *pair == [Word::Adjusted, Word::Frame]),
        }
    }

    fn is_frame_size(&self, subject: Subject, number: i64) -> bool {
        let Some(bytes) = field(number) else { return false };
        // Many fields have -1 for "none".
        let is_extreme = !(-1..=DEFAULT_LIMIT).contains(&number);
        let is_protocol = !matches!(identify_protocol(&bytes), None | Some(OtherProtocol::Fill(_)));
        let is_error = self.has_complaint || self.has_failure;
        match subject {
            Subject::Frame => is_extreme || self.has_complaint,
            Subject::Unknown => is_protocol || is_extreme && (self.is_about_frames || is_error && is_text(bytes)),
            Subject::Other => is_protocol && is_error,
        }
    }
}
