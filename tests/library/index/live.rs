//! Captures that grow while they're read.

use std::io::{self, Read};
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::{Receiver, sync_channel};
use std::time::{Duration, Instant};

use kafkascope_index::{Indexer, MessageBuffer, MessageIndex};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_testing::sample_path;
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::Options;

use crate::indexing::{Input, build_index};

/// A pipe whose reads return the chunks as they were sent.
struct Pipe(Receiver<Vec<u8>>);

impl Read for Pipe {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Ok(bytes) = self.0.recv() else { return Ok(0) };
        buffer[..bytes.len()].copy_from_slice(&bytes);
        Ok(bytes.len())
    }
}

pub(super) fn wait_for(condition: impl Fn() -> bool) {
    let start = Instant::now();
    while !condition() {
        assert!(start.elapsed() < Duration::from_secs(20), "timeout");
        std::thread::sleep(Duration::from_millis(1));
    }
}

#[test]
fn messages_appear_with_their_last_packet() {
    let path = sample_path("44-java-none.pcap");
    let catalog = Catalog::builtin();
    let bytes = std::fs::read(&path).unwrap();
    // The position in the file after the last byte of each message.
    let whole = build_index(&catalog, &Input::Files(vec![path]));
    let mut buffer = MessageBuffer::default();
    let ends: Vec<_> = (1..=whole.len())
        .map(|index| {
            let message = whole.message(index, &mut buffer).unwrap();
            message.chunks.iter().map(|chunk| chunk.place.offset + chunk.end - chunk.start).max().unwrap() as usize
        })
        .collect();
    assert!(ends.len() > 20);

    let live = MessageIndex::new(&catalog);
    let (sender, receiver) = sync_channel(0);
    std::thread::scope(|scope| {
        let live = &live;
        scope.spawn(move || {
            let mut captures = Captures::new();
            captures.add_stream("-", Pipe(receiver), Reread::Yes).unwrap();
            Indexer::new(live, captures, Options::default()).run(&AtomicBool::new(false));
        });
        let mut sent = 0;
        for (index, end) in (1..).zip(&ends) {
            if *end > sent {
                sender.send(bytes[sent..*end].to_vec()).unwrap();
                sent = *end;
            }
            // The first request identifies these connections as Kafka.
            wait_for(|| live.len() >= index);
            assert_eq!(live.message(index, &mut buffer).unwrap().index, index);
            let status = live.status();
            assert_eq!((status.total, status.finished), (None, false));
        }
        sender.send(bytes[sent..].to_vec()).unwrap();
        drop(sender);
        wait_for(|| live.status().finished);
    });
    assert_eq!(live.len(), whole.len());
    let status = live.status();
    assert_eq!((status.bytes, &status.errors), (bytes.len() as u64, &Vec::new()));
    assert_eq!(status.first, whole.status().first);
}

#[test]
fn messages_are_readable_while_indexing() {
    let path = sample_path("28-zk.pcap");
    let catalog = Catalog::builtin();
    let index = MessageIndex::new(&catalog);
    std::thread::scope(|scope| {
        for seed in 0..3 {
            let index = &index;
            scope.spawn(move || {
                let (mut random, mut buffer) = (fastrand::Rng::with_seed(seed), MessageBuffer::default());
                while !index.status().finished {
                    let messages = index.len();
                    if messages > 0 {
                        let number = random.u64(1..=messages);
                        let message = index.message(number, &mut buffer).unwrap();
                        assert_eq!(message.size(), index.entry(number).unwrap().size);
                    }
                }
            });
        }
        let captures = Captures::open([path], Reread::Yes).unwrap();
        Indexer::new(&index, captures, Options::default()).run(&AtomicBool::new(false));
    });
}

#[test]
fn indexer_can_be_cancelled_and_reports_damage() {
    let path = sample_path("44-java-none.pcap");
    let catalog = Catalog::builtin();
    let index = MessageIndex::new(&catalog);
    let captures = Captures::open([&path], Reread::Yes).unwrap();
    Indexer::new(&index, captures, Options::default()).run(&AtomicBool::new(true));
    assert_eq!((index.len(), index.status().finished), (0, true));

    let bytes = std::fs::read(&path).unwrap();
    let truncated = crate::indexing::build_index(&catalog, &Input::Pipe(bytes[..bytes.len() - 1].to_vec()));
    let errors = truncated.status().errors;
    assert!(errors.len() == 1 && errors[0].starts_with("-: truncated at byte"), "{errors:?}");
}
