//! The names of topics: those of `--topics` and the settings, and what to tell the user about them.

mod brokers;

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use anyhow::{Context, anyhow, bail};
use kafkascope_base::threads;
use kafkascope_base::units::counted;
use kafkascope_base::user_info::user_info;
use kafkascope_config::values::Setting;
use kafkascope_live::TopicSaver;
use kafkascope_pipeline::Summary;
use kafkascope_protocol::dissect::{Contradiction, MAX_TOPICS, TopicNames, topic_name, uuid_text};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_proxy::address::Address;
use kafkascope_proxy::topic_names;
use kafkascope_query::filter::literal;
use kafkascope_traffic::conversation::Options;
use kafkascope_traffic::stream::KeyLog;
use kafkascope_traffic::topic_sources::{self, Pairs};
use kafkascope_tui::{FOLLOWING_INTERVAL, TopicBrokers};

pub(super) use self::brokers::Brokers;
use super::foreign_options::quoted;
use super::terminal::Terminal;

/// The paths and brokers that names are taken from.
pub(super) struct TopicSources {
    /// The arguments of `--topics`.
    sources: Vec<Source>,
    brokers: Arc<Brokers>,
    /// The paths in the settings.
    configured: &'static [Setting<PathBuf>],
    given: OnceLock<Pairs>,
    /// The command also has `--topic`, which is easily confused with `--topics`.
    pub(super) has_topic_option: bool,
    terminal: Terminal,
}

enum Source {
    Path(PathBuf),
    Broker { address: Address, answer: OnceLock<Pairs> },
}

impl Source {
    fn parse(argument: &Path) -> anyhow::Result<Self> {
        let text = argument.to_string_lossy();
        if !topic_sources::is_broker_url(&text) {
            if user_info(&text).is_some() {
                bail!("--topics: no such file, and kafka://HOST:PORT takes no user or password; use --client-config");
            }
            return Ok(Self::Path(argument.to_owned()));
        }
        let address = topic_names::parse_url(&text).map_err(|cause| anyhow!("--topics: {cause}"))?;
        Ok(Self::Broker { address, answer: OnceLock::new() })
    }
}

impl TopicSources {
    /// `arguments` are those of `--topics`.
    pub(super) fn new(
        arguments: &[PathBuf],
        brokers: Brokers,
        configured: &'static [Setting<PathBuf>],
        terminal: Terminal,
    ) -> anyhow::Result<Self> {
        let sources = arguments.iter().map(|argument| Source::parse(argument)).collect::<anyhow::Result<_>>()?;
        Ok(Self {
            sources,
            brokers: Arc::new(brokers),
            configured,
            given: OnceLock::new(),
            has_topic_option: false,
            terminal,
        })
    }

    /// Whether the command line has `--topics`.
    pub(super) fn has_option(&self) -> bool {
        !self.sources.is_empty()
    }

    /// Whether the command line has `--topics kafka://`.
    pub(super) fn has_broker(&self) -> bool {
        self.sources.iter().any(|source| matches!(source, Source::Broker { .. }))
    }

    pub(super) fn brokers(&self) -> &Arc<Brokers> {
        &self.brokers
    }

    /// Asks the brokers of the command line now, instead of when their names are needed.
    pub(super) fn ask_brokers(&self) -> anyhow::Result<()> {
        for source in &self.sources {
            if let Source::Broker { address, answer } = source {
                self.first_answer(address, answer)?;
            }
        }
        Ok(())
    }

