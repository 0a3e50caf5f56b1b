//! The hosts and brokers of a capture, which are stated once above the lines.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use kafkascope_protocol::protocol::ApiKey;
use kafkascope_query::summary::outline::{Outline, Phrase, Sense, Term};

use super::clients::Clients;
use super::key::Action;
use super::values::list;

/// Addresses that are kept, of each kind.
const MAX_BROKERS: usize = 1024;
/// Addresses that are listed, of each kind.
const MAX_LISTED: usize = 12;

/// A broker as a `Metadata` or `FindCoordinator` response names it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Advertised {
    id: i64,
    host: String,
    pub(super) port: u16,
}

#[derive(Debug, Default)]
pub(super) struct Brokers {
    /// The servers that have accepted a connection.
    connected: BTreeSet<SocketAddr>,
    advertised: BTreeSet<Advertised>,
    /// The hosts that are an end of every connection. `None` before the first connection.
    common_hosts: Option<Vec<IpAddr>>,
    /// The ends of some connection are different hosts.
    has_several_hosts: bool,
    has_overflowed: bool,
    /// No server is known to be a broker, so the connections are all that may be Kafka.
    pub(super) are_guessed: bool,
}

/// Removes the addresses of brokers from a response, and returns them.
pub(super) fn take_advertised(outline: &mut Outline, action: Action) -> Vec<Advertised> {
    if !action.is_one_of(&[ApiKey::METADATA, ApiKey::FIND_COORDINATOR]) {
        return Vec::new();
    }
    let mut brokers = Vec::new();
    for phrase in std::mem::take(&mut outline.phrases) {
        let Some(broker) = Advertised::of(outline, &phrase) else {
            outline.phrases.push(phrase);
            continue;
        };
        if action.is_one_of(&[ApiKey::FIND_COORDINATOR]) {
            outline.phrase().words("the coordinator is broker ").number(Sense::Plain, broker.id).end();
        }
        brokers.push(broker);
    }
    brokers
}

impl Advertised {
    /// Reads `broker 1 at host:9092`, wherever a phrase has it.
    fn of(outline: &Outline, phrase: &Phrase) -> Option<Self> {
        outline.terms(phrase).array_windows().find_map(|terms| {
            let [Term::Number(_, id), _at, Term::Text(_, host), _colon, Term::Number(Sense::Port, port)] = *terms
            else {
                return None;
            };
            Some(Self { id, host: outline.text(host).to_owned(), port: u16::try_from(port).ok()? })
        })
    }

    /// `None` if it is advertised by name.
    fn address(&self) -> Option<SocketAddr> {
        Some(SocketAddr::new(self.host.parse().ok()?, self.port))
    }
}

impl Brokers {
    pub(super) fn add_connection(&mut self, client: IpAddr, server: SocketAddr, is_accepted: bool) {
        let ends = [client, server.ip()];
        self.has_several_hosts |= client != server.ip();
        self.common_hosts.get_or_insert_with(|| ends.to_vec()).retain(|host| ends.contains(host));
        if !is_accepted || self.connected.contains(&server) {
            return;
        }
        if self.connected.len() < MAX_BROKERS {
            self.connected.insert(server);
        } else {
            self.has_overflowed = true;
        }
    }

    pub(super) fn add_advertised(&mut self, broker: &Advertised) {
        if self.advertised.contains(broker) {
            return;
        }
        if self.advertised.len() < MAX_BROKERS {
            self.advertised.insert(broker.clone());
        } else {
            self.has_overflowed = true;
        }
    }

    /// The broker at a connected address, if each is only ever advertised with the other. Several clusters or listeners
    /// share their ids, and the brokers behind a load balancer may share their address.
    fn identify(&self, address: SocketAddr) -> Option<&Advertised> {
        let is_listed = self.connected.len() <= MAX_LISTED && self.connected.contains(&address);
        if !is_listed || self.has_overflowed {
            return None;
        }
        let broker = self.advertised.iter().find(|broker| broker.address() == Some(address))?;
        let mut related =
            self.advertised.iter().filter(|other| other.id == broker.id || other.address() == Some(address));
        related.all(|other| other == broker).then_some(broker)
    }

    /// `broker 1` if [`Brokers::introduction`] says which address that is, and otherwise the address.
    pub(super) fn name(&self, address: SocketAddr) -> String {
        match self.identify(address) {
            Some(broker) => format!("broker {}", broker.id),
            None => address.to_string(),
        }
    }

    /// A sentence about the connections, and one about any further addresses that responses advertise.
    pub(super) fn introduction(&self, clients: &Clients) -> Vec<String> {
        if self.common_hosts.is_none() {
            return vec!["The capture has no connection to a broker.".to_owned()];
        }
        let mut identified = Vec::new();
        let mut connected = Vec::new();
        for address in &self.connected {
            if let Some(broker) = self.identify(*address) {
                connected.push(format!("{address} (broker {})", broker.id));
                identified.push(broker);
            } else {
                connected.push(address.to_string());
            }
        }
        let brokers = if connected.is_empty() {
            "No broker accepted a connection.".to_owned()
        } else {
            format!("Broker addresses in use: {}.", self.shortened(connected))
        };
        let mut sentences = vec![format!("{} {brokers}", self.place(clients))];
        if self.are_guessed {
            sentences.push("No message confirms that this is Kafka: all servers that may be brokers count.".to_owned());
        }

        let others = self.advertised.iter().filter(|broker| !identified.contains(broker));
        let others: Vec<String> =
            others.map(|Advertised { id, host, port }| format!("broker {id} at {host}:{port}")).collect();
        if !others.is_empty() {
            let title = if identified.is_empty() { "Advertised" } else { "Also advertised" };
            sentences.push(format!("{title} in responses: {}.", self.shortened(others)));
        }
        sentences
    }

    /// Where the capture was taken, as far as its connections show that.
    fn place(&self, clients: &Clients) -> String {
        let name = |host: &IpAddr| clients.host_name(*host);
        match self.common_hosts.as_deref().unwrap_or_default() {
            [host, ..] if !self.has_several_hosts => format!("All Kafka traffic is within {}.", name(host)),
            [one, other] if one != other => format!("All Kafka traffic is between {} and {}.", name(one), name(other)),
            [host, ..] => format!("All Kafka traffic is to or from {}.", name(host)),
            [] => "The Kafka traffic is between several hosts.".to_owned(),
        }
    }

    fn shortened(&self, mut addresses: Vec<String>) -> String {
        if addresses.len() > MAX_LISTED {
            let over = if self.has_overflowed { "at least " } else { "" };
            let hidden = addresses.split_off(MAX_LISTED - 1).len();
            addresses.push(format!("{over}{hidden} more addresses"));
        }
        list(&addresses, "and")
    }
}
