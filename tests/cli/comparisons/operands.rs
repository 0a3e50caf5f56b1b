//! Each operator on each kind of operand, and on each type of field. The compiler asks for a kind that is added.

use std::net::SocketAddr;

use kafkascope_base::time::Time;
use kafkascope_query::filter::{Condition, FIELDS, FieldType, Filter, Operand, Operator, RowKind};
use kafkascope_query::zone::Zone;
use kafkascope_testing::{catalog, seeded};

use super::{NO_NUMBERS, ORDERINGS, Quarters, holds, spelling};

fn parse(text: &str) -> Result<Condition, String> {
    parse_for(RowKind::Messages, text, &Zone::utc())
}

fn parse_for(rows: RowKind, text: &str, zone: &Zone) -> Result<Condition, String> {
    let filter = Filter::parse_for(rows, text, catalog(), zone).map_err(|error| error.message)?;
    Ok(filter.conditions[0].clone())
}

/// A condition on a member of a value, which may have any type.
fn on_member(operator: Operator, value: &str) -> Condition {
    parse(&format!("value.x {} {value}", spelling(operator))).unwrap()
}

/// A drawn number in the forms that operands take.
struct Drawn {
    number: Quarters,
    text: String,
    whole: Quarters,
    duration: String,
    zone: Zone,
}

/// An operand, and what the laws say about it.
struct Sample<'d> {
    operand: Operand<'d>,
    /// The number that orderings and ranges take it for.
    counts_as: Option<Quarters>,
    /// It equals that number in any notation.
    is_number: bool,
    /// What patterns apply to.
    text: Option<String>,
}

impl Drawn {
    fn new(random: &mut fastrand::Rng) -> Self {
        let number = Quarters::draw(random);
        let (text, whole) = (number.text(random), Quarters::draw_whole(random));
        Self { number, text, whole, duration: format!("{}s", random.u8(1..)), zone: Zone::utc() }
    }

    /// The sample of the kind after another. Each kind names the next, so that none is left out.
    fn after(&self, previous: Option<Operand<'_>>) -> Option<Sample<'_>> {
        let (bytes, integer) = (self.text.as_bytes(), self.whole.integer());
        let printed = format!("{:?}", self.number.float());
        let number = |operand, number, text: Option<&str>| Sample {
            operand,
            counts_as: Some(number),
            is_number: true,
            text: text.map(str::to_owned),
        };
        let other = |operand, text: Option<&str>| Sample { counts_as: None, ..number(operand, self.whole, text) };
        Some(match previous {
            None => other(Operand::Null, None),
            Some(Operand::Null) => other(Operand::Bool(true), Some("true")),
            Some(Operand::Bool(_)) => number(Operand::Integer(integer), self.whole, None),
            Some(Operand::Integer(_)) => number(Operand::Code("TOPIC", integer), self.whole, Some("TOPIC")),
            Some(Operand::Code(..)) => number(Operand::Digits(bytes), self.number, Some(&self.text)),
            Some(Operand::Digits(_)) => number(Operand::Float(self.number.float() as f32), self.number, Some(&printed)),
            Some(Operand::Float(_)) => number(Operand::Double(self.number.float()), self.number, Some(&printed)),
            Some(Operand::Double(_)) => {
                Sample { is_number: false, ..number(Operand::Text(bytes), self.number, Some(&self.text)) }
            }
            Some(Operand::Text(_)) => other(Operand::Encoded(bytes), Some(&self.text)),
            Some(Operand::Encoded(_)) => other(Operand::Bytes(bytes), Some(&self.text)),
            Some(Operand::Bytes(_)) => number(Operand::Labeled(b"1970-01-02", integer), self.whole, Some("1970-01-02")),
            Some(Operand::Labeled(..)) => other(Operand::Duration(self.duration.as_bytes()), Some(&self.duration)),
            Some(Operand::Duration(_)) => {
                other(Operand::CaptureTime(Time::from_nanoseconds(integer), &self.zone), None)
            }
            // A member is never an address. `typed_fields_have_ranges_or_refuse_them` tries those.
            Some(Operand::CaptureTime(..) | Operand::Address(_)) => return None,
        })
    }

    fn samples(&self) -> impl Iterator<Item = Sample<'_>> {
        std::iter::successors(self.after(None), |sample| self.after(Some(sample.operand)))
    }
}

