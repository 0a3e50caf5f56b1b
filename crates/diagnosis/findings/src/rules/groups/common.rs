//! What several rules about groups share, mainly how many rebalances are normal for a group.

use std::ops::RangeInclusive;

use kafkascope_models::figure::Figures;
use kafkascope_models::model::{Rebalance, RebalanceSeries};
use kafkascope_models::observation::Symbol;

use crate::prelude::*;

/// A cooperative assignor revokes partitions in one rebalance, and hands them out in the next (KIP-429).
const COOPERATIVE_REBALANCES_PER_CHANGE: u64 = 2;
/// So many rebalances of unknown cause count as expected. It is a margin for a deployment outside the capture.
const MAX_EXPECTED_OF_UNKNOWN_CAUSE: u64 = 10;

figures! {
    /// What the capture shows about why a group rebalanced.
    pub(super) struct Triggers {
        /// The clients that came back, and how often they did so together.
        returners: Details<Client>,
        returns: u64,
        are_several: bool,
        /// It is only given if nobody came back.
        reason: Option<Symbol>,
    }
}

/// Puts cases into the order of their first messages, which decides among findings that are equally bad.
pub(super) fn sort_by_first_message(cases: &mut Cases) {
    cases.all.sort_by_key(|case| case.tally.citations.first().map(|citation| citation.message));
}

/// The longest series of rebalances of a group.
pub(super) struct Churn<'a> {
    pub group: Symbol,
    pub series: &'a RebalanceSeries,
    pub is_cooperative: bool,
    /// Number of rebalances that are explained by members that start or stop once.
    pub expected: u64,
    /// The rebalances of the series.
    pub rebalances: Vec<&'a Rebalance>,
    is_connect: bool,
}

impl<'a> Churn<'a> {
    pub(super) fn of_all_groups(cx: &'a Context<'_>) -> Vec<Self> {
        let mut by_group = HashMap::<Symbol, Vec<&Rebalance>>::default();
        for rebalance in cx.groups.rebalances() {
            by_group.entry(rebalance.group).or_default().push(rebalance);
        }
        let mut all = Vec::new();
        for (group, history) in cx.groups.histories() {
            let rebalances = by_group.remove(&group).unwrap_or_default();
            all.push(Self::new(group, cx.assignor(group), history.longest_series(), rebalances));
        }
        all
    }

    fn new(group: Symbol, assignor: &[u8], series: &'a RebalanceSeries, mut rebalances: Vec<&'a Rebalance>) -> Self {
        let times = series.rebalances.times;
        rebalances.retain(|rebalance| {
            times.is_some_and(|(first, last)| rebalance.end >= first && rebalance.first_sign <= last)
        });
        // These are the incremental protocols of Kafka Connect (KIP-415).
        let is_connect = matches!(assignor, b"compatible" | b"sessioned");
        let is_cooperative = is_connect || assignor == STREAMS_ASSIGNOR || assignor.starts_with(b"cooperative");
        let rebalances_per_change = if is_cooperative { COOPERATIVE_REBALANCES_PER_CHANGE } else { 1 };
        let outside = OutsideCauses::count(&rebalances);
        let changes = series.turnover + outside.scaling;
        let expected = changes * rebalances_per_change + outside.unknown.min(MAX_EXPECTED_OF_UNKNOWN_CAUSE);
        Self { group, series, is_cooperative, expected, rebalances, is_connect }
    }

    /// Whether the group rebalanced at least `min_unexpected` times more than expected, and not as a matter of routine.
    pub(super) fn is_loop(&self, min_unexpected: u64) -> bool {
        let is_routine = match self.series.returner {
            // In a rolling restart, each client comes back once.
            Some(returner) => returner.returns == 1,
            // Connect rebalances for each change of a connector.
            None => self.is_connect,
        };
        let count = self.series.rebalances.count;
        !is_routine && count > 0 && count.saturating_sub(self.expected) >= min_unexpected
    }

    pub(super) fn triggers(&self, cx: &Context<'_>) -> Triggers {
        let returners = self.series.returners.clone();
        let reason = if returners.is_empty() { self.reason(cx) } else { None };
        Triggers { are_several: returners.common().is_none(), returners, returns: self.series.returns, reason }
    }

    /// The reason for the last rebalance, unless it only says that a member followed the coordinator.
    fn reason(&self, cx: &Context<'_>) -> Option<Symbol> {
        let reason = self.rebalances.last()?.request?.reason;
        let text = cx.bytes(reason);
        if text == b"group is already rebalancing" || text.starts_with(b"need to re-join with the given member-id") {
            return None;
        }
        reason
    }

    pub(super) fn report<'c>(&self, cases: &'c mut Cases, figures: impl Figures) -> &'c mut Case {
        let rebalances = &self.series.rebalances;
        let case = cases.add(Subject::ALL.group(self.group), rebalances, figures);
        case.filter("api in {JoinGroup, ConsumerGroupHeartbeat, ShareGroupHeartbeat, StreamsGroupHeartbeat}");
        case.members.extend(self.series.returner.map(|returner| returner.client));
        case.situation("members came back", !self.series.returners.is_empty());
        // The first few rebalances may be those of a normal start.
        case.may_begin_as_late_as(rebalances.citations.last().map(|citation| citation.time))
    }
}

/// Counts of the rebalances in a series that no captured member has caused.
#[derive(Default)]
struct OutsideCauses {
    /// Rebalances that made the group larger than ever, or smaller than it has been since then.
    scaling: u64,
    /// Rebalances whose leader wasn't captured either, so that not even the size of the group is known.
    unknown: u64,
}

impl OutsideCauses {
    fn count(rebalances: &[&Rebalance]) -> Self {
        let mut counts = Self::default();
        let mut sizes_since_peak: Option<RangeInclusive<u64>> = None;
        for rebalance in rebalances {
            let is_from_outside = rebalance.request.is_none() && rebalance.client().is_none();
            let Some(size) = rebalance.size else {
                counts.unknown += u64::from(is_from_outside);
                continue;
            };
            let sizes = sizes_since_peak.get_or_insert(size..=size);
            if !sizes.contains(&size) {
                counts.scaling += u64::from(is_from_outside);
                let peak = size.max(*sizes.end());
                *sizes = size..=peak;
            }
        }
        counts
    }
}
