//! The types that the models are made of. None of them knows a model.

mod age;
mod details;
mod offset;
mod ranges;
mod sample;
mod subject;
mod tally;
mod times;
mod track;

pub use self::age::Age;
pub use self::details::Details;
pub use self::offset::Offset;
pub use self::ranges::*;
pub use self::sample::*;
pub use self::subject::*;
pub use self::tally::*;
pub use self::times::{Nanoseconds, Times};
pub use self::track::{Point, Track};
