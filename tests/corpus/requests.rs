//! Compares every field of requests and responses with a broker's request log.

use std::collections::{BTreeMap, BTreeSet};

use kafkascope_testing::compare::{Extent, difference, renamed};
use kafkascope_testing::json::Json;
use kafkascope_testing::{is_header_only, port};
use kafkascope_traffic::capture::{Captures, Reread, Segments};

use crate::Capture;

/// Client port, API key, API version, correlation id.
type Key = (i64, Option<i64>, Option<i64>, Option<i64>);

/// Compares the exchanges that are in both. Returns their number.
pub(crate) fn check(capture: &Capture, log: &[Json], problems: &mut Vec<String>) -> usize {
    let responses_by_request = responses_by_request(&capture.messages);
    let with_sasl = connections_with_sasl(&capture.messages);
    let mut logged: BTreeMap<Key, Vec<&Json>> = BTreeMap::new();
    for line in log.iter().rev() {
        let numbers = ["apiKey", "version", "correlationId"].map(|key| line.at(key).int());
        // On the wire, a forwarded request is wrapped in an Envelope.
        if *line.at("isForwarded") != Json::Bool(true) {
            let key = (line.at("connection").int().unwrap(), numbers[0], numbers[1], numbers[2]);
            logged.entry(key).or_default().push(line);
        }
    }
    let mut exchanges = 0;
    for request in capture.messages.iter().filter(|message| message.at("type").text() == Some("request")) {
        let api = request.at("api").text().unwrap_or("?");
        let response = responses_by_request.get(&request.at("index").int()).copied();
        let numbers = ["apiKey", "apiVersion", "correlationId"].map(|key| request.at(key).int());
        let key = (port(request.at("client")), numbers[0], numbers[1], numbers[2]);
        let mut differs = |what: &str| {
            problems.push(format!("{api} v{} {key:?}: {what}", numbers[1].unwrap_or(-1)));
        };
        if let (Some(response), "Envelope") = (response, api) {
            if !is_logged_forward(request, response, log) {
                differs("the forwarded exchange is in no broker's log");
            }
            exchanges += 1;
            continue;
        }
        let Some(line) = logged.get_mut(&key).and_then(Vec::pop) else {
            // Brokers don't log authentication and requests without a response.
            let is_login = api.starts_with("Sasl") || (api == "ApiVersions" && with_sasl.contains(&key.0));
            if response.is_some() && !is_login {
                differs("missing in the log");
            }
            continue;
        };
        if line.at("serverPort").int() != Some(port(request.at("broker"))) {
            differs("different broker port");
        }
        let client_id = request.at("clientId").text().unwrap_or_default();
        if *request.at("gap") == Json::Null && line.at("clientId").text() != Some(client_id) {
            differs("different client id");
        }
        // Brokers log an empty request if they don't support its version.
        if *line.at("request") != Json::Object(Vec::new())
            && let Some(difference) = differing_body(line.at("request"), "request", request)
        {
            differs(&difference);
        }
        if let Some(response) = response {
            exchanges += 1;
            if let Some(difference) = differing_body(logged_response(line, log), "response", response) {
                differs(&difference);
            }
            let same = ["client", "broker", "api", "apiKey", "correlationId", "clientId", "connection"];
            if let Some(other) = same.iter().find(|key| request.at(key) != response.at(key)) {
                differs(&format!("the response has a different {other}"));
            }
        }
    }
    let missing: Vec<&Json> = logged.into_values().flatten().collect();
    if !missing.is_empty() {
        let sent = sent(capture);
        let was_captured = |line: &&Json| is_in(&sent, line);
        problems
            .extend(missing.into_iter().filter(was_captured).map(|line| format!("missing in the capture: {line:?}")));
    }
    if exchanges == 0 {
        problems.push("no exchange of the request log is in the capture".to_owned());
    }
    exchanges
}

/// Maps message numbers of requests to their responses.
fn responses_by_request(messages: &[Json]) -> BTreeMap<Option<i64>, &Json> {
    let requests = messages.iter().map(|message| (message.at("request").int(), message));
    requests.filter(|(request, _)| request.is_some()).collect()
}

/// Client ports of the connections that authenticate.
fn connections_with_sasl(messages: &[Json]) -> BTreeSet<i64> {
    let is_login = |message: &&Json| message.at("api").text().is_some_and(|api| api.starts_with("Sasl"));
    messages.iter().filter(is_login).map(|message| port(message.at("client"))).collect()
}

/// Whether a broker logged the request and response inside an Envelope.
fn is_logged_forward(request: &Json, response: &Json, log: &[Json]) -> bool {
    let forwarded = request.at("body").at("_requestData").at("header");
    let response = response.at("body").at("_responseData");
    response.at("header").at("correlationId") == forwarded.at("correlationId")
        && log.iter().any(|line| {
            line.at("apiKey") == forwarded.at("requestApiKey")
                && line.at("correlationId") == forwarded.at("correlationId")
                && difference(line.at("response"), response.at("body"), Extent::Complete).is_none()
        })
}

/// Concatenates the payloads of all segments by source port.
fn sent(capture: &Capture) -> BTreeMap<i64, Vec<u8>> {
    let mut captures = Captures::open([&capture.path], Reread::No).unwrap();
    let mut segments = Segments::default();
    let mut sent: BTreeMap<i64, Vec<u8>> = BTreeMap::new();
    loop {
        match captures.next() {
            Ok(Some(packet)) => {
                if let Ok(segment) = segments.segment(&packet) {
                    sent.entry(segment.source.port().into()).or_default().extend(segment.payload);
                }
            }
            Ok(None) => return sent,
            Err(_) => {}
        }
    }
}

/// Searches the bytes sent by a client for the header of a logged request.
fn is_in(sent: &BTreeMap<i64, Vec<u8>>, line: &Json) -> bool {
    let number = |key: &str| line.at(key).int().unwrap();
    let client_id = line.at("clientId").text().unwrap();
    let header = [
        &(number("apiKey") as i16).to_be_bytes()[..],
        &(number("version") as i16).to_be_bytes(),
        &(number("correlationId") as i32).to_be_bytes(),
        &(client_id.len() as i16).to_be_bytes(),
        client_id.as_bytes(),
    ]
    .concat();
    sent.get(&number("connection")).is_some_and(|bytes| memchr::memmem::find(bytes, &header).is_some())
}

/// The logged response. Identical responses are only stored once.
pub(crate) fn logged_response<'l>(logged: &'l Json, log: &'l [Json]) -> &'l Json {
    match logged.at("response").at("sameAsLine").int() {
        Some(line) => log[usize::try_from(line).unwrap() - 1].at("response"),
        None => logged.at("response"),
    }
}

fn differing_body(logged: &Json, side: &str, message: &Json) -> Option<String> {
    if is_header_only(message) {
        return None;
    }
    let is_truncated = *message.at("gap") != Json::Null;
    if !is_truncated && !message.at("faults").elements().is_empty() {
        return Some(format!("{side} has faults: {:?}", message.at("faults")));
    }
    let extent = if is_truncated { Extent::Prefix } else { Extent::Complete };
    let logged = renamed(logged, message.at("api").text().unwrap(), side);
    difference(&logged, message.at("body"), extent).map(|difference| format!("{side}{difference}"))
}
