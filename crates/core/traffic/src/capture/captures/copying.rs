//! Turns pipes and live captures into files, for commands that have to know the whole capture before its first message.

use std::io;

use super::input::Input;
use super::{Captures, Damage, OpenError, Reread, cannot_spool};
use crate::capture::CaptureError;
use crate::capture::arrival::Arrival;
use crate::capture::rewindable::Rewindable;

impl Captures {
    /// Reads the streams among unread captures to their end, and replaces them with temporary copies, which can be read ahead.
    /// If one has more than `limit` bytes, or the disk can't take them, they stay streams, and start over.
    /// Files that are followed stay as they are.
    ///
    /// Also returns the errors that the copies can't repeat, such as damaged compression. A copy ends at its error.
    ///
    /// # Errors
    /// If a capture can't be opened again.
    pub fn into_copies(mut self, reread: Reread, limit: u64) -> Result<(Self, Vec<Damage>), OpenError> {
        let is_followed = self.inputs.iter().any(|input| matches!(input.arrival, Arrival::FollowedFile));
        if is_followed || self.inputs.iter().all(|input| input.start.is_none()) {
            return Ok((self, Vec::new()));
        }
        let starts: Vec<Option<Rewindable>> = self.inputs.iter_mut().map(|input| input.start.take()).collect();
        let is_full = || starts.iter().flatten().any(Rewindable::is_full);
        starts.iter().flatten().for_each(|start| start.start_copy(limit));

        // Reading packets instead of bytes lets no pipe wait for the end of another.
        let mut errors = Vec::new();
        while !is_full() {
            match self.next() {
                Ok(None) => break,
                Err(damage @ Damage { error: CaptureError::Io { .. }, .. }) => errors.push(damage),
                Ok(Some(_)) | Err(_) => {}
            }
        }

        let is_complete = !is_full();
        let mut copies = Self {
            stopped_before_header: self.stopped_before_header,
            system_buffer: if is_complete { None } else { self.system_buffer },
            log: self.log,
            ..Self::new()
        };
        for (input, start) in self.inputs.into_iter().zip(starts) {
            let Input { source, file, arrival, .. } = input;
            let name = source.name();
            let lost = || cannot_spool(name)(io::ErrorKind::NotSeekable.into());
            let Some(start) = start else {
                // A file has its errors again.
                errors.retain(|damage| damage.name != name);
                copies.add_regular(name, file.ok_or_else(lost)?, reread)?;
                continue;
            };
            let arrival = if is_complete {
                copies.add_regular(name, start.copy().ok_or_else(lost)?, reread)?;
                let has_failed = errors.iter().any(|damage| damage.name == name);
                Arrival::Copied { is_interrupted: arrival.is_interrupted(), has_failed }
            } else {
                copies.add_once(name, start.rewind().ok_or_else(lost)?, reread)?;
                arrival
            };
            if let Some(copy) = copies.inputs.last_mut() {
                copy.arrival = arrival;
            }
        }
        Ok((copies, errors))
    }
}
