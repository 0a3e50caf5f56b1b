//! Client metrics (KIP-714) in captures.

use kafkascope_testing::json::Json;
use kafkascope_testing::metrics::{is_same, samples};
use kafkascope_testing::{export, project_path};

/// Compares captured pushes with the metrics that the broker passed to its plugin.
#[test]
fn captured_metrics_match_broker() {
    let samples = samples();
    let root = project_path("captures");
    for (capture, pushes) in [("44-java-telemetry", 4), ("44-librdkafka-admin", 1), ("44-franz-sasl-scram256", 2)] {
        let all = export(&root.join(format!("{capture}.pcap")));
        let is_push =
            |line: &&Json| line.at("api").text() == Some("PushTelemetry") && line.at("type").text() == Some("request");
        let sent: Vec<&Json> = all.iter().filter(is_push).map(|line| line.at("body").at("_metrics")).collect();
        let known: Vec<&Json> =
            samples.iter().filter(|(name, ..)| name.contains(capture)).map(|(.., json)| json).collect();
        assert_eq!(known.len(), pushes, "{capture}");
        for json in known {
            assert!(sent.iter().any(|ours| is_same(ours, json)), "{capture}: {json:?} is missing");
        }
    }
}
