//! Produce requests with `acks=0`. Nobody waits for their responses, but some brokers and mocks send one anyway.

use std::collections::VecDeque;

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::DecodeContext;
use kafkascope_protocol::protocol::ApiKey;

use super::client_id::StoredId;
use super::in_flight::{Call, IdUse, InFlightRequest, ReadsMetadataLog};
use crate::stream::TcpNumbers;

/// Number of requests to remember per connection. Such a producer can be far ahead of its broker.
const MAX_UNAWAITED: usize = 256;

/// The latest requests of one connection that asked for no response, oldest first.
#[derive(Debug, Default)]
pub(super) struct UnawaitedRequests(VecDeque<UnawaitedRequest>);

/// The fields of an [`InFlightRequest`] that differ between such requests.
#[derive(Debug)]
pub(super) struct UnawaitedRequest {
    pub(super) index: u64,
    pub(super) time: Time,
    pub(super) tcp: TcpNumbers,
    pub(super) transfer: Option<i64>,
    pub(super) capture: u16,
    pub(super) version: i16,
    pub(super) correlation: i32,
    pub(super) client_id: StoredId,
    pub(super) tag: u64,
}

impl UnawaitedRequests {
    /// Adds a request. Returns the number of the one that had to make room.
    #[inline]
    pub(super) fn push(&mut self, request: UnawaitedRequest) -> Option<u64> {
        let forgotten = if self.0.len() == MAX_UNAWAITED { self.0.pop_front() } else { None };
        self.0.push_back(request);
        forgotten.map(|request| request.index)
    }

    /// Removes the request that a response answers. Brokers answer in order, so it comes after `last_answered`.
    #[cold]
    pub(super) fn take(
        &mut self,
        correlation: i32,
        response: TcpNumbers,
        last_answered: u64,
    ) -> Option<InFlightRequest> {
        let is_answered = |request: &UnawaitedRequest| {
            request.correlation == correlation && request.index > last_answered && !response.precedes(request.tcp)
        };
        let request = self.0.remove(self.0.iter().position(is_answered)?)?;
        Some(InFlightRequest {
            index: request.index,
            time: request.time,
            tcp: request.tcp,
            transfer: request.transfer,
            capture: request.capture,
            call: Call::Api { key: ApiKey::PRODUCE, version: request.version, correlation },
            id: IdUse::New,
            follows_gap: false,
            client_id: request.client_id,
            known: DecodeContext::default(),
            subjects: None,
            tag: request.tag,
            wait: None,
            reads_metadata_log: ReadsMetadataLog::No,
            is_replication: false,
            is_answer_optional: true,
            is_skipped: false,
        })
    }
}
