//! Finds the processes of the clients on this host, while their connections are captured.
//!
//! Another thread looks up each new connection, so no packet waits for that. By then, another connection may have the same
//! addresses. So a result only counts once the capture has reached the time of the lookup, and has shown no end of the
//! connection before it.

#[cfg(target_os = "linux")]
mod descriptors;
#[cfg(target_os = "linux")]
mod search;
#[cfg(target_os = "linux")]
mod sockets;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::mpsc::{Receiver, SyncSender, channel, sync_channel};
use std::sync::{Arc, Mutex};

use foldhash::HashMap;
use kafkascope_base::time::Time;
use kafkascope_traffic::capture::{LocalClient, Segment};

use super::{Clock, lock};

/// Further connections aren't looked up while so many wait for that.
const MAX_QUESTIONS: usize = 1 << 14;
/// Beyond this number, all connections are forgotten, and looked up again with their next data.
const MAX_CONNECTIONS: usize = 1 << 18;
/// A connection is kept for this long after its end, for its last packets and for a slow lookup.
const LINGER: i64 = 10 * Time::SECOND;

/// Follows the connections of a capture, and says whose they are.
#[derive(Debug)]
pub struct ClientFinder {
    connections: HashMap<Ends, Connection>,
    /// Those that have ended, with the time of that, oldest first.
    ended: VecDeque<(Time, Ends)>,
    questions: SyncSender<Question>,
    answers: Receiver<LocalClient>,
    /// The answers from times that the capture hasn't reached.
    early: Vec<LocalClient>,
    /// What [`ClientFinder::take`] returns next.
    news: Vec<LocalClient>,
    open: OpenClients,
}

/// The clients that were found, until their connections are over. Clones share them.
#[derive(Debug, Clone, Default)]
pub struct OpenClients(Arc<Mutex<HashMap<Ends, LocalClient>>>);

/// The addresses of a connection, the lower one first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
struct Ends([SocketAddr; 2]);

#[derive(Debug, Clone, Copy)]
struct Connection {
    since: Time,
    /// The sequence number of its SYN, which may be repeated.
    start: Option<u32>,
    /// The time of the first FIN or RST.
    end: Option<Time>,
}

/// The addresses of a socket.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct SocketEnds {
    pub local: SocketAddr,
    pub remote: SocketAddr,
}

/// Asks who has the socket of a connection.
#[derive(Debug, Clone, Copy)]
#[cfg_attr(not(target_os = "linux"), expect(dead_code, reason = "only Linux answers"))]
struct Question {
    client: SocketAddr,
    server: SocketAddr,
    since: Time,
    socket: SocketEnds,
    /// The capture lacks the handshake, which shows who the client is.
    may_be_server: bool,
}

impl Ends {
    fn of(one: SocketAddr, other: SocketAddr) -> Self {
        Self(if one < other { [one, other] } else { [other, one] })
    }
}

impl OpenClients {
    pub(crate) fn all(&self) -> Vec<LocalClient> {
        let mut all: Vec<LocalClient> = lock(&self.0).values().cloned().collect();
        all.sort_unstable_by_key(|entry| (entry.since, entry.client));
        all
    }
}

impl ClientFinder {
    /// Looks in the network namespace of a process, or else in our own. `clock` is that of the packets. Other systems than
    /// Linux have no finder.
    pub fn start(namespace_of: Option<u32>, clock: Clock) -> Option<Self> {
        let ((questions, asked), (answered, answers)) = (sync_channel(MAX_QUESTIONS), channel());
        cfg_select! {
            target_os = "linux" => {
                let search = move || search::answer(namespace_of, clock, &asked, &answered);
                std::thread::Builder::new().name("processes".to_owned()).spawn(search).ok()?;
                Some(Self::new(questions, answers))
            }
            _ => {
                drop((namespace_of, clock, asked, answered, Self::new(questions, answers)));
                None
            }
        }
    }

    fn new(questions: SyncSender<Question>, answers: Receiver<LocalClient>) -> Self {
        let (connections, ended, early, news, open) = Default::default();
        Self { connections, ended, questions, answers, early, news, open }
    }

    pub fn open_clients(&self) -> OpenClients {
        self.open.clone()
    }

    /// Adds a connection whose client has another socket than its addresses say, as behind the proxy.
    pub fn open(&mut self, client: SocketAddr, server: SocketAddr, socket: SocketEnds, since: Time) {
        self.begin(Ends::of(client, server), Connection { since, start: None, end: None });
        self.ask(Question { client, server, since, socket, may_be_server: false });
    }

    /// Notes that either side has closed a connection.
    pub fn close(&mut self, client: SocketAddr, server: SocketAddr, time: Time) {
        let ends = Ends::of(client, server);
        if let Some(connection @ Connection { end: None, .. }) = self.connections.get_mut(&ends) {
            connection.end = Some(time);
            self.ended.push_back((time, ends));
        }
    }

    /// Adds a captured segment. Few segments need their `time`.
    #[inline]
    pub(crate) fn segment(&mut self, segment: &Segment<'_>, time: impl Fn() -> Time) {
        let (source, destination) = (segment.source, segment.destination);
        let is_opening = segment.syn && segment.acknowledgment.is_none();
        if is_opening || !segment.payload.is_empty() {
            let (ends, start) = (Ends::of(source, destination), is_opening.then_some(segment.sequence));
            if self.connections.get(&ends).is_none_or(|known| is_opening && known.start != start) {
                let since = time();
                self.begin(ends, Connection { since, start, end: None });
                let directions = [(source, destination), (destination, source)];
                for (client, server) in directions.into_iter().take(if is_opening { 1 } else { 2 }) {
                    let socket = SocketEnds { local: client, remote: server };
                    self.ask(Question { client, server, since, socket, may_be_server: !is_opening });
                }
            }
        }
        if segment.fin || segment.rst {
            self.close(source, destination, time());
        }
    }

    /// Returns what has become known, now that it has got all packets up to a time.
    pub fn take(&mut self, complete_until: Time) -> Vec<LocalClient> {
        self.early.extend(self.answers.try_iter());
        for answer in self.early.extract_if(.., |answer| answer.seen <= complete_until) {
            let ends = Ends::of(answer.client, answer.server);
            let is_same = |it: &Connection| it.since == answer.since && it.end.is_none_or(|end| end > answer.seen);
            if self.connections.get(&ends).is_some_and(is_same) {
                lock(&self.open.0).insert(ends, answer.clone());
                self.news.push(answer);
            }
        }
        while let Some((end, ends)) = self.ended.pop_front_if(|(end, _)| complete_until.since(*end) >= LINGER) {
            if self.connections.get(&ends).is_some_and(|connection| connection.end == Some(end)) {
                self.forget(ends, complete_until);
            }
        }
        std::mem::take(&mut self.news)
    }

    fn begin(&mut self, ends: Ends, connection: Connection) {
        self.forget(ends, connection.since);
        if self.connections.len() >= MAX_CONNECTIONS {
            self.connections.clear();
            lock(&self.open.0).clear();
        }
        self.connections.insert(ends, connection);
    }

    /// Readers are told too, because they may not get the SYN of the next connection with these addresses.
    fn forget(&mut self, ends: Ends, time: Time) {
        if self.connections.remove(&ends).is_some()
            && let Some(found) = lock(&self.open.0).remove(&ends)
        {
            self.news.push(LocalClient::ended(found.client, found.server, time));
        }
    }

    fn ask(&self, question: Question) {
        // Without an answer, the connection has no process.
        let _ = self.questions.try_send(question);
    }
}
