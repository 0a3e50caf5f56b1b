//! Helpers shared by the test binaries.
#![allow(dead_code, reason = "each binary uses only some of them")]

pub(crate) mod capture;
pub(crate) mod compare;
pub(crate) mod encapsulation;
pub(crate) mod heartbeats;
pub(crate) mod indexing;
pub(crate) mod roundtrip;
pub(crate) mod support;

pub(crate) use kafkascope_testing::json;
