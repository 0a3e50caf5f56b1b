//! Kafka's messages: schemas, parsers, decoder and encoder. It works on frames, and knows nothing of packets.
//!
//! Each step uses only those before it:
//!
//! 1. [`protocol`] has the schemas, and resolves each version into a plan.
//! 2. [`wire`] has the nom parsers of the primitive types, such as varints and compact strings.
//! 3. [`values`] makes plans for the keys and values of records.
//! 4. [`dissect`] is the decoder. It walks a plan, and passes each value with its byte range to a visitor.
//! 5. [`encode`] is the encoder.
//! 6. [`select`] decodes only some fields, and [`answer`] uses that to compare a response with its request.
//! 7. [`datum`] has the meaning of a decoded key or value, as the objects and scalars of JSON. It writes them with
//!    [`json_text`].
//!
//! This crate is a part of kafkascope, and has no stable API of its own.

pub mod answer;
pub mod datum;
pub mod dissect;
pub mod encode;
pub mod json_text;
pub mod protocol;
pub mod record_schemas;
pub mod repair;
pub mod select;
pub mod values;
pub mod wire;
