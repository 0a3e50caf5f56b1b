//! `stall`: data is under way for a long time, for no known reason.

use std::net::SocketAddr;

use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_traffic::stream::Stall;

use crate::findings::evidence::Cited;
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity, Threshold};
use crate::findings::survey::{Path, transports};
use crate::findings::{Cases, Detector, Interest};
use crate::model::Connection;
use crate::observation::Observation;

static INFO: Info = Info {
    name: "stall",
    severity: Severity::Warning,
    area: Area::Network,
    title: "Data takes seconds to get through",
    why: "Everything on the connection waits, and requests time out. The time goes to the network, or to a machine that \
          doesn't answer at all, and not to the broker's work.",
    remedy: "Check whether the other machine was running, and what changed on the path at that time: routes, firewall \
             rules, VPNs. A capture at the other end shows which direction fails.",
    source: "https://www.rfc-editor.org/rfc/rfc9293#section-3.8.3",
    thresholds: &[&SECONDS],
};

static SECONDS: Threshold =
    Threshold { name: "stall.seconds", default: 2, about: "time without an acknowledgment, or for one message" };

const SLOW_REMEDY: &str = "Check the bandwidth of the path, and the socket buffers if its round trip is long. Smaller \
                           messages ({fetch.max.bytes:lower}) time out less. The receiver may also be slow to read.";

#[derive(Debug, Default)]
pub(super) struct Stalls {
    /// The exchange with the longest transfer.
    transfers: Cases<Path, Transfer>,
}

#[derive(Debug, Default)]
struct Transfer {
    cited: Cited,
    duration: i64,
    connection: u64,
    key: Option<ApiKey>,
}

impl<'p> Detector<'p> for Stalls {
    fn info(&self) -> &'static Info {
        &INFO
    }

    fn interest(&self) -> Interest {
        Interest::Apis(&[ApiKey::PRODUCE, ApiKey::FETCH, ApiKey::SHARE_FETCH, ApiKey::METADATA])
    }

    fn response(&mut self, response: &Observation<'p>, _: Option<&Observation<'p>>) {
        let duration = response.answers.map_or(0, |answered| answered.timing.transfer);
        if duration >= Time::SECOND && !response.is_incomplete {
            let longest = self.transfers.row((response.client.ip(), response.broker)).1;
            if duration > longest.duration {
                *longest =
                    Transfer { cited: Cited::default(), duration, connection: response.connection, key: response.key };
                longest.cited.add(response, None);
            }
        }
    }

    fn report(&self, findings: &mut Findings<'_>) {
        let min = findings.threshold(&SECONDS).saturating_mul(Time::SECOND);
        for (path, connections) in &findings.survey.paths {
            if let Some((cited, summary)) = unacknowledged(connections, min) {
                let mut draft = findings.draft(&INFO, &cited);
                draft.path(*path);
                draft.finish(summary);
            } else if let Some(transfer) = self.transfers.get(path).filter(|transfer| transfer.duration >= min) {
                // Then the receiver has held it up.
                let transport =
                    findings.models.connections.get(transfer.connection).and_then(|it| it.transport.as_ref());
                let closed = transport.map_or(0, |it| it.total(|sent| sent.zero_window_time.unsigned_abs()));
                // A proxy doesn't see who has.
                if closed >= transfer.duration.unsigned_abs() / 2 || transport.is_some_and(|it| it.is_generated) {
                    continue;
                }
                let mut draft = findings.draft(&INFO, &transfer.cited);
                draft.path(*path);
                draft.remedy(SLOW_REMEDY);
                let (api, duration) = (transfer.key.map(|key| draft.api_name(key)), units::duration(transfer.duration));
                let ((host, broker), api) = (path, api.unwrap_or_default());
                draft.finish(format!(
                    "the bytes of one {api} exchange between {host} and {broker} were under way for {duration}"
                ));
            }
        }
    }
}

fn unacknowledged(connections: &[&Connection], min: i64) -> Option<(Cited, String)> {
    let (mut cited, mut longest) = (Cited::default(), None::<(Stall, SocketAddr, SocketAddr, bool)>);
    for (connection, it) in transports(connections) {
        for (_, sender, receiver) in it.directions() {
            // The last FIN of a connection may go unanswered without harm.
            let is_relevant = |(stall, _): &(Stall, bool)| {
                stall.is_proven()
                    && stall.duration >= min
                    && it.closed.is_none_or(|closed| closed.time > stall.start.time)
            };
            let stalls = [(sender.sent.longest_stall, true), (sender.sent.last_stall, false)];
            for (stall, has_ended) in
                stalls.into_iter().filter_map(|(stall, ended)| Some((stall?, ended))).filter(is_relevant)
            {
                cited.add_packets(connection, super::packets(&stall));
                cited.extend_to(stall.start.time.after(stall.duration));
                if longest.is_none_or(|(longest, ..)| longest.duration < stall.duration) {
                    longest = Some((stall, sender.address, receiver.address, has_ended));
                }
            }
        }
    }
    let (stall, from, to, has_ended) = longest?;
    let what = match stall {
        Stall { is_unseen: true, .. } => format!("{} were missing", units::byte_count(stall.size)),
        Stall { size: 0, .. } => format!("{} keep-alives got no answer", stall.repeats.saturating_add(1)),
        _ => format!("data was sent {} times", stall.repeats.saturating_add(1)),
    };
    let end = if has_ended { "before it arrived" } else { "and never arrived" };
    let end = if stall.size == 0 || stall.is_unseen { String::new() } else { format!(" {end}") };
    Some((
        cited,
        format!("nothing got through from {from} to {to} for {}: {what}{end}", units::duration(stall.duration)),
    ))
}
