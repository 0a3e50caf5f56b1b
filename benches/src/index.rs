//! Measures size and speed of the message index: `cargo run --release -p kafkascope-benches --bin index CAPTURE...`
#![expect(clippy::cast_precision_loss, reason = "figures for people")]

use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use anyhow::Context;
use kafkascope_index::{Indexer, MessageBuffer, MessageIndex, Step};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::Options;

/// About as many messages as a terminal shows.
const SCREEN: u64 = 50;
const READS: u64 = 20_000;

fn main() -> anyhow::Result<()> {
    let catalog = Catalog::builtin();
    for path in std::env::args_os().skip(1) {
        let start = Instant::now();
        let index = MessageIndex::new(&catalog);
        let indexer = Indexer::new(&index, Captures::open([&path], Reread::Yes)?, Options::default());
        let first = std::thread::scope(|scope| {
            scope.spawn(move || indexer.run(&AtomicBool::new(false)));
            while index.len() < SCREEN && !index.status().finished {
                std::thread::sleep(Duration::from_micros(200));
            }
            start.elapsed()
        });
        let all = start.elapsed().as_secs_f64();
        let (messages, status) = (index.len(), index.status());
        anyhow::ensure!(messages > 0, "no messages");
        let (megabytes, memory) = (status.bytes as f64 / 1e6, index.memory() as f64);
        println!("{}: {megabytes:.0} MB, {messages} messages", path.to_string_lossy());
        println!("  first {SCREEN} messages after {:.1} ms", first.as_secs_f64() * 1e3);
        println!("  indexed in {all:.2} s: {:.0} MB/s", megabytes / all);
        let (per_message, percent) = (memory / messages as f64, memory / 1e4 / megabytes);
        println!(
            "  {:.1} MB of memory: {per_message:.2} bytes per message, {percent:.2} % of the capture",
            memory / 1e6
        );
        let (packets, connections) = (index.packet_count(), status.streams.connections);
        let per_packet = index.packet_memory() as f64 / packets as f64;
        println!("  of that, {per_packet:.2} bytes for each of {packets} packets in {connections} connections");
        // Far apart, so that each read needs another page.
        let numbers = || (0..READS).map(|read| 1 + read * 7_919_993 % messages);
        let mut buffer = MessageBuffer::default();
        let (start, mut bytes) = (Instant::now(), 0);
        for number in numbers() {
            bytes += index.message(number, &mut buffer)?.frame.len();
        }
        let read = start.elapsed().as_secs_f64() * 1e6 / READS as f64;
        println!("  {read:.2} us to read a message of {} bytes", bytes / READS as usize);
        let start = Instant::now();
        for number in numbers() {
            index.entry(number).context("no entry")?;
        }
        println!("  {:.2} us to find an entry", start.elapsed().as_secs_f64() * 1e6 / READS as f64);
        let start = Instant::now();
        anyhow::ensure!(index.entries(0, Step::Forward).all(|entry| entry.size > 0), "an empty message");
        println!("  {:.1} ms to iterate over all entries", start.elapsed().as_secs_f64() * 1e3);
    }
    Ok(())
}
