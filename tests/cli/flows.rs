//! The first screen of `describe`, its scopes, and the verdict that it shares with `check`.

use std::collections::BTreeMap;

use kafkascope_testing::listed_captures;
use serde_json::Value;

use crate::{capture, json_for, output_for, words};

fn rows(array: &Value) -> &[Value] {
    array.as_array().unwrap()
}

#[test]
fn rates_and_sizes_equal_a_count_of_the_exported_requests() {
    let name = "unread-partition";
    // Records and the largest one, by partition.
    let mut expected = BTreeMap::<u64, (f64, u64)>::new();
    for line in output_for(&["export", "-f", "api=Produce type=request topic=alerts"], name).lines() {
        let request: Value = serde_json::from_str(line).unwrap();
        for partition in rows(&request["body"]["topicData"][0]["partitionData"]) {
            let (count, largest) = expected.entry(partition["index"].as_u64().unwrap()).or_default();
            for batch in rows(&partition["records"]) {
                // The rest of the header has 49 bytes, and the length of a short record one.
                assert_eq!(batch["recordsCount"], 1);
                (*count, *largest) = (*count + 1.0, (batch["batchLength"].as_u64().unwrap() - 50).max(*largest));
            }
        }
    }
    let flows = &json_for(&["describe", "--topic", "alerts"], name)["flows"];
    let (seconds, partitions) =
        (flows["duration_ms"].as_f64().unwrap() / 1000.0, rows(&flows["topics"][0]["partitions"]));
    assert_eq!((partitions.len(), expected.len()), (2, 2));
    for (found, (count, largest)) in partitions.iter().zip(expected.into_values()) {
        assert!((found["written_per_second"].as_f64().unwrap() * seconds - count).abs() < 0.1, "{found}: {count}");
        assert_eq!((&found["largest_record"], &found["codecs"][0]), (&largest.into(), &"none".into()));
    }
}

#[test]
fn the_first_screen_shows_where_records_stop() {
    for (name, expected) in [
        ("unread-partition", "alerts 2 seen 147 ! alerts 1 of 2 seen 79 pager 79 0 partition 1 not fetched"),
        (
            "earlier-session",
            "! rideTimes ride-job 1 seen 145 none captured ! ridetimes 1 seen group ride-board gets no records",
        ),
        ("prefetching", "! auctions auction-feed 4 seen 336 group compute 336 ≥ 157 267 lag grew"),
        ("large-record", "! \"relay-0\" left its group while its commit for jobs[0] was still at offset 2"),
        ("large-record", "group relay 854 disconnected 20.4 s before the end"),
        ("offline-destination", "! 3 partitions are being moved to broker 4, which is not listed"),
        ("bystander", "! 10.82.0.101 can't connect to 10.82.0.61:9092"),
    ] {
        let screen = words(&output_for(&["describe"], name).lines().take(40).collect::<Vec<_>>().join("\n"));
        assert!(screen.contains(expected), "{name}: {screen}");
    }
    let evidence = "The batch at offset 91 of jobs[0] (#431) has a record of 1.4 MiB, whereas the 90 records before";
    assert!(words(&output_for(&["describe", "--topic", "jobs"], "large-record")).contains(evidence));
    assert!(words(&output_for(&["describe", "--all"], "bystander")).contains("It tried 3 times"));
    assert!(words(&output_for(&["describe", "--topic", "trades"], "binary-values")).contains("none binary 33 B"));
}

#[test]
fn what_is_marked_is_a_finding_and_the_reverse() {
    let mut verdicts = [0; 2];
    for row in listed_captures("Known outcomes") {
        let name = row[0].as_str();
        let (findings, text) = (json_for(&["check"], name), output_for(&["describe"], name));
        let marked: Vec<_> = rows(&findings).iter().filter(|it| it["is_marked"] == true).collect();
        assert_eq!(text.lines().any(|line| line.starts_with('!')), !marked.is_empty(), "{name}: {text}");
        for finding in marked.iter().take(5) {
            assert!(words(&text).contains(&words(finding["headline"].as_str().unwrap())), "{name}: {finding}");
        }
        assert!(marked.is_empty() || !text.contains("No rule matched"), "{name}: {text}");
        verdicts[usize::from(marked.is_empty())] += 1;
    }
    assert!(verdicts.iter().all(|count| *count >= 5), "{verdicts:?}");
}

#[test]
fn check_follows_the_flows_of_its_subject() {
    let names = |options: &[&str]| {
        let findings = json_for(&[&["check"], options].concat(), "prefetching");
        rows(&findings).iter().map(|it| it["name"].as_str().unwrap().to_owned()).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(names(&["--group", "compute"]), "growing-lag late-records");
    assert_eq!(names(&["--client", "auction-feed"]), "late-records growing-lag");
    assert_eq!(names(&["--topic", "orders"]), "");
    let text = words(&output_for(&["check", "--fail-on", "warning", "--topic", "orders"], "prefetching"));
    for expected in [
        "orders orders-api all 4 52 group fulfilment",
        "no rule matched in these flows",
        "2 findings about other flows",
    ] {
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
fn many_topics_fold_in_text_but_not_on_the_page() {
    let (name, flows) = ("topic-ids", json_for(&["describe"], "topic-ids"));
    let (text, page) = (output_for(&["describe"], name), output_for(&["describe", "--format", "html"], name));
    let topics = rows(&flows["flows"]["topics"]);
    assert!(topics.len() > 40 && text.lines().take(25).any(|line| line.contains("More topics with --all")), "{text}");
    let clients = rows(&flows["clients"]).iter().map(|it| &it["client_id"]);
    for name in topics.iter().map(|it| &it["topic"]).chain(clients).filter_map(Value::as_str) {
        assert!(page.contains(name), "{name}");
    }
    assert!(!page.contains("choose with"));
}

#[test]
fn the_pages_of_three_commands_have_the_flows() {
    let other = capture("binary-values");
    for (arguments, count) in [(&["describe"][..], 1), (&["check"], 1), (&["diff", &other], 2)] {
        let page = output_for(&[arguments, &["--format", "html"]].concat(), "prefetching");
        assert_eq!(page.matches(r#"<svg class="diagram""#).count(), count, "{arguments:?}");
        assert!(
            ["written", "fetched", "committed"].iter().all(|it| page.contains(&format!(r#"<polyline class="{it}""#)))
        );
    }
}
