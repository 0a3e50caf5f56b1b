//! Adds the input as a schema file and uses it.

use kafkascope_protocol::encode;
use kafkascope_protocol::protocol::{Catalog, SchemaKind, Side};

use super::check_text;
use super::frame::{Way, check};

/// Number of versions to check at either end of the range, since a schema may have 32,768.
const VERSIONS: i16 = 12;

/// The input is the schema file.
pub fn run(data: &[u8]) {
    let Ok(text) = std::str::from_utf8(data) else { return };
    let mut catalog = Catalog::builtin();
    let name = match catalog.overlay_text("draft.json", text.to_owned()) {
        Ok(name) => name,
        Err(error) => return check_text(&error.to_string()),
    };
    let versions = catalog.versions(&name);
    if versions.is_empty() {
        return;
    }
    let first = versions.first..=versions.last.min(versions.first.saturating_add(VERSIONS));
    let last = versions.last.max(VERSIONS) - VERSIONS..=versions.last;
    for version in first.chain(last) {
        check_version(&catalog, &name, version);
    }
}

/// Encodes the minimal instance of a version and decodes it again.
fn check_version(catalog: &Catalog, name: &str, version: i16) {
    let Some(plan) = catalog.plan(name, version) else { return };
    let side = match plan.kind {
        SchemaKind::Request => Side::Request,
        SchemaKind::Response => Side::Response,
        _ => {
            let body = encode::minimal(plan);
            if let Ok(bytes) = encode::payload(plan, &encode::prefix(plan), &body) {
                check(catalog, &Way::Payload(plan), &bytes);
            }
            return;
        }
    };
    let Some(key) = plan.api_key.map(kafkascope_protocol::protocol::ApiKey) else { return };
    let Some(frame) = encode::minimal_frame(catalog, key, side, version) else { return };
    let fit = match side {
        Side::Request => kafkascope_protocol::dissect::fit_request(catalog, key, version, &frame, true, 0),
        Side::Response => kafkascope_protocol::dissect::fit_response(catalog, key, version, &frame, true, 0),
    };
    check(catalog, &Way::Message(fit.layout), &frame);
}
