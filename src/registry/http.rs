//! GET requests to a registry: time-outs, retries, and the causes of failures.

use std::io::ErrorKind;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use std::{fmt, thread};

use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimeParser;
use kafkascope_base::text::escaped;
use kafkascope_certificates::{Roots, Trust};
use kafkascope_config::registry::{Credentials, Url};
use kafkascope_protocol::record_schemas::registry::ServerError;
use serde_json::Value;
use ureq::http::{HeaderValue, Response, Uri};
use ureq::unversioned::resolver::DefaultResolver;
use ureq::unversioned::transport::{Connector, TcpConnector};
use ureq::{Agent, Body, Error, Timeout};

use super::tls::TlsConnector;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Size limit for the body of an error response.
const MAX_ERROR: u64 = 1 << 20;
const VARIABLES: &str = "KAFKASCOPE_REGISTRY_USER and KAFKASCOPE_REGISTRY_PASSWORD, or KAFKASCOPE_REGISTRY_TOKEN";

/// How long a request may take, and how large its answer may be.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Limits {
    /// For one attempt, including the body.
    pub(super) timeout: Duration,
    pub(super) size: u64,
    pub(super) retries: u32,
    /// Before the first retry. It doubles with each one.
    pub(super) delay: Duration,
    /// A request isn't retried if the server asks for a longer delay.
    pub(super) max_delay: Duration,
}

impl Limits {
    /// Output waits for lookups.
    pub(crate) const LOOKUP: Self = Self {
        timeout: Duration::from_secs(10),
        size: 16 << 20,
        retries: 3,
        delay: Duration::from_millis(100),
        max_delay: Duration::from_secs(2),
    };
    /// A download has large answers, and enough requests to reach rate limits.
    pub(crate) const DOWNLOAD: Self = Self {
        timeout: Duration::from_mins(1),
        size: 256 << 20,
        retries: 5,
        delay: Duration::from_millis(100),
        max_delay: Duration::from_secs(30),
    };
}

/// Why a request has no result.
#[derive(Debug)]
pub(super) enum Failure {
    /// Other requests would fail, too.
    Unavailable(String),
    /// This may depend on the request.
    Status(Status),
    /// The request or its answer is too large.
    TooLarge(String),
}

/// An error response.
#[derive(Debug)]
pub(super) struct Status {
    pub(super) code: u16,
    error: Option<ServerError>,
}

impl Status {
    /// The server knows the call, but not the subject, version or schema.
    pub(super) fn is_missing(&self) -> bool {
        self.code == 404 && self.error.as_ref().is_some_and(|error| (40401..40500).contains(&error.code))
    }

    pub(super) fn is_unknown_call(&self) -> bool {
        matches!(self.code, 404 | 405 | 501) && !self.is_missing()
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the registry {} (HTTP {})", if self.code == 403 { "denies access" } else { "fails" }, self.code)?;
        self.error
            .iter()
            .filter(|error| !error.message.is_empty())
            .try_for_each(|error| write!(f, ": {}", error.message))
    }
}

/// Connections to one registry.
pub(crate) struct Client {
    pub(super) url: Url,
    credentials: Credentials,
    headers: Vec<(&'static str, HeaderValue)>,
    /// `None`: those of the system.
    trust: Option<Arc<Trust>>,
    limits: Limits,
    /// Created by the first request, because reading the system's certificates takes milliseconds.
    agent: OnceLock<Agent>,
}

impl Client {
    /// Makes no request. Fails if the credentials are incomplete or invalid.
    pub(crate) fn new(
        url: Url,
        credentials: Credentials,
        roots: Option<Roots>,
        limits: Limits,
    ) -> Result<Self, &'static str> {
        let trust = roots.map(|roots| Arc::new(Trust::ChainAndName(roots)));
        Ok(Self { url, headers: credentials.headers()?, credentials, trust, limits, agent: OnceLock::new() })
    }

