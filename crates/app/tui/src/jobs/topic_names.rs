//! Gets the names of topics from brokers in the background: for `:topics kafka://HOST:PORT`, and again for new ids.

use std::sync::Arc;
use std::time::Duration;

use kafkascope_protocol::dissect::TopicNames;
use kafkascope_query::filter::Filter;
use kafkascope_traffic::capture::Flow;
use kafkascope_traffic::topic_sources::{ANY_BROKER, WHY_UNNAMED, suggested_url};

use super::worker::{Worker, Workers};
use crate::components::request::{Requests, fail, notify};
use crate::input_progress::InputProgress;
use crate::topic_brokers::TopicBrokers;

/// Time between two calls of [`TopicBrokers::follow`].
pub const FOLLOWING_INTERVAL: Duration = Duration::from_millis(250);

const ASKING: &str = "asking for topic names";

/// The work of one document.
pub(crate) struct TopicAsking {
    brokers: Option<Arc<dyn TopicBrokers>>,
    workers: Workers,
    /// Asks the broker that was typed last.
    typed: Option<Worker<String, Result<String, String>>>,
    /// It starts once a broker has answered.
    follower: Option<Worker<(), String>>,
}

impl TopicAsking {
    pub(crate) fn new(brokers: Option<Arc<dyn TopicBrokers>>, workers: &Workers) -> Self {
        Self { brokers, workers: workers.clone(), typed: None, follower: None }
    }

    pub(crate) fn ask(&mut self, url: String) -> Requests {
        let Some(brokers) = self.brokers.clone() else { return fail("only a capture can get the names of topics") };
        // A new worker doesn't have to wait for a mistyped address to time out.
        let worker = self.workers.add(ASKING, move |index, url: String, context| {
            let outcome = brokers.add(&url, &index.topics());
            index.take_late_topics();
            context.reply(outcome);
        });
        self.typed.insert(worker).start(url);
        notify("asking the broker for topic names…")
    }

    pub(crate) fn update(&mut self) -> Requests {
        let mut requests = match self.typed.as_mut().and_then(Worker::result) {
            Some(Ok(sentence)) => notify(sentence),
            Some(Err(error)) => fail(error),
            None => Requests::none(),
        };
        if let Some(follower) = &mut self.follower {
            follower.replies().into_iter().for_each(|note| requests.push(notify(note)));
        } else if let Some(brokers) = self.brokers.clone().filter(|brokers| brokers.has_answered()) {
            self.follower = Some(follow(brokers, &self.workers));
        }
        requests
    }
}

/// The command that gets missing names. `None` if a broker has answered without them.
pub(crate) fn how_to_ask(brokers: Option<&dyn TopicBrokers>, names: &TopicNames) -> Option<String> {
    match brokers {
        Some(brokers) if brokers.has_answered() => None,
        Some(brokers) if brokers.has_client_settings() => Some(format!(":topics {ANY_BROKER}")),
        _ => Some(format!(":topics {}", suggested_url(names))),
    }
}

/// Says why a filter may have missed messages, if it asks for a topic by a name that may be that of an id.
pub(crate) fn hint_for_filter(filter: &Filter, input: &InputProgress, names: &TopicNames) -> Option<String> {
    if !filter.may_miss_topics(names) {
        return None;
    }
    let advice = match how_to_ask(input.topic_brokers(), names) {
        Some(command) => format!("for names, type {command}"),
        None => WHY_UNNAMED.to_owned(),
    };
    Some(format!("some topics are only known by id; {advice}"))
}

/// Starts a worker that runs for as long as the input is read.
fn follow(brokers: Arc<dyn TopicBrokers>, workers: &Workers) -> Worker<(), String> {
    let mut worker = workers.add(ASKING, move |index, (), context| {
        while !context.is_cancelled() {
            let status = index.status();
            let is_live = status.input.flow == Flow::Stream && !status.finished;
            let note = brokers.follow(&index.topics(), is_live, context.now());
            index.take_late_topics();
            if let Some(note) = note {
                context.reply(note);
            }
            if status.finished {
                return;
            }
            context.sleep(FOLLOWING_INTERVAL);
        }
    });
    worker.start(());
    worker
}
