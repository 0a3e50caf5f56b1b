//! `kafkascope proxy` between scripted clients and brokers.

mod broker;
#[cfg(unix)]
pub(crate) mod command;
mod readiness;
#[cfg(unix)]
mod settings;
mod topic_names;

use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::Duration;

use kafkascope::{decode_response, encode_request, encode_response};
use serde_json::{Value as Json, json};
use tempfile::TempDir;

use self::broker::{Authority, Broker};
use super::{frame, stderr_of_usage_error};

/// Only keeps a failing test from hanging.
const PATIENCE: Duration = Duration::from_mins(2);

struct Proxy {
    child: Child,
    port: u16,
    notes: Receiver<String>,
}

impl Proxy {
    /// Writes JSON to a pipe that is only read by [`Proxy::stop`].
    fn start(arguments: &[&str]) -> Self {
        let mut child = Command::new(assert_cmd::cargo::cargo_bin!("kafkascope"))
            .args(["proxy", "--listen", "127.0.0.1:0", "--export"])
            .args(arguments)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let (stderr, (sender, notes)) = (BufReader::new(child.stderr.take().unwrap()), channel());
        thread::spawn(move || stderr.lines().map_while(Result::ok).for_each(|line| drop(sender.send(line))));
        let mut proxy = Self { child, port: 0, notes };
        let line = proxy.note("bootstrap.servers=127.0.0.1:");
        proxy.port = line.rsplit(':').next().unwrap().trim().parse().unwrap();
        proxy
    }

    /// For a broker on `localhost` with these TLS settings; `files` are written beside them.
    fn with_tls(broker: &Broker, settings: &str, files: &[(&str, String)]) -> (Self, TempDir) {
        let folder = tempfile::tempdir().unwrap();
        for (name, text) in files {
            fs::write(folder.path().join(name), text).unwrap();
        }
        let path = folder.path().join("client.properties");
        fs::write(&path, format!("bootstrap.servers=localhost:{}\nsecurity.protocol=SSL\n{settings}", broker.port))
            .unwrap();
        (Self::start(&["--client-config", path.to_str().unwrap()]), folder)
    }

    /// Waits for a line on standard error.
    fn note(&self, part: &str) -> String {
        let mut others = Vec::new();
        loop {
            match self.notes.recv_timeout(PATIENCE) {
                Ok(line) if line.contains(part) => return line,
                Ok(line) => others.push(line),
                Err(error) => panic!("no {part:?} in {others:?}: {error}"),
            }
        }
    }

