//! Runs a report on messages that the caller supplies, such as those of an index.

use std::io;
use std::num::NonZeroUsize;

use foldhash::HashMap;
use kafkascope_protocol::protocol::{Catalog, Side};
use kafkascope_query::filter::Matcher;
use kafkascope_query::history::{NewBatchOutcomes, Patience};
use kafkascope_traffic::conversation::{Event, Message, MessageSink};

use super::collector::Collector;
use super::rendering::{self, Destination};
use super::{Report, Selection, Summary};

/// Receives messages and events in capture order.
pub struct Feed<'q, 'p> {
    collector: Collector<'q, 'p>,
    /// The filter conditions that pending requests meet. A stored response doesn't carry those of its request.
    tags: HashMap<u64, u64>,
}

/// Adds the messages that `read` supplies, and that match a filter, to a report.
pub fn run_fed<'p>(
    report: &mut impl Report<'p>,
    (catalog, jobs): (&'p Catalog, NonZeroUsize),
    filter: Option<Matcher<'p>>,
    batch_outcomes: Option<NewBatchOutcomes>,
    read: impl FnOnce(&mut Feed<'_, 'p>),
) -> io::Result<Summary> {
    rendering::run(
        report,
        jobs,
        filter,
        Box::new(|destination, filter| feed(destination, catalog, filter, batch_outcomes, read)),
    )
}

pub(super) fn feed<'p>(
    destination: &mut dyn Destination<'p>,
    catalog: &'p Catalog,
    filter: Option<Matcher<'p>>,
    batch_outcomes: Option<NewBatchOutcomes>,
    read: impl FnOnce(&mut Feed<'_, 'p>),
) -> io::Result<Summary> {
    let collector = Collector::new(destination, catalog, Selection::new(Vec::new(), None), filter, batch_outcomes)?;
    let mut feed = Feed { collector, tags: HashMap::default() };
    read(&mut feed);
    feed.collector.finish()
}

impl<'p> Feed<'_, 'p> {
    /// Returns whether the report wants more messages.
    pub fn message(&mut self, message: &Message<'_, 'p>) -> bool {
        let mut message = *message;
        if let Some(request) = &mut message.envelope.request {
            request.tag = self.tags.remove(&request.request).unwrap_or(0);
        }
        self.collector.message(&message);
        if let (Side::Request, tag @ 1..) = (message.side(), self.collector.request_tag()) {
            self.tags.insert(message.index, tag);
        }
        self.collector.wants_more()
    }

    pub fn event(&mut self, event: Event) {
        if let Event::Unanswered(request, ..) = event {
            self.tags.remove(&request);
        }
        self.collector.event(event);
    }

    /// Reports what has arrived so far, before waiting for live input.
    pub fn pause(&mut self) {
        self.collector.release(Patience::Live);
        self.collector.settle();
    }
}
