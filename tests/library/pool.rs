//! The threads of the pipeline.

use std::cell::Cell;
use std::num::NonZeroUsize;
use std::panic::catch_unwind;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::channel;
use std::thread;
use std::time::Duration;

use kafkascope_pipeline::pool::{Feeder, Pool};
use kafkascope_pipeline::{Budget, fill_in_order};

/// The size from which the pool takes a batch for heavy.
const HEAVY: usize = 2 << 20;

fn pool() -> Pool<u32, u32> {
    Pool::new(NonZeroUsize::new(2).unwrap(), Feeder::Idle)
}

/// Whether a function ends with a panic instead of hanging.
fn panics(function: fn()) -> bool {
    let (done, ended) = channel();
    thread::spawn(move || done.send(catch_unwind(function).is_err()));
    ended.recv_timeout(Duration::from_mins(2)) == Ok(true)
}

#[test]
fn results_are_in_order() {
    let (pool, second_is_done) = (pool(), AtomicBool::new(false));
    let work = |_, batch: &mut u32| {
        while *batch == 1 && !second_is_done.load(Ordering::Relaxed) {
            thread::yield_now();
        }
        second_is_done.store(true, Ordering::Relaxed);
        *batch * 10
    };
    let results = pool.run(vec![work; 2], || {
        (1..=3).for_each(|batch| _ = pool.push(batch));
        (1..=3).flat_map(|_| pool.pop(true)).collect::<Vec<_>>()
    });
    assert_eq!(results, [10, 20, 30]);
}

#[test]
fn heavy_batches_fill_the_pool_once_all_workers_have_one() {
    for (jobs, size, expected) in [(2, 1, 8), (2, HEAVY, 4), (2, 100 * HEAVY, 3), (16, 1, 64), (16, 100 * HEAVY, 3)] {
        let pool = Pool::<u32, u32>::new(NonZeroUsize::new(jobs).unwrap(), Feeder::Idle);
        let mut pushed = 0;
        while !pool.is_full() && pushed < 100 {
            pool.push_sized(pushed, size, Budget::USUAL);
            pushed += 1;
        }
        assert_eq!(pushed, expected);
    }
}

#[test]
fn only_the_first_workers_take_large_batches() {
    let pool = Pool::<u32, u32>::new(NonZeroUsize::new(16).unwrap(), Feeder::Idle);
    let is_large = |batch: u32| batch.is_multiple_of(3);
    let worker = |number: u32| move |_, _: &mut u32| number;
    let takers = pool.run((1..=16).map(worker).collect(), || {
        for batch in 0..300 {
            pool.push_sized(batch, if is_large(batch) { 5 << 20 } else { 1 }, Budget::TREES);
        }
        (0..300).flat_map(|_| pool.pop(true)).collect::<Vec<_>>()
    });
    assert_eq!(takers.len(), 300);
    assert!((0..).zip(takers).all(|(batch, taker)| !is_large(batch) || taker <= 2));
}

#[test]
fn a_panic_of_the_feeder_ends_waiting_workers() {
    assert!(panics(|| {
        let pool = pool();
        let work = |turn, _: &mut u32| {
            // The first batch is never merged, so the second one never has its turn.
            pool.reserve(turn, usize::MAX / 2);
            0
        };
        pool.run(vec![work; 2], || {
            pool.push(1);
            pool.push(2);
            panic!("while reading");
        });
    }));
}

#[test]
fn a_feeder_that_returns_early_ends_waiting_workers() {
    let (done, ended) = channel();
    thread::spawn(move || {
        let (pool, (arrival, arrivals)) = (pool(), channel());
        let work = |turn, _: &mut u32| {
            arrival.send(()).unwrap();
            pool.reserve(turn, usize::MAX / 2);
            0
        };
        pool.run(vec![work; 2], || {
            (1..=2).for_each(|batch| _ = pool.push(batch));
            arrivals.iter().take(2).count()
        });
        done.send(())
    });
    ended.recv_timeout(Duration::from_mins(2)).unwrap();
}

#[test]
fn a_panic_of_a_worker_ends_the_waiting_feeder() {
    assert!(panics(|| {
        let pool = pool();
        pool.run(vec![|_, _: &mut u32| panic!("while working"); 2], || {
            pool.push(1);
            pool.pop(true);
        });
    }));
}

#[test]
fn consumes_in_order_up_to_the_first_error_with_few_results_ahead() {
    for jobs in [1, 2, 7] {
        let (taken, mut squares) = (Cell::new(0), Vec::new());
        let items = (1..=1000).inspect(|item| taken.set(*item));
        let square = |item: &usize, result: &mut usize| *result = item * item;
        let outcome = fill_in_order(
            NonZeroUsize::new(jobs).unwrap(),
            items,
            || square,
            |square| {
                squares.push(*square);
                assert!(taken.get() <= squares.len() + jobs + 1);
                if *square == 250_000 { Err("enough") } else { Ok(()) }
            },
        );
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
            || |item: &u32, result: &mut u32| *result = *item,
            |result| {
                results.push(*result);
                Ok(())
            },
        );
        assert!(outcome.is_ok() && results.into_iter().eq(0..count));
    }
}
