//! Reading many messages again, on all cores.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::channel;
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use crate::files::Output;
use crate::index::{MessageBuffer, MessageIndex};
use crate::pipeline::{Renderer, Report};

/// Messages that a thread takes at once. The first batches are smaller, so that the first results appear soon.
const BATCH: usize = 256;
const FIRST_BATCH: usize = 16;
/// Batches that may be taken before an earlier one is merged.
const MAX_AHEAD: u64 = 64;
/// Time between checks whether it is.
const WAIT: Duration = Duration::from_millis(1);

/// How far reading has got.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Progress {
    /// Number of messages read.
    pub(super) done: u64,
    /// Number of messages that couldn't be read.
    pub(super) unreadable: u64,
}

/// Reads messages, and adds them to a report in order. Ends early if the report is done or `cancelled` is set.
///
/// In contrast to [the pipeline](crate::pipeline::run), each thread reads its messages by itself.
pub(super) fn scan<'p, R: Report<'p>>(
    index: &MessageIndex<'p>,
    numbers: impl Iterator<Item = u64> + Send,
    cancelled: &AtomicBool,
    report: &mut R,
    mut on_progress: impl FnMut(Progress),
) -> Progress {
    let (mut total, mut out) = (Progress::default(), Output::discard());
    let (is_done, merged) = (&AtomicBool::new(false), &AtomicU64::new(0));
    let is_over = &|| is_done.load(Ordering::Relaxed) || cancelled.load(Ordering::Relaxed);
    let source = &Mutex::new((0_u64, numbers));
    let (sender, results) = channel();
    thread::scope(|scope| {
        for _ in 0..index.jobs().get() {
            let (sender, mut renderer) = (sender.clone(), report.renderer());
            scope.spawn(move || {
                let mut buffer = MessageBuffer::default();
                while let Some((number, messages)) = next_batch(source).filter(|_| !is_over()) {
                    while number > merged.load(Ordering::Relaxed) + MAX_AHEAD && !is_over() {
                        thread::sleep(WAIT);
                    }
                    let (mut part, mut progress) =
                        (<R::Renderer as Renderer<'p>>::Part::default(), Progress::default());
                    for message in messages {
                        if is_over() {
                            return;
                        }
                        match index.message(message, &mut buffer) {
                            Ok(message) => _ = renderer.message(&message, &mut part, &mut |_| {}),
                            Err(_) => progress.unreadable += 1,
                        }
                        progress.done += 1;
                    }
                    if sender.send((number, part, progress)).is_err() {
                        return;
                    }
                }
            });
        }
        drop(sender);
        let mut waiting = BTreeMap::new();
        for (number, part, progress) in results {
            waiting.insert(number, (part, progress));
            while let Some((mut part, progress)) = waiting.remove(&merged.load(Ordering::Relaxed)) {
                merged.fetch_add(1, Ordering::Relaxed);
                // Only writing could fail.
                let _ = report.merge(&mut part, &mut out);
                total.done += progress.done;
                total.unreadable += progress.unreadable;
                on_progress(total);
                if report.is_done() {
                    is_done.store(true, Ordering::Relaxed);
                    return;
                }
            }
        }
    });
    total
}

/// The next messages, with the number of the batch.
fn next_batch(source: &Mutex<(u64, impl Iterator<Item = u64>)>) -> Option<(u64, Vec<u64>)> {
    let mut source = source.lock().unwrap_or_else(PoisonError::into_inner);
    let (number, messages) = &mut *source;
    let size = if *number < 8 { FIRST_BATCH } else { BATCH };
    let batch: Vec<u64> = messages.take(size).collect();
    *number += 1;
    (!batch.is_empty()).then(|| (*number - 1, batch))
}
