//! Requests that Apache Kafka refuses are violations, and their neighbours that it accepts aren't.

use kafkascope::analysis::{Severity, check_exchange};
use kafkascope::{encode_request, encode_request_with_warnings, encode_response};
use kafkascope_protocol::encode::example_frame;
use kafkascope_protocol::protocol::{Side, VersionRange};
use kafkascope_testing::{catalog, project_path};
use serde_json::{Value, json};

/// One version of a row in `tests/data/refusals.tsv`, whose outcomes are those of a real broker.
struct Case {
    api: String,
    version: i16,
    message: Value,
    statement: String,
    outcome: String,
}

fn cases() -> Vec<Case> {
    let table = std::fs::read_to_string(project_path("tests/data/refusals.tsv")).unwrap();
    let mut cases = Vec::new();
    for line in table.lines().filter(|line| !line.starts_with('#')) {
        let [api, versions, body, statement, outcome] = line.split('\t').collect::<Vec<_>>()[..] else {
            panic!("{line}")
        };
        let versions = VersionRange::parse(versions).unwrap().intersect(catalog().versions(&format!("{api}Request")));
        assert!(!versions.is_empty(), "{line}");
        cases.extend((versions.first..=versions.last).map(|version| Case {
            api: api.to_owned(),
            version,
            message: json!({ "body": serde_json::from_str::<Value>(body).unwrap() }),
            statement: statement.to_owned(),
            outcome: outcome.to_owned(),
        }));
    }
    cases
}

/// The diagnostic as one line, which is empty if the exchange conforms.
fn diagnostic(request: &[u8], response: Option<&[u8]>) -> String {
    let text = check_exchange(request, response).err().map_or_default(|violations| violations.to_string());
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn agrees_with_a_broker() {
    let mut wrong = Vec::new();
    for Case { api, version, message, statement, outcome } in cases() {
        let encoded = encode_request_with_warnings(&*api, version, &message).unwrap();
        let (found, warnings) = (diagnostic(&encoded.frame, None), encoded.warnings.join("\n"));
        let says_it = |text: &str, end| text.contains(&format!(" {statement}{end} ")) && text.contains(&outcome);
        let is_right = match &*statement {
            "-" => found.is_empty() && warnings.is_empty(),
            _ if statement.ends_with("twice") => says_it(&found, '.'),
            _ => says_it(&found, '.') && says_it(&warnings, ';'),
        };
        if !is_right {
            wrong.push(format!("{api} v{version} {message}\n  {statement}; {outcome}\n  {found}\n  {warnings}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn the_examples_of_layout_conform() {
    let mut wrong = Vec::new();
    for api in catalog().apis() {
        let versions = catalog().api_versions(api.key, Side::Request);
        for version in versions.first..=versions.last {
            let found = diagnostic(&example_frame(catalog(), api.key, Side::Request, version).unwrap(), None);
            if found.contains("malformed-request") || found.contains("repeated-subject") {
                wrong.push(found);
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

fn request(api: &str, version: i16, body: &Value) -> Vec<u8> {
    encode_request(api, version, &json!({ "body": body })).unwrap()
}

#[test]
fn is_an_error_unless_the_broker_accepts_it() {
    let fetch = request("Fetch", 12, &json!({ "isolationLevel": 2 }));
    for (error, severity, reaction) in [
        (0, Severity::Note, "The broker answered without an error."),
        (-1, Severity::Error, "The broker returned an error."),
    ] {
        let response = encode_response("Fetch", 12, &json!({ "body": { "errorCode": error } })).unwrap();
        let findings = check_exchange(&fetch, Some(&response)).unwrap_err().findings;
        assert_eq!((findings.len(), findings[0].name, findings[0].severity), (1, "malformed-request", severity));
        let expected = format!(
            "The v12 request can be read, but isolationLevel is 2. The known codes are 0 (READ_UNCOMMITTED), 1 (READ_COMMITTED). \
             Apache Kafka 4.4 returns UNKNOWN_SERVER_ERROR if it has a partition to read. {reaction}"
        );
        let found = diagnostic(&fetch, Some(&response));
        assert!(found.contains(&expected), "{found}");
    }
}

#[test]
fn a_lenient_broker_doesnt_excuse_the_name_of_the_software() {
    let ask = request("ApiVersions", 3, &json!({ "clientSoftwareName": "a b", "clientSoftwareVersion": "1" }));
    let offer = json!({ "body": { "apiKeys": [{ "apiKey": 18, "maxVersion": 3 }] } });
    let offer = encode_response("ApiVersions", 3, &offer).unwrap();
    assert_eq!(check_exchange(&ask, Some(&offer)).unwrap_err().findings[0].severity, Severity::Error);
}

#[test]
fn what_earlier_releases_accept_is_a_note_if_the_broker_does() {
    let lookup =
        request("ListOffsets", 6, &json!({ "topics": [{ "name": "t", "partitions": [{ "timestamp": -3 }] }] }));
    let severity = |error: Option<i16>| {
        let body = json!({ "body": { "topics": [{ "name": "t", "partitions": [{ "errorCode": error }] }] } });
        let response = error.map(|_| encode_response("ListOffsets", 6, &body).unwrap());
        check_exchange(&lookup, response.as_deref()).unwrap_err().findings[0].severity
    };
    assert_eq!([None, Some(35), Some(0)].map(severity), [Severity::Error, Severity::Error, Severity::Note]);
}

#[test]
fn a_version_that_is_unknown_may_have_other_codes() {
    let mut elect = request("ElectLeaders", 2, &json!({ "electionType": 2 }));
    elect[7] = 3;
    assert!(check_exchange(&elect, None).unwrap_err().findings.is_empty());
}

#[test]
fn surplus_bytes_dont_hide_a_value() {
    let mut elect = request("ElectLeaders", 1, &json!({ "electionType": 2 }));
    elect.push(0);
    elect[3] += 1;
    assert!(diagnostic(&elect, None).contains("electionType is 2"));
}
