//! Waits for any reader for a limited time.
//!
//! A read can't time out, and only a plain pipe could be polled: a decompressor or a relay may block although bytes have
//! arrived. So a wait lends the reader to another thread for one read. The reader comes back with the result, so that
//! dropping it still ends its source.

use std::io::{self, Read};
use std::ops::Range;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::Duration;
use std::{mem, thread};

use super::container::Input;

/// The most that is read during a wait.
const CHUNK: usize = 256 << 10;

/// Waits until a reader won't block, for at most some time, and returns whether it won't.
pub type Poll = Box<dyn FnMut(Duration) -> bool + Send>;

/// What a wait has found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Arrived {
    Bytes,
    /// The end of the input, or an error.
    End,
    Nothing,
}

/// A reader that can be waited for. Without a wait, reads go straight to it.
pub(super) struct Waitable {
    reader: Input,
    poll: Option<Poll>,
    /// Started by the first wait.
    helper: Option<Helper>,
    /// The helper has the reader and the buffer.
    is_lent: bool,
    buffer: Vec<u8>,
    /// What a wait has read, and no read has taken yet.
    unread: Range<usize>,
    error: Option<io::Error>,
}

/// A thread that reads once for each loan. It ends when these channels are dropped.
struct Helper {
    loans: Sender<Loan>,
    returns: Receiver<(Loan, io::Result<usize>)>,
}

struct Loan {
    reader: Input,
    buffer: Vec<u8>,
}

impl Waitable {
    pub(super) fn new(reader: Input) -> Self {
        Self { reader, poll: None, helper: None, is_lent: false, buffer: Vec::new(), unread: 0..0, error: None }
    }

    /// Waits with this function instead of a thread.
    pub(super) fn use_poll(&mut self, poll: Poll) {
        self.poll = Some(poll);
    }

    pub(super) fn has_poll(&self) -> bool {
        self.poll.is_some()
    }

    /// Waits until a read won't block, or the time is up.
    pub(super) fn wait(&mut self, timeout: Duration) -> Arrived {
        if self.unread.is_empty() && self.error.is_none() && !self.read_ahead(timeout) {
            return Arrived::Nothing;
        }
        if self.unread.is_empty() { Arrived::End } else { Arrived::Bytes }
    }

    /// Returns whether a read has ended in time.
    fn read_ahead(&mut self, timeout: Duration) -> bool {
        if !self.is_lent {
            self.buffer.resize(CHUNK, 0);
            if self.poll.as_mut().is_some_and(|poll| !poll(timeout)) {
                return false;
            }
            if self.poll.is_some() || !self.lend() {
                let result = read_once(&mut self.reader, &mut self.buffer);
                self.keep(result);
                return true;
            }
        }
        self.take_back(timeout)
    }

    /// Returns false if the system has no thread for it.
    fn lend(&mut self) -> bool {
        if self.helper.is_none() {
            self.helper = Helper::start().ok();
        }
        let Some(helper) = &self.helper else { return false };
        let reader = mem::replace(&mut self.reader, Box::new(io::empty()));
        // If the thread has ended, taking the reader back says so.
        let _ = helper.loans.send(Loan { reader, buffer: mem::take(&mut self.buffer) });
        self.is_lent = true;
        true
    }

    /// Returns whether the loan has ended in time.
    fn take_back(&mut self, timeout: Duration) -> bool {
        let Some(helper) = &self.helper else { return true };
        match helper.returns.recv_timeout(timeout) {
            Ok((Loan { reader, buffer }, result)) => {
                (self.reader, self.buffer) = (reader, buffer);
                self.keep(result);
            }
            Err(RecvTimeoutError::Timeout) => return false,
            Err(RecvTimeoutError::Disconnected) => self.error = Some(io::Error::other("internal error while reading")),
        }
        self.is_lent = false;
        true
    }

    fn keep(&mut self, result: io::Result<usize>) {
        match result {
            Ok(count) => self.unread = 0..count,
            Err(error) => self.error = Some(error),
        }
    }
}

impl Read for Waitable {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.is_lent {
            self.take_back(Duration::MAX);
        }
        if let Some(error) = self.error.take() {
            return Err(error);
        }
        if self.unread.is_empty() {
            return self.reader.read(buffer);
        }
        let count = self.buffer.get(self.unread.clone()).unwrap_or_default().read(buffer)?;
        self.unread.start += count;
        Ok(count)
    }
}

impl Helper {
    fn start() -> io::Result<Self> {
        let (loans, lent) = channel::<Loan>();
        let (give_back, returns) = channel();
        thread::Builder::new().spawn(move || {
            for mut loan in lent {
                let result = read_once(&mut loan.reader, &mut loan.buffer);
                // Without a receiver, the loop ends, and the reader is dropped here.
                let _ = give_back.send((loan, result));
            }
        })?;
        Ok(Self { loans, returns })
    }
}

fn read_once(reader: &mut Input, buffer: &mut [u8]) -> io::Result<usize> {
    loop {
        match reader.read(buffer) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            result => return result,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn waits_lose_no_bytes_and_keep_their_order() {
        let (reader, mut writer) = io::pipe().unwrap();
        let mut reader = Waitable::new(Box::new(reader));
        let mut random = fastrand::Rng::with_seed(1);
        for round in 0..50 {
            assert_eq!(reader.wait(Duration::ZERO), Arrived::Nothing);
            let sent = vec![round; random.usize(1..300)];
            writer.write_all(&sent).unwrap();
            if random.bool() {
                assert_eq!(reader.wait(Duration::MAX), Arrived::Bytes);
            }
            let mut read = vec![0; sent.len()];
            read.chunks_mut(random.usize(1..100)).for_each(|part| reader.read_exact(part).unwrap());
            assert_eq!(read, sent);
        }
        drop(writer);
        assert_eq!(reader.wait(Duration::MAX), Arrived::End);
        assert_eq!(reader.read(&mut [0]).unwrap(), 0);
    }

    #[test]
    fn an_error_during_a_wait_goes_to_the_next_read() {
        struct FailsOnce(bool);
        impl Read for FailsOnce {
            fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
                if mem::take(&mut self.0) { Err(io::Error::other("gone")) } else { Ok(0) }
            }
        }
        let mut reader = Waitable::new(Box::new(FailsOnce(true)));
        assert_eq!([(); 2].map(|()| reader.wait(Duration::MAX)), [Arrived::End; 2]);
        assert_eq!(reader.read(&mut [0]).unwrap_err().to_string(), "gone");
    }
}
