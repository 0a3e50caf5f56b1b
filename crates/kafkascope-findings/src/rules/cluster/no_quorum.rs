//! `no-quorum`: an election that doesn't end.

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for campaign in cx.cluster.all().map(|cluster| &cluster.quorum.campaign) {
        if campaign.count > 0 && campaign.duration() >= cx.seconds() {
            cases.add(Subject::ALL, campaign).filter("api=Vote");
        }
    }
}
