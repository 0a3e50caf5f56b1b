use std::net::Ipv4Addr;

use kafkascope_protocol::protocol::Catalog;
use kafkascope_traffic::conversation::{Item, Standing};
use kafkascope_traffic::stream::ConnectionId;

use super::*;
use crate::filter::{ConditionSet, Conditions, Elements, Filter};
use crate::zone::Zone;

const CLOSED: Unanswered = Unanswered::Closed { is_by_client: false, standing: Standing::Due };

/// Messages are a millisecond apart.
fn link(number: u64, side: Side, request: Option<u64>) -> Link {
    Link {
        number,
        time: Time::from_nanoseconds(number.cast_signed() * Time::MILLISECOND),
        side,
        connection: ConnectionId(1),
        broker: (Ipv4Addr::LOCALHOST, 9092).into(),
        request,
        expects_response: true,
        is_forwarded: false,
        conditions: Conditions::default(),
        elements: Elements::default(),
        has_error: false,
        batches: Vec::new(),
    }
}

fn item(link: Link) -> Item<Half<()>> {
    Item::Message(Half { link, data: (), size: 0 })
}

fn request(number: u64) -> Item<Half<()>> {
    item(link(number, Side::Request, None))
}

fn send(number: u64, connection: u64, producer: i64, first: u32) -> Item<Half<()>> {
    send_with_checksum(number, connection, BatchIdentity { producer, epoch: 0, first }, first)
}

fn send_with_checksum(number: u64, connection: u64, identity: BatchIdentity, checksum: u32) -> Item<Half<()>> {
    let mut link = Link { connection: ConnectionId(connection), ..link(number, Side::Request, None) };
    link.add_batch(Ipv4Addr::LOCALHOST.into(), (0, 0), identity, Some(checksum));
    item(link)
}

fn response(number: u64, request: u64) -> Item<Half<()>> {
    item(link(number, Side::Response, Some(request)))
}

fn unanswered(request: u64, reason: Unanswered) -> Item<Half<()>> {
    Item::Event(Event::Unanswered(request, reason, Time::default()))
}

/// Describes all exchanges in the order of the output: request, response or `-`, resent request, later request.
fn run(mut exchanges: InOrder<()>, items: Vec<Item<Half<()>>>) -> Vec<String> {
    let mut lines = Vec::new();
    let mut add = |exchanges: &mut InOrder<()>| {
        while let Some(listed) = exchanges.pop() {
            let Listed::Exchange(exchange) = listed else {
                lines.push("comment".to_owned());
                continue;
            };
            let number = |half: &Option<Box<Half<()>>>| {
                half.as_ref().map_or("-".to_owned(), |half| half.link.number.to_string())
            };
            let mut line = format!("{} {}", number(&exchange.request), number(&exchange.response));
            line.extend(exchange.resends.map(|resend| format!(" resends {}", resend.request)));
            line.extend(exchange.resent_as.map(|number| format!(" resent as {number}")));
            lines.push(line);
        }
    };
    for item in items {
        exchanges.add(item);
        add(&mut exchanges);
    }
    exchanges.finish();
    add(&mut exchanges);
    assert_eq!(exchanges.exchanges.open_size, 0);
    lines
}

/// The requests that are resends, which must be the same for files and live traffic.
fn resends(items: impl Fn() -> Vec<Item<Half<()>>>) -> Vec<u64> {
    let [file, live] = [false, true].map(|is_live| {
        let lines = run(InOrder::new(is_live), items());
        let resent = lines.iter().filter(|line| line.contains("resends"));
        resent.map(|line| line.split(' ').next().unwrap().parse().unwrap()).collect::<Vec<u64>>()
    });
    assert_eq!(file, live);
    file
}

#[test]
fn exchanges_are_in_the_order_of_their_requests() {
    let items = || vec![request(1), request(2), response(3, 2), Item::Comment(Box::default()), response(4, 1)];
    assert_eq!(run(InOrder::new(false), items()), ["1 4", "2 3", "comment"]);
    assert_eq!(run(InOrder::new(true), items()), ["2 3", "comment", "1 4"]);
}

#[test]
fn slow_exchanges_hold_back_others_only_while_there_is_memory() {
    let items = || {
        let fast = (1..100).flat_map(|number| [request(2 * number), response(2 * number + 1, 2 * number)]);
        [request(1)].into_iter().chain(fast).chain([response(200, 1)]).collect::<Vec<_>>()
    };
    assert_eq!(run(InOrder::new(false), items())[0], "1 200");
    let mut limited = InOrder::new(false);
    limited.max_size = 20 * size_of::<Exchange<()>>();
    let lines = run(limited, items());
    assert_eq!((lines.len(), &*lines[0], &*lines[99]), (100, "2 3", "1 200"));
}

