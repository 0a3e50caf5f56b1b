//! Prepares captures and a filter for reading. Every command and the library do that here, so that a limit or a stream means
//! the same in all of them.

mod counting;
mod packet_count;

use std::num::NonZeroUsize;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use kafkascope_index::matching::matching;
use kafkascope_index::{Indexer, MessageIndex};
use kafkascope_pipeline::{CaptureInput, LateNameCounter, Numbers, Selection};
use kafkascope_protocol::dissect::{DecodeOptions, LateNames, TopicNames};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::{Filter, Matcher, Omissions};
use kafkascope_traffic::capture::{Captures, FindEnd, MAX_COPY, OpenError, Reread};
use kafkascope_traffic::conversation;
use kafkascope_traffic::stream::KeyLog;
use kafkascope_traffic::topic_sources::{self, MAX_AHEAD, Pairs};

pub use self::counting::Counted;
use crate::inference;

/// What is to be read from captures, and how.
#[derive(Debug, Clone)]
pub struct Preparation<'p> {
    pub catalog: &'static Catalog,
    pub decoding: DecodeOptions<'p>,
    pub conversation: conversation::Options,
    pub keys: KeyLog,
    pub jobs: NonZeroUsize,
    /// The names of topics that the user has given, and those that brokers will add.
    pub given_topics: Pairs,
    pub late_topics: LateNames,
    /// The bytes of files that are searched for names, unless all of them have to be.
    pub look_ahead: u64,

    pub filter: Option<Filter>,
    /// The numbers of the wanted messages, or packets; empty for all.
    pub numbers: Vec<Numbers>,
    pub count: Option<u64>,
    pub selected: Selected,

    /// Nothing is printed before the end of the input, so a stream can give the result of a file.
    pub prints_at_end: bool,
    /// The output has the groups of fetches, which the models have to infer.
    pub shows_groups: bool,
    /// It has inferred names of topics even if no filter asks for topics, but no models of its own.
    pub shows_inferred_names: bool,
}

/// What a filter selects, and a count counts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Selected {
    #[default]
    Messages,
    Exchanges,
    /// Messages, which need the other half of their exchange.
    MessagesOfExchanges,
    Batches,
    Records,
    /// The packets of the connections that match.
    Packets,
}

/// All messages and packets of captures.
pub struct Indexed<'p> {
    pub index: MessageIndex<'p>,
    /// The messages that match the filter, if there is one.
    pub matches: Option<Vec<u64>>,
    pub omissions: Omissions,
}

impl<'p> Preparation<'p> {
    /// For all messages, as they arrive, on one thread.
    pub fn new(catalog: &'static Catalog, decoding: DecodeOptions<'p>) -> Self {
        Self {
            catalog,
            decoding,
            conversation: conversation::Options::default(),
            keys: KeyLog::default(),
            jobs: NonZeroUsize::MIN,
            given_topics: Pairs::new(),
            late_topics: LateNames::default(),
            look_ahead: MAX_AHEAD,
            filter: None,
            numbers: Vec::new(),
            count: None,
            selected: Selected::Messages,
            prints_at_end: false,
            shows_groups: false,
            shows_inferred_names: false,
        }
    }

    /// Whether the count or the numbers can end a stream.
    pub fn has_limit(&self) -> bool {
        self.count.is_some() || Numbers::last_of(&self.numbers).is_some()
    }

