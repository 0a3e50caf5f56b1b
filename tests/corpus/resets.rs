//! When a route gives up in the middle of a message, its consumer keeps nothing of that pass.
//!
//! An unknown tagged field stops a route at any struct, but means nothing to a consumer. So it must not change the results.

use std::sync::Arc;

use kafkascope::{encode_request, encode_response};
use kafkascope_base::bounded::Names;
use kafkascope_models::observation::{Needs, ObservationReader};
use kafkascope_protocol::dissect::{DecodeOptions, Part, Span, Visitor, dissect};
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_query::exchange::LinkReader;
use kafkascope_query::filter::{Filter, Matcher};
use kafkascope_query::summary::Summarizer;
use kafkascope_query::summary::outline::Outliner;
use kafkascope_query::zone::Zone;
use kafkascope_testing::capture::pcapng;
use kafkascope_traffic::conversation::{Message, MessageSink};
use libtest_mimic::Trial;
use serde_json::json;

use crate::shortcuts;

/// One tagged field, with tag 127 and no contents.
const UNKNOWN_TAG: [u8; 3] = [1, 127, 0];
/// A count of zero with the same length, so that sizes and positions are equal.
const NO_TAGS: [u8; 3] = [0x80, 0x80, 0];
/// One in this many messages is checked, because the results are slow to print.
const SAMPLE: u8 = 8;

/// No sample has a compacted batch after a complete one. A filter only sees the gap late in its pass.
pub(crate) fn test() -> Trial {
    crate::trial("a reset after a compacted batch keeps nothing".into(), || {
        let partition = |index: i32, offset_deltas: [i32; 2]| {
            let records = offset_deltas.map(|delta| json!({ "offsetDelta": delta, "value": "v" }));
            json!({ "partitionIndex": index, "records": [{ "baseOffset": 10, "records": records }] })
        };
        let topic = json!({ "topic": "t", "partitions": [partition(0, [0, 1]), partition(1, [0, 5])] });
        let request = encode_request("Fetch", 12, &json!({ "body": {} })).unwrap();
        let response = encode_response("Fetch", 12, &json!({ "body": { "responses": [topic] } })).unwrap();
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, pcapng(&[(Side::Request, request), (Side::Response, response)], &[])).unwrap();

        let catalog = &Catalog::builtin();
        let mut resets = 0;
        shortcuts::read(file.path(), catalog, EveryReset { consumers: Consumers::new(catalog), count: &mut resets });
        // The request's body, and the response's body, topic and two partitions.
        assert_eq!(resets, 5);
    })
}

/// Resets the consumers at the end of each struct in turn.
struct EveryReset<'c, 'p> {
    consumers: Consumers<'p>,
    count: &'c mut usize,
}

impl<'p> MessageSink<'p> for EveryReset<'_, 'p> {
    fn message(&mut self, message: &Message<'_, 'p>) {
        assert!(self.consumers.is_flawless(message));
        for position in empty_tag_sections(message) {
            self.consumers.check_reset_at(message, position);
            *self.count += 1;
        }
    }
}

pub(crate) struct Consumers<'p> {
    summaries: Summarizer<'p>,
    outlines: Outliner<'p>,
    links: LinkReader<'p>,
    matcher: Matcher<'p>,
    observations: ObservationReader<'p>,
}

impl<'p> Consumers<'p> {
    pub(crate) fn new(catalog: &'p Catalog) -> Self {
        let filter = Filter::parse("partition=0 offset>0 records=1", catalog, &Zone::utc()).unwrap();
        let finds_resends = true;
        let show_secrets = false;
        // A list of leaders has a hash of the message's bytes.
        let needs = Needs { leaders: false, groups: false, ..Needs::FINDINGS };
        Self {
            summaries: Summarizer::new(catalog),
            outlines: Outliner::new(catalog),
            links: LinkReader::new(finds_resends),
            matcher: Matcher::new(Arc::new(filter), DecodeOptions::new(catalog)),
            observations: ObservationReader::new(catalog, show_secrets, needs),
        }
    }

    pub(crate) fn check_reset(&mut self, message: &Message<'_, 'p>, random: &mut fastrand::Rng) {
        if random.u8(..SAMPLE) != 0 || !self.is_flawless(message) {
            return;
        }
        if let Some(position) = random.choice(empty_tag_sections(message)) {
            self.check_reset_at(message, position);
        }
    }

    fn check_reset_at(&mut self, message: &Message<'_, 'p>, position: usize) {
        let routed = Message { frame: &with_tags(message.frame, position, NO_TAGS), ..*message };
        let decoded = Message { frame: &with_tags(message.frame, position, UNKNOWN_TAG), ..*message };
        // A struct inside a tagged field no longer fits in it.
        if self.is_flawless(&decoded) {
            for (expected, found) in self.results(&routed).into_iter().zip(self.results(&decoded)) {
                assert_eq!(found, expected, "message {}, reset at byte {position}", message.index);
            }
        }
    }

    fn is_flawless(&mut self, message: &Message<'_, 'p>) -> bool {
        message.missing == 0 && self.summaries.summarize(message).notes.is_empty()
    }

    fn results(&mut self, message: &Message<'_, 'p>) -> Vec<String> {
        let mut names = Names::default();
        let observation = self.observations.read(message, &mut names, None);
        vec![
            format!("{:?}", self.summaries.summarize(message)),
            format!("{:?}", self.outlines.outline(message)),
            format!("{:?}", self.links.read(message)),
            format!("{:?}", self.matcher.all(message)),
            // The observation of a Produce request has a copy of the frame.
            format!("{observation:?} {names:?}").replace(&format!("{:?}", message.frame), ""),
        ]
    }
}

/// Replaces the empty section of tagged fields at a position, and corrects the size of the frame.
fn with_tags(frame: &[u8], position: usize, tags: [u8; 3]) -> Vec<u8> {
    let message = [&frame[size_of::<u32>()..position], &tags, &frame[position + 1..]].concat();
    [&(message.len() as u32).to_be_bytes(), message.as_slice()].concat()
}

/// The positions of the empty sections of tagged fields in a body.
fn empty_tag_sections(message: &Message<'_, '_>) -> Vec<usize> {
    let mut empty = EmptyTagSections(Vec::new());
    dissect::<dyn Visitor>(&message.layout, message.frame, &mut empty);
    empty.0
}

struct EmptyTagSections(Vec<usize>);

impl Visitor<'_> for EmptyTagSections {
    fn part(&mut self, part: Part<'_>, span: Span) {
        if matches!(part, Part::TaggedCount { count: 0, header: false }) {
            self.0.push(span.start as usize);
        }
    }
}
