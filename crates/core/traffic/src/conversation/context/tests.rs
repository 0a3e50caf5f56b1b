use kafkascope_protocol::dissect::{fit_request, fit_response};
use kafkascope_protocol::encode::{self, Datum, Header};
use kafkascope_protocol::protocol::{Catalog, Side};

use super::*;

/// A minimal message with some fields set.
fn frame(catalog: &Catalog, key: ApiKey, side: Side, version: i16, fields: &[(&str, Datum)]) -> Vec<u8> {
    let plan = catalog.api_plan(key, side, version).unwrap();
    let mut body = encode::minimal(plan);
    for (path, datum) in fields {
        *body.at_mut(plan, path).unwrap() = datum.clone();
    }
    encode::frame(catalog, key, side, version, &Header::default(), &body).unwrap()
}

fn text(text: &str) -> Datum {
    Datum::String(Some(text.as_bytes().to_vec()))
}

/// A connection whose messages are all captured.
struct Exchanges {
    catalog: Catalog,
    context: ConnectionContext,
    index: u64,
}

impl Exchanges {
    fn new() -> Self {
        Self { catalog: Catalog::builtin(), context: ConnectionContext::default(), index: 0 }
    }

    /// The message number of a request, and what is known about it.
    fn request(&mut self, key: ApiKey, version: i16, fields: &[(&str, Datum)]) -> (u64, DecodeContext) {
        let (known, _) = self.learn(key, version, fields);
        (self.index, known)
    }

    /// How long the broker may wait before it answers a request: milliseconds and bytes.
    fn wait(&mut self, key: ApiKey, version: i16, fields: &[(&str, Datum)]) -> Option<(u32, u32)> {
        self.learn(key, version, fields).1.map(|wait| (wait.max_ms, wait.min_bytes))
    }

    fn learn(&mut self, key: ApiKey, version: i16, fields: &[(&str, Datum)]) -> (DecodeContext, Option<Wait>) {
        self.index += 1;
        let frame = frame(&self.catalog, key, Side::Request, version, fields);
        let layout = fit_request(&self.catalog, key, version, &frame, true, 0).layout;
        self.context.request(self.index, (key, version), &layout, &frame)
    }

    fn response(&mut self, request: u64, key: ApiKey, version: i16, fields: &[(&str, Datum)]) {
        let frame = frame(&self.catalog, key, Side::Response, version, fields);
        let layout = fit_response(&self.catalog, key, version, &frame, true, 0).layout;
        self.context.response(request, (key, version), &layout, &frame);
    }

    fn handshake(&mut self, mechanism: &str) -> u64 {
        self.request(ApiKey::SASL_HANDSHAKE, 1, &[("mechanism", text(mechanism))]).0
    }

    /// The mechanism of a token sent now.
    fn mechanism(&mut self) -> ShortName {
        let (_, known) = self.request(ApiKey::SASL_AUTHENTICATE, 2, &[]);
        assert_eq!(known, self.context.token());
        known.mechanism
    }

    fn join(&mut self, group: &str, protocol_type: &str) -> u64 {
        let fields = [("groupId", text(group)), ("protocolType", text(protocol_type))];
        let (index, known) = self.request(ApiKey::JOIN_GROUP, 5, &fields);
        assert_eq!(&*known.protocol_type, protocol_type);
        index
    }

    fn choose_protocol(&mut self, join: u64, protocol: &str) {
        self.response(join, ApiKey::JOIN_GROUP, 5, &[("protocolName", text(protocol))]);
    }

    /// Protocol type and name of a group that is synchronized now.
    fn sync(&mut self, group: &str) -> (String, String) {
        let (_, known) = self.request(ApiKey::SYNC_GROUP, 3, &[("groupId", text(group))]);
        (known.protocol_type.to_string(), known.protocol_name.to_string())
    }
}

fn pair(one: &str, other: &str) -> (String, String) {
    (one.to_owned(), other.to_owned())
}

#[test]
fn handshake_sets_mechanism_until_it_fails() {
    let mut exchanges = Exchanges::new();
    assert_eq!(&*exchanges.mechanism(), "");
    let first = exchanges.handshake("SCRAM-SHA-256");
    exchanges.response(first, ApiKey::SASL_HANDSHAKE, 1, &[]);
    assert_eq!(&*exchanges.mechanism(), "SCRAM-SHA-256");
    let second = exchanges.handshake("PLAIN");
    assert_eq!(&*exchanges.mechanism(), "PLAIN");
    // UNSUPPORTED_SASL_MECHANISM. A late response doesn't refer to the current mechanism.
    exchanges.response(first, ApiKey::SASL_HANDSHAKE, 1, &[("errorCode", Datum::Int(33))]);
    assert_eq!(&*exchanges.mechanism(), "PLAIN");
    exchanges.response(second, ApiKey::SASL_HANDSHAKE, 1, &[("errorCode", Datum::Int(33))]);
    assert_eq!(&*exchanges.mechanism(), "");
    exchanges.handshake("PLAIN");
    exchanges.context.requests_lost();
    assert_eq!(&*exchanges.mechanism(), "");
    // Invalid mechanism names are ignored.
    for odd in ["A\u{1b}[31m", "", "A B", &"A".repeat(33)] {
        exchanges.handshake(odd);
        assert_eq!(&*exchanges.mechanism(), "");
    }
}

