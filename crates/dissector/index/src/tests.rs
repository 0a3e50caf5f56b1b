use std::collections::{HashMap, HashSet};
use std::sync::atomic::AtomicBool;

use kafkascope_base::time::Time;
use kafkascope_pipeline::{Renderer, Report, Rows, run_fed};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary, MessageLayout, Visitor, dissect};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_query::exchange::Outcome;
use kafkascope_query::filter::{Filter, Matcher};
use kafkascope_query::summary::Summarizer;
use kafkascope_query::zone::Zone;
use kafkascope_traffic::capture::{Captures, InterfaceId, Location, Reread};
use kafkascope_traffic::conversation::{Chunk, Message, Options, Timing, Wait};
use kafkascope_traffic::stream::{ConnectionId, TcpNumbers};
use proptest::prelude::*;

use super::entry::{Entry, MessageType, Record};
use super::page::{Packer, Page};
use super::{Indexer, MessageBuffer, MessageIndex, Step, Wanted};

fn types() -> [MessageType<'static>; 2] {
    [Side::Request, Side::Response].map(|side| MessageType {
        layout: MessageLayout::unknown(side),
        assumed: None,
        is_token: false,
    })
}

/// A chunk that starts at 0 in the stream.
fn chunk() -> impl Strategy<Value = Chunk> {
    let source = prop_oneof![Just(0_u16), 0..3_u16, any::<u16>()];
    let interface = prop_oneof![Just(0_u32), 0..3_u32, any::<u32>()];
    let offset = prop_oneof![0..5000_u64, 0..1_u64 << 62];
    let place = (source.clone(), source, interface, offset).prop_map(|(source, capture, interface, offset)| Location {
        source,
        capture,
        interface: InterfaceId(interface),
        offset,
    });
    let length = prop_oneof![0..2000_u64, 0..1_u64 << 32];
    let packet = prop_oneof![0..40_u64, 0..1_u64 << 40];
    let time = prop_oneof![(0..9_000_000_i64).prop_map(|time| time * 1000), any::<i64>()];
    let tls_record = prop_oneof![Just(0_u32), 0..40_u32, any::<u32>()];
    (place, length, packet, time, tls_record).prop_map(|(place, end, packet, time, tls_record)| Chunk {
        start: 0,
        follows_gap: end % 5 == 0,
        end,
        packet,
        time: Time::from_nanoseconds(time),
        place,
        is_untimed: false,
        tls_record,
        tcp: TcpNumbers::NONE,
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32 * kafkascope_testing::thoroughness()))]
    #[test]
    fn unpacked_pages_equal_the_original(
        first in prop_oneof![Just(1_u64), 1..1_u64 << 60],
        messages in prop::collection::vec(
            (
                prop_oneof![1..5_u64, 1..1_u64 << 60],
                prop_oneof![Just(0_u64), any::<u64>()],
                prop_oneof![Just(0_u64), 0..1_u64 << 32],
                prop_oneof![Just(None), (0..1_u64 << 62).prop_map(Some)],
                any::<[bool; 5]>(),
                prop_oneof![Just(None), Just(Some((500, 1))), any::<Option<(u32, u32)>>()],
                prop::collection::vec(chunk(), 1..4),
            ),
            1..512,
        ),
    ) {
        let mut page = Page::new(first);
        let mut stream_ends = HashMap::new();
        for (index, (connection, distance, missing, offset, flags, facts, mut chunks)) in (first..).zip(messages) {
            let [is_response, inferred, has_faults, has_errors, is_out_of_order] = flags;
            let side = if is_response { Side::Response } else { Side::Request };
            let stream_end = stream_ends.entry((connection, is_response)).or_insert(0);
            let stream_offset = offset.unwrap_or(*stream_end);
            let mut end = stream_offset;
            for (number, chunk) in chunks.iter_mut().enumerate() {
                // Part of the missing bytes are before the second chunk, the others after the last one.
                let start = end + if number == 1 { missing / 3 } else { 0 };
                end = start + chunk.end;
                (chunk.start, chunk.end) = (start, end);
            }
            let present: u64 = chunks.iter().map(|chunk| chunk.end - chunk.start).sum();
            *stream_end = stream_offset + present + missing;
            let request = index.checked_sub(distance).filter(|request| is_response && (1..index).contains(request));
            let is_unmatched = is_response && request.is_none();
            let entry = Entry {
                index,
                time: chunks.iter().map(|chunk| chunk.time).max().unwrap(),
                connection: ConnectionId(connection),
                side,
                key: None,
                request,
                wait: facts
                    .filter(|_| request.is_some())
                    .map(|(max_ms, min_bytes)| Wait { max_ms, min_bytes, is_caught_up: max_ms % 3 == 0 }),
                timing: facts.filter(|_| request.is_some()).map_or(Timing::NONE, |(one, other)| Timing {
                    is_cut: inferred,
 is_untimed: index % 5 == 0,
                    follows_gap: has_faults,
                    queued: i64::from(one) + 1,
                    previous: std::num::NonZeroU64::new(index - distance).filter(|_| has_errors),
                    previous_key: has_errors.then_some(kafkascope_protocol::protocol::ApiKey(other as i16)),
                    waited: (other % 3).into(),
                    throttled: (other % 2).into(),
                    transfer: other.into(),
                    round_trip: std::num::NonZeroI64::new((one % 4).into()),
                }),
                is_out_of_order: request.is_some() && is_out_of_order,
                expected_correlation: facts.filter(|_| is_unmatched).map(|(id, _)| id.cast_signed()),
                unanswered: None,
                size: present + missing,
                missing,
                inferred,
                has_faults,
                has_errors,
            };
            let frame_length = chunks.first().map_or(0, |chunk| chunk.end - chunk.start);
            let message_type = u32::from(is_response);
            page.push(Record { entry, message_type, stream_offset, frame_length, proxy_time: None, chunks_end: 0, is_request_forgotten: false }, &chunks);
        }
        let packed = Packer::new().pack(&mut page.clone());
        prop_assert_eq!(packed.unpack(&types()), page);
    }
}

