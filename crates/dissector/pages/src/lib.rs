//! Pages about single messages, as text or HTML: their trees and bytes, the reference of layouts, and comparisons.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![expect(missing_docs, reason = "it has no users outside of the workspace")]

pub mod diff;
pub mod html;
pub mod reference_page;
pub mod test_vectors;
