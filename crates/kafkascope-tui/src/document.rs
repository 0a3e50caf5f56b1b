//! Files that are opened while the UI is running, and files that turn out not to be captures.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use anyhow::{Context, bail};
use kafkascope_base::small_file;
use kafkascope_index::{Indexer, MessageIndex};
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_report::pasted::{Hints, MAX_INPUT, may_be_input};
use kafkascope_traffic::capture::{Captures, OpenError, Reread};
use kafkascope_traffic::conversation;
use kafkascope_traffic::stream::KeyLog;
use kafkascope_traffic::topic_sources::{self, Pairs};

use crate::pasted::Pasted;

/// Something that the UI can show.
pub enum Document<'p> {
    /// A capture that isn't read yet.
    Capture(PathBuf, Box<Captures>),
    /// Bytes without a capture, and the file that they are from.
    Bytes(Option<PathBuf>, Arc<Pasted<'p>>),
}

/// The options that apply to every input of a run.
#[derive(Debug, Clone, Default)]
pub struct InputOptions {
    /// How messages are found in captures.
    pub conversation: conversation::Options,
    pub keys: KeyLog,
    /// The names of topics that the user has given.
    pub topics: Pairs,
    /// Whether to show the host names that captures have.
    pub has_host_names: bool,
    /// How bytes without a capture are read.
    pub hints: Hints,
}

impl InputOptions {
    /// Fills an index until the captures end or `stop` is set.
    pub fn index(&self, index: &MessageIndex<'_>, captures: Captures, stop: &AtomicBool) {
        if self.has_host_names {
            captures.names().use_host_names();
        }
        let mut topics = topic_sources::stored(&captures);
        topic_sources::give(&mut topics, &self.topics);
        Indexer::new(index, captures, self.conversation.clone())
            .with_keys(self.keys.clone())
            .with_topics(&topics)
            .run(stop);
    }
}

impl<'p> Document<'p> {
    /// Opens a regular file as a capture or, if it is none, as bytes.
    ///
    /// # Errors
    /// If the file can't be read, or is neither.
    pub fn open(
        path: &Path,
        hints: &Hints,
        decoding: DecodeOptions<'p>,
        cancelled: &Arc<AtomicBool>,
    ) -> anyhow::Result<Self> {
        let name = path.display().to_string();
        // A pipe or a device could block for ever.
        if !path.metadata().with_context(|| format!("cannot open {name}"))?.is_file() {
            bail!("cannot open {name}: it isn't a regular file");
        }
        let mut captures = Captures::new();
        let refusal = match captures.add_file(path, Reread::Yes) {
            Ok(()) => return Ok(Self::Capture(path.to_owned(), Box::new(captures))),
            Err(refusal) => refusal,
        };
        if !matches!(&refusal, OpenError::Capture { error, .. } if may_be_input(error)) {
            return Err(refusal.into());
        }
        let Ok(input) = small_file::read(path, MAX_INPUT) else { return Err(refusal.into()) };
        let pasted = Pasted::instead_of_capture(&name, input, &refusal, hints, decoding, cancelled)?;
        Ok(Self::Bytes(Some(path.to_owned()), Arc::new(pasted)))
    }
}
