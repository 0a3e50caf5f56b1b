//! The one way into the UI, for files, folders, pipes and live sources, and for bytes without a capture.

use std::io::Read;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::Context;
use kafkascope_index::{Indexer, MessageIndex, Queued};
use kafkascope_inspect::pasted::{Hints, MAX_INPUT, may_be_input};
use kafkascope_live::Backlog;
use kafkascope_pipeline::Count;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_traffic::capture::{
    Captures, OpenError, OpenOptions, Opened, PipeFilter, Reread, StreamLimit, expand_folders, open_input,
};
use kafkascope_traffic::conversation;
use kafkascope_traffic::stream::KeyLog;
use kafkascope_traffic::topic_sources::{self, Pairs};

use crate::pasted::Pasted;
use crate::topic_brokers::TopicBrokers;

/// Something that the UI can show.
pub struct Document {
    pub(crate) name: String,
    /// The files that it is read from.
    pub(crate) files: Vec<PathBuf>,
    pub(crate) contents: Contents,
    pub control: Option<Arc<dyn InputControl>>,
}

pub(crate) enum Contents {
    /// Captures that aren't read yet. With an error, the UI only shows that, while their source goes on.
    Captures(Result<Box<Captures>, String>),
    Bytes(Arc<Pasted<'static>>),
}

/// Ends an input from any thread. Each method may be called more than once.
pub trait InputControl: Send + Sync {
    /// Ends it after all packets up to now.
    fn drain(&self);

    /// Ends it when the UI doesn't need the last packets.
    fn close(&self) {
        self.drain();
    }

    /// What waits between the source and the index.
    fn backlog(&self) -> Backlog {
        Backlog::default()
    }
}

/// The flag of [`OpenOptions`] that ends pipes and followed files.
impl InputControl for AtomicBool {
    fn drain(&self) {
        self.store(true, Ordering::Relaxed);
    }
}

/// Captures that aren't read yet, and what controls their source.
pub(crate) type OpenInput = (Box<Captures>, Option<Arc<dyn InputControl>>);

/// The input that a UI starts with.
pub enum FirstInput {
    Open(Document),
    /// Opening takes long, as for a pipe. The UI can be used meanwhile.
    Awaited(AwaitedDocument),
}

/// Waits until a document is open. Its error is a sentence.
pub(crate) type AwaitedDocument = Box<dyn FnOnce() -> Result<Document, String> + Send>;

/// The options that apply to every input of a run.
#[derive(Debug, Clone, Default)]
pub struct InputOptions {
    /// How messages are found in captures.
    pub conversation: conversation::Options,
    pub keys: KeyLog,
    /// The names of topics that the user has given.
    pub topics: Pairs,
    /// Where further names come from.
    pub brokers: Option<Arc<dyn TopicBrokers>>,
    /// Applies to pipes before they are copied.
    pub pipe_filter: Option<Arc<dyn PipeFilter>>,
    /// Whether to show the host names that captures have.
    pub has_host_names: bool,
    /// How bytes without a capture are read.
    pub hints: Hints,
    /// Where the first input ends.
    pub count: Option<Count<'static>>,
    /// Where it ends if it is a stream.
    pub limit: StreamLimit,
}

impl InputOptions {
    /// Fills an index until the captures end or `stop` is set.
    pub(crate) fn index(&self, index: &MessageIndex<'_>, (mut captures, control): OpenInput, stop: &AtomicBool) {
        captures.end_at(self.limit.clone());
        if self.has_host_names {
            captures.names().use_host_names();
        }
        let late = self.brokers.as_ref().map_or_default(|brokers| brokers.late_names().clone());
        let topics = topic_sources::known(&captures, &self.topics, &late);
        let queued = move || {
            let Backlog { arrived, waiting, .. } = control.as_ref().map_or_default(|control| control.backlog());
            Queued { arrived, waiting }
        };
        Indexer::new(index, *captures, self.conversation.clone())
            .with_queue(queued)
            .with_keys(self.keys.clone())
            .with_topics(&topics)
            .with_count(self.count.clone())
            .run(stop);
    }
}

impl Document {
    /// Opens files, folders and pipes as captures or, if there is one and it is no capture, as bytes. Setting `stop`
    /// ends the wait for a pipe.
    ///
    /// # Errors
    /// If they can't be read, or are neither.
    pub fn open(
        paths: &[PathBuf],
        follow: bool,
        stop: Arc<AtomicBool>,
        pipe_filter: Option<Arc<dyn PipeFilter>>,
        hints: &Hints,
        decoding: DecodeOptions<'static>,
    ) -> anyhow::Result<Self> {
        let name = Self::name_of(paths);
        let files = expand_folders(paths)?;
        let options = OpenOptions { follow, reread: Reread::Yes, stop, pipe_filter };
        let (refusal, bytes) = match open_input(&files, &options)? {
            Opened::Captures(captures) => {
                return Ok(Self {
                    name,
                    files,
                    contents: Contents::Captures(Ok(captures)),
                    control: Some(options.stop),
                });
            }
            Opened::Other { refusal, bytes } => (refusal, bytes),
        };
        if !matches!(&refusal, OpenError::Capture { error, .. } if may_be_input(error)) {
            return Err(refusal.into());
        }
        let mut input = Vec::new();
        bytes.take(MAX_INPUT + 1).read_to_end(&mut input).with_context(|| format!("cannot read {name}"))?;
        if input.len() as u64 > MAX_INPUT {
            return Err(refusal.into());
        }
        let pasted = Pasted::instead_of_capture(&name, input, &refusal, hints, decoding, &options.stop)?;
        Ok(Self { files, ..Self::bytes(pasted) })
    }

    /// The packets of an interface or a proxy.
    pub fn live(name: &str, captures: Result<Captures, OpenError>, control: Arc<dyn InputControl>) -> Self {
        let captures = captures.map(Box::new).map_err(|error| format!("{:#}", anyhow::Error::from(error)));
        Self {
            name: name.to_owned(),
            files: Vec::new(),
            contents: Contents::Captures(captures),
            control: Some(control),
        }
    }

    /// Bytes without a capture.
    pub fn bytes(pasted: Pasted<'static>) -> Self {
        Self {
            name: pasted.name.clone(),
            files: Vec::new(),
            contents: Contents::Bytes(Arc::new(pasted)),
            control: None,
        }
    }

    /// Summarizes the names of inputs.
    pub fn name_of(paths: &[PathBuf]) -> String {
        let first = paths.first().map_or_default(|path| path.display().to_string());
        let first = if first == "-" { "standard input".to_owned() } else { first };
        match paths.len() {
            0 | 1 => first,
            count => format!("{first} and {} more", count - 1),
        }
    }
}