    fn first_answer<'a>(&self, address: &Address, answer: &'a OnceLock<Pairs>) -> anyhow::Result<&'a Pairs> {
        if let Some(pairs) = answer.get() {
            return Ok(pairs);
        }
        let pairs = self.brokers.ask(address).map_err(|error| anyhow!("cannot take topic names from {error}"))?;
        Ok(answer.get_or_init(|| pairs))
    }

    /// The names of all sources, those of the command line first. They are read once, because a path may be a pipe.
    pub(super) fn given(&self, catalog: &'static Catalog, options: &Options, keys: &KeyLog) -> anyhow::Result<&Pairs> {
        if let Some(given) = self.given.get() {
            return Ok(given);
        }
        let read = |path: &Path, place: &str| {
            let pairs = topic_sources::read(path, catalog, options, keys);
            pairs.with_context(|| format!("{place}cannot take topic names from {}", path.display()))
        };
        let (mut given, mut names) = (Pairs::new(), TopicNames::default());
        let mut add = |source: &dyn Display, pairs: &Pairs| {
            if let others @ [(id, name), ..] = topic_sources::give(&mut names, pairs).as_slice() {
                let (first, more) = (names.name(*id).unwrap_or_default(), more(others.len()));
                let id = uuid_text(*id);
                self.terminal.note(&format!("{source} calls topic {id} {name}, but {first} was given first{more}"));
            }
            given.extend_from_slice(pairs);
        };
        for source in &self.sources {
            match source {
                Source::Path(path) => {
                    let with_tip = |error| match tip_for_path(path, self.has_topic_option) {
                        Some(tip) => anyhow!("{error:#}\ntip: {tip}"),
                        None => error,
                    };
                    add(&path.display(), &read(path, "").map_err(with_tip)?);
                }
                Source::Broker { address, answer } => {
                    add(&format!("kafka://{address}"), self.first_answer(address, answer)?);
                }
            }
        }
        for Setting { value: path, place } in self.configured {
            add(&path.display(), &read(path, &format!("{place}: "))?);
        }
        Ok(self.given.get_or_init(|| given))
    }

    /// Saves the [given](TopicSources::given) names in a recording, and those that brokers add later. Read them first.
    pub(super) fn save(&self, saver: &TopicSaver) {
        if let Some(given) = self.given.get() {
            saver.save(given);
        }
        self.brokers.save_late_names(saver);
    }

    /// Asks the brokers again for new ids of live traffic, until the result is dropped. `None` if there is no broker.
    pub(super) fn follow(&self, names: &TopicNames) -> Option<Sender<()>> {
        if !self.has_broker() {
            return None;
        }
        let (following, has_ended) = mpsc::channel();
        let brokers = Arc::clone(&self.brokers);
        let names = names.clone();
        let terminal = self.terminal;
        // It isn't joined, so that a silent broker doesn't delay the end.
        threads::spawn(move || {
            while has_ended.recv_timeout(FOLLOWING_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                if let Some(note) = brokers.follow(&names, true, Instant::now()) {
                    terminal.note(&note);
                }
            }
        });
        Some(following)
    }

    /// Asks the brokers again after a long stream was copied, because nothing has looked for new ids meanwhile.
    pub(super) fn catch_up(&self) {
        if let Some(failure) = self.brokers.ask_due(Instant::now()).and_then(Result::err) {
            self.terminal.note(&failure);
        }
    }

    /// The option that gets missing names. Beside a login, it has no address from the capture, which would get that.
    pub(super) fn hint(&self, names: &TopicNames) -> String {
        if self.brokers.has_client_settings() {
            return format!("for names, add --topics {}", topic_sources::ANY_BROKER);
        }
        how_to_ask(names)
    }

    /// Says where given names are wrong, and how to get those that are missing, unless the user `knows_how`. The output
    /// `is_cut` if `--count` limits it.
    pub(super) fn report(&self, names: &TopicNames, knows_how: bool, is_cut: bool) {
        // They may have come after the last message.
        let mut names = names.clone();
        names.take_late_names();
        if let Some(note) = self.brokers.note_on_cluster(&names) {
            self.terminal.note(&note);
        }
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
            self.terminal.note(&note_on_limit());
        } else if let (count @ 1.., false) = (names.unnamed(), knows_how) {
            // Messages after the last one that is printed may have been decoded too.
            let topics =
                if is_cut { "some topics are".to_owned() } else { counted(count as u64, "topic is", "topics are") };
            let advice = if self.brokers.has_answered() {
                topic_sources::WHY_UNNAMED.to_owned()
            } else if self.has_option() {
                "is --topics from another cluster, incomplete, or older than they are?".to_owned()
            } else {
                self.hint(&names)
            };
            let text = format!("{topics} only known by id; {advice}");
            self.terminal.note(&text);
        }
    }
}

fn note_on_limit() -> String {
    format!("too many topics: only the first {MAX_TOPICS} have names")
}

/// The option that gets missing names. It ends the sentence, so that it can be copied.
fn how_to_ask(names: &TopicNames) -> String {
    let url = topic_sources::suggested_url(names);
    // Shells take the brackets of an IPv6 address for a pattern.
    let quote = if url.contains('[') { "'" } else { "" };
    format!("for names, add --topics {quote}{url}{quote}")
}

/// The tip for a path of `--topics` that doesn't exist, if it looks like the address of a broker or like topics.
fn tip_for_path(path: &Path, has_topic_option: bool) -> Option<String> {
    const FILE_ENDINGS: [&str; 8] = [".txt", ".out", ".json", ".csv", ".pcap", ".pcapng", ".gz", ".log"];
    let text = path.to_str()?;
    if path.exists() || text == "-" {
        return None;
    }
    if text.contains(':') {
        return Some(format!("to ask a broker, use --topics kafka://{}", Address::parse_list(text).ok()?.first()?));
    }
    let topics: Vec<&str> = text.split(',').collect();
    let is_topic = |name: &&str| topic_name(name.as_bytes()).is_some();
    if !topics.iter().all(is_topic) || FILE_ENDINGS.iter().any(|ending| text.ends_with(ending)) {
        return None;
    }
    let option = match topics[..] {
        [topic] if has_topic_option => format!("--topic {topic}"),
        [topic] => format!("-f {}", quoted(&format!("topic={}", literal(topic)))),
        _ => {
            let values: Vec<String> = topics.into_iter().map(literal).collect();
            format!("-f {}", quoted(&format!("topic in {{{}}}", values.join(", "))))
        }
    };
    Some(format!("--topics gives names to topic ids; to select by topic, use: {option}"))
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
