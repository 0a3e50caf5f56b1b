//! What messages show together: the models of Kafka's things, and what follows from them.
//!
//! Its layers are [`observation`] (what one message says), [`model`] (what happened so far) and [`scene`] (what several models
//! show together). Each only imports the ones before it.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![expect(missing_docs, reason = "it has no users outside of the workspace")]

pub mod analysis;
pub mod batch_outcomes;
pub mod figure;
pub mod inference;
pub mod model;
pub mod observation;
pub mod scene;
pub mod stats;
