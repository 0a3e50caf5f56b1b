//! Puts the events that the models have recorded in the [`Timeline`](crate::model::Timeline) into words.

use std::cmp::Ordering;

use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::codes;

use super::draft::{Draft, as_user};
use crate::model::{Cause, EventKind, Groups, Models, Rebalance, TimelineEvent};
use crate::observation::EventType;

pub(super) fn add_events(draft: &mut Draft<'_>, catalog: &Catalog) {
    let models = draft.models;
    for recorded in models.timeline.events().iter().filter(|event| event.is_certain(&models.groups)) {
        let TimelineEvent { subject, kind, message } = recorded;
        let event = draft.add(*message, kind.event_type(), *subject, recorded.text(models, catalog));
        event.cluster = Some(message.cluster);
        event.is_notable = matches!(event.kind, EventType::Fenced | EventType::Unlisted);
        if let EventKind::Command { resources, .. } = kind {
            event.is_command = true;
            event.resources.clone_from(resources);
        }
        event.is_selected = recorded.is_selected(&models.groups);
    }
}

impl TimelineEvent {
    /// When it began and ended. Only a rebalance takes time.
    pub fn period(&self, groups: &Groups) -> (Time, Time) {
        match self.rebalance(groups) {
            Some(rebalance) => (rebalance.start(), rebalance.end),
            None => (self.message.time, self.message.time),
        }
    }

    /// Whether later messages have confirmed it. Only a rebalance may need that.
    fn is_certain(&self, groups: &Groups) -> bool {
        !matches!(self.kind, EventKind::Rebalance(_)) || self.rebalance(groups).is_some()
    }

    /// Whether a message that shows it matches the filter.
    pub fn is_selected(&self, groups: &Groups) -> bool {
        self.is_certain(groups)
            && self.rebalance(groups).map_or(self.message.is_match, |rebalance| rebalance.is_selected)
    }

    /// What happened, escaped, and without its client and partition: `leader changed from broker 1 to broker 2`.
    pub fn text(&self, models: &Models, catalog: &Catalog) -> String {
        let names = &models.names;
        match &self.kind {
            EventKind::Rebalance(_) => {
                let Some(rebalance) = self.rebalance(&models.groups) else { return String::new() };
                let group = names.quoted(rebalance.group);
                let duration = rebalance.duration().map_or_default(|duration| format!(" in {duration}"));
                let cause = rebalance.cause().map_or_default(after);
                format!("group {group} rebalanced to generation {}{duration}{cause}", rebalance.generation)
            }
            EventKind::Leader { before, after } => {
                format!("leader changed from {} to {}", broker_or_none(*before), broker_or_none(*after))
            }
            EventKind::InSync { before, after } => {
                let verb = match after.len().cmp(&before.len()) {
                    Ordering::Less => "shrank",
                    Ordering::Equal => "changed",
                    Ordering::Greater => "expanded",
                };
                format!("ISR {verb} from {before:?} to {after:?}")
            }
            EventKind::Abort => {
                let id = self.subject.transaction.map_or_default(|id| names.quoted(id));
                format!("the coordinator aborted a transaction of {id}")
            }
            EventKind::Command { summary, error, is_refused, connection, .. } => {
                let api = self.message.key.map_or_default(|key| codes::api(catalog, key));
                let user = models.connections.get(*connection).and_then(|connection| connection.user);
                let part = if *is_refused { "" } else { " for a part of it" };
                let error = error.map_or_default(|code| format!(", and got {}{part}", codes::name(catalog, code)));
                format!("sent {api}{}: {summary}{error}", as_user(user, names))
            }
            EventKind::Change(_, text) => text.to_string(),
        }
    }

    fn rebalance<'g>(&self, groups: &'g Groups) -> Option<&'g Rebalance> {
        let EventKind::Rebalance(position) = self.kind else { return None };
        groups.rebalance(position)
    }
}

fn after(cause: Cause) -> &'static str {
    match cause {
        Cause::Joined => " after a member joined",
        Cause::Left => " after a member left",
        Cause::Gone => " after a member left or timed out",
        Cause::TimedOut => " after a member timed out",
        Cause::Rejoined => " after a member rejoined",
        Cause::TopicChanged => " after a topic changed",
    }
}

fn broker_or_none(id: Option<i64>) -> String {
    id.map_or_else(|| "none".to_owned(), |id| format!("broker {id}"))
}
