//! The findings that `--only` asks for.

use kafkascope_base::suggest::did_you_mean;
use kafkascope_base::text::sanitize;
use kafkascope_findings::{Area, Finding, Info, infos};

/// Names of findings and of their families. Without any, all findings are selected.
#[derive(Debug, Clone, Default)]
pub struct Only(Vec<&'static str>);

impl Only {
    /// # Errors
    /// When a name is unknown, with the most similar ones.
    pub fn new(names: &[String]) -> Result<Self, String> {
        let families = infos().chunk_by(|one, other| one.area == other.area).filter_map(<[_]>::first);
        let known: Vec<_> = families.map(|info| info.area.name()).chain(infos().iter().map(|info| info.name)).collect();
        let mut selected = Vec::new();
        for name in names.iter().map(|name| name.trim()) {
            let Some(name) = known.iter().find(|known| **known == name) else {
                return Err(format!(
                    "unknown finding or family '{}'{}",
                    sanitize(name),
                    similar_findings(name, &known)
                ));
            };
            selected.extend((!selected.contains(name)).then_some(*name));
        }
        Ok(Self(selected))
    }

    /// The family `protocol`.
    pub fn protocol() -> Self {
        Self(vec![Area::Protocol.name()])
    }

    pub fn is_given(&self) -> bool {
        !self.0.is_empty()
    }

    pub(crate) fn has(&self, info: &Info) -> bool {
        !self.is_given() || self.0.contains(&info.name) || self.0.contains(&info.area.name())
    }

    /// The kinds of findings that are selected.
    pub(crate) fn infos(&self) -> Vec<&'static Info> {
        infos().iter().copied().filter(|info| self.has(info)).collect()
    }

    /// As it would be typed.
    pub(crate) fn option(&self) -> String {
        format!("--only {}", self.0.join(","))
    }

    /// Removes the other findings. A consequence without its cause stands on its own.
    pub(crate) fn select(&self, mut findings: Vec<Finding>) -> Vec<Finding> {
        findings.retain(|finding| self.has(finding.info));
        for finding in &mut findings {
            finding.caused_by.take_if(|cause| infos().iter().any(|info| info.name == *cause && !self.has(info)));
        }
        findings
    }
}

/// Returns `; did you mean A?` for an unknown name, or nothing. If no known name is spelled alike, it offers those that
/// have its rarest word: `growing-lag` for `consumer-lag`.
pub fn similar_findings(name: &str, known: &[&str]) -> String {
    /// A word that more names have says too little.
    const MAX_NAMES: usize = 5;
    let misspelled = did_you_mean(name, known.iter().copied());
    if !misspelled.is_empty() {
        return misspelled;
    }
    let stem = |word: &str| word.trim_end_matches('s').to_ascii_lowercase();
    let names_with = |word: &str| -> Vec<&str> {
        known.iter().copied().filter(|known| known.split('-').any(|part| stem(part) == stem(word))).collect()
    };
    let candidates = name.split(['-', '_', ' ']).map(names_with);
    let rarest = candidates.filter(|names| (1..=MAX_NAMES).contains(&names.len())).min_by_key(Vec::len);
    rarest.map_or_default(|names| format!("; did you mean {}?", names.join(", ")))
}
