//! How often `explain` is right, says that it is unsure, or is wrong without saying so, on all that people paste.

use std::collections::BTreeMap;
use std::ops::Range;

use kafkascope::{Capture, Message, Value};
use kafkascope_paste::explain::{Explained, Finding, Hint};
use kafkascope_protocol::dissect::{DecodeOptions, NullVisitor, Visitor, dissect};
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_protocol::repair::{Kind, Repairer};
use kafkascope_testing::{capture_path, catalog, frame, thoroughness};

use super::first;

const CAPTURES: [&str; 14] = [
    "28-zk",
    "39-java-0.10.2.2-none",
    "39-java-admin-cluster",
    "39-kafkajs-none",
    "39-sarama-0.10",
    "44-franz-zstd",
    "44-java-admin-acls",
    "44-java-admin-topics",
    "44-java-consumer-protocol",
    "44-java-errors-part",
    "44-java-txn",
    "44-kafkago-snappy",
    "44-kafkapython-gzip",
    "44-librdkafka-admin",
];

/// Valid messages of one side: a few for each API and version, so that the frequent ones don't decide the result.
fn drawn(is_request: bool) -> Vec<Message> {
    let mut by_kind = BTreeMap::<_, Vec<Message>>::new();
    for name in CAPTURES {
        for captured in Capture::open(capture_path(name)).unwrap().flatten() {
            let message = captured.decoded;
            let is_known = is_request || captured.request.is_some();
            if message.is_request() == is_request && is_known && captured.missing == 0 && message.frame().len() < 4096 {
                by_kind.entry((message.api_key(), message.version())).or_default().push(message);
            }
        }
    }
    let mut random = fastrand::Rng::with_seed(1);
    let count = 3 * thoroughness() as usize;
    let drawn = by_kind.into_values().flat_map(|messages| random.choose_multiple(messages, count));
    drawn.filter(|message| message.api_key().is_some() && message.faults().is_empty()).collect()
}

#[derive(Debug, Default)]
struct Counts {
    right: usize,
    unsure: usize,
    /// The wrong answers without a mark.
    wrong: Vec<String>,
}

