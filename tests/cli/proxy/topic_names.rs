//! `--topics kafka://` against scripted brokers.

use std::fs;
use std::io::Write;
use std::net::TcpListener;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::thread;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use kafkascope::decode_request;
#[cfg(unix)]
use kafkascope_testing::read;
use rustls::ServerConfig;
use serde_json::{Value as Json, json};
use tempfile::NamedTempFile;

use super::broker::{Authority, Broker, Stream};
use super::response;
#[cfg(unix)]
use crate::live::{LOOPBACK, Running, can_capture};
use crate::topics::{DESCRIBED, truth};
use crate::{frame, kafkascope, stderr, stderr_of_usage_error, stdout};

/// A running cluster, whose broker is at 127.0.0.1:9093.
const PRODUCTION: &str = "captures/topic-ids.pcap.gz";
const WITH_CLUSTER_ID: &str = "captures/44-java-none.pcap";
const PASSWORD: &str = "hunter2";

/// A request as a broker has received it.
#[derive(Clone)]
struct Request {
    api: &'static str,
    version: i16,
    correlation: i32,
    frame: Vec<u8>,
}

impl Request {
    fn read(stream: &mut dyn Stream) -> Option<Self> {
        let mut size = [0; 4];
        stream.read_exact(&mut size).ok()?;
        // Like Kafka, it closes the connection after what starts a TLS handshake.
        let mut bytes = vec![0; Some(u32::from_be_bytes(size)).filter(|size| *size < 1 << 20)? as usize];
        stream.read_exact(&mut bytes).ok()?;
        let api = match bytes[1] {
            3 => "Metadata",
            17 => "SaslHandshake",
            18 => "ApiVersions",
            36 => "SaslAuthenticate",
            other => panic!("API {other}"),
        };
        let correlation = i32::from_be_bytes(bytes[4..8].try_into().unwrap());
        Some(Self { api, version: bytes[3].into(), correlation, frame: frame(&[&bytes]) })
    }

    fn answer(&self, body: &Json) -> Vec<u8> {
        response(self.api, self.version, self.correlation, body)
    }

    /// The answer of a broker of the cluster in [`PRODUCTION`], which accepts every login with PLAIN.
    fn usual_answer(&self) -> Vec<u8> {
        self.answer(&match self.api {
            "ApiVersions" => versions(13),
            "Metadata" => json!({ "topics": topics() }),
            _ => json!({}),
        })
    }
}

fn versions(newest_metadata: i16) -> Json {
    let api = |key: i16, newest: i16| json!({ "apiKey": key, "minVersion": 0, "maxVersion": newest });
    json!({ "apiKeys": [api(3, newest_metadata), api(17, 1), api(18, 4), api(36, 2)] })
}

fn topics() -> Vec<Json> {
    truth().iter().map(|(id, name)| json!({ "name": name, "topicId": id, "partitions": [{}] })).collect()
}

struct Mock {
    url: String,
    requests: Receiver<Request>,
}

impl Mock {
    /// `script` gives the bytes that replace the usual answer. After them, it closes the connection if they aren't a frame.
    fn start(tls: Option<Arc<ServerConfig>>, script: impl Fn(&Request) -> Option<Vec<u8>> + Send + 'static) -> Self {
        let broker = Broker::start(tls);
        let url = format!("kafka://localhost:{}", broker.port);
        let (sender, requests) = channel();
        thread::spawn(move || {
            for mut stream in broker.incoming() {
                while let Some(request) = Request::read(&mut *stream) {
                    drop(sender.send(request.clone()));
                    let answer = script(&request).unwrap_or_else(|| request.usual_answer());
                    let is_frame = answer.get(4..).is_some_and(|rest| frame(&[rest]) == answer);
                    if stream.write_all(&answer).and_then(|()| stream.flush()).is_err() || !is_frame {
                        break;
                    }
                }
            }
        });
        Self { url, requests }
    }

