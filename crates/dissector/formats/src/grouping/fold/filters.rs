//! A filter for each line that selects exactly its messages.
//!
//! It names the API and the clients, which requests and responses have alike. If these have other lines too, it adds the
//! ranges of message numbers in which all their messages belong to this line.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::net::IpAddr;

use foldhash::HashMap;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::quote;

use super::clients::{Client, ClientNumber, Clients};
use super::key::Action;

/// Beyond this many messages in a capture, lines have no filters.
const MAX_MESSAGES: usize = 1 << 21;
/// For more clients than this, a filter only has numbers.
const MAX_NAMED: usize = 64;

/// The numbers of all messages, also of those that aren't selected, by their client and API.
#[derive(Debug, Default)]
pub(super) struct Scopes {
    numbers: HashMap<(ClientNumber, Action), Vec<u64>>,
    count: usize,
    /// Reading has stopped before the end of the capture.
    pub(super) is_partial: bool,
}

impl Scopes {
    pub(super) fn has_overflowed(&self) -> bool {
        self.count > MAX_MESSAGES
    }

    pub(super) fn add(&mut self, client: ClientNumber, action: Action, number: u64) {
        self.count = self.count.saturating_add(1);
        if !self.has_overflowed() {
            self.numbers.entry((client, action)).or_default().push(number);
        }
    }

    pub(super) fn finish(&mut self) {
        self.numbers.values_mut().for_each(|numbers| numbers.sort_unstable());
    }

    /// `messages` is sorted, and has the numbers of messages of these clients.
    pub(super) fn filter(
        &self,
        action: Action,
        owners: &[ClientNumber],
        messages: &[u64],
        clients: &Clients,
        catalog: &Catalog,
    ) -> Option<String> {
        if self.has_overflowed() {
            return None;
        }
        let Some(named) = Named::new(action, owners, clients) else {
            return Some(in_ranges("index", messages, &|number, next| number + 1 == next));
        };
        let scopes: Vec<&Vec<u64>> =
            named.clients(clients).filter_map(|client| self.numbers.get(&(client, action))).collect();
        let mut filter = format!("api={} {}", action.name(catalog), named.conditions());
        if self.is_partial || scopes.iter().map(|scope| scope.len()).sum::<usize>() > messages.len() {
            let has_none_between = |number: u64, next: u64| {
                let following = |scope: &&Vec<u64>| scope.get(scope.partition_point(|other| *other <= number)).copied();
                scopes.iter().filter_map(following).all(|other| other >= next)
            };
            filter.extend([" ", &in_ranges("index", messages, &has_none_between)]);
        }
        Some(filter)
    }
}

/// The hosts and client ids of a line. A filter that names them selects all their combinations.
struct Named<'c> {
    hosts: BTreeSet<IpAddr>,
    ids: BTreeSet<&'c [u8]>,
}

impl<'c> Named<'c> {
    /// `None` if a filter can't name them exactly.
    fn new(action: Action, owners: &[ClientNumber], clients: &'c Clients) -> Option<Self> {
        let owners: Vec<&Client> = owners.iter().map(|owner| clients.get(*owner)).collect::<Option<_>>()?;
        let hosts: BTreeSet<IpAddr> = owners.iter().map(|owner| owner.host).collect();
        let ids: BTreeSet<&[u8]> = owners.iter().map(|owner| &*owner.id).collect();
        let is_plain = |id: &&[u8]| id.iter().all(|byte| matches!(byte, b' '..=b'~') && !b"*\\\"'".contains(byte));
        let can_name = matches!(action, Action::Api(_))
            && clients.is_complete()
            && hosts.len() * ids.len() <= MAX_NAMED
            && ids.iter().all(is_plain)
            && (ids.len() == 1 || !ids.contains(&b""[..]));
        can_name.then_some(Self { hosts, ids })
    }

    fn clients(&self, clients: &'c Clients) -> impl Iterator<Item = ClientNumber> {
        let pairs = self.hosts.iter().flat_map(|host| self.ids.iter().map(|id| (*host, *id)));
        let candidates =
            pairs.flat_map(|(host, id)| [false, true].map(|is_forwarded| Client { id, host, is_forwarded }));
        candidates.filter_map(|client| clients.find(&client))
    }

    fn conditions(&self) -> String {
        let hosts = one_of("client", &self.hosts.iter().map(ToString::to_string).collect::<Vec<_>>());
        if self.ids.contains(&b""[..]) {
            return format!("{hosts} not client_id");
        }
        let ids: Vec<String> = self.ids.iter().map(|id| quote(&String::from_utf8_lossy(id))).collect();
        format!("{hosts} {}", one_of("client_id", &ids))
    }
}

fn one_of(field: &str, values: &[String]) -> String {
    match values {
        [value] => format!("{field}={value}"),
        _ => format!("{field} in {{{}}}", values.join(",")),
    }
}

/// A condition such as `index in {1..4,9}`. `joins` says whether a range may go on from a number to the next one.
pub(super) fn in_ranges(field: &str, numbers: &[u64], joins: &dyn Fn(u64, u64) -> bool) -> String {
    let mut text = format!("{field} in {{");
    for (position, run) in numbers.chunk_by(|number, next| joins(*number, *next)).enumerate() {
        text.push_str(if position > 0 { "," } else { "" });
        let _ = match run {
            [first, .., last] => write!(text, "{first}..{last}"),
            [only] => write!(text, "{only}"),
            [] => Ok(()),
        };
    }
    text.push('}');
    text
}
