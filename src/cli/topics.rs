//! The names of topics: those of `--topics` and the settings, and what to tell the user about them.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use anyhow::Context;
use kafkascope_base::units::counted;
use kafkascope_config::ConfigError;
use kafkascope_config::topics::paths;
use kafkascope_config::values::Setting;
use kafkascope_formats::grouping::fold::InferredTopics;
use kafkascope_pipeline::{CaptureInput, Input, Summary};
use kafkascope_protocol::dissect::{Contradiction, DecodeOptions, MAX_TOPICS, TopicNames, uuid_text};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_report::inferred_topics;
use kafkascope_traffic::capture::Captures;
use kafkascope_traffic::conversation::Options;
use kafkascope_traffic::stream::KeyLog;
use kafkascope_traffic::topic_sources::{self, Pairs};

use super::terminal::Terminal;

/// The paths that names are taken from.
pub(super) struct TopicSources {
    /// The paths of `--topics`.
    paths: Vec<PathBuf>,
    settings_file: Option<PathBuf>,
    given: OnceLock<Pairs>,
    terminal: Terminal,
}

/// What it takes to read captures once more, for the names that only the models can infer.
pub(super) struct SecondReading {
    captures: Captures,
    options: Options,
    keys: KeyLog,
    topics: TopicNames,
    jobs: NonZeroUsize,
}

impl SecondReading {
    /// `None` for a stream.
    pub(super) fn of(input: &Input<'_, '_>) -> Option<Self> {
        let Input::Captures(input) = input else { return None };
        Some(Self {
            captures: input.captures.opener()?()?,
            options: input.options.clone(),
            keys: input.keys.clone(),
            topics: input.topics.clone(),
            jobs: input.jobs,
        })
    }

    /// `None` if the first reading has found a name for each id.
    pub(super) fn infer_topics(&self, decoding: DecodeOptions<'static>) -> Option<InferredTopics> {
        if self.topics.unnamed() == 0 {
            return None;
        }
        let input = CaptureInput {
            options: self.options.clone(),
            keys: self.keys.clone(),
            topics: self.topics.fork(),
            jobs: self.jobs,
            ..CaptureInput::new(self.captures.opener()?()?, decoding.catalog)
        };
        Some(inferred_topics::infer(Input::Captures(Box::new(input)), decoding))
    }
}

impl TopicSources {
    pub(super) fn new(paths: Vec<PathBuf>, settings_file: Option<PathBuf>, terminal: Terminal) -> Self {
        Self { paths, settings_file, given: OnceLock::new(), terminal }
    }

    /// Whether the command line has `--topics`.
    pub(super) fn has_option(&self) -> bool {
        !self.paths.is_empty()
    }

    /// The names in all paths, those of the command line first. They are read once, because a path may be a pipe.
    pub(super) fn given(&self, catalog: &'static Catalog, options: &Options, keys: &KeyLog) -> anyhow::Result<&Pairs> {
        if let Some(given) = self.given.get() {
            return Ok(given);
        }
        let configured = configured(self.settings_file.as_deref())?
            .into_iter()
            .map(|path| (path.value, format!("{}: ", path.place)));
        let (mut given, mut names) = (Pairs::new(), TopicNames::default());
        for (path, place) in self.paths.iter().map(|path| (path.clone(), String::new())).chain(configured) {
            let pairs = topic_sources::read(&path, catalog, options, keys);
            let pairs = pairs.with_context(|| format!("{place}cannot take topic names from {}", path.display()))?;
            if let others @ [(id, name), ..] = topic_sources::give(&mut names, &pairs).as_slice() {
                let (path, first, more) = (path.display(), names.name(*id).unwrap_or_default(), more(others.len()));
                let id = uuid_text(*id);
                self.terminal.note(&format!("{path} calls topic {id} {name}, but {first} was given first{more}"));
            }
            given.extend(pairs);
        }
        Ok(self.given.get_or_init(|| given))
    }

    /// Says where given names are wrong, and how to get those that are missing, unless the user `knows_how`. The output
    /// `is_cut` if `--count` limits it.
    pub(super) fn report(&self, names: &TopicNames, knows_how: bool, is_cut: bool) {
        let (renamed, replaced): (Vec<_>, Vec<_>) =
            names.contradictions().into_iter().partition(Contradiction::has_same_id);
        if let Some(Contradiction { given: (id, given), found: (_, found) }) = renamed.first() {
            let (id, more) = (uuid_text(*id), more(renamed.len()));
            let text =
                format!("--topics contradicts the capture, which wins: topic {id} is {found}, not {given}{more}");
            self.terminal.note(&text);
        }
        if let Some(Contradiction { given: (given, name), found: (found, _) }) = replaced.first() {
            let (given, found, more) = (uuid_text(*given), uuid_text(*found), more(replaced.len()));
            let text = format!(
                "--topics contradicts the capture, which wins: {name} has the id {found}, not {given}{more}; is it \
                 from another cluster, or from before the topic was created again?"
            );
            self.terminal.note(&text);
        }
        if names.is_full() {
            self.terminal.note(&format!("too many topics: only the first {MAX_TOPICS} have names"));
        } else if let (count @ 1.., false) = (names.unnamed(), knows_how) {
            // Messages after the last one that is printed may have been decoded too.
            let topics =
                if is_cut { "some topics are".to_owned() } else { counted(count as u64, "topic is", "topics are") };
            let advice = if self.paths.is_empty() {
                "for names, save the output of `kafka-topics --describe` and add --topics FILE"
            } else {
                "is --topics from another cluster, incomplete, or older than they are?"
            };
            let text = format!("{topics} only known by id; {advice}");
            self.terminal.note(&text);
        }
    }
}

/// The paths in the settings. An unreadable file is reported by the commands that need it for more.
pub(super) fn configured(settings_file: Option<&Path>) -> Result<Vec<Setting<PathBuf>>, ConfigError> {
    match paths(settings_file, |name| std::env::var_os(name)) {
        Err(ConfigError::Unreadable { .. }) => Ok(Vec::new()),
        loaded => loaded,
    }
}

/// The names that are stored in captures, and the given ones.
pub(super) fn known(given: &Pairs, captures: &Captures) -> TopicNames {
    let mut names = topic_sources::stored(captures);
    topic_sources::give(&mut names, given);
    names
}

/// Says if topics lack names because the look-ahead has stopped before the end of the captures.
pub(super) fn look_ahead_note(names: &TopicNames, summary: &Summary) -> Option<String> {
    let limit = names.look_ahead_stopped_after()?;
    let effect = if summary.stopped_early && names.named_late() + names.unnamed() > 0 {
        "later packets may have more".to_owned()
    } else if names.named_late() > 0 {
        format!("later packets have named {}", counted(names.named_late() as u64, "topic", "topics"))
    } else {
        return None;
    };
    let remedy = if limit < topic_sources::MAX_AHEAD { "pipe the output" } else { "pass the capture to --topics" };
    Some(format!("only read {} MiB ahead for topic names, and {effect}; to read further, {remedy}", limit >> 20))
}

/// What follows the first of several cases.
fn more(cases: usize) -> String {
    if cases > 1 { format!(" (and {} more)", cases - 1) } else { String::new() }
}
