//! Reads an input on a thread of its own.

use std::io::{self, Cursor, Read};
use std::sync::mpsc::{Receiver, sync_channel};
use std::{mem, thread};

use kafkascope_base::threads::Refused;

use super::container::Input;

const CHUNK: usize = 128 << 10;
const BACKLOG: usize = 8;
/// Bytes that are read without a thread. The small files of a ring aren't worth one each.
const DIRECT: usize = 4 << 20;

/// Lets a large file be decompressed while its packets are processed.
pub(super) struct ReadAhead {
    reader: Input,
    /// Bytes until the thread starts. `None` once it has.
    direct: Option<usize>,
}

impl ReadAhead {
    pub(super) fn new(reader: Input) -> Self {
        Self { reader, direct: Some(DIRECT) }
    }
}

impl Read for ReadAhead {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        // Without a thread, reading only takes longer.
        if self.direct.take_if(|left| *left == 0).is_some()
            && let Ok(rest) = read_in_background(&mut self.reader)
        {
            self.reader = Box::new(Chunks { current: Cursor::default(), error: None, rest });
        }
        let count = self.reader.read(buffer)?;
        self.direct = self.direct.map(|left| left.saturating_sub(count));
        Ok(count)
    }
}

/// Takes a reader, and reads up to the end or an error. Unlike a read, receiving can time out. The reader stays where it
/// is if there is no thread for it.
pub(super) fn read_in_background(reader: &mut Input) -> Result<Receiver<io::Result<Vec<u8>>>, Refused> {
    let (sender, receiver) = sync_channel(BACKLOG);
    let (hand_over, handed_over) = sync_channel::<Input>(1);
    let read = move || {
        let Ok(mut reader) = handed_over.recv() else { return };
        let mut buffer = vec![0; CHUNK];
        loop {
            let chunk = match reader.read(&mut buffer) {
                Ok(0) => return,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                read => read.map(|count| buffer.get(..count).unwrap_or_default().to_vec()),
            };
            let is_last = chunk.is_err();
            if sender.send(chunk).is_err() || is_last {
                return;
            }
        }
    };
    thread::Builder::new().spawn(read).map_err(Refused)?;
    // The thread waits for this.
    let _ = hand_over.send(mem::replace(reader, Box::new(io::empty())));
    Ok(receiver)
}

/// The receiving end of [`read_in_background`].
pub(super) struct Chunks {
    pub(super) current: Cursor<Vec<u8>>,
    /// An error that was received after `current`.
    pub(super) error: Option<io::Error>,
    pub(super) rest: Receiver<io::Result<Vec<u8>>>,
}

impl Read for Chunks {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.current.read(buffer)?;
        if count > 0 || buffer.is_empty() {
            return Ok(count);
        }
        let Some(chunk) = self.error.take().map(Err).or_else(|| self.rest.recv().ok()) else { return Ok(0) };
        self.current = Cursor::new(chunk?);
        self.current.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Damaged;

    impl Read for Damaged {
        fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
            Err(io::Error::other("damaged"))
        }
    }

    #[test]
    fn returns_all_bytes_before_the_end_or_an_error() {
        for length in [10, DIRECT, 3 * DIRECT + 7] {
            let (mut bytes, mut read) = (vec![0; length], Vec::new());
            fastrand::Rng::with_seed(1).fill(&mut bytes);
            let input = || Cursor::new(bytes.clone());
            assert_eq!(io::copy(&mut ReadAhead::new(Box::new(input())), &mut io::sink()).unwrap(), length as u64);
            let error = ReadAhead::new(Box::new(input().chain(Damaged))).read_to_end(&mut read).unwrap_err();
            assert!(read == bytes && error.to_string() == "damaged", "{length}");
        }
    }
}
