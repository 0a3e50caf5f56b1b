//! Looks up schemas in a registry and compiles them, each once.

mod failure;
mod fetch;

use std::collections::{HashSet, VecDeque};
use std::sync::{Arc, Condvar, Mutex, PoisonError, RwLock};
use std::time::{Duration, Instant};

use crate::record_schemas::registry::{Registry, SchemaId, SchemaType};
use arrayvec::ArrayString;
use kafkascope_base::threads::lock;

pub use self::failure::{Failure, FailureKind};
use self::fetch::Fetcher;
use super::schema::RecordSchema;

/// A question to the registry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Query {
    /// `None` asks for the latest schema of the subject.
    pub id: Option<SchemaId>,
    /// The usual subject of the key or value; empty if the topic is unknown.
    pub subject: ArrayString<255>,
    /// The bytes may not be an id at all.
    pub is_guess: bool,
}

/// A query, or the search for the Protobuf message that its subject names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Question {
    query: Query,
    is_message: bool,
}

/// How long a decoder waits for a remote registry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Patience {
    /// Until it answers or times out.
    #[default]
    Full,
    /// At most a quarter of a second in five seconds, which capture buffers can bridge.
    Brief,
    /// Not at all.
    None,
}

const BRIEF_WAIT: Duration = Duration::from_millis(250);
const BRIEF_PERIOD: Duration = Duration::from_secs(5);
/// Maximum number of queries to a remote registry, and to a file.
const MAX_QUERIES: (usize, usize) = (10_000, 100_000);
/// After this many wrong guesses, a remote registry isn't asked for more.
const MAX_WRONG_GUESSES: usize = 200;
/// A query that the registry didn't answer is repeated after this time.
const RETRY_AFTER: Duration = Duration::from_mins(1);

/// The answers of a registry. They are kept for good, so that decoded trees can refer to them.
#[derive(Debug)]
pub struct Lookups {
    is_remote: bool,
    fetcher: Mutex<Fetcher>,
    answers: boxcar::Vec<Answer>,
    /// Positions in `answers`.
    known: RwLock<foldhash::HashMap<Question, usize>>,
    queue: Mutex<Queue>,
    answered: Condvar,
    pending: Failure,
    exhausted: Failure,
    wrong_guess: Failure,
}

#[derive(Debug)]
struct Answer {
    id: Option<SchemaId>,
    result: Result<Arc<RecordSchema>, Failure>,
    expires: Option<Instant>,
}

/// Queries that a thread is working on.
#[derive(Debug, Default)]
struct Queue {
    waiting: VecDeque<Question>,
    /// Those that wait, and the current one.
    open: HashSet<Question>,
    wrong_guesses: usize,
    /// Start of the current [`BRIEF_PERIOD`], and how long decoders have waited in it.
    waited: Option<(Instant, Duration)>,
}

// Answers are only added, and each in one step.
impl std::panic::RefUnwindSafe for Lookups {}

impl Lookups {
    /// Creates an empty cache.
    pub fn new(registry: Arc<dyn Registry>) -> Arc<Self> {
        Arc::new(Self {
            is_remote: registry.is_remote(),
            fetcher: Mutex::new(Fetcher::new(registry)),
            answers: boxcar::Vec::new(),
            known: RwLock::default(),
            queue: Mutex::default(),
            answered: Condvar::new(),
            pending: Failure::new(FailureKind::Pending, "the registry hasn't answered yet"),
            exhausted: Failure::new(FailureKind::Unavailable, "too many lookups in the registry"),
            wrong_guess: Failure::new(FailureKind::WrongGuess, "not in the registry; the bytes may have no schema"),
        })
    }

