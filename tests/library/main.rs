//! Tests that involve several crates, or that use the program as well.
#![cfg(test)]
#![allow(clippy::cast_sign_loss, clippy::cast_possible_wrap, reason = "lengths and counts in tests are small")]

mod analysis;
mod api;
mod bad_input;
mod captures;
#[path = "../common/mod.rs"]
mod common;
mod explain;
mod index;
mod leaks;
mod tour;

use common::{capture, compare, encapsulation, indexing, json, roundtrip, support};
