//! Logs in with PLAIN (RFC 4616) or SCRAM.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use kafkascope_base::text::escaped;
use kafkascope_protocol::dissect::Value;
use kafkascope_protocol::protocol::ApiKey;
use serde_json::json;

use super::Offered;
use super::connection::{Connection, error_name};
use super::scram::{self, Scram};
use crate::client_config::login::{Login, Mechanism};

const UNSUPPORTED_SASL_MECHANISM: i64 = 33;
const ILLEGAL_SASL_STATE: i64 = 34;
const SASL_AUTHENTICATION_FAILED: i64 = 58;
/// An error lists at most this many of the broker's mechanisms.
const MAX_MECHANISMS: usize = 8;
/// The longest name of a mechanism (RFC 4422).
const MAX_NAME: usize = 20;

pub(super) fn log_in(connection: &mut Connection<'_>, login: &Login, offered: &Offered) -> Result<(), String> {
    // After version 0 of the handshake, tokens would be sent without a request around them.
    let handshake_version = offered.newest(ApiKey::SASL_HANDSHAKE, 1..=1)?;
    let version = offered.newest(ApiKey::SASL_AUTHENTICATE, 0..=2)?;
    choose_mechanism(connection, handshake_version, login.mechanism)?;
    let mut send = |token: &str| authenticate(connection, version, login.mechanism, token);
    let hash = match login.mechanism {
        Mechanism::Plain => return send(&login.plain_token()).map(drop),
        Mechanism::ScramSha256 => &scram::SHA_256,
        Mechanism::ScramSha512 => &scram::SHA_512,
    };
    let scram = Scram::new(hash, login, scram::random_nonce()?);
    let server_first = send(&scram.client_first())?;
    let (client_final, expected) = scram.client_final(&server_first)?;
    expected.verify(&send(&client_final)?)
}

fn choose_mechanism(connection: &mut Connection<'_>, version: i16, mechanism: Mechanism) -> Result<(), String> {
    let name = mechanism.name();
    let response = connection.call(ApiKey::SASL_HANDSHAKE, version, &json!({ "mechanism": name }))?;
    let mut error = 0;
    let mut enabled = Vec::new();
    response.read(&mut |path, value| match (path, value) {
        ("ErrorCode", Value::Int(code)) => error = code,
        (_, Value::String(Some(other))) if other.len() <= MAX_NAME && enabled.len() < MAX_MECHANISMS => {
            enabled.push(escaped(&String::from_utf8_lossy(other)));
        }
        _ => {}
    })?;
    match error {
        0 => Ok(()),
        UNSUPPORTED_SASL_MECHANISM if !enabled.is_empty() => {
            Err(format!("it doesn't offer {name}, but {}; check sasl.mechanism", enabled.join(", ")))
        }
        ILLEGAL_SASL_STATE => {
            Err("it takes no SASL login on this port (ILLEGAL_SASL_STATE); check security.protocol".to_owned())
        }
        _ => Err(format!("it refuses a login with {name} ({})", error_name(error))),
    }
}

/// Sends a token, and returns the broker's. The broker's error message is left out, because it could repeat the token.
fn authenticate(
    connection: &mut Connection<'_>,
    version: i16,
    mechanism: Mechanism,
    token: &str,
) -> Result<Vec<u8>, String> {
    let request = json!({ "authBytes": BASE64_STANDARD.encode(token) });
    let response = connection.call(ApiKey::SASL_AUTHENTICATE, version, &request)?;
    let mut error = 0;
    let mut answer = Vec::new();
    response.read(&mut |path, value| match (path, value) {
        ("ErrorCode", Value::Int(code)) => error = code,
        ("AuthBytes", Value::Bytes(Some(bytes))) => answer = bytes.to_vec(),
        _ => {}
    })?;
    if error == 0 {
        return Ok(answer);
    }
    let advice = if error == SASL_AUTHENTICATION_FAILED { "; check the user name and the password" } else { "" };
    Err(format!("the login with {} failed ({}){advice}", mechanism.name(), error_name(error)))
}
