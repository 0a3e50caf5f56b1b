//! Figures of `describe` that are easy to get wrong. The expected values are those in `tests/data/figures/README.md`, or are
//! counted in the exported tables. `tests/figures` confirms all figures with queries.

use serde_json::{Value, json};

use crate::{json_lines, kafkascope, output_for};

/// The description with single spaces.
fn text(name: &str) -> String {
    crate::words_for(&["describe"], name)
}

fn json(name: &str) -> Value {
    serde_json::from_str(&output_for(&["describe", "--format", "json"], name)).unwrap()
}

fn table(table: &str, name: &str) -> Vec<Value> {
    json_lines(output_for(&["export", "--table", table], name))
}

fn find<'v>(rows: &'v Value, key: &str, value: &str) -> &'v Value {
    rows.as_array().unwrap().iter().find(|row| row[key] == value).unwrap()
}

#[test]
fn each_record_counts_in_the_median_age() {
    let description = json("catching-up");
    let consumer = &find(&description["clients"], "client_id", "archive")["consumer"];
    assert_eq!(consumer["records"], 2671);
    assert!((6700.0..6900.0).contains(&consumer["end_to_end_ms_p50"].as_f64().unwrap()), "{consumer}");
}

fn statistics(by: &str, name: &str) -> Value {
    serde_json::from_str(&output_for(&["stats", "--by", by, "--format", "json"], name)).unwrap()
}

/// Besides its two batches, the topic has two markers.
#[test]
fn the_mean_batch_is_that_of_the_batches_with_records() {
    let is_data = |batch: &Value| batch["topic"] == "payments" && batch["control"] == false;
    let batches = table("batches", "consumer-lag");
    let sizes: Vec<u64> =
        batches.iter().filter(|batch| is_data(batch)).filter_map(|batch| batch["size"].as_u64()).collect();
    assert_eq!(sizes, [161, 115, 161, 115]);
    assert_eq!(find(&statistics("topic", "consumer-lag"), "topic", "payments")["batch_bytes"], 138);
}

#[test]
fn tables_are_sorted_by_the_short_names_of_their_columns() {
    for (by, short, key) in [
        ("topic", "produced", "records_produced"),
        ("partition", "Fetched", "records_fetched"),
        ("topic", "per-batch", "batch_bytes"),
        ("group", "longest", "rebalance_max_ms"),
        ("group", "members", "member-ids"),
        ("api", "max", "max_ms"),
    ] {
        let sorted = |column| output_for(&["stats", "--by", by, "--sort", column], "consumer-lag");
        assert_eq!(sorted(short), sorted(key));
    }
}

/// The broker answers its only request about a group with `GROUP_ID_NOT_FOUND`.
#[test]
fn an_attempt_to_delete_a_group_does_not_make_it_one() {
    assert_eq!(statistics("group", "39-java-admin-cluster.pcap"), Value::Array(Vec::new()));
}

/// The capture only has an administrator's requests about this group.
#[test]
fn a_group_without_captured_members_has_no_number_of_them() {
    let groups = statistics("group", "44-java-admin-acls.pcap");
    let group = find(&groups, "group", "other");
    assert_eq!([&group["members"], &group["generations"], &group["rebalances"]], [&Value::Null; 3]);
}

#[test]
fn reordered_segments_do_not_hide_turns() {
    let turns = |name| {
        let connections = statistics("connection", name);
        connections.as_array().unwrap().iter().map(|connection| connection["turns"].clone()).collect::<Vec<_>>()
    };
    assert_eq!(turns("tls-reordered.pcap"), turns("44-kafkajs-tls13-chacha.pcap"));
    assert_eq!(turns("tls-reordered.pcap").iter().filter_map(Value::as_u64).sum::<u64>(), 22);
}

/// Both first members of a group wait for the 3 s of `group.initial.rebalance.delay.ms`.
#[test]
fn the_overview_names_the_waits_that_its_delays_leave_out() {
    assert!(
        output_for(&["stats"], "consumer-lag")
            .contains("Total waits for data, members or quotas: JoinGroup 6 s, Fetch ")
    );
}

