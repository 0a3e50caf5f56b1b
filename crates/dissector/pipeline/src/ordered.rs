//! Spreads the pieces of one long result over threads.

use std::num::NonZeroUsize;

use crate::pool::{Feeder, Pool};

/// Turns each item into a result on one of `jobs` threads, and consumes the results in order on this one. It ends at the
/// first error.
///
/// Each thread gets a function from `new_fill`. That overwrites a consumed result, whose memory it can use again. Besides the
/// one that is being consumed, only one result more than `jobs` is under way, so they may be large.
pub fn fill_in_order<I: Default + Send, R: Default + Send, F: FnMut(&I, &mut R) + Send, E>(
    jobs: NonZeroUsize,
    items: impl Iterator<Item = I>,
    new_fill: impl Fn() -> F,
    mut consume: impl FnMut(&mut R) -> Result<(), E>,
) -> Result<(), E> {
    let mut items = items.fuse();
    if jobs == NonZeroUsize::MIN {
        let (mut fill, mut result) = (new_fill(), R::default());
        return items.try_for_each(|item| {
            fill(&item, &mut result);
            consume(&mut result)
        });
    }
    let pool = &Pool::<I, R>::new(jobs, Feeder::Idle);
    let worker = |_| {
        let mut fill = new_fill();
        move |_, item: &mut I| {
            let mut result = pool.spare_part();
            fill(item, &mut result);
            result
        }
    };
    pool.run((0..pool.workers()).map(worker).collect(), || {
        for item in items.by_ref().take(pool.workers() + 1) {
            pool.push(item);
        }
        while !pool.is_empty() {
            for mut result in pool.pop(true) {
                if let Some(item) = items.next() {
                    pool.push(item);
                }
                consume(&mut result)?;
                pool.recycle(result);
            }
        }
        Ok(())
    })
}
