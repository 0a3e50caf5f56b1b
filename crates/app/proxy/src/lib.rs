//! A local proxy that shows a client's own traffic, without capture rights or key logs.
//!
//! Clients connect to it in plain text. It connects to the brokers with the client's TLS settings, and forwards
//! everything unchanged except for the addresses of brokers. A copy of the original bytes goes to a [`tap`], which
//! turns them into packets for the usual pipeline.
//!
//! [`topic_names`] uses the same settings and connections to ask a broker for the names of its topics.
//!
//! This crate is a part of kafkascope, and has no stable API of its own.
#![expect(missing_docs, reason = "it has no users outside of the workspace")]
#![allow(rustdoc::private_intra_doc_links, reason = "its documentation is read with the private items")]

pub mod address;
mod budget;
pub mod client_config;
pub mod command;
mod connection;
pub mod fuzzing;
mod ports;
pub mod probe;
mod requests;
mod rewrite;
mod server;
pub mod tap;
#[cfg(test)]
mod test_frames;
pub mod topic_names;
pub(crate) mod upstream;

pub use server::{Proxy, ProxyOptions, start};
