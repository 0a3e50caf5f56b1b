//! What the UI needs from the program to get the names of topics.

use std::fmt;
use std::time::Instant;

use kafkascope_protocol::dissect::{LateNames, TopicNames};

/// The brokers that the user has named. The program connects to them, because the UI knows no network.
pub trait TopicBrokers: fmt::Debug + Send + Sync {
    /// Where the names arrive that weren't there at the start.
    fn late_names(&self) -> &LateNames;

    /// Whether there is any broker to [follow](TopicBrokers::follow).
    fn has_answered(&self) -> bool;

    /// Whether a broker gets the user's login or certificate. No address from a capture is suggested then.
    fn has_client_settings(&self) -> bool;

    /// Asks the broker at `kafka://HOST:PORT`, which may take seconds. Both results are sentences for the user.
    fn add(&self, url: &str, names: &TopicNames) -> Result<String, String>;

    /// Compares the brokers' answers with the names of an input, and asks again if it is time for that. Returns a note
    /// if something is wrong.
    fn follow(&self, names: &TopicNames, is_live: bool, now: Instant) -> Option<String>;
}
