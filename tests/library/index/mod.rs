//! The message index: messages read through it equal those of the first pass.

mod live;
mod modified;
mod packets;
mod reread;
mod roundtrip;