    /// Reads streams up to their end or their limit, and replaces them with files, if the result can wait for that and there
    /// is room. `reread` is how the captures were opened.
    ///
    /// # Errors
    /// If a capture can't be opened again.
    pub fn copy_streams(&self, captures: Captures, reread: Reread) -> Result<Captures, OpenError> {
        if !self.prints_at_end {
            return Ok(captures);
        }
        let find_end: FindEnd<'_> = &|streams| {
            let topics = self.known_topics(&streams);
            let counted = self.count_selected(streams, topics, u64::MAX)?;
            counted.is_at_limit.then_some(counted.packets)
        };
        let has_limit = self.has_limit() || captures.has_limit();
        captures.into_copies(reread, MAX_COPY, has_limit.then_some(find_end))
    }

    /// The input of the pipeline. Files look ahead and infer when that is first needed, and streams count what they miss.
    pub fn messages(&self, captures: Captures) -> CaptureInput<'p> {
        let known = self.known_topics(&captures);
        self.messages_with(captures, &known)
    }

    /// Like [`Preparation::messages`], with other names than the given ones.
    pub fn messages_with(&self, captures: Captures, known: &TopicNames) -> CaptureInput<'p> {
        let Self { catalog, conversation, keys, .. } = self;
        let asks_for_topics = self.filter.as_ref().is_some_and(Filter::asks_for_topics);
        let needs_groups = self.shows_groups || self.filter.as_ref().is_some_and(Filter::asks_for_groups);
        let needs_names = asks_for_topics || self.shows_inferred_names;
        let look_ahead = if asks_for_topics || needs_groups { u64::MAX } else { self.look_ahead };
        let topics = topic_sources::looking_ahead(known, &captures, catalog, conversation, keys, look_ahead);
        let mut input = self.plain_input(captures, topics);
        if input.captures.description().can_look_ahead() {
            input = inference::groups_on_demand(input, catalog);
            return if needs_names { inference::topics_on_demand(input, catalog) } else { input };
        }
        let inferrer = inference::for_stream(catalog, needs_names, needs_groups);
        let may_judge_early = |filter: &Filter| filter.needs_inferences() || filter.asks_for_processes();
        let matcher = input.filter.as_ref().filter(|matcher| may_judge_early(matcher.filter()));
        if inferrer.is_some() || matcher.is_some() || self.prints_at_end {
            let counter = LateNameCounter::new(matcher.map(Matcher::for_thread), inferrer, self.shows_groups);
            input.late_names = Some(if self.prints_at_end { counter.with_early_messages() } else { counter });
        }
        input
    }

    /// The selected messages, with no other names than these. Its filter counts its own omissions.
    pub fn plain_input(&self, mut captures: Captures, topics: TopicNames) -> CaptureInput<'p> {
        let early_damage = std::iter::from_fn(|| captures.peek_time().err()).collect();
        let filter = self.filter.clone().map(|mut filter| {
            filter.count_omissions();
            if let Ok(Some(first)) = captures.peek_time() {
                filter.resolve_times(first, &|time| Some(captures.opener()?()?.reaches(time)));
            }
            Matcher::new(Arc::new(filter), self.decoding)
        });
        CaptureInput {
            options: self.conversation.clone(),
            keys: self.keys.clone(),
            topics,
            selection: Selection::new(self.numbers.clone(), self.count),
            filter,
            jobs: self.jobs,
            batch_outcomes: Some(kafkascope_models::batch_outcomes::new),
            early_damage,
            ..CaptureInput::new(captures, self.catalog)
        }
    }

    /// Reads all of the captures, which must have been opened with [`Reread::Yes`], and applies the filter.
    pub fn index(&self, captures: Captures) -> Indexed<'p> {
        let Self { catalog, conversation, keys, .. } = self;
        let known = self.known_topics(&captures);
        let topics = topic_sources::learning_brokers_on_demand(&known, &captures, catalog, conversation, keys);
        let index = MessageIndex::new(catalog).with_jobs(Some(self.jobs));
        let is_cancelled = &AtomicBool::new(false);
        let indexer = Indexer::new(&index, captures, conversation.clone());
        indexer.with_keys(keys.clone()).with_topics(&topics).run(is_cancelled);
        let Some(mut filter) = self.filter.clone() else {
            return Indexed { index, matches: None, omissions: Omissions::default() };
        };
        inference::prepare_index(&index, &filter, is_cancelled);
        let omissions = filter.count_omissions();
        let matches = Some(matching(&index, self.decoding, filter));
        Indexed { index, matches, omissions: omissions.read() }
    }

    fn known_topics(&self, captures: &Captures) -> TopicNames {
        topic_sources::known(captures, &self.given_topics, &self.late_topics)
    }
}