    fn usual() -> Self {
        Self::start(None, |_| None)
    }

    /// One whose answer to an API has this body.
    fn answering(api: &'static str, body: Json) -> Self {
        Self::start(None, move |request| (request.api == api).then(|| request.answer(&body)))
    }

    /// One whose answer to an API is made of the usual one.
    fn changing(api: &'static str, change: fn(Vec<u8>) -> Vec<u8>) -> Self {
        Self::start(None, move |request| (request.api == api).then(|| change(request.usual_answer())))
    }

    fn apis(&self) -> Vec<&'static str> {
        self.requests.try_iter().map(|request| request.api).collect()
    }

    /// Returns the error, which has neither the password nor a control character.
    fn error(&self, settings: Option<&NamedTempFile>) -> String {
        let mut arguments = vec!["list", "--debug", "--topics", &self.url, PRODUCTION];
        arguments.extend(settings.iter().flat_map(|file| ["--client-config", path(file)]));
        let error = stderr_of_usage_error(&arguments);
        assert!(!error.contains(PASSWORD) && !error.contains('\x1b'), "{error}");
        error
    }
}

fn file(text: &str) -> NamedTempFile {
    let file = NamedTempFile::new().unwrap();
    fs::write(&file, text).unwrap();
    file
}

fn path(file: &NamedTempFile) -> &str {
    file.path().to_str().unwrap()
}

fn login(mechanism: &str) -> NamedTempFile {
    let user = format!("sasl.username=alice\nsasl.password={PASSWORD}");
    file(&format!("security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\n{user}"))
}

#[track_caller]
fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "no {part:?} in {text}");
}

#[test]
fn names_of_a_broker_are_like_those_of_a_file() {
    let mock = Mock::usual();
    let commands = ["list", "show", "records", "export", "packets", "stats", "describe", "check", "slice"];
    for command in commands {
        let output = |source: &str| {
            let arguments = [command, "-c", "5", "-f", "topic=events.*", "--topics", source, PRODUCTION];
            kafkascope(&arguments).assert().success().get_output().stdout.clone()
        };
        assert!(output(&mock.url) == output(DESCRIBED), "{command}");
        assert_eq!(mock.apis(), ["ApiVersions", "Metadata"], "{command}");
    }
}

#[test]
fn asks_for_all_topics_in_the_newest_common_version() {
    for (offered, expected) in [(10, 10), (11, 11), (99, 13)] {
        let mock = Mock::answering("ApiVersions", versions(offered));
        stdout(&["list", "-c", "1", "--topics", &mock.url, PRODUCTION]);
        let request = mock.requests.try_iter().last().unwrap();
        let json = decode_request(&request.frame).unwrap().to_json();
        assert_eq!((request.version, &json["header"]["clientId"]), (expected, &json!("kafkascope")));
        assert_eq!((&json["body"]["topics"], &json["body"]["allowAutoTopicCreation"]), (&Json::Null, &json!(false)));
    }
}

#[test]
fn logs_in_over_tls_and_only_at_the_typed_address() {
    let authority = Authority::new("ours");
    let other = Broker::start(None);
    let metadata = json!({ "brokers": [{ "host": "127.0.0.1", "port": other.port }], "topics": topics() });
    let mock = Mock::start(Some(authority.server("localhost", 4000, false)), move |request| {
        (request.api == "Metadata").then(|| request.answer(&metadata))
    });
    let ca = file(&authority.pem());
    let settings = file(&format!(
        "bootstrap.servers=127.0.0.1:{}\nsecurity.protocol=SASL_SSL\nssl.truststore.location={}\nsasl.mechanism=PLAIN\n\
         sasl.jaas.config=a.PlainLoginModule required username=\"alice\" password=\"{PASSWORD}\";",
        other.port,
        path(&ca).replace('\\', "/")
    ));
    let arguments = ["list", "--debug", "--topics", &mock.url, "--client-config", path(&settings), PRODUCTION];
    let notes = stderr(&arguments);
    assert!(!notes.contains("only known by id") && !notes.contains(PASSWORD), "{notes}");
    let requests: Vec<Request> = mock.requests.try_iter().collect();
    let apis: Vec<_> = requests.iter().map(|request| request.api).collect();
    assert_eq!(apis, ["ApiVersions", "SaslHandshake", "SaslAuthenticate", "Metadata"]);
    assert_has(&String::from_utf8_lossy(&requests[2].frame), &format!("\0alice\0{PASSWORD}"));
    assert!(other.has_no_connection());
    for input in [&ca, &settings] {
        assert_has(&stderr_of_usage_error(&[&arguments[..], &["-o", path(input)]].concat()), "input");
    }
}

