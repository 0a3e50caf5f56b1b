//! Judges an [`Analysis`](kafkascope_models::analysis::Analysis).
//!
//! A rule is a function without state that returns cases: a subject, a struct of figures and citations. Everything that is said
//! about them is on the Markdown page beside it. [`check()`] links the cases of all rules to their causes, and renders them.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![expect(missing_docs, reason = "it has no users outside of the workspace")]

mod advice;
mod bottleneck;
mod case;
mod causes;
mod check;
mod context;
mod defaults;
mod fallbacks;
mod finding;
mod folding;
mod info;
mod onset;
mod own_client;
mod page;
mod prelude;
mod rules;
mod situations;
mod stalls;
mod template;
#[cfg(test)]
mod tests;
mod thresholds;
mod wording;

pub use self::advice::{Advice, setting};
pub use self::check::{Checked, check, check_scene};
pub use self::defaults::{is_default, is_usual};
pub use self::finding::{About, Finding, Identity, lasting_filter};
pub use self::info::{Area, Basis, Inference, Info, Severity};
pub use self::onset::Precursor;
pub use self::rules::{Unexamined, infos};
pub use self::thresholds::Thresholds;
