//! Whether listeners use TLS and SASL, as far as the clients that succeed there show it.

use std::net::SocketAddr;

use foldhash::HashSet;
use kafkascope_traffic::stream::Stage;

use crate::model::{Connection, Progress};

/// Each answer is only `true` if the capture has an example.
#[derive(Debug, Default)]
pub struct ListenerSecurity {
    with_tls: HashSet<SocketAddr>,
    without_tls: HashSet<SocketAddr>,
    with_sasl: HashSet<SocketAddr>,
    refusing_handshakes: HashSet<SocketAddr>,
    with_login: HashSet<SocketAddr>,
    without_login: HashSet<SocketAddr>,
}

impl ListenerSecurity {
    pub(super) fn new<'m>(to_any_server: &[Connection], to_brokers: impl Iterator<Item = &'m Connection>) -> Self {
        let mut listeners = Self::default();
        for connection in to_any_server.iter().filter(|connection| is_answered_in_tls(connection)) {
            listeners.with_tls.insert(connection.broker);
        }
        for connection in to_brokers {
            // The proxy records plain text even if the listener has TLS.
            if connection.progress > Progress::None && connection.tls().is_none() && !connection.is_generated() {
                listeners.without_tls.insert(connection.broker);
            }
            if connection.has_sasl {
                listeners.with_sasl.insert(connection.broker);
            } else if connection.has_start() && has_unexpected_handshake(connection) {
                listeners.refusing_handshakes.insert(connection.broker);
            }
            if connection.progress <= Progress::Greeted {
                continue;
            }
            if connection.login.is_some() {
                listeners.with_login.insert(connection.broker);
            } else if connection.has_start() {
                listeners.without_login.insert(connection.broker);
            }
        }
        listeners
    }

    pub fn answers_in_tls(&self, listener: SocketAddr) -> bool {
        self.with_tls.contains(&listener)
    }

    pub fn answers_without_tls(&self, listener: SocketAddr) -> bool {
        self.without_tls.contains(&listener)
    }

    /// Whether a client has logged in there, and was then served.
    pub fn accepts_logins(&self, listener: SocketAddr) -> bool {
        self.with_login.contains(&listener)
    }

    /// Whether a login was refused because the listener has no SASL. A second handshake gets the same error, so this takes a
    /// connection that was captured from its start, and none on which the listener has used SASL.
    pub fn is_login_needless(&self, connection: &Connection) -> bool {
        let listener = connection.broker;
        let has_example = self.refusing_handshakes.contains(&listener) || self.serves_without_login(listener);
        has_unexpected_handshake(connection) && has_example && !self.with_sasl.contains(&listener)
    }

    /// Whether a client that certainly hasn't logged in got an answer to more than ApiVersions.
    pub fn serves_without_login(&self, listener: SocketAddr) -> bool {
        self.without_login.contains(&listener)
    }
}

fn has_unexpected_handshake(connection: &Connection) -> bool {
    let Some(trouble) = connection.trouble() else { return false };
    trouble.refused_login().is_some_and(|login| login.is_unexpected_handshake)
}

fn is_answered_in_tls(connection: &Connection) -> bool {
    let Some(transport) = &connection.transport else { return false };
    let has_server_hello = connection.tls().is_some_and(|tls| tls.stage > Stage::ClientHello);
    has_server_hello || (transport.has_tls_records && transport.server.sent.waits.turns > 0)
}
