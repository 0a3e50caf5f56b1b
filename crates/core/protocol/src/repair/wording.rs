//! Says what a deviation is, in terms of Kafka's protocol guide.

use kafkascope_base::units::{byte_count, counted};

use super::Kind;
use super::deviation::{Content, Deviation, Form, Notation, Shape};
use super::walk::Edit;
use crate::dissect::path_in_text;

/// The kind of a deviation, and a clause about it. It only has numbers from the message if they may be `shown`.
pub(super) fn deviation(deviation: Deviation, edit: &Edit, path: &str, is_shown: bool) -> (Kind, String) {
    let (place, size) = (edit.place, byte_count(edit.range.len() as u32));
    let name = match path {
        "" if place.in_header => "the header",
        "" => "the body",
        _ => path_in_text(path),
    };
    let position = if place.shape == Shape::Start { "at the start of" } else { "after" };
    match (deviation, place.shape) {
        (Deviation::NoTags, _) if place.in_header => {
            (Kind::Header, "the header lacks the tagged-fields byte that flexible versions have after it".to_owned())
        }
        (Deviation::SurplusTags, Shape::End { has_tags: false }) if place.in_header => {
            (Kind::Header, "the header has a tagged-fields byte, but its version here has none".to_owned())
        }
        (Deviation::NoTags, _) => (Kind::MissingTags, format!("{name} lacks the tagged-fields byte at its end")),
        (Deviation::SurplusTags, _) => {
            (Kind::SurplusTags, format!("there is a surplus zero byte, like that for tagged fields, {position} {name}"))
        }
        (Deviation::Surplus(_) | Deviation::SurplusRest, _) => {
            let verb = if edit.range.len() == 1 { "is" } else { "are" };
            (Kind::SurplusField, format!("{size} {position} {name} {verb} surplus"))
        }
        (Deviation::SurplusString, _) => (Kind::SurplusField, format!("there is a surplus string {position} {name}")),
        (Deviation::Missing, _) => (Kind::MissingField, format!("{name} is missing")),
        (Deviation::Rest, _) => (Kind::MissingField, format!("{name} and all that follows it are missing")),
        (Deviation::NoPresence, _) => {
            (Kind::MissingField, format!("{name} lacks the byte that says whether a nullable struct is present"))
        }
        (Deviation::SurplusPresence, _) => {
            (Kind::SurplusField, format!("there is a surplus marker byte before {name}, which isn't a nullable struct"))
        }
        (Deviation::Number(notation), Shape::Number(own)) => {
            let kind = if notation == Notation::Uvarint { Kind::Varint } else { Kind::Width };
            (kind, format!("{name} is {} instead of {}", noun(notation), noun(Notation::Int(own))))
        }
        (Deviation::NoTagSizes, _) => (Kind::Length, format!("the tagged field {name} has no size after its tag")),
        (Deviation::TagSizes, _) => (Kind::OffByOne, format!("the size of a tagged field of {name} is one too high")),
        (Deviation::Written(Form::COMPACT), Shape::End { .. }) => {
            (Kind::OffByOne, format!("the number of tagged fields of {name} is N + 1, but it isn't a compact length"))
        }
        (Deviation::Written(form), Shape::End { .. }) => (
            Kind::Width,
            format!("the number of tagged fields of {name} is {} instead of an unsigned varint", noun(form.notation)),
        ),
        (_, Shape::Sized { content, is_compact }) => {
            let (kind, text) = length(deviation, name, content, is_compact);
            match edit.length {
                Some(length) if is_shown && matches!(kind, Kind::OffByOne | Kind::Length) => {
                    (kind, format!("{text}, and {}", what_follows(content, length as u64)))
                }
                _ => (kind, text),
            }
        }
        _ => (Kind::Length, format!("{name} is written in another way")),
    }
}

fn what_follows(content: Content, length: u64) -> String {
    match content {
        Content::Elements => counted(length, "element follows", "elements follow"),
        _ => counted(length, "byte follows", "bytes follow"),
    }
}

fn length(deviation: Deviation, name: &str, content: Content, is_compact: bool) -> (Kind, String) {
    let own = content.form(is_compact);
    let form = match deviation {
        Deviation::Swapped => content.form(!is_compact),
        Deviation::Written(form) => form,
        Deviation::FixedNull(size) => {
            let found = noun(Notation::Int(size));
            return (Kind::Notation, format!("{name} is null as -1 in {found}, but a compact null is the byte 00"));
        }
        Deviation::Null => return (Kind::Null, format!("{name} is null, but isn't nullable in this version")),
        Deviation::Characters => {
            return (Kind::Length, format!("the length of {name} counts characters instead of bytes"));
        }
        Deviation::NoLength => return (Kind::Length, format!("{name} has no length")),
        _ => return (Kind::Length, format!("the length of {name} is wrong")),
    };
    let start = format!("the length of {name}");
    if form.notation == own.notation {
        return match form.bias - own.bias {
            -1 if is_compact => (Kind::OffByOne, format!("the compact length of {name} is N instead of N + 1")),
            -1 => (Kind::OffByOne, format!("{start} is one too low")),
            1 if is_compact => (Kind::OffByOne, format!("{start} is one too high")),
            1 => (Kind::OffByOne, format!("{start} is N + 1, which is only right for compact lengths")),
            _ => (Kind::Length, format!("{start} counts its own bytes")),
        };
    }
    let describe = |form: Form| match form {
        Form::COMPACT => "compact (an unsigned varint of N + 1)".to_owned(),
        Form { notation, bias: 0 } => noun(notation),
        Form { notation, .. } => format!("{} of N + 1", noun(notation)),
    };
    let kind = match (form.notation, own.notation) {
        (Notation::Zigzag, _) => Kind::Varint,
        (Notation::Uvarint, _) | (_, Notation::Uvarint) => Kind::Notation,
        _ => Kind::Width,
    };
    (kind, format!("{start} is {} instead of {}", describe(form), describe(own)))
}

fn noun(notation: Notation) -> String {
    match notation {
        Notation::Int(size) => format!("an int{}", 8 * u32::from(size)),
        Notation::LittleEndian(size) => format!("a little-endian int{}", 8 * u32::from(size)),
        Notation::Uvarint => "an unsigned varint".to_owned(),
        Notation::Zigzag => "a zigzag varint".to_owned(),
    }
}

/// `v3`, `v0 to v2`, `v1 or v4`.
pub(super) fn versions(versions: &[i16]) -> String {
    let runs = versions.chunk_by(|one, next| one + 1 == *next).map(|run| match run {
        [first, _, .., last] => format!("v{first} to v{last}"),
        _ => run.iter().map(|version| format!("v{version}")).collect::<Vec<_>>().join(" or "),
    });
    runs.collect::<Vec<_>>().join(" or ")
}

/// A clause about the size of a frame.
pub(super) fn size(stated: i64, actual: i64) -> String {
    match stated - actual {
        4 => "the size counts its own four bytes".to_owned(),
        _ if (stated as i32).swap_bytes() == actual as i32 => "the size is little-endian".to_owned(),
        _ => format!("the size is {stated}, but the message has {}", byte_count(actual.unsigned_abs())),
    }
}