impl Counts {
    /// "Probably" is no mark: readers believe it.
    fn add(&mut self, bytes: &[u8], is_right: impl FnOnce(&Explained<'_>) -> bool) {
        let answer = first(bytes, &Hint::None);
        let has_mark = answer.remarks.iter().any(|remark| remark.starts_with("could be"));
        if has_mark || matches!(answer.finding, Finding::Unknown | Finding::Response(_)) {
            self.unsure += 1;
        } else if is_right(&answer) {
            self.right += 1;
        } else {
            self.wrong.push(format!("{}: {:?}", bytes.escape_ascii(), answer.remarks));
        }
    }

    fn assert(&self, group: &str, least_percent_right: usize) {
        let all = self.right + self.unsure + self.wrong.len();
        let summary = format!("{group}: {} right, {} unsure, {} wrong", self.right, self.unsure, self.wrong.len());
        println!("{summary}\n{}", self.wrong.join("\n"));
        assert!(all >= 200, "{summary}");
        assert!(self.wrong.len() * 100 <= all, "{summary}");
        assert!(self.right * 100 >= all * least_percent_right, "{summary}");
    }
}

/// Whether an answer has the API and the side of a message, and finds its header in the right place.
fn identifies(answer: &Explained<'_>, message: &Message, has_size: bool) -> bool {
    let Finding::Message { key, fit, .. } = answer.finding else { return false };
    let is_request = fit.layout.side == Side::Request;
    (Some(key.0), is_request) == (message.api_key(), message.is_request())
        && (answer.start, fit.layout.has_size) == (0, has_size)
}

fn count_valid(messages: &[Message], has_size: bool) -> Counts {
    let mut counts = Counts::default();
    for message in messages {
        let bytes = if has_size { message.frame() } else { &message.frame()[4..] };
        counts.add(bytes, |answer| {
            let Finding::Message { fit, .. } = answer.finding else { return false };
            let has_fault = dissect::<dyn Visitor>(&fit.layout, bytes, &mut NullVisitor).faults > 0;
            identifies(answer, message, has_size) && answer.end == bytes.len() && !has_fault
        });
    }
    counts
}

/// Many responses are only a few numbers, which several APIs have.
#[test]
fn responses_are_rarely_wrong_without_a_mark() {
    count_valid(&drawn(false), true).assert("responses", 68);
}

#[test]
fn responses_without_their_size_are_rarely_wrong_without_a_mark() {
    count_valid(&drawn(false), false).assert("responses without their size", 48);
}

#[test]
fn requests_are_rarely_wrong_without_a_mark() {
    let requests = drawn(true);
    count_valid(&requests, true).assert("requests", 99);
    count_valid(&requests, false).assert("requests without their size", 99);
}

#[test]
fn requests_with_a_mistake_are_rarely_wrong_without_a_mark() {
    let mut random = fastrand::Rng::with_seed(1);
    let mut counts = Counts::default();
    for request in drawn(true) {
        for (bytes, kinds) in random.choose_multiple(with_mistakes(&request), 3) {
            counts.add(&bytes, |answer| {
                identifies(answer, &request, true) && !names_other_mistake(answer, &bytes, &request, kinds)
            });
        }
    }
    counts.assert("requests with a mistake", 95);
}

/// Whether an answer states a mistake that neither is of one of these kinds nor restores the request.
fn names_other_mistake(answer: &Explained<'_>, bytes: &[u8], request: &Message, kinds: &[Kind]) -> bool {
    let Some(layout) = answer.stated else { return false };
    let diagnosis = Repairer::default().diagnose(DecodeOptions::new(catalog()), &layout, bytes);
    let Some(repair) = diagnosis.as_ref().and_then(|diagnosis| diagnosis.sure_repair()) else { return false };
    let restores = repair.apply(catalog(), &layout, bytes).is_some_and(|(_, frame)| frame == request.frame());
    !restores && !kinds.contains(&repair.mistakes[0].kind)
}

/// The request with each typical mistake of a new encoder that it allows, and the kinds that describe the mistake.
fn with_mistakes(request: &Message) -> Vec<(Vec<u8>, &'static [Kind])> {
    let bytes = request.frame();
    let replace = |range: Range<usize>, new: &[u8]| frame(&[&bytes[4..range.start], new, &bytes[range.end..]]);
    let with_size = |size: [u8; 4]| [&size, &bytes[4..]].concat();
    let size = u32::try_from(bytes.len() - 4).unwrap();
    let plan = catalog().api_plan(ApiKey(request.api_key().unwrap()), Side::Request, request.version().unwrap());
    let is_flexible = plan.unwrap().flexible;
    let client_length = request.client_id().unwrap_or_default().len();
    let header_end = 14 + client_length;

    let mut all: Vec<(Vec<u8>, &[Kind])> = vec![
        (with_size((size + 4).to_be_bytes()), &[Kind::Size]),
        (with_size(size.to_le_bytes()), &[Kind::Size]),
        (replace(12..14, &[u8::try_from(client_length + 1).unwrap()]), &[Kind::Notation]),
        (replace(12..header_end, &[]), &[Kind::MissingField]),
        (replace(4..8, &[bytes[6], bytes[7], bytes[4], bytes[5]]), &[]),
    ];
    if is_flexible {
        all.push((replace(header_end..header_end + 1, &[]), &[Kind::Header, Kind::MissingTags]));
        all.push((replace(bytes.len() - 1..bytes.len(), &[]), &[Kind::MissingTags]));
    } else {
        all.push((replace(header_end..header_end, &[0]), &[Kind::Header, Kind::SurplusTags]));
    }
    let mut body = request.fields().filter(|field| field.buffer == 0 && !field.path.starts_with("header."));
    let first_text = body.find_map(|field| match field.value {
        Value::String(text) if (1..100).contains(&text.len()) => Some((field.range, text.len())),
        _ => None,
    });
    if let Some((range, length)) = first_text {
        let (prefix, length) = (range.start..range.end - length, u8::try_from(length).unwrap());
        if prefix.len() == 1 {
            all.push((replace(prefix.clone(), &[0, length]), &[Kind::Notation]));
            all.push((replace(prefix, &[length]), &[Kind::OffByOne]));
        } else {
            all.push((replace(prefix, &[length + 1]), &[Kind::Notation]));
        }
    }
    all
}
