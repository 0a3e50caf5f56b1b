//! Writes encoded messages as a capture, with the times and addresses of their JSON if it has any.

use std::collections::VecDeque;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::str::FromStr;

use foldhash::HashMap;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{MessageLayout, fit_response, leading_ints};
use kafkascope_protocol::encode::{EncodeError, EncodedMessage};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_render::json_import::message_from_json;
use kafkascope_traffic::capture::LinkType;
use kafkascope_traffic::pcapng::{GeneratedTcp, PLACEHOLDER_COMMENT, Resolution, interface, section_header};
use serde_json::{Value, json};

// These addresses are reserved for documentation (RFC 5737).
const CLIENT_HOST: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1));
const BROKER: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(192, 0, 2, 2)), 9092);
const FIRST_PORT: u16 = 49_152;
const PORTS: u64 = 16_384;

/// The time of a first message without one: 2000-01-01. A fixed time makes the file reproducible.
const START: Time = Time::from_nanoseconds(946_684_800 * Time::SECOND);

/// Maximum number of connections, and of requests without a response.
const MAX_TRACKED: usize = 1_000_000;

const FILE_COMMENT: &str = "Synthetic packets generated from JSON by `kafkascope encode`.";

/// A capture that is being written.
#[derive(Debug)]
pub struct EncodedCapture<'c> {
    catalog: &'c Catalog,
    connections: HashMap<Connection, GeneratedTcp>,
    /// API and version of the requests without a response, oldest first. Hand-written ones often share an id.
    unanswered: HashMap<ExchangeId, VecDeque<(ApiKey, i16)>>,
    unanswered_count: usize,
    next_time: Time,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Connection {
    /// Tells connections apart that reuse the same ports.
    number: u64,
    client: SocketAddr,
    broker: SocketAddr,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct ExchangeId {
    connection: Connection,
    correlation_id: i32,
}

impl<'c> EncodedCapture<'c> {
    /// Writes the header of the file.
    pub fn new(catalog: &'c Catalog, out: &mut Vec<u8>) -> Self {
        section_header(out, Some(FILE_COMMENT), Some(concat!("kafkascope ", env!("CARGO_PKG_VERSION"))));
        interface(out, LinkType::RAW, Resolution::Nanoseconds);
        Self {
            catalog,
            connections: HashMap::default(),
            unanswered: HashMap::default(),
            unanswered_count: 0,
            next_time: START,
        }
    }

    /// Writes the packets of a message that was encoded from `json`. It may get another warning.
    pub fn write(&mut self, out: &mut Vec<u8>, message: &mut EncodedMessage, json: &Value) -> Result<(), EncodeError> {
        if self.connections.len().max(self.unanswered_count) >= MAX_TRACKED {
            return Err(invalid("", &format!("reached the limit of {MAX_TRACKED} connections or unanswered requests")));
        }
        let connection = Connection::read(json)?;
        let time = stated_time(json)?.unwrap_or(self.next_time);
        self.next_time = time.after(Time::MILLISECOND);
        let placeholder = self.pair(connection, message, json)?;
        let ordinal = self.connections.len() as u64;
        let tcp = self.connections.entry(connection).or_insert_with(|| {
            let mut tcp = GeneratedTcp::new(connection.client, connection.broker, ordinal).marked();
            tcp.handshake(out, time);
            tcp
        });
        if let Some(request) = placeholder {
            tcp.commented_data(out, Side::Request, &request, time, &[PLACEHOLDER_COMMENT.to_owned()]);
            message.warnings.insert("adding a placeholder request before each response that has none".to_owned());
        }
        tcp.data(out, message.side, &message.frame, time);
        Ok(())
    }

    /// Matches responses with requests. Returns a request for a response that has none, because readers take a
    /// response's API and version from its request.
    fn pair(
        &mut self,
        connection: Connection,
        message: &EncodedMessage,
        json: &Value,
    ) -> Result<Option<Vec<u8>>, EncodeError> {
        let Some(api) = message.api else { return Ok(None) };
        let id = ExchangeId { connection, correlation_id: correlation_id(message) };
        if message.side == Side::Request {
            if self.expects_response(api, &message.frame) {
                self.unanswered.entry(id).or_default().push_back(api);
                self.unanswered_count += 1;
            }
            return Ok(None);
        }
        match self.take_request(id) {
            None => self.placeholder(api, id.correlation_id, json).map(Some),
            Some(requested) if requested == api || self.read_as(requested, &message.frame) == Some(api) => Ok(None),
            Some((key, version)) => {
                let name = self.catalog.api(key).map_or("", |api| &api.name);
                let reason = format!(
                    "this response would be read as {name} v{version}, like the request with correlation id {}",
                    id.correlation_id
                );
                Err(invalid(if key == api.0 { "apiVersion" } else { "api" }, &reason))
            }
        }
    }

    /// The layout in which readers decode the response to a request. A refusal of ApiVersions always has version 0.
    fn read_as(&self, (key, version): (ApiKey, i16), response: &[u8]) -> Option<(ApiKey, i16)> {
        let plan = fit_response(self.catalog, key, version, response, true, 0).layout.body?;
        Some((key, plan.version))
    }

    fn expects_response(&self, (key, version): (ApiKey, i16), request: &[u8]) -> bool {
        if key != ApiKey::PRODUCE {
            return true;
        }
        let Some(plan) = self.catalog.api_plan(key, Side::Request, version) else { return true };
        leading_ints(&MessageLayout::new(self.catalog, plan, Side::Request), request, ["Acks"]) != [Some(0)]
    }

    fn take_request(&mut self, id: ExchangeId) -> Option<(ApiKey, i16)> {
        let requests = self.unanswered.get_mut(&id)?;
        let oldest = requests.pop_front()?;
        if requests.is_empty() {
            self.unanswered.remove(&id);
        }
        self.unanswered_count -= 1;
        Some(oldest)
    }

    fn placeholder(
        &self,
        (key, version): (ApiKey, i16),
        correlation_id: i32,
        response: &Value,
    ) -> Result<Vec<u8>, EncodeError> {
        // With the default of 0, Produce has no response.
        let body = if key == ApiKey::PRODUCE { json!({ "acks": -1 }) } else { json!({}) };
        let mut request = json!({
            "type": "request",
            "apiKey": key.0,
            "apiVersion": version,
            "assumedVersion": self.catalog.api_versions(key, Side::Request).last,
            "correlationId": correlation_id,
            "clientId": response.get("clientId"),
            "body": body,
        });
        Ok(message_from_json(self.catalog, &mut request)?.frame)
    }
}

impl Connection {
    fn read(json: &Value) -> Result<Self, EncodeError> {
        const ADDRESS: &str = "expected an IP address and a port";
        let number = match json.get("connection") {
            Some(Value::String(id)) if let Some(logged) = Self::from_log(id) => return Ok(logged),
            Some(number) => number.as_u64().ok_or_else(|| invalid("connection", "expected a number"))?,
            None => 1,
        };
        let default_client = SocketAddr::new(CLIENT_HOST, FIRST_PORT + (number % PORTS) as u16);
        let client = parsed(json, "client", ADDRESS)?.unwrap_or(default_client);
        let broker = parsed(json, "broker", ADDRESS)?.unwrap_or(BROKER);
        if client == broker {
            return Err(invalid("client", "must differ from broker"));
        }
        Ok(Self { number, client, broker })
    }

    /// Reads an id of the request log, such as `10.0.0.2:9092-10.0.0.1:51234-7`. Newer brokers end it with two numbers.
    fn from_log(id: &str) -> Option<Self> {
        let mut parts = id.split('-');
        let broker = logged_address(parts.next()?)?;
        let client = logged_address(parts.next()?)?;
        let number = parts.next_back().map_or(Some(0), |number| number.parse().ok())?;
        (client != broker).then_some(Self { number, client, broker })
    }
}

/// Java writes an IPv6 address with or without brackets, and may add its scope.
fn logged_address(text: &str) -> Option<SocketAddr> {
    let (host, port) = text.rsplit_once(':')?;
    let host = host.trim_matches(['[', ']']).split('%').next()?;
    Some(SocketAddr::new(host.parse().ok()?, port.parse().ok()?))
}

fn correlation_id(message: &EncodedMessage) -> i32 {
    // It follows the size and, in a request, the API key and version.
    let offset = if message.side == Side::Request { 8 } else { 4 };
    let bytes = message.frame.get(offset..).and_then(<[u8]>::first_chunk);
    bytes.copied().map_or(0, i32::from_be_bytes)
}

fn stated_time(json: &Value) -> Result<Option<Time>, EncodeError> {
    const TIME: &str = "expected a time between 1970 and 2262, such as 2026-01-31T12:00:00Z";
    let Some(time) = parsed::<jiff::Timestamp>(json, "time", TIME)? else { return Ok(None) };
    match i64::try_from(time.as_nanosecond()) {
        Ok(nanoseconds @ 0..) => Ok(Some(Time::from_nanoseconds(nanoseconds))),
        _ => Err(invalid("time", TIME)),
    }
}

fn parsed<T: FromStr>(json: &Value, key: &str, reason: &str) -> Result<Option<T>, EncodeError> {
    let Some(member) = json.get(key) else { return Ok(None) };
    match member.as_str().map(str::parse) {
        Some(Ok(value)) => Ok(Some(value)),
        _ => Err(invalid(key, reason)),
    }
}

fn invalid(path: &str, reason: &str) -> EncodeError {
    EncodeError::Invalid { path: path.to_owned(), reason: reason.to_owned() }
}
