//! What a command reads: which captures, which of their messages, and how those are decoded.

use std::io;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use anyhow::{Context, anyhow, bail};
use kafkascope_base::small_file;
use kafkascope_config::Settings;
use kafkascope_inspect::pasted;
use kafkascope_pages::html::Subject;
use kafkascope_pipeline::Numbers;
use kafkascope_protocol::dissect::{DecodeOptions, Decoders, TopicNames};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::Filter;
use kafkascope_report::preparation::Preparation;
use kafkascope_traffic::capture::{
    CaptureError, Captures, InputDescription, OpenError, OpenOptions, Opened, OtherContent, PipeFilter, Reread,
    StreamLimit, open_input,
};
use kafkascope_traffic::conversation;
use kafkascope_traffic::stream::KeyLog;
use kafkascope_traffic::topic_sources::Pairs;
use kafkascope_tui::TopicBrokers;

use super::args::InterfaceArgs;
use super::filter::FilterOptions;
use super::stray_words;
use super::terminal::Terminal;
use super::topics::TopicSources;

/// The input of a command. Its schemas, filter and rules are valid. Captures, key logs and names of topics are only
/// read when the command asks for them, because they may be pipes.
pub(super) struct Input {
    /// The captures; `-` is standard input. Interfaces and proxies have none.
    pub(super) files: Vec<PathBuf>,
    /// The interface that `-i` puts in their place.
    pub(super) interface: Option<InterfaceArgs>,
    pub(super) follow: bool,
    /// The number of threads; none for one per core.
    pub(super) jobs: NonZeroUsize,
    pub(super) conversation: conversation::Options,
    pub(super) has_host_names: bool,
    pub(super) key_logs: Vec<PathBuf>,
    pub(super) topics: TopicSources,

    /// The messages of `-m`, if the command picks them itself; empty for all.
    pub(super) numbers: Vec<Numbers>,
    /// The conditions of `--filter`, `--from`, `--to` and otherwise `-m`: together, and each by itself.
    pub(super) filter: Option<Filter>,
    pub(super) filter_options: FilterOptions,
    pub(super) count: Option<u64>,
    /// Where `--to`, `--packet` and otherwise `-m` end a stream.
    pub(super) limit: StreamLimit,
    /// The options behind `filter` and `count`, as reports quote them.
    pub(super) selecting_options: Vec<String>,

    pub(super) catalog: &'static Catalog,
    /// The formats of keys and values.
    pub(super) decoders: &'static Decoders,
    /// The catalog and the decoders, with the limits and the policy for secrets.
    pub(super) decoding: DecodeOptions<'static>,
    /// Whether the user has chosen a schema registry, or turned it off.
    pub(super) has_registry: bool,
    /// Pasted keys and values have no topic, so the last `--decode` applies to them.
    pub(super) last_decode_rule: Option<String>,

    pub(super) settings: &'static Settings,
    /// Gets the notes about the input.
    pub(super) terminal: Terminal,
}

impl Input {
    /// Opens the captures. Setting `stop` ends pipes, and files that are followed.
    pub(super) fn open(&self, reread: Reread, stop: Arc<AtomicBool>) -> Result<Captures, OpenError> {
        self.open_only(&self.files, reread, stop)
    }

    /// Opens some of the captures.
    pub(super) fn open_only(
        &self,
        files: &[PathBuf],
        reread: Reread,
        stop: Arc<AtomicBool>,
    ) -> Result<Captures, OpenError> {
        match open_input(files, &OpenOptions { follow: self.follow, reread, stop, pipe_filter: self.pipe_filter() })? {
            Opened::Captures(mut captures) => {
                captures.end_at(self.limit.clone());
                Ok(*captures)
            }
            Opened::Other { refusal, .. } => Err(refusal),
        }
    }

    /// A pipe may have live traffic, and so our own login.
    pub(super) fn pipe_filter(&self) -> Option<Arc<dyn PipeFilter>> {
        Some(Arc::new(self.topics.brokers().own_login()?))
    }

    /// Reads the key logs for all captures.
    pub(super) fn keys(&self) -> anyhow::Result<KeyLog> {
        self.keys_for(&self.files)
    }