#[test]
fn each_kind_of_operand_follows_the_laws() {
    let mut random = seeded();
    for _ in 0..150 {
        let drawn = Drawn::new(&mut random);
        let wanted = if random.bool() { drawn.number } else { Quarters::draw(&mut random) };
        let typed = wanted.text(&mut random);
        let low = Quarters::draw_whole(&mut random);
        let high = Quarters::whole(low.integer() + random.i64(0..10));
        let range = parse(&format!("value.x in {{{}..{}}}", low.integer(), high.integer())).unwrap();
        let orderings = ORDERINGS.map(|operator| on_member(operator, &typed));
        let [equal, contains, matches] =
            [Operator::Equal, Operator::Contains, Operator::Matches].map(|operator| on_member(operator, &typed));
        let [null, exists] = ["value.x = null", "value.x"].map(|text| parse(text).unwrap());
        let expression = regex::Regex::new(&typed).unwrap();

        for Sample { operand, counts_as, is_number, text } in drawn.samples() {
            // A duration needs a unit, unless it is zero.
            if matches!(operand, Operand::Duration(_)) && wanted == Quarters(0) {
                continue;
            }
            let case = format!("{operand:?} and {typed}");
            for condition in &orderings {
                let operator = condition.operator;
                assert_eq!(condition.accepts(operand), holds(counts_as, operator, wanted), "{case}: {operator:?}");
            }
            let is_inside = counts_as.is_some_and(|number| (low..=high).contains(&number));
            assert_eq!(range.accepts(operand), is_inside, "{operand:?} in {low:?}..{high:?}");
            let is_equal = is_number && counts_as == Some(wanted) || text.as_ref() == Some(&typed);
            assert_eq!(equal.accepts(operand), is_equal, "{case}");
            assert_eq!(contains.accepts(operand), text.as_ref().is_some_and(|text| text.contains(&typed)), "{case}");
            assert_eq!(matches.accepts(operand), text.is_some_and(|text| expression.is_match(&text)), "{case}");
            let is_null = matches!(operand, Operand::Null);
            assert_eq!([null.accepts(operand), exists.accepts(operand)], [is_null, !is_null], "{operand:?}");
        }
    }
}

#[test]
fn other_text_is_neither_less_nor_greater_than_a_number() {
    for number in ["0", "-5", "99.50", "1000", "2025", "1e3", "123456789012345678901234567890"] {
        for condition in ORDERINGS.map(|operator| on_member(operator, number)) {
            for text in NO_NUMBERS {
                assert!(!condition.accepts(Operand::Text(text.as_bytes())), "{text:?} {condition:?}");
            }
        }
    }
}

#[test]
fn dates_and_durations_have_an_order() {
    let date = Operand::Text(b"2026-09-21T10:00:00.000Z");
    let day = Operand::Labeled(b"2026-09-21", 20_717);
    for (condition, operand, expected) in [
        (">= 2026-09-21", date, true),
        ("< 2026-09-21T11:00:00+02:00", date, false),
        ("= '2026-09-21 10:00:00'", date, true),
        (">= 2026", date, true),
        ("in {2026..2027}", date, true),
        ("< 5000", date, false),
        ("in {2020..2026}", day, true),
        ("in {2020..2025}", day, false),
        ("in {20000..21000}", day, true),
        ("< 5000", day, false),
        ("> 90s", Operand::Duration(b"100.5s"), true),
        ("< 2min", Operand::Duration(b"100.5s"), true),
        ("> 1e300", Operand::Double(f64::INFINITY), true),
        ("= Infinity", Operand::Float(f32::INFINITY), true),
        ("= NaN", Operand::Double(f64::NAN), true),
        (">= 0", Operand::Double(f64::NAN), false),
        ("= 0.1", Operand::Float(0.1), true),
    ] {
        assert_eq!(
            parse(&format!("value.x {condition}")).unwrap().accepts(operand),
            expected,
            "{condition} {operand:?}"
        );
    }
}

#[test]
fn a_date_is_a_period_that_only_dates_are_compared_with() {
    const TEXTS: [&str; 9] = [
        "0001-01-01",
        "2026-02-28T23:59:59.999Z",
        "2026-03-01",
        "2026-03-01 23:30:00",
        "2026-03-01T23:30:00Z",
        "2026-03-01T23:30:00-02:00[America/Noronha]",
        "9999-12-31T23:59:59Z",
        "unknown",
        "03/02/2026",
    ];
    for (condition, zone, expected) in [
        ("= 2026-03-01", "UTC", &[2, 3, 4][..]),
        ("= 2026-03-01", "+01:00", &[1, 2, 3]),
        ("< 2026-03-01", "UTC", &[0, 1]),
        ("<= 2026-03-01", "UTC", &[0, 1, 2, 3, 4]),
        ("> 2026-03-01", "UTC", &[5, 6]),
        (">= 2026/03/01", "UTC", &[2, 3, 4, 5, 6]),
        ("> 2026-03-01T23:30", "UTC", &[5, 6]),
        ("= 2026-03-02T00:30+01:00", "UTC", &[3, 4]),
        ("<= 2026-02", "UTC", &[0, 1]),
        ("<= 2026", "UTC", &[0, 1, 2, 3, 4, 5]),
        ("> 2026", "UTC", &[6]),
        ("< 9999-12-31", "UTC", &[0, 1, 2, 3, 4, 5]),
        ("in {2026-02-28..2026-03-01}", "UTC", &[1, 2, 3, 4]),
        ("in {2025..2026}", "UTC", &[1, 2, 3, 4, 5]),
    ] {
        let parsed = parse_for(RowKind::Records, &format!("value.at {condition}"), &zone.parse().unwrap()).unwrap();
        let met = (0..TEXTS.len()).filter(|at| parsed.accepts(Operand::Text(TEXTS[*at].as_bytes())));
        assert_eq!(met.collect::<Vec<_>>(), expected, "{condition} in {zone}");
    }
    assert!(parse("value.at > 2026-13-01").unwrap_err().contains("expected a date"));
}

