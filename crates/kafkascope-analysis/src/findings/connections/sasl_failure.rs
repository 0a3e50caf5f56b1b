//! `sasl-failure`: a client can't log in.

use kafkascope_base::units;
use kafkascope_protocol::protocol::ApiKey;

use super::sasl_mismatch::is_needless;
use crate::exchange::Exchange;
use crate::findings::codes::{ILLEGAL_SASL_STATE, SASL_AUTHENTICATION_FAILED, UNSUPPORTED_SASL_MECHANISM};
use crate::findings::evidence::Cited;
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity};
use crate::findings::{Cases, Detector, Interest};
use crate::model::Models;
use crate::observation::{Client, Field, Observation, Symbol};

static INFO: Info = Info {
    name: "sasl-failure",
    severity: Severity::Error,
    area: Area::Connections,
    title: "A client can't log in",
    why: "Brokers close the connection after a failed login, so the client can't produce or consume anything.",
    remedy: "Compare user and password in {sasl.jaas.config}, and {sasl.mechanism}, with the broker: its \
             sasl.enabled.mechanisms, and kafka-configs.sh --describe --entity-type users for SCRAM. For OAUTHBEARER, \
             check that the token hasn't expired.",
    source: "https://kafka.apache.org/documentation/#security_sasl",
    thresholds: &[],
};

const MECHANISM_REMEDY: &str = "Set {sasl.mechanism:change} to one that the response lists, or add this one to \
                                sasl.enabled.mechanisms of the listener. No password was sent.";
const NONCE_REMEDY: &str = "Upgrade librdkafka to 2.6.1 or later: older versions repeat their nonce, which Kafka 4 \
                            rejects. The password may be right.";
const STATE_REMEDY: &str = "Update the client library: it sends the steps of the login in the wrong order.";

#[derive(Debug, Default)]
pub(super) struct SaslFailure {
    /// By client, mechanism, error code, and whether the client has repeated its nonce.
    cases: Cases<(Client, Option<Symbol>, i64, bool), Cited>,
}

impl<'p> Detector<'p> for SaslFailure {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn interest(&self) -> Interest {
        Interest::Apis(&[ApiKey::SASL_HANDSHAKE, ApiKey::SASL_AUTHENTICATE])
    }

    fn exchange(&mut self, exchange: &Exchange<Observation<'p>>, models: &Models) {
        let Some(response) = exchange.response().filter(|response| !is_needless(response)) else { return };
        let codes = [SASL_AUTHENTICATION_FAILED, UNSUPPORTED_SASL_MECHANISM, ILLEGAL_SASL_STATE];
        if let Some(error) = response.top().get(Field::Error).filter(|error| codes.contains(&error.int())) {
            let mechanism = models.connections.get(response.connection).and_then(|connection| connection.mechanism);
            let repeats = exchange.request().is_some_and(|request| request.has(Field::RepeatedNonce));
            self.cases.row((response.sender(), mechanism, error.int(), repeats)).1.add(response, Some(error));
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        for ((client, mechanism, code, repeats), cited) in findings.cases(&self.cases) {
            let mut draft = findings.draft(&INFO, cited);
            let client = draft.client(*client);
            let error = draft.error(*code);
            draft.remedy(match *code {
                UNSUPPORTED_SASL_MECHANISM => MECHANISM_REMEDY,
                ILLEGAL_SASL_STATE => STATE_REMEDY,
                _ if *repeats => NONCE_REMEDY,
                _ => INFO.remedy,
            });
            let mechanism = mechanism.map(|mechanism| format!(" with {}", draft.text(mechanism))).unwrap_or_default();
            let times = units::repeatedly(cited.count, cited.duration());
            let nonce = if *repeats { ", after it had sent its nonce twice" } else { "" };
            draft.finish(format!("{client} failed to log in{mechanism}{times}: {error}{nonce}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::encode::Datum;

    use super::*;
    use crate::findings::tests::{Link, Scenario, check_file, int, summaries, text};

    #[test]
    fn tells_a_repeated_nonce_from_a_wrong_password() {
        for (nonce, remedy) in [("0123456789", "Compare user"), ("01234567890123456789", "Upgrade librdkafka")] {
            let (mut scenario, link) = (Scenario::new(), Link("shop", 1, 1));
            scenario.exchange(link, ApiKey::SASL_HANDSHAKE, 1, &[("mechanism", text("SCRAM-SHA-256"))], &[]);
            let token = Datum::Bytes(Some(format!("c=biws,r={nonce}server,p=AAAA").into_bytes()));
            let error = [("errorCode", int(SASL_AUTHENTICATION_FAILED))];
            scenario.exchange(link, ApiKey::SASL_AUTHENTICATE, 1, &[("authBytes", token)], &error);
            assert!(scenario.findings()[0].remedy.starts_with(remedy), "{nonce}");
        }
    }

    #[test]
    fn names_the_mechanism() {
        let findings = check_file("sasl-failure.pcap");
        let expected = "audit failed to log in with SCRAM-SHA-256 5 times in 4 s: SASL_AUTHENTICATION_FAILED";
        assert_eq!(summaries(&findings, "sasl-failure"), [expected]);
        assert_eq!(findings[0].evidence[0].field.as_ref().unwrap().path, "errorCode");
    }
}
