//! `removed-versions`: a client sends requests in versions that Kafka 4 has removed (KIP-896).
//!
//! The note is prominent if the client also gets records in a format from before Kafka 0.11, which has no headers.

use crate::prelude::*;

/// A summary lists this many APIs.
const SHOWN: usize = 3;

figures! {
    #[fills("Summary")]
    struct OldVersions { versions: String, more: Option<u64>, is_format_0: bool, is_format_1: bool }
}

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (instance, activity) in cx.clients.instances.rows() {
        let Some(removed) = activity.removed_versions() else { continue };
        let mut shown: Vec<_> =
            removed.oldest.iter().map(|(api, version)| format!("{} v{version}", cx.api(*api))).collect();
        // A single further API takes hardly more room than "1 more".
        if shown.len() > SHOWN + 1 {
            shown.truncate(SHOWN);
        }
        let more = unless_zero((removed.oldest.len() - shown.len()) as u64);
        let [format_0_count, format_1_count] = activity.consuming.as_ref().map_or_default(|pace| pace.ages.legacy);
        let is_format_0 = format_0_count > 0;
        let is_format_1 = format_1_count > 0;

        let figures = OldVersions { versions: shown.join(", "), more, is_format_0, is_format_1 };
        let case = cases.add(Subject::of(*instance), &removed.requests, figures);
        let conditions = removed.oldest.iter().map(|(api, version)| format!("api={} version={version}", cx.api(*api)));
        case.filter_list(["(", " or ", ")"], conditions);
        case.is_prominent = is_format_0 || is_format_1;
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Scenario, summaries};

    #[test]
    fn names_old_versions() {
        let mut scenario = Scenario::new();
        // Kafka 4 supports Produce from version 3 on, and Fetch from version 4 on (KIP-896).
        for (api, version) in [(ApiKey::PRODUCE, 3), (ApiKey::FETCH, 4), (ApiKey::PRODUCE, 2), (ApiKey::FETCH, 3)] {
            scenario.exchange(Link("legacy", 1, 1), api, version, &[], &[]);
        }
        let findings = scenario.findings();
        let expected = "legacy uses API versions that Kafka 4 doesn't support. It sends Produce v2, Fetch v3.";
        assert_eq!(summaries(&findings, "removed-versions"), [expected]);
        assert_eq!(findings[0].count, 2);
    }

    #[test]
    fn only_cites_the_versions_in_its_filter() {
        let mut scenario = Scenario::new();
        for version in [3, 1, 2] {
            scenario.exchange(Link("legacy", 1, 1), ApiKey::FETCH, version, &[], &[]);
        }
        let finding = &scenario.findings()[0];
        assert!(finding.filter.ends_with("(api=Fetch version=1)"), "{}", finding.filter);
        assert_eq!((finding.count, finding.messages()), (3, vec![3]));
    }
}
