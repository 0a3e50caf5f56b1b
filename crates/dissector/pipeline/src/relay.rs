//! Merges results on a thread of their own, for reports whose models would slow down the reading thread.

use std::sync::mpsc::{Receiver, SyncSender, channel, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::{io, mem, panic, thread};

use kafkascope_base::threads::Refused;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::TopicNames;
use kafkascope_traffic::capture::Notice;
use kafkascope_traffic::stream::{Spans, Transport};

use super::{Budget, Input, Renderer, Report, Summary, Unit, run};

/// Deliveries that may wait for the merging thread.
const BACKLOG: usize = 4;
/// States of connections after which they are delivered without waiting for messages.
const MAX_TRANSPORTS: usize = 256;

/// Like [`run`], but merges on another thread unless there is only one job. The report must write nothing before it is
/// finished, and need all messages: [`Report::flush`] and [`Report::is_done`] aren't called.
pub fn run_relayed<'p, R: Report<'p> + Send>(input: Input<'_, 'p>, report: &mut R) -> io::Result<Summary> {
    if input.jobs().get() == 1 {
        return run(input, report);
    }
    let shared = &Mutex::new(&mut *report);
    let summary = thread::scope(|scope| {
        let ((deliveries, delivered), (returned, spare)) = (sync_channel(BACKLOG), channel());
        let merging = thread::Builder::new()
            .name("models".to_owned())
            .spawn_scoped(scope, move || -> io::Result<()> {
                for Delivery { transports, mut part } in delivered {
                    let mut report = lock(shared);
                    transports.into_iter().try_for_each(|transport| report.transport(transport))?;
                    report.merge(&mut part)?;
                    // Without a receiver, no more buffers are needed.
                    let _ = returned.send(part);
                }
                Ok(())
            })
            .map_err(Refused)?;
        let summary = run(input, &mut Relay { report: shared, transports: Vec::new(), deliveries, spare });
        // If merging failed, that is the cause.
        merging.join().unwrap_or_else(|cause| panic::resume_unwind(cause)).and(summary)
    })?;
    report.finish()?;
    Ok(summary)
}

type PartOf<'p, R> = <<R as Report<'p>>::Renderer as Renderer<'p>>::Part;

/// Rendered messages, and the states of connections that arrived before them.
struct Delivery<P> {
    transports: Vec<Arc<Transport>>,
    part: P,
}

/// Stands in for a report on the reading thread.
struct Relay<'s, 'r, 'p, R: Report<'p>> {
    report: &'s Mutex<&'r mut R>,
    transports: Vec<Arc<Transport>>,
    deliveries: SyncSender<Delivery<PartOf<'p, R>>>,
    /// Merged parts whose buffers can be used again.
    spare: Receiver<PartOf<'p, R>>,
}

fn lock<'s, 'r, R>(report: &'s Mutex<&'r mut R>) -> MutexGuard<'s, &'r mut R> {
    report.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<'p, R: Report<'p>> Relay<'_, '_, 'p, R> {
    fn spare_part(&self) -> PartOf<'p, R> {
        self.spare.try_recv().unwrap_or_default()
    }

    fn deliver(&mut self, part: PartOf<'p, R>) -> io::Result<()> {
        let delivery = Delivery { transports: mem::take(&mut self.transports), part };
        self.deliveries.send(delivery).map_err(|_| io::Error::other("the merging thread has ended"))
    }
}

impl<'p, R: Report<'p>> Report<'p> for Relay<'_, '_, 'p, R> {
    type Renderer = R::Renderer;

    fn start(&mut self, time: Time) {
        lock(self.report).start(time);
    }

    fn unit(&self) -> Unit {
        lock(self.report).unit()
    }

    fn budget(&self) -> Budget {
        lock(self.report).budget()
    }

    fn renderer(&self) -> R::Renderer {
        lock(self.report).renderer()
    }

    fn needs_transports(&self) -> bool {
        lock(self.report).needs_transports()
    }

    fn merge(&mut self, part: &mut PartOf<'p, R>) -> io::Result<()> {
        let full = mem::replace(part, self.spare_part());
        self.deliver(full)
    }

    fn transport(&mut self, transport: Arc<Transport>) -> io::Result<()> {
        self.transports.push(transport);
        if self.transports.len() < MAX_TRANSPORTS { Ok(()) } else { self.deliver(self.spare_part()) }
    }

    fn spans(&mut self, spans: Arc<Spans>) {
        lock(self.report).spans(spans);
    }

    fn last_topics(&mut self, topics: TopicNames) {
        lock(self.report).last_topics(topics);
    }

    fn notice(&mut self, notice: Notice) -> io::Result<()> {
        lock(self.report).notice(notice)
    }

    fn finish(&mut self) -> io::Result<()> {
        self.deliver(self.spare_part())
    }
}
