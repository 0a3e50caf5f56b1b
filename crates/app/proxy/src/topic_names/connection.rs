//! Requests and their responses, one at a time, within limits of time and memory.

use std::io::{self, ErrorKind, Read};
use std::net::Shutdown;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Arc, LazyLock};
use std::thread;
use std::time::{Duration, Instant};

use kafkascope_base::units;
use kafkascope_protocol::dissect::{
    Interest, Member, MessageLayout, Scope, SecretAccess, Span, Value, Visitor, dissect,
};
use kafkascope_protocol::encode::{self, Header};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Plan, Side};
use kafkascope_protocol::wire::frame::{correlation_id, frame_size};

use crate::address::Address;
use crate::client_config::ClientConfig;
use crate::upstream::Upstream;

const CLIENT_ID: &[u8] = b"kafkascope";
/// It holds more than a million partitions with three replicas each.
const MAX_METADATA: u32 = 64 << 20;
/// The other responses take a few kilobytes.
const MAX_RESPONSE: u32 = 1 << 16;
/// The time that a broker gets to close its side.
const CLOSING_TIME: Duration = Duration::from_millis(100);

/// Schemas that the user adds must not change what is sent.
static CATALOG: LazyLock<Catalog> = LazyLock::new(Catalog::builtin);

pub(super) struct Connection<'c> {
    upstream: Upstream,
    client: &'c ClientConfig,
    time_limit: Duration,
    deadline: Instant,
    correlation_id: i32,
    /// Dropping it ends the thread that enforces the deadline.
    _watchdog: Sender<()>,
}

pub(super) struct Response {
    key: ApiKey,
    plan: &'static Plan,
    frame: Vec<u8>,
}

impl<'c> Connection<'c> {
    /// The time limit covers the name lookup, the handshakes and all later calls.
    pub(super) fn open(address: &Address, client: &'c ClientConfig, time_limit: Duration) -> Result<Self, String> {
        let deadline = Instant::now() + time_limit;
        let time_left = move || deadline.saturating_duration_since(Instant::now());
        let upstream = client.connector.connect_within(address, &time_left).map_err(|error| error.cause)?;
        // A timeout for each read wouldn't stop a server that sends a byte now and then.
        let (watchdog, has_ended) = mpsc::channel();
        let socket = Arc::clone(&upstream.socket);
        let watch = move || {
            if has_ended.recv_timeout(time_left()) == Err(RecvTimeoutError::Timeout) {
                let _ = socket.shutdown(Shutdown::Both);
            }
        };
        thread::Builder::new().spawn(watch).map_err(|error| format!("cannot start a thread: {error}"))?;
        Ok(Self { upstream, client, time_limit, deadline, correlation_id: 0, _watchdog: watchdog })
    }

    /// Sends a request with the fields of `body`, and waits for its response.
    pub(super) fn call(&mut self, key: ApiKey, version: i16, body: &serde_json::Value) -> Result<Response, String> {
        self.correlation_id += 1;
        let request = request(key, version, self.correlation_id, body);
        let (Some(request), Some(plan)) = (request, CATALOG.api_plan(key, Side::Response, version)) else {
            return Err(format!("cannot encode {} v{version}", api_name(key)));
        };
        // If the broker has closed the connection, what it sent before that has the reason.
        let _ = self.upstream.writer.send(&request);
        Ok(Response { key, plan, frame: self.receive(key)? })
    }

    /// Waits a moment for the broker's side, because what arrives at a closed socket would reset the connection.
    pub(super) fn close(mut self) {
        self.upstream.writer.finish();
        let _ = self.upstream.socket.set_read_timeout(Some(CLOSING_TIME));
        let _ = self.upstream.reader.read(&mut [0]);
    }

    fn receive(&mut self, key: ApiKey) -> Result<Vec<u8>, String> {
        let mut frame = Vec::new();
        self.fill(&mut frame, 4, key)?;
        let is_tls_record = matches!(frame[..], [0x15 | 0x16, 0x03, ..]);
        if is_tls_record && key == ApiKey::API_VERSIONS && !self.client.connector.has_tls() {
            return Err("it speaks TLS; give a client's TLS settings with --client-config".to_owned());
        }
        let size = frame_size(&frame).unwrap_or_default();
        if size >= 4 {
            self.fill(&mut frame, 8, key)?;
        }
        if correlation_id(&frame) != Some(self.correlation_id) {
            return Err(format!("its answer to {} isn't Kafka's; check the port", api_name(key)));
        }
        let limit = if key == ApiKey::METADATA { MAX_METADATA } else { MAX_RESPONSE };
        if size > limit {
            let [size, limit] = [size, limit].map(|bytes| units::text(units::bytes, bytes.into()));
            return Err(format!("its {} response is too large: {size}, where the limit is {limit}", api_name(key)));
        }
        self.fill(&mut frame, size as usize + 4, key)?;
        Ok(frame)
    }

    /// Reads until the frame has this length.
    fn fill(&mut self, frame: &mut Vec<u8>, length: usize, key: ApiKey) -> Result<(), String> {
        // On Windows, shutting a socket down needn't end a read that waits.
        let time_left = self.deadline.saturating_duration_since(Instant::now());
        let _ = self.upstream.socket.set_read_timeout(Some(time_left.max(Duration::from_millis(1))));
        let missing = length - frame.len();
        frame.reserve_exact(missing);
        match self.upstream.reader.by_ref().take(missing as u64).read_to_end(frame) {
            Ok(_) if frame.len() == length => Ok(()),
            read => Err(self.why_incomplete(key, !frame.is_empty(), read.err())),
        }
    }

