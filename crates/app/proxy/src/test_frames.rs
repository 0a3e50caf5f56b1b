//! Frames for tests, from the JSON of their bodies.

use std::sync::LazyLock;

use kafkascope_protocol::encode::{Header, frame_from_instances, from_json};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use serde_json::Value;

pub(crate) static CATALOG: LazyLock<Catalog> = LazyLock::new(Catalog::builtin);

pub(crate) fn key(api: &str) -> ApiKey {
    CATALOG.api_by_name(api).unwrap().key
}

pub(crate) fn encode(api: &str, side: Side, version: i16, correlation_id: i32, body: &Value) -> Vec<u8> {
    let plan = CATALOG.api_plan(key(api), side, version).unwrap();
    let header_plan = CATALOG.header_for(plan, side).unwrap();
    let header = Header { correlation_id, ..Header::default() }.instance(header_plan, key(api), version);
    let body = from_json(CATALOG.schema_for(&plan.name, version).unwrap(), plan, body).unwrap();
    frame_from_instances((header_plan, &header), (plan, &body)).unwrap()
}
