//! What messages show together: exchanges, models, statistics and descriptions.
//!
//! Is given messages in order, and reads no capture itself.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![allow(missing_docs, reason = "it has no users outside of the workspace")]

pub mod bounded;
pub mod description;
pub mod exchange;
pub mod history;
pub mod model;
pub mod observation;
pub mod records;
pub mod stats;
pub mod survey;
