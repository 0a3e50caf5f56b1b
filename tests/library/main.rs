//! Tests that involve several crates, or that use the program as well.
#![cfg(test)]
#![expect(clippy::cast_sign_loss, reason = "lengths and counts in tests are small")]

mod analysis;
mod api;
mod bad_input;
mod captures;
mod decoded;
mod endings;
// These two need the index. In the support crate, an edit of the index would rebuild the tests of all crates.
mod explain;
mod index;
#[path = "../corpus/indexing.rs"]
mod indexing;
mod inflating;
mod leaks;
mod parity;
mod paths;
mod pool;
mod refusals;
#[path = "../corpus/saving.rs"]
mod saving;
mod secret_owners;
#[cfg(target_os = "linux")]
mod threads;
mod tour;
