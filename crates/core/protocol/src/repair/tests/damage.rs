//! The search on random damage, and its work on large messages.

use fastrand::Rng;
use kafkascope_base::work;

use super::mutations::{Mutant, mutant};
use crate::dissect::{DecodeOptions, MessageLayout};
use crate::encode::{RandomOptions, random_frame};
use crate::protocol::{ApiKey, Catalog, Side};
use crate::repair::{FIRST_STEPS, Kind, MAX_STEPS, Repairer, STEPS_PER_BYTE, fits};

#[test]
fn repairs_of_random_damage_fit_and_are_printable() {
    let (catalog, mut dice) = (Catalog::builtin(), Rng::with_seed(7));
    let mut repaired = 0;
    for (api, side) in catalog.apis().iter().flat_map(|api| [(api, Side::Request), (api, Side::Response)]) {
        let version = catalog.api_versions(api.key, side).last;
        let random = RandomOptions { elements: 2, length: 8, unknown_tags: true };
        let Some(mut frame) = random_frame(&catalog, api.key, side, version, &mut || dice.u64(..), &random) else {
            continue;
        };
        let at = dice.usize(..frame.len());
        frame.splice(at..frame.len().min(at + dice.usize(..3)), (0..dice.usize(..3)).map(|_| dice.u8(..3)));
        let layout = MessageLayout::new(&catalog, catalog.api_plan(api.key, side, version).unwrap(), side);
        let layout = MessageLayout { has_size: false, ..layout };
        let frame = frame.get(4..).unwrap_or_default();
        let Some(diagnosis) = Repairer::default().diagnose(DecodeOptions::new(&catalog), &layout, frame) else {
            continue;
        };
        assert!(diagnosis.lines(frame).iter().all(kafkascope_base::text::is_printable_ascii));
        for repair in &diagnosis.repairs {
            let (layout, frame) = repair.apply(&catalog, &layout, frame).unwrap();
            assert!(fits(&layout, &frame), "{}", repair.text());
            repaired += 1;
        }
    }
    assert!(repaired > 20, "{repaired}");
}

#[test]
fn work_is_bounded_and_equal_messages_are_searched_once() {
    let (catalog, mut dice) = (Catalog::builtin(), Rng::with_seed(3));
    let plan = catalog.api_plan(ApiKey::METADATA, Side::Response, 12).unwrap();
    let Mutant { layout, mut frame, .. } = mutant(&catalog, plan, Side::Response, Kind::Notation, &mut dice).unwrap();
    let mut repairer = Repairer::default();
    let mut diagnose = |frame: &[u8]| {
        work::take();
        (repairer.diagnose(DecodeOptions::new(&catalog), &layout, frame).unwrap().text(), work::take() as u64)
    };
    let (text, steps) = diagnose(&frame);
    assert!((1..=FIRST_STEPS + STEPS_PER_BYTE * frame.len() as u64).contains(&steps), "{steps}");
    frame[7] += 1;
    assert_eq!(diagnose(&frame), (text, 0));
    // 100,000 brokers, and nothing after them.
    let mut large = [&[0; 13][..], &[0xa1, 0x8d, 0x06], &b"\0\0\0\x01\x02h\0\0\0\x01\0\0".repeat(100_000)].concat();
    let size = large.len() as u32 - 4;
    large[..4].copy_from_slice(&size.to_be_bytes());
    assert!(diagnose(&large).1 <= MAX_STEPS);
}
