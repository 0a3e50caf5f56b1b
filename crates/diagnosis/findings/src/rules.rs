//! All rules. `rules/README.md` says how to write one.

/// Rules about what a healthy cluster never shows.
mod cluster {
    pub(super) mod absent_broker;
    pub(super) mod failing_broker;
    pub(super) mod idle_broker;
    pub(super) mod no_quorum;
    pub(super) mod shared_address;
    pub(super) mod slow_replication;
    pub(super) mod split_cluster;
    pub(super) mod stuck_follower;
    pub(super) mod under_replicated;
    pub(super) mod wrong_voter;
}

/// Rules about connections.
mod connections {
    pub(super) mod advertised_address;
    pub(super) mod broker_outage;
    pub(super) mod connection_leak;
    pub(super) mod connection_storm;
    pub(super) mod dominant_client;
    pub(super) mod idle_disconnect;
    pub(super) mod metadata_storm;
    pub(super) mod mixed_brokers;
    pub(super) mod no_progress;
    pub(super) mod not_kafka;
    pub(super) mod rejected_version;
    pub(super) mod removed_versions;
    pub(super) mod sasl_failure;
    pub(super) mod sasl_mismatch;
    pub(super) mod short_sasl_session;
    pub(super) mod slow_broker;
    pub(super) mod throttling;
    pub(super) mod unanswered_requests;
    pub(super) mod unlike_peers;
    pub(super) mod unreachable_broker;
}

/// Rules about errors that brokers return.
mod errors {
    pub(super) mod authorization_failed;
    pub(super) mod common;
    pub(super) mod disruption;
    pub(super) mod message_too_large;
    pub(super) mod offset_out_of_range;
    pub(super) mod rejected_request;
    pub(super) mod repeated_errors;
    pub(super) mod unknown_topic;
}

/// Rules about fetching.
mod fetching {
    pub(super) mod blocked_consumer;
    pub(super) mod distant_replica;
    pub(super) mod limited_consumer;
    pub(super) mod lost_fetch_session;
    pub(super) mod refetched_records;
    pub(super) mod tight_polling;
    pub(super) mod unfetched_records;
    pub(super) mod unfillable_fetch;
}

/// Rules about groups.
mod groups {
    pub(super) mod classic_protocol;
    pub(super) mod commit_rejected;
    mod common;
    pub(super) mod cooperative_churn;
    pub(super) mod fenced_member;
    pub(super) mod foreign_assignment;
    pub(super) mod growing_lag;
    pub(super) mod heartbeat_gap;
    pub(super) mod idle_consumers;
    pub(super) mod poll_timeout;
    pub(super) mod rebalance_loop;
    pub(super) mod short_commits;
    pub(super) mod skipped_records;
    pub(super) mod slow_rebalance;
    pub(super) mod stuck_consumer;
    pub(super) mod uncommitted_records;
}

/// Rules about TCP and TLS. They need no Kafka messages, so they also apply to TLS without keys.
mod network {
    mod common;
    pub(super) mod dns_failure;
    pub(super) mod dropped_idle_connection;
    pub(super) mod mtu_black_hole;
    pub(super) mod packet_loss;
    pub(super) mod stall;
    pub(super) mod stalled_receiver;
    pub(super) mod tls_failure;
}

/// Rules about producing.
mod producing {
    pub(super) mod duplicate_records;
    pub(super) mod fenced_producer;
    pub(super) mod hot_partition;
    pub(super) mod implausible_timestamps;
    pub(super) mod late_records;
    pub(super) mod limited_producer;
    pub(super) mod lost_records;
    pub(super) mod open_transaction;
    pub(super) mod out_of_order_sequence;
    pub(super) mod producer_per_record;
    pub(super) mod reordered_records;
    pub(super) mod resent_batches;
    pub(super) mod single_records;
    pub(super) mod small_batches;
    pub(super) mod split_keys;
    pub(super) mod stale_leader;
    pub(super) mod uncompressed_text;
    pub(super) mod undecodable_record;
    pub(super) mod undelivered_records;
    pub(super) mod weaker_acks;

    // Steps that several rules share.
    mod bursts;
    pub(super) mod standing;
    mod troubled;
}

/// Rules about violations of the protocol. Most only consist of their page: the models name the rule that was broken.
mod protocol {
    pub(super) mod corrupt_batch;
    pub(super) mod malformed_request;
    pub(super) mod malformed_response;
    pub(super) mod violation;

    pub(super) use self::violation as broken_transaction;
    pub(super) use self::violation as inconsistent_log;
    pub(super) use self::violation as invalid_batch;
    pub(super) use self::violation as lost_framing;
    pub(super) use self::violation as refused_valid_batch;
    pub(super) use self::violation as wrong_sequence;
    pub(super) use self::violation as broken_isolation;
    pub(super) use self::violation as invalid_response_value;
    pub(super) use self::violation as mismatched_response;
    pub(super) use self::violation as oversized_fetch;
    pub(super) use self::violation as wrong_fetch_result;
    pub(super) use self::violation as group_protocol;
    pub(super) use self::violation as response_order;
    pub(super) use self::violation as sasl_sequence;
    pub(super) use self::violation as version_negotiation;
    pub(super) use self::violation as repeated_subject;
}

