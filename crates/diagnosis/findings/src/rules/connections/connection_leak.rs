//! `connection-leak`: a host keeps opening connections, uses them briefly, and doesn't close them.
//!
//! A host leaks if it abandons two thirds of its connections, if it opens these over time rather than all at once, and if a
//! third of `count` are open together. It is a warning from `count` on, provided that their number keeps growing. Only
//! connections whose whole life was captured are counted.

use std::net::IpAddr;

use kafkascope_protocol::protocol::Side;
use kafkascope_traffic::capture::Generator;

use crate::prelude::*;

/// A margin for a client that is created for one task. A client that lives on keeps fetching or sending heartbeats.
const MAX_USE: Duration = Duration::from_seconds(5);
/// A margin for a client that is done to close its connection.
const CLOSING_TIME: Duration = Duration::SECOND;
/// A healthy client may leave its bootstrap connection unused, so up to one abandoned connection for each other one is
/// normal. A leak takes twice as many.
const MIN_ABANDONED_PER_OTHER: u64 = 2;
/// An application that starts opens its connections all at once. A leak adds some in this many different seconds.
const MIN_SECONDS_WITH_GROWTH: usize = 10;
/// A short capture only has the start of a leak, so `count` divided by this number is enough for a note.
const NOTE_DIVISOR: u64 = 3;

figures! {
    #[fills("Summary", "Inference: leak")]
    struct Leak {
        opened: u64,
        /// The most connections that a host without a leak has abandoned.
        others: Option<u64>,
    }
}

#[derive(Default)]
struct Host {
    opened: u64,
    /// The first message of each abandoned connection.
    abandoned: Tally,
    /// Until when each abandoned connection was seen to be open.
    open_until: Vec<Time>,
    /// The seconds of the clock in which the abandoned connections had their first messages.
    seconds_with_growth: HashSet<i64>,
    /// The lifetime of the last abandoned connection.
    watched: Option<Watched>,
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    let mut hosts = Ordered::<IpAddr, Host>::default();
    for connection in cx.connectivity.connections() {
        // The JSON that `encode` reads has no way to close a connection.
        if connection.generator() != Some(Generator::Json)
            && let Some(lifetime) = cx.coverage.lifetime(connection)
        {
            hosts.entry(connection.client.ip()).or_default().add(connection, lifetime);
        }
    }
    let min_open = cx.threshold("count") / NOTE_DIVISOR;
    let others = hosts.values().filter(|host| !host.is_leaking(min_open)).map(|host| host.abandoned.count).max();
    for (address, host) in &hosts {
        if host.is_leaking(min_open) {
            report(cx, cases, *address, host, others);
        }
    }
}

fn report(cx: &Context<'_>, cases: &mut Cases, address: IpAddr, host: &Host, others: Option<u64>) {
    let Some(watched) = host.watched else { return };
    let case =
        cases.add_absence(Subject::ALL.host(address), &host.abandoned, watched, Leak { opened: host.opened, others });
    case.also(Subject { client: host.abandoned.common(|peers| peers.instance.id).map(Client::Id), ..Subject::ALL });

    let keeps_growing = host.is_growing() && !cx.connectivity.restarts.explains(&host.abandoned);
    case.is_prominent = keeps_growing;
    if keeps_growing {
        case.infer("leak");
    }
    if !keeps_growing || host.open_together() < cx.threshold("count") {
        case.severity(Severity::Note);
    }
}

impl Host {
    fn add(&mut self, connection: &Connection, lifetime: Watched) {
        self.opened += 1;
        let Some(first) = connection.first else { return };
        let open_until = match connection.first_close() {
            None => lifetime.end(),
            Some((by_broker, Side::Response)) => by_broker.time,
            // The client has closed the connection, as it should.
            Some((_, Side::Request)) => return,
        };
        let is_abandoned = connection.last - first.time < MAX_USE && open_until - connection.last >= CLOSING_TIME;
        if is_abandoned {
            self.abandoned.add_reference(first, connection.peers());
            self.open_until.push(open_until);
            self.seconds_with_growth.insert(first.time.nanoseconds() / Time::SECOND);
            self.watched = Some(lifetime);
        }
    }

    fn is_leaking(&self, min_open: u64) -> bool {
        let not_abandoned = self.opened - self.abandoned.count;
        self.abandoned.count >= not_abandoned * MIN_ABANDONED_PER_OTHER
            && self.seconds_with_growth.len() >= MIN_SECONDS_WITH_GROWTH
            && self.open_together() >= min_open
    }

    /// The number of abandoned connections that were still open with the newest one. A broker that restarts closes them.
    fn open_together(&self) -> u64 {
        let Some(newest) = self.abandoned.last() else { return 0 };
        self.open_until.iter().filter(|until| **until >= newest).count() as u64
    }

    /// Whether the number of abandoned connections has grown for at least as long as it then stood still.
    fn is_growing(&self) -> bool {
        let Some(newest) = self.abandoned.last() else { return false };
        self.open_until.iter().max().is_some_and(|end| *end - newest <= self.abandoned.duration())
    }
}
