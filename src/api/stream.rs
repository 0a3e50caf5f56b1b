//! An iterator over the results of another thread.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread::{self, JoinHandle};
use std::{io, panic, vec};

use kafkascope_base::threads;
use kafkascope_pipeline::Summary;

use super::Error;

/// Parts that may wait for the caller.
const BACKLOG: usize = 2;

pub(super) type Sender<T> = SyncSender<Result<Vec<T>, Error>>;

/// The results of a pipeline on another thread. When this is dropped, the thread ends at its next packet.
pub(super) struct Stream<T> {
    parts: Receiver<Result<Vec<T>, Error>>,
    current: vec::IntoIter<T>,
    thread: Option<JoinHandle<io::Result<Summary>>>,
    is_dropped: Arc<AtomicBool>,
    /// Set at the end.
    pub(super) summary: Option<Summary>,
}

impl<T: Send + 'static> Stream<T> {
    /// Runs `read` on a new thread. It gets the channel for its results, and a flag that is set when nobody wants more.
    pub(super) fn spawn(
        read: impl FnOnce(Sender<T>, Arc<AtomicBool>) -> io::Result<Summary> + Send + 'static,
    ) -> Result<Self, Error> {
        let (sender, parts) = sync_channel(BACKLOG);
        let is_dropped = Arc::default();
        let is_done = Arc::clone(&is_dropped);
        let read = move || threads::catch(|| read(sender, is_done))?;
        let thread = thread::Builder::new().name("kafkascope".to_owned()).spawn(read);
        let thread = Some(thread.map_err(|source| Error::System { source })?);
        Ok(Self { parts, current: Vec::new().into_iter(), thread, is_dropped, summary: None })
    }
}

impl<T> Iterator for Stream<T> {
    type Item = Result<T, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            if let Some(item) = self.current.next() {
                return Some(Ok(item));
            }
            match self.parts.recv() {
                Ok(Ok(items)) => self.current = items.into_iter(),
                Ok(Err(error)) => return Some(Err(error)),
                // A failure must not look like the end of the capture.
                Err(_) => match self.thread.take()?.join().unwrap_or_else(|cause| panic::resume_unwind(cause)) {
                    Ok(summary) => self.summary = Some(summary),
                    Err(source) => return Some(Err(Error::System { source })),
                },
            }
        }
    }
}

impl<T> Drop for Stream<T> {
    fn drop(&mut self) {
        self.is_dropped.store(true, Ordering::Relaxed);
    }
}
