//! `sasl-mismatch`: only one of client and listener uses SASL.

use std::net::SocketAddr;

use foldhash::HashSet;
use foldhash::fast::RandomState;
use indexmap::IndexMap;
use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_traffic::stream::Direction;

use crate::findings::codes::ILLEGAL_SASL_STATE;
use crate::findings::evidence::Cited;
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity};
use crate::findings::{Cases, Detector};
use crate::model::Progress;
use crate::observation::{Client, Field, Observation};

static INFO: Info = Info {
    name: "sasl-mismatch",
    severity: Severity::Error,
    area: Area::Connections,
    title: "Only one of client and listener uses SASL",
    why: "The broker closes the connection after ApiVersions. Clients without SASL only report that it disconnected.",
    remedy: "[not KafkaJS, Sarama, franz-go] Set {security.protocol} of the client to SASL_PLAINTEXT, or SASL_SSL with \
             TLS, and give it {sasl.mechanism} and a login. [KafkaJS, Sarama, franz-go] Turn on SASL in the client \
             with {security.protocol:sasl} (security.protocol in Java), and give it a login in {sasl.jaas.config}. Or \
             use the port of a listener without SASL.",
    source: "https://kafka.apache.org/documentation/#listener_configuration",
    thresholds: &[],
};

const NEEDLESS_REMEDY: &str = "[not KafkaJS, Sarama, franz-go] Use the port of a listener with SASL, or set \
                               {security.protocol} of the client to PLAINTEXT, or SSL with TLS. [KafkaJS, Sarama, \
                               franz-go] Use the port of a listener with SASL, or turn it off in the client; Java calls \
                               this security.protocol.";
/// Brokers close at once, or after connection.failed.authentication.delay.ms.
const MAX_DELAY: i64 = 2 * Time::SECOND;

#[derive(Debug, Default)]
pub(super) struct SaslMismatch {
    /// Handshakes that the listener didn't expect.
    needless: Cases<(Client, SocketAddr), Cited>,
}

/// Listeners without SASL answer the handshake with this error.
pub(super) fn is_needless(response: &Observation<'_>) -> bool {
    response.key == Some(ApiKey::SASL_HANDSHAKE) && response.error() == Some(ILLEGAL_SASL_STATE)
}

impl<'p> Detector<'p> for SaslMismatch {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn response(&mut self, response: &Observation<'p>, _: Option<&Observation<'p>>) {
        if is_needless(response) {
            self.needless.row((response.sender(), response.broker)).1.add(response, response.top().get(Field::Error));
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        for ((client, broker), cited) in findings.cases(&self.needless) {
            let mut draft = findings.draft(&INFO, cited);
            draft.remedy(NEEDLESS_REMEDY);
            let (client, error) = (draft.client(*client), draft.error(ILLEGAL_SASL_STATE));
            let times = units::repeatedly(cited.count, cited.duration());
            draft.finish(format!("{client} tried to log in{times}, but the listener {broker} has no SASL: {error}"));
        }
        if !findings.is_filtered {
            report_missing(findings);
        }
    }
}

/// Finds clients whose connections the broker closes at their first request after ApiVersions.
fn report_missing(findings: &mut Findings<'_>) {
    let survey = findings.survey;
    // These listeners answer without a login.
    let open =
        survey.connections().filter(|it| it.has_start() && it.mechanism.is_none() && it.progress > Progress::Greeted);
    let open: HashSet<SocketAddr> = open.map(|known| known.broker).collect();
    let mut cases = IndexMap::<(Client, SocketAddr), Cited, RandomState>::default();
    for connection in survey.connections().filter(|known| known.has_start() && known.mechanism.is_none()) {
        let closed = connection.transport.as_ref().and_then(|it| it.closed_by(Direction::Backward));
        if let Some((request, closed)) = connection.unanswered.zip(closed)
            && Progress::of(request.key) > Progress::Greeted
            && (0..=MAX_DELAY).contains(&closed.since(request.time))
            && connection.progress <= Progress::Greeted
            && !open.contains(&connection.broker)
        {
            cases.entry((connection.sender(), connection.broker)).or_default().add_reference(request, connection);
        }
    }
    // A single one may have met a shutdown.
    for ((client, broker), cited) in cases.into_iter().filter(|(_, cited)| cited.count > 1) {
        let mut draft = findings.draft(&INFO, &cited);
        let client = draft.client(client);
        draft.filter(&format!("broker={broker}"));
        let times = units::repeatedly(cited.count, cited.duration());
        draft.finish(format!(
            "{client} doesn't log in, but {broker} probably requires SASL: it closed the connection{times} at the first \
             request that needs a login"
        ));
    }
}
