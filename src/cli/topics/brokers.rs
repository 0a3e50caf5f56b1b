//! The brokers that the user has named with `kafka://`: when they are asked again, and what to say about their answers.

use std::fmt;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use kafkascope_base::text::display_text;
use kafkascope_base::units::counted;
use kafkascope_live::{OwnLogin, TopicSaver};
use kafkascope_protocol::dissect::{LateNames, TopicNames};
use kafkascope_proxy::address::Address;
use kafkascope_proxy::client_config::{Application, ClientConfig, Setting, SettingsError, SettingsFile, Sources};
use kafkascope_proxy::topic_names;
use kafkascope_traffic::topic_sources::{Pairs, WHY_UNNAMED};
use kafkascope_tui::TopicBrokers;

/// The least time between an answer or a failure, and the next question that the user hasn't typed.
const INTERVAL: Duration = Duration::from_mins(1);
/// A note has at most this many bytes of a cluster id. Kafka's have 22.
const MAX_CLUSTER_ID: usize = 64;

/// How brokers are reached, and those that have answered.
#[derive(Default)]
pub(crate) struct Brokers {
    /// The file of `--client-config`.
    file: Option<SettingsFile>,
    /// The proxy's `-X`.
    options: Vec<Setting>,
    client: OnceLock<Result<ClientConfig, SettingsError>>,
    late_names: LateNames,
    /// The recording of `-w`, once it has started.
    saver: OnceLock<TopicSaver>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    brokers: Vec<Broker>,
    /// The note that was last returned about asking again, so that it isn't repeated each minute.
    last_note: Option<String>,
    has_noted_cluster: bool,
}

struct Broker {
    address: Address,
    cluster_id: Option<Vec<u8>>,
    last_asked: Instant,
}

impl Brokers {
    pub(crate) fn new(file: Option<SettingsFile>, options: Vec<Setting>) -> Self {
        Self { file, options, ..Self::default() }
    }

    pub(crate) fn settings_file(&self) -> Option<&SettingsFile> {
        self.file.as_ref()
    }

    /// The TLS settings and the login. They are read on first use, because the proxy forwards logins that can't be used
    /// here.
    pub(crate) fn client(&self) -> Result<&ClientConfig, SettingsError> {
        let read = || {
            let file = self.file.as_ref();
            let application = Some(&Application::beside(file));
            ClientConfig::read_with_login(&Sources {
                file,
                application,
                options: self.options.clone(),
                ..Sources::default()
            })
        };
        self.client.get_or_init(read).as_ref().map_err(SettingsError::clone)
    }

    /// Reads the settings as the command of a proxy has them, because that may choose another profile than the file.
    pub(crate) fn use_settings_of_command(&self, sources: &Sources<'_>) {
        if self.file.is_some() {
            self.client.get_or_init(|| ClientConfig::read_with_login(sources));
        }
    }

    /// The login whose password a capture could have. It is known before any broker is asked.
    pub(crate) fn own_login(&self) -> Option<OwnLogin> {
        self.file.as_ref()?;
        self.client().ok()?.unencrypted_token().map(|token| OwnLogin::new(token.as_bytes()))
    }

    /// Asks a broker, and remembers it if it answers. Errors start with its URL.
    pub(super) fn ask(&self, address: &Address) -> Result<Pairs, String> {
        let answer = self.client().map_err(String::from).and_then(|client| topic_names::ask(address, client));
        let brokers = &mut self.state().brokers;
        let known = brokers.iter_mut().find(|broker| broker.address == *address);
        if let Some(broker) = known {
            broker.last_asked = Instant::now();
        }
        let answer = answer.map_err(|cause| format!("kafka://{address}: {cause}"))?;
        brokers.retain(|broker| broker.address != *address);
        brokers.push(Broker { address: address.clone(), cluster_id: answer.cluster_id, last_asked: Instant::now() });
        Ok(answer.topics)
    }

    /// Saves the late names so far in a recording, and all further ones as they arrive.
    pub(super) fn save_late_names(&self, saver: &TopicSaver) {
        self.saver.get_or_init(|| saver.clone()).save(&self.late_names.pairs());
    }

