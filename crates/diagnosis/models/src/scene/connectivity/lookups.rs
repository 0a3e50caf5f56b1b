//! The DNS lookups of brokers' names that have failed or changed. No other name leaves the model.
//!
//! Most failed lookups are normal: lookups with search domains, for the other family of addresses, or that a cache or a
//! DNS server makes for someone else. So a failure only counts if a client was left without an address, or had to wait.

use std::collections::BTreeSet;
use std::net::IpAddr;

use foldhash::HashSet;
use foldhash::fast::RandomState;
use indexmap::IndexMap;
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;

use crate::model::{Cluster, Connection, DnsQuery, LookupRun, Models, Progress};
use crate::scene::nodes::Restarts;

/// A margin for a client to try the next search domain, or to connect to the address that it got.
const SOON: Duration = Duration::from_seconds(2);
/// A failure that is over sooner costs no more than one backoff: `reconnect.backoff.max.ms` is a second in Java.
const MIN_HARMFUL: Duration = Duration::SECOND;
/// The queries of a [`Search`] are compared with each other, so their number is limited.
const MAX_QUERIES: usize = 128;

/// A run of lookups of a broker's name that has failed, or has brought a new result.
#[derive(Debug)]
pub struct Lookup<'m> {
    pub host: IpAddr,
    /// An advertised name is given without the search domain.
    pub name: &'m str,
    pub is_advertised: bool,
    pub run: &'m LookupRun,
    /// Only the name says that it is a broker's.
    pub is_guessed: bool,
    /// When the name was resolved after this run.
    pub recovered: Option<Time>,
    /// The run is a failure that has held up a client.
    pub is_harmful: bool,
}

pub(super) fn of_brokers<'m>(
    models: &'m Models,
    connections: &[&Connection],
    restarts: &Restarts<'_>,
) -> Vec<Lookup<'m>> {
    let searches = Search::all(models);
    if searches.is_empty() {
        return Vec::new();
    }
    let traffic = KafkaTraffic::new(models, connections, restarts);
    let mut lookups = Vec::new();
    for search in &searches {
        let mut failures = Vec::new();
        for query in &search.queries {
            lookups.extend(search.notable_runs(query, &traffic, &mut failures));
        }
    }
    remove_forwarded(&mut lookups, models, &traffic.clients);
    lookups
}

/// The names of all searches that may be for a broker, whatever their results.
pub(super) fn names_of_brokers<'m>(
    models: &'m Models,
    connections: &[&Connection],
    restarts: &Restarts<'_>,
) -> Vec<&'m str> {
    let traffic = KafkaTraffic::new(models, connections, restarts);
    let mut names = Vec::new();
    for search in Search::all(models) {
        if search.queries.iter().any(|query| traffic.is_for_broker(query)) || search.may_be_for_bootstrap(&traffic) {
            names.extend(search.queries.iter().map(|query| query.name));
        }
    }
    // A query that has no result yet is in no search.
    let unanswered = models.connections.network.dns_queries().filter(|query| query.runs.is_empty());
    names.extend(unanswered.filter(|query| traffic.is_for_broker(query)).map(|query| query.name));
    names
}

/// What a DNS server or a stub resolver passes on is the problem of the client that has asked, if it is anyone's.
fn remove_forwarded(lookups: &mut Vec<Lookup<'_>>, models: &Models, clients: &HashSet<IpAddr>) {
    let of_clients = lookups.iter().filter(|lookup| clients.contains(&lookup.host));
    let mut names_of_clients: HashSet<&str> = of_clients.map(|lookup| lookup.name).collect();
    for query in models.connections.network.dns_queries() {
        if clients.contains(&query.host) && query.runs.iter().any(|run| run.answer.is_ok()) {
            names_of_clients.insert(query.name);
        }
    }
    lookups.retain(|lookup| {
        clients.contains(&lookup.host) || !stems(lookup.name).any(|stem| names_of_clients.contains(stem))
    });
}

/// The names from which a resolver may have made this one by appending a search domain: `a`, `a.b` and `a.b.c` for `a.b.c`.
fn stems(name: &str) -> impl DoubleEndedIterator<Item = &str> {
    name.match_indices('.').filter_map(|(end, _)| name.get(..end)).chain([name])
}

/// The queries of one host for names with the same first label. They may all be for one name, with different search
/// domains and families of addresses.
#[derive(Default)]
struct Search<'m> {
    /// The shortest name comes first.
    queries: Vec<DnsQuery<'m>>,
}

