//! How often mistakes are named, in messages of all APIs.

use fastrand::Rng;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_protocol::repair::{Kind, Repair, Repairer};

use crate::mutations::{KINDS, Mutant, mutants};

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
