//! Facts from earlier messages that later ones on the same connection need: the SASL mechanism, group protocols,
//! requests in envelopes, the fetch session.

use std::collections::VecDeque;

use kafkascope_protocol::dissect::{
    DecodeContext, Marks, Member, MessageLayout, RequestHead, Scope, SecretAccess, ShortName, Span, Value, Visitor,
    dissect, leading_ints, short_name,
};
use kafkascope_protocol::protocol::{ApiKey, Plan};

use super::timing::Wait;

/// Facts from the messages of a connection so far. Requests are identified by message number.
#[derive(Debug, Default)]
pub(super) struct ConnectionContext {
    /// Mechanism of the last SaslHandshake request, and that request.
    mechanism: ShortName,
    handshake: u64,
    /// Joined groups, the latest last.
    groups: VecDeque<Group>,
    fetch_session: Option<FetchSession>,
    /// As in the last Fetch request.
    pub(super) is_read_committed: bool,
    /// The tokens that the client still has to send after its handshake, at least.
    tokens_due: u8,
    /// The last token has no answer yet, so the login may need another one.
    pub(super) is_token_unanswered: bool,
    /// The latest request that was sealed.
    last_sealed: u64,
}

/// Facts about a request and its response, if nothing is known about the connection.
pub fn request_context(api: (ApiKey, i16), layout: &MessageLayout<'_>, frame: &[u8]) -> DecodeContext {
    ConnectionContext::default().request(0, api, layout, frame).0
}

/// A group that was joined.
#[derive(Debug)]
struct Group {
    id: Box<[u8]>,
    protocol_type: ShortName,
    /// Chosen by the broker; empty until it has responded.
    protocol_name: ShortName,
    /// The last request that joined it.
    joined: u64,
    /// How long that request may take, which also limits how long members wait for their assignments.
    join_wait: Option<Wait>,
}

/// An incremental fetch session (KIP-227): a consumer has one with each broker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct FetchSession {
    id: i64,
    /// Version of its Fetch requests.
    pub(super) version: i16,
}

/// Groups remembered per connection; consumers have one.
const MAX_GROUPS: usize = 64;
/// Groups with longer ids are not remembered.
const MAX_GROUP_ID: usize = 1024;

impl ConnectionContext {
    /// Learns from a request. Returns the facts for decoding it and its response, and how long the broker may wait.
    pub(super) fn request(
        &mut self,
        index: u64,
        (key, version): (ApiKey, i16),
        layout: &MessageLayout<'_>,
        frame: &[u8],
    ) -> (DecodeContext, Option<Wait>) {
        if layout.marks.has(Marks::SEALED) {
            self.last_sealed = index;
            if key != ApiKey::SASL_AUTHENTICATE {
                // It isn't what its API key says, or it can't be read.
                return (DecodeContext { may_hold_secrets: true, ..DecodeContext::default() }, None);
            }
        }
        self.is_token_unanswered = key == ApiKey::SASL_AUTHENTICATE;
        let mut known = DecodeContext::default();
        let mut wait = None;
        match key {
            ApiKey::SASL_HANDSHAKE => {
                self.mechanism = short_name(Fields::read(layout, frame).mechanism.unwrap_or_default());
                self.handshake = index;
                // SCRAM sends its proof in the second token.
                self.tokens_due = if self.mechanism.starts_with("SCRAM") { 2 } else { 1 };
            }
            ApiKey::SASL_AUTHENTICATE => known = self.send_token(),
            ApiKey::JOIN_GROUP => {
                let fields = Fields::read(layout, frame);
                known.protocol_type = short_name(fields.protocol_type.unwrap_or_default());
                wait = fields.join_timeout.map(Wait::for_group);
                self.join(index, fields.group.unwrap_or_default(), known.protocol_type, wait);
            }
            ApiKey::SYNC_GROUP => {
                let fields = Fields::read(layout, frame);
                let group = self.groups.iter().find(|group| Some(&*group.id) == fields.group);
                known.protocol_type =
                    fields.protocol_type.map(short_name).or(group.map(|group| group.protocol_type)).unwrap_or_default();
                known.protocol_name =
                    fields.protocol_name.map(short_name).or(group.map(|group| group.protocol_name)).unwrap_or_default();
                // All members but the leader wait for its assignments.
                if fields.assignments == Some(0) {
                    wait = group.and_then(|group| group.join_wait).or(Some(Wait::for_group(u32::MAX)));
                }
            }
            ApiKey::ENVELOPE => {
                let head = Fields::read(layout, frame).request.and_then(RequestHead::read);
                known.enveloped_request = head.map(|head| (head.key, head.version));
            }
            ApiKey::FETCH => {
                let [max_ms, min_bytes, isolation, session] =
                    leading_ints(layout, frame, ["MaxWaitMs", "MinBytes", "IsolationLevel", "SessionId"]);
                (wait, self.is_read_committed) = (Wait::for_data(max_ms, min_bytes), isolation == Some(1));
                self.learn_fetch_session(version, session);
            }
            ApiKey::SHARE_FETCH => {
                let [max_ms, min_bytes] = leading_ints(layout, frame, ["MaxWaitMs", "MinBytes"]);
                wait = Wait::for_data(max_ms, min_bytes);
            }
            _ => {}
        }
        (known, wait)
    }

