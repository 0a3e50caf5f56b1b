//! `slow-broker`: a broker takes long to answer, although the network is fine.

use std::net::SocketAddr;

use kafkascope_models::model::{Cluster, Delays, Spread};

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for cluster in cx.cluster.all() {
        find_in(cx, cluster, cases);
    }
}

fn find_in(cx: &Context<'_>, cluster: &Cluster, cases: &mut Cases) {
    let servers = || cx.cluster.servers.rows().filter(|(_, server)| server.cluster == cluster.key);
    let (min, all) = (cx.milliseconds(), || servers().map(|(broker, server)| (*broker, &server.delays)));
    let fastest_produce = fastest_peers(cx, cluster, all().map(|(broker, delays)| (broker, &delays.produce)));
    let fastest_other = fastest_peers(cx, cluster, all().map(|(broker, delays)| (broker, &delays.other)));
    for (broker, delays) in all() {
        let slow = delays.worst.iter().filter_map(|slow| Some((slow, cx.connections.get(slow.connection)?)));
        let mut slow: Vec<_> =
            slow.filter(|(it, on)| it.delay >= min / 5 && !is_due_to_network(it.delay, on)).collect();
        let Some(&(worst, _)) = slow.first() else { continue };
        let (own, fastest, often) = match worst.response.key {
            Some(ApiKey::PRODUCE) => (&delays.produce, fastest_produce.get(&broker).copied(), 3),
            // Coordinators take a moment for the first requests of each group.
            _ => (&delays.other, fastest_other.get(&broker).copied(), 10),
        };
        let p95 = percentile(own, 95).filter(|own| *own >= min / 5 && fastest.is_some_and(|it| own / 10 >= it));
        let median = percentile(own, 50).filter(|median| *median >= min / 5);
        let very_slow = slow.iter().filter(|(slow, _)| slow.delay >= min).count();
        if (p95.or(median).is_none() || slow.len() < often) && very_slow < 3 && worst.delay / 5 < min {
            continue;
        }
        slow.retain(|(slow, _)| slow.delay >= min.min(worst.delay / 2));
        slow.cold_sort_by_key(|(slow, _)| slow.response.message);
        let mut tally = Tally { is_selected: delays.worst_selected >= min / 5, ..Tally::default() };
        for (slow, connection) in &slow {
            tally.add_reference(slow.response, connection.peers());
            tally.extend_to(slow.response.time.after(-slow.delay));
        }
        let case = cases.add(Subject::ALL.broker(broker), &tally).with("threshold", Duration(min));
        case.filter(format!("delay>={}ms", min / 5 / Time::MILLISECOND));
        case.variant_if(p95.is_none() && slow.iter().all(|(slow, _)| slow.is_replicated), "replication");
        case.with("worst", Duration(worst.delay)).with("api", cx.apis(&worst.response.key));
        case.with("p95", p95.map(Duration)).with("fastest", fastest.map(Duration)).with("median", median.map(Duration));
        case.with("very_slow", (very_slow > 1).then_some(very_slow as u64));
        case.with("are_more", very_slow >= Delays::MAX_WORST);
        case.with("is_proxied", slow.iter().any(|(_, connection)| is_generated(connection)));
    }
}

/// For each broker, the lowest 95th percentile among its peers. Servers without a cluster id may be of several clusters,
/// so those are only peers if one host uses both.
fn fastest_peers<'m>(
    cx: &Context<'_>,
    cluster: &Cluster,
    all: impl Iterator<Item = (SocketAddr, &'m Spread)>,
) -> HashMap<SocketAddr, i64> {
    let mut fastest: HashMap<_, _> =
        all.filter_map(|(broker, delays)| Some((broker, percentile(delays, 95)?))).collect();
    let lacks_id = cx.names.cluster_id(cluster.key).is_none();
    let paths = || cx.survey.connections().map(|it| (lacks_id.then(|| it.client.ip()), it.broker));
    let mut by_host = HashMap::<_, i64>::default();
    for (host, own) in paths().filter_map(|(host, broker)| Some((host, *fastest.get(&broker)?))) {
        by_host.entry(host).and_modify(|known| *known = own.min(*known)).or_insert(own);
    }
    for (broker, peer) in paths().filter_map(|(host, broker)| Some((broker, *by_host.get(&host)?))) {
        fastest.entry(broker).and_modify(|known| *known = peer.min(*known));
    }
    fastest
}

/// Percentiles of few requests mean little.
fn percentile(delays: &Spread, percent: u8) -> Option<i64> {
    delays.percentile(percent).filter(|_| delays.count() >= 20)
}

/// Whether TCP was held up on a connection for a good part of a delay.
fn is_due_to_network(delay: i64, connection: &Connection) -> bool {
    let stalls = connection.transport.iter().flat_map(|it| [&it.client.sent, &it.server.sent]);
    stalls.filter_map(|sent| sent.longest_stall).any(|stall| stall.duration >= delay / 3)
}