    fn why_incomplete(&self, key: ApiKey, has_begun: bool, error: Option<io::Error>) -> String {
        let api = api_name(key);
        let has_timed_out = |error: &io::Error| matches!(error.kind(), ErrorKind::TimedOut | ErrorKind::WouldBlock);
        if Instant::now() >= self.deadline || error.as_ref().is_some_and(has_timed_out) {
            let what =
                if has_begun { format!("its {api} response wasn't complete") } else { format!("no answer to {api}") };
            return format!("timed out: {what} within {} s", self.time_limit.as_secs());
        }
        if let Some(tls_error) = error.filter(|error| error.kind() == ErrorKind::InvalidData) {
            return tls_error.to_string();
        }
        if has_begun {
            return format!("it closed the connection in the middle of its {api} response");
        }
        let advice = match key {
            ApiKey::API_VERSIONS if self.client.connector.has_tls() => "check the port",
            ApiKey::API_VERSIONS => "check the port; if it needs TLS, give a client's settings with --client-config",
            ApiKey::METADATA if self.client.login.is_none() => {
                "it probably needs a SASL login, so give a client's settings with --client-config"
            }
            _ => "the broker's log may have the reason",
        };
        format!("it closed the connection without answering {api}; {advice}")
    }
}

fn request(key: ApiKey, version: i16, correlation_id: i32, body: &serde_json::Value) -> Option<Vec<u8>> {
    let plan = CATALOG.api_plan(key, Side::Request, version)?;
    // The text of an error could have a password.
    let body = encode::from_json(CATALOG.schema_for(&plan.name, version)?, plan, body).ok()?;
    let header = Header { correlation_id, client_id: Some(CLIENT_ID.to_vec()), tagged: Vec::new() };
    encode::frame(&CATALOG, key, Side::Request, version, &header, &body).ok()
}

impl Response {
    /// Passes on each value outside of partitions with the path of its field, such as `Topics.Name`. The elements of
    /// an array of strings have an empty path.
    pub(super) fn read(&self, receive: &mut dyn FnMut(&str, Value<'_>)) -> Result<(), String> {
        let layout = MessageLayout::new(&CATALOG, self.plan, Side::Response);
        let outcome = dissect::<dyn Visitor>(&layout, &self.frame, &mut Values { receive, interest: Interest::All });
        if outcome.faults > 0 || outcome.undecoded > 0 {
            return Err(format!("its {} v{} response is malformed", api_name(self.key), self.plan.version));
        }
        Ok(())
    }
}

struct Values<'r> {
    receive: &'r mut dyn FnMut(&str, Value<'_>),
    interest: Interest,
}

impl Visitor<'_> for Values<'_> {
    fn secret_access(&self) -> SecretAccess {
        // A login has to read the broker's SCRAM tokens. No error repeats them.
        SecretAccess::Internal
    }

    fn enter(&mut self, scope: Scope<'_>, _: u32) {
        self.interest = match scope {
            Scope::Array(Member::Field(field), ..) if &*field.name == "Partitions" => Interest::None,
            _ => Interest::All,
        };
    }

    fn interest(&self) -> Interest {
        self.interest
    }

    fn value(&mut self, member: Member<'_>, value: Value<'_>, _: Span) {
        let path = match member {
            Member::Field(field) => field.path.split_once('.').map_or("", |(_message, path)| path),
            Member::Element(..) => "",
        };
        (self.receive)(path, value);
    }
}

pub(super) fn api_name(key: ApiKey) -> &'static str {
    CATALOG.api(key).map_or("the request", |api| &api.name)
}

/// Kafka's name for an error code.
pub(super) fn error_name(code: i64) -> String {
    let codes = CATALOG.enumerations();
    codes.errors().and_then(|errors| codes.label(errors, code)).unwrap_or_else(|| format!("error code {code}"))
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::net::TcpListener;

    use super::*;

    /// The error of asking a server that sends `start`, and then `drop_by_drop` again and again.
    fn error(start: &'static [u8], drop_by_drop: &'static [u8]) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = Address { host: "127.0.0.1".into(), port: listener.local_addr().unwrap().port() };
        let (_asking, has_ended) = mpsc::channel::<()>();
        thread::spawn(move || {
            let (mut socket, _) = listener.accept().unwrap();
            let _ = socket.write_all(start);
            while has_ended.recv_timeout(Duration::from_millis(50)) == Err(RecvTimeoutError::Timeout) {
                let _ = socket.write_all(drop_by_drop);
            }
        });
        let client = ClientConfig::default();
        let mut connection = Connection::open(&address, &client, Duration::from_secs(1)).unwrap();
        connection.call(ApiKey::API_VERSIONS, 0, &serde_json::json!({})).err().unwrap()
    }

    #[test]
    fn a_silent_server_times_out() {
        assert_eq!(error(b"", b""), "timed out: no answer to ApiVersions within 1 s");
    }

    #[test]
    fn single_bytes_do_not_extend_the_time() {
        assert!(error(b"\0\0\xff\xff\0\0\0\x01", b"\0").starts_with("timed out"));
    }
}
