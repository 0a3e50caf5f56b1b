//! What `limited-consumer` and `limited-producer` share. The scene has already found each client's bottleneck.

use kafkascope_models::figure::Figures;
use kafkascope_models::model::State;
use kafkascope_models::scene::{Bottleneck, Limit, Profile, Role};

use crate::causes;
use crate::prelude::*;

/// The bottleneck of a role, if it reaches the thresholds `percent` and `seconds`, and there are exchanges to cite.
pub(crate) fn severe_bottleneck(cx: &Context<'_>, role: &Role<'_>) -> Option<Bottleneck> {
    role.time.bottleneck.filter(|bottleneck| {
        bottleneck.percent() >= cx.threshold("percent")
            && bottleneck.taken >= cx.duration_threshold("seconds")
            && exchanges(role, bottleneck.limit).count > 0
    })
}

pub(crate) fn add_bottleneck<'c>(
    cases: &'c mut Cases,
    client: &Profile<'_>,
    role: &Role<'_>,
    bottleneck: Bottleneck,
    figures: impl Figures,
) -> &'c mut Case {
    let exchanges = exchanges(role, bottleneck.limit);
    let case = cases.add(Subject::of(client.instance), exchanges, figures);
    case.can_follow = causes::of_limit(bottleneck.limit);
    // The tally also has the exchanges from before the client was held back.
    case.may_begin_as_late_as(exchanges.last());
    // A client that backs off until its end has no exchanges from that time.
    if bottleneck.limit == Limit::Other(State::Backoff) {
        case.may_begin_as_late_as(client.activity.last_time());
    }
    case.extent(bottleneck.percent())
}

fn exchanges<'m>(role: &Role<'m>, limit: Limit) -> &'m Tally {
    if limit == Limit::Commits { &role.pace.commits.requests } else { &role.pace.data.requests }
}
