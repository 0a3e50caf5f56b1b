//! Compares two messages, and draws the page of any comparison.

mod messages;
mod options;
pub mod page;

pub use self::messages::messages;
pub use self::options::{DiffFormat, DiffOptions, SIDES};
