//! Finds the secrets in the records in which Kafka Connect stores its configuration and its status.
//!
//! The name of their topic is free, so they are recognized by their form, which Kafka's `KafkaConfigBackingStore` and
//! `KafkaStatusBackingStore` define:
//!
//! | key | value |
//! | --- | --- |
//! | `connector-NAME`, `task-NAME-NUMBER` | `{"properties":{"SETTING":"VALUE",…}}` |
//! | `session-key` | `{"key":"BASE64","algorithm":"HmacSHA256",…}` |
//! | `status-connector-NAME`, `status-task-NAME-NUMBER` | `{"state":"FAILED","trace":"STACK TRACE",…}` |
//!
//! If the worker's internal converter writes schemas, these values are the `payload` of an outer object.

mod json_strings;
mod settings;
#[cfg(test)]
mod tests;

use std::ops::Range;

use memchr::memmem;

use self::json_strings::{StringMembers, Unescaped};
use crate::dissect::is_masked;

const SESSION_KEY: &[u8] = b"session-key";
const KEYS_OF_SETTINGS: [&[u8]; 2] = [b"connector-", b"task-"];
const KEYS_OF_STATUS: [&[u8]; 2] = [b"status-connector-", b"status-task-"];
/// The member of a status with the exception, which often quotes a URL.
const TRACE: &[u8] = b"trace";
const PROPERTIES: &[u8] = b"\"properties\"";

/// In undecoded bytes, a key and the start of its value are at most this far apart. That has room for a name and a schema.
const MAX_DISTANCE: usize = 1024;

/// What the key of a record says about its value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::dissect) enum Form {
    Settings,
    SessionKey,
    Status,
}

/// A secret in the value of a record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ConnectSecret {
    /// A part of the contents of a JSON string, with whole escape sequences only.
    pub(super) range: Range<usize>,
    /// What those bytes stand for.
    pub(super) text: Vec<u8>,
}

impl Form {
    #[inline]
    pub(in crate::dissect) fn of(key: &[u8]) -> Option<Self> {
        let starts_like = |starts: [&[u8]; 2]| starts.iter().any(|start| key.starts_with(start));
        match key {
            SESSION_KEY => Some(Self::SessionKey),
            _ if starts_like(KEYS_OF_SETTINGS) => Some(Self::Settings),
            _ if starts_like(KEYS_OF_STATUS) => Some(Self::Status),
            _ => None,
        }
    }

    /// The secrets in a value, whose end may be missing. What a slice has masked is no secret.
    #[cold]
    pub(super) fn secrets_in(self, value: &[u8]) -> Vec<ConnectSecret> {
        if !value.trim_ascii_start().starts_with(b"{") {
            return Vec::new();
        }
        match self {
            Self::Settings => {
                let own =
                    secrets_of_settings(value).filter(|(start, _)| value.get(..*start).is_none_or(opens_contents));
                own.flat_map(|(_, secrets)| secrets).collect()
            }
            Self::SessionKey => session_keys(value),
            Self::Status => {
                let traces = StringMembers::new(value, 0).filter(|(name, _)| name.text == TRACE);
                traces.flat_map(|(name, trace)| secrets_of_member(&name, &trace)).collect()
            }
        }
    }
}

/// Whether the start of a value ends with its own opening brace, or with that of its `payload`.
fn opens_contents(start: &[u8]) -> bool {
    let Some(outer) = start.trim_ascii_end().strip_suffix(b"{").map(<[u8]>::trim_ascii_end) else { return false };
    outer.is_empty() || outer.strip_suffix(b":").is_some_and(|name| name.trim_ascii_end().ends_with(b"\"payload\""))
}

/// Whether bytes that aren't decoded as records contain one with a secret.
#[cold]
pub(super) fn is_in_undecoded(bytes: &[u8]) -> bool {
    let follows_key = |start: usize| {
        let before = bytes.get(start.saturating_sub(MAX_DISTANCE)..start).unwrap_or(bytes);
        KEYS_OF_SETTINGS.iter().any(|key| memmem::find(before, key).is_some())
    };
    let has_session_key = |key_start: usize| {
        let rest = bytes.get(key_start + SESSION_KEY.len()..).unwrap_or(bytes);
        let rest = rest.get(..MAX_DISTANCE).unwrap_or(rest);
        // The length of the value comes first.
        (0..=size_of::<i32>())
            .filter_map(|length| rest.get(length..))
            .any(|value| !Form::SessionKey.secrets_in(value).is_empty())
    };
    secrets_of_settings(bytes).any(|(start, secrets)| !secrets.is_empty() && follows_key(start))
        || memmem::find_iter(bytes, SESSION_KEY).any(has_session_key)
}

/// The position and the secrets of each object that follows `{"properties":`.
fn secrets_of_settings(json: &[u8]) -> impl Iterator<Item = (usize, Vec<ConnectSecret>)> {
    let mut done = 0;
    memmem::find_iter(json, PROPERTIES).filter_map(move |name_start| {
        let (before, rest) = json.split_at_checked(name_start).filter(|_| name_start >= done)?;
        let object = rest.strip_prefix(PROPERTIES)?.trim_ascii_start().strip_prefix(b":")?.trim_ascii_start();
        if !before.trim_ascii_end().ends_with(b"{") || !object.starts_with(b"{") {
            return None;
        }
        let mut members = StringMembers::new(json, json.len() - object.len());
        let secrets = members.by_ref().flat_map(|(name, value)| secrets_of_member(&name, &value)).collect();
        done = members.position();
        Some((name_start, secrets))
    })
}

fn secrets_of_member(name: &Unescaped, value: &Unescaped) -> Vec<ConnectSecret> {
    settings::secrets(&name.text, &value.text).into_iter().map(|range| secret(value, range)).collect()
}

fn session_keys(json: &[u8]) -> Vec<ConnectSecret> {
    let mut members = StringMembers::new(json, 0);
    let mut keys = Vec::new();
    let mut has_algorithm = false;
    for (name, value) in &mut members {
        has_algorithm |= name.text == b"algorithm";
        if name.text == b"key" && !value.text.is_empty() && !is_masked(&value.text) {
            keys.push(secret(&value, 0..value.text.len()));
        }
    }
    // The algorithm follows the key, so it may be cut off.
    if has_algorithm || !members.is_closed() { keys } else { Vec::new() }
}

/// The secret in a range of a string's text.
fn secret(string: &Unescaped, range: Range<usize>) -> ConnectSecret {
    let text = string.text.get(range.clone()).unwrap_or(&string.text).to_vec();
    ConnectSecret { range: string.source_of(range), text }
}
