//! `sasl-mismatch`: only one of client and listener uses SASL.
//!
//! A listener without SASL answers SaslHandshake with `ILLEGAL_SASL_STATE`. A listener with SASL just closes the connection
//! at the first request that needs a login. Such closes count if they are repeated, if no client works there without a
//! login, and if the version of the request can't be the reason.

use kafkascope_models::model::{Peers, Server};
use kafkascope_models::observation::Reference;
use kafkascope_models::scene::ListenerSecurity;

use super::rejected_version::Closes;
use crate::prelude::*;

figures! {
    #[fills("Summary", "Inference: required")]
    struct MissingLogin { has_logins: bool }

    #[fills("Summary: needless")]
    struct NeedlessLogin {}
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    find_needless_logins(cx, cases);
    find_missing_logins(cx, cases);
}

fn find_needless_logins(cx: &Context<'_>, cases: &mut Cases) {
    let listeners = cx.connectivity.listener_security();
    let mut refusals = Ordered::<Peers, Tally>::default();
    for (connection, login) in
        cx.connectivity.refused_logins().filter(|(connection, _)| listeners.is_login_needless(connection))
    {
        refusals.entry(connection.peers()).or_default().append(&login.responses);
    }
    for (peers, responses) in refusals {
        let case = cases.add(Subject::of(peers.instance), &responses, NeedlessLogin {});
        case.also(Subject::ALL.broker(peers.broker)).filter("error=ILLEGAL_SASL_STATE");
    }
}

fn find_missing_logins(cx: &Context<'_>, cases: &mut Cases) {
    let listeners = cx.connectivity.listener_security();
    let mut all = Ordered::<Peers, Closes>::default();
    for connection in cx.connectivity.connections() {
        if let Some(request) = closed_for_lack_of_login(cx, connection, &listeners) {
            all.entry(connection.peers()).or_default().add(connection, request);
        }
    }
    for (peers, closes) in all.iter().filter(|(_, closes)| closes.is_repeated) {
        let figures = MissingLogin { has_logins: listeners.accepts_logins(peers.broker) };
        let case = cases.add(Subject::of(peers.instance).broker(peers.broker), &closes.requests, figures);
        case.infer("required").may_begin_at(closes.opened);
    }
}

/// The request at which the broker closed a connection, if the likely reason is that the client hadn't logged in.
pub(super) fn closed_for_lack_of_login(
    cx: &Context<'_>,
    connection: &Connection,
    listeners: &ListenerSecurity,
) -> Option<Reference> {
    let broker = connection.broker;
    let fatal = connection.fatal_request()?;
    let has_no_login = connection.login.is_none() && cx.coverage.lifetime(connection).is_some();
    let may_need_login = Progress::of(fatal.request.key) > Progress::Greeted && !listeners.serves_without_login(broker);
    if !has_no_login || !may_need_login || cx.connectivity.version_conflict(broker, fatal).is_some() {
        return None;
    }
    (is_negotiated(cx, connection) || listeners.accepts_logins(broker)).then_some(fatal.request)
}

/// Whether the broker has named its versions. Otherwise, the client may as well have sent one that it doesn't know.
fn is_negotiated(cx: &Context<'_>, connection: &Connection) -> bool {
    // KafkaJS only asks on its first connection.
    let has_offered = cx.nodes.server(connection.broker).is_some_and(Server::has_offered_versions);
    has_offered || connection.progress == Progress::Greeted
}
