//! Traffic for testing findings: captures in `tests/data`, and messages that tests describe.

use std::collections::HashMap;
use std::io::Cursor;

use kafkascope_models::analysis::Analysis;
use kafkascope_models::observation::Needs;
use kafkascope_pipeline::{self as pipeline, CaptureInput, Input, Report};
use kafkascope_protocol::dissect::{DecodeOptions, Decoders};
use kafkascope_protocol::encode::{Datum, Header, Instance, frame, minimal};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Plan, Side};
use kafkascope_query::filter::{Filter, Matcher};
use kafkascope_query::zone::Zone;
use kafkascope_testing::catalog;
use kafkascope_traffic::capture::{Captures, Reread};

use crate::{Checked, Finding, Thresholds, Unexamined};

/// Findings in the capture with this name.
pub(crate) fn check_file(name: &str) -> Vec<Finding> {
    let path = kafkascope_testing::capture_path(name);
    check(std::fs::read(&path).unwrap_or_else(|error| panic!("{name}: {error}")))
}

/// Findings in a capture.
pub(crate) fn check(capture: Vec<u8>) -> Vec<Finding> {
    check_with(capture, &Decoders::default()).0
}

pub(crate) fn check_with(capture: Vec<u8>, decoders: &Decoders) -> (Vec<Finding>, Unexamined) {
    analyze(capture, decoders, None, |analysis| {
        assert_eq!(analysis.limits(), [""; 0]);
        let checked = crate::check(analysis, &Thresholds::default());
        (checked.findings, checked.unexamined)
    })
}

/// The minimal values of a [`Scenario`] don't answer its requests, and Kafka refuses some, such as an empty group id. So this
/// leaves out the rules about that.
pub(crate) fn check_sketch(analysis: &Analysis<'_>) -> Checked {
    crate::check::check_without(analysis, &Thresholds::default(), &[&super::answers::RULES[..], &["value"]].concat())
}

pub(crate) fn analyze<T>(
    capture: Vec<u8>,
    decoders: &Decoders,
    filter: Option<&str>,
    read: impl FnOnce(&Analysis<'_>) -> T,
) -> T {
    analyze_files(vec![capture], decoders, filter, read)
}

pub(crate) fn analyze_files<T>(
    files: Vec<Vec<u8>>,
    decoders: &Decoders,
    filter: Option<&str>,
    read: impl FnOnce(&Analysis<'_>) -> T,
) -> T {
    let decoding = DecodeOptions { decoders: Some(decoders), ..DecodeOptions::new(catalog()) };
    let filter = filter.map(|text| Filter::parse(text, catalog(), &Zone::utc()).unwrap());
    let mut analysis = Analysis::new(decoding, Needs::FINDINGS, filter.as_ref());
    run(files, catalog(), filter.map(|filter| Matcher::new(filter.into(), decoding)), &mut analysis);
    read(&analysis)
}

pub(crate) fn run<'p>(
    files: Vec<Vec<u8>>,
    catalog: &'p Catalog,
    filter: Option<Matcher<'p>>,
    report: &mut impl Report<'p>,
) {
    let mut captures = Captures::new();
    for capture in files {
        captures.add_stream("test", Cursor::new(capture), Reread::No).unwrap();
    }
    let input = CaptureInput {
        filter,
        batch_outcomes: Some(kafkascope_models::batch_outcomes::new),
        on_damage: Box::new(|damage| panic!("{damage}")),
        ..CaptureInput::new(captures, catalog)
    };
    pipeline::run(Input::Captures(Box::new(input)), report).unwrap();
}

/// The headlines and summaries of the findings with this name, without the quotation marks around names.
pub(crate) fn summaries(findings: &[Finding], name: &str) -> Vec<String> {
    findings.iter().filter(|finding| finding.info.name == name).map(plain).collect()
}

pub(crate) fn plain(finding: &Finding) -> String {
    finding.statement().replace('"', "")
}

/// A value in a message, by its JSON path.
pub(crate) type Set<'a> = (&'a str, Datum);

pub(crate) fn int(value: i64) -> Datum {
    Datum::Int(value)
}

pub(crate) fn text(value: &str) -> Datum {
    Datum::text(value)
}

/// Builds a capture message by message. Messages have minimal values except for those that are set.
pub(crate) struct Scenario {
    pub(crate) capture: Vec<u8>,
    /// The last byte of the client's address in the next messages.
    pub(crate) host: u8,
    /// In microseconds.
    pub(crate) time: u64,
    /// Next sequence numbers by connection.
    connections: HashMap<Link, [u32; 2]>,
    correlation_id: i32,
}

/// A connection: the client id, the client's port, and the last byte of the broker's address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Link(pub(crate) &'static str, pub(crate) u16, pub(crate) u8);

impl Scenario {
    pub(crate) fn new() -> Self {
        let header = [0xa1b2_c3d4_u32, 0x0004_0002, 0, 0, 1 << 18, 101].map(u32::to_be_bytes).concat();
        let capture = [&header[..4], &[0, 2, 0, 4], &header[8..]].concat();
        Self { capture, host: 200, time: 1_700_000_000_000_000, connections: HashMap::new(), correlation_id: 0 }
    }

    /// Lets time pass.
    pub(crate) fn wait(&mut self, milliseconds: u64) {
        self.time += milliseconds * 1000;
    }