impl<'m> Search<'m> {
    fn all(models: &'m Models) -> Vec<Self> {
        let mut searches = IndexMap::<_, Self, RandomState>::default();
        for query in models.connections.network.dns_queries() {
            let first_label = query.name.split('.').next();
            let search = searches.entry((query.host, first_label)).or_default();
            if search.queries.len() < MAX_QUERIES && !query.runs.is_empty() {
                search.queries.push(query);
            }
        }
        for search in searches.values_mut() {
            search.queries.sort_by_key(|query| (query.name.len(), query.is_ipv6));
        }
        searches.into_values().collect()
    }

    /// The failures and changes of a query, if it is for a broker. `failures` collects the failures of the whole search, so
    /// that they aren't reported again for each search domain.
    fn notable_runs(
        &self,
        query: &DnsQuery<'m>,
        traffic: &KafkaTraffic<'_>,
        failures: &mut Vec<&'m LookupRun>,
    ) -> Vec<Lookup<'m>> {
        let advertised_name = traffic.advertised_stem(query.name);
        let is_guessed = !traffic.is_for_broker(query);
        if is_guessed && !self.may_be_for_bootstrap(traffic) {
            return Vec::new();
        }
        let successes = self.successes(query);
        let mut notable = Vec::new();
        // A success is news after other addresses, or after a failure that counts.
        let mut is_success_news = false;
        for run in query.runs {
            let has_failed = traffic.lacks_address(query, run, &successes)
                && !failures.iter().any(|failure| is_during(run, failure));
            if has_failed {
                failures.push(run);
            }
            if has_failed || (run.answer.is_ok() && is_success_news) {
                let mut lookup = Lookup {
                    host: query.host,
                    name: advertised_name.unwrap_or(query.name),
                    is_advertised: advertised_name.is_some(),
                    run,
                    is_guessed,
                    recovered: recovery_after(run, &successes),
                    is_harmful: false,
                };
                lookup.is_harmful = has_failed && !traffic.excuses(&lookup);
                notable.push(lookup);
            }
            is_success_news = has_failed || run.answer.is_ok();
        }
        notable
    }

    /// A bootstrap name that never resolves can only be recognized by its spelling. Managed services have `kafka` in a
    /// later label, but so may a search domain, so only the shortest name counts.
    fn may_be_for_bootstrap(&self, traffic: &KafkaTraffic<'_>) -> bool {
        let Some(shortest) = self.queries.first() else { return false };
        let mut labels = shortest.name.split('.');
        if labels.next().is_some_and(|first| first.contains("kafka")) {
            return true;
        }
        !traffic.has_broker(shortest.host) && labels.any(|label| label.starts_with("kafka"))
    }

    /// The runs that may have given the host the address that it wanted from a query.
    fn successes(&self, query: &DnsQuery<'m>) -> Vec<&'m LookupRun> {
        // A resolver that asks for the bare name after its search domains has run out of them.
        let is_last_resort = self.queries.iter().any(|other| is_failed_search_before(other, query));
        let alternatives = self.queries.iter().filter(|other| !is_last_resort || other.name == query.name);
        alternatives.flat_map(|other| other.runs).filter(|run| run.answer.is_ok()).collect()
    }
}

/// Whether a query has the name of `bare` with a search domain, began just before it, and never succeeded.
fn is_failed_search_before(query: &DnsQuery<'_>, bare: &DnsQuery<'_>) -> bool {
    let Some((run, bare_run)) = query.runs.first().zip(bare.runs.first()) else { return false };
    let lead = bare_run.first.time - run.first.time;
    let has_search_domain = query.name.strip_prefix(bare.name).is_some_and(|rest| rest.starts_with('.'));
    has_search_domain && lead.is_positive() && lead <= SOON && query.runs.iter().all(|run| run.answer.is_err())
}

fn recovery_after(run: &LookupRun, successes: &[&LookupRun]) -> Option<Time> {
    let later = successes.iter().filter(|success| success.last.time > run.last.time);
    later.map(|success| success.first.time.max(run.last.time)).min()
}

/// Whether a run lies within the time of another one, give or take [`SOON`].
fn is_during(run: &LookupRun, other: &LookupRun) -> bool {
    other.first.time - run.first.time <= SOON && run.last.time - other.last.time <= SOON
}

fn start_together(run: &LookupRun, other: &LookupRun) -> bool {
    other.first.time.abs_diff(run.first.time) <= SOON
}

