//! Answers questions about traffic: which records moved, what is wrong, and whether messages obey the protocol.
//!
//! Needs the feature `analysis`. The results are those of the program's commands, as owned data:
//!
//! | question | function | command |
//! | --- | --- | --- |
//! | Which messages match? | [`Capture::with_filter`] | `list --filter` |
//! | Which records were produced and fetched? | [`Capture::records`] | `records` |
//! | What is wrong, and what did each client do? | [`Capture::analyze`] | `check`, `describe` |
//! | Do this request and its response conform? | [`check_exchange`] | `check --only protocol` |
//!
//! [`Capture::merge`] reads several files as one capture.

mod exchange;
mod findings;
mod items;
mod records;

use std::io;
use std::num::NonZeroUsize;
use std::thread::available_parallelism;

use kafkascope_pipeline::{Input, Renderer, Rows, Unit};
use kafkascope_protocol::dissect::{DecodeOptions, FaultSummary, MessageLayout};
use kafkascope_protocol::protocol::Plan;
use kafkascope_protocol::select::TopicIdReader;
use kafkascope_query::filter::{Filter, Source};
use kafkascope_query::zone::Zone;
use kafkascope_report::findings::Only;
use kafkascope_report::preparation::Preparation;
use kafkascope_traffic::capture::{Captures, Damage, Reread};
use kafkascope_traffic::conversation::{self, Options};
use kafkascope_traffic::stream::KeyLog;

pub use self::exchange::{Violations, check_exchange};
pub use self::findings::{Finding, Report, Severity};
use self::items::{Item, Items};
pub use self::records::{Record, Records, Role};
use super::{Capture, CapturedMessage, Error, RecordSchemas, SCHEMAS};

impl Capture {
    /// Selects messages and records with a filter, as `kafkascope --filter` does. Several filters must all match.
    /// Times without an offset are in UTC.
    ///
    /// A capture [from a reader](Capture::from_reader) may name a topic after its first messages. Then [`Capture::missing`] and
    /// [`Records::missing`] count those that a filter on topics couldn't judge.
    ///
    /// ```
    /// let capture = kafkascope::Capture::open("captures/tour.pcapng")?;
    /// for message in capture.with_filter("error=TOPIC_AUTHORIZATION_FAILED")? {
    ///     assert!(!message?.decoded.is_request());
    /// }
    /// # Ok::<_, kafkascope::Error>(())
    /// ```
    ///
    /// # Errors
    /// If the filter is invalid, or messages were read already.
    pub fn with_filter(mut self, filter: &str) -> Result<Self, Error> {
        self.check_unread()?;
        let parse = |text: &str| {
            Filter::parse_for_messages_or_records(text, &SCHEMAS, &Zone::utc()).map_err(|error| invalid(&error))
        };
        let filter = parse(filter)?;
        check_exchanges(&filter.for_records(&SCHEMAS).unwrap_or_else(|_| filter.clone()))?;
        self.filter = Some(match self.filter.take() {
            // The parser enforces the limits of a filter.
            Some(earlier) => parse(&format!("({}) and ({})", earlier.text, filter.text))?,
            None => filter,
        });
        Ok(self)
    }

    /// Iterates over the records that were produced, fetched and replicated, as `kafkascope records` does. A filter
    /// selects single records, not whole messages, and can name the fields of records, such as `aborted`. Elsewhere, such
    /// a filter is an [`Error::Filter`].
    ///
    /// ```
    /// use kafkascope::analysis::Role;
    ///
    /// let capture = kafkascope::Capture::open("captures/44-java-none.pcap")?;
    /// for record in capture.with_filter("records.key=key-3")?.records()? {
    ///     let record = record?;
    ///     if record.role == Role::Produced {
    ///         println!("written to partition {:?} at offset {:?}", record.partition, record.offset);
    ///     }
    /// }
    /// # Ok::<_, kafkascope::Error>(())
    /// ```
    ///
    /// # Errors
    /// If messages were read already, or the filter doesn't suit records.
    pub fn records(mut self) -> Result<Records, Error> {
        self.check_unread()?;
        let for_records = self.filter.as_ref().map(|filter| filter.for_records(&SCHEMAS));
        self.filter = for_records.transpose().map_err(|error| invalid(&error))?;
        Records::start(self.take_question())
    }

    /// Reads the whole capture, and returns the findings of `kafkascope check` and the description of
    /// `kafkascope describe`. The thresholds are the defaults; no settings file is read.
    ///
    /// A capture [from a reader](Capture::from_reader) gives the result of its file, because up to 1 GiB of it is first copied to
    /// a temporary file without a name. Beyond that, [`Report::remarks`] counts the messages for which a name came too late.
    ///
    /// ```
    /// let report = kafkascope::Capture::open("captures/tour.pcapng")?.analyze()?;
    /// assert!(report.findings.iter().any(|finding| finding.name == "authorization-failed"));
    /// for client in report.description["clients"].as_array().into_iter().flatten() {
    ///     println!("{}", client["client_id"]);
    /// }
    /// # Ok::<_, kafkascope::Error>(())
    /// ```
    ///
    /// # Errors
    /// If messages were read already. Damage isn't an error: see [`Report::is_damaged`].
    pub fn analyze(mut self) -> Result<Report, Error> {
        self.check_unread()?;
        let mut question = self.take_question();
        check_for_messages(question.filter.as_ref())?;
        question.prints_at_end = true;
        Report::new(question, &Only::default())
    }

