//! `sasl-failure`: a listener with SASL refuses a client's mechanism, its credentials, or the order of its steps. Or the
//! client keeps hanging up after the handshake, because it has no token to send.
//!
//! It is only a warning if each refused user logs in later, and a note if the failures were also brief.

mod explanation;

use kafkascope_models::model::{RefusedLogin, Ticket};
use kafkascope_models::observation::Symbol;

use self::explanation::{Explanation, without_request_id};
use super::no_progress::is_polling;
use crate::prelude::*;

/// Failures that are over sooner cost no more than one backoff: `reconnect.backoff.max.ms` is a second in Java.
const BRIEF: Duration = Duration::SECOND;
/// Fewer hang-ups in a row at one broker may be a probe for its mechanisms, or a client that was stopped.
const MIN_HANG_UPS: usize = 3;
/// Retries come this quickly, with a margin above Java's longest backoff. Several health checks of one host don't.
const MAX_RETRY_PERIOD: Duration = Duration::from_seconds(5);
/// Health checks run once a second at most. The rest is a margin.
const MIN_CHECK_INTERVAL: Duration = Duration::from_milliseconds(900);
/// The intervals of a timer differ from the usual one by less than this part. Those of a backoff differ by up to a fifth.
const TIMER_JITTER_DIVISOR: i64 = 20;

figures! {
    #[fills("Summary", "Summary: mechanism", "Summary: again", "Summary: escape", "Summary: nonce", "First step")]
    struct FailedLogin {
        mechanism: Option<Symbol>,
        error: Option<ErrorCode>,
        reason: Option<Symbol>,
        /// What the broker has said, in quotation marks.
        message: Details<String>,
        service: Option<Symbol>,
        key_version: Option<i64>,
        has_recovered: bool,
    }

    #[fills("Summary: no-token, no-ticket")]
    struct HungUp {
        mechanism: Option<Symbol>,
        has_recovered: bool,
    }
}

/// Who logs in on a connection, and how.
#[derive(PartialEq, Eq, Hash)]
struct Identity {
    client: Instance,
    mechanism: Option<Symbol>,
    user: Option<Symbol>,
}

impl Identity {
    fn of(connection: &Connection) -> Self {
        Self { client: connection.instance(), mechanism: connection.mechanism, user: connection.user }
    }
}

/// What the refusals of one case have in common. Without a code or a reason, the broker has only closed the connection.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
#[expect(clippy::struct_excessive_bools, reason = "independent properties")]
struct Failure {
    client: Instance,
    mechanism: Option<Symbol>,
    ticket: Option<Ticket>,
    code: Option<i64>,
    reason: Option<Symbol>,
    explanation: Option<Explanation>,
    is_unexpected_handshake: bool,
    is_second_handshake: bool,
    has_repeated_nonce: bool,
    has_unescaped_user: bool,
}

impl Failure {
    fn of(connection: &Connection, login: Option<&RefusedLogin>, explanation: Option<Explanation>) -> Self {
        let is_unexpected_handshake = login.is_some_and(|login| login.is_unexpected_handshake);
        Self {
            client: connection.instance(),
            mechanism: connection.mechanism,
            ticket: connection.ticket,
            code: login.and_then(|login| login.code),
            reason: login.and_then(|login| login.reason),
            explanation,
            is_unexpected_handshake,
            is_second_handshake: is_unexpected_handshake && connection.has_sasl,
            has_repeated_nonce: login.is_some_and(|login| login.has_repeated_nonce),
            has_unescaped_user: login.is_some_and(|login| login.has_unescaped_user),
        }
    }
}

struct Refusals {
    messages: Tally,
    /// The broker's error messages.
    texts: Details<String>,
    /// A successful login of the same user has followed each refusal.
    has_recovered: bool,
}

impl Default for Refusals {
    fn default() -> Self {
        Self { messages: Tally::default(), texts: Details::default(), has_recovered: true }
    }
}

/// The hang-ups of a client at one broker, without a successful login between them.
#[derive(Default)]
struct HangUps {
    handshakes: Tally,
    times: Vec<Time>,
    watched: Option<Watched>,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    find_refusals(cx, cases);
    find_hang_ups(cx, cases);
}