#[test]
fn group_protocol_is_that_of_the_latest_join() {
    let mut exchanges = Exchanges::new();
    assert_eq!(exchanges.sync("a"), pair("", ""));
    let first = exchanges.join("a", "consumer");
    assert_eq!(exchanges.sync("a"), pair("consumer", ""));
    exchanges.choose_protocol(first, "range");
    assert_eq!(exchanges.sync("a"), pair("consumer", "range"));
    assert_eq!(exchanges.sync("b"), pair("", ""));
    let other = exchanges.join("b", "connect");
    exchanges.choose_protocol(other, "sessioned");
    let second = exchanges.join("a", "consumer");
    // The response to the previous join doesn't refer to this one.
    exchanges.choose_protocol(first, "range");
    assert_eq!(exchanges.sync("a"), pair("consumer", ""));
    exchanges.choose_protocol(second, "sticky");
    assert_eq!(exchanges.sync("a"), pair("consumer", "sticky"));
    assert_eq!(exchanges.sync("b"), pair("connect", "sessioned"));
    // Fields of the request itself take precedence.
    let fields = [("groupId", text("a")), ("protocolType", text("x")), ("protocolName", Datum::String(None))];
    let (_, known) = exchanges.request(ApiKey::SYNC_GROUP, 5, &fields);
    assert_eq!((&*known.protocol_type, &*known.protocol_name), ("x", "sticky"));
}

#[test]
fn limits_remembered_groups() {
    let mut exchanges = Exchanges::new();
    for number in 0..1000 {
        exchanges.join(&format!("group {number}"), "consumer");
    }
    assert_eq!(exchanges.context.groups.len(), MAX_GROUPS);
    assert_eq!(exchanges.sync("group 0"), pair("", ""));
    assert_eq!(exchanges.sync("group 999"), pair("consumer", ""));
    let long = "g".repeat(MAX_GROUP_ID + 1);
    exchanges.join(&long, "consumer");
    assert_eq!(exchanges.sync(&long), pair("", ""));
}

#[test]
fn envelope_identifies_the_request_inside() {
    let mut exchanges = Exchanges::new();
    let inner = frame(&exchanges.catalog, ApiKey(19), Side::Request, 7, &[]);
    let data = |bytes: &[u8]| [("requestData", Datum::Bytes(Some(bytes.to_vec())))];
    let (_, known) = exchanges.request(ApiKey::ENVELOPE, 0, &data(&inner[4..]));
    assert_eq!(known.enveloped_request, Some((ApiKey(19), 7)));
    let (_, known) = exchanges.request(ApiKey::ENVELOPE, 0, &data(&inner[4..9]));
    assert_eq!(known.enveloped_request, None);
}

#[test]
fn recognizes_responses_of_the_fetch_session() {
    let mut exchanges = Exchanges::new();
    let response = |id: i64| {
        let catalog = Catalog::builtin();
        let frame = frame(&catalog, ApiKey::FETCH, Side::Response, 13, &[("sessionId", Datum::Int(id))]);
        let layout = fit_response(&catalog, ApiKey::FETCH, 13, &frame, true, 0).layout;
        let session = FetchSession { id: 4711, version: 13 };
        session.includes(&layout, &frame)
    };
    assert!(response(4711) && !response(4712));
    exchanges.request(ApiKey::FETCH, 13, &[("sessionId", Datum::Int(0))]);
    assert_eq!(exchanges.context.fetch_session(), None);
    exchanges.response(1, ApiKey::FETCH, 13, &[("sessionId", Datum::Int(4711))]);
    let session = Some(FetchSession { id: 4711, version: 13 });
    assert_eq!(exchanges.context.fetch_session(), session);
    // Lost requests may have changed the mechanism or a group, but the session is identified by a random number.
    exchanges.context.requests_lost();
    assert_eq!(exchanges.context.fetch_session(), session);
}

#[test]
fn reads_how_long_brokers_may_wait() {
    let int = Datum::Int;
    let mut exchanges = Exchanges::new();
    let fetch = [("maxWaitMs", int(500)), ("minBytes", int(1)), ("sessionId", int(7))];
    for version in [4, 11, 17] {
        assert_eq!(exchanges.wait(ApiKey::FETCH, version, &fetch[..if version < 7 { 2 } else { 3 }]), Some((500, 1)));
    }
    assert_eq!(exchanges.context.fetch_session().map(|session| session.id), Some(7));
    assert_eq!(exchanges.wait(ApiKey::SHARE_FETCH, 1, &fetch[..2]), Some((500, 1)));
    assert_eq!(exchanges.wait(ApiKey::FETCH, 11, &[("maxWaitMs", int(500)), ("minBytes", int(0))]), None);
    assert_eq!(exchanges.wait(ApiKey::FETCH, 11, &[("maxWaitMs", int(-1)), ("minBytes", int(1))]), None);

    let sync = |assignments| [("groupId", text("group")), ("assignments", Datum::Array(Some(assignments)))];
    assert_eq!(exchanges.wait(ApiKey::SYNC_GROUP, 3, &sync(Vec::new())), Some((u32::MAX, 0)));
    let timeouts =
        [("groupId", text("group")), ("sessionTimeoutMs", int(45_000)), ("rebalanceTimeoutMs", int(300_000))];
    assert_eq!(exchanges.wait(ApiKey::JOIN_GROUP, 0, &timeouts[..2]), Some((45_000, 0)));
    assert_eq!(exchanges.wait(ApiKey::JOIN_GROUP, 5, &timeouts), Some((300_000, 0)));
    assert_eq!(exchanges.wait(ApiKey::SYNC_GROUP, 3, &sync(Vec::new())), Some((300_000, 0)));
    // The leader sends assignments, and doesn't wait.
    let assignment = encode::Instance { fields: vec![text("member"), Datum::Bytes(Some(Vec::new()))], tagged: vec![] };
    assert_eq!(exchanges.wait(ApiKey::SYNC_GROUP, 3, &sync(vec![Datum::Struct(Some(assignment))])), None);
    assert_eq!(exchanges.wait(ApiKey(12), 3, &[]), None);
}
