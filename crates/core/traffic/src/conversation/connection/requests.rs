//! Decodes requests, and remembers them for their responses.

use kafkascope_protocol::answer::{Depth, Outline};
use kafkascope_protocol::dissect::{
    LayoutMatch, Marks, MessageLayout, RequestHead, SecretEvidence, fit_request, fits_exactly,
};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Plan, Side};
use kafkascope_protocol::wire::frame::request_start;

use super::secrets::Preceding;
use super::{FirstRequest, Frame, IdSource, Identity, KafkaConnection, header_only};
use crate::conversation::client_id::StoredId;
use crate::conversation::context::{has_replica_id, leading_int};
use crate::conversation::detect::Detection;
use crate::conversation::fetch_sessions::{Fetch, FetchedTopics};
use crate::conversation::in_flight::{Call, IdUse, InFlightRequest, ReadsMetadataLog, Unpairable};
use crate::conversation::is_placeholder;
use crate::conversation::message::MessageKind;
use crate::conversation::shared::{MessageSink, Shared};
use crate::conversation::timing::Wait;
use crate::conversation::topics::names_metadata_log;
use crate::conversation::unanswered::Unanswered;
use crate::conversation::unawaited::UnawaitedRequest;

impl KafkaConnection {
    pub(super) fn request<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        mut frame: Frame<'_>,
    ) {
        let catalog = shared.catalog;
        if self.expects_tokens {
            let budget = &mut self.requests.buffered.budget;
            self.expects_tokens = match shared.detector.request(frame.bytes, frame.gap > 0, budget) {
                Detection::Message => false,
                Detection::HeaderOnly => self.context.is_token_due(),
                Detection::No | Detection::NeedMore(_) => true,
            };
            if self.expects_tokens {
                self.log_token(shared, "it is no request, and follows a SaslHandshake v0 or a token");
                self.token_request(shared, frame);
                return;
            }
        }
        let head = RequestHead::read(
            frame.bytes.get(if frame.marks.has(Marks::UNSIZED) { 0 } else { 4 }..).unwrap_or_default(),
        );
        let head = head.or_else(|| without_client_id(catalog, &frame));
        if let Some(head) = head {
            frame.cut_masked_end(shared, Side::Request, (head.key, head.version));
        }
        let missing = frame.missing();
        let mut fit = match head {
            Some(head) => fit_request(catalog, head.key, head.version, frame.bytes, true, missing),
            None => header_only(catalog, Side::Request, &frame),
        };
        fit.layout.marks = frame.marks;
        let evidence = self.evidence(catalog, &fit.layout, frame.bytes);
        if evidence == Some(SecretEvidence::BareToken) {
            self.log_token(shared, "it has no request header, and looks like a token or one is due");
            self.expects_tokens = true;
            self.token_request(shared, frame);
            return;
        }
        if fit.layout.body.is_none() {
            self.check_header(shared, &frame, head.as_ref());
        }
        self.preceding = match head {
            None if missing == 0 => Preceding::CutSecret,
            _ if evidence.is_none() && !fit.layout.body.is_some_and(Plan::has_secrets) => Preceding::Harmless,
            _ if missing == 0 && !fits_exactly(&fit.layout, frame.bytes) => Preceding::CutSecret,
            _ => Preceding::Secret,
        };
        if let Some(evidence) = evidence {
            evidence.seal(&mut fit.layout);
        }
        let (Some(head), Some(_)) = (head, fit.layout.header) else {
            // The header is truncated or invalid: decoding it shows where.
            let kind = MessageKind::Api { key: None, version: None, correlation: None };
            fit.layout.flag_possible_secrets(catalog, None);
            let time = frame.time;
            self.complete_from =
                self.message(shared, frame, &Identity { kind, fit: &fit, client_id: IdSource::Header(None) }, None);
            self.keep_unpairable(shared, Unpairable { index: self.complete_from, time, is_cut: missing > 0 });
            return;
        };
        self.api_request(shared, frame, head, &mut fit);
    }

    /// Keeps a request without a header until the connection ends, because only that shows what became of it.
    #[cold]
    fn keep_unpairable<'p, S: MessageSink<'p> + ?Sized>(&mut self, shared: &mut Shared<'p, S>, request: Unpairable) {
        const MAX_UNPAIRABLE: usize = 16;
        shared.await_response(self.connection.id, request.index);
        self.unpairable.push(request);
        if self.unpairable.len() > MAX_UNPAIRABLE {
            let oldest = self.unpairable.remove(0);
            shared.unanswered(self.connection.id, oldest.index, Unanswered::NotCaptured, request.time);
        }
    }

    /// Passes on a request whose header was read, and remembers it for its response.
    #[inline]
    fn api_request<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        frame: Frame<'_>,
        head: RequestHead<'_>,
        fit: &mut LayoutMatch<'p>,
    ) {
        let catalog = shared.catalog;
        let RequestHead { key, version, correlation, client_id } = head;
        let fetched = (key == ApiKey::FETCH).then(|| {
            let fetch = Fetch {
                catalog,
                layout: &fit.layout,
                frame: frame.bytes,
                broker: self.connection.sender(self.client.opposite()),
                connection: (!shared.only_learns_names).then_some(self.connection.id),
                notes_use: shared.history.is_none(),
            };
            shared.fetch_sessions.request(fetch, &shared.topics, &mut shared.picker)
        });
        let is_replication = has_replica_id(key) && self.is_from_replica(fetched.as_ref(), &fit.layout, &frame);
        let stored_id = self.client_ids.store(client_id);
        let previous = self.last_request.replace((key, version, correlation));
        let id = IdUse::after(previous.map(|(.., correlation)| correlation), correlation, frame.resynced);
        if frame.resynced {
            self.resume(shared, &frame, &head, &fit.layout);
        }
        let (known, mut wait) = self.context.request(shared.next_index(), (key, version), &fit.layout, frame.bytes);
        (fit.layout.context, fit.layout.marks) = (known, fit.layout.marks.with(Marks::REPLICATION, is_replication));
        let names_log = match fetched {
            Some(fetched) => {
                fit.layout.context.session_topics = fetched.list;
                if fetched.has_metadata_log && wait.is_none() {
                    // Controllers wait for the first record, although these fetches ask for no minimum.
                    wait = Wait::for_data(leading_int(&fit.layout, frame.bytes, "MaxWaitMs"), Some(1));
                }
                fetched.has_metadata_log
            }
            None => key == ApiKey::FETCH_SNAPSHOT && names_metadata_log(catalog, &fit.layout, frame.bytes),
        };
        let reads_metadata_log = if names_log {
            ReadsMetadataLog::Yes
        } else if frame.gap > 0 && matches!(key, ApiKey::FETCH | ApiKey::FETCH_SNAPSHOT) {
            ReadsMetadataLog::Unknown
        } else {
            ReadsMetadataLog::No
        };
        self.backlogs.is_read_committed = self.context.is_read_committed;
        let wait = wait.map(|wait| Wait { is_caught_up: self.backlogs.is_caught_up && wait.min_bytes > 0, ..wait });
        fit.layout.flag_possible_secrets(catalog, Some(key));
        let kind = MessageKind::Api { key: Some(key), version: Some(version), correlation: Some(correlation) };
        let index = self.message(shared, frame, &Identity { kind, fit, client_id: IdSource::Header(client_id) }, None);
        if frame.resynced {
            self.complete_from = index;
        }
        let tag = shared.await_response(self.connection.id, index);
        let acks = (key == ApiKey::PRODUCE).then(|| leading_int(&fit.layout, frame.bytes, "Acks"));
        if acks == Some(Some(0)) {
            let request = UnawaitedRequest {
                index,
                time: frame.time,
                tcp: frame.tcp,
                transfer: shared.origins.transfer(frame.time),
                capture: shared.origins.capture(),
                version,
                correlation,
                client_id: stored_id,
                tag,
            };
            if let Some(forgotten) = self.unawaited.push(request) {
                shared.forget_request(self.connection.id, forgotten);
            }
            return;
        }
        self.expects_tokens = key == ApiKey::SASL_HANDSHAKE && version == 0 && self.preceding != Preceding::CutSecret;
        let is_compared = !matches!(key, ApiKey::PRODUCE | ApiKey::FETCH)
            && !frame.resynced
            && fit.assumed_version.is_none()
            && !shared.only_learns_names
            && !is_placeholder(&shared.origins.chunks);
        let outline = is_compared.then(|| shared.outliner.read(&fit.layout, frame.bytes, Depth::Subjects)).flatten();
        let subjects = outline.and_then(Outline::digest);
        let request = InFlightRequest {
            index,
            time: frame.time,
            tcp: frame.tcp,
            transfer: shared.origins.transfer(frame.time),
            capture: shared.origins.capture(),
            call: Call::Api { key, version, correlation },
            id,
            follows_gap: frame.follows_gap,
            client_id: stored_id,
            known,
            subjects,
            tag,
            wait,
            reads_metadata_log,
            is_replication,
            // The missing part may have acks=0.
            is_answer_optional: acks == Some(None) && fit.layout.truncated > 0,
            is_skipped: false,
        };
        // With two clocks, its response may have come first, and not have waited long enough.
        self.in_flight.may_be_answered |= request.transfer.is_none() && self.is_last_response_unmatched();
        self.in_flight.push(request, &mut shared.spare.in_flight);
        if self.in_flight.has_skipped() {
            self.report_unanswered(shared);
        }
        self.release_early(shared, Some(frame.time));
    }

    /// Passes on the responses that have waited for a request after the start of the capture or a gap, before that
    /// request itself.
    #[cold]
    fn resume<'p, S: MessageSink<'p> + ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        frame: &Frame<'_>,
        head: &RequestHead<'_>,
        layout: &MessageLayout<'_>,
    ) {
        if head.key == ApiKey::FETCH {
            self.context.learn_fetch_session(head.version, leading_int(layout, frame.bytes, "SessionId"));
        }
        let origins = std::mem::take(&mut shared.origins);
        if !self.has_start && !matches!(self.first_request, FirstRequest::Seen { .. }) {
            let Frame { time, tcp, follows_gap, .. } = *frame;
            self.first_request = FirstRequest::Seen { correlation: head.correlation, time, tcp, follows_gap };
            self.release_early(shared, Some(time));
        }
        self.search_again(shared, Side::Response, false);
        shared.origins = origins;
    }

    /// Whether a request is from a broker or controller.
    fn is_from_replica(
        &mut self,
        fetched: Option<&FetchedTopics>,
        layout: &MessageLayout<'_>,
        frame: &Frame<'_>,
    ) -> bool {
        let replica = fetched.map_or_else(|| leading_int(layout, frame.bytes, "ReplicaId"), |fetched| fetched.replica);
        // Consumers send -1 or -2. If the id may be in the missing part, earlier requests decide.
        self.is_replica = replica.map_or(frame.gap > 0 && self.is_replica, |replica| replica >= 0);
        self.is_replica
    }

    fn token_request<'p, S: MessageSink<'p> + ?Sized>(&mut self, shared: &mut Shared<'p, S>, frame: Frame<'_>) {
        self.preceding = Preceding::Secret;
        let known = self.context.send_token();
        let index = self.token(shared, frame, Side::Request, known, None);
        let request = InFlightRequest {
            index,
            time: frame.time,
            tcp: frame.tcp,
            transfer: shared.origins.transfer(frame.time),
            capture: shared.origins.capture(),
            call: Call::SaslToken,
            id: IdUse::New,
            follows_gap: frame.follows_gap,
            client_id: StoredId::Null,
            known,
            subjects: None,
            tag: shared.await_response(self.connection.id, index),
            wait: None,
            reads_metadata_log: ReadsMetadataLog::No,
            is_replication: false,
            // Brokers don't answer the last token of GSSAPI.
            is_answer_optional: &*known.mechanism == "GSSAPI",
            is_skipped: false,
        };
        self.in_flight.push(request, &mut shared.spare.in_flight);
    }
}

/// The header of a complete request of a known API and version, whose client id can't be read.
#[cold]
fn without_client_id(catalog: &Catalog, frame: &Frame<'_>) -> Option<RequestHead<'static>> {
    let (key, version, correlation) = request_start(frame.bytes).filter(|_| frame.missing() == 0 && !frame.resynced)?;
    // Other protocols often start with zeros.
    catalog.api_plan(key, Side::Request, version).filter(|_| (key, version) != (ApiKey::PRODUCE, 0))?;
    Some(RequestHead { key, version, correlation, client_id: None })
}
