//! Copies the selected messages out of a capture, without an index.

use std::io;
use std::sync::Arc;

use kafkascope_formats::format::FormatOptions;
use kafkascope_pipeline::{self as pipeline, Input, Part, Renderer, Report, Rows, Summary};
use kafkascope_protocol::dissect::{FaultSummary, TopicNames};
use kafkascope_query::summary::Summarizer;
use kafkascope_traffic::capture::Names;
use kafkascope_traffic::conversation::{Envelope, Message};

use super::decoded::DecodedMessage;

/// A message that outlives its capture.
#[derive(Debug)]
pub struct Captured<'p> {
    pub envelope: Envelope<'p>,
    /// What is guessed or missing, as in `list`.
    pub notes: String,
    frame: Vec<u8>,
    topics: TopicNames,
    names: Names,
}

impl Captured<'_> {
    pub fn decode<'m>(&'m self, options: &FormatOptions<'m>) -> DecodedMessage<'m> {
        let Self { envelope, frame, topics, names, .. } = self;
        let message = Message {
            envelope: *envelope,
            client_id: None,
            frame,
            unmasked: None,
            packets: &[],
            chunks: &[],
            topics,
            names,
        };
        DecodedMessage::captured(&message, None, options.decoding.with_topics(topics), &options.zone, &Arc::default())
    }
}

type Receiver<'r, 'p> = &'r mut dyn FnMut(Captured<'p>) -> io::Result<()>;

/// Passes the messages to a function, in order.
pub fn read<'p>(input: Input<'_, 'p>, options: &FormatOptions<'p>, receive: Receiver<'_, 'p>) -> io::Result<Summary> {
    pipeline::run(input, &mut Reader { options, receive })
}

struct Reader<'s, 'p> {
    options: &'s FormatOptions<'p>,
    receive: Receiver<'s, 'p>,
}

impl<'p> Report<'p> for Reader<'_, 'p> {
    type Renderer = Copier<'p>;

    fn renderer(&self) -> Self::Renderer {
        Copier { summarizer: Summarizer::new(self.options.decoding.catalog) }
    }

    fn merge(&mut self, part: &mut Messages<'p>) -> io::Result<()> {
        std::mem::take(part).all.into_iter().try_for_each(&mut self.receive)
    }
}

#[derive(Default)]
struct Messages<'p> {
    all: Vec<Captured<'p>>,
    size: usize,
}

impl Part for Messages<'_> {
    fn size(&self) -> usize {
        self.size
    }
}

struct Copier<'p> {
    summarizer: Summarizer<'p>,
}

impl<'p> Renderer<'p> for Copier<'p> {
    type Part = Messages<'p>;

    const SEARCHES_REPAIRS: bool = true;

    fn message(
        &mut self,
        message: &Message<'_, 'p>,
        _: Rows<'_>,
        part: &mut Messages<'p>,
        _: &mut dyn FnMut(&mut Messages<'p>),
    ) -> FaultSummary {
        part.size += message.frame.len();
        part.all.push(Captured {
            envelope: message.envelope,
            notes: self.summarizer.summarize(message).notes.to_owned(),
            frame: message.frame.to_vec(),
            topics: message.topics.clone(),
            names: message.names.clone(),
        });
        FaultSummary::default()
    }
}