    /// Learns from the response to a request.
    pub(super) fn response(
        &mut self,
        request: u64,
        (key, version): (ApiKey, i16),
        layout: &MessageLayout<'_>,
        frame: &[u8],
    ) {
        self.is_token_unanswered &= key != ApiKey::SASL_AUTHENTICATE;
        let has_failed = || Fields::read(layout, frame).error.is_some_and(|error| error != 0);
        // Brokers serve no other requests until a login has succeeded.
        let is_of_login = matches!(key, ApiKey::API_VERSIONS | ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE);
        if !is_of_login && request > self.handshake.max(self.last_sealed) {
            self.tokens_due = 0;
        }
        match key {
            ApiKey::SASL_HANDSHAKE if self.handshake == request && has_failed() => {
                self.mechanism = ShortName::default();
                self.tokens_due = 0;
            }
            ApiKey::SASL_AUTHENTICATE if has_failed() => self.tokens_due = self.tokens_due.max(1),
            ApiKey::JOIN_GROUP => {
                if let Some(group) = self.groups.iter_mut().find(|group| group.joined == request) {
                    group.protocol_name = short_name(Fields::read(layout, frame).protocol_name.unwrap_or_default());
                }
            }
            ApiKey::FETCH => self.learn_fetch_session(version, leading_int(layout, frame, "SessionId")),
            _ => {}
        }
    }

    /// Facts for decoding a SASL token.
    pub(super) fn token(&self) -> DecodeContext {
        DecodeContext { mechanism: self.mechanism, may_hold_secrets: true, ..DecodeContext::default() }
    }

    /// Notes that the client sends a SASL token, and returns the facts for decoding it.
    pub(super) fn send_token(&mut self) -> DecodeContext {
        self.tokens_due = self.tokens_due.saturating_sub(1);
        self.token()
    }

    /// Whether the client is in the middle of a SASL login, so that its next request should be a token.
    #[inline]
    pub(super) fn is_token_due(&self) -> bool {
        self.tokens_due > 0
    }

    /// Notes that complete requests were missed.
    pub(super) fn miss_requests(&mut self) {
        // The tokens may have been among them.
        self.tokens_due = 0;
    }

    pub(super) fn fetch_session(&self) -> Option<FetchSession> {
        self.fetch_session
    }

    /// Forgets what lost requests may have changed. Fetch sessions are recognized by their id, so they stay. So do the
    /// tokens that are due, because the request that the gap cuts off may be one.
    pub(super) fn requests_lost(&mut self) {
        let Self { fetch_session, tokens_due, .. } = *self;
        *self = Self { fetch_session, tokens_due, ..Self::default() };
    }

    pub(super) fn learn_fetch_session(&mut self, version: i16, id: Option<i64>) {
        // 0 means that there is no session.
        if let Some(id) = id.filter(|id| *id != 0) {
            self.fetch_session = Some(FetchSession { id, version });
        }
    }