/// Message 9 asks to join at 0.156 s, and 12 has the assignment at 0.394 s. At 3.2 s, a second member has the same instance id.
#[test]
fn a_static_member_that_replaces_another_does_not_prolong_the_rebalance() {
    let longest = statistics("group", "fenced-member.pcap")[0]["rebalance_max_ms"].clone();
    assert_eq!(longest, 237.96);
}

/// The old leader acknowledged offsets up to 105. The log of the new one ends at 100, where the group has committed.
#[test]
fn the_lag_is_that_in_the_log_of_the_latest_leader() {
    assert_eq!(statistics("group", "lost")[0]["lag"], 0);
}

#[test]
fn folded_lines_have_the_names_that_the_other_reports_infer() {
    let description = json("fetch-by-id");
    let id = find(&description["partitions"], "topic", "reviews")["inferred_topic_id"].as_str().unwrap();
    let folded = output_for(&["list", "--fold"], "fetch-by-id");
    assert!(folded.contains(&format!("topic {id} is reviews")), "{folded}");
    assert_eq!(folded.matches(id).count(), 1, "{folded}");
    assert!(folded.lines().any(|line| line.contains(" Fetch ") && line.contains("reviews[")), "{folded}");
}

#[test]
fn round_trips_need_a_handshake() {
    let description = json("catching-up");
    assert_eq!(find(&description["clients"], "client_id", "till")["producer"]["round_trip_ms"], Value::Null);
    let measured = &find(&description["clients"], "client_id", "archive")["consumer"]["round_trip_ms"];
    assert!(measured.as_f64().unwrap() < 1.0, "{measured}");
    assert!(!output_for(&["describe", "--all"], "catching-up").contains("round trip"));
}

#[test]
fn a_broker_that_may_have_answered_has_one_row() {
    assert_eq!(json("brokers-by-name")["flows"]["brokers"].as_array().unwrap().len(), 3);
}

#[test]
fn a_lag_after_an_old_watermark_is_a_lower_bound() {
    let description = json("ids-and-names");
    let lag = |topic| &find(&description["flows"]["topics"], "topic", topic)["consumers"][0]["totals"]["lag"];
    assert_eq!(*lag("follows"), json!({ "offsets": 125, "is_exact": false }));
    assert_eq!(lag("page-views")["is_exact"], true);
}

#[test]
fn brokers_lead_the_partitions_that_they_serve() {
    let description = json("refused-member");
    let leads: Vec<_> =
        description["cluster"]["brokers"].as_array().unwrap().iter().map(|node| &node["leads"]).collect();
    assert_eq!(leads, [5, 5, 5]);
}

#[test]
fn retries_are_not_among_the_bytes_of_a_producer() {
    let name = "brokers-by-name";
    let accepted = table("batches", name)
        .into_iter()
        .filter(|batch| batch["type"] == "request" && !batch["base_offset"].is_null());
    let expected: u64 = accepted.map(|batch| batch["size"].as_u64().unwrap()).sum();
    assert_eq!(find(&json(name)["clients"], "client_id", "checkout")["producer"]["bytes"], expected);
}

#[test]
fn requests_that_lose_their_connection_have_failed() {
    let name = "plain-to-sasl-kafkajs-client";
    let lost = table("exchanges", name)
        .into_iter()
        .filter(|row| row["api"] == "Metadata" && row["outcome"] == "connection closed");
    let lost = lost.count();
    assert_eq!(lost, 6);
    assert_eq!(json(name)["clients"][0]["requests"]["Metadata"]["failed"], lost);
}

#[test]
fn rates_leave_out_transaction_markers() {
    let name = "44-java-txn";
    let records = table("records", name);
    assert!(records.iter().any(|record| record["topic"] == "txn" && !record["control"].is_null()));
    let is_written =
        |record: &&Value| record["topic"] == "txn" && record["action"] == "produced" && !record["offset"].is_null();
    let written = f64::from(u32::try_from(records.iter().filter(is_written).count()).unwrap());

    let flows = &json(name)["flows"];
    let rate = find(&flows["topics"], "topic", "txn")["written_per_second"].as_f64().unwrap();
    let counted = rate * flows["duration_ms"].as_f64().unwrap() / 1000.0;
    assert!((counted - written).abs() < 0.5, "{counted} for {written}");
}