/// What shows that a lookup is for a broker, and what came of it.
struct KafkaTraffic<'a> {
    /// The advertised hosts, in lower case and without a final dot.
    advertised: HashSet<Vec<u8>>,
    /// When connections to each broker were opened.
    to_brokers: Openings,
    /// When each host opened connections on which it got to work.
    of_working_hosts: Openings,
    /// The hosts that have connected to a broker.
    clients: HashSet<IpAddr>,
    restarts: &'a Restarts<'a>,
}

/// The times at which connections were opened, by the address of one end.
type Openings = BTreeSet<(IpAddr, Time)>;

fn has_opening(openings: &Openings, address: IpAddr, from: Time, within: Duration) -> bool {
    openings.range((address, from)..=(address, from + within)).next().is_some()
}

impl<'a> KafkaTraffic<'a> {
    fn new(models: &Models, connections: &[&Connection], restarts: &'a Restarts<'a>) -> Self {
        let working = connections.iter().filter(|connection| connection.apparent_progress() == Progress::Working);
        let established = connections.iter().filter(|connection| !connection.has_failed());
        Self {
            advertised: advertised_hosts(models),
            to_brokers: connections.iter().map(|connection| (connection.broker.ip(), connection.opened())).collect(),
            of_working_hosts: working.map(|connection| (connection.client.ip(), connection.opened())).collect(),
            clients: established.map(|connection| connection.client.ip()).collect(),
            restarts,
        }
    }

    fn advertised_stem<'n>(&self, name: &'n str) -> Option<&'n str> {
        stems(name).rfind(|stem| self.advertised.contains(stem.as_bytes()))
    }

    fn is_for_broker(&self, query: &DnsQuery<'_>) -> bool {
        self.advertised_stem(query.name).is_some() || query.runs.iter().any(|run| self.leads_to_broker(run))
    }

    fn leads_to_broker(&self, run: &LookupRun) -> bool {
        run.addresses().iter().any(|address| has_opening(&self.to_brokers, *address, run.first.time, SOON))
    }

    fn has_broker(&self, host: IpAddr) -> bool {
        // A stub resolver is asked from the loopback address, whichever address the connections have.
        self.clients.contains(&host) || (host.is_loopback() && !self.clients.is_empty())
    }

    /// Whether a run has left its host without an address, or has made it wait for one.
    fn lacks_address(&self, query: &DnsQuery<'_>, run: &LookupRun, successes: &[&LookupRun]) -> bool {
        // A cache or /etc/hosts has given the host the address if it connects to a broker each time.
        let connects_within = |delay| {
            [run.first, run.last]
                .iter()
                .all(|lookup| has_opening(&self.of_working_hosts, query.host, lookup.time, delay))
        };
        match run.answer {
            Ok(_) => false,
            // Most names have no IPv6 address.
            Err("no address") if query.is_ipv6 => false,
            // The resolver waits even if it has the other address, or gets one in the end. Only a connection in the first
            // half of the wait shows that the client wasn't waiting with it.
            Err(_) if run.has_timed_out() => !connects_within(run.waited / 2),
            Err(_) => {
                let has_alternative =
                    successes.iter().any(|success| is_during(run, success) || start_together(run, success));
                !has_alternative && !connects_within(SOON)
            }
        }
    }

    /// Whether a failure was brief, is to be expected, or is probably not for a broker after all.
    fn excuses(&self, failure: &Lookup<'_>) -> bool {
        let run = failure.run;
        let is_brief = failure.recovered.is_some_and(|recovered| recovered - run.first.time < MIN_HARMFUL);
        // In Kubernetes, a name is withdrawn while its broker restarts.
        let is_withdrawn = !run.has_timed_out() && self.restarts.covers_any_cluster(run.times());
        is_brief || is_withdrawn || (failure.is_guessed && self.has_broker(failure.host))
    }
}

fn advertised_hosts(models: &Models) -> HashSet<Vec<u8>> {
    let in_responses = models.nodes.advertised().map(|(listener, _)| models.names.bytes(listener.host));
    let nodes = models.nodes.clusters().flat_map(Cluster::nodes);
    let of_nodes = nodes.flat_map(|(_, node)| &node.listeners).map(|listener| listener.host.as_bytes());
    in_responses.chain(of_nodes).map(|host| host.strip_suffix(b".").unwrap_or(host).to_ascii_lowercase()).collect()
}