    /// Requests JSON. `path` is encoded, and starts with a slash.
    pub(super) fn get(&self, path: &str) -> Result<Value, Failure> {
        let mut delays = (0..self.limits.retries).map(|retry| self.limits.delay * (1 << retry));
        loop {
            let outcome = self.attempt(path);
            let wanted = match &outcome {
                Ok(response) if matches!(response.status().as_u16(), 408 | 429 | 500 | 502..=504) => {
                    Some(retry_after(response).unwrap_or_default())
                }
                // The server may have closed an idle connection just as it was reused.
                Err(Error::Io(error)) if is_closed(error.kind()) => Some(Duration::ZERO),
                _ => None,
            };
            match wanted.filter(|wanted| *wanted <= self.limits.max_delay).zip(delays.next()) {
                Some((wanted, delay)) => thread::sleep(wanted.max(delay)),
                None => return self.interpret(&outcome.map_err(|error| self.failure(&error))?),
            }
        }
    }

    /// Requests an array.
    pub(super) fn list(&self, path: &str) -> Result<Vec<Value>, Failure> {
        match self.get(path)? {
            Value::Array(items) => Ok(items),
            _ => Err(Failure::Unavailable(self.not_a_registry("the answer isn't a list"))),
        }
    }

    /// Describes the failure of a request that every registry supports.
    pub(super) fn cause(&self, failure: Failure) -> String {
        match failure {
            Failure::Unavailable(cause) | Failure::TooLarge(cause) => cause,
            Failure::Status(Status { code: code @ (400 | 404 | 405), .. }) => {
                self.not_a_registry(&format!("HTTP {code}"))
            }
            Failure::Status(status) => self.refusal(status.code),
        }
    }

    pub(super) fn not_a_registry(&self, evidence: &str) -> String {
        format!(
            "{} is not a schema registry ({evidence}); check scheme, port and path: Apicurio's is /apis/ccompat/v7 or v6",
            self.url
        )
    }

    fn attempt(&self, path: &str) -> Result<Response<Vec<u8>>, Error> {
        let mut request = self.agent.get_or_init(|| self.agent()).get(format!("{}{path}", self.url));
        for (name, value) in &self.headers {
            request = request.header(*name, value);
        }
        let (head, body) = request.call()?.into_parts();
        let read = |body: Body, limit| body.into_with_config().limit(limit).read_to_vec();
        let body = if head.status.is_success() {
            read(body, self.limits.size)?
        } else {
            read(body, MAX_ERROR).unwrap_or_default()
        };
        Ok(Response::from_parts(head, body))
    }

    fn agent(&self) -> Agent {
        let system = || Arc::new(Trust::ChainAndName(Roots::of_system("use --registry-ca FILE")));
        let tls = TlsConnector(self.url.is_https().then(|| self.trust.clone().unwrap_or_else(system)));
        let config = Agent::config_builder()
            // Either would send credentials to a host that the user didn't name.
            .proxy(None)
            .max_redirects(0)
            .http_status_as_error(false)
            .timeout_connect(Some(CONNECT_TIMEOUT))
            .timeout_global(Some(self.limits.timeout))
            .user_agent(concat!("kafkascope/", env!("CARGO_PKG_VERSION")))
            .accept("application/vnd.schemaregistry.v1+json, application/json");
        Agent::with_parts(config.build(), ().chain(TcpConnector::default()).chain(tls), DefaultResolver::default())
    }

    fn interpret(&self, response: &Response<Vec<u8>>) -> Result<Value, Failure> {
        let json = serde_json::from_slice::<Value>(response.body()).ok();
        match response.status().as_u16() {
            200..=299 => json.ok_or_else(|| Failure::Unavailable(self.not_a_registry("the answer isn't JSON"))),
            300..=399 => {
                // The rest of the target depends on the request, and can have tokens.
                let target = header(response, "location").and_then(|target| target.parse::<Uri>().ok());
                let port = target.as_ref().and_then(Uri::port_u16).map_or_default(|port| format!(":{port}"));
                let target =
                    target.and_then(|target| Some(format!(" to {}://{}{port}", target.scheme()?, target.host()?)));
                let (url, target) = (&self.url, escaped(&target.unwrap_or_default()));
                Err(Failure::Unavailable(format!("the registry {url} redirects{target}; redirects aren't followed")))
            }
            code @ (401 | 407 | 408 | 429 | 502..) => Err(Failure::Unavailable(self.refusal(code))),
            code => {
                let mut json = json.unwrap_or_default();
                if let Some(Value::String(message)) = json.get_mut("message") {
                    *message = self.credentials.removed_from(message);
                }
                Err(Failure::Status(Status { code, error: ServerError::from_json(&json) }))
            }
        }
    }

