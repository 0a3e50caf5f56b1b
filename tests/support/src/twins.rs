//! Twins are two inputs that differ only in a secret. Every output must be the same for both, whatever mistake the
//! sender has made around that secret.
//!
//! `KAFKASCOPE_TWINS=SEED:CASES cargo test twins` makes other mistakes, and this many in each message.

pub mod connect;
pub mod echoes;
pub mod requests;
pub mod responses;

use fastrand::Rng;
use kafkascope_protocol::encode::{self, from_json};
use kafkascope_protocol::protocol::{Plan, Side};
use serde_json::{Value, json};

use crate::capture::Capture;
use crate::{catalog, thoroughness};

/// They have the same length, and differ in every character.
pub const SECRETS: [&str; 2] = ["Zq7wXk9vRt2mYp4sLh6n", "b3Ke0TfA8uNc5GdW1yJr"];
const SECRET_NAME: &str = "ssl.key.password";

/// Two captures with a connection for each request, then for each response, and then those of [`echoes`] and [`connect`].
pub fn captures(requests: &[requests::Twins], responses: &[responses::Twins]) -> [Vec<u8>; 2] {
    [0, 1].map(|twin| {
        let mut capture = Capture::new(&[]);
        requests::record(&mut capture, requests, twin);
        responses::record(&mut capture, responses, twin);
        for frames in echoes::connections(SECRETS[twin]).into_iter().chain(connect::connections(SECRETS[twin])) {
            for (side, frame) in frames {
                capture.push(side, &frame, &[]);
            }
            capture.reconnect();
        }
        capture.bytes
    })
}

/// The source of mistakes, and their number in each message.
fn trials(usual_cases: u32) -> (Rng, u32) {
    let wanted = std::env::var("KAFKASCOPE_TWINS").unwrap_or(format!("1:{}", usual_cases * thoroughness()));
    let (seed, cases) = wanted.split_once(':').unwrap();
    (Rng::with_seed(seed.parse().unwrap()), cases.parse().unwrap())
}

/// Encodes the members `header` and `body`. Missing fields get their defaults.
fn encode(side: Side, api: &str, version: i16, message: &Value) -> Vec<u8> {
    let key = catalog().api_by_name(api).unwrap().key;
    let member = |name| message.get(name).cloned().unwrap_or_else(|| json!({}));
    let mut header = member("header");
    if side == Side::Request {
        header["requestApiKey"] = key.0.into();
        header["requestApiVersion"] = version.into();
    }
    let encode_part = |plan: &Plan, json: &Value| {
        let schema = catalog().schema_for(&plan.name, plan.version).unwrap();
        encode::encode(plan, &from_json(schema, plan, json).unwrap()).unwrap()
    };
    let body_plan = catalog().api_plan(key, side, version).unwrap();
    let header_plan = catalog().header_for(body_plan, side).unwrap();
    let content = [encode_part(header_plan, &header), encode_part(body_plan, &member("body"))].concat();
    [&(content.len() as u32).to_be_bytes()[..], &content].concat()
}
