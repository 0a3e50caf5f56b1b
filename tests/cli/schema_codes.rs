//! `kafkascope schema error`, and `schema show` for enumerations.

use serde_json::{Value, json};

use crate::{stderr_of_usage_error, stdout};

#[test]
fn shows_enumerations() {
    let text = stdout(&["schema", "show", "errors"]);
    assert_eq!(text, stdout(&["schema", "show", "ErrorCode"]));
    let line = text.lines().find(|line| line.contains("UNKNOWN_TOPIC_OR_PARTITION")).unwrap();
    assert_eq!(line.split_whitespace().take(3).collect::<Vec<_>>(), ["3", "UNKNOWN_TOPIC_OR_PARTITION", "yes"]);
    stderr_of_usage_error(&["schema", "show", "ErrorCode", "--version", "1"]);
    let json: serde_json::Value = serde_json::from_str(&stdout(&["schema", "show", "errors", "--json"])).unwrap();
    assert_eq!(json["values"][0]["code"], -1);
}

#[test]
fn explains_an_error_code() {
    let text = "REBALANCE_IN_PROGRESS\n\
        The group is rebalancing; rejoin it\n\n\
        error code  27\n\
        retriable   no\n\
        exception   RebalanceInProgressException\n\n\
        Routine in Heartbeat: tells a member of a classic group to join again.\n";
    // The second name is that of Java's exception, as in logs.
    for name in ["REBALANCE_IN_PROGRESS", "RebalanceInProgressException", "rebalance_in_progress"] {
        assert_eq!(stdout(&["schema", "show", name]), text);
    }
    let json: serde_json::Value =
        serde_json::from_str(&stdout(&["schema", "show", "NOT_COORDINATOR", "--json"])).unwrap();
    assert_eq!((&json["code"], &json["retriable"]), (&16.into(), &true.into()));
    assert_eq!(
        stderr_of_usage_error(&["schema", "show", "NOT_COORDINATOR", "--version", "1"]),
        "kafkascope: NOT_COORDINATOR is an error code, which has no versions\n"
    );
}

#[test]
fn finds_errors_by_number_and_name() {
    for (word, name) in [
        ("16", "NOT_COORDINATOR"),
        ("-1", "UNKNOWN_SERVER_ERROR"),
        ("0", "NONE"),
        ("not-coordinator", "NOT_COORDINATOR"),
        ("RecordTooLargeException", "MESSAGE_TOO_LARGE"),
        ("org.apache.kafka.common.errors.TimeoutException", "REQUEST_TIMED_OUT"),
        ("NOT_LEADER_FOR_PARTITION", "NOT_LEADER_OR_FOLLOWER"),
    ] {
        assert_eq!(stdout(&["schema", "error", word]).lines().next(), Some(name), "{word}");
    }
    assert_eq!(stdout(&["schema", "error", "27"]), stdout(&["schema", "show", "REBALANCE_IN_PROGRESS"]));
    assert_eq!(stdout(&["schema", "error"]), stdout(&["schema", "show", "ErrorCode"]));
}

#[test]
fn prints_errors_as_json() {
    let errors: Value = serde_json::from_str(&stdout(&["schema", "error", "27", "-1", "--json"])).unwrap();
    let first = json!({
        "code": 27,
        "name": "REBALANCE_IN_PROGRESS",
        "retriable": false,
        "exception": "RebalanceInProgressException",
        "about": "The group is rebalancing; rejoin it",
    });
    assert_eq!((&errors[0], &errors[1]["code"], &errors[2]), (&first, &json!(-1), &Value::Null));
}

#[test]
fn reports_unknown_errors() {
    for (word, message) in [
        ("9999", "unknown error code 9999: Kafka 4.4.0 has the codes -1 to 136\n"),
        (
            "-195",
            "unknown error code -195: Kafka 4.4.0 has the codes -1 to 136; lower codes are a client library's own\n",
        ),
        ("NOT_CORDINATOR", "unknown error \"NOT_CORDINATOR\"; did you mean NOT_COORDINATOR"),
    ] {
        let error = stderr_of_usage_error(&["schema", "error", word]);
        assert!(error.starts_with(&format!("kafkascope: {message}")), "{error}");
    }
}

#[test]
fn shows_one_code_of_an_enumeration() {
    let text = stdout(&["schema", "show", "IsolationLevel", "1"]);
    assert!(text.starts_with("READ_COMMITTED\n") && text.ends_with("\nIsolationLevel  1\n"), "{text}");
    assert_eq!(stdout(&["schema", "show", "isolationlevel", "read_committed"]), text);
    assert_eq!(
        stderr_of_usage_error(&["schema", "show", "Fetch", "13"]),
        "kafkascope: Fetch has no codes; for one version: kafkascope schema show Fetch --version 13\n"
    );
}

#[test]
fn numbers_in_show_are_api_keys_first() {
    let text = stdout(&["schema", "show", "3"]);
    assert!(text.starts_with("MetadataRequest\n"), "{text}");
    assert!(
        text.ends_with("\n3 is also the error code UNKNOWN_TOPIC_OR_PARTITION: kafkascope schema error 3\n"),
        "{text}"
    );
}
