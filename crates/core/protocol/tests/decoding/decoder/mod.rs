//! Checks the decoder and encoder with messages from Kafka's own classes and with invariants of all schemas.

mod damage;
mod oracle;
mod properties;
mod support;
