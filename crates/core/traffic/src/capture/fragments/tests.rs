use super::*;

fn ip(host: u8, payload: &[u8]) -> Ip<'_> {
    let address = |last| IpAddr::from([10, 0, 0, last]);
    Ip {
        hop_limit: 64,
        label: 0,
        source: address(host),
        destination: address(99),
        protocol: ip_number::TCP,
        payload,
        missing: 0,
        fragment: None,
    }
}

fn at(seconds: i64) -> Time {
    Time::from_nanoseconds(seconds * Time::SECOND)
}

fn fragment(identification: u32, offset: usize, more: bool) -> Fragment {
    Fragment { identification, offset, more }
}

#[test]
fn first_copy_wins() {
    let mut fragments = FragmentBuffer::default();
    assert!(fragments.add(&ip(1, &[1; 16]), fragment(1, 8, true), at(0)).is_none());
    // Fragments that contain the first one, are inside it, or start before it.
    assert!(fragments.add(&ip(1, &[2; 32]), fragment(1, 0, true), at(0)).is_none());
    assert!(fragments.add(&ip(1, &[3; 8]), fragment(1, 8, true), at(0)).is_none());
    let whole = fragments.add(&ip(1, &[4; 12]), fragment(1, 24, false), at(0)).unwrap();
    assert_eq!(whole.0, ip_number::TCP);
    assert_eq!(whole.1, [&[2; 8][..], &[1; 16], &[2; 8], &[4; 4]].concat());
    // Copies are ignored; other data starts a new datagram with the same number.
    assert!(fragments.add(&ip(1, &[1; 16]), fragment(1, 8, true), at(1)).is_none());
    assert_eq!(fragments.lost(), 0);
    assert!(fragments.add(&ip(1, &[5; 8]), fragment(1, 0, true), at(1)).is_none());
    assert_eq!(
        fragments.add(&ip(1, &[6; 3]), fragment(1, 8, false), at(1)).unwrap().1,
        [5, 5, 5, 5, 5, 5, 5, 5, 6, 6, 6]
    );
    fragments.finish();
    assert_eq!((fragments.lost(), fragments.bytes), (0, 0));
}

#[test]
fn duplicate_last_fragment_completes_datagram() {
    let mut fragments = FragmentBuffer::default();
    assert!(fragments.add(&ip(1, &[1; 16]), fragment(1, 0, true), at(0)).is_none());
    assert_eq!(fragments.add(&ip(1, &[2; 8]), fragment(1, 8, false), at(0)).unwrap().1, [1; 16]);
}

#[test]
fn rejects_invalid_fragments() {
    let mut fragments = FragmentBuffer::default();
    let refused = |fragments: &mut FragmentBuffer, payload: &[u8], fragment| {
        let before = fragments.lost();
        assert!(fragments.add(&ip(1, payload), fragment, at(0)).is_none());
        assert_eq!(fragments.lost(), before + 1);
    };
    refused(&mut fragments, &[], fragment(1, 0, true));
    refused(&mut fragments, &[], fragment(1, 8, false));
    refused(&mut fragments, &[1; 9], fragment(1, 0, true));
    refused(&mut fragments, &[1; 8], fragment(1, 65_528, false));
    assert!(fragments.datagrams.is_empty());
    // Data after the end, a second end, and an end before received data.
    assert!(fragments.add(&ip(1, &[1; 8]), fragment(1, 16, false), at(0)).is_none());
    refused(&mut fragments, &[1; 8], fragment(1, 24, true));
    refused(&mut fragments, &[1; 8], fragment(1, 16, true));
    refused(&mut fragments, &[1; 8], fragment(1, 8, false));
    assert!(fragments.add(&ip(1, &[1; 8]), fragment(2, 32, true), at(0)).is_none());
    refused(&mut fragments, &[1; 8], fragment(2, 8, false));
    fragments.finish();
}

#[test]
fn limits_memory() {
    let mut random = fastrand::Rng::with_seed(5);
    let mut fragments = FragmentBuffer::default();
    let payload = vec![7; 1400];
    for number in 0..6_000_u32 {
        // Fragments at the end of datagrams that are never complete, so that each takes as much memory as possible.
        let offset = if random.bool() { 64_000 } else { random.usize(..8000) * 8 };
        let identification = if random.bool() { number } else { number / 2 };
        fragments.add(&ip(random.u8(..), &payload), fragment(identification, offset, random.bool()), at(number.into()));
        assert!(fragments.order.len() <= MAX_DATAGRAMS && fragments.datagrams.len() <= MAX_DATAGRAMS);
        assert!(fragments.bytes < MAX_BYTES + 2 * MAX_LENGTH, "{}", fragments.bytes);
    }
    // All at once.
    for number in 0..5_000_u32 {
        fragments.add(&ip(1, &payload), fragment(number, 64_000, true), at(100_000));
        assert!(fragments.order.len() <= MAX_DATAGRAMS);
        assert!(fragments.bytes < MAX_BYTES + 2 * MAX_LENGTH, "{}", fragments.bytes);
    }
    // One datagram with the maximum number of fragments that aren't adjacent.
    for offset in (0..8190).step_by(2) {
        fragments.add(&ip(2, &[1; 8]), fragment(1, offset * 8, true), at(100_000));
    }
    fragments.finish();
    assert_eq!((fragments.bytes, fragments.datagrams.len()), (0, 0));
    assert!(fragments.lost() > 7_000);
}

#[test]
fn old_fragments_expire() {
    let mut fragments = FragmentBuffer::default();
    assert!(fragments.add(&ip(1, &[1; 8]), fragment(1, 0, true), at(0)).is_none());
    assert!(fragments.add(&ip(1, &[2; 8]), fragment(1, 8, false), at(31)).is_none());
    assert_eq!(fragments.lost(), 1);
    assert_eq!(fragments.add(&ip(1, &[3; 8]), fragment(1, 0, true), at(31)).unwrap().1[..8], [3; 8]);
}
