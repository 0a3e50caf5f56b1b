//! Finds Kafka's messages in captures: files, TCP, TLS and conversations.
//!
//! Renders nothing.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.

pub mod capture;
pub mod conversation;
pub mod decisions;
mod holds;
pub mod other_protocols;
pub mod packet_tree;
pub mod pcapng;
pub mod reading;
pub mod stream;
pub mod topic_sources;
