//! What is known about each kind of finding: texts and thresholds.

use std::collections::HashMap;

use kafkascope_base::suggest::did_you_mean;
use kafkascope_protocol::protocol::ApiKey;

use super::infos;
use crate::model::Groups;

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
}

impl Area {
    /// The area that an API belongs to.
    pub(super) fn of(api: ApiKey) -> Option<Self> {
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
        }
    }
}

/// A set of areas.
#[derive(Debug, Clone, Copy, Default)]
pub struct Areas(u8);

impl Areas {
    pub(super) fn add(&mut self, area: Area) {
        self.0 |= 1 << area as u8;
    }

    pub fn has(self, area: Area) -> bool {
        self.0 & 1 << area as u8 != 0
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
    pub why: &'static str,
    /// What to do, as a template for [`remedy`](super::remedy).
    pub remedy: &'static str,
    /// The KIP or documentation that this is based on.
    pub source: &'static str,
    /// Thresholds that users can change.
    pub thresholds: &'static [&'static Threshold],
}

/// A number that decides whether something is reported.
#[derive(Debug)]
pub struct Threshold {
    /// Name of the finding and the threshold: `metadata-storm.per-second`.
    pub name: &'static str,
    pub default: i64,
    /// What the number means, with its unit.
    pub about: &'static str,
}

/// The thresholds in use.
#[derive(Debug, Clone, Default)]
pub struct Thresholds(HashMap<&'static str, i64>);

impl Thresholds {
    pub fn get(&self, threshold: &Threshold) -> i64 {
        self.0.get(threshold.name).copied().unwrap_or(threshold.default)
    }

    /// Changes a threshold.
    ///
    /// # Errors
    /// When there is no such threshold, with the most similar names.
    pub fn set(&mut self, name: &str, value: i64) -> Result<(), String> {
        let known = || infos().into_iter().flat_map(|info| info.thresholds);
        if let Some(threshold) = known().find(|threshold| threshold.name == name) {
            self.0.insert(threshold.name, value);
            return Ok(());
        }
        let hint = did_you_mean(name, known().map(|threshold| threshold.name));
        Err(format!("unknown threshold '{name}'{hint}"))
    }
}
