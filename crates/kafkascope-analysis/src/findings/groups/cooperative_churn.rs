//! `cooperative-churn`: a group with a cooperative assignor rebalances again and again.

use super::rebalances::Rebalances;
use crate::findings::info::{Area, Info, Severity, Threshold};

static INFO: Info = Info {
    name: "cooperative-churn",
    severity: Severity::Warning,
    area: Area::Groups,
    title: "A cooperative group rebalances again and again",
    why: "With a cooperative assignor, partitions move in two steps, so each change of the members takes two \
          rebalances. Nobody consumes a partition that is moving.",
    remedy: "Find out why members come and go. For consumers that restart quickly, set {group.instance.id}. With \
             {group.protocol}=consumer (Kafka 4.0; not for Kafka Streams or Connect) the broker assigns partitions \
             without such rounds; session.timeout.ms, heartbeat.interval.ms and partition.assignment.strategy must \
             then be removed.",
    source: "https://cwiki.apache.org/confluence/display/KAFKA/KIP-429%3A+Kafka+Consumer+Incremental+\
             Rebalance+Protocol",
    thresholds: &[&COUNT],
};

static COUNT: Threshold = Threshold {
    name: "cooperative-churn.count",
    default: 4,
    about: "rebalances, without two for each member that joins or leaves once",
};

pub(super) fn detector() -> Rebalances {
    Rebalances::new(&INFO, &COUNT, true)
}