    /// The next message that matches the filter.
    pub(super) fn next_match(&mut self) -> Option<Result<CapturedMessage, Error>> {
        if !self.has_started {
            let question = self.take_question();
            match check_for_messages(question.filter.as_ref()).and_then(|()| items::start(question)) {
                Ok(stream) => self.matches = Some(stream),
                Err(error) => return Some(Err(error)),
            }
        }
        self.matches.as_mut()?.next()
    }

    /// Models that have missed the start of a capture would give wrong answers.
    pub(super) fn check_unread(&self) -> Result<(), Error> {
        if self.has_started { Err(Error::Started) } else { Ok(()) }
    }

    fn take_question(&mut self) -> Question {
        self.has_started = true;
        Question {
            captures: std::mem::replace(&mut self.reading.captures, Captures::new()),
            options: Options::default(),
            keys: self.keys.take().unwrap_or_default(),
            schemas: self.schemas.clone().unwrap_or_default(),
            filter: self.filter.clone(),
            prints_at_end: false,
        }
    }
}

fn invalid(reason: &dyn ToString) -> Error {
    Error::Filter { reason: reason.to_string() }
}

/// Refuses a filter that only suits records.
fn check_for_messages(filter: Option<&Filter>) -> Result<(), Error> {
    let Some(filter) = filter else { return Ok(()) };
    filter.refusal().map_or_else(|| check_exchanges(filter), |reason| Err(invalid(&reason)))
}

fn check_exchanges(filter: &Filter) -> Result<(), Error> {
    match filter.conditions.iter().find(|condition| condition.field.source() == Source::Exchange) {
        Some(condition) => Err(invalid(&format!("{} is a property of exchanges, not of messages", condition.field))),
        None => Ok(()),
    }
}

/// Captures that haven't been read, and how to read them.
struct Question {
    captures: Captures,
    options: Options,
    keys: KeyLog,
    schemas: RecordSchemas,
    filter: Option<Filter>,
    /// The answer can wait for the end of a stream.
    prints_at_end: bool,
}

impl Question {
    /// Passes the input of the pipeline to a function.
    fn ask<T>(
        self,
        on_damage: impl FnMut(&Damage) + 'static,
        read: impl for<'p> FnOnce(Input<'_, 'p>, DecodeOptions<'p>) -> io::Result<T>,
    ) -> io::Result<T> {
        let Self { captures, options: conversation, keys, schemas, filter, prints_at_end } = self;
        let decoding = DecodeOptions { decoders: Some(&schemas.0), ..DecodeOptions::new(&SCHEMAS) };
        let jobs = available_parallelism().unwrap_or(NonZeroUsize::MIN);
        let preparation =
            Preparation { conversation, keys, jobs, filter, prints_at_end, ..Preparation::new(&SCHEMAS, decoding) };
        let mut input = preparation.messages(preparation.copy_streams(captures, Reread::No).map_err(io::Error::other)?);
        input.on_damage = Box::new(on_damage);
        read(Input::Captures(Box::new(input)), decoding)
    }
}

impl Item for CapturedMessage {
    const UNIT: Unit = Unit::Messages;
    type Reader<'p> = MessageCopier<'p>;

    fn reader(_: DecodeOptions<'_>) -> MessageCopier<'_> {
        MessageCopier(TopicIdReader::default())
    }
}

pub(super) struct MessageCopier<'p>(TopicIdReader<'p>);

impl<'p> Renderer<'p> for MessageCopier<'p> {
    type Part = Items<CapturedMessage>;

    fn message(
        &mut self,
        message: &conversation::Message<'_, 'p>,
        _: Rows<'_>,
        part: &mut Self::Part,
        _: &mut dyn FnMut(&mut Self::Part),
    ) -> FaultSummary {
        // The pipeline's plans are borrowed for as long as the schemas of records are, but messages outlive those.
        let embedded = |plan: Option<&Plan>| plan.and_then(|plan| SCHEMAS.plan(&plan.name, plan.version));
        let MessageLayout { side, header, body, has_size, truncated, context, marks } = message.layout;
        let (header, body) = (embedded(header), embedded(body));
        let layout = MessageLayout { side, header, body, has_size, truncated, context, marks };
        let topic_inferred = message.has_inferred_topic(&mut self.0);
        part.push(CapturedMessage { topic_inferred, ..CapturedMessage::new(message, layout) }, message.frame.len());
        FaultSummary::default()
    }
}
