//! Decoder and encoder, compared with what Kafka's own classes write and read.
#![cfg(test)]
#![allow(clippy::cast_sign_loss, clippy::cast_possible_wrap, reason = "lengths and counts in tests are small")]

mod decoder;
mod payloads;
mod records;
mod values;
