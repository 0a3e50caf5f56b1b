//! Follows the requests of a connection, because responses don't say what they answer.

use std::collections::VecDeque;

use kafkascope_protocol::dissect::{fit_request, leading_ints};
use kafkascope_protocol::protocol::{ApiKey, Catalog};
use kafkascope_protocol::wire::{self, frame::request_start};

/// The start of a request that is kept. It has the header and, unless ids are absurdly long, `acks`.
const HEAD: usize = 1024;
/// Maximum number of requests without a response. Socket buffers hold fewer real ones.
const MAX_PENDING: usize = 1 << 16;
/// Mechanisms that bind the login to the host name that the client has dialed.
const HOST_BOUND: [&str; 2] = ["GSSAPI", "AWS_MSK_IAM"];

/// A request that will be answered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Request {
    correlation: i32,
    pub(super) key: ApiKey,
    pub(super) version: i16,
}

/// Requests without a response, oldest first.
///
/// Bare SASL tokens after SaslHandshake v0 end up here as requests that nothing answers, and are dropped with the
/// next response.
#[derive(Debug, Default)]
pub(super) struct Pending(VecDeque<Request>);

impl Pending {
    pub(super) fn add(&mut self, request: Request) {
        if self.0.len() >= MAX_PENDING {
            self.0.pop_front();
        }
        self.0.push_back(request);
    }

    /// Takes the request of a response. Brokers answer in order, so those before it won't be answered.
    pub(super) fn answer(&mut self, correlation: i32) -> Option<Request> {
        let position = self.0.iter().position(|request| request.correlation == correlation)?;
        self.0.drain(..=position).next_back()
    }
}

/// What the start of a request shows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Seen {
    Request(Request),
    /// The client is about to log in with a mechanism that fails through a proxy.
    HostBoundLogin(&'static str),
}

/// Finds the requests in a stream without holding any of it back.
#[derive(Debug, Default)]
pub(super) struct RequestScanner {
    /// The start of the current frame.
    head: Vec<u8>,
    /// Bytes of the current frame after its start that are still to come.
    rest: usize,
    /// A size was invalid. Brokers close such connections.
    is_lost: bool,
}

impl RequestScanner {
    /// Reads the next bytes. Each request is reported before its last byte has been passed in, or with it.
    pub(super) fn push(&mut self, catalog: &Catalog, mut bytes: &[u8], mut report: impl FnMut(Seen)) {
        while !self.is_lost {
            let skipped = self.rest.min(bytes.len());
            (self.rest, bytes) = (self.rest - skipped, bytes.split_at(skipped).1);
            let size = wire::read(&self.head, wire::int32).map(usize::try_from);
            let Ok(size) = size.transpose() else {
                self.is_lost = true;
                return;
            };
            let wanted = size.map_or(4, |size| (size + 4).min(HEAD));
            let (taken, rest) = bytes.split_at((wanted - self.head.len()).min(bytes.len()));
            self.head.extend_from_slice(taken);
            bytes = rest;
            match size {
                _ if self.head.len() < wanted => return,
                None => {}
                Some(size) => {
                    self.rest = size + 4 - wanted;
                    examine(catalog, &self.head, self.rest as u32, &mut report);
                    self.head.clear();
                }
            }
        }
    }
}

/// Reports the request that starts with `head`.
fn examine(catalog: &Catalog, head: &[u8], missing: u32, report: &mut impl FnMut(Seen)) {
    let Some((key, version, correlation)) = request_start(head) else { return };
    if key == ApiKey::SASL_HANDSHAKE
        && let Some(mechanism) = HOST_BOUND.into_iter().find(|mechanism| head.ends_with(mechanism.as_bytes()))
    {
        report(Seen::HostBoundLogin(mechanism));
    }
    let acks = || leading_ints(&fit_request(catalog, key, version, head, true, missing).layout, head, ["Acks"]);
    // Some clients use one correlation id for all requests, so it would be taken for that of a later one.
    if key != ApiKey::PRODUCE || acks() != [Some(0)] {
        report(Seen::Request(Request { correlation, key, version }));
    }
}

#[cfg(test)]
mod tests;
