//! `no-progress`: a client never gets to its work, for no known reason.

use kafkascope_traffic::stream::Direction;

use crate::prelude::*;

const MIN_DURATION: i64 = 5 * Time::SECOND;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let min = cx.threshold("count").max(1);
    for (instance, activity) in cx.clients.instances.rows() {
        let (lookups, progress) =
            (activity.lookups.longest(), cx.survey.progress(instance.host, Some(instance.client())));
        if lookups.count >= min
            && lookups.duration() >= MIN_DURATION
            && progress == Progress::Informed
            && cx.survey.sight.client(*instance).is_some()
        {
            cases.add(Subject::of(*instance), lookups);
        }
    }
    for (path, connections) in &cx.survey.paths {
        let mut closed = Tally::default();
        for (connection, it) in transports(connections).filter(|(known, _)| cx.coverage.lifetime(known).is_some()) {
            // Health checks close their connections themselves.
            if progress(connection) <= Progress::Greeted && it.closed_by(Direction::Backward).is_some() {
                closed.add_packets(connection.peers(), it.server.sent.closed);
            }
        }
        let is_all = closed.count == connections.len() as u64 && cx.survey.progress(path.0, None) <= Progress::Greeted;
        let has_asked = transports(connections).any(|(_, it)| it.client.sent.segments > 0);
        if closed.count >= min.max(connections.len() as u64 / 2) || is_all && has_asked {
            cases.add(Subject::path(*path), &closed).variant("closed");
        }
    }
}