use std::sync::LazyLock;

pub use self::producing::undecodable_record::Unexamined;
pub(crate) use self::producing::undecodable_record::unexamined;
#[cfg(test)]
pub(crate) use self::protocol::violation::Circumstances;
use crate::case::Cases;
use crate::context::Context;
use crate::info::{Area, Info};
use crate::page;

type Find = fn(&Context<'_>, &mut Cases);

pub(crate) struct Rule {
    pub info: Info,
    pub find: Find,
}

/// The two files of a rule.
pub(crate) struct Source {
    pub area: Area,
    pub page: &'static str,
    find: Find,
    #[cfg(test)]
    pub layouts: fn() -> Vec<kafkascope_models::figure::Layout>,
}

macro_rules! sources {
    ($($area:ident in $folder:ident: $($rule:ident),*;)*) => {
        &[$($(Source {
            area: Area::$area,
            page: include_str!(concat!("rules/", stringify!($folder), "/", stringify!($rule), ".md")),
            find: $folder::$rule::find,
            #[cfg(test)]
            layouts: $folder::$rule::layouts,
        }),*),*]
    };
}

/// Each rule with its page. Of findings with the same severity, those of earlier rules are shown first.
pub(crate) const SOURCES: &[Source] = sources! {
    Protocol in protocol: lost_framing, malformed_request, malformed_response, response_order,
        version_negotiation, sasl_sequence, corrupt_batch, invalid_batch, mismatched_response, repeated_subject, group_protocol, broken_transaction, inconsistent_log,
        wrong_sequence, refused_valid_batch, broken_isolation, wrong_fetch_result, invalid_response_value,
        oversized_fetch;
    Producing in producing: lost_records;
    Cluster in cluster: failing_broker, wrong_voter, shared_address, split_cluster, absent_broker, no_quorum,
        slow_replication, stuck_follower, under_replicated;
    Network in network: dns_failure, tls_failure, mtu_black_hole, dropped_idle_connection, stalled_receiver,
        packet_loss, stall;
    Connections in connections: rejected_version, connection_leak,
        sasl_failure, not_kafka, sasl_mismatch, advertised_address, broker_outage,
        unreachable_broker, slow_broker, no_progress, unanswered_requests, throttling, connection_storm, metadata_storm,
        short_sasl_session, idle_disconnect, removed_versions, mixed_brokers;
    Errors in errors: message_too_large, authorization_failed, rejected_request, offset_out_of_range,
        unknown_topic, repeated_errors;
    Groups in groups: poll_timeout, fenced_member, heartbeat_gap, commit_rejected, slow_rebalance, rebalance_loop,
        cooperative_churn, foreign_assignment, stuck_consumer;
    Fetching in fetching: unfetched_records;
    Groups in groups: uncommitted_records, growing_lag, idle_consumers, skipped_records, short_commits, classic_protocol;
    Producing in producing: fenced_producer, out_of_order_sequence, stale_leader, undecodable_record, duplicate_records,
        reordered_records, implausible_timestamps, undelivered_records, resent_batches,
        open_transaction, split_keys, weaker_acks, producer_per_record, single_records, small_batches, hot_partition,
        uncompressed_text;
    Fetching in fetching: blocked_consumer, unfillable_fetch, tight_polling, lost_fetch_session, distant_replica,
        refetched_records, limited_consumer;
    Producing in producing: late_records, limited_producer;
    Errors in errors: disruption;
    Cluster in cluster: idle_broker;
    Connections in connections: unlike_peers, dominant_client;
};

pub(crate) static RULES: LazyLock<Vec<Rule>> = LazyLock::new(|| {
    let read = |source: &Source| Rule { info: page::parse(source.page, source.area).0, find: source.find };
    let mut rules: Vec<Rule> = SOURCES.iter().map(read).collect();
    let advice_of = |name| rules.iter().find(|rule| rule.info.name == name).map(|rule| rule.info.advice.clone());
    let borrowed_advice: Vec<_> = rules.iter().map(|rule| advice_of(rule.info.more_advice)).collect();
    for (rule, advice) in rules.iter_mut().zip(borrowed_advice) {
        rule.info.advice.extend(advice.into_iter().flatten());
    }
    rules
});

/// All kinds of findings, by area.
pub fn infos() -> &'static [&'static Info] {
    static INFOS: LazyLock<Vec<&Info>> = LazyLock::new(|| {
        let mut infos: Vec<_> = RULES.iter().map(|rule| &rule.info).collect();
        infos.sort_by_key(|info| info.area);
        infos
    });
    &INFOS
}
