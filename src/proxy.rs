//! A local proxy that shows a client's own traffic, without capture rights or key logs.
//!
//! Clients connect to it in plain text. It connects to the brokers with the client's TLS settings, and forwards
//! everything unchanged except for the addresses of brokers. A copy of the original bytes goes to a [`tap`], which
//! turns them into packets for the usual pipeline.

pub(crate) mod address;
mod budget;
pub(crate) mod client_config;
mod connection;
pub mod fuzzing;
mod ports;
mod requests;
mod rewrite;
mod server;
pub(crate) mod tap;
pub(crate) mod upstream;

pub(crate) use server::{ProxyOptions, start};
