//! Many small capture files with the heartbeats of one connection. Their correlation ids count from 0.

use std::path::{Path, PathBuf};

use super::encapsulation::{COMPRESSIONS, pcap};

const RAW: u32 = 101;
const START: u32 = 1_790_000_000;

/// A capture with a Heartbeat v0 request and its response for each number, at that minute.
pub fn heartbeats(numbers: impl IntoIterator<Item = u32>) -> Vec<u8> {
    let exchange = |number: u32| {
        let id = number.to_be_bytes();
        let request = [&[0, 0, 0, 23, 0, 12, 0, 0][..], &id, b"\0\x03app\0\x01g\0\0\0\x01\0\x01m"].concat();
        let response = [&[0, 0, 0, 6][..], &id, &[0, 0]].concat();
        let time = |microseconds: u64| (u64::from(START + 60 * number) | microseconds << 32).to_le_bytes();
        [
            (time(0), segment([CLIENT, BROKER], [27 * number, 10 * number], &request)),
            (time(900), segment([BROKER, CLIENT], [10 * number, 27 * (number + 1)], &response)),
        ]
    };
    pcap(RAW, numbers.into_iter().flat_map(exchange))
}

/// How the heartbeats are spread over files.
#[derive(Debug, Clone, Copy)]
pub struct Files {
    pub count: u32,
    /// The files get a heartbeat each, this many times. With more than one round, they all overlap in time.
    pub rounds: u32,
    /// If set, the files take turns with all compression formats.
    pub is_compressed: bool,
}

impl Files {
    pub fn heartbeats(self) -> u32 {
        self.count * self.rounds
    }

    pub fn write(self, folder: &Path) -> Vec<PathBuf> {
        let mut paths = Vec::new();
        for (file, (_, compress)) in (0..self.count).zip(COMPRESSIONS.iter().cycle()) {
            let bytes = heartbeats((0..self.rounds).map(|round| round * self.count + file));
            let path = folder.join(format!("m{file:04}.pcap"));
            std::fs::write(&path, if self.is_compressed { compress(&bytes) } else { bytes }).unwrap();
            paths.push(path);
        }
        paths
    }
}

type Endpoint = ([u8; 4], u16);

const CLIENT: Endpoint = ([10, 0, 0, 5], 40000);
const BROKER: Endpoint = ([10, 0, 0, 9], 9092);

fn segment([source, destination]: [Endpoint; 2], [sequence, acknowledged]: [u32; 2], payload: &[u8]) -> Vec<u8> {
    [
        &[0x45, 0][..],
        &(40 + payload.len() as u16).to_be_bytes(),
        &[0, 0, 0x40, 0, 64, 6, 0, 0],
        &source.0,
        &destination.0,
        &source.1.to_be_bytes(),
        &destination.1.to_be_bytes(),
        &sequence.to_be_bytes(),
        &acknowledged.to_be_bytes(),
        &[0x50, 0x18, 0xff, 0xff, 0, 0, 0, 0],
        payload,
    ]
    .concat()
}
