//! Filters that are the same by the laws of logic select the same. This needs no reference, so it can't share a mistake.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use fastrand::Rng;
use kafkascope::Capture;
use kafkascope_index::matching::matching;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_testing::{catalog, random_trials, report};

use super::{SEVERAL_TOPICS, Traffic, drawing};

/// Tries the laws on drawn conditions. `select` returns what a filter selects.
fn check<T: Ord + Clone>(traffic: &Traffic, select: impl Fn(&str) -> BTreeSet<T>) {
    let known = RefCell::new(BTreeMap::new());
    let select = |text: &str| known.borrow_mut().entry(text.to_owned()).or_insert_with(|| select(text)).clone();
    let (mut problems, mut telling) = (Vec::new(), 0);
    let seeds = random_trials(0..100_000, 12);
    for seed in &seeds {
        let random = &mut Rng::with_seed(*seed);
        let [a, b, mut c] = drawing::on_parts(&traffic.exchanges, random);
        if random.u8(..3) == 0 {
            c = format!("({})", drawing::filter(&traffic.exchanges, random));
        }
        let (both, all) = (format!("{a} {b}"), format!("{a} {b} {c}"));
        let union = |one: &str, other: &str| &select(one) | &select(other);
        let laws = [
            ("order", format!("{c} {b} {a}"), select(&all)),
            ("repetition", format!("{a} {b} {a}"), select(&both)),
            ("parentheses", format!("({a} {b}) {c}"), select(&all)),
            ("distribution", format!("{a} ({b} or {c})"), union(&both, &format!("{a} {c}"))),
            ("union", format!("({both}) or {c}"), union(&both, &c)),
            ("complement", format!("not ({all})"), &select("index>0") - &select(&all)),
            ("De Morgan", format!("{a} not ({b} or {c})"), select(&format!("{a} not {b} not {c}"))),
        ];
        for (law, text, expected) in laws {
            if select(&text) != expected {
                problems.push(format!("{law}: {text} selects {} instead of {}", select(&text).len(), expected.len()));
            }
        }
        // Negations and counts follow the smallest part that the filter names.
        let follows_parts = both.contains("!=") || both.contains("records=") || both.contains("records<");
        if !follows_parts && !select(&all).is_subset(&select(&both)) {
            problems.push(format!("{all} selects more than {both}"));
        }
        telling += usize::from(!select(&both).is_empty());
    }
    report(&problems);
    assert!(telling * 4 > seeds.len(), "only {telling} of {} pairs of conditions select anything", seeds.len());
}

fn filtered(text: &str) -> Capture {
    Capture::open(SEVERAL_TOPICS).unwrap().with_filter(text).unwrap()
}

#[test]
fn the_laws_hold_for_messages() {
    check(&Traffic::read(SEVERAL_TOPICS), |text| filtered(text).map(|message| message.unwrap().number).collect());
}

#[test]
fn the_laws_hold_for_exchanges() {
    let traffic = Traffic::read(SEVERAL_TOPICS);
    let index = traffic.index();
    check(&traffic, |text| BTreeSet::from_iter(matching(&index, DecodeOptions::new(catalog()), drawing::parse(text))));
}

#[test]
fn the_laws_hold_for_records() {
    check(&Traffic::read(SEVERAL_TOPICS), |text| {
        let records = filtered(text).records().unwrap().map(Result::unwrap);
        records.map(|record| (record.message, record.topic, record.partition, record.offset)).collect()
    });
}