#[test]
fn a_server_that_cannot_help_is_an_error_with_the_cause() {
    let without_ids = json!({ "topics": [{ "name": "orders" }] });
    for (mock, cause) in [
        (Mock::changing("ApiVersions", |_| b"HTTP/1.1 400 Bad Request\r\n\r\n".into()), "isn't Kafka's"),
        (Mock::changing("ApiVersions", |_| vec![0; 4]), "isn't Kafka's"),
        (Mock::changing("ApiVersions", |_| vec![0x15, 3, 3, 0, 2, 2, 10]), "it speaks TLS"),
        (Mock::changing("ApiVersions", |_| Vec::new()), "closed the connection without answering ApiVersions"),
        (Mock::answering("ApiVersions", versions(9)), "it has no topic ids"),
        (Mock::answering("ApiVersions", json!({})), "probably a controller"),
        (Mock::answering("Metadata", without_ids), "it has no topic ids"),
        (Mock::answering("Metadata", json!({ "errorCode": 129 })), "REBOOTSTRAP_REQUIRED"),
        (Mock::changing("Metadata", |_| Vec::new()), "needs a SASL login"),
        (Mock::changing("Metadata", |usual| usual[..100].into()), "in the middle of its Metadata response"),
        (Mock::changing("Metadata", |usual| frame(&[&usual[4..100]])), "Metadata v13 response is malformed"),
        (Mock::changing("Metadata", |usual| [&[0x7f; 4], &usual[4..]].concat()), "too large"),
    ] {
        assert_has(&mock.error(None), cause);
    }
    assert_has(&Mock::usual().error(Some(&file("security.protocol=SSL"))), "doesn't speak TLS");

    // The port of a connection stays in use, but nothing listens on it.
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let connection = super::connect(listener.local_addr().unwrap().port());
    let url = format!("kafka://{}", connection.local_addr().unwrap());
    assert_has(&stderr_of_usage_error(&["list", "--topics", &url, PRODUCTION]), "connection refused");
}

#[test]
fn a_failed_login_is_an_error_without_the_password() {
    let refusal = json!({ "errorCode": 58, "errorMessage": format!("{PASSWORD} is wrong") });
    let other_mechanisms = json!({ "errorCode": 33, "mechanisms": ["GSSAPI", "\x1b[2J"] });
    for (mock, cause) in [
        (Mock::answering("SaslAuthenticate", refusal), "check the user name and the password"),
        (Mock::answering("SaslHandshake", other_mechanisms), "doesn't offer PLAIN, but GSSAPI"),
        (Mock::answering("SaslHandshake", json!({ "errorCode": 34 })), "takes no SASL login"),
    ] {
        assert_has(&mock.error(Some(&login("PLAIN"))), cause);
        assert!(!mock.apis().contains(&"Metadata"));
    }
    let mock = Mock::usual();
    for mechanism in ["GSSAPI", "OAUTHBEARER", "AWS_MSK_IAM"] {
        assert_has(&mock.error(Some(&login(mechanism))), &format!("{mechanism} isn't supported"));
    }
    assert_eq!(mock.apis(), [""; 0]);
}

