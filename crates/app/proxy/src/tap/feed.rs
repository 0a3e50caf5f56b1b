//! The capture of a tap, as a stream.

use std::io::{self, Cursor, Read};

use kafkascope_live::Recorder;

use super::Tap;
use super::annotations::Annotations;
use super::masking::Masker;
use super::packets::{self, Packets};
use super::queue::{Batch, Event};

/// When a feed ends by itself. The packets of one event, such as a handshake, stay together.
#[derive(Debug, Clone, Copy, Default)]
pub struct Limits {
    pub packets: Option<u64>,
    /// Size of the capture.
    pub bytes: Option<u64>,
}

/// What a tap receives, as pcapng. Reading waits for traffic, until the tap is [ended](Tap::end).
///
/// Dropping the feed ends the tap and completes the recording.
pub struct Feed {
    tap: Tap,
    limits: Limits,
    batch: Batch,
    packets: Packets,
    annotations: Annotations,
    unread: Cursor<Vec<u8>>,
    recording: Option<Recording>,
    /// Packets and bytes so far.
    generated: (u64, u64),
    dropped: u64,
    has_ended: bool,
}

struct Recording {
    recorder: Recorder,
    /// None if secrets are saved.
    masker: Option<Masker>,
}

impl Feed {
    pub(super) fn new(tap: Tap, limits: Limits) -> Self {
        let mut header = Vec::new();
        let packets = Packets::new(&mut header);
        let (batch, unread) = (Batch::default(), Cursor::new(header));
        let annotations = Annotations::new(tap.clock());
        Self {
            tap,
            limits,
            batch,
            packets,
            annotations,
            unread,
            recording: None,
            generated: (0, 0),
            dropped: 0,
            has_ended: false,
        }
    }

    /// Saves the capture, with a masker without its secrets. Call this before reading.
    ///
    /// If writing fails later, the user gets a note, and only the recording ends.
    pub fn record(&mut self, mut recorder: Recorder, masker: Option<Masker>) -> io::Result<()> {
        recorder.repeat_clients(self.annotations.open_clients());
        let mut recording = Recording { recorder, masker };
        recording.save(self.unread.get_ref())?;
        self.recording = Some(recording);
        Ok(())
    }

    /// Replaces the unread bytes with the packets of the next batch.
    fn fill(&mut self) {
        self.has_ended = !self.tap.queue.take(&mut self.batch);
        self.unread.set_position(0);
        let out = self.unread.get_mut();
        out.clear();
        let mut masker = self.recording.as_mut().and_then(|recording| recording.masker.as_mut());
        if self.batch.dropped > self.dropped {
            self.dropped = self.batch.dropped;
            packets::write_drops(out, self.generated.0, self.dropped, self.tap.queue.now());
            if let Some(masker) = &mut masker {
                masker.output().extend_from_slice(out);
            }
        }
        let mut rest = self.batch.bytes.as_slice();
        for entry in &self.batch.entries {
            let length = if let Event::Data { length, .. } = entry.event { length } else { 0 };
            let (bytes, start) = (rest.split_off(..length).unwrap_or_default(), out.len());
            self.packets.write(out, entry, bytes);
            if let Some(masker) = &mut masker {
                masker.add(entry, bytes);
            }
            let (packets, bytes) = &mut self.generated;
            *packets += packets::count(out.get(start..).unwrap_or_default());
            *bytes += (out.len() - start) as u64;
            let Limits { packets: max_packets, bytes: max_bytes } = self.limits;
            if max_packets.is_some_and(|max| *packets >= max) || max_bytes.is_some_and(|max| *bytes >= max) {
                self.tap.end();
                self.has_ended = true;
                break;
            }
        }
        if self.has_ended {
            self.packets.finish(out);
            if let Some(masker) = masker {
                masker.finish();
            }
        } else {
            let blocks = self.annotations.after(&self.batch);
            if let Some(masker) = masker {
                masker.output().extend_from_slice(&blocks);
            }
            out.extend(blocks);
        }
        if let Some(Err(error)) = self.recording.as_mut().map(|recording| recording.save(out)) {
            self.recording = None;
            self.tap.notes.fail_recording(format!("{error}; the recording ends here, but forwarding goes on"));
        }
    }
}

impl Recording {
    /// Writes new blocks, or what the masker has made of the same events.
    fn save(&mut self, unmasked: &[u8]) -> io::Result<()> {
        let Some(masker) = &mut self.masker else { return self.recorder.take(unmasked) };
        self.recorder.take(masker.output().drain(..).as_slice())
    }
}

impl Read for Feed {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let count = self.unread.read(buffer)?;
            if count > 0 || buffer.is_empty() || self.has_ended {
                return Ok(count);
            }
            self.fill();
        }
    }
}

impl Drop for Feed {
    fn drop(&mut self) {
        self.tap.end();
        while self.recording.is_some() && !self.has_ended {
            self.fill();
        }
    }
}
