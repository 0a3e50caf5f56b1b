use kafkascope_base::time::Time;

use super::*;

/// A request, or the response to one.
fn half(number: u64, answers: Option<u64>, batch: Option<i32>) -> Box<Half> {
    let mut row = Row::default();
    (row.index, row.side) = (number, Some(if answers.is_some() { Side::Response } else { Side::Request }));
    let answers =
        answers.map(|request| AnsweredRequest { request, latency: 1, wait: None, is_out_of_order: false, tag: 0 });
    Box::new(Half {
        row,
        cells: Vec::new(),
        connection: ConnectionId(1),
        conditions: Conditions::default(),
        answers,
        waited: 0,
        has_acks_0: false,
        batches: batch.map(BatchId::numbered).into_iter().collect(),
        is_idempotent: batch.is_some(),
    })
}

fn request(number: u64) -> Input {
    Input::Message(half(number, None, None))
}

fn produce(number: u64, batch: i32) -> Input {
    Input::Message(half(number, None, Some(batch)))
}

fn response(number: u64, request: u64) -> Input {
    Input::Message(half(number, Some(request), None))
}

fn unanswered(request: u64, reason: Unanswered) -> Input {
    Input::Event(Event::Unanswered(request, reason, Time::default()))
}

/// Describes all exchanges in the order of the output: request, response or `-`, resent request, later request.
fn run(mut pairing: Pairing, events: Vec<Input>) -> Vec<String> {
    let mut lines = Vec::new();
    let mut add = |pairing: &mut Pairing| {
        while let Some(item) = pairing.pop() {
            let Item::Exchange(exchange) = item else {
                lines.push("comment".to_owned());
                continue;
            };
            let number = |half: Option<&Half>| half.map_or("-".to_owned(), |half| half.row.index.to_string());
            let mut line = format!("{} {}", number(exchange.request.as_deref()), number(exchange.response()));
            line.extend(exchange.resends.map(|number| format!(" resends {number}")));
            line.extend(exchange.resent_as.map(|number| format!(" resent as {number}")));
            lines.push(line);
        }
    };
    for event in events {
        pairing.add(event);
        add(&mut pairing);
    }
    pairing.finish();
    add(&mut pairing);
    assert_eq!((pairing.waiting_size, pairing.late_size), (0, 0));
    lines
}

#[test]
fn exchanges_are_in_the_order_of_their_requests() {
    let events = || vec![request(1), request(2), response(3, 2), Input::Comment(Box::default()), response(4, 1)];
    assert_eq!(run(Pairing::new(true), events()), ["1 4", "2 3", "comment"]);
    assert_eq!(run(Pairing::new(false), events()), ["2 3", "comment", "1 4"]);
}

#[test]
fn slow_exchanges_hold_back_others_only_while_there_is_memory() {
    let events = || {
        let fast = (1..100).flat_map(|number| [request(2 * number), response(2 * number + 1, 2 * number)]);
        [request(1)].into_iter().chain(fast).chain([response(200, 1)]).collect::<Vec<_>>()
    };
    assert_eq!(run(Pairing::new(true), events())[0], "1 200");
    let exchange =
        Exchange { request: Some(half(1, None, None)), outcome: Outcome::Pending, resends: None, resent_as: None };
    let limited = Pairing { max_waiting: 20 * exchange.size(), ..Pairing::new(true) };
    let lines = run(limited, events());
    assert_eq!((lines.len(), &*lines[0], &*lines[99]), (100, "2 3", "1 200"));
}

#[test]
fn unanswered_requests_wait_until_they_are_sent_again() {
    let events = || {
        let closed = unanswered(1, Unanswered::Closed);
        vec![produce(1, 7), closed, request(2), response(3, 2), produce(4, 7), response(5, 4), produce(6, 8)]
    };
    let in_order = ["1 - resent as 4", "2 3", "4 5 resends 1", "6 -"];
    assert_eq!(run(Pairing::new(true), events()), in_order);
    assert_eq!(run(Pairing::new(false), events()), ["1 -", "2 3", "4 5 resends 1", "6 -"]);
}

#[test]
fn forwarded_requests_are_not_resent() {
    let events = vec![produce(1, 7), produce(2, 7), response(3, 2), response(4, 1)];
    assert_eq!(run(Pairing::new(true), events), ["1 4", "2 3"]);
}

#[test]
fn responses_without_a_request_have_lines() {
    let mut unmatched = half(6, None, None);
    unmatched.row.side = Some(Side::Response);
    assert_eq!(run(Pairing::new(true), vec![response(5, 1), Input::Message(unmatched)]), ["- 5", "- 6"]);
}