    fn refusal(&self, code: u16) -> String {
        let (problem, advice) = match code {
            401 | 403 if self.credentials.is_empty() => ("needs credentials", format!("; set {VARIABLES}")),
            401 | 403 => ("refuses the credentials", format!("; check {VARIABLES}")),
            429 => ("limits the rate of requests", String::new()),
            _ => ("fails", String::new()),
        };
        format!("the registry {} {problem} (HTTP {code}){advice}", self.url)
    }

    fn failure(&self, error: &Error) -> Failure {
        let tls = match error {
            Error::Rustls(error) => Some(error),
            Error::Io(error) => error.get_ref().and_then(|inner| inner.downcast_ref()),
            _ => None,
        };
        let unreachable =
            |cause: &str| Failure::Unavailable(format!("cannot reach the registry {}: {cause}", self.url));
        if let Some(cause) = tls.and_then(kafkascope_certificates::refusal) {
            return unreachable(&cause);
        }
        let cause = match (error, tls) {
            (_, Some(error)) => tls_cause(error),
            (Error::BodyExceedsLimit(_), _) => {
                let size = self.limits.size >> 20;
                return Failure::TooLarge(format!("the registry's answer is larger than {size} MiB"));
            }
            (Error::Protocol(_), _) => return Failure::Unavailable(self.not_a_registry("the answer isn't HTTP")),
            (Error::Timeout(Timeout::Connect), _) => format!("connecting timed out after {CONNECT_TIMEOUT:?}"),
            (Error::Timeout(_), _) => format!("timed out after {:?}", self.limits.timeout),
            (Error::HostNotFound, _) => "unknown host".to_owned(),
            (Error::Io(error), _) if error.kind() == ErrorKind::ConnectionRefused => "connection refused".to_owned(),
            (Error::Io(error), _) if is_closed(error.kind()) => {
                "the server closed the connection; check scheme and port".to_owned()
            }
            (Error::Io(error), _) => error.to_string(),
            (Error::Http(_), _) => return Failure::TooLarge("the subject is too long for a URL".to_owned()),
            _ => "the request failed".to_owned(),
        };
        unreachable(&escaped(&cause))
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").field("url", &self.url).finish_non_exhaustive()
    }
}

fn tls_cause(error: &rustls::Error) -> String {
    use rustls::AlertDescription::{CertificateRequired, HandshakeFailure};
    match error {
        rustls::Error::AlertReceived(CertificateRequired) => {
            "it requires a client certificate, which isn't supported".into()
        }
        rustls::Error::AlertReceived(HandshakeFailure) => format!(
            "it refuses the TLS handshake; it must not require a client certificate, and needs {}",
            kafkascope_certificates::requirements()
        ),
        rustls::Error::InvalidMessage(_) => "it doesn't speak TLS; try http://".into(),
        _ => format!("TLS: {error}").replace('"', "'"),
    }
}

fn header<'r>(response: &'r Response<Vec<u8>>, name: &str) -> Option<&'r str> {
    response.headers().get(name)?.to_str().ok()
}

/// `Retry-After` is a number of seconds or a date (RFC 9110, 10.2.3).
pub(super) fn retry_after(response: &Response<Vec<u8>>) -> Option<Duration> {
    if let Ok(seconds) = header(response, "retry-after")?.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let date = |name| DateTimeParser::new().parse_timestamp(header(response, name)?).ok();
    // The server's clock may differ from ours.
    date("retry-after")?.duration_since(date("date").unwrap_or_else(Timestamp::now)).try_into().ok()
}

fn is_closed(kind: ErrorKind) -> bool {
    use ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
    matches!(kind, BrokenPipe | ConnectionAborted | ConnectionReset | UnexpectedEof)
}
