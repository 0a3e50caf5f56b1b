//! Decoder and encoder, compared with what Kafka's own classes write and read.
#![cfg(test)]
#![expect(clippy::cast_sign_loss, clippy::cast_possible_wrap, reason = "lengths and counts in tests are small")]

mod decoder;
#[expect(dead_code, reason = "the unit tests use the rest")]
#[path = "../../src/repair/tests/mutations.rs"]
mod mutations;
mod payloads;
mod rates;
mod records;
mod values;

use kafkascope_protocol::dissect::{FaultKind, Tree};
// `mutations` finds these at the root of its crate.
use kafkascope_protocol::{dissect, encode, protocol, repair};

/// Whether a tree has at least the first of the faults that were counted. Surplus bytes have a count of their own.
fn has_first_fault(tree: &Tree<'_>, counted: u32) -> bool {
    let reported = tree.faults().iter().filter(|fault| fault.kind != FaultKind::Surplus).count();
    reported <= counted as usize && (counted == 0 || !tree.faults().is_empty())
}
