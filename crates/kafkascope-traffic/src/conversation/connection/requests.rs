//! Decodes requests, and remembers them for their responses.

use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{Marks, MessageLayout, RequestHead, fit_request};
use kafkascope_protocol::protocol::{ApiKey, Side};

use super::{Frame, Identity, KafkaConnection, header_only};
use crate::conversation::client_id::StoredId;
use crate::conversation::context::{has_replica_id, leading_int};
use crate::conversation::detect::Detection;
use crate::conversation::in_flight::{Call, InFlightRequest};
use crate::conversation::message::MessageKind;
use crate::conversation::shared::{MessageSink, Shared};
use crate::conversation::timing::Wait;
use crate::conversation::topics::names_metadata_log;

/// After a longer pause between two fetches, records may have piled up.
const MAX_POLL_PAUSE: i64 = 100 * Time::MILLISECOND;

impl KafkaConnection {
    pub(super) fn request<'p, S: MessageSink<'p> + ?Sized>(&mut self, shared: &mut Shared<'p, S>, frame: Frame<'_>) {
        let (catalog, missing) = (shared.catalog, frame.missing());
        if self.expects_tokens {
            let budget = &mut self.requests.buffered.budget;
            self.expects_tokens = shared.detector.request(frame.bytes, frame.gap > 0, budget) != Detection::Message;
            if self.expects_tokens {
                self.token_request(shared, frame);
                return;
            }
        }
        let Some(head) = RequestHead::read(frame.bytes.get(4..).unwrap_or_default()) else {
            // The header is truncated or invalid: decoding it shows where.
            let kind = MessageKind::Api { key: None, version: None, correlation: None };
            let mut fit = header_only(catalog, Side::Request, missing);
            fit.layout.flag_possible_secrets(catalog, None);
            self.complete_from = self.message(shared, frame, &Identity { kind, fit: &fit, client_id: None }, None);
            return;
        };
        let RequestHead { key, version, correlation, client_id } = head;
        let mut fit = fit_request(catalog, key, version, frame.bytes, true, missing);
        let (known, mut wait) = self.context.request(shared.next_index(), (key, version), &fit.layout, frame.bytes);
        fit.layout.context = known;
        let mut replica = None;
        let reads_metadata_log = match key {
            ApiKey::FETCH => {
                let Shared { fetch_sessions, topics, .. } = shared;
                let fetched = fetch_sessions.request(catalog, self.connection.id, topics, &fit.layout, frame.bytes);
                (fit.layout.context.session_topics, replica) = (fetched.list, fetched.replica);
                if fetched.has_metadata_log && wait.is_none() {
                    // Controllers wait for the first record, although these fetches ask for no minimum.
                    wait = Wait::for_data(leading_int(&fit.layout, frame.bytes, "MaxWaitMs"), Some(1));
                }
                frame.gap > 0 || fetched.has_metadata_log
            }
            ApiKey::FETCH_SNAPSHOT => frame.gap > 0 || names_metadata_log(catalog, &fit.layout, frame.bytes),
            _ => false,
        };
        let is_replication = has_replica_id(key) && self.is_from_replica(key, replica, &fit.layout, &frame);
        fit.layout.marks = Marks::NONE.with(Marks::REPLICATION, is_replication);
        let is_caught_up = self.empty_poll.is_some_and(|time| frame.time.since(time) < MAX_POLL_PAUSE);
        let wait = wait.map(|wait| Wait { is_caught_up, ..wait });
        let is_certain = !self.context.may_use_sasl() || catalog.api(key).is_some();
        fit.layout.flag_possible_secrets(catalog, Some(key).filter(|_| is_certain));
        let kind = MessageKind::Api { key: Some(key), version: Some(version), correlation: Some(correlation) };
        let index = self.message(shared, frame, &Identity { kind, fit: &fit, client_id }, None);
        if frame.resynced {
            self.complete_from = index;
        }
        // With acks=0 there is no response.
        let acks = (key == ApiKey::PRODUCE).then(|| leading_int(&fit.layout, frame.bytes, "Acks"));
        if acks == Some(Some(0)) {
            return;
        }
        self.expects_tokens = key == ApiKey::SASL_HANDSHAKE && version == 0;
        self.first_correlation.get_or_insert(correlation);
        let (call, client_id) = (Call::Api { key, version, correlation }, self.client_ids.store(client_id));
        let tag = shared.await_response(self.connection.id, index);
        let request = InFlightRequest {
            index,
            time: frame.time,
            transfer: shared.origins.transfer(frame.time),
            capture: shared.origins.capture(),
            call,
            client_id,
            known,
            tag,
            wait,
            reads_metadata_log,
            is_replication,
            is_answer_optional: acks == Some(None),
            is_skipped: false,
        };
        self.in_flight.push(request, &mut shared.spare.in_flight);
        if self.in_flight.has_skipped() {
            self.report_unanswered(shared);
        }
        self.release_early(shared, Some(frame.time));
    }

    /// Whether a request is from a broker or controller. `fetcher` is the replica id if it is a Fetch request.
    fn is_from_replica(
        &mut self,
        key: ApiKey,
        fetcher: Option<i64>,
        layout: &MessageLayout<'_>,
        frame: &Frame<'_>,
    ) -> bool {
        let replica = if key == ApiKey::FETCH { fetcher } else { leading_int(layout, frame.bytes, "ReplicaId") };
        // Consumers send -1 or -2. If the id may be in the missing part, earlier requests decide.
        self.is_replica = replica.map_or(frame.gap > 0 && self.is_replica, |replica| replica >= 0);
        self.is_replica
    }

    fn token_request<'p, S: MessageSink<'p> + ?Sized>(&mut self, shared: &mut Shared<'p, S>, frame: Frame<'_>) {
        let known = self.context.token();
        let index = self.token(shared, frame, Side::Request, known, None);
        let request = InFlightRequest {
            index,
            time: frame.time,
            transfer: shared.origins.transfer(frame.time),
            capture: shared.origins.capture(),
            call: Call::SaslToken,
            client_id: StoredId::Null,
            known,
            tag: shared.await_response(self.connection.id, index),
            wait: None,
            reads_metadata_log: false,
            is_replication: false,
            // Brokers don't answer the last token of GSSAPI.
            is_answer_optional: &*known.mechanism == "GSSAPI",
            is_skipped: false,
        };
        self.in_flight.push(request, &mut shared.spare.in_flight);
    }
}
