//! The rules of a connection: the order of responses, the negotiation of versions, and the steps of SASL.

use kafkascope_protocol::encode::Datum;
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_query::codes::{ILLEGAL_SASL_STATE, INVALID_REQUEST, UNSUPPORTED_SASL_MECHANISM, UNSUPPORTED_VERSION};

use super::scenario::{Link, Scenario, Set, int, text};
use crate::{Area, Severity};

const LINK: Link = Link("shop", 1, 1);
const VERSIONS: ApiKey = ApiKey::API_VERSIONS;
const METADATA: ApiKey = ApiKey::METADATA;
const HANDSHAKE: ApiKey = ApiKey::SASL_HANDSHAKE;
const AUTHENTICATE: ApiKey = ApiKey::SASL_AUTHENTICATE;

pub(super) fn example(rule: &str, fires: bool) -> Vec<u8> {
    let mut it = Scenario::new();
    match rule {
        "response-order" => pipelined(&mut it, if fires { &[2, 1] } else { &[1, 2] }),
        "version-negotiation" => {
            offer(&mut it, LINK, &[(3, 0, 8), (18, 0, 3)]);
            it.exchange(LINK, METADATA, 8 + i16::from(fires), &[], &[]);
        }
        _ => handshake(&mut it, 1, "PLAIN", if fires { "PLAIN" } else { "GSSAPI" }, UNSUPPORTED_SASL_MECHANISM),
    }
    it.capture
}

/// The summaries of all violations, each on a line.
pub(super) fn violations(play: impl FnOnce(&mut Scenario)) -> String {
    let mut scenario = Scenario::new();
    play(&mut scenario);
    let findings = scenario.findings().into_iter().filter(|it| it.info.area == Area::Protocol);
    findings.map(|it| super::plain(&it)).collect::<Vec<_>>().join("\n")
}

fn error(code: i64) -> [Set<'static>; 1] {
    [("errorCode", int(code))]
}

/// Two requests, and responses with these ids.
fn pipelined(it: &mut Scenario, ids: &[i32]) {
    for _ in 0..2 {
        it.request(LINK, METADATA, 4, &[]);
    }
    for id in ids {
        it.response(LINK, METADATA, 4, *id, &[]);
    }
}

#[test]
fn responses_match_their_requests() {
    let play = |ids: &[i32]| {
        violations(|it| {
            pipelined(it, ids);
            it.exchange(LINK, METADATA, 4, &[], &[]);
        })
    };
    assert_eq!(play(&[1, 2]), "");
    assert_eq!(
        play(&[2, 1]),
        "broker 10.0.0.1:9092 answered requests out of order. The Metadata response with correlation id 1 came \
         after the one to the later request 2."
    );
    assert_eq!(
        play(&[2]),
        "broker 10.0.0.1:9092 skipped a request and answered later ones. It answered correlation id 2, but not the \
         earlier Metadata request 1."
    );
    assert_eq!(
        play(&[77, 2]),
        "broker 10.0.0.1:9092 answered with a wrong correlation id. The response has the id 77, but the oldest open \
         request, Metadata, has 1."
    );
    assert_eq!(
        play(&[1, 2, 2]),
        "broker 10.0.0.1:9092 answered the same request twice. It sent a second response with correlation id 2."
    );
    assert_eq!(
        play(&[1, 1, 2]),
        "broker 10.0.0.1:9092 answered the same request twice. It sent a second response with correlation id 1 \
         while the oldest open request, Metadata, had 2."
    );
    assert_eq!(
        play(&[1, 2, -5]),
        "broker 10.0.0.1:9092 sent a response without a request. No request was open when the response with \
         correlation id -5 came."
    );
    // It could answer a request that the capture has later, or that a slice leaves out.
    assert_eq!(play(&[1, 2, 9]), "");
}

#[test]
fn acks_0_gets_no_response() {
    let play = |acks| violations(|it| it.exchange(LINK, ApiKey::PRODUCE, 7, &[("acks", int(acks))], &[]));
    assert!(!play(1).contains("acks=0"));
    assert_eq!(
        play(0).lines().find(|line| line.contains("acks=0")).unwrap(),
        "broker 10.0.0.1:9092 sent a response to a Produce request with acks=0. The request with correlation id 1 \
         must get no response."
    );
}