/// Requests and responses in alternating packets, at irregular times.
#[test]
fn small_messages_take_few_bytes() {
    const MESSAGES: u64 = 512;
    let mut page = Page::new(1);
    let (mut stream_offset, mut offset, mut time) = (0, 1_000_000, 1_700_000_000_000_000_000);
    let mut random = fastrand::Rng::with_seed(1);
    for index in 1..=MESSAGES {
        let is_response = index % 2 == 0;
        time += random.i64(20..2000) * 1000;
        let entry = Entry {
            index,
            time: Time::from_nanoseconds(time),
            connection: ConnectionId(3),
            side: if is_response { Side::Response } else { Side::Request },
            key: None,
            request: is_response.then(|| index - 1),
            wait: is_response.then_some(Wait { max_ms: 500, min_bytes: 1, is_caught_up: false }),
            timing: Timing::NONE,
            is_out_of_order: false,
            expected_correlation: None,
            unanswered: None,
            size: 90,
            missing: 0,
            inferred: false,
            has_faults: false,
            has_errors: false,
        };
        let message_type = u32::from(is_response);
        let place = Location::new(0, offset);
        let (start, end) = (stream_offset, stream_offset + 90);
        let chunk = Chunk {
            start,
            end,
            packet: 500 + index,
            time: entry.time,
            place,
            is_untimed: false,
            tls_record: 0,
            follows_gap: false,
            tcp: TcpNumbers::NONE,
        };
        page.push(
            Record {
                entry,
                message_type,
                stream_offset,
                frame_length: 90,
                proxy_time: None,
                chunks_end: 0,
                is_request_forgotten: false,
            },
            &[chunk],
        );
        stream_offset += if is_response { 90 } else { 0 };
        offset += 90 + 82;
    }
    let packed = Packer::new().pack(&mut page);
    assert!(packed.memory() < 4 * MESSAGES as usize, "{}", packed.memory());
    assert_eq!(packed.unpack(&types()), page);
}

/// All captures of the repository, merged.
fn captures() -> Captures {
    let folder = kafkascope_testing::project_path("captures");
    let files = std::fs::read_dir(folder).unwrap().map(|file| file.unwrap().path());
    let is_capture =
        |path: &std::path::PathBuf| path.extension().is_some_and(|kind| kind == "pcap" || kind == "pcapng");
    let mut paths: Vec<_> = files.filter(is_capture).collect();
    paths.sort();
    Captures::open(paths, Reread::Yes).unwrap()
}

#[test]
fn index_does_not_depend_on_the_number_of_threads() {
    let catalog = Catalog::builtin();
    let [one, several] = [1, 4].map(|jobs| {
        let index = MessageIndex::new(&catalog).with_jobs(std::num::NonZeroUsize::new(jobs));
        Indexer::new(&index, captures(), Options::default()).run(&AtomicBool::new(false));
        index
    });
    assert_eq!(one.status(), several.status());
    let entries = |index: &MessageIndex<'_>| index.entries(0, Step::Forward).collect::<Vec<_>>();
    assert_eq!(entries(&one), entries(&several));
    let (one, several) = (one.state(), several.state());
    assert!(one.pages.len() > 4, "{} pages", one.pages.len());
    assert_eq!((&one.pages, &one.last_page), (&several.pages, &several.last_page));
}

#[test]
fn messages_with_errors_are_marked() {
    /// Needs everything.
    struct Everything<'p>(Option<DecodeOptions<'p>>);
    impl<'p> Visitor<'p> for Everything<'p> {
        fn options(&self) -> Option<DecodeOptions<'p>> {
            self.0
        }
    }
    let catalog = Catalog::builtin();
    let index = MessageIndex::new(&catalog);
    Indexer::new(&index, captures(), Options::default()).run(&AtomicBool::new(false));
    let (mut buffer, mut faulty, mut failed) = (MessageBuffer::default(), 0, 0);
    let mut summarizer = Summarizer::new(&catalog);
    for entry in index.entries(0, Step::Forward) {
        let message = index.message(entry.index, &mut buffer).unwrap();
        let has_token = !message.layout.context.mechanism.is_empty();
        let mut visitor = Everything(has_token.then(|| DecodeOptions::new(&catalog)));
        let has_faults = dissect(&message.layout, message.frame, &mut visitor).faults > 0;
        assert_eq!(entry.has_faults, has_faults, "{entry:?}");
        faulty += u64::from(has_faults && entry.missing == 0);
        // After a fault, error codes aren't looked for.
        let has_errors = !summarizer.summarize(&message).errors.is_empty();
        assert!(entry.has_errors == has_errors || has_faults, "{entry:?}");
        failed += u64::from(entry.has_errors);
    }
    assert!(faulty > 0 && failed > 0);
    assert_eq!(index.status().faulty, faulty);
}

