//! `advertised-address`: brokers name addresses that a client can't use.

use kafkascope_models::model::{Peers, address_of};

use crate::prelude::*;

/// Tools that only list the cluster are done sooner.
const MIN_TRYING: i64 = 2 * Time::SECOND;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let those = |is: fn(&Connection) -> bool| cx.survey.connections().filter(move |known| is(known));
    let failed: HashSet<_> =
        those(Connection::has_failed).map(|it| (it.client.ip(), it.broker.port().into())).collect();
    let started: HashSet<_> = those(Connection::has_start).map(Connection::instance).collect();
    let proxied: HashSet<_> = those(is_generated).map(Connection::peers).collect();
    let address = |name| address_of(cx.bytes(name));
    let is_local = |name| {
        cx.bytes(name) == b"localhost" || address(name).is_some_and(|it| it.is_loopback() || it.is_unspecified())
    };
    for (&peers @ Peers { instance, broker }, directions) in cx.clients.directions.rows() {
        let (ip, own_port, addresses) = (broker.ip().to_canonical(), i64::from(broker.port()), &directions.addresses);
        let is_own = |name| address(name) == Some(ip) || is_local(name) && ip.is_loopback();
        let Some(watched) = cx.survey.sight.client(instance) else { continue };
        let is_stuck = started.contains(&instance)
            && cx.survey.progress(instance.host, Some(instance.client())) < Progress::Working
            && !addresses.iter().any(|(name, port)| is_own(*name) && *port == own_port);
        let Some(&(name, port)) = addresses.first().filter(|_| is_stuck) else { continue };
        let tally = directions.responses.longest();
        let is_local = addresses.iter().all(|(name, _)| is_local(*name)) && !ip.is_loopback();
        let is_repeated = tally.count >= 3 && tally.duration() >= MIN_TRYING;
        let has_waited = tally.last().is_some_and(|last| watched.end().since(last) >= MIN_TRYING);
        // A name with the same port may well be that of the address.
        let differs = address(name).is_some() || port != own_port || ip.is_loopback();
        let severity = match (is_local, directions.has_work) {
            (true, has_work) if has_work || is_repeated => Severity::Error,
            (true, _) => Severity::Note,
            // `unreachable-broker` has the proof. A proxy resolves the names itself, and says when that fails.
            _ if proxied.contains(&peers) || failed.contains(&(instance.host, port)) => continue,
            (_, true) if is_repeated => Severity::Warning,
            // Otherwise it may be working with another broker, which wasn't captured.
            (_, true) if has_waited && addresses.len() == 1 && differs => Severity::Note,
            _ => continue,
        };
        let case = cases.add(Subject::of(instance), tally).also(Subject::ALL.broker(broker)).severity(severity);
        case.filter("api in {Metadata, FindCoordinator} type=response");
        case.with("name", name).with("port", port).with("is_local", is_local);
    }
}
