//! Finds the rule for a message in the tables of `data/`.

use std::sync::LazyLock;

use foldhash::HashMap;
use kafkascope_protocol::protocol::Plan;

use super::rule::Rule;

static SUMMARIES: &str = include_str!("../../data/summaries.tsv");
/// The rules of summaries, by message name.
pub(super) static RULES: LazyLock<HashMap<&str, &str>> = LazyLock::new(|| rules().collect());

/// Message names and rules.
pub(super) fn rules() -> impl Iterator<Item = (&'static str, &'static str)> {
    rules_in(SUMMARIES)
}

pub(super) fn rules_in(table: &'static str) -> impl Iterator<Item = (&'static str, &'static str)> {
    table.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.split_once('\t'))
}

/// The rule for a version of a message, or else for all versions. A test checks that the embedded rules are valid.
pub(super) fn rule_of(rules: &HashMap<&str, &str>, plan: &Plan) -> Rule {
    let of_version = rules.get(format!("{}:{}", plan.name, plan.version).as_str());
    let text = of_version.or_else(|| rules.get(&*plan.name)).copied().unwrap_or_default();
    Rule::parse(text).unwrap_or_default()
}
