//! `absent-broker`: Metadata responses name replicas on a broker that they don't list.

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let nodes = cx.cluster.all().flat_map(|cluster| cluster.nodes().map(move |(id, node)| (&cluster.views, id, node)));
    for (views, id, node) in nodes {
        let Some(absence) = &node.absence else { continue };
        let is_planned = absence.responses.times.is_some_and(|(first, last)| node.was_shut_down(first, last));
        if absence.responses.duration() < cx.seconds() || is_planned && !absence.is_offline {
            continue;
        }
        let case =
            cases.add(Subject::ALL, &absence.responses).also(Subject::ALL.place(absence.place).broker(absence.server));
        case.filter("api=Metadata type=response").with("id", id).with("is_offline", absence.is_offline);
        case.with("partition", Subject::ALL.place(absence.place).name(&cx.names));
        case.with("listed", numbers(views.servers.get(&absence.server).into_iter().flat_map(|view| &view.brokers)));
        if absence.error == LISTENER_NOT_FOUND {
            case.variant("listener").rank(0);
        }
        case.severity_if(!absence.is_offline, Severity::Note);
    }
}