#[test]
fn missed_packets_are_no_violation() {
    // Any one or two of eight messages, of which two requests are always in flight.
    for (first, second) in (0..8).flat_map(|first| (first..8).map(move |second| (first, second))) {
        let found = violations(|it| {
            for step in 0..8 {
                it.missed_if(step == first || step == second, |it| match step % 4 {
                    0 | 1 => _ = it.request(LINK, METADATA, 4, &[]),
                    _ => it.response(LINK, METADATA, 4, step / 4 * 2 + step % 4 - 1, &[]),
                });
                it.wait(2000);
            }
        });
        assert_eq!(found, "", "{first}, {second}");
    }
}

fn list(offers: &[(i64, i64, i64)]) -> Vec<(String, Datum)> {
    let fields = |(element, (key, min, max)): (usize, &(i64, i64, i64))| {
        [("apiKey", key), ("minVersion", min), ("maxVersion", max)]
            .map(|(name, value)| (format!("apiKeys[{element}].{name}"), int(*value)))
    };
    offers.iter().enumerate().flat_map(fields).collect()
}

fn ask(it: &mut Scenario, link: Link, version: i16) -> i32 {
    let software = [("clientSoftwareName", text("a-client")), ("clientSoftwareVersion", text("1.0"))];
    it.request(link, VERSIONS, version, if version >= 3 { &software } else { &[] })
}

fn answer(it: &mut Scenario, link: Link, version: i16, code: i64, offers: &[(i64, i64, i64)]) {
    let (id, list) = (ask(it, link, version), list(offers));
    let values: Vec<Set<'_>> = list.iter().map(|(path, value)| (&**path, value.clone())).chain(error(code)).collect();
    it.response(link, VERSIONS, if code == 0 { version } else { 0 }, id, &values);
}

fn offer(it: &mut Scenario, link: Link, offers: &[(i64, i64, i64)]) {
    answer(it, link, 0, 0, offers);
}

fn cut_off(it: &mut Scenario, link: Link, api: ApiKey, version: i16) {
    it.request(link, api, version, &[]);
    it.close(link, Side::Response);
}

#[test]
fn clients_keep_to_advertised_versions() {
    let play = |link, api, version| {
        violations(|it| {
            offer(it, LINK, &[(3, 1, 8), (18, 0, 3)]);
            cut_off(it, link, api, version);
        })
    };
    assert_eq!(
        play(LINK, METADATA, 9),
        "shop sent Metadata v9, which the broker doesn't offer. The broker's ApiVersions response on that \
         connection only allows versions 1 to 8. The connection was closed without an answer."
    );
    assert_eq!(
        play(LINK, ApiKey::HEARTBEAT, 1),
        "shop sent Heartbeat v1, which the broker doesn't offer. The broker's ApiVersions response on that \
         connection doesn't list that API. The connection was closed without an answer."
    );
    assert_ne!(play(LINK, METADATA, 0), "");
    assert_eq!(play(LINK, METADATA, 8), "");
    assert_eq!(play(Link("shop", 2, 1), METADATA, 9), "");
    let tolerated = super::check(example("version-negotiation", true));
    assert_eq!(tolerated.iter().find(|it| it.info.name == "version-negotiation").unwrap().severity, Severity::Note);
}

#[test]
fn a_violation_replaces_guesses_about_closed_connections() {
    for code in [0, UNSUPPORTED_VERSION] {
        let mut it = Scenario::new();
        for link in [1, 2, 3].map(|port| Link("shop", port, 1)) {
            answer(&mut it, link, 3, code, &[(3, 1, 8), (18, 0, if code == 0 { 3 } else { 2 })]);
            cut_off(&mut it, link, METADATA, 9);
            it.wait(100);
        }
        let names: Vec<_> = it.findings().iter().map(|it| it.info.name).collect();
        assert_eq!(names[0], "version-negotiation");
        assert!(!names.contains(&"rejected-version") && !names.contains(&"sasl-mismatch"), "{names:?}");
    }
}

