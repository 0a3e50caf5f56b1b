//! Models and rules survive any values and times.

use kafkascope_testing::capture_path;

use super::scenario::check;

/// Overwrites some payloads of a little-endian pcap file with extreme numbers, and moves some packets in time.
fn damage(capture: &mut [u8], random: &mut fastrand::Rng) {
    const HEADERS: usize = 16 + 66 + 12;
    let mut rest = &mut capture[24..];
    while let Some(length) = rest.get(8..12).map(|bytes| u32::from_le_bytes(bytes.try_into().unwrap())) {
        let (record, after) = rest.split_at_mut(16 + length as usize);
        if record.len() > HEADERS + 8 && random.u8(..4) == 0 {
            let number = random.choice([i64::MAX, i64::MIN, -1, 0, 0x1b << 56]).unwrap().to_be_bytes();
            let (start, size) = (random.usize(HEADERS..record.len() - 8), 1 << random.u8(..4));
            record[start..start + size].copy_from_slice(&number[..size]);
        }
        if random.u8(..50) == 0 {
            record[0] = random.u8(..);
        }
        rest = after;
    }
}

#[test]
fn findings_of_damaged_captures_are_printable() {
    let (mut random, mut count) = (fastrand::Rng::with_seed(1), 0);
    let own =
        ["open-transaction", "stale-leader", "growing-lag", "offset-out-of-range", "cooperative-churn", "throttling"];
    for name in own.into_iter().chain(["28-zk"]) {
        for _ in 0..4 * kafkascope_testing::thoroughness() {
            let mut capture = std::fs::read(capture_path(name)).unwrap();
            damage(&mut capture, &mut random);
            for finding in check(capture) {
                assert!(
                    !(finding.summary + &finding.filter).contains(char::is_control),
                    "{name}: {}",
                    finding.info.name
                );
                count += 1;
            }
        }
    }
    assert!(count > 33, "{count}");
}
