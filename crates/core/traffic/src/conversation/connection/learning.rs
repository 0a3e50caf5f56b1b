//! Passes messages to the learners of clusters, brokers and topic names.

use kafkascope_protocol::dissect::{ClusterKey, Evidence, Marks};
use kafkascope_protocol::protocol::{ApiKey, Side};

use super::{Frame, IdSource, Identity, KafkaConnection};
use crate::conversation::clusters::Sighting;
use crate::conversation::in_flight::{InFlightRequest, ReadsMetadataLog};
use crate::conversation::shared::Shared;
use crate::conversation::topics::Lesson;

/// Messages between two attempts to adopt the [history](kafkascope_protocol::dissect::NameHistory) of the names.
const HISTORY_INTERVAL: u64 = 64;

impl<S: ?Sized> Shared<'_, S> {
    /// Advances the names to their version after the current message. Returns false if there is no history for it.
    #[inline]
    fn follows_history(&mut self) -> bool {
        let message = self.counters.messages;
        if self.history.is_none() && message.is_multiple_of(HISTORY_INTERVAL) {
            self.history = self.topics.adopt_history(message - 1);
        }
        let Some(history) = &self.history else { return false };
        let version = history.version_after(message);
        self.topics.advance_to(version.unwrap_or(history.names.version()));
        if version.is_none() {
            self.history = None;
        }
        version.is_some()
    }

    /// Learns the names that the captures have had between their packets since the last call.
    #[inline]
    pub(in crate::conversation) fn learn_appended_topics(&mut self) {
        for (id, name) in self.names.appended_topics(self.appended_topics) {
            self.topics.learn(id, name.as_bytes(), Evidence::Saved);
            self.appended_topics += 1;
        }
    }
}

impl KafkaConnection {
    /// Only messages whose API is certain count, and for names only complete ones.
    #[inline]
    pub(super) fn learn<'p, S: ?Sized>(
        &mut self,
        shared: &mut Shared<'p, S>,
        frame: &Frame<'_>,
        identity: &Identity<'_, 'p>,
        request: Option<&InFlightRequest>,
    ) {
        if shared.topics.has_late_names() {
            shared.topics.take_late_names();
        }
        if shared.follows_history() {
            return;
        }
        shared.learn_appended_topics();
        let layout = &identity.fit.layout;
        let is_certain = layout.side == Side::Request || request.is_some() || layout.marks.has(Marks::EARLIER_REQUEST);
        let Some(key) = layout.body.and_then(|plan| plan.api_key).filter(|_| is_certain) else { return };
        let (connection, server) = (self.connection.id, self.connection.sender(self.client.opposite()));
        let sighting = || Sighting {
            layout,
            frame: frame.bytes,
            time: frame.time,
            connection: connection.0,
            server,
            host: self.connection.sender(self.client).ip(),
            client_id: if let IdSource::Header(id) = identity.client_id { id } else { None },
        };
        let Shared { cluster_learner, broker_learner, topic_learner, topics, catalog, picker, .. } = shared;
        let cluster = cluster_learner.learn(topics, &mut self.attachment, (layout.side, ApiKey(key)), sighting);
        topic_learner.note_server(topics, ApiKey(key), server);
        if frame.gap == 0 {
            if topics.needs_brokers() && broker_learner.wants(&self.leader_trials, layout.side, ApiKey(key)) {
                broker_learner.learn(topics, &mut self.leader_trials, &sighting(), cluster);
            }
            let may_be_log = request.is_some_and(|request| request.reads_metadata_log != ReadsMetadataLog::No);
            let lesson =
                Lesson { layout, frame: frame.bytes, time: frame.time, connection, broker: server, may_be_log };
            let version = topics.version();
            topics.select_cluster(cluster);
            topic_learner.learn(topics, catalog, picker, &lesson);
            // Messages of all connections share these names.
            topics.select_cluster(ClusterKey::FIRST);
            if topics.version() != version {
                topics.note_source(server, version);
                self.log_inferred_names(shared);
            }
        }
    }
}
