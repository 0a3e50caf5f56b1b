//! Applies the rules of the protocol to bytes that a test has produced.

use std::fmt;
use std::io::Cursor;
use std::net::{Ipv4Addr, SocketAddr};

use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;
use kafkascope_report::findings::Only;
use kafkascope_traffic::capture::Generator;
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::{Endpoint, Options};
use kafkascope_traffic::pcapng::{GeneratedTcp, PacketBuilder};
use kafkascope_traffic::stream::KeyLog;

use super::{Error, Finding, Question, RecordSchemas, Report};
use crate::{Message, decode_request};

/// The addresses that diagnostics name.
const CLIENT: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 50000);
const BROKER: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 9092);

/// Checks that a request and its response conform to the protocol: their encoding, their record batches, that the
/// request has no value that Kafka always refuses, and that the response answers the request.
///
/// Each is one frame that starts with its size. Without a response, only the request is checked. Rules that need more of
/// a connection, such as those on sequence numbers, don't apply: capture the traffic, and use
/// [`Capture::analyze`](crate::Capture::analyze) or `kafkascope proxy --only protocol`.
///
/// ```
/// use kafkascope::analysis::check_exchange;
/// use serde_json::json;
///
/// // In a test, these bytes come from your own encoder.
/// let request = kafkascope::encode_request("ListGroups", 4, &json!({}))?;
/// let groups = json!({ "body": { "groups": [{ "groupId": "billing" }] } });
/// let mut response = kafkascope::encode_response("ListGroups", 4, &groups)?;
/// check_exchange(&request, Some(&response)).unwrap();
///
/// // A compact array stores its length plus one.
/// response[15] -= 1;
/// let violations = check_exchange(&request, Some(&response)).unwrap_err();
/// assert_eq!(violations.findings[0].name, "malformed-response");
/// assert!(violations.to_string().contains("^^ expected 02"));
/// # Ok::<_, kafkascope::Error>(())
/// ```
///
/// # Errors
/// If there is a violation of any severity, or the bytes can't be examined. That includes a version that is newer than
/// the known ones, even if its bytes [fit one of them](Message::assumed_version).
pub fn check_exchange(request: &[u8], response: Option<&[u8]>) -> Result<(), Violations> {
    let unexamined = |reason: String| Violations { findings: Vec::new(), reason: Some(reason) };
    let report = examine(request, response).map_err(|error| unexamined(error.to_string()))?;
    if !report.findings.is_empty() {
        return Err(Violations { findings: report.findings, reason: None });
    }
    // The rules are silent about what they can't read, but a test must not pass because of that.
    let request = whole("request", request, decode_request(request)).map_err(unexamined)?;
    let response = response.map(|bytes| whole("response", bytes, request.decode_response(bytes)));
    match response.transpose().map_err(unexamined)? {
        Some(response) if response.correlation_id() != request.correlation_id() => {
            Err(unexamined("the response doesn't have the correlation id of the request".to_owned()))
        }
        _ => Ok(()),
    }
}

/// Why an exchange doesn't conform. [`Debug`](fmt::Debug) prints the diagnostic like [`Display`](fmt::Display), so that
/// `unwrap` shows it in a test.
#[derive(Clone)]
pub struct Violations {
    /// The broken rules. Empty if the bytes couldn't be examined; the diagnostic then says why.
    pub findings: Vec<Finding>,
    reason: Option<String>,
}

impl fmt::Display for Violations {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let texts: Vec<String> = self.findings.iter().map(Finding::to_string).chain(self.reason.clone()).collect();
        formatter.write_str(&texts.join("\n"))
    }
}

impl fmt::Debug for Violations {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The line break keeps the markers under their bytes.
        write!(formatter, "\n{self}")
    }
}

impl std::error::Error for Violations {}

/// Applies the rules to a capture of a new connection with these bytes.
fn examine(request: &[u8], response: Option<&[u8]>) -> Result<Report, Error> {
    let (mut capture, mut tcp) = (Vec::new(), GeneratedTcp::new(CLIENT, BROKER, 0).marked_as(Generator::Json));
    PacketBuilder::new(&mut capture);
    tcp.handshake(&mut capture, Time::default());
    tcp.data(&mut capture, Side::Request, request, Time::default());
    tcp.data(&mut capture, Side::Response, response.unwrap_or_default(), Time::default());
    let mut captures = Captures::new();
    captures.add_stream("exchange", Cursor::new(capture), Reread::No)?;
    let options = Options { decode_as: vec![(Endpoint::from(BROKER.port()), true)], ..Options::default() };
    let question = Question {
        captures,
        options,
        keys: KeyLog::default(),
        schemas: RecordSchemas::new(),
        filter: None,
        prints_at_end: false,
    };
    Report::new(question, &Only::protocol())
}

/// The message, if it has a known version and no faults, and is all of the bytes.
fn whole(side: &str, bytes: &[u8], decoded: Result<Message, Error>) -> Result<Message, String> {
    let message = decoded.map_err(|error| format!("cannot decode the {side}: {error}"))?;
    if let (Some(api), Some(version), Some(assumed)) = (message.api(), message.version(), message.assumed_version()) {
        return Err(format!("the {side} has the unknown version {version} of {api}; its bytes fit version {assumed}"));
    }
    if let Some(fault) = message.faults().first() {
        let problem = if fault.is_mistake { "is malformed" } else { "can't be decoded completely" };
        return Err(format!("the {side} {problem}: {fault}"));
    }
    match message.frame().len() {
        length if length == bytes.len() => Ok(message),
        length => Err(format!("the {side} has {} bytes, but its size says that it ends after {length}", bytes.len())),
    }
}
