//! Turns pipes into files, for reports whose filter has to know the whole capture before its first message.

use super::{Captures, Damage, OpenError, Reread, cannot_open};
use crate::capture::CaptureError;
use crate::capture::arrival::Arrival;

impl Captures {
    /// Whether [`Captures::into_copies`] can work, and is needed for reading ahead.
    pub fn can_become_copies(&self) -> bool {
        !self.description().can_be_read_again && self.inputs.iter().all(|input| input.source.file().is_ok())
    }

    /// Reads captures that were opened with [`Reread::Yes`] to their end, and returns their copies, which can be read ahead.
    /// Also returns the errors that the copies won't repeat, such as a full disk. A copy ends at its error.
    ///
    /// # Errors
    /// If a copy can't be opened.
    pub fn into_copies(mut self) -> Result<(Self, Vec<Damage>), OpenError> {
        let mut errors = Vec::new();
        loop {
            match self.next() {
                Ok(Some(_)) => {}
                Ok(None) => break,
                Err(damage @ Damage { error: CaptureError::Io { .. }, .. }) => errors.push(damage),
                Err(_) => {}
            }
        }
        let mut copies = Self { stopped_before_header: self.stopped_before_header, log: self.log, ..Self::new() };
        for input in self.inputs {
            let name = input.source.name();
            copies.add_regular(name, input.source.file().map_err(cannot_open(name))?, Reread::Yes)?;
            if input.file.is_some() {
                // The file itself is read again.
                errors.retain(|damage| damage.name != name);
            } else if let Some(copy) = copies.inputs.last_mut() {
                let has_failed = errors.iter().any(|damage| damage.name == name);
                copy.arrival = Arrival::Copied { is_interrupted: input.arrival.is_interrupted(), has_failed };
            }
        }
        Ok((copies, errors))
    }
}