/// How a number is typed for a field, and the operand that it stands for. `None` if the type has no order.
fn typed_number(ty: FieldType, number: i64, zone: &Zone) -> Option<(String, Operand<'_>)> {
    let milliseconds = Operand::Integer(number * Time::MILLISECOND);
    let time = Operand::CaptureTime(Time::from_nanoseconds((1_800_000_000 + number) * Time::SECOND), zone);
    Some(match ty {
        FieldType::Number
        | FieldType::Count
        | FieldType::Size
        | FieldType::ApiKey
        | FieldType::Code(_)
        | FieldType::Integer
        | FieldType::Milliseconds
        | FieldType::Timestamp
        | FieldType::Any
        | FieldType::Datum => (number.to_string(), Operand::Integer(number)),
        FieldType::Port => {
            (number.to_string(), Operand::Address(SocketAddr::from(([10, 0, 0, 1], u16::try_from(number).unwrap()))))
        }
        FieldType::Duration => (format!("{number}ms"), milliseconds),
        FieldType::DurationInMilliseconds => (number.to_string(), milliseconds),
        FieldType::Time => ((1_800_000_000 + number).to_string(), time),
        FieldType::EpochNanoseconds => (((1_800_000_000 + number) * Time::SECOND).to_string(), time),
        FieldType::Flag
        | FieldType::Text
        | FieldType::Topic
        | FieldType::Side
        | FieldType::Api
        | FieldType::Address
        | FieldType::Bytes
        | FieldType::Headers
        | FieldType::Host => return None,
    })
}

#[test]
fn typed_fields_have_ranges_or_refuse_them() {
    let (mut random, zone) = (seeded(), Zone::utc());
    // The headers are compared like any other array, by their path.
    let named = FIELDS.iter().filter(|info| info.ty != FieldType::Headers).flat_map(|info| {
        let names = info.forms.iter().map(|form| (form.names[0], form.ty)).chain([(info.name, info.ty)]);
        names.map(|named| (info.rows, named))
    });
    let paths = [
        ("leaderEpoch", FieldType::Integer),
        ("maxWaitMs", FieldType::Milliseconds),
        ("maxTimestamp", FieldType::Timestamp),
        ("topicData", FieldType::Any),
    ];
    for (rows, (name, ty)) in named.chain(paths.map(|path| (RowKind::Messages, path))) {
        let parse = |text: &str| parse_for(rows, text, &zone);
        let (low, high) = (random.i64(2..6), random.i64(6..10));
        let Some(((first, _), (last, _))) = typed_number(ty, low, &zone).zip(typed_number(ty, high, &zone)) else {
            assert!(parse(&format!("{name} >= {low}")).unwrap_err().contains("doesn't support"), "{name}");
            continue;
        };
        let [range, from, to] = [format!("in {{{first}..{last}}}"), format!(">= {first}"), format!("<= {last}")]
            .map(|condition| parse(&format!("{name} {condition}")).unwrap());
        for number in 1..12 {
            let (_, operand) = typed_number(ty, number, &zone).unwrap();
            let results = [&range, &from, &to].map(|condition| condition.accepts(operand));
            assert_eq!(results, [(low..=high).contains(&number), number >= low, number <= high], "{name} {number}");
        }
    }
}

#[test]
fn comparisons_that_can_never_hold_are_refused() {
    for (filter, problem) in [
        ("isInternal = 5", "expected = true or = false"),
        ("isInternal in {2..9}", "expected = true or = false"),
        ("isInternal > 1", "expected = true or = false"),
        ("topicId = null", "is never null"),
        ("currentLeader = 1", "is a struct"),
        ("currentLeader in {1..3}", "is a struct"),
        ("leaderEpoch = null", "expected a number"),
        ("transactionalId = 1 transactionalId > 5", "is text"),
        ("value.x > null", "null has no order"),
    ] {
        let error = parse(filter).unwrap_err();
        assert!(error.contains(problem), "{filter}: {error}");
    }
}
