//! What the page of a rule says.

use kafkascope_models::model::Groups;
use kafkascope_protocol::protocol::ApiKey;

use crate::advice::Advice;

/// How serious a finding is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Severity {
    /// Worth knowing, but nothing is wrong.
    Note,
    /// Something is slow, wasteful or about to fail.
    Warning,
    /// Requests fail or data is at risk.
    Error,
}

impl Severity {
    pub const ALL: [Self; 3] = [Self::Note, Self::Warning, Self::Error];

    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|level| level.name() == name)
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Note => "note",
            Self::Warning => "warning",
            Self::Error => "error",
        }
    }
}

/// What a finding is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Area {
    Errors,
    Groups,
    Producing,
    Fetching,
    Connections,
    Network,
    Cluster,
    Protocol,
}

impl Area {
    /// The area that an API belongs to.
    pub fn of(api: ApiKey) -> Option<Self> {
        match api {
            ApiKey::PRODUCE
            | ApiKey::INIT_PRODUCER_ID
            | ApiKey::ADD_PARTITIONS_TO_TXN
            | ApiKey::ADD_OFFSETS_TO_TXN
            | ApiKey::END_TXN => Some(Self::Producing),
            ApiKey::FETCH | ApiKey::SHARE_FETCH | ApiKey::SHARE_ACKNOWLEDGE => Some(Self::Fetching),
            _ if Groups::is_coordinator_api(api) => Some(Self::Groups),
            _ => None,
        }
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Errors => "errors",
            Self::Groups => "groups",
            Self::Producing => "producing",
            Self::Fetching => "fetching",
            Self::Connections => "connections",
            Self::Network => "network",
            Self::Cluster => "cluster",
            Self::Protocol => "protocol",
        }
    }
}

/// What a cause has in common with its consequence.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Link {
    Client,
    Broker,
    Path,
    HostOrBroker,
    Topic,
    /// A client in a group. The cause must be an error.
    Member,
    /// The broker that its own has waited for.
    Awaited,
    /// The broker that it is about, if the cause claims an absence. This link wins if the pages also allow the opposite order.
    Silent,
}

impl Link {
    pub(crate) fn from_name(name: &str) -> Option<Self> {
        Some(match name {
            "client" => Self::Client,
            "broker" => Self::Broker,
            "client and broker" => Self::Path,
            "host or broker" => Self::HostOrBroker,
            "topic" => Self::Topic,
            "member" => Self::Member,
            "awaited broker" => Self::Awaited,
            "silent broker" => Self::Silent,
            _ => return None,
        })
    }
}

/// Describes a kind of finding.
#[derive(Debug)]
pub struct Info {
    /// Stable name: `rebalance-loop`.
    pub name: &'static str,
    pub severity: Severity,
    pub area: Area,
    /// What it means, as a short phrase.
    pub title: &'static str,
    /// Why it matters.
    pub why: String,
    /// The KIP or documentation that this is based on.
    pub source: &'static str,
    /// Thresholds that users can change.
    pub thresholds: Vec<Threshold>,
    /// It compares a message with all earlier traffic.
    pub needs_history: bool,
    /// Even a note may be what the user is looking for.
    pub(crate) is_prominent: bool,
    /// A note is only reported if it has no cause.
    pub(crate) is_symptom: bool,
    /// By variant. The general one has an empty name.
    pub(crate) summaries: Vec<(&'static str, Summary)>,
    pub inferences: Vec<Inference>,
    pub(crate) advice: Vec<(&'static str, Advice)>,
    /// The name of a rule whose variants of advice also apply, or empty.
    pub(crate) more_advice: &'static str,
    /// A template for a sentence with figures before the advice, or empty.
    pub(crate) first_step: String,
    /// The likeliest first.
    pub(crate) causes: Vec<PossibleCause>,
}

/// The templates of what was observed.
#[derive(Debug, Default)]
pub(crate) struct Summary {
    /// Who did what, in one clause.
    pub headline: String,
    /// Whole sentences. One that lacks a figure is left out.
    pub evidence: Vec<String>,
    /// It says that something didn't happen.
    pub claims_absence: bool,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct PossibleCause {
    /// The name of a rule, or `protocol` for all rules of that area.
    pub name: &'static str,
    pub link: Link,
    /// It is reported instead of the consequence.
    pub replaces: bool,
}

/// What may explain an observation, but isn't in the packets.
#[derive(Debug, Default)]
pub struct Inference {
    pub name: &'static str,
    /// Templates of the two clauses of a sentence: what is probably so, and the observation that suggests it.
    pub(crate) claim: String,
    pub(crate) from: String,
    /// What would contradict it. The rule has to look for that.
    pub unless: String,
}

/// What a finding rests on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Basis {
    /// The capture shows all that it says.
    Observed,
    /// It ends with an [`Inference`].
    Inferred,
}

impl Basis {
    pub fn name(self) -> &'static str {
        match self {
            Self::Observed => "observed",
            Self::Inferred => "inferred",
        }
    }
}

/// A number that decides whether something is reported.
#[derive(Debug)]
pub struct Threshold {
    /// Without the name of the finding: `per-second`.
    pub name: &'static str,
    pub default: i64,
    /// What the number means, with its unit.
    pub about: &'static str,
    /// Why the default is what it is.
    pub reason: &'static str,
}

impl Info {
    pub(crate) fn new(area: Area) -> Self {
        Self {
            name: "",
            severity: Severity::Note,
            area,
            title: "",
            why: String::new(),
            source: "",
            thresholds: Vec::new(),
            needs_history: false,
            is_prominent: false,
            is_symptom: false,
            summaries: Vec::new(),
            inferences: Vec::new(),
            advice: Vec::new(),
            more_advice: "",
            first_step: String::new(),
            causes: Vec::new(),
        }
    }

    /// What to do if nothing more is known. It is empty if only particular errors have advice.
    pub fn general_advice(&self) -> &Advice {
        self.advice("")
    }

    pub(crate) fn advice(&self, name: &str) -> &Advice {
        static NONE: Advice = Advice(Vec::new());
        variant(&self.advice, name).unwrap_or(&NONE)
    }

    pub(crate) fn situations(&self) -> impl Iterator<Item = &str> {
        self.advice.iter().flat_map(|(_, advice)| advice.situations())
    }

    pub(crate) fn has_advice(&self, name: &str) -> bool {
        self.advice.iter().any(|(names, _)| names.split(", ").any(|own| own == name))
    }

    /// The names in the heading of the summary for a variant, and its templates.
    pub(crate) fn summary(&self, name: &str) -> Option<&(&str, Summary)> {
        section(&self.summaries, name)
    }

    /// Whether the summary of a variant says that something didn't happen.
    pub(crate) fn claims_absence(&self, name: &str) -> bool {
        variant(&self.summaries, name).is_some_and(|summary| summary.claims_absence)
    }
}

/// A section can be for several variants: `## Advice: expired, premature`.
fn section<'v, 'n, T>(variants: &'v [(&'n str, T)], name: &str) -> Option<&'v (&'n str, T)> {
    let find = |name| variants.iter().find(|(names, _)| names.split(", ").any(|own| own == name));
    find(name).or_else(|| find(""))
}

fn variant<'v, T>(variants: &'v [(&str, T)], name: &str) -> Option<&'v T> {
    section(variants, name).map(|(_, variant)| variant)
}