    /// Returns the answer to a query.
    pub fn get<'l>(self: &'l Arc<Self>, query: &Query, patience: Patience) -> Result<&'l RecordSchema, &'l Failure> {
        self.answer(&Question { query: *query, is_message: false }, patience)
    }

    /// Finds a schema that may define the Protobuf message with a full name from the wire.
    pub fn message<'l>(self: &'l Arc<Self>, name: &[u8], patience: Patience) -> Option<&'l RecordSchema> {
        let is_word =
            |word: &str| !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
        let name = str::from_utf8(name).ok().filter(|name| name.split('.').all(is_word))?;
        let query = Query { id: None, subject: ArrayString::from(name).ok()?, is_guess: true };
        self.answer(&Question { query, is_message: true }, patience)
            .ok()
            .filter(|schema| schema.ty == SchemaType::Protobuf)
    }

    fn answer<'l>(
        self: &'l Arc<Self>,
        question: &Question,
        patience: Patience,
    ) -> Result<&'l RecordSchema, &'l Failure> {
        let answer = match self.current(question) {
            Some(answer) => answer,
            None if self.is_remote => self.ask_remote(question, patience)?,
            None => self.ask_file(question)?,
        };
        match &answer.result {
            Err(failure) if question.query.is_guess && failure.kind == FailureKind::Missing => Err(&self.wrong_guess),
            result => result.as_deref(),
        }
    }

    /// The number of answers. When it grows, something that was pending may be known.
    pub fn answered(&self) -> usize {
        // The lock makes sure that all that are counted can be found.
        self.known.read().map_or(0, |_| self.answers.count())
    }

    /// All schemas and failures, with the ids that they are for.
    pub fn results(&self) -> impl Iterator<Item = (Option<SchemaId>, Result<&RecordSchema, &Failure>)> {
        let answers = self.answers.iter().map(|(_, answer)| (answer.id, answer.result.as_deref()));
        answers.chain([&self.pending, &self.exhausted, &self.wrong_guess].map(|failure| (None, Err(failure))))
    }

    fn current(&self, question: &Question) -> Option<&Answer> {
        let position = *self.known.read().unwrap_or_else(PoisonError::into_inner).get(question)?;
        self.answers.get(position).filter(|answer| answer.expires.is_none_or(|expires| Instant::now() < expires))
    }

    fn ask_file(&self, question: &Question) -> Result<&Answer, &Failure> {
        let mut fetcher = lock(&self.fetcher);
        if self.current(question).is_none() && self.answers.count() < MAX_QUERIES.1 {
            match fetcher.fetch(question) {
                // Random bytes would fill the cache.
                Err(failure) if question.query.is_guess && failure.kind == FailureKind::Missing => {
                    return Err(&self.wrong_guess);
                }
                result => self.store(question, result),
            }
        }
        self.current(question).ok_or(&self.exhausted)
    }

    /// Leaves the query to a thread, so that the caller can stop waiting.
    fn ask_remote<'l>(self: &'l Arc<Self>, question: &Question, patience: Patience) -> Result<&'l Answer, &'l Failure> {
        let mut queue = lock(&self.queue);
        if !queue.open.contains(question) && self.current(question).is_none() {
            let has_guessed_enough =
                question.query.is_guess && queue.wrong_guesses + queue.open.len() >= MAX_WRONG_GUESSES;
            if has_guessed_enough || self.answers.count() + queue.open.len() >= MAX_QUERIES.0 {
                return Err(&self.exhausted);
            }
            if queue.open.is_empty() {
                let lookups = Arc::clone(self);
                std::thread::Builder::new().spawn(move || lookups.work()).map_err(|_| &self.exhausted)?;
            }
            queue.open.insert(*question);
            queue.waiting.push_back(*question);
        }
        let is_open = |queue: &mut Queue| queue.open.contains(question);
        if patience == Patience::Full {
            drop(self.answered.wait_while(queue, is_open));
        } else if patience == Patience::Brief {
            let now = Instant::now();
            let period = queue.waited.filter(|(start, _)| now.duration_since(*start) < BRIEF_PERIOD);
            let (start, waited) = period.unwrap_or((now, Duration::ZERO));
            let result = self.answered.wait_timeout_while(queue, BRIEF_WAIT.saturating_sub(waited), is_open);
            let (mut queue, _) = result.unwrap_or_else(PoisonError::into_inner);
            queue.waited = queue.waited.max(Some((start, waited + now.elapsed())));
        }
        self.current(question).ok_or(&self.pending)
    }

    /// Answers queries until none is open.
    fn work(&self) {
        let mut next = lock(&self.queue).waiting.pop_front();
        while let Some(question) = next {
            let result = lock(&self.fetcher).fetch(&question);
            let is_wrong_guess = question.query.is_guess && result.is_err();
            self.store(&question, result);
            let mut queue = lock(&self.queue);
            queue.wrong_guesses += usize::from(is_wrong_guess);
            queue.open.remove(&question);
            next = queue.waiting.pop_front();
            self.answered.notify_all();
        }
    }

    fn store(&self, question: &Question, result: Result<Arc<RecordSchema>, Failure>) {
        let is_unavailable = result.as_ref().is_err_and(|failure| failure.kind == FailureKind::Unavailable);
        let expires = is_unavailable.then(|| Instant::now() + RETRY_AFTER);
        let mut known = self.known.write().unwrap_or_else(PoisonError::into_inner);
        known.insert(*question, self.answers.push(Answer { id: question.query.id, result, expires }));
    }
}
