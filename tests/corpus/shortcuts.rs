//! Skipping, routes, reused buffers and output in pieces give the same results as decoding everything.

use std::path::Path;

use kafkascope_formats::ndjson::NdjsonWriter;
use kafkascope_protocol::dissect::{DecodeOptions, Fault, Interest, Member, Span, Value, Visitor, dissect};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_protocol::select::{PlanMap, Selection};
use kafkascope_query::summary::Summarizer;
use kafkascope_render::json::JsonWriter;
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::{Message, MessageReader, MessageSink, Options};

use crate::resets::Consumers;
use crate::targets::route;

pub(crate) fn check(path: &Path) {
    let catalog = &Catalog::builtin();
    let (json, summaries) = (NdjsonWriter::new(DecodeOptions::new(catalog)), Summarizer::new(catalog));
    let consumers = Consumers::new(catalog);
    let random = fastrand::Rng::with_seed(1);
    let comparison = Comparison { catalog, json, summaries, consumers, selections: PlanMap::default(), random };
    read(path, catalog, comparison);
}

/// Passes the messages of a capture to a sink.
pub(crate) fn read<'p>(path: &Path, catalog: &'p Catalog, sink: impl MessageSink<'p>) {
    let mut reader = MessageReader::new(catalog, Options::default(), sink);
    let mut captures = Captures::open([path], Reread::No).unwrap();
    while let Some(packet) = captures.next().transpose() {
        if let Ok(packet) = packet {
            reader.packet(&packet);
        }
    }
    reader.finish();
}

struct Comparison<'p> {
    catalog: &'p Catalog,
    json: NdjsonWriter<'p>,
    summaries: Summarizer<'p>,
    consumers: Consumers<'p>,
    selections: PlanMap<'p, [Selection<'p, usize>; 2]>,
    random: fastrand::Rng,
}

impl<'p> MessageSink<'p> for Comparison<'p> {
    fn message(&mut self, message: &Message<'_, 'p>) {
        // Nothing may be left from earlier messages.
        let (mut reused, mut new) = (Vec::new(), Vec::new());
        self.json.message(&mut reused, message);
        NdjsonWriter::new(DecodeOptions::new(self.catalog)).message(&mut new, message);
        assert!(reused == new, "JSON of message {}", message.index);
        let summary = |summaries: &mut Summarizer<'p>| format!("{:?}", summaries.summarize(message));
        assert_eq!(summary(&mut self.summaries), summary(&mut Summarizer::new(self.catalog)));
        self.consumers.check_reset(message, &mut self.random);

        let mut damaged = message.frame.to_vec();
        if let Some(byte) = self.random.choice(&mut damaged) {
            *byte = self.random.u8(..);
        }
        for frame in [message.frame, &damaged] {
            let [all, errors, none] = [Interest::All, Interest::Errors, Interest::None].map(|interest| {
                let mut problems = Problems { interest, errors: Vec::new(), faults: Vec::new() };
                dissect(&message.layout, frame, &mut problems);
                problems
            });
            assert_eq!((&all.errors, &all.faults), (&errors.errors, &errors.faults), "message {}", message.index);
            assert_eq!(all.faults, none.faults, "message {}", message.index);

            self.compare_routes(message, frame);

            let (options, mut whole, mut taken, mut rest) = (DecodeOptions::new(self.catalog), vec![], vec![], vec![]);
            dissect(&message.layout, frame, &mut JsonWriter::new(options, &mut whole));
            let mut take = |piece: &mut Vec<u8>| taken.append(piece);
            dissect(&message.layout, frame, &mut JsonWriter::new(options, &mut rest).in_pieces(&mut take));
            assert!([taken, rest].concat() == whole, "JSON of message {} in pieces", message.index);
        }
    }
}

impl<'p> Comparison<'p> {
    fn compare_routes(&mut self, message: &Message<'_, 'p>, frame: &[u8]) {
        let Some(plan) = message.layout.body else { return };
        let random = &mut self.random;
        // Half of the fields, or a few.
        let new = || [2, 20].map(|one_in| route::selection(plan, || random.u8(..one_in) == 0));
        let selection = &self.selections.get_or_insert_with(plan, new)[self.random.usize(..2)];
        route::check(selection, self.random.bool().then_some(self.catalog), &message.layout, frame);
    }
}

struct Problems {
    interest: Interest,
    errors: Vec<Span>,
    faults: Vec<Fault>,
}

impl<'p> Visitor<'p> for Problems {
    fn interest(&self) -> Interest {
        self.interest
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, span: Span) {
        if member.field().is_some_and(|field| field.is_error_code) && !matches!(value, Value::Int(0)) {
            self.errors.push(span);
        }
    }

    fn fault(&mut self, fault: &Fault) {
        self.faults.push(fault.clone());
    }
}
