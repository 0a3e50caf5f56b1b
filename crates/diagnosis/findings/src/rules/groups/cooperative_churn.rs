//! `cooperative-churn`: a group with a cooperative assignor rebalances again and again.
//!
//! Its longest series of rebalances has at least `count` more of them than the two for each member that starts or stops
//! once. A rolling restart isn't reported, nor is a group of Kafka Connect in which no worker came back.

use kafkascope_models::observation::Symbol;

use super::common::Churn;
use crate::prelude::*;

figures! {
    #[fills("Summary")]
    struct CooperativeChurn {
        /// The client that came back most often.
        returner: Option<Client>,
        returns: Option<u64>,
        reason: Option<Symbol>,
    }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for churn in Churn::of_all_groups(cx) {
        if churn.is_cooperative && churn.is_loop(cx.threshold("count")) {
            let figures = CooperativeChurn {
                returner: churn.series.returner.map(|returner| returner.client),
                returns: churn.series.returner.map(|returner| returner.returns),
                reason: churn.reason(cx),
            };
            churn.report(cases, figures);
        }
    }
}
