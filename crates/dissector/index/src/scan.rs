//! Reading many messages again, on all cores.

use std::sync::atomic::{AtomicBool, Ordering};

use kafkascope_pipeline::pool::{Feeder, Pool};
use kafkascope_pipeline::{Renderer, Report, Rows};

use super::{MessageBuffer, MessageIndex};

/// Messages that a thread takes at once. The first batches are smaller, so that the first results appear soon.
const BATCH: usize = 256;
const FIRST_BATCH: usize = 16;
/// Bytes after which a batch is full, so that a few large messages are spread over the threads too.
const BATCH_SIZE: usize = 256 << 10;

/// How far reading has got.
#[derive(Debug, Clone, Copy, Default)]
pub struct Progress {
    /// Number of messages read.
    pub done: u64,
    /// Number of messages that couldn't be read.
    pub unreadable: u64,
}

/// Reads messages, and adds them to a report in order. Ends early if the report is done or `cancelled` is set.
///
/// In contrast to [the pipeline](kafkascope_pipeline::run), each thread reads its messages by itself.
pub fn scan<'p, R: Report<'p>>(
    index: &MessageIndex<'p>,
    mut numbers: impl Iterator<Item = u64>,
    cancelled: &AtomicBool,
    report: &mut R,
    mut on_progress: impl FnMut(Progress),
) -> Progress {
    let is_done = &AtomicBool::new(false);
    let is_over = &|| is_done.load(Ordering::Relaxed) || cancelled.load(Ordering::Relaxed);
    let worker = |_| {
        let (mut renderer, mut buffer) = (report.renderer(), MessageBuffer::sequential());
        move |_, batch: &mut Vec<u64>| {
            index.indexing.give_way();
            let (mut part, mut progress) = (Default::default(), Progress::default());
            for number in batch.drain(..).take_while(|_| !is_over()) {
                match index.message(number, &mut buffer) {
                    Ok(message) => _ = renderer.message(&message, Rows::of_match(), &mut part, &mut |_| {}),
                    Err(_) if number <= index.forgotten().messages => {}
                    Err(_) => progress.unreadable += 1,
                }
                progress.done += 1;
            }
            (part, progress)
        }
    };
    let pool = Pool::new(index.jobs(), Feeder::Idle);
    let mut batches = (0..)
        .map(|batch| next_batch(index, &mut numbers, if batch < 8 { FIRST_BATCH } else { BATCH }))
        .take_while(|(batch, _)| !batch.is_empty())
        .fuse();
    let budget = report.budget();
    let mut total = Progress::default();
    pool.run((0..pool.workers()).map(worker).collect(), || {
        while !is_over() && !pool.is_closed() {
            let push = |(batch, size)| pool.push_sized(batch, size, budget);
            let has_added = !pool.is_full() && batches.next().map(push).is_some();
            if pool.is_empty() {
                break;
            }
            // A batch that was cut short isn't merged.
            for (mut part, progress) in pool.pop(!has_added).into_iter().take_while(|_| !is_over()) {
                // Only writing could fail.
                let _ = report.merge(&mut part);
                total.done += progress.done;
                total.unreadable += progress.unreadable;
                on_progress(total);
                is_done.store(report.is_done(), Ordering::Relaxed);
            }
        }
    });
    total
}

/// Takes the numbers of up to `count` messages. Returns them with the size of these messages.
fn next_batch(index: &MessageIndex<'_>, numbers: &mut dyn Iterator<Item = u64>, count: usize) -> (Vec<u64>, usize) {
    let mut batch = Vec::with_capacity(count);
    let mut size = 0;
    while batch.len() < count
        && size < BATCH_SIZE
        && let Some(number) = numbers.next()
    {
        size += index.entry(number).map_or(0, |entry| entry.size as usize);
        batch.push(number);
    }
    (batch, size)
}