    fn add_late_names(&self, pairs: &Pairs) {
        self.late_names.add(pairs);
        if let Some(saver) = self.saver.get() {
            saver.save(pairs);
        }
    }

    /// Says so if the captures have the id of a cluster that no broker is in.
    pub(super) fn note_on_cluster(&self, names: &TopicNames) -> Option<String> {
        let state = self.state();
        let asked: Option<Vec<&[u8]>> = state.brokers.iter().map(|broker| broker.cluster_id.as_deref()).collect();
        let (asked, broker) = asked.zip(state.brokers.last())?;
        let seen = names.cluster_ids_seen();
        let other = seen.iter().find(|id| !asked.contains(&&id[..]))?;
        // A capture of several clusters may need no more names.
        if names.unnamed() == 0 && seen.iter().any(|id| asked.contains(&&id[..])) {
            return None;
        }
        let [other, own] = [&other[..], asked.last()?].map(|id| display_text(id.get(..MAX_CLUSTER_ID).unwrap_or(id)));
        Some(format!("the capture has another cluster id, {other}, than kafka://{}, which has {own}", broker.address))
    }

    /// Asks the brokers again if an id has no name. Returns what went wrong, unless it did so before.
    fn ask_again(&self, names: &TopicNames, now: Instant) -> Option<String> {
        if names.unnamed() == 0 {
            return None;
        }
        let failure = self.ask_due(now)?.err().map(|failure| format!("{failure}; the capture goes on"));
        let note = failure.or_else(|| note_on_unnamed(names));
        let earlier = std::mem::replace(&mut self.state().last_note, note.clone());
        note.filter(|note| Some(note) != earlier.as_ref())
    }

    /// Asks each broker whose turn has come. None if there is no such broker.
    pub(super) fn ask_due(&self, now: Instant) -> Option<Result<(), String>> {
        let is_due = |broker: &&Broker| now.saturating_duration_since(broker.last_asked) >= INTERVAL;
        let due: Vec<Address> =
            self.state().brokers.iter().filter(is_due).map(|broker| broker.address.clone()).collect();
        let ask = |address| {
            let pairs = self.ask(address).map_err(|error| format!("no new topic names from {error}"))?;
            self.add_late_names(&pairs);
            Ok(())
        };
        due.iter().map(ask).reduce(Result::and)
    }

    /// Like [`Brokers::note_on_cluster`], but only once.
    fn first_note_on_cluster(&self, names: &TopicNames) -> Option<String> {
        if self.state().has_noted_cluster {
            return None;
        }
        let note = self.note_on_cluster(names)?;
        self.state().has_noted_cluster = true;
        Some(note)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl TopicBrokers for Brokers {
    fn late_names(&self) -> &LateNames {
        &self.late_names
    }

    fn has_answered(&self) -> bool {
        !self.state().brokers.is_empty()
    }

    fn has_client_settings(&self) -> bool {
        self.file.is_some() || !self.options.is_empty()
    }

    fn add(&self, url: &str, names: &TopicNames) -> Result<String, String> {
        let address = topic_names::parse_url(url)?;
        let pairs = self.ask(&address)?;
        self.add_late_names(&pairs);
        self.state().has_noted_cluster = false;
        let unnamed = note_on_unnamed(names);
        let note = self.first_note_on_cluster(names).or(unnamed);
        let topics = counted(pairs.len() as u64, "topic", "topics");
        Ok(note.unwrap_or_else(|| format!("kafka://{address} has named {topics}")))
    }

    fn follow(&self, names: &TopicNames, is_live: bool, now: Instant) -> Option<String> {
        let note = self.first_note_on_cluster(names);
        if note.is_none() && is_live { self.ask_again(names, now) } else { note }
    }
}

impl fmt::Debug for Brokers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Brokers").finish_non_exhaustive()
    }
}

/// Says how many ids the answers so far have left without a name.
fn note_on_unnamed(names: &TopicNames) -> Option<String> {
    let mut names = names.clone();
    names.take_late_names();
    if names.is_full() {
        return Some(super::note_on_limit());
    }
    let count @ 1.. = names.unnamed() else { return None };
    Some(format!("{} only known by id; {WHY_UNNAMED}", counted(count as u64, "topic is", "topics are")))
}

#[cfg(test)]
mod tests;
