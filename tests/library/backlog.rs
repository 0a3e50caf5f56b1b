//! The pipeline reads on while a worker waits for the look-ahead, and reads the frames of those messages again.

use std::fs;
use std::io;
use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use kafkascope::capture::{Captures, Reread};
use kafkascope::conversation::Message;
use kafkascope::protocol::{Catalog, Side};
use kafkascope_pipeline::{CaptureInput, Input, Renderer, Report};
use kafkascope_protocol::dissect::{FaultSummary, LookAhead, TopicNames};
use kafkascope_testing::capture::Capture;
use tempfile::NamedTempFile;

/// Stands in for a long look-ahead. The first question waits for a signal, and no question finds a name.
#[derive(Debug)]
struct Stalled(Option<Receiver<()>>);

impl LookAhead for Stalled {
    fn read_until(&mut self, _: &dyn Fn(&TopicNames) -> bool) -> TopicNames {
        if let Some(signal) = self.0.take() {
            signal.recv_timeout(Duration::from_mins(2)).expect("the reading thread has waited for the look-ahead");
        }
        TopicNames::default()
    }
}

/// Copies the client id and the frame of each message, after it has asked for a name.
#[derive(Default)]
struct Copies(Vec<(Vec<u8>, Vec<u8>)>);

impl<'p> Renderer<'p> for Copies {
    type Part = Vec<(Vec<u8>, Vec<u8>)>;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        part: &mut Self::Part,
        _: &mut dyn FnMut(&mut Self::Part),
    ) -> FaultSummary {
        assert_eq!(message.topics.name([7; 16]), None);
        part.push((message.client_id().unwrap().for_storage().to_vec(), message.frame.to_vec()));
        FaultSummary::default()
    }
}

impl Report<'_> for Copies {
    type Renderer = Self;

    fn renderer(&self) -> Self {
        Self::default()
    }

    fn merge(&mut self, part: &mut Vec<(Vec<u8>, Vec<u8>)>) -> io::Result<()> {
        self.0.append(part);
        Ok(())
    }
}

/// A Produce request of version 3 for one partition, whose records are arbitrary bytes.
fn request(number: u32, size: u32) -> (Vec<u8>, Vec<u8>) {
    let client_id = format!("c{number:05}").into_bytes();
    let header = [&[0, 0, 0, 3][..], &number.to_be_bytes(), &[0, 6], &client_id].concat();
    let partition = b"\xff\xff\0\0\0\0\0\0\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\0";
    let mut records = vec![0; size as usize];
    fastrand::Rng::with_seed(number.into()).fill(&mut records);
    let body = [&header[..], partition, &size.to_be_bytes(), &records].concat();
    (client_id, [&(body.len() as u32).to_be_bytes()[..], &body].concat())
}

/// Far more batches than the workers have room for. Some frames take many packets.
fn requests() -> Vec<(Vec<u8>, Vec<u8>)> {
    (0..6000).map(|number| request(number, if number % 500 == 499 { 300_000 } else { number % 200 })).collect()
}

/// Returns what the workers have got. The look-ahead only ends after `at_end`, which is called at the end of the capture.
fn read(requests: &[(Vec<u8>, Vec<u8>)], at_end: fn(&Path)) -> (io::Result<()>, Copies) {
    let mut capture = Capture::new(&[]);
    let stream: Vec<u8> = requests.iter().flat_map(|(_, frame)| frame.clone()).collect();
    stream.chunks(9000).for_each(|payload| capture.push(Side::Request, payload, &[]));
    // The report of this incomplete block shows that the reading thread has arrived.
    capture.bytes.extend([6, 0, 0, 0, 64, 0, 0, 0, 0]);
    let file = NamedTempFile::new().unwrap();
    fs::write(&file, capture.bytes).unwrap();

    let (catalog, (arrived, signal)) = (Catalog::builtin(), channel());
    let input = CaptureInput {
        topics: TopicNames::default().looking_ahead(Stalled(Some(signal))),
        jobs: NonZeroUsize::new(2).unwrap(),
        on_damage: Box::new(|_| {
            at_end(file.path());
            arrived.send(()).unwrap();
        }),
        ..CaptureInput::new(Captures::open([file.path()], Reread::No).unwrap(), &catalog)
    };
    let mut copies = Copies::default();
    let outcome = kafkascope_pipeline::run(Input::Captures(Box::new(input)), &mut copies);
    (outcome.map(drop), copies)
}

#[test]
fn messages_that_wait_for_the_look_ahead_stay_the_same() {
    let requests = requests();
    let (outcome, copies) = read(&requests, |_| {});
    outcome.unwrap();
    assert!(copies.0 == requests, "{} of {} messages", copies.0.len(), requests.len());
}

#[test]
fn a_capture_that_is_overwritten_meanwhile_gives_an_error_and_no_wrong_message() {
    let overwrite: fn(&Path) = |path| fs::write(path, vec![0; fs::read(path).unwrap().len()]).unwrap();
    let shorten: fn(&Path) = |path| fs::write(path, []).unwrap();
    let requests = requests();
    for (change, cause) in [(overwrite, "a capture was overwritten while it was being read"), (shorten, "cannot read ")]
    {
        let (outcome, copies) = read(&requests, change);
        let error = outcome.unwrap_err().to_string();
        assert!(error.starts_with(cause), "{error}");
        assert!(copies.0.len() < requests.len() && requests.starts_with(&copies.0));
    }
}
