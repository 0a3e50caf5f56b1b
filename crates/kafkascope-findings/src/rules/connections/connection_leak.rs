//! `connection-leak`: a host keeps opening connections, uses them briefly, and doesn't close them.

use kafkascope_protocol::protocol::Side;

use crate::prelude::*;

/// An application that starts opens its connections sooner, and goes on using many of them.
const MOMENT: i64 = 5 * Time::SECOND;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let mut hosts = Ordered::<_, (Tally, u64, HashSet<i64>)>::default();
    for (connection, watched) in cx.survey.connections().filter_map(|it| Some((it, cx.coverage.lifetime(it)?))) {
        let (left, opened, seconds) = hosts.entry(connection.client.ip()).or_default();
        let end = connection
            .first_close()
            .map_or(Some(watched.end()), |(mark, by)| (by == Side::Response).then_some(mark.time));
        *opened += 1;
        if let Some(first) = connection.first
            && connection.last.since(first.time) < MOMENT
            && end.is_some_and(|end| end.since(connection.last) >= Time::SECOND)
        {
            left.add_reference(first, connection.peers());
            seconds.insert(first.time.nanoseconds() / Time::SECOND);
        }
    }
    let is_leaking = |(left, opened, seconds): &(Tally, u64, HashSet<i64>)| {
        left.count >= cx.threshold("count") && left.count * 3 >= *opened * 2 && seconds.len() >= 10
    };
    let others = hosts.values().filter(|it| !is_leaking(it)).map(|(left, ..)| left.count).max();
    for (host, (left, opened, _)) in hosts.iter().filter(|(_, it)| is_leaking(it)) {
        cases.add(Subject::ALL.host(*host), left).with("opened", *opened).with("others", others);
    }
}
