//! Pages about single messages: their trees and bytes, the reference of layouts, pasted bytes, and comparisons.
//!
//! The commands print them as text or HTML, and the terminal UI draws the same data.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![allow(missing_docs, reason = "it has no users outside of the workspace")]

pub mod diff;
pub mod html;
pub mod message;
pub mod pasted;
pub mod reference_page;
