//! Folds the repetitions in traffic: a few lines for each client, with what each value did. It interprets nothing.
//!
//! 1. Workers make an [`Outline`](kafkascope_query::summary::outline::Outline) of each message (`reading`).
//! 2. One thread joins them to exchanges, and follows the offsets of each client (`folder`, `cursors`).
//! 3. For a large window of exchanges at a time, it decides which ones differ too much to share a line (`split`), and
//!    adds each one to the `tally` of its line.
//! 4. In the end, `connections` adds what happened besides messages, and `sections` orders and merges the clients.

mod activity;
mod brokers;
mod clients;
mod connections;
mod cursors;
mod filters;
mod folder;
mod key;
mod lookups;
mod phrases;
mod reading;
mod reasons;
mod repeats;
mod room;
mod sample;
mod sections;
mod split;
mod tally;
mod values;

use std::io;
use std::net::IpAddr;
use std::sync::Arc;

use kafkascope_base::time::Time;
use kafkascope_document::{Counted, Filtering};
use kafkascope_pipeline::{Input, Report, Summary};
use kafkascope_protocol::dissect::{DecodeOptions, TopicNames, ends_topic, has_topic, uuid_of};
use kafkascope_query::filter::Matcher;
use kafkascope_query::zone::Zone;
use kafkascope_traffic::capture::Notice;
use kafkascope_traffic::stream::{Spans, Transport};

use self::folder::Folder;
pub use self::key::Rewind;
pub use self::reasons::{Failure, Reason};
use super::FieldColumns;

/// How to fold.
#[derive(Debug, Clone, Copy)]
pub struct Options<'o, 'p> {
    pub decoding: DecodeOptions<'p>,
    pub zone: &'o Zone,
    /// Further values for each line.
    pub fields: Option<&'o FieldColumns>,
    pub selector: Selector,
}

/// How a line says which messages it stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Selector {
    /// Only with the numbers of its first and its last exchange.
    None,
    /// With [`Line::filter`].
    Filter,
    /// Instead, [`Folded::repeats`] has the messages that add nothing to their lines. Its memory isn't limited.
    Repeats,
}

/// What an index has besides messages.
#[derive(Default)]
pub struct Stored<'p> {
    pub filter: Option<Matcher<'p>>,
    /// The latest state of each connection.
    pub transports: Vec<Arc<Transport>>,
    pub notices: Vec<Notice>,
    pub spans: Arc<Spans>,
}

/// Folded traffic. All texts are safe to print.
#[derive(Debug, Default)]
pub struct Folded {
    /// The first packet, and the last activity of any client or broker.
    pub start: Time,
    pub end: Time,
    /// Lines that say which hosts and brokers the input has, whatever the filter selects.
    pub introduction: Vec<String>,
    /// Those with the most important reasons come first.
    pub sections: Vec<Section>,
    pub filtering: Filtering,
    /// The numbers of the messages that only repeat an earlier exchange, in ascending order.
    pub repeats: Vec<u64>,
}

/// A client, or several that behave alike.
#[derive(Debug)]
pub struct Section {
    /// Such as `"billing" at 10.0.0.7`.
    pub title: String,
    /// The client id, with `*` where those of its clients differ.
    pub client_id: Option<String>,
    pub hosts: Vec<IpAddr>,
    pub clients: u64,
    /// Why it comes before others, the most important first.
    pub reasons: Vec<Reason>,
    pub lines: Vec<Line>,
}

/// What a line counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LineKind {
    Exchange,
    /// Something that happened to connections. Its numbers are those of packets.
    Connection,
}

