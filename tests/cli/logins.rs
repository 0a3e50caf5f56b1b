//! All commands agree on which logins have failed, and on whose tokens they are.

use serde_json::Value;

use crate::{json_lines, output_for};

fn rows(arguments: &[&str], capture: &str) -> Vec<Value> {
    json_lines(output_for(arguments, capture))
}

fn table(by: &str, capture: &str) -> Vec<Value> {
    serde_json::from_str(&output_for(&["stats", "--by", by, "--format", "json"], capture)).unwrap()
}

/// Messages 6, 13 and 20 have error code 0 and `{"status":"invalid_token"}`.
#[test]
fn a_refusal_in_a_token_is_an_error() {
    const CAPTURE: &str = "oauth-refused.pcap";
    let errors = rows(&["export", "-f", "error"], CAPTURE);
    assert_eq!(errors.iter().map(|message| &message["index"]).collect::<Vec<_>>(), [6, 13, 20]);
    assert_eq!(errors[0]["body"]["errorCode"], 0);
    assert_eq!(rows(&["export", "-f", "not error"], CAPTURE).len(), 18);
    std::assert_matches!(rows(&["export", "-f", "error=SASL_AUTHENTICATION_FAILED"], CAPTURE)[..], []);

    for by in ["client", "client_id,mechanism"] {
        assert_eq!(table(by, CAPTURE).iter().filter_map(|row| row["errors"].as_u64()).sum::<u64>(), 3, "{by}");
    }
    for table in ["messages", "exchanges"] {
        let rows = rows(&["export", "--table", table, "--format", "ndjson"], CAPTURE);
        assert_eq!(rows.iter().filter(|row| row["error"] == "login refused in a SASL token").count(), 3, "{table}");
    }
    assert!(output_for(&["describe"], CAPTURE).contains("3 SaslAuthenticate (3 failed)"));
    assert!(output_for(&["list", "--fold"], CAPTURE).contains("error responses"));
}

#[test]
fn bare_tokens_belong_to_the_client_of_their_connection() {
    const CAPTURE: &str = "kerberos-raw.pcap";
    assert_eq!(rows(&["export", "-f", "api=SaslToken client_id=legacy"], CAPTURE).len(), 10);
    assert_eq!(rows(&["export", "-m", "3"], CAPTURE)[0]["clientId"], "legacy");
    assert_eq!(table("client", CAPTURE).len(), 1);
    for command in ["check", "describe"] {
        assert!(output_for(&[command], CAPTURE).contains(" 1 client, "), "{command}");
    }
}
