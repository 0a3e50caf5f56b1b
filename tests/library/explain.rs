//! Explanations of bytes are right or marked as a guess, and mostly right.

use std::collections::BTreeMap;

use kafkascope_paste::explain::{Explained, Finding, Hint, explain};
use kafkascope_protocol::dissect::{DecodeOptions, MessageLayout, dissect, dissect_payload};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Plan, Side};
use kafkascope_render::json::JsonWriter;
use kafkascope_testing::{data, hex, thoroughness};
use serde_json::Value;

/// What a sample is.
#[derive(Clone, Copy)]
enum Truth<'p> {
    Message(ApiKey, Side, &'p Plan),
    Payload(&'p Plan),
}

impl<'p> Truth<'p> {
    fn of(catalog: &'p Catalog, sample: &Value) -> Option<Self> {
        let version = sample["version"].as_i64()? as i16;
        let Some(key) = sample["api_key"].as_i64() else {
            return catalog.plan(sample["name"].as_str()?, version).map(Truth::Payload);
        };
        let side = if sample["type"] == "request" { Side::Request } else { Side::Response };
        let key = ApiKey(key as i16);
        catalog.api_plan(key, side, version).map(|plan| Truth::Message(key, side, plan))
    }

    /// The hint that identifies the sample, possibly by a neighbouring version.
    fn version(self) -> i16 {
        let (Self::Message(_, _, plan) | Self::Payload(plan)) = self;
        plan.version
    }

    fn hint(self, off: i16) -> Hint {
        match self {
            Self::Message(_, Side::Request, _) => Hint::Request,
            Self::Message(key, Side::Response, plan) => Hint::ResponseOf(key, Some(plan.version + off)),
            Self::Payload(plan) => Hint::Payload(plan.name.to_string(), Some(plan.version + off)),
        }
    }

    /// Whether an answer has the same values.
    fn is_answer(self, catalog: &Catalog, bytes: &[u8], answer: &Explained<'_>) -> bool {
        let options = DecodeOptions { show_secrets: true, ..DecodeOptions::new(catalog) };
        let message = |layout: &MessageLayout<'_>| {
            let mut json = Vec::new();
            dissect(layout, bytes, &mut JsonWriter::new(options, &mut json));
            json
        };
        let payload = |plan: &Plan| {
            let mut json = Vec::new();
            dissect_payload(plan, bytes, &mut JsonWriter::new(options, &mut json));
            json
        };
        match (self, answer.finding) {
            (Self::Message(key, side, plan), Finding::Message { key: found, fit, .. }) => {
                let layout = MessageLayout::new(catalog, plan, side);
                answer.start == 0 && found == key && fit.layout.side == side && message(&fit.layout) == message(&layout)
            }
            (Self::Payload(plan), Finding::Payload(found)) => {
                answer.start == 0 && found.name == plan.name && payload(found) == payload(plan)
            }
            _ => false,
        }
    }
}

/// What the user pastes and says, with the least acceptable percentages of right answers for requests, responses and
/// payloads. Many responses have the same structure, and truncated data without names could be nearly anything.
const SITUATIONS: [(&str, [usize; 3]); 5] = [
    ("complete", [99, 99, 99]),
    ("truncated", [98, 93, 98]),
    ("neighbour", [70, 97, 90]),
    ("unidentified", [99, 60, 75]),
    ("unidentified and truncated", [97, 10, 0]),
];

