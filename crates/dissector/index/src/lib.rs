//! An index of all messages in a capture.
//!
//! A [`MessageIndex`] stores only what can't be read from the capture again: where the bytes of each message are, how
//! to decode them, and which request a response answers. An [`Indexer`] fills it while other threads read: one thread
//! finds the messages, the others check them for errors and compress the index.
//!
//! Messages that are read again are checked against the index: the frame length, the API and version of a request, the
//! correlation id of a response. If the capture was modified in the meantime, the result is an error, not another
//! message.
//!
//! Topic names are the ones known at the time of reading, so they can include names that were learned after the
//! message.
//!
//! If the temporary copy of a capture has a limit, the index [forgets](Forgotten) its oldest messages and packets.
//!
//! The index takes about 6 bytes for a small message, and 70 for one of 28 kB. Packets add 8 to 16 bytes each, and up
//! to 1 kB per connection.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![expect(missing_docs, reason = "it has no users outside of the workspace")]
#![allow(rustdoc::private_intra_doc_links, reason = "its documentation is read with the private items")]

mod catch_up;
mod checker;
mod entry;
mod error;
mod events;
mod find;
mod footprint;
mod forgetting;
pub mod histogram;
mod indexer;
pub mod matching;
mod message_index;
mod notifier;
pub mod packets;
mod page;
mod read;
pub mod records;
mod replay;
pub mod scan;
#[cfg(test)]
mod tests;
mod transports;
mod unanswered;
mod window;

pub use catch_up::CatchUp;
pub use entry::Entry;
pub use error::IndexError;
pub use find::Wanted;
pub use forgetting::Forgotten;
pub use indexer::{Indexer, Queued};
pub use message_index::{MessageIndex, Status, Step};
pub use notifier::Notifier;
pub use read::MessageBuffer;
pub use replay::Replay;
