//! Failures of reading messages again.

use std::io;

/// Why a message or packet can't be read.
#[derive(Debug, thiserror::Error)]
pub enum IndexError {
    /// The number is 0 or greater than the number of messages so far.
    #[error("there is no message {index}")]
    NoMessage {
        /// The message number.
        index: u64,
    },
    /// The number is 0, is beyond the packets so far, or belongs to another block of pcapng.
    #[error("there is no packet {number}")]
    NoPacket {
        /// The packet number.
        number: u64,
    },
    /// The capture can't be read, or was truncated after it was indexed.
    #[error("cannot read {name}: {source} (byte {offset})")]
    Io {
        /// Name of the capture.
        name: String,
        /// File offset.
        offset: u64,
        /// The underlying error.
        source: io::Error,
    },
    /// The capture was modified after it was indexed.
    #[error("cannot read {name}: the file has been modified (byte {offset})")]
    Modified {
        /// Name of the capture.
        name: String,
        /// File offset.
        offset: u64,
    },
}
