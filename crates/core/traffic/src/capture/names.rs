//! Names of hosts, interfaces and topics that are stored in captures.
//!
//! Reference: draft-ietf-opsawg-pcapng, sections 4.2 (interfaces) and 4.5 (name resolution).

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicBool, AtomicU8, AtomicUsize, Ordering};
use std::sync::{Arc, PoisonError, RwLock};

use foldhash::{HashMap, HashSet};
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{MAX_TOPICS, TopicId};

use super::{Extras, LocalClients, Stamps, StreamNumbers};

/// Maximum number of hosts, and of interfaces.
const MAX_NAMES: usize = 65_536;
/// Maximum length of all names together.
const MAX_TOTAL_LENGTH: usize = 8 << 20;
/// Maximum length of a domain name (RFC 1035).
const MAX_HOST_LENGTH: usize = 255;
/// Longer interface names and descriptions are truncated.
const MAX_INTERFACE_LENGTH: usize = 255;

/// Host and interface names from captures, as far as they have been read. Clones share their content, while a
/// [snapshot](Names::snapshot) doesn't see later names.
///
/// Names come from the capture file: they may contain any characters and may be wrong. Memory is bounded; names
/// beyond the limit are ignored.
#[derive(Clone, Debug, Default)]
pub struct Names {
    shared: Arc<Shared>,
    /// Of a snapshot: number of hosts and interfaces that it sees.
    visible: Option<[usize; 2]>,
}

#[derive(Debug, Default)]
struct Shared {
    uses_host_names: AtomicBool,
    hosts: AtomicUsize,
    interfaces: AtomicUsize,
    topics: AtomicUsize,
    extras: AtomicU8,
    names: RwLock<Tables>,
    streams: Arc<StreamNumbers>,
    stamps: Stamps,
    local_clients: LocalClients,
}

#[derive(Debug, Default)]
struct Tables {
    /// In the order of their numbers.
    captures: Vec<Arc<str>>,
    /// In order of appearance, from 1.
    hosts: HashMap<IpAddr, (usize, Arc<str>)>,
    interfaces: Vec<Arc<Interface>>,
    numbers: HashMap<Arc<Interface>, InterfaceId>,
    bytes: usize,
    /// In order of appearance, each id once.
    topics: Vec<(TopicId, Arc<str>)>,
    topic_ids: HashSet<TopicId>,
    /// The latest times after which packets were left out or dropped.
    interruptions: BTreeSet<Time>,
}

/// An interface, numbered from 1 across all captures that are read together. Interfaces with the same name and
/// description are the same.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct InterfaceId(pub u32);

impl InterfaceId {
    /// Unknown interface.
    pub const NONE: Self = Self(0);
    /// The packet was on no interface: it carries a [placeholder](crate::pcapng::is_placeholder).
    pub(crate) const PLACEHOLDER: Self = Self(u32::MAX);
    /// The packet was on no interface: it starts a message whose records a request log has left out.
    pub(crate) const RECORDS_NOT_LOGGED: Self = Self(u32::MAX - 1);
}

/// Name and description of an interface. Either may be empty, and may contain any characters.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Interface {
    /// Name on the capturing host, such as `eth0`.
    pub name: String,
    /// Free-text description.
    pub description: String,
    /// Index in the capture, from 0; set if both name and description are empty.
    pub number: Option<u32>,
    /// Name of the capture that `number` refers to, if several are read together.
    pub capture: Option<Arc<str>>,
}

impl Names {
    /// Returns the names as they are now, for a message that is decoded later.
    #[must_use]
    pub fn snapshot(&self) -> Self {
        let counts = [&self.shared.hosts, &self.shared.interfaces].map(|count| count.load(Ordering::Acquire));
        Self { shared: self.shared.clone(), visible: Some(self.visible.unwrap_or(counts)) }
    }

    /// Whether a snapshot is still up to date.
    pub fn is_current(&self) -> bool {
        let counts = [&self.shared.hosts, &self.shared.interfaces].map(|count| count.load(Ordering::Acquire));
        self.visible == Some(counts)
    }

    /// Stores host names from now on; by default they are ignored.
    pub fn use_host_names(&self) {
        self.shared.uses_host_names.store(true, Ordering::Relaxed);
    }

    /// Returns the first name that a capture has for a host.
    pub fn host(&self, address: IpAddr) -> Option<Arc<str>> {
        if self.hosts() == 0 {
            return None;
        }
        let names = self.shared.names.read().unwrap_or_else(PoisonError::into_inner);
        names.hosts.get(&address).filter(|(number, _)| *number <= self.hosts()).map(|(_, name)| name.clone())
    }

    /// What Wireshark calls the connections that were read so far.
    pub fn streams(&self) -> &Arc<StreamNumbers> {
        &self.shared.streams
    }

    /// The processes that other tools have recorded for the connections that were read so far.
    pub(crate) fn stamps(&self) -> &Stamps {
        &self.shared.stamps
    }

    /// The processes that kafkascope has recorded.
    pub fn local_clients(&self) -> &LocalClients {
        &self.shared.local_clients
    }

    /// Whether the captures say that they lack packets after a time in this period.
    pub(crate) fn was_interrupted(&self, period: RangeInclusive<Time>) -> bool {
        let tables = self.shared.names.read().unwrap_or_else(PoisonError::into_inner);
        tables.interruptions.range(period.start()..).next().is_some_and(|time| period.contains(time))
    }

    pub(super) fn add_interruption(&self, time: Time) {
        let interruptions = &mut self.shared.names.write().unwrap_or_else(PoisonError::into_inner).interruptions;
        interruptions.insert(time);
        if interruptions.len() > MAX_NAMES {
            interruptions.pop_first();
        }
    }