#[test]
fn requests_are_answered_or_marked() {
    let catalog = Catalog::builtin();
    let index = MessageIndex::new(&catalog);
    Indexer::new(&index, captures(), Options::default()).run(&AtomicBool::new(false));
    let answered: HashSet<_> = index.entries(0, Step::Forward).filter_map(|entry| entry.request).collect();
    let mut marked = 0;
    for entry in index.entries(0, Step::Forward) {
        let is_answered = entry.side == Side::Response || answered.contains(&entry.index);
        // With acks=0 there is no response.
        let is_optional =
            entry.key == Some(ApiKey::PRODUCE) && index.final_outcome(entry.index) == Outcome::NotRequested;
        assert!(is_answered != entry.unanswered.is_some() || !is_answered && is_optional, "{entry:?}");
        assert_eq!(index.entry(entry.index), Some(entry));
        marked += usize::from(entry.unanswered.is_some());
    }
    assert!(marked > 0);
}

#[test]
fn finds_the_next_problem_or_message_of_a_connection() {
    let catalog = Catalog::builtin();
    let index = MessageIndex::new(&catalog);
    Indexer::new(&index, captures(), Options::default()).run(&AtomicBool::new(false));
    let entries: Vec<Entry> = index.entries(0, Step::Forward).collect();
    for from in entries.iter().step_by(97) {
        let is_problem = |entry: &&Entry| entry.has_faults || entry.has_errors;
        let is_near = |entry: &&Entry| entry.connection == from.connection;
        let after = entries.iter().filter(|entry| entry.index > from.index);
        let before = entries.iter().rev().filter(|entry| entry.index < from.index);
        let find = |step, wanted| index.find_next(from.index, step, wanted, |_| true);
        let number = |entry: Option<&Entry>| entry.map(|entry| entry.index);
        let connection = Wanted::Connection(from.connection);
        assert_eq!(find(Step::Forward, Wanted::Problem), number(after.clone().find(is_problem)));
        assert_eq!(find(Step::Backward, Wanted::Problem), number(before.clone().find(is_problem)));
        assert_eq!(find(Step::Forward, connection), number(after.clone().find(is_near)));
        assert_eq!(find(Step::Backward, connection), number(before.clone().find(is_near)));
    }
    assert_eq!(index.find_next(index.len(), Step::Forward, Wanted::Request, |_| true), None);
    assert_eq!(index.find_next(1, Step::Backward, Wanted::Request, |_| true), None);
}

/// Responses to heartbeats don't name their group, so they only match through their requests.
#[test]
fn fed_responses_inherit_conditions_from_their_requests() {
    struct Numbers(Vec<u64>);
    impl Report<'_> for Numbers {
        type Renderer = Self;
        fn renderer(&self) -> Self {
            Self(Vec::new())
        }
        fn merge(&mut self, part: &mut Vec<u8>) -> std::io::Result<()> {
            self.0.extend(std::mem::take(part).as_chunks().0.iter().copied().map(u64::from_le_bytes));
            Ok(())
        }
    }
    impl<'p> Renderer<'p> for Numbers {
        type Part = Vec<u8>;
        fn message(
            &mut self,
            message: &Message<'_, 'p>,
            _: Rows<'_>,
            part: &mut Vec<u8>,
            _: &mut dyn FnMut(&mut Vec<u8>),
        ) -> FaultSummary {
            part.extend(message.index.to_le_bytes());
            FaultSummary::default()
        }
    }
    let catalog = Catalog::builtin();
    let index = MessageIndex::new(&catalog);
    Indexer::new(&index, captures(), Options::default()).run(&AtomicBool::new(false));
    let filter = Filter::parse("api=Heartbeat group=*", &catalog, &Zone::utc()).unwrap();
    let (matcher, mut report) = (Matcher::new(filter.into(), DecodeOptions::new(&catalog)), Numbers(Vec::new()));
    let fed = run_fed(&mut report, (&catalog, index.jobs()), Some(matcher), None, |feed| {
        let mut buffer = MessageBuffer::default();
        (1..=index.len()).for_each(|number| _ = feed.message(&index.message(number, &mut buffer).unwrap()));
    });
    fed.unwrap();
    let heartbeats: Vec<_> =
        index.entries(0, Step::Forward).filter(|entry| entry.key == Some(ApiKey::HEARTBEAT)).collect();
    assert!(heartbeats.iter().any(|entry| entry.side == Side::Response));
    assert_eq!(report.0, heartbeats.iter().map(|entry| entry.index).collect::<Vec<_>>());
}
