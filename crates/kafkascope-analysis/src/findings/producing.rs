//! Findings about producing.

mod fenced_producer;
mod hot_partition;
mod open_transaction;
mod out_of_order_sequence;
mod producer_per_record;
mod resent_batches;
mod single_records;
mod small_batches;
mod small_requests;
mod split_keys;
mod stale_leader;
#[cfg(test)]
mod tests;
mod uncompressed_text;
mod undecodable_record;
mod weaker_acks;

use std::hash::Hash;
use std::net::{IpAddr, SocketAddr};

use foldhash::fast::RandomState;
use indexmap::IndexMap;
use indexmap::map::Entry;

use super::Detector;
use crate::observation::{Client, Observation};

pub(super) fn detectors<'p>() -> Vec<Box<dyn Detector<'p>>> {
    vec![
        Box::new(fenced_producer::FencedProducer::new()),
        Box::new(out_of_order_sequence::OutOfOrderSequence::new()),
        Box::new(stale_leader::StaleLeader::new()),
        Box::new(undecodable_record::UndecodableRecord::default()),
        Box::new(resent_batches::ResentBatches::default()),
        Box::new(open_transaction::OpenTransaction::new()),
        Box::new(split_keys::SplitKeys::default()),
        Box::new(weaker_acks::WeakerAcks::new()),
        Box::new(producer_per_record::RULE),
        Box::new(single_records::detector()),
        Box::new(small_batches::detector()),
        Box::new(hot_partition::HotPartition::default()),
        Box::new(uncompressed_text::UncompressedText::new()),
    ]
}

/// A client and one of its brokers. The address tells apart clients with the same client id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Link {
    client: Client,
    address: IpAddr,
    broker: SocketAddr,
}

impl Link {
    fn of(message: &Observation<'_>) -> Self {
        Self { client: message.sender(), address: message.client.ip(), broker: message.broker }
    }
}

/// Keeps one case of each subject: the one with the highest number.
fn largest<K: Hash + Eq, V>(cases: impl Iterator<Item = (K, u64, V)>) -> IndexMap<K, (u64, V), RandomState> {
    let mut largest = IndexMap::default();
    for (subject, number, case) in cases {
        match largest.entry(subject) {
            Entry::Vacant(entry) => drop(entry.insert((number, case))),
            Entry::Occupied(mut entry) if entry.get().0 < number => drop(entry.insert((number, case))),
            Entry::Occupied(_) => {}
        }
    }
    largest
}
