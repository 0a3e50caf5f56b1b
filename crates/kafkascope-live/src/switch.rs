//! Stops a live capture, and starts it again.
//!
//! The capturing program goes on meanwhile, and its packets are discarded. Starting it again could need a password, and
//! a proxy must keep serving its clients.

use std::collections::VecDeque;
use std::io::{self, Read};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use super::blocks::{Format, Kind};

/// Bytes that are read from the source at once.
const CHUNK: usize = 256 << 10;

/// Decides whether packets are kept. All clones are the same switch, which is on at first.
#[derive(Debug, Clone, Default)]
pub struct Switch(Arc<State>);

#[derive(Debug, Default)]
struct State {
    is_stopped: AtomicBool,
    discarded: AtomicU64,
}

/// A capture without the packets that arrive while its [`Switch`] is stopped.
#[derive(Debug)]
pub struct Switched<R> {
    source: R,
    switch: Switch,
    format: Format,
    chunk: Vec<u8>,
    /// The beginning of a block.
    incomplete: Vec<u8>,
    kept: VecDeque<u8>,
}

impl Switch {
    /// Discards packets from now on.
    pub fn stop(&self) {
        self.0.is_stopped.store(true, Ordering::Relaxed);
    }

    /// Keeps packets again.
    pub fn start(&self) {
        self.0.is_stopped.store(false, Ordering::Relaxed);
    }

    pub fn is_stopped(&self) -> bool {
        self.0.is_stopped.load(Ordering::Relaxed)
    }

    /// The number of packets that arrived while it was stopped.
    pub fn discarded(&self) -> u64 {
        self.0.discarded.load(Ordering::Relaxed)
    }

    /// Puts the switch into a capture.
    pub fn control<R: Read>(&self, source: R) -> Switched<R> {
        Switched {
            source,
            switch: self.clone(),
            format: Format::Unknown,
            chunk: vec![0; CHUNK],
            incomplete: Vec::new(),
            kept: VecDeque::new(),
        }
    }
}

impl<R: Read> Switched<R> {
    /// Reads from the source, and keeps or discards the blocks that are complete. Returns false at its end.
    fn fill(&mut self) -> io::Result<bool> {
        let count = self.source.read(&mut self.chunk)?;
        if count == 0 {
            // The reader reports an incomplete last block.
            self.kept.extend(self.incomplete.drain(..));
            return Ok(false);
        }
        self.incomplete.extend_from_slice(self.chunk.get(..count).unwrap_or_default());
        let mut rest = self.incomplete.as_slice();
        while let Some((kind, length)) = self.format.next(rest) {
            let block = rest.split_off(..length).unwrap_or_default();
            if kind == Kind::Packet && self.switch.is_stopped() {
                self.switch.0.discarded.fetch_add(1, Ordering::Relaxed);
            } else {
                self.kept.extend(block);
            }
        }
        let used = self.incomplete.len() - rest.len();
        self.incomplete.drain(..used);
        Ok(true)
    }
}

impl<R: Read> Read for Switched<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.kept.is_empty() && self.fill()? {}
        self.kept.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Recorder;

    const HEADER: [u8; 24] = [0xd4, 0xc3, 0xb2, 0xa1, 2, 0, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 4, 0, 1, 0, 0, 0];

    fn packet(content: u8) -> Vec<u8> {
        [[0; 4], [0; 4], [4, 0, 0, 0], [4, 0, 0, 0], [content; 4]].concat()
    }

    /// Returns one piece per read, and stops the switch for the second and the third.
    struct Source {
        pieces: VecDeque<Vec<u8>>,
        reads: usize,
        switch: Switch,
        recorder: Recorder,
    }

    impl Read for Source {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            self.reads += 1;
            if matches!(self.reads, 2 | 3) {
                self.switch.stop();
            } else {
                self.switch.start();
            }
            let piece = self.pieces.pop_front().unwrap_or_default();
            buffer[..piece.len()].copy_from_slice(&piece);
            self.recorder.take(&piece)?;
            Ok(piece.len())
        }
    }

    #[test]
    fn viewer_and_recording_lack_the_same_whole_packets() {
        let all = [HEADER.to_vec(), packet(1), packet(2), packet(3), packet(4), packet(5)].concat();
        // Each piece but the last ends inside of a packet.
        let pieces = [&all[..50], &all[50..70], &all[70..90], &all[90..]].map(<[u8]>::to_vec).into();
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a.pcap");
        let switch = Switch::default();
        let mut recorder = Recorder::create(&path, None, false).unwrap();
        recorder.obey(switch.clone());
        let mut shown = Vec::new();
        switch.control(Source { pieces, reads: 0, switch: switch.clone(), recorder }).read_to_end(&mut shown).unwrap();
        let expected = [HEADER.to_vec(), packet(1), packet(4), packet(5)].concat();
        assert_eq!(shown, expected);
        assert_eq!(std::fs::read(path).unwrap(), expected);
        assert_eq!(switch.discarded(), 2);
    }
}
