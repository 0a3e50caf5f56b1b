//! Says why nothing fits a scope: which name doesn't occur in the capture, and what the user may have meant.

use kafkascope_base::suggest::did_you_mean;
use kafkascope_base::text::display_text;
use kafkascope_base::user_info::arguments::hidden;
use kafkascope_models::observation::Resource;
use kafkascope_models::scene::{StoryEvent, replicated};
use kafkascope_query::filter::Pattern;

use super::selection::{Selection, host_of};
use super::{OrderedSet, nodes};
use crate::wording::{any_amount, listed};

const MAX_LISTED: usize = 8;

/// The options of a scope, in the order in which equally good ones are suggested.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Broker,
    Client,
    Group,
    Topic,
}

impl Kind {
    fn name(self) -> &'static str {
        match self {
            Self::Broker => "broker",
            Self::Client => "client",
            Self::Group => "group",
            Self::Topic => "topic",
        }
    }
}

/// An option that matches nothing, even on its own.
struct Unmatched<'a> {
    kind: Kind,
    pattern: &'a Pattern,
    /// The names of that kind which the capture has.
    known: OrderedSet<String>,
}

pub(super) fn explain(selection: Selection<'_>) -> String {
    let Some(Unmatched { kind, pattern, known }) = first_unmatched(selection) else {
        return "Nothing matches all of these options together".to_owned();
    };
    let lacks = format!("Nothing matches: {} has no {}", selection.models.coverage.filtering.extent(), kind.name());
    let caveat = caveat(selection, kind).map_or_default(|text| format!(" ({text})"));
    let list = if known.is_empty() {
        String::new()
    } else {
        format!("; it has {}", listed(known.iter().cloned(), MAX_LISTED))
    };
    let Pattern::Exact(name) = pattern else { return format!("{lacks} of that form{caveat}{list}") };

    let typed = hidden(&String::from_utf8_lossy(name));
    let quoted = display_text(typed.as_bytes());
    let similar = did_you_mean(&typed, known.iter().map(String::as_str));
    match other_option(selection, &typed, kind) {
        // Addresses all resemble each other.
        Some(option) if similar.is_empty() || kind == Kind::Broker => format!("{lacks} {quoted}; try {option}"),
        Some(option) => format!("{lacks} {quoted}{similar} Or try {option}"),
        None if similar.is_empty() => format!("{lacks} {quoted}{caveat}{list}"),
        None => format!("{lacks} {quoted}{caveat}{similar}"),
    }
}

fn first_unmatched(selection: Selection<'_>) -> Option<Unmatched<'_>> {
    let Selection { scene, models, scope, .. } = selection;
    let names = &models.names;
    let clients = || scene.description.clients.keys();
    if let Some(pattern) = &scope.client
        && !clients().any(|client| selection.has_client(*client))
    {
        let known = clients().map(|client| names.client(client.client())).collect();
        return Some(Unmatched { kind: Kind::Client, pattern, known });
    }
    let changed = || scene.events.iter().filter(|event| event.is_command).flat_map(StoryEvent::all_resources);
    let groups = || models.groups.all().map(|(name, _)| *name).chain(changed().filter_map(Resource::group));
    if let Some(pattern) = &scope.group
        && !selection.has_group(groups())
    {
        let known = groups().map(|group| names.text(group)).collect();
        return Some(Unmatched { kind: Kind::Group, pattern, known });
    }
    let topics = || {
        let in_metadata = replicated(models).map(|((topic, _), _)| topic);
        scene.flows.topics.keys().copied().chain(in_metadata).chain(changed().filter_map(Resource::topic))
    };
    if let Some(pattern) = &scope.topic
        && !selection.has_topic(topics())
    {
        let with_name = topics().filter(|topic| names.generation(*topic).is_some());
        return Some(Unmatched {
            kind: Kind::Topic,
            pattern,
            known: with_name.map(|topic| names.text(topic)).collect(),
        });
    }
    if let Some(pattern) = &scope.broker
        && !selection.has_broker_name(nodes::all_names(scene))
    {
        return Some(Unmatched { kind: Kind::Broker, pattern, known: nodes::all_names(scene).into_iter().collect() });
    }
    None
}

/// Why the capture may have the subject's traffic without its name.
fn caveat(Selection { scene, models, .. }: Selection<'_>, kind: Kind) -> Option<String> {
    match kind {
        Kind::Topic => {
            let unnamed = scene.flows.topics.keys().filter(|topic| models.names.generation(**topic).is_none());
            Some(format!("it has only the id of {}; see --topics", any_amount(unnamed.count(), "topic")?))
        }
        Kind::Group => Some("only its coordinator gets the name of a group".to_owned()),
        Kind::Broker | Kind::Client => None,
    }
}

/// An option that finds a name, or one like it, among the subjects of another kind. People know an application by one
/// name, and not whether that is its client id, its group or its topic.
fn other_option(selection: Selection<'_>, typed: &str, tried: Kind) -> Option<String> {
    let mut candidates = Vec::new();
    for (kind, name) in all_names(selection) {
        if host_of(typed) == Some(&name) {
            // The host of an address is as good as an exact match.
            candidates.push((0, kind, name));
        } else if kind != tried
            && let Some(length) = suffix_length(&name, typed)
        {
            candidates.push((length, kind, name));
        }
    }
    let (_, kind, name) = candidates.into_iter().min()?;
    Some(format!("--{} {name}", kind.name()))
}

/// The length of `-consumer` in `billing-consumer`, if `billing` was typed. Case doesn't matter.
fn suffix_length(name: &str, typed: &str) -> Option<usize> {
    let (start, suffix) = name.split_at_checked(typed.len())?;
    let ends_word = suffix.is_empty() || suffix.starts_with(['-', '_']);
    (start.eq_ignore_ascii_case(typed) && ends_word).then_some(suffix.len())
}

fn all_names(Selection { scene, models, .. }: Selection<'_>) -> Vec<(Kind, String)> {
    let mut all = Vec::new();
    for client in scene.description.clients.keys() {
        all.push((Kind::Client, models.names.client(client.client())));
        all.push((Kind::Client, client.host.to_string()));
    }
    all.extend(models.groups.all().map(|(group, _)| (Kind::Group, models.names.text(*group))));
    all.extend(scene.flows.topics.keys().map(|topic| (Kind::Topic, models.names.text(*topic))));
    for address in nodes::all_names(scene) {
        all.extend(host_of(&address).map(|host| (Kind::Broker, host.to_owned())));
    }
    all
}