    /// Reads the key logs. Clients create them, so that of `SSLKEYLOGFILE` and those for live traffic need not
    /// exist yet.
    fn keys_for(&self, files: &[PathBuf]) -> anyhow::Result<KeyLog> {
        // Interfaces and proxies have no files.
        let may_be_live = || files.is_empty() || !InputDescription::before_opening(files, self.follow).can_look_ahead();
        let mut keys = KeyLog::default();
        for path in &self.key_logs {
            match keys.add_file(path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound && may_be_live() => {
                    self.terminal.note(&format!(
                        "waiting for the key log {}, which doesn't exist yet: if its client or broker is running, open a \
                         new connection",
                        path.display()
                    ));
                    keys.follow(path);
                }
                Err(error) if error.kind() == io::ErrorKind::NotFound => bail!(
                    "cannot read the key log {}: {error}\ntip: a key log appears with the first TLS connection that \
                     is opened after logging began, so reconnect a client while capturing",
                    path.display()
                ),
                added => added.with_context(|| format!("cannot read the key log {}", path.display()))?,
            }
        }
        if let Some(path) = std::env::var_os("SSLKEYLOGFILE").filter(|path| !path.is_empty()) {
            keys.follow(Path::new(&path));
        }
        Ok(keys)
    }

    /// Leads to an option or to `explain` if a command has failed because its input is no file, or has bytes instead of
    /// packets.
    pub(super) fn with_advice(&self, error: anyhow::Error, options: stray_words::Options<'_>) -> anyhow::Error {
        let filter = self.filter_options.text.as_deref();
        if let Some(tip) = stray_words::tip(&self.files, filter, options, self.catalog, &error) {
            return anyhow!("{error:#}\ntip: {tip}");
        }
        let Some(OpenError::Capture { name, error: refusal }) = error.downcast_ref() else { return error };
        if !pasted::may_be_input(refusal) || matches!(refusal, CaptureError::NotACapture(OtherContent::Explainable(_)))
        {
            return error;
        }
        let path = Path::new(name);
        // What a pipe has delivered can't be examined again.
        if !InputDescription::before_opening(&[path.to_owned()], false).can_be_read_again {
            return anyhow!("{error:#}\ntip: for Kafka messages without packets, use: kafkascope explain -r FILE");
        }
        let Ok(input) = small_file::read(path, pasted::MAX_INPUT) else {
            return error;
        };
        if !pasted::is_recognized(
            &input,
            refusal,
            &pasted::Hints::default(),
            DecodeOptions { decoders: None, ..self.decoding },
        ) {
            return error;
        }
        anyhow!(
            "{name}: not a capture file: looks like Kafka data without packets; decode it with: \
             kafkascope explain -r FILE"
        )
    }

    /// The names of `--topics` and of the settings.
    pub(super) fn given_topics(&self, keys: &KeyLog) -> anyhow::Result<&Pairs> {
        self.topics.given(self.catalog, &self.conversation, keys)
    }

    /// What the options say about reading these files. This reads the key logs and the names of topics.
    pub(super) fn preparation(&self, files: &[PathBuf]) -> anyhow::Result<Preparation<'static>> {
        let keys = self.keys_for(files)?;
        Ok(Preparation {
            conversation: self.conversation.clone(),
            given_topics: self.given_topics(&keys)?.clone(),
            late_topics: self.topics.brokers().late_names().clone(),
            keys,
            jobs: self.jobs,
            filter: self.filter.clone(),
            numbers: self.numbers.clone(),
            count: self.count,
            ..Preparation::new(self.catalog, self.decoding)
        })
    }

    /// The captures and the selected messages, for a web page.
    pub(super) fn subject(&self) -> Subject {
        Subject::new(&self.names(), &self.selecting_options)
    }

    /// What reports call the input.
    pub(super) fn names(&self) -> Vec<PathBuf> {
        let interface = self.interface.as_ref().map(|interface| interface.options().interface.into());
        self.files.iter().cloned().chain(interface).collect()
    }

    /// Says which keys and values weren't decoded, and why.
    pub(super) fn report_values(&self) {
        for problem in self.decoders.problems() {
            self.terminal.note(&problem);
        }
    }

    /// Says which names of topics are guesses.
    pub(super) fn report_inferences(&self, names: &TopicNames) {
        if let Some(note) = names.inference_note() {
            self.terminal.note(&note.replacen("Inferred", "inferred", 1));
        }
    }

    /// Says which names of topics are wrong, and how to get missing ones unless the user `knows_how`.
    pub(super) fn report_topics(&self, names: &TopicNames, knows_how: bool) {
        self.topics.report(names, knows_how, self.count.is_some());
    }
}
