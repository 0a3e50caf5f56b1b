use kafkascope_protocol::protocol::Catalog;

use crate::filter::elements::{Kind, TopicKey};
use crate::filter::{Condition, ConditionSet, Conditions, Elements, Field, Filter};
use crate::zone::Zone;

/// A topic, a partition, its error code and its number of records.
type Partition = (&'static str, i64, i64, u64);

/// What the conditions of a filter say about a message with these partitions.
fn evaluate(filter: &Filter, partitions: &[Partition]) -> (Conditions, Elements) {
    let (mut elements, mut met) = (Elements::default(), ConditionSet::EMPTY);
    for &(topic, partition, error, records) in partitions {
        let own = filter.select(|condition| match condition.field {
            Field::Topic => condition.accepts_text(topic.as_bytes()),
            Field::Partition => condition.accepts_number(partition),
            Field::Error => error != 0 && condition.accepts_number(error),
            _ => false,
        });
        met.insert_all(own);
        elements.enter(Kind::Struct);
        elements.set_topic(TopicKey::new(Some(topic.as_bytes()), None));
        elements.set_partition(partition);
        elements.add_met(own.intersection(filter.binding.bound));
        elements.add_records(records);
        elements.leave();
    }
    elements.is_counted = true;
    let sum = partitions.iter().map(|partition| partition.3).sum::<u64>().cast_signed();
    met.insert_all(filter.select(|one: &Condition| one.field == Field::Records && one.accepts_count(sum)));
    met.insert_all(filter.conditions_on(&Field::Tls));
    (Conditions { evaluated: ConditionSet::ALL, met }, elements)
}

#[test]
fn conditions_are_about_the_same_element() {
    let catalog = Catalog::builtin();
    let message = [("a", 1, 0, 2), ("a", 2, 0, 3), ("b", 2, 6, 0), ("b", 4, 0, 9), ("c", 7, 3, 0)];
    let matching = [
        "topic=a partition=1",
        "topic=a topic=b",
        "topic=a topic=b partition=2",
        "topic=a partition=1 partition=2",
        "(topic=a partition=1) or (topic=b partition=1)",
        "topic=b topic!=d partition=4",
        "topic=a not (topic=d or error)",
        "records>8 (partition=1 or topic=b)",
        "records=14 (partition=1 or tls)",
        "topic=a records<6",
        "topic in {a, b} error",
        "topic=a (partition=4 or tls)",
        "topic=a not error",
        "topic=a partition!=4",
        "topic=b partition=4 not error",
        "topic!=a error",
        "error not topic in {a, b}",
        "not (topic=a partition=4)",
        "topic=a records=5",
        "topic=a partition=2 records=3",
        "topic=c not records",
        "records=14 error",
        "partition>2 partition<5",
    ];
    let others = [
        "topic=a partition=4",
        "topic=a error",
        "partition=1 error=6",
        "topic=a topic=b partition=1",
        "topic=a partition=1 partition=4",
        "(topic=a partition=4) (topic=b partition=1)",
        "topic=a (partition=4 or error)",
        "(topic=a partition=1) (topic=b partition=4)",
        "topic=a partition=1 topic=b partition=4",
        "topic=a topic!=b partition=1",
        "partition=1 partition!=4 topic=a",
        "records>9 (partition=1 or topic=b)",
        "records<6",
        "topic=b not error",
        "topic=a topic!=b",
        "topic=a partition=1 partition!=2",
        "topic=b error error!=6",
        "error not topic in {b, c}",
        "not (topic=a partition=1)",
        "topic=a records>5",
        "topic=c records",
        "partition>4 partition<7",
    ];
    for (texts, expected) in [(&matching[..], true), (&others[..], false)] {
        for text in texts {
            let filter = Filter::parse(text, &catalog, &Zone::utc()).unwrap();
            let (conditions, elements) = evaluate(&filter, &message);
            assert_eq!(filter.matches(conditions, [&elements]), expected, "{text}");
        }
    }
}

fn random_filter(random: &mut fastrand::Rng, depth: u32) -> String {
    const CONDITIONS: [&str; 10] =
        ["topic=a", "topic=b", "topic=*", "partition=1", "partition>0", "error", "error=2", "records>1", "tls", "gap"];
    let kind = if depth == 0 { 0 } else { random.u8(..6) };
    let mut inner = || random_filter(random, depth - 1);
    match kind {
        1 => format!("not {}", inner()),
        2 => format!("({} or {})", inner(), inner()),
        3 => format!("({} and {})", inner(), inner()),
        4 => format!("({} and {} and {})", inner(), inner(), inner()),
        _ => CONDITIONS[random.usize(..CONDITIONS.len())].to_owned(),
    }
}

#[test]
fn shortcuts_agree_with_trees() {
    let (catalog, mut random) = (Catalog::builtin(), fastrand::Rng::with_seed(1));
    for _ in 0..500 {
        let text = random_filter(&mut random, 3);
        let filter = Filter::parse(&text, &catalog, &Zone::utc()).unwrap();
        for count in [1, 1, 2, 3, 4, 5] {
            let partition =
                |_| (["a", "b", "c"][random.usize(..3)], random.i64(0..3), random.i64(0..3), random.u64(..3));
            let message: Vec<Partition> = (0..count).map(partition).collect();
            let (conditions, elements) = evaluate(&filter, &message);
            let matches = filter.matches(conditions, [&elements]);
            // Binding all conditions must not change the result.
            let mut strict = filter.clone();
            strict.binding.bound = ConditionSet::ALL;
            strict.binding.counts = filter.conditions_on(&Field::Records);
            let (all, elements) = evaluate(&strict, &message);
            let tree = strict.tree(all.met, ConditionSet::ALL, [&elements]);
            assert_eq!(strict.binding.matches(&strict.expression, &tree), matches, "{text} {message:?}");
            // With a single partition, there is nothing to tell apart.
            if count == 1 {
                assert_eq!(filter.expression.evaluate(conditions), Some(matches), "{text} {message:?}");
            }
        }
    }
}

/// Each has hundreds of millions of lists, and only its last conditions rule them out.
#[test]
fn many_ors_are_not_multiplied_out() {
    let message: Vec<Partition> =
        (0..60).map(|number| (if number % 2 == 0 { "a" } else { "b" }, number, 6, 1)).collect();
    let ors = |or: &dyn Fn(i64) -> String| (0..26).map(or).collect::<Vec<_>>().join(" ");
    let bounds = ors(&|number| format!("(partition>{number} or partition>={number})"));
    let values = ors(&|number| format!("(partition={} or partition={})", 4 * (number % 15), 4 * (number % 15) + 2));
    let catalog = Catalog::builtin();
    for (ors, rest, expected) in [
        (&bounds, "not error", false),
        (&bounds, "records=30", false),
        (&bounds, "(partition<3 or not error)", false),
        (&bounds, "(topic=a or topic=c) (topic=b or topic=d) (partition=58 or partition=59)", false),
        (&bounds, "topic=b error", true),
        (&values, "not error", false),
        (&values, "(topic=b or records>1)", false),
        (&values, "(topic=b or topic=a) partition!=1", false),
        (&values, "(topic=b or topic=a) error", true),
    ] {
        for text in [format!("{ors} {rest}"), format!("{rest} {ors}")] {
            let filter = Filter::parse(&text, &catalog, &Zone::utc()).unwrap();
            let (conditions, elements) = evaluate(&filter, &message);
            assert_eq!(filter.matches(conditions, [&elements]), expected, "{text}");
        }
    }
}

#[test]
fn keeps_one_of_similar_records() {
    let mut elements = Elements::default();
    elements.enter(Kind::Batch(0));
    for record in 0..100_000 {
        elements.enter(Kind::Item);
        elements.add_met(ConditionSet::from_tag(record % 4));
        for header in 0..record % 3 {
            elements.enter(Kind::Item);
            elements.add_met(ConditionSet::one(2 + header as u8));
            elements.leave();
        }
        elements.leave();
    }
    assert!(elements.size() < 10_000);
}
