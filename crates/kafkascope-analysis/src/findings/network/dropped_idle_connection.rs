//! `dropped-idle-connection`: something on the path has forgotten a connection.

use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_traffic::stream::Stall;

use crate::findings::Rule;
use crate::findings::evidence::Cited;
use crate::findings::finding::Findings;
use crate::findings::info::{Area, Info, Severity, Threshold};
use crate::findings::survey::transports;

static INFO: Info = Info {
    name: "dropped-idle-connection",
    severity: Severity::Error,
    area: Area::Network,
    title: "A connection stops working while it is idle",
    why: "Firewalls, NAT gateways and load balancers forget idle connections without telling either side. The next \
          request goes nowhere, and the client waits for its timeout before it connects again.",
    remedy: "Set {connections.max.idle.ms} of the client below the idle timeout of the firewall, NAT gateway or load \
             balancer. [librdkafka] Or set socket.keepalive.enable=true, with net.ipv4.tcp_keepalive_time below it. \
             [without connections.max.idle.ms] Raise the idle timeout of the firewall, NAT gateway or load balancer. \
             [Sarama] Or set Net.KeepAlive below it. [KafkaJS] Or send keep-alives more often than every 60 s, with \
             your own socketFactory.",
    source: "https://www.rfc-editor.org/rfc/rfc5382#section-5",
    thresholds: &[&SECONDS],
};

static SECONDS: Threshold = Threshold {
    name: "dropped-idle-connection.seconds",
    default: 30,
    about: "time without packets before the failure",
};

pub(super) const RULE: Rule = Rule(&INFO, report);

fn report(findings: &mut Findings<'_>) {
    let min_idle = findings.threshold(&SECONDS).saturating_mul(Time::SECOND);
    for (path, connections) in &findings.survey.paths {
        let (mut cited, mut worst) = (Cited::default(), None::<(Stall, bool)>);
        let (mut idle, mut is_lost) = (i64::MAX, false);
        for (connection, it) in transports(connections) {
            let is_dropped = |stall: &Stall| {
                let is_open = it.closed.is_none_or(|closed| closed.time > stall.start.time);
                stall.idle >= min_idle && is_open && !stall.is_heard && (stall.repeats >= 2 || stall.is_reset)
            };
            let Some(stall) = [&it.client, &it.server].iter().filter_map(|side| side.sent.last_stall).find(is_dropped)
            else {
                continue;
            };
            // If the next attempt fails too, the broker is gone.
            let next = connections.get(connections.partition_point(|known| known.opened() <= stall.start.time));
            if next.is_some_and(|next| next.has_failed()) {
                continue;
            }
            cited.add_packets(
                connection,
                super::packets(&stall).chain(it.server.sent.closed.filter(|_| stall.is_reset)),
            );
            cited.extend_to(it.last);
            (idle, is_lost) = (idle.min(stall.idle), is_lost || stall.size > 0 && !stall.is_reset);
            if worst.is_none_or(|(worst, _)| (worst.size > 0, worst.duration) < (stall.size > 0, stall.duration)) {
                worst = Some((stall, next.is_some()));
            }
        }
        let Some((stall, has_reconnected)) = worst else { continue };
        let mut draft = findings.draft(&INFO, &cited);
        draft.path(*path);
        if !is_lost {
            draft.severity(Severity::Warning);
        }
        let what = if stall.size == 0 { "keep-alives" } else { "data" };
        let how = match stall {
            Stall { is_reset: true, repeats: 0, .. } => format!("a reset answered the next {what}"),
            _ => format!("{what} got no acknowledgment for {}", units::duration(stall.duration)),
        };
        let then = if has_reconnected { ", but a new connection worked" } else { "" };
        let ((host, broker), count) = (path, units::counted(cited.count, "idle connection", "idle connections"));
        draft.finish(format!(
            "a firewall, NAT or load balancer probably dropped {count} from {host} to {broker}: after {} without \
             packets, {how}{then}",
            units::duration(idle)
        ));
    }
}
