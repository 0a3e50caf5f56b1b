//! `sasl-failure`: a listener with SASL refuses a client's mechanism, its credentials, or the order of its steps.
//!
//! It is only a warning if each refused user logs in later, and a note if the failures were also brief.

use kafkascope_models::observation::Symbol;

use crate::prelude::*;

/// Failures that are over sooner cost no more than one backoff: `reconnect.backoff.max.ms` is a second in Java.
const BRIEF: Duration = Duration::SECOND;

figures! {
    #[fills("Summary")]
    struct FailedLogin {
        mechanism: Option<Symbol>,
        error: ErrorCode,
        is_second_handshake: bool,
        has_repeated_nonce: bool,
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

/// What the refusals of one case have in common.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Failure {
    client: Instance,
    mechanism: Option<Symbol>,
    code: i64,
    is_unexpected_handshake: bool,
    is_second_handshake: bool,
    has_repeated_nonce: bool,
}

struct Refusals {
    responses: Tally,
    /// A successful login of the same user has followed each refusal.
    has_recovered: bool,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let last_logins = last_successful_logins(cx);
    let listeners = cx.connectivity.listener_security();
    let mut failures = Ordered::default();
    // Logins at a listener without SASL are left to `sasl-mismatch`.
    for (connection, login) in
        cx.connectivity.refused_logins().filter(|(connection, _)| !listeners.is_login_needless(connection))
    {
        let failure = Failure {
            client: connection.instance(),
            mechanism: connection.mechanism,
            code: login.code,
            is_unexpected_handshake: login.is_unexpected_handshake,
            is_second_handshake: login.is_unexpected_handshake && connection.has_sasl,
            has_repeated_nonce: login.has_repeated_nonce,
        };
        let refusals = failures.entry(failure).or_insert(Refusals { responses: Tally::default(), has_recovered: true });
        refusals.responses.append(&login.responses);
        refusals.has_recovered &= last_logins.get(&Identity::of(connection)).copied() > login.responses.last();
    }
    for (failure, refusals) in failures {
        report(cx, cases, failure, &refusals);
    }
}

fn last_successful_logins(cx: &Context<'_>) -> HashMap<Identity, Time> {
    let admitted = cx.connectivity.connections().filter(|connection| connection.progress > Progress::Greeted);
    admitted.filter_map(|connection| Some((Identity::of(connection), connection.login?.time))).collect()
}

fn report(cx: &Context<'_>, cases: &mut Cases, failure: Failure, refusals: &Refusals) {
    let Failure { client, mechanism, code, is_unexpected_handshake, is_second_handshake, has_repeated_nonce } = failure;
    let variant = match code {
        UNSUPPORTED_SASL_MECHANISM => "mechanism",
        ILLEGAL_SASL_STATE if is_second_handshake => "again",
        ILLEGAL_SASL_STATE if is_unexpected_handshake => "handshake",
        ILLEGAL_SASL_STATE => "order",
        SASL_AUTHENTICATION_FAILED if has_repeated_nonce => "nonce",
        SASL_AUTHENTICATION_FAILED => "",
        _ => return,
    };
    let figures = FailedLogin {
        mechanism,
        error: ErrorCode(code),
        is_second_handshake,
        has_repeated_nonce,
        has_recovered: refusals.has_recovered,
    };
    let case = cases.add(Subject::of(client), &refusals.responses, figures);
    case.variant(variant).filter(format!("error={}", cx.error(code)));
    if refusals.has_recovered {
        case.severity(if refusals.responses.duration() < BRIEF { Severity::Note } else { Severity::Warning });
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::encode::Datum;

    use super::*;
    use crate::tests::{Link, Scenario, check_file, int, summaries, text};

    #[test]
    fn tells_a_repeated_nonce_from_a_wrong_password() {
        for (nonce, remedy) in [("0123456789", "Compare user"), ("01234567890123456789", "Upgrade librdkafka")] {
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
        assert!(summaries(&findings, "sasl-mismatch").is_empty());
        assert!(summaries(&findings, "sasl-failure")[0].ends_with("for a second SaslHandshake on the same connection"));
    }

    #[test]
    fn names_the_mechanism() {
        let findings = check_file("sasl-failure.pcap");
        let expected = "audit failed to log in with SCRAM-SHA-256 5 times in 4 s: SASL_AUTHENTICATION_FAILED";
        assert_eq!(summaries(&findings, "sasl-failure"), [expected]);
        assert_eq!(findings[0].evidence[0].field.as_ref().unwrap().path, "errorCode");
    }
}
