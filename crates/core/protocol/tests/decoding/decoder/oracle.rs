//! Messages written by Kafka's own classes, from `tests/data/oracle`.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kafkascope_protocol::dissect::{
    Circumstances, Member, Part, Scope, SecretAccess, SecretEvidence, Span, Visitor, fit_request,
};
use kafkascope_protocol::encode::{self, Collector, Datum};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Prefix, Side};
use kafkascope_testing::{data, hex};
use serde_json::{Value, json};

use super::support::Subject;

/// A line of an oracle file.
struct Line<'c> {
    subject: Subject<'c>,
    key: ApiKey,
    side: Side,
    version: i16,
    frame: Vec<u8>,
    value: Value,
}

impl<'c> Line<'c> {
    fn all(catalog: &'c Catalog, name: &str) -> Vec<Self> {
        data(name).into_iter().map(|value| Self::new(catalog, value)).collect()
    }

    fn new(catalog: &'c Catalog, value: Value) -> Self {
        let number = |name: &str| value[name].as_i64().unwrap() as i16;
        let (key, version) = (ApiKey(number("api_key")), number("version"));
        let side = if value["type"] == "request" { Side::Request } else { Side::Response };
        let plan = catalog.api_plan(key, side, version).unwrap();
        assert_eq!(catalog.api(key).unwrap().name, value["api"].as_str().unwrap());
        let header = catalog.header_for(plan, side).unwrap();
        assert_eq!(header.version, number("header_version"), "{} v{version} {}", plan.name, side.as_str());
        Self {
            subject: Subject::new(catalog, plan),
            key,
            side,
            version,
            frame: hex(value["frame_hex"].as_str().unwrap()),
            value,
        }
    }
}

#[test]
fn minimal_messages_match_kafkas() {
    let catalog = Catalog::builtin();
    let all = Line::all(&catalog, "oracle/minimal.jsonl.gz");
    assert_eq!(all.len(), 736);
    for line in all {
        let name = line.subject.name();
        let body = encode::encode(line.subject.plan, &encode::minimal(line.subject.plan)).unwrap();
        assert_eq!(body, hex(line.value["body_hex"].as_str().unwrap()), "{name}");
        let frame = encode::minimal_frame(&catalog, line.key, line.side, line.version);
        assert_eq!(frame.as_ref(), Some(&line.frame), "{name}");
        line.subject.check_tree(&line.frame, 0).unwrap();
        assert_eq!(line.subject.reencode(&line.frame), Some(line.frame), "{name}");
    }
}

#[test]
fn decodes_and_reencodes_all_messages() {
    let catalog = Catalog::builtin();
    let all = Line::all(&catalog, "oracle/messages.jsonl.gz");
    assert_eq!(all.len(), 4440);
    let mut unknown_tags = 0;
    for (index, line) in all.iter().enumerate() {
        let name = format!("line {} {}", index + 1, line.subject.name());
        let (outcome, faults) = line.subject.check_tree(&line.frame, 0).unwrap();
        assert!(outcome.is_exact(), "{name}: {outcome:?} {faults:?}");
        assert!(line.subject.reencode(&line.frame).as_ref() == Some(&line.frame), "{name}: encoded differently");
        line.check_header(&catalog);
        unknown_tags += line.check_unknown_tags();
    }
    assert!(unknown_tags > 1000, "{unknown_tags}");
}

#[test]
fn valid_requests_are_not_taken_for_secrets() {
    let catalog = Catalog::builtin();
    let screen = |line: &Line<'_>, frame: &[u8], missing: usize| {
        let captured = &frame[..frame.len() - missing];
        let fit = fit_request(&catalog, line.key, line.version, captured, true, missing as u32);
        SecretEvidence::in_request(&catalog, &fit.layout, captured, Circumstances::default())
    };
    let all = ["minimal", "messages"].map(|name| Line::all(&catalog, &format!("oracle/{name}.jsonl.gz")));
    // Only ControlledShutdown v0 has no client id.
    let has_client_id = |line: &&Line<'_>| line.side == Side::Request && line.value["header_version"] != 0;
    // These headers look like a token of PLAIN: a NUL and characters, and then a NUL and more characters.
    let client_id = b"connector-consumer-orders-sink-0";
    for line in all.iter().flatten().filter(has_client_id) {
        let name = line.subject.name();
        assert_eq!(screen(line, &line.frame, 0), None, "{name}");

        let old_length = line.value["client_id"].as_str().map_or(0, str::len);
        for correlation_id in [b"\0\0\0 ", b"\0\0ab", b"\0abc"] {
            let message = [&line.frame[4..8], correlation_id, b"\0\x20", client_id, &line.frame[14 + old_length..]];
            let message = message.concat();
            let frame = [&(message.len() as u32).to_be_bytes()[..], &message].concat();
            assert_eq!(screen(line, &frame, 0), None, "{name}");
            let cut_in_client_id = screen(line, &frame, frame.len() - 30);
            assert!(cut_in_client_id.is_none_or(SecretEvidence::spares_header), "{name}");
        }
    }
}

#[test]
fn valid_request_that_also_fits_an_api_with_secrets_is_shown() {
    // DescribeTopicPartitions of the topic "t1". It is also a RenewDelegationToken v2 with an HMAC of one byte.
    let frame = b"\0\0\0\x17\0\x4b\0\0\0\0\0\x05\0\x01a\0\x02\x03t1\0\0\0\x07\xd0\xff\0";
    let catalog = Catalog::builtin();
    let fit = fit_request(&catalog, ApiKey(75), 0, frame, true, 0);
    assert_eq!(SecretEvidence::in_request(&catalog, &fit.layout, frame, Circumstances::default()), None);
}

