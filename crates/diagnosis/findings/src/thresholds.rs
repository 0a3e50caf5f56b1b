//! The thresholds in use.

use kafkascope_base::dev_assert;
use kafkascope_base::suggest::did_you_mean;

use crate::rules::infos;

/// Overrides of the defaults: rule name, threshold name and value.
#[derive(Debug, Clone, Default)]
pub struct Thresholds(Vec<(&'static str, &'static str, i64)>);

impl Thresholds {
    pub fn get(&self, rule: &str, name: &str) -> i64 {
        let changed = self.0.iter().rfind(|changed| (changed.0, changed.1) == (rule, name)).map(|changed| changed.2);
        let value = changed.or_else(|| {
            let info = infos().iter().find(|info| info.name == rule)?;
            Some(info.thresholds.iter().find(|threshold| threshold.name == name)?.default)
        });
        dev_assert!(value.is_some(), "the page of {rule} has no threshold {name}");
        value.unwrap_or(0)
    }

    /// Changes a threshold: `metadata-storm.per-second`.
    ///
    /// # Errors
    /// When there is no such threshold, with the most similar names.
    pub fn set(&mut self, name: &str, value: i64) -> Result<(), String> {
        let known =
            || infos().iter().flat_map(|info| info.thresholds.iter().map(|threshold| (info.name, threshold.name)));
        if let Some((rule, name)) = known().find(|known| Some(*known) == name.split_once('.')) {
            self.0.push((rule, name, value));
            return Ok(());
        }
        let names: Vec<String> = known().map(|(rule, name)| format!("{rule}.{name}")).collect();
        Err(format!("unknown threshold '{name}'{}", did_you_mean(name, names.iter().map(String::as_str))))
    }
}
