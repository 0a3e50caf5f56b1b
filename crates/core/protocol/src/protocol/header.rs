//! Header versions of requests and responses. Sources: `ApiKeys` and the generated `ApiMessageType` in Apache Kafka;
//! KIP-482, KIP-511, KIP-1313.

use super::ApiKey;
use super::schema::{Schema, SchemaKind};

/// The version of the header that precedes a version of a message. `None` for messages without a header.
pub(super) fn header_version(schema: &Schema, version: i16) -> Option<i16> {
    let by_default = match schema.kind {
        SchemaKind::Request => request_header_version,
        SchemaKind::Response => response_header_version,
        _ => return None,
    };
    let specified = schema.header_versions.iter().find(|(versions, _)| versions.contains(version));
    let is_flexible = schema.flexible.contains(version);
    Some(specified.map_or_else(|| by_default(schema.api_key.map(ApiKey), version, is_flexible), |(_, header)| *header))
}

/// Returns 2 for flexible requests, otherwise 1.
///
/// Exception: ControlledShutdown v0 predates client ids and has header v0.
fn request_header_version(key: Option<ApiKey>, version: i16, is_flexible: bool) -> i16 {
    if key == Some(ApiKey::CONTROLLED_SHUTDOWN) && version == 0 {
        return 0;
    }
    if is_flexible { 2 } else { 1 }
}

/// Returns 1 for flexible responses, otherwise 0.
///
/// Exception: ApiVersions responses always have header v0, so that clients can parse them before they know which
/// versions the broker supports.
fn response_header_version(key: Option<ApiKey>, _: i16, is_flexible: bool) -> i16 {
    if key == Some(ApiKey::API_VERSIONS) {
        return 0;
    }
    i16::from(is_flexible)
}