#[test]
fn clients_repeat_api_versions() {
    let play = |next: &dyn Fn(&mut Scenario)| {
        violations(|it| {
            answer(it, LINK, 3, UNSUPPORTED_VERSION, &[(18, 0, 2)]);
            next(it);
        })
    };
    assert_eq!(
        play(&|it| cut_off(it, LINK, METADATA, 9)),
        "shop didn't retry ApiVersions after UNSUPPORTED_VERSION. After UNSUPPORTED_VERSION for ApiVersions v3, \
         it sent Metadata v9 instead of repeating ApiVersions in a lower version. The broker closed the connection."
    );
    assert_eq!(
        play(&|it| _ = ask(it, LINK, 3)),
        "shop didn't lower the version of a refused ApiVersions request. It sent ApiVersions v3 after \
         UNSUPPORTED_VERSION for v3."
    );
    assert_eq!(play(&|it| it.exchange(LINK, METADATA, 1, &[], &[])), "");
    let repeated = |it: &mut Scenario| {
        offer(it, LINK, &[(3, 0, 9), (18, 0, 2)]);
        cut_off(it, LINK, METADATA, 9);
    };
    assert_eq!(play(&repeated), "");
}

#[test]
fn software_has_few_characters() {
    let play = |name| {
        let request = [("clientSoftwareName", text(name)), ("clientSoftwareVersion", text("1"))];
        violations(|it| _ = it.request(LINK, VERSIONS, 3, &request))
    };
    assert_eq!(
        play("my_client\n"),
        "shop sent an invalid clientSoftwareName in ApiVersions. The clientSoftwareName my_client\\n in v3 must \
         start and end with a letter or digit, and have only these, hyphens and dots."
    );
    assert!(["", "a-", ".a"].iter().all(|name| !play(name).is_empty()));
    assert_eq!(play("a.B-3"), "");
}

#[test]
fn clients_name_cluster_and_node_together() {
    let play = |cluster: Option<&str>, node| {
        let request = [
            ("clientSoftwareName", text("a")),
            ("clientSoftwareVersion", text("1")),
            ("clusterId", Datum::String(cluster.map(Into::into))),
            ("nodeId", int(node)),
        ];
        let exchange = |it: &mut Scenario| it.exchange(LINK, VERSIONS, 5, &request, &error(INVALID_REQUEST));
        (violations(exchange), severities(exchange))
    };
    let expected = "shop sent ApiVersions with a clusterId but no nodeId. ApiVersions v5 must name both the cluster \
                    and the node that the client wants to reach, or neither. The broker returned an error.";
    assert_eq!(play(Some("main"), -1), (expected.to_owned(), vec![Severity::Error]));
    assert!(play(None, 0).0.contains("a nodeId but no clusterId"));
    assert_eq!([play(Some("main"), 0).0, play(None, -1).0], ["", ""]);
}

#[test]
fn brokers_list_their_versions() {
    let play = |version, code, offers: &[_]| violations(|it| answer(it, LINK, version, code, offers));
    assert_eq!(
        play(0, 0, &[(3, 4, 2)]),
        "broker 10.0.0.1:9092 offers invalid versions of Metadata. Its ApiVersions v0 response has \
         minVersion 4 and maxVersion 2 for Metadata. A range must start at 0 or more, and not end before its start."
    );
    assert_eq!(
        play(0, 0, &[(3, 0, 2), (18, 0, 2), (3, 0, 4)]),
        "broker 10.0.0.1:9092 lists Metadata twice in ApiVersions. Its v0 response has a second entry for Metadata."
    );
    assert_eq!(
        play(3, 0, &[(18, 0, 2)]),
        "broker 10.0.0.1:9092 accepted a newer ApiVersions request than it supports. It answered v3 without an \
         error, although it only advertises versions 0 to 2 of that API."
    );
    assert_eq!(
        play(3, UNSUPPORTED_VERSION, &[(18, 0, 4)]),
        "broker 10.0.0.1:9092 refused a version of ApiVersions that it advertises. It answered v3 with \
         UNSUPPORTED_VERSION, although its ApiVersions response lists versions 0 to 4."
    );
    assert_eq!(play(3, UNSUPPORTED_VERSION, &[(18, 0, 2)]), "");
    let empty = |code| {
        let response = [("errorCode", int(code)), ("apiKeys", Datum::Array(Some(Vec::new())))];
        violations(|it| it.exchange(LINK, VERSIONS, 0, &[], &response))
    };
    assert_eq!(
        empty(0),
        "broker 10.0.0.1:9092 advertises no APIs. Its ApiVersions v0 response has no error, but apiKeys is empty."
    );
    assert_eq!(empty(UNSUPPORTED_VERSION), "");
}

