//! Spreads the pieces of one long result over threads.

use std::num::NonZeroUsize;

use crate::pool::{Feeder, Pool};

/// Turns each item into a result on one of `jobs` threads, and consumes the results in order on this one. It ends at the
/// first error.
///
/// `fill` overwrites a consumed result, whose memory it can use again. Besides the one that is being consumed, only one
/// result more than `jobs` is under way, so they may be large.
pub fn fill_in_order<I: Default + Send, R: Default + Send, E>(
    jobs: NonZeroUsize,
    items: impl Iterator<Item = I>,
    fill: impl Fn(&I, &mut R) + Sync,
    mut consume: impl FnMut(&mut R) -> Result<(), E>,
) -> Result<(), E> {
    let mut items = items.fuse();
    if jobs == NonZeroUsize::MIN {
        let mut result = R::default();
        return items.try_for_each(|item| {
            fill(&item, &mut result);
            consume(&mut result)
        });
    }
    let pool = Pool::<I, R>::new(jobs, Feeder::Idle);
    let worker = |_, item: &mut I| {
        let mut result = pool.spare_part();
        fill(item, &mut result);
        result
    };
    pool.run(vec![worker; pool.workers()], || {
        for item in items.by_ref().take(pool.workers() + 1) {
            pool.push(item);
        }
        while !pool.is_empty() && !pool.has_failed() {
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

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[test]
    fn consumes_in_order_up_to_the_first_error_with_few_results_ahead() {
        for jobs in [1, 2, 7] {
            let (taken, mut squares) = (Cell::new(0), Vec::new());
            let items = (1..=1000).inspect(|item| taken.set(*item));
            let square = |item: &usize, result: &mut usize| *result = item * item;
            let outcome = fill_in_order(NonZeroUsize::new(jobs).unwrap(), items, square, |square| {
                squares.push(*square);
                assert!(taken.get() <= squares.len() + jobs + 1);
                if *square == 250_000 { Err("enough") } else { Ok(()) }
            });
            assert_eq!(outcome, Err("enough"));
            assert!(squares.into_iter().eq((1..=500).map(|item| item * item)));
        }
    }

    #[test]
    fn ends_with_the_items() {
        for count in [0, 1, 3, 50] {
            let mut results = Vec::new();
            let outcome: Result<(), ()> = fill_in_order(
                NonZeroUsize::new(2).unwrap(),
                0..count,
                |item, result: &mut u32| *result = *item,
                |result| {
                    results.push(*result);
                    Ok(())
                },
            );
            assert!(outcome.is_ok() && results.into_iter().eq(0..count));
        }
    }
}