    /// Number of hosts with a name so far.
    pub fn hosts(&self) -> usize {
        self.visible.map_or_else(|| self.shared.hosts.load(Ordering::Acquire), |[hosts, _]| hosts)
    }

    /// Whether there is more than one interface so far.
    pub fn has_several_interfaces(&self) -> bool {
        self.visible.map_or_else(|| self.shared.interfaces.load(Ordering::Acquire), |[_, interfaces]| interfaces) > 1
    }

    /// Returns an interface if there is more than one.
    pub fn interface(&self, id: InterfaceId) -> Option<Arc<Interface>> {
        if !self.has_several_interfaces() {
            return None;
        }
        let index = (id.0 as usize).checked_sub(1)?;
        self.shared.names.read().unwrap_or_else(PoisonError::into_inner).interfaces.get(index).cloned()
    }

    /// The names of topics that were appended to the captures after their headers, without the first `skipped` ones.
    #[inline]
    pub fn appended_topics(&self, skipped: usize) -> Vec<(TopicId, Arc<str>)> {
        if self.shared.topics.load(Ordering::Acquire) <= skipped {
            return Vec::new();
        }
        let tables = self.shared.names.read().unwrap_or_else(PoisonError::into_inner);
        tables.topics.get(skipped..).unwrap_or_default().to_vec()
    }

    pub(super) fn add_topics(&self, topics: &[(TopicId, &str)]) {
        let mut tables = self.shared.names.write().unwrap_or_else(PoisonError::into_inner);
        for &(id, name) in topics {
            if tables.topics.len() < MAX_TOPICS && tables.topic_ids.insert(id) {
                tables.topics.push((id, name.into()));
            }
        }
        self.shared.topics.store(tables.topics.len(), Ordering::Release);
    }

    /// What the captures have had besides packets so far.
    pub fn extras(&self) -> Extras {
        Extras(self.shared.extras.load(Ordering::Relaxed))
    }

    pub(super) fn add_extras(&self, extras: Extras) {
        self.shared.extras.fetch_or(extras.0, Ordering::Relaxed);
    }

    /// The name of the capture with this number.
    pub fn capture(&self, number: u16) -> Option<Arc<str>> {
        self.shared.names.read().unwrap_or_else(PoisonError::into_inner).captures.get(usize::from(number)).cloned()
    }

    /// Adds the next capture, before the names in it.
    pub(super) fn add_capture(&self, name: &str) {
        self.shared.names.write().unwrap_or_else(PoisonError::into_inner).captures.push(name.into());
    }

    /// Whether host names are stored.
    pub fn uses_host_names(&self) -> bool {
        self.shared.uses_host_names.load(Ordering::Relaxed)
    }

    /// Adds the name of a host. Names that look like addresses are ignored: they could be mistaken for another host.
    pub(super) fn add_host(&self, address: IpAddr, name: &[u8]) {
        let name = String::from_utf8_lossy(name);
        let name = name.trim();
        if name.is_empty() || name.len() > MAX_HOST_LENGTH || looks_like_address(name) {
            return;
        }
        let mut tables = self.shared.names.write().unwrap_or_else(PoisonError::into_inner);
        let has_room = tables.hosts.len() < MAX_NAMES && tables.bytes + name.len() <= MAX_TOTAL_LENGTH;
        if has_room && !tables.hosts.contains_key(&address) {
            tables.bytes += name.len();
            let number = tables.hosts.len() + 1;
            tables.hosts.insert(address, (number, name.into()));
            self.shared.hosts.store(tables.hosts.len(), Ordering::Release);
        }
    }

    /// Adds an interface. `number` is its index in `capture`.
    pub(super) fn add_interface(
        &self,
        capture: &Arc<str>,
        number: u32,
        name: &[u8],
        description: &[u8],
    ) -> InterfaceId {
        let text = |bytes: &[u8]| {
            let bytes = bytes.get(..MAX_INTERFACE_LENGTH).unwrap_or(bytes);
            String::from_utf8_lossy(bytes).into_owned()
        };
        let (name, description) = (text(name), text(description));
        let number = (name.is_empty() && description.is_empty()).then_some(number);
        let mut tables = self.shared.names.write().unwrap_or_else(PoisonError::into_inner);
        let has_others = tables.captures.len() > 1;
        let capture = number.filter(|_| has_others).map(|_| capture.clone());
        let interface = Arc::new(Interface { name, description, number, capture });
        // Interfaces without names are all different.
        if let Some(same) = tables.numbers.get(&interface).filter(|_| number.is_none()) {
            return *same;
        }
        let length = interface.name.len() + interface.description.len();
        if tables.interfaces.len() >= MAX_NAMES || tables.bytes + length > MAX_TOTAL_LENGTH {
            return InterfaceId::NONE;
        }
        tables.bytes += length;
        tables.interfaces.push(interface.clone());
        let id = InterfaceId(tables.interfaces.len() as u32);
        tables.numbers.insert(interface, id);
        self.shared.interfaces.store(tables.interfaces.len(), Ordering::Release);
        id
    }
}

/// Whether a trimmed text could be mistaken for an address: it has a colon, or a word that consists of numbers only,
/// as `inet_aton` reads them.
fn looks_like_address(name: &str) -> bool {
    let is_hexadecimal = |label: &str| {
        let digits = label.strip_prefix("0x").or_else(|| label.strip_prefix("0X"));
        digits.is_some_and(|digits| digits.chars().all(|digit| digit.is_ascii_hexdigit()))
    };
    let is_name = |label: &str| label.contains(char::is_alphabetic) && !is_hexadecimal(label);
    // The second one is a full-width colon.
    name.contains([':', '\u{ff1a}']) || name.split_whitespace().any(|word| !word.split('.').any(is_name))
}
