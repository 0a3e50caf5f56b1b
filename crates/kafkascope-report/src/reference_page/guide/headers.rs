//! The guide to headers. Sources: `RequestHeader.json`, `ResponseHeader.json`, `ApiMessageType` and
//! `ApiVersionsRequest` in Apache Kafka.

use serde_json::json;

use super::examples::{message, schema};
use super::{Guide, Section, paragraph, table};

pub(super) const GUIDE: Guide = Guide {
    name: "Headers",
    title: "Headers",
    about: "The fields between the size and the body of a request or response, in all header versions",
    sections: |_| Some(vec![request()?, response()?, api_versions()?]),
};

fn request() -> Option<Section> {
    let heartbeat = json!({ "groupId": "billing", "generationId": 3, "memberId": "m-1" });
    let blocks = vec![
        paragraph(
            "The version of a header isn't on the wire. It follows from the API key and the API version, which are the \
             first two fields in every version. The client chooses the correlation ID, usually by counting its \
             requests. Brokers use the client ID in logs, metrics and quotas.",
        ),
        table(
            &["Header", "Adds", "Used by"],
            &[
                ["v0", "API key, API version, correlation ID", "Only ControlledShutdown v0, which Kafka 4.0 removed"],
                ["v1", "client ID", "All other versions that aren't flexible"],
                ["v2", "tagged fields", "All flexible versions"],
            ],
        ),
        message("ControlledShutdownRequest", 0, &json!({ "brokerId": 1 }))?,
        message("HeartbeatRequest", 3, &heartbeat)?,
        paragraph(
            "Header v2 is flexible, but its client ID still has an int16 length, with -1 for null. So an old broker \
             can read the header of an ApiVersions request that is newer than any that it knows.",
        ),
        message("HeartbeatRequest", 4, &heartbeat)?,
        schema("RequestHeader")?,
    ];
    let terms = &["header version", "request_api_key", "request_api_version", "correlation_id", "client_id"];
    Some(Section { anchor: "request", title: "Request header", terms, blocks })
}

fn response() -> Option<Section> {
    let blocks = vec![
        paragraph(
            "A response header repeats the correlation ID of the request. It has no API key, version or error code: \
             errors are fields of the body.",
        ),
        table(
            &["Header", "Adds", "Used by"],
            &[
                ["v0", "correlation ID", "Versions that aren't flexible, and all versions of ApiVersions"],
                ["v1", "tagged fields", "All other flexible versions"],
            ],
        ),
        message("HeartbeatResponse", 3, &json!({}))?,
        message("HeartbeatResponse", 4, &json!({}))?,
        schema("ResponseHeader")?,
    ];
    Some(Section { anchor: "response", title: "Response header", terms: &["correlation_id"], blocks })
}

fn api_versions() -> Option<Section> {
    let apis = |max| json!([{ "apiKey": 18, "minVersion": 0, "maxVersion": max }]);
    let blocks = vec![
        paragraph(
            "ApiVersions is flexible from v3 on, and these requests have header v2. The response, however, always has \
             header v0. The client doesn't know yet which versions the broker supports, so the error code must be at \
             the same offset in all of them. Expecting tagged fields in this header is a common bug in new clients.",
        ),
        message("ApiVersionsResponse", 3, &json!({ "apiKeys": apis(3) }))?,
        paragraph(
            "If the request is too new for the broker, the response has version 0 and the error UNSUPPORTED_VERSION. \
             Since Kafka 2.4, it also lists the versions of ApiVersions that the client can retry with (KIP-511).",
        ),
        message("ApiVersionsResponse", 0, &json!({ "errorCode": 35, "apiKeys": apis(3) }))?,
    ];
    Some(Section { anchor: "api-versions", title: "The ApiVersions exception", terms: &["KIP-511"], blocks })
}
