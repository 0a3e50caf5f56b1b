//! Decodes the Apache Kafka protocol: requests and responses of all APIs and versions, with the byte range of every
//! field.
//!
//! ```
//! # let frame = kafkascope::encode_request("Metadata", 9, &serde_json::json!({ "body": { "topics": null } }))?;
//! let message = kafkascope::decode_request(&frame)?; // a frame as it came off the wire
//! println!("{message}"); // an annotated tree
//!
//! for message in kafkascope::Capture::open("captures/tour.pcapng")? {
//!     let message = message?;
//!     println!("{} {} {:?}", message.time, message.client, message.decoded.api());
//! }
//! # Ok::<_, kafkascope::Error>(())
//! ```
//!
//! The tree has a line for each value, with its offset and length:
//!
//! ```text
//! MetadataRequest message v9 [0x0000, 30B]
//! +-- Frame [0x0000, 4B] marks where the message ends in the stream
//! |   +-- size int32 = 26 [0x0000, 4B] length of the rest of the message
//! +-- RequestHeader v2 [0x0004, 21B] precedes every request body
//! |   +-- request_api_key int16 = 3 (Metadata) [0x0004, 2B] Type of the request
//! |   …
//! +-- MetadataRequest struct [0x0019, 5B] fields of version 9
//!     +-- Topics []MetadataRequestTopic = null [0x0019, 1B] Topics to describe; null for all
//!     +-- AllowAutoTopicCreation bool = true [0x001a, 1B] Whether the broker may create missing topics
//!     …
//! ```
//!
//! # What it does
//!
//! - **Decode** a frame with [`decode_request`] or [`decode_response`], and walk its [fields](Message::fields) or
//!   convert it [to JSON](Message::to_json). Records are decompressed and decoded, and so are group metadata, SASL
//!   tokens and other nested data. A damaged message is decoded as far as possible, and its [faults](Message::faults)
//!   are listed.
//! - **Read captures** with [`Capture`]: pcap and pcapng files, TCP reassembly, TLS with key logs, responses matched
//!   to requests.
//! - **Decode keys and values** in Avro, Protobuf and JSON with [`RecordSchemas`].
//! - **Encode** messages from JSON with [`encode_request`] and [`encode_response`], for tests and tools.
//!   [`encode_request_with_warnings`] also says if a message is invalid, or an edit had no effect.
//! - **Answer questions** with the feature `analysis`: filter messages, iterate over records, get findings and a
//!   description, and check in a unit test that a request and its response conform. The module `analysis` has an
//!   example of each.
//!
//! The schemas of Kafka 0.8 to 4.4 are built in. Passwords, tokens and other secrets are withheld from all output
//! unless [`Message::show_secrets`] is called.
//!
//! # Features
//!
//! The crate also contains the program `kafkascope`, a protocol analyzer for the terminal. Its dependencies are part
//! of the default feature `cli`, which libraries don't need:
//!
//! ```text
//! cargo add --path ../kafkascope --no-default-features                        # decoder, encoder and capture reader
//! cargo add --path ../kafkascope --no-default-features --features analysis    # also filters, records and findings
//! ```

mod api;
#[cfg(feature = "cli")]
#[doc(hidden)]
pub mod cli;
#[cfg(feature = "cli")]
mod registry;

#[cfg(feature = "analysis")]
pub use api::analysis;
pub use api::{
    Api, Capture, CapturedMessage, Encoded, Error, Fault, Field, Fields, Message, RecordSchemas, Value, decode_request,
    decode_response, encode_request, encode_request_with_warnings, encode_response, encode_response_with_warnings,
    minimal_request, minimal_response,
};
#[doc(inline)]
pub use kafkascope_base::time::Time;