#[test]
fn records_and_stats_count_alike_behind_a_proxy() {
    let count = |filter| output_for(&["records", "--format", "ndjson", "-f", filter], "load-balancer").lines().count();
    let topics: Value =
        serde_json::from_str(&output_for(&["stats", "--by", "topic", "--format", "json"], "load-balancer")).unwrap();
    assert_eq!(topics[0]["records_produced"], 120);
    assert_eq!((count("Produce"), count("Produce forwarded")), (120, 120));
}

#[test]
fn a_refusal_with_an_older_epoch_is_no_change_of_leader() {
    for (epoch, is_change) in [(4, false), (6, true)] {
        let led = json!({ "partitionIndex": 0, "leaderId": 1, "leaderEpoch": 5 });
        let refused = json!({ "index": 0, "errorCode": 6, "currentLeader": { "leaderId": 2, "leaderEpoch": epoch } });
        let exchanges = [
            ("Metadata", 9, json!({}), json!({ "topics": [{ "name": "t", "partitions": [led] }] })),
            (
                "Produce",
                10,
                json!({ "acks": 1 }),
                json!({ "responses": [{ "name": "t", "partitionResponses": [refused] }] }),
            ),
        ];
        let messages = exchanges.into_iter().flat_map(|(api, version, request, response)| {
            [("request", request), ("response", response)].map(|(side, body)| {
                json!({ "type": side, "api": api, "apiVersion": version, "correlationId": version, "body": body })
            })
        });
        let encoded =
            kafkascope(&["encode", "--format=pcapng"]).write_stdin(messages.collect::<Value>().to_string()).unwrap();
        let events = kafkascope(&["list", "--events", "-"]).write_stdin(encoded.stdout).unwrap();
        let events = String::from_utf8(events.stdout).unwrap();
        assert_eq!(events.contains("leader changed from broker 1 to broker 2"), is_change, "{events}");
    }
}

#[test]
fn records_with_a_reused_sequence_number_are_lost_and_not_written_or_resent() {
    let description = json("reused-sequence");
    let bookings = find(&description["partitions"], "topic", "bookings");
    assert_eq!(["acknowledged", "dropped", "resent", "lost"].map(|key| bookings[key].clone()), [65, 6, 0, 0]);
    assert_eq!(find(&description["flows"]["topics"], "topic", "bookings")["totals"]["written"]["offsets"], 59);

    let text = text("reused-sequence");
    assert!(
        text.contains("65 acknowledged (6 of them lost") && text.contains("lost records by reusing sequence"),
        "{text}"
    );
    assert!(!text.contains("resent-batches"), "{text}");
    assert!(table("exchanges", "reused-sequence").iter().all(|exchange| exchange["resends"].is_null()));
}

/// `kafka-consumer-groups` has these ends and lags in `tests/data/consumers/consumer-lag.txt`.
#[test]
fn partitions_have_the_end_from_which_their_lag_counts() {
    let first = &statistics("partition", "consumer-lag")[0];
    assert_eq!(["high_watermark", "log_end", "group_lag"].map(|key| first[key].clone()), [100, 120, 95]);
}

#[test]
fn offsets_that_a_response_left_out_may_have_been_skipped() {
    let text = text("served-later-offsets");
    assert!(text.contains("15 distinct records fetched, 10 fetched again") && !text.contains("skipped"), "{text}");
    assert!(text.contains("only 15 fetched offsets have records"), "{text}");
    assert_eq!(json("served-later-offsets")["partitions"][0]["readers"][0]["skipped"], Value::Null);
}

