//! Rules on models that forget.

use kafkascope_base::time::Time;
use kafkascope_models::analysis::{Analysis, Window};
use kafkascope_models::observation::Needs;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};

use super::scenario::{Link, Scenario, int, run, text};
use crate::{Thresholds, check};

/// Scenarios start at the beginning of such a period.
const PERIOD: i64 = 100 * Time::SECOND;
const LASTING: Link = Link("billing", 1, 1);

fn watch<T>(scenario: &Scenario, read: impl FnOnce(&Analysis<'_>) -> T) -> T {
    let catalog = Catalog::builtin();
    let mut window = Window::new(Analysis::new(DecodeOptions::new(&catalog), Needs::FINDINGS, None), Some(PERIOD));
    run(vec![scenario.capture.clone()], &catalog, None, &mut window);
    read(window.analysis())
}

fn heartbeat(scenario: &mut Scenario, link: Link, group: &str, error: i64) {
    scenario.exchange(link, ApiKey::HEARTBEAT, 4, &[("groupId", text(group))], &[("errorCode", int(error))]);
}

#[test]
fn findings_last_one_to_two_periods() {
    let is_denied = |analysis: &Analysis<'_>| {
        check(analysis, &Thresholds::default()).findings.iter().any(|it| it.info.name == "authorization-failed")
    };
    let mut scenario = Scenario::new();
    heartbeat(&mut scenario, LASTING, "shop", 30);
    for (seconds, applies) in [(90, true), (100, true), (20, false)] {
        scenario.wait(seconds * 1000);
        heartbeat(&mut scenario, LASTING, "shop", 0);
        assert_eq!(watch(&scenario, is_denied), applies);
    }
    assert!(scenario.analyze(is_denied));
}

#[test]
fn models_stay_small_and_remember_who_is_connected() {
    let mut scenario = Scenario::new();
    scenario.exchange(LASTING, ApiKey::API_VERSIONS, 3, &[("clientSoftwareName", text("librdkafka"))], &[]);
    for number in 0..995 {
        let brief = Link("cron", 1000 + number, 1);
        heartbeat(&mut scenario, brief, &format!("group-{number}"), 0);
        scenario.close(brief, Side::Request);
        heartbeat(&mut scenario, LASTING, "shop", 0);
        scenario.wait(9998);
    }
    watch(&scenario, |analysis| {
        let models = analysis.models();
        // Ten rounds in the period before, and five in this one.
        assert_eq!(models.groups.all().len(), 15 + 1);
        assert_eq!(models.connections.all().len(), 15 + 1);
        let lasting = models.connections.get(1).unwrap();
        assert_eq!(models.names.text(lasting.software.unwrap()), "librdkafka");
        assert_eq!(models.names.text(lasting.client_id.unwrap()), "billing");
        assert!(lasting.has_start());
    });
}

#[test]
fn forgotten_connection_counts_as_joined_in_the_middle() {
    let mut scenario = Scenario::new();
    heartbeat(&mut scenario, LASTING, "shop", 0);
    scenario.wait(7_200_000);
    heartbeat(&mut scenario, LASTING, "shop", 0);
    watch(&scenario, |analysis| {
        assert_eq!(analysis.models().coverage.selected.messages, 2);
        assert!(!analysis.models().connections.get(1).unwrap().has_start());
    });
}
