//! Failed DNS lookups, and ICMP errors about connections to brokers.

use std::net::{IpAddr, SocketAddr};

use foldhash::HashSet;
use kafkascope_base::time::Time;
use kafkascope_query::filter::Filter;
use kafkascope_query::summary::outline::{Outline, Sense, hash_of};
use kafkascope_traffic::capture::{Notice, NoticeKind};

use super::Occurrence;
use super::clients::Clients;
use super::connections::Connections;
use super::key::{Action, LineKey, Outcome};
use super::tally::{Happening, Tallies};

/// Further packets are left out.
const MAX_NOTICES: usize = 1 << 16;
/// A later query may just have been cut off by the end of the capture.
const PATIENCE: i64 = 2 * Time::SECOND;

#[derive(Debug, Default)]
pub(super) struct Notices {
    all: Vec<Notice>,
    pub(super) has_overflowed: bool,
}

/// Which names have got an answer, by the host that asked.
#[derive(Debug, Default)]
struct Answers<'n> {
    answered: HashSet<(IpAddr, &'n str)>,
    /// The first labels of names with addresses, and the second in which they got them.
    resolved: HashSet<(IpAddr, &'n str, i64)>,
}

impl<'n> Answers<'n> {
    fn new(notices: &'n [Notice]) -> Self {
        let mut answers = Self::default();
        for notice in notices {
            let NoticeKind::Lookup { host, name, answer: Some(answer), .. } = &notice.kind else { continue };
            answers.answered.insert((*host, name));
            if answer.is_ok() {
                answers.resolved.insert((*host, first_label(name), notice.time.period(Time::SECOND)));
            }
        }
        answers
    }

    /// Resolvers try a name with each search domain, and with both versions of IP. One success is enough.
    fn has_succeeded(&self, host: IpAddr, name: &'n str, time: Time) -> bool {
        let second = time.period(Time::SECOND);
        (second - 1..=second + 1).any(|second| self.resolved.contains(&(host, first_label(name), second)))
    }
}

fn first_label(name: &str) -> &str {
    name.split('.').next().unwrap_or(name)
}

impl Notices {
    pub(super) fn add(&mut self, notice: Notice) {
        if self.all.len() < MAX_NOTICES {
            self.all.push(notice);
        } else {
            self.has_overflowed = true;
        }
    }

    pub(super) fn fold(
        &self,
        filter: Option<&Filter>,
        connections: &Connections,
        clients: &mut Clients,
        tallies: &mut Tallies,
    ) {
        let answers = Answers::new(&self.all);
        let end = connections.end.max(self.all.last().map(|notice| notice.time)).unwrap_or_default();
        for notice in &self.all {
            let mut subject = Outline::default();
            let mut result = Outline::default();
            let (action, ends, reason) = match &notice.kind {
                NoticeKind::Lookup { host, name, answer, .. } => {
                    let is_overdue = !self.has_overflowed && end.since(notice.time) >= PATIENCE;
                    let reason = match answer {
                        Some(Err(reason)) if !answers.has_succeeded(*host, name, notice.time) => *reason,
                        None if is_overdue && !answers.answered.contains(&(*host, name)) => "no answer",
                        _ => continue,
                    };
                    subject.phrase().text(Sense::Plain, name).end();
                    result.phrase().words(reason).end();
                    (Action::Lookup, [SocketAddr::new(*host, 0); 2], reason)
                }
                NoticeKind::Undeliverable { reporter, ends: [source, destination], reason } => {
                    let [client, broker] = match [source, destination].map(|end| connections.is_broker(*end)) {
                        [_, true] => [*source, *destination],
                        [true, false] => [*destination, *source],
                        [false, false] => continue,
                    };
                    subject.phrase().text(Sense::Plain, &broker.to_string()).end();
                    result
                        .phrase()
                        .words(reason)
                        .words(", reported by ")
                        .text(Sense::Plain, &reporter.to_string())
                        .end();
                    (Action::Icmp, [client, broker], *reason)
                }
            };
            if filter.is_some_and(|filter| !connections.selects(filter, ends, None, notice.time)) {
                continue;
            }
            let outcome = Outcome { errors: hash_of(reason), has_failure: true, ..Outcome::default() };
            let [client, _] = ends;
            let key = LineKey::new(clients.add_host(client.ip()), action, outcome);
            let at = Occurrence { time: notice.time, number: notice.packet };
            tallies.add_happening(&Happening {
                key,
                at,
                until: None,
                packet: notice.packet,
                latency: None,
                subject,
                result,
            });
        }
    }
}