#[test]
fn a_challenge_is_no_successful_login() {
    let events = output_for(&["list", "--events"], "unfinished-login.pcapng.gz");
    assert!(events.contains("got SASL_AUTHENTICATION_FAILED 5 times in 1.9 s [#8]"), "{events}");
}

#[test]
fn an_earlier_fetch_session_hides_idle_partitions() {
    let text = text("idle-partitions");
    assert!(text.contains("reads orders (at least 1 of its 3 partitions)"), "{text}");
    assert!(text.contains("writes orders (1 of its 3 partitions)"), "{text}");
}

#[test]
fn retries_are_recognized_after_a_retry_loop_has_repeated_a_record() {
    let text = text("retry-loop.pcapng.gz");
    assert!(text.contains("records 92 acknowledged, 3 record retries"), "{text}");
}

#[test]
fn a_partition_that_a_member_has_lost_is_not_in_its_lag() {
    let text = crate::words_for(&["describe", "--group", "print"], "partitions-of-a-ghost");
    assert_eq!(text.matches("print-1 until ").count(), 2, "{text}");
    assert!(text.contains("114 records from 0.1 s to 43.8 s lag 4 "), "{text}");
}

#[test]
fn small_batches_without_compression_are_no_setting_of_franz_go() {
    let description = json("uncompressed-small-batches.pcapng.gz");
    let settings = &find(&description["clients"], "client_id", "promo")["settings"];
    assert!(settings.get("acks").is_some() && settings.get("compression.type").is_none(), "{settings}");
}

fn totals_of_first_consumer(name: &str) -> Value {
    json(name)["flows"]["topics"][0]["consumers"][0]["totals"].clone()
}

#[test]
fn a_partition_that_went_to_an_unseen_member_has_an_upper_bound() {
    let group = &statistics("group", "partition-moved-away")[0];
    assert_eq!([&group["lag"], &group["lag_bound"]], [&json!(0), &json!("at least")]);
    let partitions = statistics("partition", "partition-moved-away");
    assert_eq!([&partitions[0]["group_lag"], &partitions[0]["group_lag_bound"]], [&json!(0), &Value::Null]);
    assert_eq!([&partitions[5]["group_lag"], &partitions[5]["group_lag_bound"]], [&json!(14), &json!("at most")]);
    assert_eq!(totals_of_first_consumer("partition-moved-away")["lag"]["offsets"].as_u64().unwrap_or(0), 0);
}

#[test]
fn a_group_that_has_moved_or_was_deleted_has_no_lag() {
    for name in ["coordinator-moved-away", "group-deleted"] {
        assert_eq!(statistics("group", name)[0]["lag"], Value::Null, "{name}");
        assert_eq!(totals_of_first_consumer(name)["group_lag"], Value::Null, "{name}");
        assert_eq!(find(&statistics("member", name), "host", "127.0.0.1")["lag"], Value::Null, "{name}");
    }
}

#[test]
fn only_the_first_member_began_without_offsets() {
    for (client, is_first) in [("rsback-1", true), ("rsback-2", false)] {
        let description = crate::words_for(&["describe", "--client", client], "later-member");
        assert_eq!(description.contains("began without committed offsets, in all 27 offsets"), is_first, "{client}");
    }
}

#[test]
fn records_behind_an_open_transaction_are_not_newly_written() {
    let written = &totals_of_first_consumer("behind-open-transaction")["written"];
    assert!(written["is_exact"] == false && (1..=10).contains(&written["offsets"].as_u64().unwrap()), "{written}");
}

#[test]
fn the_first_commit_of_a_running_consumer_is_a_step_of_unknown_length() {
    assert_eq!(
        totals_of_first_consumer("commits-behind-fetches")["committed"],
        json!({"offsets": 80, "is_exact": false})
    );
}

#[test]
fn a_transaction_that_timed_out_lasts_until_its_marker() {
    let aborted = &statistics("transaction", "transaction-timed-out")[1];
    assert!((66_000.0..66_100.0).contains(&aborted["duration_ms"].as_f64().unwrap()), "{aborted}");
    assert_eq!(aborted["duration_ms_bound"], Value::Null);
}