    /// Ends it like ctrl-c, and returns its messages. Windows can't interrupt one process, so there this reads the
    /// `expected` number of messages instead.
    fn stop(&mut self, expected: usize) -> Vec<Json> {
        let lines = BufReader::new(self.child.stdout.take().unwrap()).lines();
        if cfg!(windows) {
            return lines.take(expected).map(|line| serde_json::from_str(&line.unwrap()).unwrap()).collect();
        }
        assert!(Command::new("kill").args(["-INT", &self.child.id().to_string()]).status().unwrap().success());
        let messages = lines.map(|line| serde_json::from_str(&line.unwrap()).unwrap()).collect();
        assert_eq!(self.child.wait().unwrap().code(), Some(0));
        messages
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

fn connect(port: u16) -> TcpStream {
    let client = TcpStream::connect(("127.0.0.1", port)).unwrap();
    client.set_read_timeout(Some(PATIENCE)).unwrap();
    client
}

fn request(api: &str, version: i16, correlation: i32, body: &Json) -> Vec<u8> {
    encode_request(api, version, &json!({ "header": { "correlationId": correlation }, "body": body })).unwrap()
}

fn response(api: &str, version: i16, correlation: i32, body: &Json) -> Vec<u8> {
    encode_response(api, version, &json!({ "header": { "correlationId": correlation }, "body": body })).unwrap()
}

fn read_frame(stream: &mut impl Read) -> Vec<u8> {
    let mut size = [0; 4];
    stream.read_exact(&mut size).unwrap();
    let mut body = vec![0; u32::from_be_bytes(size) as usize];
    stream.read_exact(&mut body).unwrap();
    frame(&[&body])
}

/// Sends bytes, and checks that they arrive unchanged.
fn pass(from: &mut (impl Write + Send), to: &mut impl Read, bytes: &[u8]) {
    let mut arrived = vec![0; bytes.len()];
    thread::scope(|scope| {
        scope.spawn(|| from.write_all(bytes).and_then(|()| from.flush()).unwrap());
        to.read_exact(&mut arrived).unwrap();
    });
    assert!(arrived == bytes, "{} bytes were changed", bytes.len());
}

fn assert_closed(stream: &mut impl Read) {
    let result = stream.read(&mut [0]).map_err(|error| error.kind());
    std::assert_matches!(result, Ok(0) | Err(std::io::ErrorKind::ConnectionReset), "{result:?}");
}

/// Lets a broker name the ports of nodes on `localhost`, and returns those that the client gets.
fn metadata(client: &mut TcpStream, broker: &mut (impl Read + Write), nodes: &[(i32, u16)]) -> Vec<u16> {
    pass(client, broker, &request("Metadata", 12, 1, &json!({})));
    let brokers: Vec<Json> =
        nodes.iter().map(|(id, port)| json!({ "nodeId": id, "host": "localhost", "port": port })).collect();
    broker.write_all(&response("Metadata", 12, 1, &json!({ "brokers": brokers }))).unwrap();
    let message = decode_response(&read_frame(client), "Metadata", 12).unwrap();
    assert_eq!(message.faults(), []);
    let json = message.to_json();
    let brokers = json["body"]["brokers"].as_array().unwrap();
    assert!(brokers.iter().all(|broker| broker["host"] == "127.0.0.1"), "{json}");
    brokers.iter().map(|broker| broker["port"].as_u64().unwrap().try_into().unwrap()).collect()
}

/// Sends frames through a proxy with these options, and returns what it prints. Requests go from client to broker.
#[cfg(unix)]
pub(crate) fn replay(messages: &[kafkascope::Message], options: &[&str]) -> Vec<Json> {
    let listener = Broker::bootstrap(None);
    let mut proxy = Proxy::start(&[options, &[&format!("127.0.0.1:{}", listener.port)]].concat());
    let mut client = connect(proxy.port);
    let mut broker = listener.accept();
    for message in messages {
        if message.is_request() {
            pass(&mut client, &mut broker, message.frame());
        } else {
            pass(&mut broker, &mut client, message.frame());
        }
    }
    proxy.stop(0)
}

#[test]
fn writes_exchanges_and_records_as_json() {
    let in_exchange = "/request/body/topicData/0/partitionData/0/records/0/records/0/_logOffset";
    for (option, offset) in [("--exchanges", in_exchange), ("--records", "/offset")] {
        let listener = Broker::bootstrap(None);
        let mut proxy = Proxy::start(&[option, &format!("127.0.0.1:{}", listener.port)]);
        let mut client = connect(proxy.port);
        let mut broker = listener.accept();
        let topic = json!({ "name": "t", "partitionData": [{ "records": [{ "records": [{ "value": "v" }] }] }] });
        pass(&mut client, &mut broker, &request("Produce", 9, 1, &json!({ "acks": 1, "topicData": [topic] })));
        let topic = json!({ "name": "t", "partitionResponses": [{ "baseOffset": 146 }] });
        pass(&mut broker, &mut client, &response("Produce", 9, 1, &json!({ "responses": [topic] })));
        let lines = proxy.stop(1);
        assert_eq!(lines.iter().map(|line| line.pointer(offset)).collect::<Vec<_>>(), [Some(&json!(146))], "{option}");
    }
}

#[test]
fn leads_clients_to_each_broker_over_tls_and_shows_the_real_addresses() {
    let authority = Authority::new("Test CA");
    let tls = || Some(authority.server("localhost", 4000, true));
    let (first, second, moved) = (Broker::bootstrap(tls()), Broker::start(tls()), Broker::start(tls()));
    let settings = "ssl.truststore.type=PEM\nssl.truststore.location=ca.pem\n\
                    ssl.keystore.type=PEM\nssl.keystore.location=client.pem\n";
    let files = [("ca.pem", authority.pem()), ("client.pem", authority.client_pem())];
    let (mut proxy, _folder) = Proxy::with_tls(&first, settings, &files);

    let (mut client, mut broker) = (connect(proxy.port), first.accept());
    let ports = metadata(&mut client, &mut broker, &[(1, first.port), (2, second.port)]);
    let (mut producer, mut leader) = (connect(ports[1]), second.accept());
    pass(&mut producer, &mut leader, &request("Produce", 12, 2, &json!({ "acks": 1 })));
    // The port belongs to the node, which has moved.
    let endpoints = |host: &str, port: u16| json!({ "nodeEndpoints": [{ "nodeId": 1, "host": host, "port": port }] });
    leader.write_all(&response("Produce", 12, 2, &endpoints("localhost", moved.port))).unwrap();
    assert_eq!(read_frame(&mut producer), response("Produce", 12, 2, &endpoints("127.0.0.1", ports[0])));
    pass(&mut connect(ports[0]), &mut moved.accept(), &request("ApiVersions", 3, 3, &json!({})));
    assert!(first.has_no_connection());

    let messages = proxy.stop(5);
    let apis: Vec<&str> = messages.iter().map(|message| message["api"].as_str().unwrap()).collect();
    assert_eq!(apis, ["Metadata", "Metadata", "Produce", "Produce", "ApiVersions"]);
    assert_eq!(messages[1]["body"]["brokers"][1]["port"], second.port);
    assert!(messages[2].to_string().contains(&format!("127.0.0.1:{}", second.port)), "{}", messages[2]);
}

#[test]
fn forwards_everything_else_byte_for_byte() {
    let server = Broker::bootstrap(None);
    let proxy = Proxy::start(&[&format!("127.0.0.1:{}", server.port)]);
    let (mut client, mut broker) = (connect(proxy.port), server.accept());
    let mut random = fastrand::Rng::with_seed(1);
    let noise: Vec<u8> = (0..300_000).map(|_| random.u8(..)).collect();
    let exchanges = [
        (request("SaslHandshake", 0, 1, &json!({ "mechanism": "PLAIN" })), response("SaslHandshake", 0, 1, &json!({}))),
        // Bare tokens.
        (frame(&[b"\0user\0password"]), frame(&[])),
        // A vendor's API.
        (frame(&[&[0x27, 0x10, 0, 0, 0, 0, 0, 2], &noise]), frame(&[&[0, 0, 0, 2], &noise])),
        // A malformed Metadata request, and a response that is none.
        (frame(&[&[0, 3, 0, 12, 0, 0, 0, 3, 0x7f]]), frame(&[&[0, 0, 0, 3], &[0xff; 9]])),
        // No response, although the next request has the same correlation id.
        (request("Produce", 12, 1, &json!({ "acks": 0 })), Vec::new()),
    ];
    for (request, response) in exchanges {
        pass(&mut client, &mut broker, &request);
        pass(&mut broker, &mut client, &response);
    }
    assert_eq!(metadata(&mut client, &mut broker, &[(1, server.port)]).len(), 1);
    // Nothing waits for the rest of an invalid frame.
    pass(&mut client, &mut broker, &[0xff; 7]);
    pass(&mut broker, &mut client, &[0xff; 7]);
}

#[cfg(unix)]
#[test]
fn loses_nothing_while_its_output_is_blocked() {
    let server = Broker::bootstrap(None);
    let mut proxy = Proxy::start(&[&format!("127.0.0.1:{}", server.port)]);
    let (mut client, mut broker) = (connect(proxy.port), server.accept());
    for correlation in 0..200 {
        pass(&mut client, &mut broker, &request("Fetch", 17, correlation, &json!({})));
        // A large unknown tagged field.
        let mut answer = response("Fetch", 17, correlation, &json!({}));
        answer.pop();
        let answer =
            frame(&[&answer[4..], &[1, 9, 0x80, 0x80, 0x40], &vec![u8::try_from(correlation).unwrap(); 1 << 20]]);
        pass(&mut broker, &mut client, &answer);
    }
    assert!(Command::new("kill").args(["-INT", &proxy.child.id().to_string()]).status().unwrap().success());
    std::io::copy(&mut proxy.child.stdout.take().unwrap(), &mut std::io::sink()).unwrap();
    proxy.note("dropped");
}

#[test]
fn closes_one_side_with_the_other() {
    let server = Broker::bootstrap(None);
    let proxy = Proxy::start(&[&format!("127.0.0.1:{}", server.port)]);
    let (mut client, mut broker) = (connect(proxy.port), server.accept());
    let last = request("Produce", 12, 1, &json!({ "acks": 0 }));
    client.write_all(&last).unwrap();
    client.shutdown(Shutdown::Write).unwrap();
    assert_eq!(read_frame(&mut broker), last);
    assert_closed(&mut broker);

    let (mut client, mut broker) = (connect(proxy.port), server.accept());
    pass(&mut client, &mut broker, &request("Metadata", 12, 1, &json!({})));
    let cut = &response("Metadata", 12, 1, &json!({}))[..10];
    broker.write_all(cut).unwrap();
    drop(broker);
    let mut arrived = Vec::new();
    client.read_to_end(&mut arrived).unwrap();
    assert_eq!(arrived, cut);
}

#[test]
fn names_the_cause_of_tls_failures() {
    let (authority, other) = (Authority::new("Test CA"), Authority::new("Other CA"));
    let cases = [
        (other.server("localhost", 4000, false), "Other CA"),
        (authority.server("localhost", 2020, false), "expired"),
        (authority.server("elsewhere.example.com", 4000, false), "elsewhere.example.com"),
        (authority.server("localhost", 4000, true), "client certificate"),
    ];
    for (config, cause) in cases {
        let (first, broker) =
            (Broker::bootstrap(Some(authority.server("localhost", 4000, false))), Broker::start(Some(config)));
        let (proxy, folder) = Proxy::with_tls(&first, "ssl.ca.location=ca.pem", &[("ca.pem", authority.pem())]);
        let ports = metadata(&mut connect(proxy.port), &mut first.accept(), &[(1, broker.port)]);
        assert_closed(&mut connect(ports[0]));
        let note = proxy.note(&format!("localhost:{}:", broker.port));
        assert!(note.contains(cause), "{note}");

        // As a bootstrap server, it ends the proxy.
        let (address, file) = (format!("localhost:{}", broker.port), folder.path().join("client.properties"));
        let error =
            stderr_of_usage_error(&["proxy", &address, "--listen", "0", "--client-config", file.to_str().unwrap()]);
        assert!(error.contains(cause) && !error.contains("is ready"), "{error}");
        assert!(broker.has_no_connection());
    }
}

#[cfg(unix)]
#[test]
fn ignores_tls_errors_after_the_client_has_left() {
    let (authority, folder) = (Authority::new("Test CA"), tempfile::tempdir().unwrap());
    let path = folder.path().join("client.properties");
    fs::write(folder.path().join("ca.pem"), authority.pem()).unwrap();
    fs::write(&path, "security.protocol=SSL\nssl.ca.location=ca.pem").unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("localhost:{}", listener.local_addr().unwrap().port());
    let mut proxy = thread::scope(|scope| {
        scope.spawn(|| {
            let tls = rustls::ServerConnection::new(authority.server("localhost", 4000, false)).unwrap();
            broker::answer_probe(&mut rustls::StreamOwned::new(tls, listener.accept().unwrap().0));
        });
        Proxy::start(&[&address, "--client-config", path.to_str().unwrap()])
    });
    let mut client = connect(proxy.port);
    client.shutdown(Shutdown::Write).unwrap();

    let (mut socket, _) = listener.accept().unwrap();
    socket.set_read_timeout(Some(PATIENCE)).unwrap();
    let mut tls = rustls::ServerConnection::new(authority.server("localhost", 4000, true)).unwrap();
    while !tls.wants_write() {
        assert!(tls.read_tls(&mut socket).unwrap() > 0);
        tls.process_new_packets().unwrap();
    }
    tls.write_tls(&mut socket).unwrap();
    // The alert about the missing certificate is sent only after the proxy has closed its side.
    let mut rest = Vec::new();
    socket.read_to_end(&mut rest).unwrap();
    tls.read_tls(&mut rest.as_slice()).unwrap();
    tls.process_new_packets().unwrap_err();
    tls.write_tls(&mut socket).unwrap();

    assert_closed(&mut client);
    proxy.stop(0);
    assert_eq!(proxy.notes.iter().find(|note| note.contains(&format!("{address}:"))), None);
}

#[test]
fn names_the_cause_of_other_failures() {
    let server = Broker::bootstrap(None);
    let closed = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let proxy = Proxy::start(&[&format!("{closed},127.0.0.1:{}", server.port)]);

    let (mut client, mut broker) = (connect(proxy.port), server.accept());
    assert!(proxy.note(&format!("cannot connect to {closed}")).contains("refused"));
    pass(&mut client, &mut broker, &request("SaslHandshake", 1, 1, &json!({ "mechanism": "AWS_MSK_IAM" })));
    assert!(proxy.note("AWS_MSK_IAM").contains("--keylog"));
    broker.write_all(&[0x15, 3, 3, 0, 2, 2, 0x50]).unwrap();
    assert!(proxy.note("speaks TLS").contains("--client-config"));

    let (mut client, mut broker) = (connect(proxy.port), server.accept());
    client.write_all(&[0x16, 3, 1, 0, 5, 1]).unwrap();
    assert!(proxy.note("a client speaks TLS").contains("security.protocol"));
    assert_closed(&mut broker);

    let in_use = format!("127.0.0.1:{}", server.port);
    assert!(stderr_of_usage_error(&["proxy", &closed.to_string(), "--listen", &in_use]).contains("the port is in use"));
}