#[test]
fn brokers_serve_what_they_advertise() {
    let refused = |api, version, request: &[Set<'_>]| {
        violations(|it| {
            offer(it, LINK, &[(12, 0, 4), (68, 0, 1)]);
            it.exchange(LINK, api, version, request, &error(UNSUPPORTED_VERSION));
        })
    };
    assert_eq!(
        refused(ApiKey::HEARTBEAT, 3, &[]),
        "broker 10.0.0.1:9092 refused a version of Heartbeat that it advertises. It answered v3 with \
         UNSUPPORTED_VERSION, although its ApiVersions response lists versions 0 to 4."
    );
    assert_eq!(refused(ApiKey::HEARTBEAT, 3, &[("groupInstanceId", text("a"))]), "");
    assert_eq!(refused(ApiKey::CONSUMER_GROUP_HEARTBEAT, 0, &[]), "");
    let closed = |count, is_admitted, api, version| {
        violations(|it| {
            for link in (1..=count).map(|port| Link("shop", port, 1)) {
                offer(it, link, &[(0, 0, 9), (3, 0, 9), (12, 0, 4)]);
                if is_admitted {
                    it.exchange(link, METADATA, 4, &[], &[]);
                }
                it.request(link, api, version, &if api == ApiKey::PRODUCE { vec![("acks", int(1))] } else { vec![] });
                it.close(link, Side::Response);
            }
        })
    };
    assert_eq!(
        closed(3, true, ApiKey::HEARTBEAT, 4),
        "broker 10.0.0.1:9092 closes connections at a version of Heartbeat that it advertises. Its ApiVersions \
         response lists versions 0 to 4 of Heartbeat, but it closed at least 3 connections in a row at a \
         well-formed v4 request."
    );
    assert_eq!(closed(2, true, ApiKey::HEARTBEAT, 4), "");
    assert_eq!(closed(3, false, ApiKey::HEARTBEAT, 4), "");
    assert_eq!(closed(3, true, METADATA, 4), "");
    assert!(!closed(3, true, ApiKey::PRODUCE, 2).contains("advertises"));
}

#[test]
fn brokers_answer_any_api_versions() {
    let play = |count, max| {
        violations(|it| {
            for port in 1..=count {
                ask(it, Link("shop", port, 1), 3);
                it.close(Link("shop", port, 1), Side::Response);
                offer(it, Link("shop", 100 + port, 1), &[(18, 0, max)]);
            }
        })
    };
    assert_eq!(
        play(2, 2),
        "broker 10.0.0.1:9092 closes connections at a newer ApiVersions request. It supports versions 0 to 2 of \
         that API, and closed connections at v3 instead of answering UNSUPPORTED_VERSION."
    );
    assert_eq!(play(1, 2), "");
    assert_eq!(play(2, 3), "");
}

fn handshake(it: &mut Scenario, version: i16, asked: &str, listed: &str, code: i64) {
    let response = [("mechanisms[0]", text(listed)), ("errorCode", int(code))];
    it.exchange(LINK, HANDSHAKE, version, &[("mechanism", text(asked))], &response);
}

fn bytes(token: &str) -> Set<'static> {
    ("authBytes", Datum::Bytes(Some(token.into())))
}