    fn join(&mut self, index: u64, id: &[u8], protocol_type: ShortName, join_wait: Option<Wait>) {
        self.groups.retain(|group| &*group.id != id);
        if id.len() > MAX_GROUP_ID {
            return;
        }
        if self.groups.len() >= MAX_GROUPS {
            self.groups.pop_front();
        }
        self.groups.push_back(Group {
            id: id.into(),
            protocol_type,
            protocol_name: ShortName::default(),
            joined: index,
            join_wait,
        });
    }
}

impl FetchSession {
    /// Whether a response belongs to the session, when read as a Fetch response.
    pub(super) fn includes(self, layout: &MessageLayout<'_>, frame: &[u8]) -> bool {
        leading_int(layout, frame, "SessionId") == Some(self.id)
    }
}

/// Whether requests of an API say which replica sends them.
pub(super) fn has_replica_id(key: ApiKey) -> bool {
    matches!(key, ApiKey::FETCH | ApiKey::FETCH_SNAPSHOT | ApiKey::LIST_OFFSETS | ApiKey::OFFSET_FOR_LEADER_EPOCH)
}

/// Reads an integer field at the top level of a message.
pub(super) fn leading_int(layout: &MessageLayout<'_>, frame: &[u8], name: &'static str) -> Option<i64> {
    let [value] = leading_ints(layout, frame, [name]);
    value
}

/// The fields that later messages depend on.
#[derive(Debug, Default)]
struct Fields<'f> {
    frame: &'f [u8],
    has_secrets: bool,
    mechanism: Option<&'f [u8]>,
    group: Option<&'f [u8]>,
    protocol_type: Option<&'f [u8]>,
    protocol_name: Option<&'f [u8]>,
    request: Option<&'f [u8]>,
    error: Option<i64>,
    /// How long joining a group may take, in milliseconds.
    join_timeout: Option<u32>,
    /// Number of assignments that the leader of a group sends.
    assignments: Option<u32>,
}

impl<'f> Fields<'f> {
    fn read(layout: &MessageLayout<'_>, frame: &'f [u8]) -> Self {
        let has_secrets = layout.body.is_some_and(Plan::has_secrets);
        let mut fields = Self { frame, has_secrets, ..Self::default() };
        dissect::<dyn Visitor>(layout, frame, &mut fields);
        fields
    }
}

impl<'p> Visitor<'p> for Fields<'_> {
    fn secret_access(&self) -> SecretAccess {
        // Of a message with secrets, only the error code and the API of an enclosed request are kept.
        if self.has_secrets { SecretAccess::Internal } else { SecretAccess::Withheld }
    }

    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        if let Scope::Array(Member::Field(field), _, count) = scope
            && &*field.path == "SyncGroupRequest.Assignments"
        {
            self.assignments = count;
        }
    }

    fn value(&mut self, place: Member<'p>, value: Value<'_>, span: Span) {
        let Member::Field(field) = place else { return };
        let length = match value {
            Value::String(Some(bytes)) | Value::Bytes(Some(bytes)) => bytes.len(),
            Value::Int(value) => {
                match &*field.path {
                    "SaslHandshakeResponse.ErrorCode" | "SaslAuthenticateResponse.ErrorCode" => {
                        self.error = Some(value);
                    }
                    // Version 0 has no timeout for rebalances.
                    "JoinGroupRequest.SessionTimeoutMs" | "JoinGroupRequest.RebalanceTimeoutMs" => {
                        self.join_timeout = u32::try_from(value).ok().or(self.join_timeout);
                    }
                    _ => {}
                }
                return;
            }
            _ => return,
        };
        // The value's bytes are the last ones of its span.
        let end = span.end() as usize;
        let bytes = end.checked_sub(length).and_then(|start| self.frame.get(start..end));
        match &*field.path {
            "SaslHandshakeRequest.Mechanism" => self.mechanism = bytes,
            "JoinGroupRequest.GroupId" | "SyncGroupRequest.GroupId" => self.group = bytes,
            "JoinGroupRequest.ProtocolType" | "SyncGroupRequest.ProtocolType" => self.protocol_type = bytes,
            "JoinGroupResponse.ProtocolName" | "SyncGroupRequest.ProtocolName" => self.protocol_name = bytes,
            "EnvelopeRequest.RequestData" => self.request = bytes,
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests;
