//! Which findings count, and what follows from them. `check`, `describe` and the terminal UI all build on it.

mod baseline;
mod only;
mod results;

pub use self::baseline::Baseline;
pub use self::only::{Only, similar_findings};
pub use self::results::CheckOutcome;
pub(crate) use self::results::{Results, kinds};
