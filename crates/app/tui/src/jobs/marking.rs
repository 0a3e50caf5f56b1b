//! Finds all matches in the shown message in the background, whenever the message or the search changes.

use std::sync::{Arc, Weak};

use kafkascope_inspect::decoded::DecodedMessage;

use super::worker::{Worker, Workers};
use crate::message::matches::Matches;
use crate::message::pattern::Pattern;

type Shown = Arc<DecodedMessage<'static>>;

pub(crate) struct Marking {
    worker: Worker<(Shown, Pattern), Matches>,
    /// The message and the pattern that were asked for last.
    subject: Option<(Weak<DecodedMessage<'static>>, Pattern)>,
    pub(crate) matches: Option<Matches>,
}

impl Marking {
    pub(crate) fn new(workers: &Workers) -> Self {
        let worker = workers.add("marking matches", |_, (message, pattern): (Shown, Pattern), context| {
            context.reply(Matches::find(pattern, &message, &context.cancelled));
        });
        Self { worker, subject: None, matches: None }
    }

    /// Takes the result, or starts again for another message or pattern.
    pub(crate) fn update(&mut self, wanted: Option<(&Shown, &Pattern)>) {
        let asked = self.subject.as_ref().map(|(message, pattern)| (message.as_ptr(), pattern));
        if asked == wanted.map(|(message, pattern)| (Arc::as_ptr(message), pattern)) {
            self.matches = self.worker.result().or(self.matches.take());
            return;
        }
        self.matches = None;
        self.subject = wanted.map(|(message, pattern)| (Arc::downgrade(message), pattern.clone()));
        match wanted {
            Some((message, pattern)) => self.worker.start((Arc::clone(message), pattern.clone())),
            None => self.worker.cancel(),
        }
    }
}
