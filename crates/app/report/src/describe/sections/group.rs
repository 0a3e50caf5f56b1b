//! The sections of groups.

use kafkascope_base::units::amount;
use kafkascope_document::Section;
use kafkascope_models::model::{Admission, Group, MemberState, Subject};
use kafkascope_models::observation::{Instance, Symbol};

use super::events;
use super::reading::{Reading, first_lines};
use crate::describe::facts::Facts;
use crate::describe::selection::Selection;
use crate::describe::{Ordered, OrderedSet};
use crate::wording::{joined, listed};

const MAX_MEMBERS: usize = 8;

/// The clients and the topics of a group that are in the scope.
#[derive(Default)]
struct Activity<'a> {
    clients: Vec<Instance>,
    topics: Ordered<Symbol, Reading<'a>>,
    /// For each client with a captured member id, the least final state of its ids.
    standings: Ordered<Instance, Standing>,
}

/// Whether a client is still in a group at the end.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Standing {
    Active,
    Unknown,
    Disconnected,
    Former,
}

impl Standing {
    fn of(state: Option<MemberState>) -> Self {
        match state {
            Some(MemberState::Active) => Self::Active,
            None => Self::Unknown,
            Some(MemberState::Disconnected(_)) => Self::Disconnected,
            Some(MemberState::Left(_) | MemberState::Removed(_)) => Self::Former,
        }
    }

    fn mark(self) -> &'static str {
        match self {
            Self::Active => "",
            Self::Unknown => " (perhaps former)",
            Self::Disconnected => " (disconnected)",
            Self::Former => " (former)",
        }
    }
}

pub(in crate::describe) fn sections(facts: &Facts<'_>, is_wanted: impl Fn(Subject) -> bool) -> Vec<Section> {
    let chosen = chosen(facts.selection);
    let mut groups = activities(facts);
    groups.retain(|name, _| chosen.contains(name) && facts.selection.has_group([*name]));
    for group in facts.selection.changed_groups() {
        groups.entry(group).or_default();
    }
    groups.retain(|name, _| is_wanted(Subject::ALL.group(*name)));
    groups.iter().map(|(name, activity)| section(facts, *name, activity)).collect()
}

/// The groups of the chosen clients, and those that read the chosen partitions.
fn chosen(selection: Selection<'_>) -> OrderedSet<Symbol> {
    let of_clients = selection.clients().flat_map(|client| client.groups.iter().copied());
    let readers = selection.partitions().flat_map(|(_, account)| &account.readers);
    of_clients.chain(readers.filter_map(|reader| reader.group)).collect()
}

fn activities<'a>(facts: &Facts<'a>) -> Ordered<Symbol, Activity<'a>> {
    let mut groups = Ordered::<Symbol, Activity<'a>>::default();
    for client in facts.selection.unfiltered().clients() {
        for group in &client.groups {
            groups.entry(*group).or_default().clients.push(client.instance);
        }
    }
    for (place @ (topic, _), account) in facts.selection.unfiltered().partitions() {
        for reader in &account.readers {
            let Some(group) = reader.group else { continue };
            groups.entry(group).or_default().topics.entry(topic).or_default().add(facts, place, reader);
        }
    }
    for membership in facts.models.groups.memberships() {
        let Some(activity) = groups.get_mut(&membership.group) else { continue };
        let own = Standing::of(facts.models.member_state(membership));
        let standing = activity.standings.entry(membership.instance).or_insert(own);
        *standing = own.min(*standing);
    }
    groups
}

fn section(facts: &Facts<'_>, name: Symbol, activity: &Activity<'_>) -> Section {
    let names = facts.names;
    let subject = Subject::ALL.group(name);
    let client_text = |client: &Instance| {
        let mark = activity.standings.get(client).map_or("", |standing| standing.mark());
        format!("{} at {}{mark}", names.client(client.client()), client.host)
    };
    let clients_with = |admission| {
        let chosen =
            activity.clients.iter().filter(|client| facts.models.groups.admission(name, **client) == admission);
        let texts: Vec<_> = chosen.map(client_text).collect();
        listed(texts.into_iter(), MAX_MEMBERS)
    };
    let topics = activity.topics.iter().map(|(topic, reading)| reading.line(facts, &names.topic_label(*topic)));

    let mut section = facts.section(format!("group {}", names.text(name)), subject);
    section.add_all("state", facts.models.groups.get(name).map(|group| state(facts, group)));
    section.add("members", clients_with(Admission::Member));
    section.add("refused", clients_with(Admission::Refused));
    section.add("others", clients_with(Admission::Unknown));
    section.add_all("reads", first_lines(facts, topics));
    section.add_all("events", events::of_subject(facts, subject, subject.cluster(names)));
    section
}

fn state(facts: &Facts<'_>, group: &Group) -> String {
    let rebalances = group.captured_rebalances();
    joined([
        group.protocol.name().map(|protocol| format!("{protocol} protocol")),
        group.assignor.map(|assignor| format!("assignor {}", facts.names.text(assignor))),
        group.coordinator.map(|broker| format!("coordinator {broker}")),
        (group.generation() > 0).then(|| format!("generation {}", group.generation())),
        (rebalances > 0).then(|| format!("{} captured", amount(rebalances, "rebalance"))),
    ])
}
