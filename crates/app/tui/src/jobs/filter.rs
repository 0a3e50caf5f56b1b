//! Filtering all messages in the background.

use std::sync::Arc;

use kafkascope_index::MessageIndex;
use kafkascope_index::matching::{self, Follower, Matches};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::filter::{Filter, OmissionCounter, Omissions};
use kafkascope_report::inference;
use kafkascope_traffic::capture::Flow;

use super::messages::MessageList;
use super::worker::{JobContext, Worker};

/// The active filter.
pub(crate) struct ActiveFilter {
    pub(crate) worker: Worker<Filter, Matches>,
    /// The user's filter.
    pub(crate) typed: Option<Filter>,
    pub(crate) cleared: Option<Cleared>,
    /// What selects the messages for all views: the user's filter, and the condition that hides the cleared ones.
    pub(crate) parsed: Option<Filter>,
    /// The text of `parsed`.
    pub(crate) text: Option<String>,
    /// Number of messages checked.
    pub(crate) progress: u64,
    /// It hasn't reached the newest message once yet.
    pub(crate) is_filling: bool,
    /// The message that stays selected while the list fills with matches or exchanges, until the next key.
    pub(crate) anchor: Option<u64>,
    /// The matches so far while messages are checked again. The list stays as it is until these have caught up.
    pub(crate) again: Option<MessageList>,
    omissions: Arc<OmissionCounter>,
}

/// The messages that the user has hidden.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Cleared {
    /// The number of the last one.
    pub(crate) last: u64,
    /// The filter hasn't changed since, so `Esc` brings the messages back before it removes that.
    pub(crate) is_newest_change: bool,
}

impl ActiveFilter {
    pub(crate) fn new(worker: Worker<Filter, Matches>) -> Self {
        Self {
            worker,
            typed: None,
            cleared: None,
            parsed: None,
            text: None,
            progress: 0,
            is_filling: false,
            anchor: None,
            again: None,
            omissions: Arc::default(),
        }
    }

    /// Starts to look for the matches of another filter, or stops if there is none.
    pub(crate) fn set(&mut self, filter: Option<Filter>) {
        self.progress = 0;
        self.is_filling = filter.is_some();
        self.again = None;
        self.text = filter.as_ref().map(|filter| filter.text.to_string());
        self.parsed.clone_from(&filter);
        match filter {
            Some(filter) => self.start(filter),
            None => self.worker.cancel(),
        }
    }

    pub(crate) fn typed_text(&self) -> Option<&str> {
        self.typed.as_ref().map(|filter| &*filter.text)
    }

    /// Checks all messages from the first one.
    pub(crate) fn start(&mut self, mut filter: Filter) {
        self.omissions = filter.count_omissions();
        self.worker.start(filter);
    }

    /// What the filter has left out so far without the user's intent.
    pub(crate) fn omissions(&self) -> Omissions {
        if self.parsed.is_some() { self.omissions.read() } else { Omissions::default() }
    }
}

/// Finds all messages that match a filter, including those that arrive later.
pub(crate) fn filter<'p>(
    index: &MessageIndex<'p>,
    decoding: DecodeOptions<'p>,
    filter: Filter,
    context: &JobContext<'_, Matches>,
) {
    let merge = |waiting: &mut Matches, newer: Matches| {
        let mut changes = waiting.changes.split_off(&(index.forgotten().messages + 1));
        changes.extend(newer.changes);
        *waiting = Matches { changes, ..newer };
    };
    // The start of a file may suggest a name that its end puts in doubt.
    let status = index.status();
    if status.finished || status.input.flow == Flow::Stream {
        inference::prepare_index(index, &filter, &context.cancelled);
    }
    let follower = Follower { cancelled: &context.cancelled, wait: &|| context.wait_for_index() };
    matching::follow(index, decoding, filter, follower, &|matches, is_current| {
        if is_current {
            context.reply_merged(matches.take(), merge);
        } else {
            context.report_progress(|| matches.take());
        }
    });
}
