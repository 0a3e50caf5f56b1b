//! The story while its events are collected.

use kafkascope_base::time::Time;
use kafkascope_base::units;
use kafkascope_traffic::stream::Mark;

use super::event::{Evidence, StoryEvent};
use crate::model::{Models, Subject, Tally};
use crate::observation::{EventType, Reference, Symbol, Symbols};

pub(super) struct Draft<'m> {
    pub models: &'m Models,
    /// The events in the order in which they were added.
    pub events: Vec<StoryEvent>,
}

/// The message or packet that shows an event.
pub(super) struct Sighting {
    time: Time,
    evidence: Evidence,
    matches_filter: bool,
}

impl From<Reference> for Sighting {
    fn from(message: Reference) -> Self {
        Self { time: message.time, evidence: Evidence::Message(message.message), matches_filter: message.is_match }
    }
}

impl From<Mark> for Sighting {
    fn from(mark: Mark) -> Self {
        Self { time: mark.time, evidence: Evidence::Packet(mark.packet), matches_filter: false }
    }
}

impl Draft<'_> {
    pub(super) fn add(
        &mut self,
        sighting: impl Into<Sighting>,
        kind: EventType,
        subject: Subject,
        text: String,
    ) -> &mut StoryEvent {
        let Sighting { time, evidence, matches_filter } = sighting.into();
        let Models { names, nodes, coverage, .. } = self.models;
        let cluster_of_broker = || Some(nodes.cluster_at(subject.broker?)?.key);
        self.events.push_mut(StoryEvent {
            time,
            kind,
            subject,
            cluster: subject.cluster(names).or_else(cluster_of_broker),
            is_command: false,
            resources: Box::default(),
            code: None,
            text,
            evidence,
            is_selected: matches_filter || !coverage.filtering.has_filter(),
            is_notable: false,
        })
    }

    /// Adds one event at the first message of a tally, if it has any. The text goes on to say how often it happened.
    pub(super) fn add_repeated(
        &mut self,
        tally: &Tally,
        kind: EventType,
        subject: Subject,
        text: &str,
    ) -> Option<&mut StoryEvent> {
        // The tally may have been put together from those of several connections.
        let first = tally.citations.iter().min_by_key(|citation| citation.message)?;
        let sighting = Sighting {
            time: first.time,
            evidence: Evidence::Message(first.message),
            matches_filter: tally.is_selected,
        };
        let repeatedly = units::repeatedly(tally.count, tally.duration().nanoseconds());
        Some(self.add(sighting, kind, subject, format!("{text}{repeatedly}")))
    }
}

/// The words ` as alice`, or nothing if the user isn't known.
pub(super) fn as_user(user: Option<Symbol>, names: &Symbols) -> String {
    user.map_or_default(|user| format!(" as {}", names.text(user)))
}