/// Exchanges of one API, subject and outcome, or events of one kind. Durations are in nanoseconds.
#[derive(Debug)]
pub struct Line {
    pub kind: LineKind,
    /// The name of the API, or a word such as `connect`.
    pub action: String,
    pub count: u64,
    pub first: Occurrence,
    pub last: Occurrence,
    /// The mean time from one to the next, for one client.
    pub pace: Option<i64>,
    pub has_several_clients: bool,
    pub median_latency: Option<i64>,
    pub max_latency: Option<i64>,
    pub request: String,
    pub response: String,
    /// Where the time went, and why it is a line of its own.
    pub remarks: String,
    /// It has errors, or requests without a response.
    pub has_failed: bool,
    /// Selects exactly its messages, unless there are too many in the capture.
    pub filter: Option<String>,
}

/// The first message of an exchange, or a packet.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Occurrence {
    pub time: Time,
    pub number: u64,
}

impl LineKind {
    /// What the summary of such a line counts.
    pub fn counted(self) -> Counted {
        match self {
            Self::Exchange => Counted::Selected,
            Self::Connection => Counted::WholeConnections,
        }
    }
}

impl Folded {
    /// Puts names in the place of the ids that have got theirs late, so that topics are called as in the other reports.
    pub fn name_topics(&mut self, names: &TopicNames) {
        for line in self.sections.iter_mut().flat_map(|section| &mut section.lines) {
            line.request = with_names(&line.request, names);
            line.response = with_names(&line.response, names);
        }
    }

    /// Says which names are inferred.
    pub fn note_inferences(&mut self, names: &TopicNames) {
        self.introduction.extend(names.inference_note().map(|note| format!("{note}.")));
    }
}

fn with_names(text: &str, names: &TopicNames) -> String {
    let mut result = String::new();
    for piece in text.split_inclusive(ends_topic) {
        let word = piece.trim_end_matches(ends_topic);
        // A member id can look like a topic id.
        let id = uuid_of(word.as_bytes()).filter(|id| names.had_no_name(*id));
        result.push_str(id.and_then(|id| names.name(id)).as_deref().unwrap_or(word));
        result.push_str(piece.trim_start_matches(|letter| !ends_topic(letter)));
    }
    result
}

impl Line {
    /// Whether its text has the name of a topic.
    pub fn has_topic(&self, name: &str) -> bool {
        has_topic(&self.request, name) || has_topic(&self.response, name)
    }

    /// The request, the response and the remarks.
    pub fn summary(&self) -> String {
        let mut summary = self.request.clone();
        if !self.response.is_empty() {
            summary.extend([if summary.is_empty() { "→ " } else { " → " }, &self.response]);
        }
        if !self.remarks.is_empty() {
            summary.extend([if summary.is_empty() { "" } else { "; " }, &self.remarks]);
        }
        summary
    }
}

/// Reads all of the input. Its filter and its limit on the count apply to exchanges.
///
/// # Errors
/// When the input can't be read.
pub(crate) fn fold<'p>(mut input: Input<'_, 'p>, options: Options<'_, 'p>) -> io::Result<(Folded, Summary)> {
    let count = input.take_count();
    let matcher = input.take_filter();
    let (folded, mut summary) = Folder::new(options, matcher.as_ref(), count).run(input)?;
    if folded.sections.is_empty() && summary.messages.messages > 0 {
        summary.no_match = matcher.as_ref().and_then(Matcher::explain_no_match);
    }
    Ok((folded, summary))
}

/// Like [`fold`], for messages that were found before. More may follow them.
///
/// # Errors
/// When the input can't be read.
pub fn fold_stored<'p>(
    input: Input<'_, 'p>,
    stored: Stored<'p>,
    options: Options<'_, 'p>,
) -> io::Result<(Folded, Summary)> {
    let mut folder = Folder::new(options, stored.filter.as_ref(), u64::MAX);
    for transport in stored.transports {
        folder.transport(transport)?;
    }
    for notice in stored.notices {
        folder.notice(notice)?;
    }
    folder.spans(stored.spans);
    // Without the states of connections, nothing says until when a request has waited.
    folder.awaits_responses = options.selector != Selector::Repeats;
    folder.run(input)
}
