use std::net::TcpListener;

use kafkascope_config::registry::{Secret, Url};
use kafkascope_testing::http_server::{Server, error, ok, response};
use serde_json::json;

use super::*;

const QUICK: Limits = Limits { delay: Duration::ZERO, timeout: Duration::from_mins(1), ..Limits::LOOKUP };

fn connect_with(url: &str, limits: Limits) -> RemoteRegistry {
    let (url, credentials) = Url::parse(&Secret::new(url)).unwrap();
    RemoteRegistry { pause: Duration::MAX, ..RemoteRegistry::new(Client::new(url, credentials, None, limits).unwrap()) }
}

fn connect(url: &str) -> RemoteRegistry {
    connect_with(url, QUICK)
}

fn schema() -> String {
    ok(&json!({ "schema": "\"int\"" }))
}

fn lookup(registry: &RemoteRegistry, id: u64) -> Result<Registered, LookupError> {
    registry.schema(SchemaId::Number(id), None)
}

fn reference(subject: &str, version: i32) -> Reference {
    Reference { name: "name".to_owned(), subject: subject.to_owned(), version }
}

fn outage(registry: &RemoteRegistry) -> String {
    match lookup(registry, 1) {
        Err(LookupError::Unavailable(cause)) => cause,
        other => panic!("{other:?}"),
    }
}

#[test]
fn asks_with_the_subject_and_then_without() {
    let server = Server::start(|target| if target.ends_with("/ids/1") { schema() } else { error(40403, "") });
    let registry = connect(&format!("{}/apis/ccompat/v6/", server.url));
    assert_eq!(registry.schema(SchemaId::Number(1), Some("a&b #/")).unwrap().text, "\"int\"");
    assert_eq!(
        server.targets(),
        ["/apis/ccompat/v6/schemas/ids/1?subject=a%26b%20%23%2F", "/apis/ccompat/v6/schemas/ids/1"]
    );
    assert_eq!(lookup(&registry, 2), Err(LookupError::Missing));
    assert_eq!(lookup(&registry, 1 << 31), Err(LookupError::Missing));
    assert_eq!(server.targets().len(), 1);
}

#[test]
fn finds_the_context_of_references() {
    let server = Server::start(|target| match target {
        "/schemas/ids/1/versions?subject=a&deleted=true" => ok(&json!([{ "subject": ":.x:a", "version": 1 }])),
        _ if target.ends_with("/ids") => ok(&json!([{ "context": ".y", "id": 1 }])),
        _ if target.starts_with("/schemas/ids/2/") => error(404, ""),
        _ => ok(&json!({ "schema": "", "references": [{ "name": "n", "subject": "b", "version": 1 }] })),
    });
    let registry = connect(&server.url);
    let target = |found: Result<Registered, _>| found.unwrap().references.remove(0).subject;
    assert_eq!(target(registry.schema(SchemaId::Number(1), Some("a"))), ":.x:b");
    assert_eq!(target(registry.schema(SchemaId::Number(2), Some("a"))), "b");
    assert_eq!(target(registry.schema(SchemaId::Guid([0; 16]), None)), ":.y:b");
    assert_eq!(target(registry.reference(&reference(":.z:c", 1))), ":.z:b");
}

#[test]
fn subjects_stay_within_their_segment() {
    let server = Server::start(|_| schema());
    let registry = connect(&server.url);
    registry.reference(&reference(":.x:a/b.proto?\r\n", 3)).unwrap();
    registry.reference(&reference("a", -1)).unwrap();
    for subject in ["", ".", "..", "../config", "a/../../b", "..;", "..\\a", &"a".repeat(70_000)] {
        std::assert_matches!(
            registry.reference(&reference(subject, 1)),
            Err(LookupError::Unusable(_)),
            "{subject:.20}"
        );
    }
    assert_eq!(
        server.targets(),
        ["/subjects/%3A.x%3Aa%2Fb.proto%3F%0D%0A/versions/3?deleted=true", "/subjects/a/versions/latest"]
    );
}

#[test]
fn a_deleted_subject_has_no_latest_schema() {
    let server =
        Server::start(|target| if target == "/subjects/deleted/versions/latest" { error(40401, "") } else { schema() });
    let registry = connect(&server.url);
    assert!(registry.latest("kept").is_ok() && registry.reference(&reference("deleted", -1)).is_ok());
    assert_eq!(registry.latest("deleted"), Err(LookupError::Missing));
}

#[test]
fn retries_a_few_times() {
    let mut answers = vec![schema(), String::new(), error(50001, ""), response("429 Slow\r\nretry-after: 0", "")];
    let server = Server::start(move |_| answers.pop().unwrap());
    lookup(&connect(&server.url), 1).unwrap();
    for (status, requests) in [("503 Down", 4), ("408 Late", 4), ("429 Slow\r\nretry-after: 3600", 1)] {
        let server = Server::start(move |_| response(status, ""));
        assert!(outage(&connect(&server.url)).contains(&format!("HTTP {status:.3}")));
        assert_eq!(server.targets().len(), requests);
    }
}