#[test]
fn a_false_scram_server_is_an_error() {
    for (server_first, cause) in [
        ("r=NONCEx,s=c2FsdA==,i=4096", "signature is wrong"),
        ("r=NONCEx,s=c2FsdA==,i=2000000000", "2000000000 SCRAM iterations"),
        ("r=NONCEx,s=c2FsdA==,i=1", "1 SCRAM iterations"),
        ("r=xNONCE,s=c2FsdA==,i=4096", "nonce"),
        ("\x1b[2J", "malformed"),
    ] {
        let mock = Mock::start(None, move |request| {
            let text = String::from_utf8_lossy(&request.frame);
            let token = match text.split_once("n,,n=alice,r=") {
                Some((_, nonce)) => server_first.replace("NONCE", nonce.trim_end_matches('\0')),
                None => format!("v={}", BASE64_STANDARD.encode([0; 64])),
            };
            let body = json!({ "authBytes": BASE64_STANDARD.encode(token) });
            (request.api == "SaslAuthenticate").then(|| request.answer(&body))
        });
        assert_has(&mock.error(Some(&login("SCRAM-SHA-512"))), cause);
        assert!(!mock.apis().contains(&"Metadata"));
    }
}

#[test]
fn notes_say_why_names_are_missing() {
    let mock = Mock::answering("Metadata", json!({ "topics": topics()[..3] }));
    assert_has(&stderr(&["list", "--topics", &mock.url, PRODUCTION]), "may lack the permission to describe");

    let listed = stdout(&["list", "-f", "Metadata response", "--fields", "body.clusterId", WITH_CLUSTER_ID]);
    let own = listed.lines().last().unwrap().trim();
    let notes = |id: &str| {
        let mock = Mock::answering("Metadata", json!({ "clusterId": id }));
        stderr(&["list", "--topics", &mock.url, WITH_CLUSTER_ID])
    };
    assert_eq!(notes(own), "");
    let other = Mock::answering("Metadata", json!({ "clusterId": "else" }));
    assert_has(&stderr(&["packets", "--topics", &other.url, WITH_CLUSTER_ID]), "another cluster id");
    let note = notes("else\x1b[2J");
    assert!(note.contains(&format!("another cluster id, \"{own}\"")) && !note.contains('\x1b'), "{note}");
}

#[test]
fn the_hint_has_the_address_of_the_broker() {
    for filter in ["fetch", "topic=missing"] {
        let notes = stderr(&["list", "-f", filter, PRODUCTION]);
        assert_has(&notes, "only known by id; for names, add --topics kafka://127.0.0.1:9093\n");
    }
}

#[test]
fn nothing_connects_unless_the_command_line_has_one_broker() {
    let mock = Mock::usual();
    let settings = file(&format!("[topics]\npaths = [\"{}\"]", mock.url));
    let with_password = mock.url.replace("//", &format!("//alice:{PASSWORD}@"));
    let login = login("PLAIN");
    for (options, cause) in [
        (["--config", path(&settings)], "the settings can't name a broker"),
        (["--client-config", path(&login)], "needs --topics kafka://"),
        (["--topics", &with_password], "takes no user or password"),
        (["--topics", &with_password.replace("kafka://", "kafkas://")], "takes no user or password"),
        (["--topics", &format!("{},other:1", mock.url)], "one HOST:PORT"),
        (["--topics", &mock.url.replace("kafka://", "")], &format!("use --topics {}", mock.url)),
    ] {
        let error = stderr_of_usage_error(&[&["list", PRODUCTION], &options[..]].concat());
        assert!(error.contains(cause) && !error.contains(PASSWORD), "{error}");
    }
    assert_eq!(mock.apis(), [""; 0]);
}

