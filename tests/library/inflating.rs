//! The workers of a pool share a budget for what they decompress.

use std::io::Write;
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use kafkascope_pipeline::Budget;
use kafkascope_pipeline::pool::{Feeder, Pool};
use kafkascope_protocol::dissect::{Codec, inflate};

const JOBS: usize = 16;

fn compressed_zeros(size: usize) -> [(Codec, Vec<u8>); 3] {
    let zeros = vec![0; size];
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(&zeros).unwrap();
    let blocks = lz4_flex::frame::FrameInfo::new().block_size(lz4_flex::frame::BlockSize::Max64KB);
    let mut lz4 = lz4_flex::frame::FrameEncoder::with_frame_info(blocks, Vec::new());
    lz4.write_all(&zeros).unwrap();
    let zstd = zstd::encode_all(zeros.as_slice(), 1).unwrap();
    [(Codec::GZIP, gzip.finish().unwrap()), (Codec::LZ4, lz4.finish().unwrap()), (Codec::ZSTD, zstd)]
}

/// Gives each worker a batch that inflates to `size` bytes, and returns how many have held theirs at the same time. Each holds
/// it until `expected` workers have done so, and a moment longer, in which too many would show.
fn most_at_once(size: usize, codec: Codec, data: &[u8], expected: usize) -> usize {
    let pool = Pool::<(), usize>::new(NonZeroUsize::new(JOBS).unwrap(), Feeder::Idle);
    let (holding, most) = (AtomicUsize::new(0), AtomicUsize::new(0));
    let deadline = Instant::now() + Duration::from_mins(2);
    let work = |_, (): &mut ()| {
        let mut inflated = Vec::new();
        inflate(codec, 2, data, u32::MAX, &mut inflated).unwrap();
        most.fetch_max(holding.fetch_add(1, Ordering::SeqCst) + 1, Ordering::SeqCst);
        while most.load(Ordering::SeqCst) < expected && Instant::now() < deadline {
            thread::sleep(Duration::from_millis(1));
        }
        thread::sleep(Duration::from_millis(20));
        holding.fetch_sub(1, Ordering::SeqCst);
        inflated.len()
    };
    let sizes: Vec<usize> = pool.run(vec![work; JOBS], || {
        (0..JOBS).for_each(|_| pool.push_sized((), data.len(), Budget::TREES));
        (0..JOBS).flat_map(|_| pool.pop(true)).collect()
    });
    assert_eq!(sizes, [size; JOBS]);
    most.into_inner()
}

#[test]
fn only_two_workers_hold_more_than_the_budget() {
    let size = 7 << 20;
    for (codec, data) in compressed_zeros(size) {
        assert_eq!(most_at_once(size, codec, &data, 2), 2, "{}", codec.name());
    }
}

#[test]
fn all_workers_hold_small_batches() {
    let size = 100 << 10;
    for (codec, data) in compressed_zeros(size) {
        assert_eq!(most_at_once(size, codec, &data, JOBS), JOBS, "{}", codec.name());
    }
}