    /// Sends a request, and returns its correlation id.
    pub(crate) fn request(&mut self, link: Link, api: ApiKey, version: i16, values: &[Set<'_>]) -> i32 {
        self.correlation_id += 1;
        let header = Header { correlation_id: self.correlation_id, client_id: Some(link.0.into()), tagged: Vec::new() };
        self.message(link, api, Side::Request, version, &header, values);
        self.correlation_id
    }

    /// Answers the request with this correlation id.
    pub(crate) fn response(&mut self, link: Link, api: ApiKey, version: i16, id: i32, values: &[Set<'_>]) {
        let header = Header { correlation_id: id, ..Header::default() };
        self.message(link, api, Side::Response, version, &header, values);
    }

    /// Sends a request and its response 1 ms later.
    pub(crate) fn exchange(
        &mut self,
        link: Link,
        api: ApiKey,
        version: i16,
        request: &[Set<'_>],
        response: &[Set<'_>],
    ) {
        let id = self.request(link, api, version, request);
        self.wait(1);
        self.response(link, api, version, id, response);
    }

    /// Plays traffic, which the capture may lack.
    pub(crate) fn missed_if(&mut self, is_missed: bool, play: impl FnOnce(&mut Self)) {
        let length = self.capture.len();
        play(self);
        if is_missed {
            self.capture.truncate(length);
        }
    }

    /// Closes a connection.
    pub(crate) fn close(&mut self, link: Link, by: Side) {
        self.segment(link, by, 0x11, &[]);
        self.segment(link, if by == Side::Request { Side::Response } else { Side::Request }, 0x11, &[]);
        self.connections.remove(&link);
    }

    /// A new connection with one request, which is refused unless the broker is up.
    pub(crate) fn visit(&mut self, link: Link, is_up: bool) {
        if is_up {
            self.exchange(link, ApiKey::METADATA, 4, &[], &[]);
            self.close(link, Side::Response);
        } else {
            self.segment(link, Side::Request, 0x02, &[]);
            self.segment(link, Side::Response, 0x14, &[]);
        }
    }

    pub(crate) fn findings(self) -> Vec<Finding> {
        self.findings_with(&Decoders::default()).0
    }

    pub(crate) fn analyze<T>(&self, read: impl FnOnce(&Analysis<'_>) -> T) -> T {
        analyze(self.capture.clone(), &Decoders::default(), None, read)
    }

    /// Also examines keys and values.
    pub(crate) fn findings_with(self, decoders: &Decoders) -> (Vec<Finding>, Unexamined) {
        analyze(self.capture, decoders, None, |analysis| {
            assert_eq!(analysis.limits(), [""; 0]);
            let checked = check_sketch(analysis);
            (checked.findings, checked.unexamined)
        })
    }

    fn message(&mut self, link: Link, api: ApiKey, side: Side, version: i16, header: &Header, values: &[Set<'_>]) {
        let plan = catalog().api_plan(api, side, version).unwrap();
        let mut body = minimal(plan);
        for (path, value) in values {
            set(&mut body, plan, path, value.clone());
        }
        let frame = frame(catalog(), api, side, version, header, &body).unwrap();
        if !self.connections.contains_key(&link) {
            self.segment(link, Side::Request, 0x02, &[]);
            self.segment(link, Side::Response, 0x12, &[]);
        }
        for part in frame.chunks(60_000) {
            self.segment(link, side, 0x18, part);
        }
    }

    /// Adds a TCP segment in an IPv4 packet.
    pub(crate) fn segment(&mut self, link: Link, side: Side, flags: u8, payload: &[u8]) {
        let (from, to) = if side == Side::Request { (0, 1) } else { (1, 0) };
        let addresses = [[10, 0, 0, self.host], [10, 0, 0, link.2]];
        let ports = [link.1, 9092].map(u16::to_be_bytes);
        let sequence = self.connections.entry(link).or_insert([1000, 5000]);
        let [next, acknowledged] = [sequence[from], sequence[to]].map(u32::to_be_bytes);
        sequence[from] += payload.len() as u32 + u32::from(flags & 3 != 0);
        let length = 40 + payload.len();
        let packet = [
            &[0x45, 0][..],
            &(length as u16).to_be_bytes(),
            &[0, 1, 0, 0, 64, 6, 0, 0],
            &addresses[from],
            &addresses[to],
            &ports[from],
            &ports[to],
            &next,
            &acknowledged,
            &[0x50, flags, 0xff, 0xff, 0, 0, 0, 0],
            payload,
        ];
        let (seconds, microseconds) = ((self.time / 1_000_000) as u32, (self.time % 1_000_000) as u32);
        let record = [seconds, microseconds, length as u32, length as u32].map(u32::to_be_bytes);
        self.capture.extend(record.concat());
        self.capture.extend(packet.concat());
        self.time += 10;
    }
}

/// Sets a value. Arrays get as many elements as the path needs.
fn set(body: &mut Instance, plan: &Plan, path: &str, value: Datum) {
    for (start, _) in path.match_indices('[') {
        let index: usize = path[start + 1..].split(']').next().unwrap().parse().unwrap();
        let Some(Datum::Array(Some(elements))) = body.at_mut(plan, &path[..start]) else {
            panic!("no array at {path}")
        };
        let element = elements[0].clone();
        elements.resize(elements.len().max(index + 1), element);
    }
    *body.at_mut(plan, path).unwrap_or_else(|| panic!("no field {path}")) = value;
}
