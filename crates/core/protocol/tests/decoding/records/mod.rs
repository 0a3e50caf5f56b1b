//! Records in messages: compared with Kafka's own decoder, damaged, and compressed excessively.

mod bombs;
mod containers;
mod damage;
mod faults;
mod oracle;
pub(crate) mod support;
