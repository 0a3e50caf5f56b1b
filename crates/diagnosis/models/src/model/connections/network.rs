//! DNS lookups and ICMP errors. All are kept, because it is only known later which of them concern Kafka.

use std::net::{IpAddr, SocketAddr};

use kafkascope_base::bounded::{SmallTable, Table};
use kafkascope_base::duration::Duration;
use kafkascope_base::time::Time;
use kafkascope_traffic::capture::{Answer, Notice, NoticeKind};
use kafkascope_traffic::stream::Mark;

/// If the result of a query changes more often, each new run replaces the last one.
const MAX_RUNS: usize = 16;
/// Resolvers wait at least a second before they ask again. A query that is repeated sooner hasn't timed out.
const MIN_TIMEOUT: Duration = Duration::from_milliseconds(900);
/// Resolvers usually wait five seconds. A query that comes after more than twice that time is a new lookup.
const MAX_TIMEOUT: Duration = Duration::from_seconds(12);

#[derive(Debug, Default)]
pub struct Network {
    lookups: Table<Question, History>,
    /// The ICMP errors by the source and the destination of the segment that they are about.
    icmp_errors: SmallTable<[SocketAddr; 2], Option<IcmpError>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Question {
    host: IpAddr,
    name: Box<str>,
    is_ipv6: bool,
}

#[derive(Debug, Default)]
struct History {
    runs: Vec<LookupRun>,
    /// The query that is waiting for its response.
    pending: Option<Mark>,
}

/// The lookups of one name by one host, for either IPv4 or IPv6.
#[derive(Debug, Clone, Copy)]
pub(crate) struct DnsQuery<'m> {
    pub host: IpAddr,
    pub name: &'m str,
    pub is_ipv6: bool,
    pub runs: &'m [LookupRun],
}

/// Consecutive lookups with the same result.
#[derive(Debug)]
pub struct LookupRun {
    pub answer: Answer,
    pub first: Mark,
    pub last: Mark,
    pub count: u64,
    /// The longest time until the host asked again for lack of a response. It is zero if the lookups were answered.
    pub waited: Duration,
}

/// The first ICMP error about a connection.
#[derive(Debug, Clone, Copy)]
pub struct IcmpError {
    pub reason: &'static str,
    pub reporter: IpAddr,
    pub packet: Mark,
}

impl LookupRun {
    pub fn times(&self) -> (Time, Time) {
        (self.first.time, self.last.time)
    }

    /// The addresses in the answer. A failed lookup has none.
    pub(crate) fn addresses(&self) -> &[IpAddr] {
        self.answer.as_deref().unwrap_or_default()
    }

    pub fn has_timed_out(&self) -> bool {
        self.waited.is_positive()
    }

    /// Servers rotate the addresses of a name and may return only some, so one common address is enough.
    fn has_result(&self, answer: &Answer) -> bool {
        match (&self.answer, answer) {
            (Ok(known), Ok(new)) => {
                new.is_empty() || known.is_empty() || new.iter().any(|address| known.contains(address))
            }
            _ => self.answer == *answer,
        }
    }
}

impl Network {
    pub(crate) fn dns_queries(&self) -> impl Iterator<Item = DnsQuery<'_>> {
        self.lookups.rows().map(|(question, history)| DnsQuery {
            host: question.host,
            name: &question.name,
            is_ipv6: question.is_ipv6,
            runs: &history.runs,
        })
    }

    /// The ICMP error about a segment of the client, or else about one of the server.
    pub(crate) fn icmp_error(&self, client: SocketAddr, server: SocketAddr) -> Option<IcmpError> {
        [[client, server], [server, client]].iter().find_map(|ends| *self.icmp_errors.get(ends)?)
    }

    pub(crate) fn limit(&self) -> Option<&'static str> {
        (self.lookups.has_overflowed() || self.icmp_errors.has_overflowed()).then_some("DNS names or ICMP errors")
    }

    pub(super) fn add(&mut self, Notice { packet, time, kind }: Notice) {
        let packet = Mark { packet, time };
        match kind {
            NoticeKind::Undeliverable { reporter, ends, reason } => {
                let (_, first_error) = self.icmp_errors.row(ends);
                first_error.get_or_insert(IcmpError { reason, reporter, packet });
            }
            NoticeKind::Lookup { host, name, is_ipv6, answer } => {
                let (_, history) = self.lookups.row(Question { host, name, is_ipv6 });
                match answer {
                    Some(answer) => history.add_response(answer, packet),
                    None => history.add_query(packet),
                }
            }
        }
    }
}

impl History {
    fn add_query(&mut self, query: Mark) {
        if let Some(pending) = self.pending {
            let waited = query.time - pending.time;
            if waited < MIN_TIMEOUT {
                return;
            }
            if waited <= MAX_TIMEOUT {
                self.add_result(Err("no response"), pending, waited);
            }
        }
        self.pending = Some(query);
    }

    fn add_response(&mut self, answer: Answer, response: Mark) {
        self.pending = None;
        self.add_result(answer, response, Duration::ZERO);
    }

    fn add_result(&mut self, answer: Answer, packet: Mark, waited: Duration) {
        if let Some(run) = self.runs.last_mut()
            && run.has_result(&answer)
        {
            run.last = packet;
            run.count += 1;
            run.waited = run.waited.max(waited);
            return;
        }
        self.runs.truncate(MAX_RUNS - 1);
        // Most names never get a second run.
        self.runs.reserve_exact(1);
        self.runs.push(LookupRun { answer, first: packet, last: packet, count: 1, waited });
    }
}