#[cfg(unix)]
#[test]
fn our_own_password_is_in_no_recording() {
    if !can_capture() {
        return;
    }
    let (mock, login, folder) = (Mock::usual(), login("PLAIN"), tempfile::tempdir().unwrap());
    let settings = ["--topics", &mock.url, "--client-config", path(&login)];
    let filter = format!("tcp port {}", mock.url.rsplit_once(':').unwrap().1);
    let [masked, unmasked] = ["masked", "unmasked"].map(|name| folder.path().join(name));
    let start = |options: &[&str], file| {
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_kafkascope"));
        Running::start_at(&mut command, &[&[LOOPBACK, &filter], options].concat(), file)
    };
    let recorders = [start(&settings, &masked), start(&[], &unmasked)];
    // This is what a later lookup of the recorder sends.
    stdout(&[&["list", "-c", "1", PRODUCTION], &settings[..]].concat());
    for recorder in recorders {
        assert!(recorder.end().0.status.success());
    }
    let has_password = |bytes: &[u8]| bytes.windows(PASSWORD.len()).any(|part| part == PASSWORD.as_bytes());
    assert!(has_password(&read(&unmasked)) && !has_password(&read(&masked)));
    let messages = stdout(&["export", "--show-secrets", masked.to_str().unwrap()]);
    assert_has(&messages, r#"{"username":"alice","password":"*******"}"#);

    let slice = [&["slice", "--redact", "none", "-"], &settings[..]].concat();
    assert!(has_password(&crate::piped(&slice[..4], read(&unmasked))));
    assert!(!has_password(&crate::piped(&slice, read(&unmasked))));
}

#[cfg(unix)]
#[test]
fn the_proxy_logs_in_with_the_profile_of_its_command() {
    let mock = Mock::usual();
    let jaas = |user: &str| format!("%{user}.kafka.sasl.jaas.config=a.B required username={user} password=of-{user};");
    let common = "quarkus.profile=prod\nkafka.security.protocol=SASL_PLAINTEXT\nkafka.sasl.mechanism=PLAIN";
    let settings = file(&[common, &jaas("prod"), &jaas("dev")].join("\n"));
    let broker = mock.url.replace("kafka://", "");
    let options = ["proxy", &broker, "--listen", "0", "--topics", &mock.url, "--client-config", path(&settings)];
    stderr(&[&options[..], &["--", "true", "-Dquarkus.profile=dev"]].concat());
    let login = mock.requests.try_iter().find(|request| request.api == "SaslAuthenticate").unwrap();
    assert_has(&String::from_utf8_lossy(&login.frame), "\0dev\0of-dev");
}

#[cfg(unix)]
#[test]
fn a_recording_of_the_terminal_ui_has_the_names_from_its_start_and_typed_ones() {
    let (broker, asked) = (Mock::usual(), Mock::usual());
    let listing = file("Topic: early TopicId: AAAAAAAAAAAAAAAAAAAHAA");
    let folder = tempfile::tempdir().unwrap();
    let saved = folder.path().join("saved.pcapng");
    let address = broker.url.replace("kafka://", "");
    let command =
        format!("kafkascope proxy {address} --listen 0 --topics '{}' -w '{}'", path(&listing), saved.display());
    let Some(terminal) = crate::tui::Terminal::start("saved-names", (120, 30), &command) else { return };
    terminal.expect(&["? help"]);
    crate::live::wait_until("the header", || fs::metadata(&saved).is_ok_and(|about| about.len() > 0));
    terminal.press(&[&format!(":topics {}", asked.url), "Enter"]);
    terminal.expect(&["has named"]);

    // The program is still running, so a crash would leave this.
    let reader = kafkascope_traffic::capture::CaptureReader::new(fs::File::open(&saved).unwrap()).unwrap();
    assert!(reader.comments().iter().any(|comment| comment.ends_with(" early")), "{:?}", reader.comments());
    let topics = |source: &str| stdout(&["stats", "--by", "topic", "--topics", source, PRODUCTION]);
    assert_eq!(topics(saved.to_str().unwrap()), topics(DESCRIBED));
    terminal.quit();
}