/// Messages written by Kafka: complete or truncated, identified by the user, by a neighbouring version or not at all.
#[test]
fn answers_are_right_or_marked_as_guesses() {
    const SAMPLES: usize = 2000;
    let catalog = Catalog::builtin();
    let all: Vec<Value> = data("oracle/messages.jsonl.gz").into_iter().chain(data("oracle/nested.jsonl.gz")).collect();
    let mut random = fastrand::Rng::with_seed(1);
    let mut wrong = Vec::new();
    // Samples and right answers by situation and kind.
    let mut counts = BTreeMap::<_, [usize; 2]>::new();
    for _ in 0..SAMPLES * thoroughness() as usize {
        let sample = &all[random.usize(..all.len())];
        // These are whole batches.
        if sample["kind"] == "control-batch" {
            continue;
        }
        let Some(truth) = Truth::of(&catalog, sample) else { continue };
        let mut bytes = hex(sample["frame_hex"].as_str().or(sample["hex"].as_str()).unwrap());
        let (situation, least) = SITUATIONS[random.usize(..SITUATIONS.len())];
        if situation.contains("truncated") {
            bytes.truncate(bytes.len() * 3 / 5);
        }
        let off = if random.bool() { 1 } else { -1 };
        if let ("neighbour", Truth::Message(_, Side::Request, plan)) = (situation, truth) {
            bytes[6..8].copy_from_slice(&(plan.version + off).to_be_bytes());
        }
        let hint = match situation {
            "neighbour" => truth.hint(off),
            "complete" | "truncated" => truth.hint(0),
            _ => Hint::None,
        };
        if bytes.is_empty() {
            continue;
        }
        // Unknown versions of payloads are errors.
        let Ok(answers) = explain(&catalog, &bytes, &hint) else { continue };
        let answer = answers.showing_secrets(true).next().unwrap();
        assert!(answer.candidates.len() <= 5);
        let is_shown = truth.is_answer(&catalog, &bytes, &answer);
        let is_in_note = answer.remarks.iter().any(|remark| named_versions(remark).contains(&truth.version()));
        let is_right = is_shown || is_in_note;
        let (kind, least) = match truth {
            Truth::Message(_, Side::Request, _) => ("request", least[0]),
            Truth::Message(_, Side::Response, _) => ("response", least[1]),
            Truth::Payload(_) => ("payload", least[2]),
        };
        let count = counts.entry((situation, kind, least)).or_default();
        count[0] += 1;
        count[1] += usize::from(is_right);
        // Brokers read the version in the header, so that is shown unless another one is sure. Random values rarely allow that.
        let is_as_stated = (situation, kind) == ("neighbour", "request")
            && matches!(answer.finding, Finding::Message { fit, .. } if fit.assumed_version.is_none());
        if !is_right && !is_as_stated && !answer.guessed && !matches!(answer.finding, Finding::Unknown) {
            wrong.push(format!("{situation} {sample}: {:?}", answer.remarks));
        }
    }
    assert!(wrong.is_empty(), "{} wrong answers\n{}", wrong.len(), wrong.join("\n"));
    for ((situation, kind, least), [samples, right]) in counts {
        println!("{situation} {kind}: {right} of {samples}");
        assert!(right * 100 >= samples * least, "{situation} {kind}: {right} of {samples}");
    }
}

/// The versions that a note names as those that would fit.
fn named_versions(remark: &str) -> Vec<i16> {
    let Some((_, versions)) = remark.split_once("would fit exactly as version ") else { return Vec::new() };
    match versions.split_once(" to ") {
        Some((first, last)) => (first.parse().unwrap()..=last.parse().unwrap()).collect(),
        None => versions.split(" or ").map(|version| version.parse().unwrap()).collect(),
    }
}

fn first<'p>(catalog: &'p Catalog, bytes: &[u8], hint: &Hint) -> Explained<'p> {
    explain(catalog, bytes, hint).unwrap().next().unwrap()
}

#[test]
fn recognizes_cut_requests_with_a_client_id() {
    let catalog = Catalog::builtin();
    let all: Vec<Value> = data("oracle/messages.jsonl.gz");
    let mut count = 0;
    for sample in all.iter().filter(|sample| sample["client_id"] == "rdkafka") {
        let frame = hex(sample["frame_hex"].as_str().unwrap());
        let cut = &frame[..(frame.len() * 3 / 5).max(14 + "rdkafka".len())];
        let answer = first(&catalog, cut, &Hint::None);
        assert!(
            Truth::of(&catalog, sample).unwrap().is_answer(&catalog, cut, &answer),
            "{cut:x?} {:?}",
            answer.remarks
        );
        count += 1;
    }
    assert!(count > 50, "{count}");
}

#[test]
fn other_data_is_not_recognized() {
    let catalog = Catalog::builtin();
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..50 {
        let words = (0..random.usize(8..40)).map(|_| random.choice(["order ", "eu-central-1 ", "pears "]).unwrap());
        let text: String = words.collect();
        let noise = (0..random.usize(32..200)).map(|_| random.u8(..)).collect();
        // A record value with the id of its schema.
        let value = [&[0, 0, 0, 0, random.u8(1..)], format!(r#"{{"note":"{text}"}}"#).as_bytes()].concat();
        // The same for Avro: a string and a number.
        let avro = [&[0, 0, 0, 0, random.u8(1..), 10], &text.as_bytes()[..5], &[2]].concat();
        for bytes in [text.into_bytes(), noise, value, avro] {
            let answer = first(&catalog, &bytes, &Hint::None);
            std::assert_matches!(answer.finding, Finding::Unknown, "{}: {:?}", bytes.escape_ascii(), answer.remarks);
        }
    }
}

#[test]
fn names_mistakes_and_doubts() {
    let catalog = Catalog::builtin();
    for (bytes, remark) in [
        // ApiVersions v3 with a flexible header.
        ("0000001b 00000009 00 0000 03 0000 0003 0009 00 0003 0000 000c 00 00000000 00", "header version 1"),
        // A subscription that says version 1, but has no owned partitions.
        ("0001 00000001 0006 6f7264657273 ffffffff", "ConsumerProtocolSubscription v0"),
        // What a member without partitions is assigned.
        ("0000 00000000 ffffffff", "ConsumerProtocolAssignment v0"),
        // An InitProducerId response, which is also a valid Produce request.
        ("00000016 00000005 00 00000000 0000 0000000000000000 0000 00", "Response v"),
    ] {
        let answer = first(&catalog, &hex(bytes), &Hint::None);
        assert!(answer.guessed && answer.remarks.concat().contains(remark), "{:?}", answer.remarks);
    }
}
