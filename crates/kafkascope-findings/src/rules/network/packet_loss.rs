//! `packet-loss`: the network drops packets.

use kafkascope_traffic::stream::Transport;

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let has_losses = |(_, it): &(&Connection, &Transport)| it.total(|sent| sent.losses) > 0;
    // By host, because one that talks to many brokers loses few segments to each.
    let mut hosts = Ordered::<_, Vec<&Connection>>::default();
    for ((host, _), connections) in cx.survey.paths.iter().filter(|(_, all)| transports(all).any(|it| has_losses(&it)))
    {
        hosts.entry(*host).or_default().extend(connections);
    }
    for (host, all) in hosts {
        let sum = |of: fn(&Transport) -> u64| transports(&all).map(|(_, it)| of(it)).fold(0, u64::saturating_add);
        let (sent, received) = (sum(|it| it.client.sent.losses), sum(|it| it.server.sent.losses));
        let (lost, segments) = (sent + received, sum(|it| it.total(|sent| sent.segments + u64::from(sent.syns))));
        if lost < cx.threshold("count") {
            continue;
        }
        let (mut tally, share) = (Tally::default(), lost * 1000 / segments.max(1));
        for (connection, it) in transports(&all).filter(has_losses) {
            let losses = it.client.sent.first_losses.iter().chain(&it.server.sent.first_losses);
            tally.add_packets(connection.peers(), losses.copied());
            tally.extend_to(it.last);
        }
        let case = cases.add(Subject::ALL.host(host), &tally).count(lost).with("segments", segments);
        case.also(Subject { broker: tally.common(|peers| Some(peers.broker)), ..Subject::ALL });
        case.with("percent", format!("{}.{}", share / 10, share % 10)).with("sent", sent).with("received", received);
        case.with("recovery", Duration(sum(|it| it.total(|sent| sent.recovery.unsigned_abs())).cast_signed()));
        case.severity_if(share < cx.threshold("per-mille"), Severity::Note);
    }
}
