use kafkascope_protocol::protocol::Catalog;

use super::*;
use crate::filter::Conditions;
use crate::zone::Zone;

fn parse(text: &str) -> Result<Filter, FilterError> {
    Filter::parse(text, &Catalog::builtin(), &Zone::utc())
}

/// The expression in prefix notation, with conditions by number.
fn shape(expression: &Expression) -> String {
    let list = |operands: &[Expression]| operands.iter().map(shape).collect::<Vec<_>>().join(" ");
    match expression {
        Expression::Condition(number) => number.to_string(),
        Expression::Not(inner) => format!("!{}", shape(inner)),
        Expression::And(operands) => format!("({})", list(operands)),
        Expression::Or(operands) => format!("[{}]", list(operands)),
    }
}

#[test]
fn parses_expressions() {
    for (text, expected) in [
        ("", "()"),
        ("api == \"Produce\" && latency > 100ms", "(0 1)"),
        ("api=Produce latency>100ms", "(0 1)"),
        ("client_id = \"perf-*\" and not error", "(0 !1)"),
        ("topic in {orders, payments}", "0"),
        ("(error == NOT_LEADER_OR_FOLLOWER or unanswered) broker=:9093", "([0 1] 2)"),
        ("orders or payments shipped", "[0 (1 2)]"),
        ("-fetch -\"a b\" !error", "(!0 !1 !2)"),
        ("size != 5kB", "!0"),
        ("gap == false", "!0"),
        ("topic ne eq latency gt 1s", "(!0 1)"),
        ("kafka.error != 0 error == 0", "((1 !0) !2)"),
        ("odd", "[0 1 2 3]"),
        ("records.value contains x", "0"),
        ("kafka.api_key == 3 tcp.stream == 1", "(0 1)"),
    ] {
        let filter = parse(text).unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(shape(&filter.expression), expected, "{text}");
    }
}

#[test]
fn reports_where_the_error_is() {
    for (text, at, message) in [
        ("clientid2=foo", 0..9, "unknown field \"clientid2\"; did you mean client, client_id"),
        ("api=Prodce", 4..10, "unknown API; did you mean Produce"),
        ("latency > 100", 10..13, "expected a duration"),
        ("(orders", 0..1, "missing closing parenthesis"),
        ("orders)", 6..7, "unexpected \")\""),
        ("topic = \"a", 8..9, "missing closing quote"),
        ("topic =", 7..7, "expected a value"),
        ("error = NOT_LEADER", 8..18, "unknown error; did you mean NOT_LEADER_OR_FOLLOWER"),
        ("minBytes = abc", 11..14, "expected a size"),
        ("leaderId = abc", 11..14, "expected a number"),
        ("errorCode = UNSUPORTED_VERSION", 12..30, "unknown error; did you mean UNSUPPORTED_VERSION"),
        ("replicaNodes = abc", 15..18, "expected a number"),
        ("leaderEpoch = gzip", 14..18, "expected a number"),
        ("leaderEpoch contains 1", 21..22, "leaderEpoch is a number"),
        ("records.offset = 1*", 17..19, "expected a number"),
        ("records.timestamp = soon", 20..24, "expected milliseconds since 1970"),
        ("allowAutoTopicCreation = yes", 25..28, "expected = true or = false"),
        ("transactionalId > 5", 18..19, "transactionalId is text"),
        ("value.total in {1.5..3}", 16..22, "a range needs whole numbers"),
        ("replicaNodes in {3..1}", 17..21, "expected a rising range"),
        ("topic <> a", 6..8, "<> isn't supported; use !="),
        ("topic > a", 6..7, "topic doesn't support this operator"),
        ("client = 10.0.0", 9..15, "expected an address"),
    ] {
        let error = parse(text).unwrap_err();
        assert_eq!(error.at, at, "{text}");
        assert!(error.message.starts_with(message), "{text}: {}", error.message);
    }
    let error = parse("size > x").unwrap_err().to_string();
    assert_eq!(error, "expected a size such as 500 or 20kB\n  size > x\n         ^");
    assert!(parse(&"(".repeat(100_000)).is_err());
    assert!(parse(&"a ".repeat(65)).is_err());
}

