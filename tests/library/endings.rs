//! The pipeline ends, whichever of its waits is under way when its report fails, is done, or panics.
//!
//! Small budgets, and results that claim to be large, let a small capture reach every limit of the pool.

use std::io;
use std::num::NonZeroUsize;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::mpsc::channel;
use std::sync::{Arc, LazyLock};
use std::thread;
use std::time::Duration;

use fastrand::Rng;
use kafkascope_pipeline::{Budget, CaptureInput, Input, LARGE, Part, Renderer, Report, Rows};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary, TopicNames};
use kafkascope_protocol::protocol::Side;
use kafkascope_query::filter::{Filter, Matcher};
use kafkascope_query::zone::Zone;
use kafkascope_testing::capture::Capture;
use kafkascope_testing::{catalog, frame, seeded, string, thoroughness};
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::Message;
use kafkascope_traffic::stream::KeyLog;
use kafkascope_traffic::topic_sources::{MAX_AHEAD, looking_ahead};
use tempfile::NamedTempFile;

const EXCHANGES: u32 = 2000;
const MESSAGES: u64 = 2 * EXCHANGES as u64;
/// Requests that are sent before the first response.
const IN_FLIGHT: u32 = 5;

/// What ends a trial at some message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Ending {
    WriteError,
    ReportIsDone,
    ReportPanics,
    RendererPanics,
    /// It only ends with the capture.
    None,
}

#[derive(Debug, Clone, Copy)]
struct Trial {
    jobs: usize,
    filter: Option<&'static str>,
    budget: Budget,
    /// The size that the result of each message claims.
    result_size: usize,
    /// The first message that needs the name of an unknown topic id.
    looks_ahead_from: u64,
    ending: Ending,
    ends_at: u64,
}

impl Trial {
    fn draw(random: &mut Rng) -> Self {
        use Ending::{None, RendererPanics, ReportIsDone, ReportPanics, WriteError};
        Self {
            jobs: random.choice([1, 2, 3, 5, 16]).unwrap(),
            filter: (random.u8(..4) > 0).then_some("records.key=k"),
            budget: Budget { max_parallel_size: 1 << random.u32(7..12), total: 1 << random.u32(10..22) },
            result_size: random.choice([1, LARGE / 100, LARGE, 100 * LARGE]).unwrap(),
            looks_ahead_from: random.u64(..2 * MESSAGES),
            ending: random.choice([WriteError, ReportIsDone, ReportPanics, RendererPanics, None]).unwrap(),
            ends_at: random.u64(1..=MESSAGES),
        }
    }

    fn ends_with(&self, ending: Ending, message: u64) -> bool {
        self.ending == ending && message == self.ends_at
    }
}

/// The numbers of messages.
#[derive(Default)]
struct Numbers {
    all: Vec<u64>,
    claimed_size: usize,
}

impl Part for Numbers {
    fn size(&self) -> usize {
        self.claimed_size
    }
}

/// Panics without printing a message.
fn panic() -> ! {
    resume_unwind(Box::new(()))
}

impl<'p> Renderer<'p> for Trial {
    type Part = Numbers;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        _: Rows<'_>,
        part: &mut Numbers,
        _: &mut dyn FnMut(&mut Numbers),
    ) -> FaultSummary {
        if self.ends_with(Ending::RendererPanics, message.index) {
            panic();
        }
        if message.index >= self.looks_ahead_from {
            assert_eq!(message.topics.name([7; 16]), None);
        }
        part.all.push(message.index);
        part.claimed_size += self.result_size;
        FaultSummary::default()
    }
}

struct Written {
    trial: Trial,
    numbers: Vec<u64>,
}

impl Report<'_> for Written {
    type Renderer = Trial;

    fn renderer(&self) -> Trial {
        self.trial
    }

    fn budget(&self) -> Budget {
        self.trial.budget
    }

    fn merge(&mut self, part: &mut Numbers) -> io::Result<()> {
        for number in std::mem::take(part).all {
            if self.trial.ends_with(Ending::ReportPanics, number) {
                panic();
            }
            if self.trial.ends_with(Ending::WriteError, number) {
                return Err(io::ErrorKind::StorageFull.into());
            }
            self.numbers.push(number);
        }
        Ok(())
    }

    fn is_done(&self) -> bool {
        self.trial.ending == Ending::ReportIsDone && self.numbers.len() as u64 >= self.trial.ends_at
    }
}

