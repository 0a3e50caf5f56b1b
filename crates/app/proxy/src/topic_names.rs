//! Asks a broker for the names of its topics, for `--topics kafka://HOST:PORT`.
//!
//! One connection carries `ApiVersions`, a login if the settings have one, and `Metadata` for all topics. The addresses
//! in the response aren't read.

mod connection;
mod sasl;
pub(super) mod scram;

use std::ops::RangeInclusive;
use std::time::Duration;

use kafkascope_protocol::dissect::{MAX_TOPICS, TopicId, Value, topic_name};
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_traffic::topic_sources::{Pairs, is_broker_url};
use serde_json::json;

use self::connection::{Connection, Response, error_name};
use super::address::Address;
use super::client_config::ClientConfig;

/// The time for everything from the name lookup on. It leaves a second of the ten within which an error is promised.
const TIME_LIMIT: Duration = Duration::from_secs(9);
/// The versions of `Metadata` that have topic ids (KIP-516), and are known to list all topics in one response.
const METADATA_VERSIONS: RangeInclusive<i16> = 10..=13;

/// What a broker says about its cluster.
#[derive(Debug, Default)]
pub struct Answer {
    /// As on the wire.
    pub cluster_id: Option<Vec<u8>>,
    /// The topics that the user may describe, as far as their names are legal.
    pub topics: Pairs,
}

/// Parses `kafka://HOST:PORT`. Errors don't repeat a password.
pub fn parse_url(url: &str) -> Result<Address, String> {
    if url.contains('@') {
        return Err("kafka:// takes no user or password; put them in the file of --client-config".to_owned());
    }
    if !is_broker_url(url) || url.matches("://").count() > 1 {
        return Err("expected kafka://HOST:PORT".to_owned());
    }
    match <[Address; 1]>::try_from(Address::parse_list(url)?) {
        Ok([address]) => Ok(address),
        Err(_) => Err("kafka:// takes one HOST:PORT; any broker knows all topics of its cluster".to_owned()),
    }
}

/// Asks the broker at `address`, whichever brokers the settings name. Errors are one line that is safe to print. They
/// have the cause, but neither the address nor a secret.
pub fn ask(address: &Address, client: &ClientConfig) -> Result<Answer, String> {
    let mut connection = Connection::open(address, client, TIME_LIMIT)?;
    // Every broker answers version 0, so there is no second attempt.
    let offered = Offered::read(&connection.call(ApiKey::API_VERSIONS, 0, &json!({}))?)?;
    // This comes first, so that a server which can't help gets no password.
    let version = metadata_version(&offered)?;
    if let Some(login) = &client.login {
        sasl::log_in(&mut connection, login, &offered)?;
    }
    let request = json!({ "topics": null, "allowAutoTopicCreation": false });
    let response = connection.call(ApiKey::METADATA, version, &request)?;
    connection.close();
    Answer::read(&response)
}

fn metadata_version(offered: &Offered) -> Result<i16, String> {
    let Some(versions) = offered.versions(ApiKey::METADATA) else {
        return Err("it doesn't offer Metadata, so it is probably a controller; give the port of a broker".to_owned());
    };
    if versions.end() < METADATA_VERSIONS.start() {
        let newest = versions.end();
        return Err(format!("it has no topic ids, which came with Kafka 2.8 (its newest Metadata is v{newest})"));
    }
    offered.newest(ApiKey::METADATA, METADATA_VERSIONS)
}

impl Answer {
    fn read(response: &Response) -> Result<Self, String> {
        let mut answer = Self::default();
        let mut name = None;
        let mut error = 0;
        let mut lacks_ids = false;
        response.read(&mut |path, value| match (path, value) {
            ("ClusterId", Value::String(id)) => answer.cluster_id = id.map(<[u8]>::to_vec),
            ("ErrorCode", Value::Int(code)) => error = code,
            ("Topics.Name", Value::String(text)) => name = text.and_then(topic_name).map(Into::into),
            ("Topics.TopicId", Value::Uuid(id)) if id == TopicId::default() => lacks_ids = true,
            // The one beyond the limit makes a reader report it.
            ("Topics.TopicId", Value::Uuid(id)) if answer.topics.len() <= MAX_TOPICS => {
                answer.topics.extend(name.take().map(|name| (id, name)));
            }
            _ => {}
        })?;
        if error != 0 {
            return Err(format!("it answers Metadata with {}", error_name(error)));
        }
        if lacks_ids && answer.topics.is_empty() {
            return Err("it has no topic ids; they need inter.broker.protocol.version 2.8 or later".to_owned());
        }
        Ok(answer)
    }
}

/// The versions of each API that a broker takes.
struct Offered(Vec<(ApiKey, RangeInclusive<i16>)>);

impl Offered {
    fn read(response: &Response) -> Result<Self, String> {
        let mut apis = Vec::new();
        let mut error = 0;
        let mut key = ApiKey(-1);
        let mut oldest = 0;
        response.read(&mut |path, value| match (path, value) {
            ("ErrorCode", Value::Int(code)) => error = code,
            ("ApiKeys.ApiKey", Value::Int(number)) => key = ApiKey(number as i16),
            ("ApiKeys.MinVersion", Value::Int(version)) => oldest = version as i16,
            ("ApiKeys.MaxVersion", Value::Int(newest)) => apis.push((key, oldest..=newest as i16)),
            _ => {}
        })?;
        if error == 0 { Ok(Self(apis)) } else { Err(format!("it answers ApiVersions with {}", error_name(error))) }
    }

    fn versions(&self, key: ApiKey) -> Option<&RangeInclusive<i16>> {
        self.0.iter().find(|(offered, _)| *offered == key).map(|(_, versions)| versions)
    }

    /// The newest version that both sides know.
    fn newest(&self, key: ApiKey, known: RangeInclusive<i16>) -> Result<i16, String> {
        let is_offered = |version: &i16| self.versions(key).is_some_and(|versions| versions.contains(version));
        let newest = known.rev().find(is_offered);
        newest.ok_or_else(|| format!("it offers no version of {} that kafkascope can send", connection::api_name(key)))
    }
}
