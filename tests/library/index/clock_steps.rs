//! Captures whose time goes backward: each response keeps its request, and each message can be read again.

use fastrand::Rng;
use kafkascope_index::Step;
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_testing::encapsulation::pcap_records;
use kafkascope_testing::{capture_path, read, sample_path, thoroughness};

use crate::indexing::{Input, build_index, compare};

/// Sets the clock back or forward from a packet on, by less or more than packets are sorted.
fn step_clock(records: &mut [Vec<u8>], random: &mut Rng) {
    let seconds = random.choice([-3600, -60, -60, -11, -9, -1, 11, 3600]).unwrap();
    let first = random.usize(..records.len());
    for record in &mut records[first..] {
        let time = u32::from_le_bytes(record[..4].try_into().unwrap());
        record[..4].copy_from_slice(&time.wrapping_add_signed(seconds).to_le_bytes());
    }
}

/// Loses packets, steps the clock up to three times, and may swap the halves of the capture.
fn disturbed(pcap: &[u8], seed: u64) -> Vec<u8> {
    let mut random = Rng::with_seed(seed);
    let (header, mut records) = pcap_records(pcap);
    let lost_percent = random.choice([0, 3, 10]).unwrap();
    records.retain(|_| random.u32(..100) >= lost_percent);
    for _ in 0..random.u32(1..=3) {
        step_clock(&mut records, &mut random);
    }
    if random.u32(..4) == 0 {
        let half = random.usize(..records.len());
        records.rotate_left(half);
    }
    [header, records.concat()].concat()
}

/// Reading a response again also compares its correlation id with that of its request.
fn verify(catalog: &Catalog, pcap: Vec<u8>) {
    let input = Input::Pipe(pcap);
    compare(catalog, &input);
    let index = build_index(catalog, &input);
    for response in index.entries(0, Step::Forward) {
        let Some(request) = response.request.and_then(|number| index.entry(number)) else { continue };
        assert_eq!((request.side, request.connection), (Side::Request, response.connection));
        assert!(request.index < response.index);
    }
}

#[test]
fn rereads_messages_after_clock_is_set_back() {
    verify(&Catalog::builtin(), read(&capture_path("clock-back")));
}

#[test]
fn rereads_messages_despite_clock_steps_and_losses() {
    let catalog = Catalog::builtin();
    let seeds = 30 * u64::from(thoroughness());
    for name in ["44-java-txn-lost.pcap", "44-java-none.pcap", "44-kafkajs-gzip.pcap"] {
        let pcap = read(&sample_path(name));
        for seed in 0..seeds {
            println!("{name} with seed {seed}");
            verify(&catalog, disturbed(&pcap, seed));
        }
    }
}
