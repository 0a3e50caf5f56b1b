//! `short-sasl-session`: clients have to log in again and again.

use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_protocol::protocol::ApiKey;

use crate::findings::evidence::Cited;
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity, Threshold};
use crate::findings::{Cases, Detector, Interest};
use crate::observation::{Client, Field, Observation};

static INFO: Info = Info {
    name: "short-sasl-session",
    severity: Severity::Warning,
    area: Area::Connections,
    title: "Clients have to log in again every few seconds",
    why: "Each connection stops while the client logs in. Clients that don't support this are disconnected whenever \
          their session ends.",
    remedy: "Raise connections.max.reauth.ms on the brokers, for example to 3600000 (one hour). For OAUTHBEARER, \
             sessions also end with the token, so let the identity provider issue tokens that last longer.",
    source: "https://cwiki.apache.org/confluence/display/KAFKA/KIP-368%3A+Allow+SASL+Connections+to+Periodically+\
             Re-Authenticate",
    thresholds: &[&SECONDS],
};

static SECONDS: Threshold =
    Threshold { name: "short-sasl-session.seconds", default: 60, about: "session lifetime that isn't reported" };

#[derive(Debug, Default)]
pub(super) struct ShortSaslSession {
    cases: Cases<Client, Sessions>,
}

#[derive(Debug, Default)]
struct Sessions {
    cited: Cited,
    /// The shortest lifetime, in milliseconds.
    shortest: Option<i64>,
}

impl<'p> Detector<'p> for ShortSaslSession {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn interest(&self) -> Interest {
        Interest::Apis(&[ApiKey::SASL_AUTHENTICATE])
    }

    fn response(&mut self, response: &Observation<'p>, _: Option<&Observation<'p>>) {
        let lifetime = response.top().get(Field::SessionLifetime).filter(|lifetime| lifetime.int() > 0);
        if let Some(lifetime) = lifetime {
            let sessions = self.cases.row(response.sender()).1;
            sessions.cited.add(response, Some(lifetime));
            sessions.shortest = Some(sessions.shortest.map_or(lifetime.int(), |shortest| shortest.min(lifetime.int())));
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        let max = findings.threshold(&SECONDS).saturating_mul(1000);
        for (client, sessions) in findings.cases(&self.cases) {
            let Some(lifetime) = sessions.shortest.filter(|lifetime| *lifetime < max) else { continue };
            let mut draft = findings.draft(&INFO, &sessions.cited);
            let client = draft.client(*client);
            draft.filter("api=SaslAuthenticate type=response");
            let times = units::repeatedly(sessions.cited.count, sessions.cited.duration());
            let lifetime = units::duration(lifetime.saturating_mul(Time::MILLISECOND));
            draft.finish(if times.is_empty() {
                format!("{client} has to log in again after {lifetime}")
            } else {
                format!("{client} logged in{times}, because its sessions end after {lifetime}")
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::findings::tests::{check_file, summaries};

    #[test]
    fn reports_repeated_logins() {
        let findings = check_file("short-sasl-session.pcap");
        let expected = "audit logged in 9 times in 9.7 s, because its sessions end after 3 s";
        assert_eq!(summaries(&findings, "short-sasl-session"), [expected]);
        assert_eq!(findings[0].evidence[0].field.as_ref().unwrap().path, "sessionLifetimeMs");
    }
}