fn find_refusals(cx: &Context<'_>, cases: &mut Cases) {
    let last_logins = last_successful_logins(cx);
    let listeners = cx.connectivity.listener_security();
    let mut failures = Ordered::<Failure, Refusals>::default();
    // Logins at a listener without SASL are left to `sasl-mismatch`.
    for connection in cx.connectivity.connections().filter(|connection| !listeners.is_login_needless(connection)) {
        let login = connection.trouble().and_then(|trouble| trouble.refused_login());
        let Some(messages) = login.map(|login| login.responses.clone()).or_else(|| fatal_token(cx, connection)) else {
            continue;
        };
        let text = login.and_then(|login| login.message).map(|text| cx.names.text(text));
        let text = text.filter(|text| !text.is_empty());
        let failure = Failure::of(connection, login, text.as_deref().map(Explanation::of));
        let refusals = failures.entry(failure).or_default();
        refusals.messages.append(&messages);
        refusals.texts.extend(text.map(|text| format!("\"{}\"", without_request_id(&text))));
        refusals.has_recovered &= last_logins.get(&Identity::of(connection)).copied() > messages.last();
    }
    for (failure, refusals) in failures {
        report(cx, cases, failure, &refusals);
    }
}

/// The bare token that the broker has refused by closing the connection, unless it was restarting.
fn fatal_token(cx: &Context<'_>, connection: &Connection) -> Option<Tally> {
    let token = connection.fatal_token()?;
    cx.coverage.throughout(connection)?;
    let mut tally = Tally::default();
    tally.add_reference(token, connection.peers());
    (connection.has_sasl && !cx.connectivity.restarts.explains(&tally)).then_some(tally)
}

fn has_logged_in(connection: &Connection) -> bool {
    let is_refused = connection.trouble().is_some_and(|trouble| trouble.refused_login().is_some());
    connection.progress > Progress::Greeted && !is_refused
}

fn last_successful_logins(cx: &Context<'_>) -> HashMap<Identity, Time> {
    let admitted = cx.connectivity.connections().filter(|connection| has_logged_in(connection));
    admitted.filter_map(|connection| Some((Identity::of(connection), connection.login?.time))).collect()
}

fn report(cx: &Context<'_>, cases: &mut Cases, failure: Failure, refusals: &Refusals) {
    let Failure { client, mechanism, code, reason, is_second_handshake, has_repeated_nonce, .. } = failure;
    let variant = match code {
        Some(UNSUPPORTED_SASL_MECHANISM) => "mechanism",
        Some(ILLEGAL_SASL_STATE) if is_second_handshake => "again",
        Some(ILLEGAL_SASL_STATE) if failure.is_unexpected_handshake => "handshake",
        Some(ILLEGAL_SASL_STATE) => "order",
        Some(SASL_AUTHENTICATION_FAILED) if has_repeated_nonce => "nonce",
        Some(SASL_AUTHENTICATION_FAILED) if failure.has_unescaped_user => "escape",
        Some(SASL_AUTHENTICATION_FAILED) | None => advice_on_refusal(cx, failure),
        Some(_) => return,
    };
    // The ticket isn't the cause of other errors.
    let ticket = if variant == "kerberos" { failure.ticket } else { None };
    let figures = FailedLogin {
        mechanism,
        error: code.map(ErrorCode),
        reason,
        message: refusals.texts.clone(),
        service: ticket.map(|ticket| ticket.service),
        key_version: ticket.and_then(|ticket| ticket.key_version),
        has_recovered: refusals.has_recovered,
    };
    let filter = match (code, reason) {
        (Some(code), _) => format!("error={}", cx.error(code)),
        (None, Some(_)) => "error".to_owned(),
        (None, None) => "api=SaslToken".to_owned(),
    };
    let case = cases.add(Subject::of(client), &refusals.messages, figures).variant(variant).filter(filter);
    if refusals.has_recovered {
        case.severity(severity_after_recovery(&refusals.messages));
    }
}