#[test]
fn unanswered_requests_wait_until_they_are_sent_again() {
    let items = || {
        let closed = unanswered(1, CLOSED);
        vec![send(1, 1, 5, 7), closed, request(2), response(3, 2), send(4, 2, 5, 7), response(5, 4), send(6, 2, 5, 8)]
    };
    assert_eq!(run(InOrder::new(false), items()), ["1 - resent as 4", "2 3", "4 5 resends 1", "6 -"]);
    assert_eq!(run(InOrder::new(true), items()), ["1 -", "2 3", "4 5 resends 1", "6 -"]);
}

#[test]
fn tells_proxies_from_clients_that_give_up() {
    for producer in [5, -1] {
        let both = |second| vec![send(1, 1, producer, 7), send(second, 2, producer, 7), response(second + 1, second)];
        let with = |second, last: fn() -> Item<Half<()>>| move || both(second).into_iter().chain([last()]).collect();
        assert!(resends(with(2, || response(4, 1))).is_empty(), "a proxy");
        assert!(resends(with(2, || unanswered(1, Unanswered::NotCaptured))).is_empty(), "maybe a proxy");
        assert_eq!(resends(with(2, || unanswered(1, CLOSED))), [2], "a reset that is reported late");
        assert_eq!(resends(with(900, || response(902, 1))), [900], "a broker that wakes up");
    }
    let slow_proxy = || {
        let Item::Message(copy) = send(900, 2, 5, 8) else { unreachable!() };
        vec![send(5, 1, 5, 8), item(Link { is_forwarded: true, ..copy.link }), response(901, 900), response(902, 5)]
    };
    std::assert_matches!(resends(slow_proxy)[..], []);
}

#[test]
fn equal_records_are_resent_only_after_a_failure() {
    let twice = |has_error| {
        move || vec![send(1, 1, -1, 7), item(Link { has_error, ..link(2, Side::Response, Some(1)) }), send(3, 1, -1, 7)]
    };
    std::assert_matches!(resends(twice(false))[..], []);
    assert_eq!(resends(twice(true)), [3]);
}

#[test]
fn another_batch_with_the_same_sequence_number_is_only_a_retry_after_a_wait() {
    let send =
        |number, checksum| send_with_checksum(number, 1, BatchIdentity { producer: 5, epoch: 0, first: 7 }, checksum);
    std::assert_matches!(resends(|| vec![send(1, 10), send(2, 11)])[..], []);
    std::assert_matches!(resends(|| vec![send(1, 10), response(2, 1), send(900, 11)])[..], []);
    assert_eq!(resends(|| vec![send(1, 10), send(2, 10)]), [2]);
    assert_eq!(resends(|| vec![send(1, 10), send(900, 11)]), [900]);
    assert_eq!(resends(|| vec![send(1, 10), response(899, 1), send(900, 11)]), [900]);
}

#[test]
fn responses_without_a_request_have_lines() {
    let unmatched = item(link(6, Side::Response, None));
    assert_eq!(run(InOrder::new(false), vec![response(5, 1), unmatched]), ["- 5", "- 6"]);
}

#[test]
fn reports_when_too_many_requests_wait() {
    let mut exchanges = Exchanges::default();
    for number in 1..=4 {
        assert_eq!(exchanges.limit(), None);
        exchanges.add(Box::new(Half { link: link(number, Side::Request, None), data: (), size: MAX_OPEN / 4 }));
    }
    assert_eq!(exchanges.pop().map(|exchange| (exchange.number(), exchange.outcome)), Some((1, Outcome::Pending)));
    assert_eq!(exchanges.limit(), Some("requests without a response"));
}

#[test]
fn filters_combine_both_halves() {
    let catalog = Catalog::builtin();
    // The request meets the first condition, and the response the second one.
    for (text, expected) in [
        ("topic == a group == b", [true, true]),
        ("topic == a", [true, true]),
        ("topic == a and group != b", [false, false]),
        ("topic == a type == response", [false, true]),
        ("topic == a type != response", [true, false]),
    ] {
        let filter = Filter::parse(text, &catalog, &Zone::utc()).unwrap();
        let [request, response] = [(Side::Request, 1), (Side::Response, 2)].map(|(side, met)| {
            let link = Link {
                conditions: Conditions { evaluated: ConditionSet::ALL, met: ConditionSet::from_tag(met) },
                ..link(met, side, None)
            };
            Some(Half { link, data: (), size: 0 })
        });
        let exchange = Exchange::new(request.map(Box::new), response.map(Box::new), Outcome::Answered);
        let matches = exchange.halves().map(|half| ExchangeFilter::new(&filter).matches_half(&exchange, &half.link));
        assert_eq!(matches.collect::<Vec<_>>(), expected, "{text}");
    }
}
