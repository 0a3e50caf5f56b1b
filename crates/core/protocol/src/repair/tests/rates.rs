//! How often mistakes are named, in messages of all APIs.

use fastrand::Rng;
use kafkascope_base::work;

use super::mutations::{KINDS, Mutant, mutant, mutants};
use crate::dissect::{DecodeOptions, MessageLayout};
use crate::encode::{RandomOptions, random_frame};
use crate::protocol::{ApiKey, Catalog, Side};
use crate::repair::{FIRST_STEPS, Kind, MAX_STEPS, Repair, Repairer, STEPS_PER_BYTE, fits};

/// Whether a repair restores the bytes that the sender meant, or names the mistake and its field.
fn is_right(catalog: &Catalog, mutant: &Mutant<'_>, kind: Kind, repair: &Repair) -> bool {
    let [mistake] = repair.mistakes.as_slice() else { return false };
    let (_, frame) = repair.apply(catalog, &mutant.layout, &mutant.frame).unwrap();
    match mistake.kind {
        // A field that isn't in other versions can be missing.
        Kind::Version => {
            kind == Kind::Version
                || kind == Kind::MissingField && mutant.path.ends_with(mistake.text.rsplit(' ').next().unwrap())
        }
        _ => frame == mutant.original && kind != Kind::Version || mistake.kind == kind && mistake.path == mutant.path,
    }
}

/// What is said about mistakes.
#[derive(Debug, Default)]
struct Rates {
    all: u32,
    /// A repair is stated as the mistake.
    named: u32,
    named_wrongly: u32,
    /// The fault is stated, and the right repair is among the possible ones, or isn't.
    suggested: u32,
    suggested_wrongly: u32,
    only_fault: u32,
}

fn rates(kinds: &[Kind], rounds: u32) -> Rates {
    let catalog = Catalog::builtin();
    let options = DecodeOptions { show_secrets: true, ..DecodeOptions::new(&catalog) };
    let mut dice = Rng::with_seed(59_481);
    let mut rates = Rates::default();
    for kind in kinds {
        let mutants = mutants(&catalog, *kind, rounds * kafkascope_testing::thoroughness(), &mut dice);
        assert!(mutants.len() >= 50, "{kind:?}");
        for mutant in mutants {
            let diagnosis = Repairer::default().diagnose(options, &mutant.layout, &mutant.frame).unwrap();
            let has_right_one = diagnosis.repairs.iter().any(|repair| is_right(&catalog, &mutant, *kind, repair));
            rates.all += 1;
            match (diagnosis.sure_repair(), has_right_one) {
                (Some(_), true) => rates.named += 1,
                (Some(_), false) => {
                    rates.named_wrongly += 1;
                    let plan = mutant.layout.body.unwrap();
                    println!("{kind:?} at {} of {} v{}: {}", mutant.path, plan.name, plan.version, diagnosis.text());
                }
                (None, true) => rates.suggested += 1,
                (None, false) if diagnosis.repairs.is_empty() => rates.only_fault += 1,
                (None, false) => rates.suggested_wrongly += 1,
            }
        }
    }
    println!("{rates:?}");
    rates
}

#[test]
fn known_mistakes_are_named_or_suggested() {
    let Rates { all, named, named_wrongly, suggested, .. } = rates(&KINDS, 2);
    assert!(named * 2 >= all && (named + suggested) * 10 >= all * 9 && named_wrongly * 400 <= all);
}

#[test]
fn unknown_mistakes_are_rarely_named() {
    let Rates { all, named_wrongly, .. } = rates(&[Kind::Unexplained], 8);
    assert!(named_wrongly * 25 <= all);
}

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
        assert!(diagnosis.lines(frame).iter().all(|line| kafkascope_base::text::is_printable_ascii(line)));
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