/// The variant of the advice for a refused token. What the broker has said comes before what is usual for the mechanism.
fn advice_on_refusal(cx: &Context<'_>, failure: Failure) -> &'static str {
    match failure.explanation {
        Some(Explanation::RateLimit) => "rate",
        Some(Explanation::ChangedPrincipal) => "principal",
        Some(Explanation::AuthorizationId) => "authorization-id",
        Some(Explanation::IamCredentials) => "iam",
        Some(Explanation::Other) => "",
        Some(Explanation::Credentials) | None => advice_on_credentials(cx, failure),
    }
}

/// The variant of the advice for credentials that the broker doesn't accept.
fn advice_on_credentials(cx: &Context<'_>, failure: Failure) -> &'static str {
    match failure.mechanism.map(|mechanism| cx.names.bytes(mechanism)) {
        _ if failure.ticket.is_some() => "kerberos",
        Some(b"GSSAPI") => "kerberos",
        Some(b"PLAIN") => "plain",
        Some(b"SCRAM-SHA-256" | b"SCRAM-SHA-512") => "scram",
        Some(b"OAUTHBEARER") => "oauth",
        Some(b"AWS_MSK_IAM") => "iam",
        _ => "",
    }
}

fn severity_after_recovery(failures: &Tally) -> Severity {
    if failures.duration() < BRIEF { Severity::Note } else { Severity::Warning }
}

fn find_hang_ups(cx: &Context<'_>, cases: &mut Cases) {
    let mut open = Ordered::<_, HangUps>::default();
    let mut ended = Vec::new();
    for connection in cx.connectivity.connections() {
        let key = (connection.peers(), connection.mechanism);
        if let Some(handshake) = connection.abandoned_handshake()
            && connection.progress <= Progress::Greeted
            && let Some(watched) = cx.coverage.throughout(connection)
        {
            let hang_ups = open.entry(key).or_default();
            hang_ups.handshakes.add_reference(handshake, connection.peers());
            hang_ups.times.push(connection.opened());
            hang_ups.watched = Some(watched);
        } else if has_logged_in(connection)
            && let Some(hang_ups) = open.get_mut(&key)
        {
            ended.push((key, std::mem::take(hang_ups)));
        }
    }

    let recovered = ended.into_iter().map(|(key, hang_ups)| (key, hang_ups, true));
    let lasting = open.into_iter().map(|(key, hang_ups)| (key, hang_ups, false));
    let mut by_client = Ordered::default();
    for ((peers, mechanism), hang_ups, has_recovered) in recovered.chain(lasting) {
        let Some(watched) = hang_ups.watched else { continue };
        if !has_retries(&hang_ups.times) || is_polling(&hang_ups.handshakes) || is_timed(&hang_ups.times) {
            continue;
        }
        let (refusals, _) = by_client.entry((peers.instance, mechanism)).or_insert((Refusals::default(), watched));
        refusals.messages.append(&hang_ups.handshakes);
        refusals.has_recovered &= has_recovered;
    }
    for ((client, mechanism), (Refusals { messages, has_recovered, .. }, watched)) in by_client {
        let is_kerberos = mechanism.is_some_and(|mechanism| cx.names.bytes(mechanism) == b"GSSAPI");
        let case = cases.add_absence(Subject::of(client), &messages, watched, HungUp { mechanism, has_recovered });
        case.variant(if is_kerberos { "no-ticket" } else { "no-token" }).filter("api=SaslHandshake");
        if has_recovered {
            case.severity(severity_after_recovery(&messages));
        }
    }
}

/// Whether some attempts follow each other as quickly as retries do.
fn has_retries(times: &[Time]) -> bool {
    times.iter().zip(times.iter().skip(MIN_HANG_UPS - 1)).any(|(first, last)| *last - *first <= MAX_RETRY_PERIOD)
}

/// Whether at least four in five attempts follow a timer, as those of a health check do.
fn is_timed(times: &[Time]) -> bool {
    let mut intervals: Vec<Duration> =
        times.iter().zip(times.iter().skip(1)).map(|(earlier, later)| *later - *earlier).collect();
    intervals.sort_unstable();
    let Some(&usual) = intervals.get(intervals.len() / 2) else { return false };
    let jitter = usual / TIMER_JITTER_DIVISOR;
    let punctual = intervals.iter().filter(|interval| (usual - jitter..=usual + jitter).contains(*interval)).count();
    usual >= MIN_CHECK_INTERVAL && punctual * 5 >= intervals.len() * 4
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::encode::Datum;
    use kafkascope_protocol::protocol::Side;

    use super::*;
    use crate::Finding;
    use crate::tests::{Link, Scenario, check_file, int, summaries, text};

    #[test]
    fn tells_a_repeated_nonce_from_a_wrong_password() {
        for (nonce, remedy) in
            [("0123456789", "Check: Compare user"), ("01234567890123456789", "Fix: Upgrade librdkafka")]
        {
            let (mut scenario, link) = (Scenario::new(), Link("shop", 1, 1));
            scenario.exchange(link, ApiKey::SASL_HANDSHAKE, 1, &[("mechanism", text("SCRAM-SHA-256"))], &[]);
            let token = Datum::Bytes(Some(format!("c=biws,r={nonce}server,p=AAAA").into_bytes()));
            let error = [("errorCode", int(SASL_AUTHENTICATION_FAILED))];
            scenario.exchange(link, ApiKey::SASL_AUTHENTICATE, 1, &[("authBytes", token)], &error);
            assert!(scenario.findings()[0].remedy().starts_with(remedy), "{nonce}");
        }
    }

    #[test]
    fn a_second_handshake_does_not_mean_that_the_listener_lacks_sasl() {
        let mut scenario = Scenario::new();
        let link = Link("shop", 1, 1);
        let plain = [("mechanism", text("PLAIN"))];
        let token = [("authBytes", Datum::Bytes(Some(b"\0shop\0made-up".to_vec())))];
        scenario.exchange(link, ApiKey::SASL_HANDSHAKE, 1, &plain, &[("mechanisms[0]", text("PLAIN"))]);
        scenario.exchange(link, ApiKey::SASL_AUTHENTICATE, 1, &token, &[]);
        scenario.exchange(link, ApiKey::SASL_HANDSHAKE, 1, &plain, &[("errorCode", int(ILLEGAL_SASL_STATE))]);
        let findings = scenario.findings();
        assert_eq!(summaries(&findings, "sasl-mismatch"), [""; 0]);
        let expected = "shop is refused when it tries to log in again on the same connection. The broker answered a \
                        second SaslHandshake for PLAIN with ILLEGAL_SASL_STATE.";
        assert_eq!(summaries(&findings, "sasl-failure"), [expected]);
    }

    fn handshake(scenario: &mut Scenario, link: Link, version: i16, mechanism: &str) {
        let listed = [("mechanisms[0]", text(mechanism))];
        scenario.exchange(link, ApiKey::SASL_HANDSHAKE, version, &[("mechanism", text(mechanism))], &listed);
    }

    fn token(bytes: &[u8]) -> [(&'static str, Datum); 1] {
        [("authBytes", Datum::Bytes(Some(bytes.to_vec())))]
    }

    #[test]
    fn advice_fits_the_mechanism() {
        for (mechanism, advice) in [
            ("PLAIN", "user_NAME"),
            ("SCRAM-SHA-512", "--entity-type users"),
            ("OAUTHBEARER", "issuer"),
            ("GSSAPI", "keytab"),
            ("AWS_MSK_IAM", "kafka-cluster:Connect"),
            ("CUSTOM", "broker's log"),
        ] {
            let (mut scenario, link) = (Scenario::new(), Link("shop", 1, 1));
            handshake(&mut scenario, link, 1, mechanism);
            scenario.exchange(
                link,
                ApiKey::SASL_AUTHENTICATE,
                0,
                &[],
                &[("errorCode", int(SASL_AUTHENTICATION_FAILED))],
            );
            let findings = scenario.findings();
            let remedy = findings.iter().find(|finding| finding.info.name == "sasl-failure").unwrap().remedy();
            assert!(remedy.contains(advice), "{remedy}");
            assert_eq!(remedy.contains("password"), matches!(mechanism, "PLAIN" | "SCRAM-SHA-512"), "{remedy}");
        }
    }

    /// The finding for logins that each get an error code with a message.
    fn refused(mechanism: &str, first_token: &[u8], messages: &[&str]) -> Finding {
        let mut scenario = Scenario::new();
        for (port, message) in (1..).zip(messages) {
            let link = Link("shop", port, 1);
            handshake(&mut scenario, link, 1, mechanism);
            let error = [("errorCode", int(SASL_AUTHENTICATION_FAILED)), ("errorMessage", text(message))];
            scenario.exchange(link, ApiKey::SASL_AUTHENTICATE, 1, &token(first_token), &error);
        }
        let mut findings = scenario.findings();
        findings.retain(|finding| finding.info.name == "sasl-failure");
        assert_eq!(findings.len(), 1);
        findings.remove(0)
    }

    #[test]
    fn a_rate_limit_is_no_problem_of_credentials() {
        let messages = ["[446c81dc-9ab3]: Too many connects", "[70705796-1567]: Too many connects"];
        let finding = refused("AWS_MSK_IAM", b"{}", &messages);
        assert!(finding.summary.ends_with("2 times in 2 ms. It said \"Too many connects\"."), "{}", finding.summary);
        assert!(finding.remedy().starts_with("Fix: Open fewer connections per second"), "{}", finding.remedy());
        assert!(!finding.remedy().contains("credentials"));
    }

    #[test]
    fn advice_follows_the_message_of_the_broker() {
        let bearer = b"n,,\x01auth=Bearer made-up\x01\x01";
        let plain = b"\0shop\0made-up";
        for (mechanism, first_token, message, advice) in [
            ("OAUTHBEARER", &bearer[..], "[7d0ab893]: Access denied", "kafka-cluster:Connect"),
            ("OAUTHBEARER", bearer, "Cannot change principals during re-authentication from A: B", "same principal"),
            ("PLAIN", plain, "Authentication failed: Client requested an authorization id", "authorization id"),
            ("PLAIN", plain, "Authentication failed: Invalid username or password", "Compare user"),
            ("PLAIN", plain, "Authentication failed", "Compare user"),
            ("PLAIN", plain, "The directory server is down", "broker's log"),
        ] {
            let finding = refused(mechanism, first_token, &[message]);
            assert!(finding.summary.contains(without_request_id(message)), "{}", finding.summary);
            std::assert_matches!(&finding.advice[..], [step] if step.contains(advice), "{:?}", finding.advice);
        }
    }

    /// Kafka's `ScramMessages` refuses such a name before it looks for the user.
    #[test]
    fn names_an_equals_sign_that_is_not_escaped() {
        for (user, is_bare) in [("dGVhbQ==", true), ("a=3Db=c", true), ("dGVhbQ=3D=3D", false), ("a=2Cb", false)] {
            let first_token = format!("n,,n={user},r=0123456789");
            let finding = refused("SCRAM-SHA-256", first_token.as_bytes(), &["invalid credentials"]);
            assert_eq!(finding.headline.contains("doesn't escape"), is_bare, "{user}");
            assert_eq!(finding.remedy().contains("Compare user"), !is_bare, "{user}");
        }
    }

    /// `kvno` printed version 8 for this ticket, and the broker's keytab had version 7.
    #[test]
    fn names_the_key_that_a_ticket_needs() {
        let remedy = check_file("kerberos-stale-keytab.pcap")[0].remedy();
        assert!(remedy.contains("keytab has \"kafka/kafka1.shop.test@SHOP.TEST\" with key version 8."), "{remedy}");
    }

    /// Kafka answers the acknowledgment of an error with an error code (RFC 7628, section 3.2.3).
    #[test]
    fn an_error_in_a_token_is_one_failed_login() {
        let play = |is_acknowledged: bool| {
            let (mut scenario, link) = (Scenario::new(), Link("shop", 1, 1));
            handshake(&mut scenario, link, 1, "OAUTHBEARER");
            let (bearer, error) =
                (token(b"n,,\x01auth=Bearer made-up\x01\x01"), token(br#"{"status":"invalid_token"}"#));
            scenario.exchange(link, ApiKey::SASL_AUTHENTICATE, 1, &bearer, &error);
            if is_acknowledged {
                let code = [("errorCode", int(SASL_AUTHENTICATION_FAILED))];
                scenario.exchange(link, ApiKey::SASL_AUTHENTICATE, 1, &token(b"\x01"), &code);
            }
            summaries(&scenario.findings(), "sasl-failure")
        };
        assert_eq!(
            play(false),
            ["shop failed to log in with OAUTHBEARER. The broker refused its token with invalid_token."]
        );
        assert_eq!(
            play(true),
            ["shop failed to log in with OAUTHBEARER. The broker answered SASL_AUTHENTICATION_FAILED (invalid_token)."]
        );
    }

    #[test]
    fn a_bare_token_is_refused_by_closing_the_connection() {
        let play = |by: Side| {
            let (mut scenario, link) = (Scenario::new(), Link("shop", 1, 1));
            handshake(&mut scenario, link, 0, "PLAIN");
            scenario.segment(link, Side::Request, 0x18, b"\0\0\0\x0d\0shop\0made-up");
            scenario.wait(100);
            scenario.close(link, by);
            summaries(&scenario.findings(), "sasl-failure")
        };
        assert_eq!(
            play(Side::Response),
            ["shop failed to log in with PLAIN. The broker closed the connection at its token."]
        );
        assert_eq!(play(Side::Request), [""; 0]);
    }

    /// The KDC logged "Server not found in Kerberos database" for these six connections.
    #[test]
    fn reports_a_client_that_keeps_hanging_up() {
        let findings = check_file("kerberos-unknown-service.pcap");
        let expected = "checkout starts to log in with GSSAPI, but hangs up without sending credentials. It closed \
                        the connection after SaslHandshake 6 times in 1.8 s, without sending a token.";
        assert_eq!(summaries(&findings, "sasl-failure"), [expected]);
        assert!(findings[0].remedy().contains("KDC"));
    }

    #[test]
    fn probes_and_health_checks_are_no_failures() {
        const RETRIES: [u64; 4] = [50, 100, 200, 400];
        let is_reported = |pauses: &[u64], play: &dyn Fn(&mut Scenario, u16)| {
            let mut scenario = Scenario::new();
            for (port, pause) in (1..).zip(pauses) {
                play(&mut scenario, port);
                scenario.wait(*pause);
            }
            !summaries(&scenario.findings(), "sasl-failure").is_empty()
        };
        let hang_up = |scenario: &mut Scenario, link: Link, mechanism: &str| {
            handshake(scenario, link, 1, mechanism);
            scenario.close(link, Side::Request);
        };
        let again = |scenario: &mut Scenario, port: u16| hang_up(scenario, Link("shop", port, 1), "PLAIN");
        assert!(is_reported(&RETRIES, &again));
        assert!(!is_reported(&RETRIES[..2], &again));
        assert!(!is_reported(&[1000; 6], &again));
        assert!(!is_reported(&[3000, 7000].repeat(4), &again));
        assert!(!is_reported(&[190_000, 700_000, 1000], &again));
        assert!(!is_reported(&[10_000, 11_000, 9500, 10_500], &again));
        assert!(!is_reported(&RETRIES, &|scenario, port| hang_up(scenario, Link("shop", port, port as u8), "PLAIN")));
        assert!(!is_reported(&RETRIES, &|scenario, port| hang_up(
            scenario,
            Link("shop", port, 1),
            &format!("M{port}")
        )));
        assert!(!is_reported(&RETRIES, &|scenario, port| handshake(scenario, Link("shop", port, 1), 1, "PLAIN")));
        assert!(!is_reported(&RETRIES, &|scenario, port| {
            again(scenario, port);
            let link = Link("shop", 100 + port, 1);
            handshake(scenario, link, 1, "PLAIN");
            scenario.exchange(link, ApiKey::SASL_AUTHENTICATE, 1, &token(b"\0shop\0made-up"), &[]);
            scenario.exchange(link, ApiKey::METADATA, 4, &[], &[]);
        }));
    }

    #[test]
    fn names_the_mechanism() {
        let findings = check_file("sasl-failure.pcap");
        let expected = "audit failed to log in with SCRAM-SHA-256. The broker answered SASL_AUTHENTICATION_FAILED 5 \
                        times in 4 s. It said Authentication failed during authentication due to invalid credentials \
                        with SASL mechanism SCRAM-SHA-256.";
        assert_eq!(summaries(&findings, "sasl-failure"), [expected]);
        assert_eq!(findings[0].evidence[0].field.as_ref().unwrap().path, "errorCode");
    }
}
