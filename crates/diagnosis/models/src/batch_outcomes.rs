//! Finds the [history](kafkascope_query::history) of batches with the models.
//!
//! Much of that comes later in the capture: a response has the offset of a produced batch, and the end of its transaction
//! says whether it was aborted. So messages with records wait in a queue, as copies, until an annotator has
//! completed their histories.

mod annotator;
mod queue;

use kafkascope_protocol::protocol::{ApiKey, Catalog};
use kafkascope_query::filter::Known;
use kafkascope_query::history::{BatchOutcomes, Kept, Patience};
use kafkascope_traffic::conversation::{Event, Item, Message, SharedBuffer};

use self::annotator::Annotator;
use self::queue::Queue;
use crate::model::{Follower, Observations, Observer};
use crate::observation::Needs;

#[derive(Debug)]
struct ModelBatchOutcomes<'p> {
    follower: Follower<'p>,
    observer: Observer<'p>,
    observations: Observations<'p>,
    queue: Queue<'p>,
    /// Other messages only wait for their turn.
    followed_apis: &'static [ApiKey],
}

/// The APIs that say something about batches.
const BATCH_APIS: &[ApiKey] =
    &[ApiKey::PRODUCE, ApiKey::FETCH, ApiKey::SHARE_FETCH, ApiKey::END_TXN, ApiKey::WRITE_TXN_MARKERS];

/// Creates what the pipeline needs to know the outcomes of records.
pub fn new<'p>(catalog: &'p Catalog) -> Box<dyn BatchOutcomes<'p> + 'p> {
    let follower = Follower::new(Needs { partitions: true, batches: true, resends: true, ..Needs::default() });
    let show_secrets = false;
    let observer = follower.observer(catalog, show_secrets);
    Box::new(ModelBatchOutcomes {
        follower,
        observer,
        observations: Observations::default(),
        queue: Queue::default(),
        followed_apis: BATCH_APIS,
    })
}

impl ModelBatchOutcomes<'_> {
    fn update_histories(&mut self) {
        self.follower.merge(&mut self.observations, &mut Annotator { queue: &mut self.queue });
    }
}

impl<'p> BatchOutcomes<'p> for ModelBatchOutcomes<'p> {
    fn follow_only_producers(&mut self) {
        self.followed_apis = &[ApiKey::PRODUCE];
    }

    fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    fn message(&mut self, message: &Message<'_, 'p>, buffer: Option<&SharedBuffer>, known: Option<Known>) {
        self.queue.advance_to(message.index);
        if let Some(known) = known {
            self.queue.push_message(message, buffer, known);
        }
        if message.key().is_some_and(|key| self.followed_apis.contains(&key)) {
            let observation = self.observer.read(message, &mut self.observations);
            Observer::add(message, observation, &mut self.observations);
            self.update_histories();
        }
    }

    fn event(&mut self, event: &Event, is_kept: bool) {
        if is_kept {
            self.queue.push_event(event);
        }
        self.observations.add_event(event);
        self.update_histories();
    }

    fn pop(&mut self, patience: Patience) -> Option<Item<Box<Kept<'p>>>> {
        self.queue.pop(patience)
    }

    fn limits(&self) -> Vec<&'static str> {
        let mut limits = self.follower.limits();
        if self.queue.has_given_up {
            limits.push("records that wait for their offsets");
        }
        limits
    }
}