fn varint(number: usize) -> Vec<u8> {
    let (mut rest, mut bytes) = (2 * number, Vec::new());
    while rest >= 0x80 {
        bytes.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    bytes.push(rest as u8);
    bytes
}

/// A batch in zstd with one record, whose key is `k`.
fn batch(value_size: usize) -> Vec<u8> {
    let record = [&b"\0\0\0\x02k"[..], &varint(value_size), &vec![b'v'; value_size], &[0]].concat();
    let records = zstd::encode_all([varint(record.len()), record].concat().as_slice(), 1).unwrap();
    let checked = [&[0, 4][..], &[0; 20], &[0xff; 14], &[0, 0, 0, 1], &records].concat();
    [&[0; 8][..], &frame(&[&[0xff; 4], &[2], &crc32c::crc32c(&checked).to_be_bytes(), &checked])].concat()
}

/// Produce requests of version 7 and their responses. Some of them need room to inflate, and a few are larger on the wire.
static CAPTURE: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let (small, inflating) = (batch(1), batch(300_000));
    let partition = [&[0, 0, 0, 1][..], &string(b"orders"), &[0, 0, 0, 1], &[0; 4]].concat();
    let mut capture = Capture::new(&[]);
    for number in 0..EXCHANGES + IN_FLIGHT {
        if number < EXCHANGES {
            let client_id = string(&vec![b'c'; if number % 700 == 699 { 1000 } else { 1 }]);
            let records = frame(&[if number % 100 == 0 { &inflating } else { &small }]);
            let settings = b"\xff\xff\0\x01\0\0\0\0";
            let request = frame(&[&[0, 0, 0, 7], &number.to_be_bytes(), &client_id, settings, &partition, &records]);
            capture.push(Side::Request, &request, &[]);
        }
        if let Some(answered) = number.checked_sub(IN_FLIGHT) {
            capture.push(Side::Response, &frame(&[&answered.to_be_bytes(), &partition, &[0; 30]]), &[]);
        }
    }
    capture.bytes
});

/// Returns how the pipeline has ended, and the messages that were written until then.
fn run(trial: Trial, file: &NamedTempFile) -> (thread::Result<io::Result<()>>, Vec<u64>) {
    let input = CaptureInput::new(Captures::open([file.path()], Reread::No).unwrap(), catalog());
    let matcher = |text| {
        Matcher::new(Arc::new(Filter::parse(text, catalog(), &Zone::utc()).unwrap()), DecodeOptions::new(catalog()))
    };
    let (names, keys) = (TopicNames::default(), KeyLog::default());
    let input = CaptureInput {
        topics: looking_ahead(&names, &input.captures, catalog(), &input.options, &keys, MAX_AHEAD),
        jobs: NonZeroUsize::new(trial.jobs).unwrap(),
        filter: trial.filter.map(matcher),
        ..input
    };
    let mut report = Written { trial, numbers: Vec::new() };
    let run = || kafkascope_pipeline::run(Input::Captures(Box::new(input)), &mut report).map(drop);
    (catch_unwind(AssertUnwindSafe(run)), report.numbers)
}

#[test]
fn the_pipeline_ends_with_its_report() {
    let file = Arc::new(NamedTempFile::new().unwrap());
    std::fs::write(file.path(), &*CAPTURE).unwrap();
    let mut random = seeded();
    for _ in 0..100 * thoroughness() {
        let (trial, file) = (Trial::draw(&mut random), Arc::clone(&file));
        let (sender, receiver) = channel();
        thread::spawn(move || sender.send(run(trial, &file)));
        let (outcome, numbers) =
            receiver.recv_timeout(Duration::from_mins(2)).unwrap_or_else(|cause| panic!("{trial:?}: {cause}"));

        let written = numbers.len() as u64;
        assert!(numbers.into_iter().take(trial.ends_at as usize - 1).zip(1..).all(|(a, b)| a == b), "{trial:?}");
        let is_as_expected = match (trial.ending, outcome) {
            (Ending::WriteError, Ok(Err(error))) => {
                error.kind() == io::ErrorKind::StorageFull && written == trial.ends_at - 1
            }
            (Ending::ReportIsDone, Ok(Ok(()))) => written >= trial.ends_at,
            (Ending::None, Ok(Ok(()))) => written == MESSAGES,
            (Ending::ReportPanics | Ending::RendererPanics, Err(_)) => true,
            _ => false,
        };
        assert!(is_as_expected, "{trial:?}: {written} messages");
    }
}