#[test]
fn accepts_what_people_type() {
    let values = |text: &str| {
        let filter = parse(text).unwrap_or_else(|error| panic!("{error}"));
        format!("{:?} {:?}", filter.conditions[0].field, filter.conditions[0].values)
    };
    assert_eq!(values("size > 5 KiB"), "Size [Number(5120)]");
    assert_eq!(values("Latency > 20 ms"), "Latency [Number(20000000)]");
    assert_eq!(values("maxWaitMs = 1.5s"), values("maxWaitMs = 1500"));
    assert_eq!(values("errorMessage"), values("body.errorMessage").replace("root: true", "root: false"));
    assert_eq!(values(r#"topic ~ "a\d""#), values(r#"topic matches "a\\d""#));
    assert_eq!(values("clientId = n1"), values("client.id = n1"));
    assert_eq!(parse("topic:orders").unwrap_err().message, "use topic=…, or quote the text");
    assert_eq!(parse("codec = foo").unwrap_err().message, "expected none, gzip, snappy, lz4, zstd");
}

#[test]
fn means_what_was_meant() {
    let meaning = |text: &str| {
        let filter = parse(text).unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(filter.note(), None);
        let results: Vec<_> = (0..4)
            .map(|met| {
                filter.evaluate(Conditions { evaluated: ConditionSet::first(2), met: ConditionSet::from_tag(met) })
            })
            .collect();
        format!("{:?} {results:?}", filter.conditions)
    };
    for (typed, meant) in [
        ("tcp.port==9092 && kafka", "tcp.port==9092"),
        ("any kafka.api_key in {0 010 3 .. 5}", "kafka.api_key in {0, 8, 3..5}"),
        ("topic not in {'a..b'}", "topic != 'a..b'"),
        (r#"frame contains "a\x00\n\377""#, "frame contains 61:00:0a:ff"),
        (r#"frame matches r"\xff\d""#, r#"frame matches "\\xff\\d""#),
        ("kafka.member_id = \"a*\"", "kafka.member_id == a*"),
        ("kafka.throttle_time > 1s", "kafka.throttle_time > 1000"),
        ("frame.time > \"Jan  2, 1970 00:00:01.5 UTC\"", "frame.time_epoch > 86401.5"),
        ("127.0.0.1:9192", "address=127.0.0.1:9192"),
        ("size > 500 bytes", "size>500"),
        ("latency ≥ 1 min 30 s", "latency>=90s"),
        ("group=“a b”", "group='a b'"),
        ("group≠„a“", "group!=a"),
        ("topic in {‘a’, `b`}", "topic in {a, b}"),
        ("group =~ ^a", "group matches ^a"),
        ("group!~a", "not group matches a"),
        ("'group=a error'", "group=a error"),
        ("“size\u{a0}>\u{a0}5”", "size>5"),
        ("time > +5 s", "time>+5s"),
    ] {
        assert_eq!(meaning(typed), meaning(meant), "{typed}");
    }
}

#[test]
fn other_languages_are_not_searched_as_text() {
    for (text, marked) in [
        ("size > 5 parsecs", "parsecs"),
        ("size > 1 000", "000"),
        ("records > 5 k", "k"),
        ("time > 6:30 PM", "PM"),
        ("time > 2026-11-29 18:30", "18:30"),
        ("tcp port 9092", "port"),
        ("host 10.0.0.7", "host"),
        ("tcp.analysis.retransmission", "tcp.analysis.retransmission"),
        ("topic orders", "orders"),
        ("topic not 'orders'", "'orders'"),
        ("topic LIKE 'a%'", "LIKE"),
        ("error is null", "is"),
        ("api=Produce but not error", "but"),
        ("error 3", "3"),
        ("topic=orders or payments", "payments"),
        ("error ^^ gap", "^^"),
        ("orders*", "orders*"),
        ("topic=my–topic", "–"),
        ("topic＝a", "＝"),
        ("topic=a\u{200b}", "\u{200b}"),
        ("topic=“a", "“"),
    ] {
        assert_eq!(&text[parse(text).expect_err(text).at], marked, "{text}");
    }
    for text in
        ["orders", "error orders", "api=Produce orders", "latency>1s orders", "partition=3 orders", "size>5 -orders"]
    {
        assert_eq!(parse(text).unwrap().note().unwrap(), "searching for the text \"orders\"");
    }
}

#[test]
fn what_only_wireshark_has_leads_on() {
    for (text, hint) in [
        ("tcp.analysis.retransmission", "stats --by connection"),
        ("tcp.flags.reset==1", "stats --by connection"),
        ("tcp.flags & 4", "kafkascope packets"),
        ("_ws.malformed", "fault"),
        ("frame.len > 1000", "use size"),
        ("ip.ttl < 5", "ip.src"),
        ("kafka.min_bytes > 1", "minBytes"),
        ("kafka.topic == a", "kafka.topic_name"),
        ("frame[0:2] == 00:01", "contains"),
        ("lower(kafka.client_id) == a", "matches"),
        ("all kafka.error > 0", "any value"),
        ("kafka.error !== 0", "any error"),
        ("ip.src in {10.0.0.1..10.0.0.9}", "network"),
    ] {
        let message = parse(text).expect_err(text).message;
        assert!(message.contains(hint), "{text}: {message}");
    }
}

#[test]
fn values_of_wiresharks_fields_never_panic() {
    let (catalog, mut random) = (Catalog::builtin(), fastrand::Rng::with_seed(6));
    let pieces: Vec<&str> = r#"0 7 ff x \ " r" é .. : - , Jan 9223372036854775807 }"#.split(' ').chain([" "]).collect();
    for _ in 0..3000 {
        let name = random.choice(wireshark::WIRESHARK_FIELDS).unwrap().name;
        let form = random.choice(["== @", "!= \"@\"", "contains @", "matches \"@\"", "in {@}"]).unwrap();
        let value: String = (0..random.usize(..6)).map(|_| *random.choice(&pieces).unwrap()).collect();
        if let Err(error) = Filter::parse(&format!("{name} {}", form.replace('@', &value)), &catalog, &Zone::utc()) {
            assert!(error.text.get(error.at.clone()).is_some(), "{}", error.text);
        }
    }
}

/// Findings and the terminal UI write names from the wire into filters.
#[test]
fn any_text_can_be_a_value() {
    let (catalog, mut random) = (Catalog::builtin(), fastrand::Rng::with_seed(5));
    let pieces: Vec<&str> =
        "a 1 ~ = ! \" ' \\ ` “ ” ≥ – ( } , or in time > + : s kafka é".split(' ').chain([" "]).collect();
    for _ in 0..2000 {
        let text: String = (0..random.usize(..6)).map(|_| *random.choice(&pieces).unwrap()).collect();
        let filter = Filter::parse(&format!("topic={} gap", literal(&text)), &catalog, &Zone::utc()).unwrap();
        assert!(
            matches!(&*filter.conditions[0].values, [Value::Text(Pattern::Exact(exact))] if **exact == *text.as_bytes())
        );
        if let Err(error) = Filter::parse(&text, &catalog, &Zone::utc()) {
            assert!(error.text.get(error.at.clone()).is_some(), "{text}");
        }
    }
}