fn token(it: &mut Scenario, response: &[Set<'_>]) {
    it.exchange(LINK, AUTHENTICATE, 1, &[bytes("\0alice\0secret")], response);
}

fn log_in(it: &mut Scenario, lifetime: i64) {
    handshake(it, 1, "PLAIN", "PLAIN", 0);
    token(it, &[("sessionLifetimeMs", int(lifetime))]);
}

#[test]
fn logins_start_with_a_handshake() {
    assert_eq!(
        violations(|it| token(it, &error(ILLEGAL_SASL_STATE))),
        "shop sent a SASL token without starting a login. It sent SaslAuthenticate v1 without a SaslHandshake. The \
         broker returned an error."
    );
    let again = violations(|it| {
        log_in(it, 0);
        token(it, &error(ILLEGAL_SASL_STATE));
    });
    assert_eq!(
        again,
        "shop sent a SASL token without starting a login. It sent SaslAuthenticate v1 after its login was complete. \
         The broker returned an error."
    );
    let missed = violations(|it| {
        offer(it, LINK, &[(17, 0, 1), (36, 0, 2)]);
        it.missed_if(true, |it| handshake(it, 1, "PLAIN", "PLAIN", 0));
        token(it, &error(ILLEGAL_SASL_STATE));
    });
    assert_eq!(missed, "");
}

#[test]
fn the_handshake_decides_how_tokens_are_sent() {
    let play = |version, is_bare| {
        violations(|it| {
            handshake(it, version, "PLAIN", "PLAIN", 0);
            if is_bare {
                it.segment(LINK, Side::Request, 0x18, b"\0\0\0\x0d\0alice\0secret");
            } else {
                it.request(LINK, AUTHENTICATE, 1, &[bytes("\0alice\0secret")]);
            }
            it.close(LINK, Side::Response);
        })
    };
    assert_eq!([play(0, true), play(1, false)], ["", ""]);
    assert_eq!(
        play(0, false),
        "shop sent SaslAuthenticate after SaslHandshake v0. After that version, SASL tokens must have no Kafka \
         header. The connection was closed without an answer."
    );
    assert_eq!(
        play(1, true).lines().find(|line| line.contains("SASL")).unwrap(),
        "shop sent a SASL token without a SaslAuthenticate request. It sent bytes without a request header after \
         SaslHandshake v1 for PLAIN."
    );
}

#[test]
fn nothing_interrupts_a_login() {
    let play = |mechanism, code, tokens| {
        violations(|it| {
            handshake(it, 1, mechanism, if code == 0 { mechanism } else { "other" }, code);
            (0..tokens).for_each(|_| it.exchange(LINK, AUTHENTICATE, 1, &[], &[]));
            cut_off(it, LINK, METADATA, 4);
        })
    };
    assert_eq!(
        play("SCRAM-SHA-256", 0, 1),
        "shop sent Metadata in the middle of its SASL login. The login with SCRAM-SHA-256 still needed a token when \
         Metadata v4 came. The broker closed the connection."
    );
    assert_ne!(play("PLAIN", 0, 0), "");
    assert_eq!([play("PLAIN", 0, 1), play("SCRAM-SHA-256", 0, 2), play("GSSAPI", 0, 3)], ["", "", ""]);
    assert_eq!(play("PLAIN", ILLEGAL_SASL_STATE, 0), "");
}

#[test]
fn clients_renew_their_sessions() {
    let play = |lifetime, next: &dyn Fn(&mut Scenario)| {
        violations(|it| {
            log_in(it, lifetime);
            it.wait(6000);
            next(it);
        })
    };
    let request = |it: &mut Scenario| cut_off(it, LINK, METADATA, 4);
    assert_eq!(
        play(5000, &request),
        "shop didn't re-authenticate before its SASL session expired. It sent a request 6 s after a login with a \
         session lifetime of 5 s. The broker closed the connection."
    );
    assert_eq!([play(7000, &request), play(0, &request), play(5000, &|it| log_in(it, 5000))], ["", "", ""]);
    assert_eq!(
        play(5000, &|it| handshake(it, 1, "GSSAPI", "GSSAPI", 0)),
        "shop changed its SASL mechanism when it re-authenticated. It asked for GSSAPI in SaslHandshake v1 after a \
         login with PLAIN."
    );
    assert_eq!(
        play(5000, &|it| handshake(it, 1, "PLAIN", "PLAIN", UNSUPPORTED_SASL_MECHANISM)),
        "broker 10.0.0.1:9092 refused a SASL mechanism that it lists as enabled. It answered SaslHandshake v1 for \
         PLAIN with UNSUPPORTED_SASL_MECHANISM. The client was re-authenticating with the mechanism of its earlier \
         login."
    );
    assert_eq!(
        play(-1, &request),
        "broker 10.0.0.1:9092 sent a negative lifetime for a SASL session. Its SaslAuthenticate v1 response has the \
         sessionLifetimeMs -1."
    );
}

#[test]
fn brokers_accept_the_mechanisms_that_they_list() {
    assert_eq!(
        violations(|it| handshake(it, 1, "PLAIN", "GSSAPI", 0)),
        "broker 10.0.0.1:9092 accepted a SASL mechanism that it doesn't list. It accepted PLAIN in SaslHandshake \
         v1, but the mechanisms in that response lack it."
    );
    let fallback = violations(|it| {
        handshake(it, 1, "GSSAPI", "PLAIN", UNSUPPORTED_SASL_MECHANISM);
        log_in(it, 0);
    });
    assert_eq!(fallback, "");
}

#[test]
fn scram_repeats_nonces() {
    let play = |server: &str, iterations: u32, client: &str| {
        violations(|it| {
            handshake(it, 1, "SCRAM-SHA-256", "SCRAM-SHA-256", 0);
            let first = bytes(&format!("r={server},s=c2FsdA==,i={iterations}"));
            it.exchange(LINK, AUTHENTICATE, 1, &[bytes("n,,n=alice,r=abc")], &[first]);
            it.exchange(LINK, AUTHENTICATE, 1, &[bytes(&format!("c=biws,r={client},p=AAAA"))], &[bytes("v=AAAA")]);
        })
    };
    assert_eq!([play("abcxyz", 4096, "abcxyz"), play("abcxyz", 4096, "abcabcxyz")], ["", ""]);
    // As in a slice without names.
    assert_eq!(play("aaaaab", 4096, "aaaaac"), "");
    assert_eq!(
        play("xyz", 4096, "xyz"),
        "broker 10.0.0.1:9092 sent a wrong nonce in a SCRAM login. The nonce in its first SASL token doesn't start \
         with the client's."
    );
    assert_eq!(
        play("abcxyz", 4096, "abc"),
        "shop sent a wrong nonce in its SCRAM login. Its final SASL token has another nonce than the broker's."
    );
    assert_eq!(
        play("abcxyz", 1000, "abcxyz"),
        "broker 10.0.0.1:9092 asked for too few SCRAM iterations. Its SASL token asks for 1000 iterations, but \
         Kafka requires at least 4096."
    );
}

/// The severities of all violations.
pub(super) fn severities(play: impl FnOnce(&mut Scenario)) -> Vec<Severity> {
    let mut scenario = Scenario::new();
    play(&mut scenario);
    let findings = scenario.findings().into_iter().filter(|finding| finding.info.area == Area::Protocol);
    findings.map(|finding| finding.severity).collect()
}

#[test]
fn lists_that_no_client_minds_are_notes() {
    assert_eq!(severities(|scenario| offer(scenario, LINK, &[(3, 0, 8), (3, 0, 8)])), [Severity::Note]);
    assert_eq!(severities(|scenario| offer(scenario, LINK, &[(3, -1, -1)])), [Severity::Note]);
    assert_eq!(severities(|scenario| offer(scenario, LINK, &[(3, 8, 0)])), [Severity::Error]);
    assert_eq!(severities(|scenario| handshake(scenario, 1, "PLAIN", "GSSAPI", 0)), [Severity::Note]);
}

#[test]
fn a_client_may_repeat_a_version_that_the_refusal_lists() {
    let refusal =
        [("errorCode", int(UNSUPPORTED_VERSION)), ("apiKeys[0].apiKey", int(18)), ("apiKeys[0].maxVersion", int(2))];
    let found = violations(|scenario| {
        for _ in 0..2 {
            let id = scenario.request(LINK, VERSIONS, 2, &[]);
            scenario.response(LINK, VERSIONS, 0, id, &refusal);
        }
    });
    assert!(found.starts_with("broker") && !found.contains("client"), "{found}");
}
