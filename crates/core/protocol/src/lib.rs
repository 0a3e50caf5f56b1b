//! Kafka's messages: schemas, parsers, decoder and encoder. It works on frames, and knows nothing of packets.
//!
//! # Overview
//!
//! Decoding a message involves four types:
//!
//! - A [`Catalog`](protocol::Catalog) has the schemas of all APIs, in Kafka's own notation.
//! - A [`Plan`](protocol::Plan) is one version of a schema: its fields and their types, in the order of the wire. The
//!   catalog makes it on first use, so no API has code of its own.
//! - A [`MessageLayout`](dissect::MessageLayout) says how to read one frame: it has the plans of the header and of the
//!   body.
//! - A [`Visitor`](dissect::Visitor) receives each value together with its byte range, a [`Span`](dissect::Span).
//!
//! The function [`dissect`](dissect::dissect) follows a layout through a frame, and calls a visitor. It never fails: if
//! the frame is malformed, the visitor also receives a [`Fault`](dissect::Fault) for each mistake. Every output is a
//! visitor. The most general one is [`Tree`](dissect::Tree), which keeps a node for each value.
//!
//! # Example
//!
//! This decodes a Metadata request, and finds the name of its topic and the bytes of that field.
//!
//! ```
//! use kafkascope_protocol::dissect::{Member, MessageLayout, Node, Tree, Value, dissect};
//! use kafkascope_protocol::protocol::{Catalog, Side};
//!
//! let frame = b"\0\0\0\x19\
//!               \0\x03\0\x01\0\0\0\x07\0\x03app\
//!               \0\0\0\x01\0\x06orders"; // The size, the header, and an array with one topic.
//!
//! let catalog = Catalog::builtin();
//! let plan = catalog.plan("MetadataRequest", 1).ok_or("unknown version")?;
//! let layout = MessageLayout::new(&catalog, plan, Side::Request);
//!
//! let mut tree = Tree::default();
//! let outcome = dissect(&layout, frame, &mut tree);
//! assert!(outcome.is_exact());
//!
//! let is_name = |node: &&Node| matches!(node.kind.member(), Some(Member::Field(field)) if field.key() == "name");
//! let name = tree.nodes().iter().find(is_name).ok_or("no topic")?;
//! assert_eq!(tree.value(frame, name), Some(Value::String(Some(b"orders"))));
//!
//! // The range includes the length of the string.
//! assert_eq!(name.span.start..name.span.end(), 21..29);
//! assert_eq!(tree.bytes(frame, name.span), b"\0\x06orders");
//! # Ok::<(), &str>(())
//! ```
//!
//! If the API isn't known beforehand, [`RequestHead`](dissect::RequestHead) reads it from a request, and
//! [`fit_request`](dissect::fit_request) chooses the layout.
//!
//! # Modules
//!
//! Each step uses only those before it:
//!
//! 1. [`record_schemas`] reads the Avro and Protobuf schemas of keys and values, and saved schema registries.
//! 2. [`protocol`] has Kafka's schemas, and resolves each version into a plan.
//! 3. [`wire`] has the nom parsers of the primitive types, such as varints and compact strings.
//! 4. [`values`] makes plans for the keys and values of records.
//! 5. [`dissect`] is the decoder. It walks a plan, and passes each value with its byte range to a visitor.
//! 6. [`select`] decodes only some fields. With that, [`answer`] compares a response with its request, and [`refusal`]
//!    finds the values of a request that Kafka refuses.
//! 7. [`encode`] is the encoder.
//! 8. [`datum`] has the meaning of a decoded key or value, as the objects and scalars of JSON.
//! 9. [`repair`] finds the mistake in a malformed message, by searching for a likely change after which it fits.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.

pub mod answer;
pub mod datum;
pub mod dissect;
pub mod encode;
pub mod protocol;
pub mod record_schemas;
pub mod refusal;
pub mod repair;
pub mod select;
pub mod values;
pub mod wire;
