//! The message index: messages read through it equal those of the first pass.

mod clock_steps;
mod live;
mod many_files;
mod modified;
mod packets;
#[cfg(unix)]
mod pipes;
mod reread;
mod roundtrip;