impl Line<'_> {
    fn check_header(&self, catalog: &Catalog) {
        let mut collector = Collector::default();
        self.subject.walk(&self.frame, 0, &mut collector);
        let plan = catalog.header_for(self.subject.plan, self.side).unwrap();
        let mut header = collector.header().unwrap().clone();
        let mut value = |path: &str| header.at_mut(plan, path).cloned();
        let name = self.subject.name();
        assert_eq!(value("correlationId"), self.value["correlation_id"].as_i64().map(Datum::Int), "{name}");
        let client_id = value("clientId").map(|datum| match datum {
            Datum::String(bytes) => json!(bytes.map(|bytes| String::from_utf8(bytes).unwrap())),
            _ => panic!("{name}: the client id isn't a string"),
        });
        assert_eq!(client_id.unwrap_or(Value::Null), self.value["client_id"], "{name}");
        if self.side == Side::Request {
            assert_eq!(value("requestApiKey"), Some(Datum::Int(self.key.0.into())), "{name}");
            assert_eq!(value("requestApiVersion"), Some(Datum::Int(self.version.into())), "{name}");
        }
    }

    fn check_unknown_tags(&self) -> usize {
        let mut unknown = UnknownTags::default();
        self.subject.walk(&self.frame, 0, &mut unknown);
        unknown.check(&self.value, &self.subject.name());
        unknown.body.len() + unknown.header.len()
    }
}

#[test]
fn decodes_and_reencodes_all_payloads() {
    let catalog = Catalog::builtin();
    let mut count = 0;
    for line in data::<Value>("oracle/nested.jsonl.gz") {
        let kind = line["kind"].as_str().unwrap();
        let name = format!("{kind} {} v{}", line["name"], line["version"]);
        // Batches aren't messages, and the others have no schema in Kafka.
        if matches!(kind, "control-batch" | "streams-assignment" | "connect-metadata" | "connect-assignment") {
            continue;
        }
        let version = line["version"].as_i64().unwrap() as i16;
        let Some(plan) = catalog.plan(line["name"].as_str().unwrap(), version) else {
            panic!("{name} has no plan");
        };
        let (subject, bytes) = (Subject::new(&catalog, plan), hex(line["hex"].as_str().unwrap()));
        let (outcome, faults) = subject.check_tree(&bytes, 0).unwrap();
        assert!(outcome.is_exact(), "{name}: {outcome:?} {faults:?}");
        assert_eq!(subject.reencode(&bytes).as_deref(), Some(&*bytes), "{name}");

        let (mut unknown, mut collector) = (UnknownTags::default(), Collector::default());
        subject.walk(&bytes, 0, &mut unknown);
        unknown.check(&line, &name);
        assert_eq!(i64::from(unknown.prefix), line["prefix_bytes"].as_i64().unwrap(), "{name}");
        subject.walk(&bytes, 0, &mut collector);
        let expected = match plan.prefix() {
            Prefix::None => vec![],
            Prefix::Int16("record_type") => vec![line["record_type"].as_i64().unwrap()],
            Prefix::Int16(_) => vec![version.into()],
            Prefix::Uvarints(_) => vec![1, line["record_type"].as_i64().unwrap(), version.into()],
        };
        assert_eq!(collector.prefix(), expected, "{name}");
        assert_eq!(encode::prefix(plan), expected, "{name}");
        count += 1;
    }
    assert!(count > 600, "{count}");
}

/// Collects unknown tagged fields in the format of the oracle.
#[derive(Default)]
struct UnknownTags<'p> {
    header: Vec<Value>,
    body: Vec<Value>,
    /// Number of bytes before the payload.
    prefix: u32,
    in_header: bool,
    trail: Vec<Member<'p>>,
}

impl UnknownTags<'_> {
    fn check(&self, line: &Value, name: &str) {
        for (found, key) in [(&self.body, "unknown"), (&self.header, "header_unknown")] {
            // Ours are in wire order, the oracle's in schema order.
            let (mut found, mut expected) = (found.clone(), line[key].as_array().cloned().unwrap_or_default());
            for list in [&mut found, &mut expected] {
                list.sort_by_key(|one| one["path"].as_str().map(str::to_owned));
            }
            assert_eq!(found, expected, "{name}: {key}");
        }
    }

    fn path(&self) -> String {
        let mut path = String::new();
        for place in &self.trail {
            match place {
                Member::Field(field) if path.is_empty() => path.push_str(field.key()),
                Member::Field(field) => path.extend([".", field.key()]),
                Member::Element(_, index) => path.extend(["[", &index.to_string(), "]"]),
            }
        }
        path
    }
}

impl<'p> Visitor<'p> for UnknownTags<'p> {
    fn secret_access(&self) -> SecretAccess {
        SecretAccess::Internal
    }

    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        match scope {
            Scope::Header(..) => self.in_header = true,
            Scope::Struct(place, _) | Scope::Array(place, ..) => self.trail.push(place),
            _ => {}
        }
    }

    fn leave(&mut self, scope: Scope<'p>, _: u32) {
        match scope {
            Scope::Header(..) => self.in_header = false,
            Scope::Struct(..) | Scope::Array(..) => drop(self.trail.pop()),
            _ => {}
        }
    }

    fn part(&mut self, part: Part<'_>, span: Span) {
        match part {
            Part::UnknownTag(tag, bytes) => {
                let value = STANDARD.encode(bytes);
                if self.in_header {
                    self.header.push(json!({"tag": tag, "value": value}));
                } else {
                    self.body.push(json!({"path": self.path(), "tag": tag, "value": value}));
                }
            }
            Part::Prefix(..) => self.prefix += span.len,
            _ => {}
        }
    }
}
