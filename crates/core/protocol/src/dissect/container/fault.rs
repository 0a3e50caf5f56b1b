//! What Kafka refuses in a container.

use kafkascope_base::units::{self, byte_count, counted};

use super::field::{ContainerField, FieldShape};

/// A field of a compression container that Kafka refuses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ContainerFault {
    /// The field.
    pub field: &'static ContainerField,
    /// The size that the field has, or should have.
    pub size: u32,
    pub(super) problem: Problem,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Problem {
    /// The data ends in the field or before it, after this many of its bytes.
    Ends(u32),
    /// The data ends between two blocks, although it needs this.
    Unclosed(&'static str),
    /// Another format starts here. It has a name if its magic number is known.
    Magic(Option<&'static str>),
    /// A checksum, size or code has another value.
    Wrong { right: u64, found: u64 },
    /// The header checksum of LZ4 is computed as in format 0.
    CoversMagic { right: u64, found: u64 },
    /// A length exceeds the rest of the data.
    PastEnd { length: u64, available: u32 },
    /// A block is larger than its frame allows.
    LargeBlock { size: u64, max: u64 },
    /// The window of a zstd frame needs too much memory.
    LargeWindow { size: u64, max: u64 },
    /// The library fails after this many decompressed bytes.
    Damaged(u32),
    /// The bytes after a frame aren't another one.
    Trailing,
    /// The texts don't depend on the data.
    Breaks(&'static Rule),
}

/// The texts of a fault.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Rule {
    pub(super) expected: &'static str,
    pub(super) found: &'static str,
    pub(super) cause: &'static str,
}

pub(super) static RESERVED_BITS: Rule =
    Rule { expected: "0 in reserved bits", found: "1", cause: "the bits may be in the wrong order" };

pub(super) static DICTIONARY: Rule =
    Rule { expected: "a frame without a dictionary", found: "one that needs it", cause: "Kafka has no dictionaries" };

impl ContainerFault {
    /// Whether more bytes could have completed the container.
    pub(super) fn is_early_end(self) -> bool {
        matches!(self.problem, Problem::Ends(_) | Problem::Unclosed(_) | Problem::PastEnd { .. })
    }

    /// What Kafka requires.
    pub fn expected(self) -> String {
        let title = self.field.title();
        match self.problem {
            Problem::Ends(_) if self.field.shape == FieldShape::Magic => self.field.about.to_owned(),
            Problem::Ends(_) => format!("the {title}"),
            Problem::Unclosed(end) => end.to_owned(),
            Problem::Magic(_) => self.field.about.to_owned(),
            Problem::Wrong { right, .. } | Problem::CoversMagic { right, .. } => {
                format!("{title} {}", self.field.number_text(right, self.size))
            }
            Problem::PastEnd { available, .. } => format!("the {title} to announce at most {}", byte_count(available)),
            Problem::LargeBlock { max, .. } => format!("a block of at most {}", byte_count(max)),
            Problem::LargeWindow { max, .. } => format!("a window of at most {}", units::text(units::bytes, max)),
            Problem::Damaged(_) => "valid compressed data".to_owned(),
            Problem::Trailing => "another frame or the end of the data".to_owned(),
            Problem::Breaks(rule) => rule.expected.to_owned(),
        }
    }

    /// What the container has instead.
    pub fn found(self) -> String {
        match self.problem {
            Problem::Ends(0) | Problem::Unclosed(_) => "the end of the data".to_owned(),
            Problem::Ends(available) => format!("only {} of it", byte_count(available)),
            Problem::Magic(None) => "other bytes".to_owned(),
            Problem::Magic(Some(format)) => format!("the start of {format}"),
            Problem::Wrong { found, .. } | Problem::CoversMagic { found, .. } => {
                self.field.number_text(found, self.size)
            }
            Problem::PastEnd { length, .. } => length.to_string(),
            Problem::LargeBlock { size, .. } => byte_count(size),
            Problem::LargeWindow { size, .. } => units::text(units::bytes, size),
            Problem::Damaged(0) => "invalid data".to_owned(),
            Problem::Damaged(inflated) => {
                format!("invalid data after {}", counted(inflated.into(), "decompressed byte", "decompressed bytes"))
            }
            Problem::Trailing => counted(self.size.into(), "trailing byte", "trailing bytes"),
            Problem::Breaks(rule) => rule.found.to_owned(),
        }
    }

    /// Likely causes.
    pub fn cause(self) -> &'static str {
        let is_swapped = |right: u64, found: u64| self.size == 4 && u64::from((found as u32).swap_bytes()) == right;
        match self.problem {
            Problem::Ends(_) | Problem::Unclosed(_) => "the compressor wasn't closed, or its output is cut off",
            Problem::Magic(_) => "the attributes name another codec, or the data lacks the container that Kafka reads",
            Problem::Wrong { right, found } if is_swapped(right, found) => "the field has the wrong byte order",
            Problem::Wrong { .. } => "the sender wrote a wrong value, or the data is modified or cut off",
            Problem::CoversMagic { .. } => "it covers the magic number, which is only right in format 0 (KIP-57)",
            Problem::PastEnd { .. } => "the length is wrong, or the data is cut off",
            Problem::LargeBlock { .. } => "the size is wrong, or the frame's header states too small a maximum",
            Problem::LargeWindow { .. } => "Kafka refuses larger windows; lower the compressor's window log",
            Problem::Damaged(_) => "the data is modified, cut off or in another format, or a length before it is wrong",
            Problem::Trailing => "the unused rest of a buffer was sent, or a block is marked as the last too early",
            Problem::Breaks(rule) => rule.cause,
        }
    }
}
