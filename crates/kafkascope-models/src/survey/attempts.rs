//! Failed attempts to connect, divided by the times at which their broker was reachable.

use std::net::SocketAddr;

use foldhash::HashMap;
use foldhash::fast::RandomState;
use indexmap::IndexMap;
use kafkascope_base::time::Time;
use kafkascope_traffic::stream::{Direction, Stall, Start};

use crate::model::{Connection, Coverage, Path, Tally};

/// Failed attempts of one host between two successful connections to a broker.
#[derive(Debug)]
pub struct Attempts {
    pub path: Path,
    pub connections: Tally,
    /// Including repeated ones.
    pub syns: u64,
    pub is_refused: bool,
    /// When the broker was lost, if it had been reachable.
    pub lost: Option<Time>,
    /// When it was reachable next.
    pub back: Option<Time>,
    /// The broker has answered on other connections in the meantime, so it is the path that fails.
    pub is_blocked: bool,
}

/// By then, a SYN without an answer was sent again.
const SYN_TIMEOUT: i64 = 2 * Time::SECOND;
/// A connection that ended longer before the first attempt has nothing to do with it.
const MAX_SILENCE: i64 = 120 * Time::SECOND;

/// When connections to a broker were established, and when it ended them or fell silent. Both are sorted.
#[derive(Debug, Default)]
struct History {
    reached: Vec<Time>,
    ends: Vec<Time>,
    /// The starts of its connections, and until when any of those so far has worked.
    alive: Vec<(Time, Time)>,
}

impl History {
    fn was_alive(&self, (first, last): (Time, Time)) -> bool {
        let earlier = self.alive.get(..self.alive.partition_point(|(start, _)| *start < last));
        earlier.and_then(<[_]>::last).is_some_and(|(_, until)| until.since(first) >= SYN_TIMEOUT)
    }
}

pub(super) fn all(paths: &IndexMap<Path, Vec<&Connection>, RandomState>, coverage: &Coverage) -> Vec<Attempts> {
    let mut histories = HashMap::<SocketAddr, History>::default();
    for connection in paths.values().flatten().filter(|known| !known.has_failed()) {
        let history = histories.entry(connection.broker).or_default();
        history.reached.push(connection.opened());
        if let Some(it) = &connection.transport {
            let silent = it.client.sent.last_stall.filter(Stall::is_proven).map(|stall| stall.start.time);
            let end = it.closed_by(Direction::Backward).into_iter().chain(silent).min();
            history.ends.extend(end);
            history.alive.push((it.opened.time, end.unwrap_or(it.last)));
        }
    }
    for history in histories.values_mut() {
        history.reached.sort_unstable();
        history.ends.sort_unstable();
        history.alive.sort_unstable();
        let mut latest = None;
        for (_, until) in &mut history.alive {
            latest = latest.max(Some(*until));
            *until = latest.unwrap_or(*until);
        }
    }
    let (mut all, unknown) = (Vec::<Attempts>::new(), History::default());
    for (path, connections) in paths {
        let history = histories.get(&path.1).unwrap_or(&unknown);
        let History { reached, ends, .. } = history;
        let own: Vec<Time> =
            connections.iter().filter(|known| !known.has_failed()).map(|known| known.opened()).collect();
        let mut current = None;
        for connection in connections {
            let Some(it) = connection.transport.as_ref().filter(|it| it.has_failed()) else { continue };
            let (opened, is_refused) = (it.opened.time, it.start == Start::Refused);
            if !is_refused && coverage.packets(connection).duration() < SYN_TIMEOUT {
                continue;
            }
            let before = reached.partition_point(|time| *time <= opened);
            // A firewall may drop the SYNs of one host while others connect.
            let series = (is_refused, if is_refused { before } else { own.partition_point(|time| *time <= opened) });
            if current.replace(series) != Some(series) {
                let lost = before.checked_sub(1).and_then(|last| reached.get(last)).map(|last| {
                    let end = ends.get(..ends.partition_point(|end| *end <= opened)).and_then(<[Time]>::last);
                    end.copied().filter(|end| end >= last && opened.since(*end) <= MAX_SILENCE).unwrap_or(opened)
                });
                let back = reached.get(before).copied();
                all.push(Attempts {
                    path: *path,
                    connections: Tally::default(),
                    syns: 0,
                    is_refused,
                    lost,
                    back,
                    is_blocked: false,
                });
            }
            if let Some(attempts) = all.last_mut() {
                attempts.connections.add_packets(connection.peers(), [it.opened]);
                attempts.connections.extend_to(it.last);
                attempts.syns += u64::from(it.client.sent.syns.max(1));
                let times = attempts.connections.times.map(|(first, _)| (first, it.last));
                attempts.is_blocked = !is_refused && times.is_some_and(|times| history.was_alive(times));
            }
        }
    }
    all
}
