//! The thread that looks up sockets and their processes, within a share of one core.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender};
use std::thread;
use std::time::{Duration, Instant};

use foldhash::HashMap;
use kafkascope_base::time::Time;
use kafkascope_traffic::capture::{LocalClient, Owner};
use procfs::process::Process;
use rustix::time::{ClockId, clock_gettime};

use super::sockets::Sockets;
use super::{Question, descriptors};
use crate::Clock;

/// The thread works for one part in so many of the time.
const TIME_SHARE: u32 = 16;
/// It may use its share of so much time at once.
const BURST: Duration = Duration::from_secs(2);
/// After reading so many descriptors, it asks whether the sockets that it looks for are still there.
const DESCRIPTORS_PER_CHECK: usize = 2048;

/// A socket whose process isn't known yet.
struct Wanted {
    question: Question,
    seen: Time,
}

/// One round of questions.
struct Search<'s> {
    sockets: &'s mut Sockets,
    /// By inode.
    wanted: HashMap<u64, Wanted>,
    answers: &'s Sender<LocalClient>,
    /// The processes that had any of the sockets.
    owners: Vec<i32>,
}

/// Answers questions until nobody can ask any more. A socket that isn't on this host, or is gone, gets no answer.
pub(super) fn answer(
    namespace_of: Option<u32>,
    clock: Clock,
    asked: &Receiver<Question>,
    answers: &Sender<LocalClient>,
) {
    let Some(mut sockets) = Sockets::open(namespace_of) else { return };
    let (mut last_owners, mut worked) = (Vec::new(), Duration::ZERO);
    // When it has rested enough for all of its work.
    let mut paid_at = Instant::now();
    while let Ok(first) = asked.recv() {
        let start = Instant::now();
        let questions: Vec<Question> = std::iter::once(first).chain(asked.try_iter()).collect();
        let mut search = Search::new(&mut sockets, questions, clock, answers);
        search.run(&last_owners);
        if !search.owners.is_empty() {
            last_owners = search.owners;
        }
        let total = Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default();
        paid_at = paid_at.max(start) + total.saturating_sub(std::mem::replace(&mut worked, total)) * TIME_SHARE;
        thread::sleep(paid_at.saturating_duration_since(Instant::now() + BURST));
    }
}

impl<'s> Search<'s> {
    fn new(sockets: &'s mut Sockets, questions: Vec<Question>, clock: Clock, answers: &'s Sender<LocalClient>) -> Self {
        sockets.refresh();
        let mut wanted = HashMap::default();
        for question in questions {
            if let Some(inode) = sockets.inode(question.socket)
                && !(question.may_be_server && sockets.is_listening(question.socket.local))
            {
                wanted.insert(inode, Wanted { question, seen: clock.now() });
            }
        }
        Self { sockets, wanted, answers, owners: Vec::new() }
    }

    /// Linux doesn't say whose a socket is, so this reads the descriptors of one process after another, the likeliest first.
    fn run(&mut self, last_owners: &[i32]) {
        for pid in last_owners {
            self.look_in(*pid);
        }
        self.drop_closed();
        if self.wanted.is_empty() {
            return;
        }
        let mut unchecked = 0;
        for (pid, count) in descriptors::processes().into_iter().filter(|(pid, _)| !last_owners.contains(pid)) {
            unchecked += count;
            if unchecked >= DESCRIPTORS_PER_CHECK {
                unchecked = 0;
                self.drop_closed();
            }
            self.look_in(pid);
        }
        self.drop_closed();
        for (_, wanted) in std::mem::take(&mut self.wanted) {
            self.send(&wanted, Owner::Hidden);
        }
    }

    fn look_in(&mut self, pid: i32) {
        if self.wanted.is_empty() {
            return;
        }
        let Ok(process) = Process::new(pid) else { return };
        for (descriptor, inode) in descriptors::sockets(&process) {
            let Some(wanted) = self.wanted.remove(&inode) else { continue };
            if let Some(opener) = descriptors::opener(&process, descriptor, inode) {
                self.send(&wanted, Owner::Known(Arc::new(opener)));
            }
            if self.owners.last() != Some(&pid) {
                self.owners.push(pid);
            }
            if self.wanted.is_empty() {
                return;
            }
        }
    }

    fn drop_closed(&mut self) {
        if !self.wanted.is_empty() {
            self.sockets.refresh();
            self.wanted.retain(|inode, wanted| self.sockets.inode(wanted.question.socket) == Some(*inode));
        }
    }

    fn send(&self, &Wanted { question: Question { client, server, since, .. }, seen }: &Wanted, owner: Owner) {
        // Without a receiver, the capture has ended.
        let _ = self.answers.send(LocalClient { client, server, since, seen: seen.max(since), owner });
    }
}