#[test]
fn reads_retry_after_as_seconds_or_date() {
    let seconds = |retry_after: &str, date: Option<&str>| {
        let mut response = ureq::http::Response::builder().header("retry-after", retry_after);
        if let Some(date) = date {
            response = response.header("date", date);
        }
        http::retry_after(&response.body(Vec::new()).unwrap()).map(|delay| delay.as_secs())
    };
    assert_eq!(seconds("120", None), Some(120));
    assert_eq!(seconds("Sat, 01 Jan 2000 00:00:06 GMT", Some("Fri, 31 Dec 1999 23:59:59 GMT")), Some(7));
    assert_eq!(seconds("Fri, 31 Dec 1999 23:59:59 GMT", None), None);
    assert!(seconds("Fri, 01 Jan 2100 00:00:00 GMT", None) > Some(86_400));
    assert_eq!(seconds("soon", None), None);
}

#[test]
fn remembers_why_the_registry_is_unavailable() {
    for (answer, expected) in [
        (error(401, ""), "needs credentials (HTTP 401); set KAFKASCOPE_REGISTRY_USER"),
        (error(403, ""), "needs credentials (HTTP 403)"),
        (error(50001, ""), "fails (HTTP 500)"),
        (response("200 OK", "<html>"), "is not a schema registry"),
        (response("404 Not Found", "<html>"), "is not a schema registry"),
        (ok(&json!({})), "is not a schema registry"),
        ("SSH-2.0\r\n\r\n".to_owned(), "is not a schema registry"),
        (String::new(), "closed the connection"),
    ] {
        let server = Server::start(move |_| answer.clone());
        let mut registry = connect(&server.url);
        let cause = outage(&registry);
        assert!(cause.contains(expected), "{cause}");
        server.requests();
        assert_eq!(registry.reference(&reference("a", 1)), Err(LookupError::Unavailable(cause.clone())));
        assert_eq!(server.requests(), [""; 0]);
        registry.pause = Duration::ZERO;
        assert_eq!(outage(&registry), cause);
        std::assert_matches!(server.requests()[..], [_, ..]);
    }
}

#[test]
fn names_network_problems() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let limits = Limits { timeout: Duration::from_millis(50), ..QUICK };
    for scheme in ["http", "https"] {
        let url = format!("{scheme}://{}", silent.local_addr().unwrap());
        assert!(outage(&connect_with(&url, limits)).contains("timed out"));
    }
    // Nothing listens on the port of a client, and no other test can take it.
    let client = std::net::TcpStream::connect(silent.local_addr().unwrap()).unwrap();
    assert!(outage(&connect(&format!("http://{}", client.local_addr().unwrap()))).ends_with("connection refused"));
    let (server, _) = Server::with_tls("127.0.0.1", |_| schema());
    assert!(outage(&connect(&server.url)).ends_with("so use --registry-ca FILE"));
}

#[test]
fn problems_of_one_schema_do_not_affect_others() {
    let server = Server::start(|target| match target {
        "/subjects?limit=1" => ok(&json!([])),
        "/schemas/ids/1" => error(40301, "me:hunter2 (bWU6aHVudGVyMg==) may not\u{1b}"),
        "/schemas/ids/2" => error(50001, "broken"),
        "/schemas/ids/3" => ok(&json!({ "schema": " ".repeat(1 << 20) })),
        "/schemas/ids/4" => schema(),
        _ => error(404, ""),
    });
    let registry = connect_with(&server.url.replace("//", "//me:hunter2@"), Limits { size: 1 << 20, ..QUICK });
    let unusable = |text: &str| Err(LookupError::Unusable(text.to_owned()));
    assert_eq!(lookup(&registry, 1), unusable("the registry denies access (HTTP 403): ***:*** (***) may not "));
    assert_eq!(lookup(&registry, 2), unusable("the registry fails (HTTP 500): broken"));
    assert_eq!(lookup(&registry, 3), unusable("the registry's answer is larger than 1 MiB"));
    assert_eq!(registry.schema(SchemaId::Guid([0; 16]), None), unusable("the registry doesn't support GUIDs"));
    assert_eq!(lookup(&registry, 5), Err(LookupError::Missing));
    lookup(&registry, 4).unwrap();
    assert!(!format!("{registry:?}").contains("hunter2"));
}

#[test]
fn follows_no_redirects() {
    let other = Server::start(|_| schema());
    let status = format!("307 Moved\r\nlocation: {}/schemas/ids/1?token=x", other.url);
    let server = Server::start(move |_| response(&status, ""));
    assert!(outage(&connect(&server.url)).ends_with(&format!("redirects to {}; redirects aren't followed", other.url)));
    assert_eq!(other.requests(), [""; 0]);
}

#[test]
fn parses_urls() {
    let parse = |text: &str| Url::parse(&Secret::new(text));
    let (url, credentials) = parse("HTTPS://a%40b:c%2F:@d@Example.com:443/Path//").unwrap();
    assert_eq!(url.to_string(), "https://example.com/Path");
    assert_eq!((credentials.user, credentials.password), (Some(Secret::new("a@b")), Some(Secret::new("c/:@d"))));
    for (other, is_included) in [
        ("https://example.com/Path/contexts/.x", true),
        ("https://example.com/Path/other", false),
        ("http://example.com/Path", false),
        ("https://example.com:8081/Path", false),
    ] {
        assert_eq!(url.includes(&parse(other).unwrap().0), is_included, "{other}");
    }
    assert!(parse("http://[::1]:8081").is_ok() && parse("http://[::1]").is_ok());
    for rest in
        ["", ":80", "me:1/x@example.com", "me:hunter2", "example.com:99999", "example.com?a", "a,http://b", "a/ b"]
    {
        assert!(parse(&format!("http://{rest}")).is_err(), "{rest}");
    }
}
