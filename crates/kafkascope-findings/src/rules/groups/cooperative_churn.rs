//! `cooperative-churn`: a group with a cooperative assignor rebalances again and again.

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    super::rebalance_loop::find_among(cx, cases, true);
}
