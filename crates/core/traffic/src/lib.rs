//! Finds Kafka's messages in captures: files, TCP, TLS and conversations. It renders nothing.
//!
//! # Overview
//!
//! Four types take part in reading a capture:
//!
//! - [`Captures`](capture::Captures) has the packets of files and pipes, merged by time.
//! - A [`MessageReader`](conversation::MessageReader) takes one packet at a time. It reassembles TCP, decrypts TLS,
//!   splits the streams into frames, and pairs responses with their requests.
//! - A [`MessageSink`](conversation::MessageSink), which the caller implements, receives each
//!   [`Message`](conversation::Message). The message borrows its bytes, so a sink copies what it wants to keep.
//! - [`Reading`](reading::Reading) passes the packets from the captures to the reader, one [`Step`](reading::Step) at a
//!   time. So the caller decides when to stop, and what to do about a damaged file.
//!
//! A message has its frame and its layout, but no values yet. [`kafkascope_protocol::dissect::dissect`] decodes it from
//! these two.
//!
//! # Example
//!
//! This writes a capture with a Heartbeat request and its response, and reads the messages back.
//!
//! ```
//! use std::io::Cursor;
//!
//! use kafkascope_base::time::Time;
//! use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
//! use kafkascope_traffic::capture::{Captures, LinkType, Reread};
//! use kafkascope_traffic::conversation::{Message, MessageReader, MessageSink, Options};
//! use kafkascope_traffic::pcapng::{self, GeneratedTcp, Resolution};
//! use kafkascope_traffic::reading::{PacketSink, Reading, Step};
//!
//! /// Keeps a line about each message.
//! #[derive(Default)]
//! struct Lines(Vec<String>);
//!
//! impl MessageSink<'_> for Lines {
//!     fn message(&mut self, message: &Message<'_, '_>) {
//!         assert_eq!(message.key(), Some(ApiKey::HEARTBEAT));
//!         let mut line = format!("{} of {}, {} bytes", message.side().as_str(), message.client, message.size());
//!         if let Some(nanoseconds) = message.latency() {
//!             line += &format!(", after {} ms", nanoseconds / Time::MILLISECOND);
//!         }
//!         self.0.push(line);
//!     }
//! }
//!
//! impl PacketSink<'_> for Lines {}
//!
//! // Write a pcapng file with one TCP connection.
//! let request = b"\0\0\0\x17\0\x0c\0\0\0\0\0\x07\0\x03app\0\x01g\0\0\0\x01\0\x01m";
//! let response = b"\0\0\0\x06\0\0\0\x07\0\0";
//! let start = Time::from_nanoseconds(1_700_000_000 * Time::SECOND);
//! let mut file = Vec::new();
//! pcapng::section_header(&mut file, None, None);
//! pcapng::interface(&mut file, LinkType::RAW, Resolution::Nanoseconds);
//! let mut tcp = GeneratedTcp::new("10.0.0.1:50000".parse()?, "10.0.0.2:9092".parse()?, 0);
//! tcp.handshake(&mut file, start);
//! tcp.data(&mut file, Side::Request, request, start);
//! tcp.data(&mut file, Side::Response, response, start.after(2 * Time::MILLISECOND));
//!
//! // Read it. For a file on disk, use `Captures::open`.
//! let mut captures = Captures::new();
//! captures.add_stream("example", Cursor::new(file), Reread::No)?;
//! let catalog = Catalog::builtin();
//! let messages = MessageReader::new(&catalog, Options::default(), Lines::default());
//! let mut reading = Reading::new(captures, messages);
//! loop {
//!     match reading.step() {
//!         Step::End => break,
//!         Step::Damage(damage) => eprintln!("{damage}"),
//!         Step::Packet | Step::Waiting { .. } | Step::Quiet => {}
//!     }
//! }
//!
//! let Lines(lines) = reading.messages.sink();
//! assert_eq!(*lines, ["request of 10.0.0.1:50000, 27 bytes", "response of 10.0.0.1:50000, 10 bytes, after 2 ms"]);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Modules
//!
//! A packet passes through [`capture`], [`stream`] and [`conversation`], and [`reading`] drives them. Of the others,
//! [`other_protocols`] recognizes what isn't Kafka, [`packet_tree`] dissects the headers of a single packet, [`pcapng`]
//! writes captures, and [`topic_sources`] finds the names for the ids of topics.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.

pub mod capture;
pub mod conversation;
pub mod decisions;
mod holds;
pub mod losses;
pub mod other_protocols;
pub mod packet_tree;
pub mod pcapng;
pub mod reading;
pub mod stream;
pub mod topic_sources;
pub mod x509;
