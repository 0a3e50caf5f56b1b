//! Explains protocol errors that brokers, clients and proxies log, and the numbers in them.
//!
//! Most of these numbers are bytes of another protocol that were read as a frame size or an API key.

mod sizes;

use std::fmt::Write;

use kafkascope_base::text::spaced_hex;
use kafkascope_protocol::protocol::{Api, ApiKey, Catalog, Side};
use kafkascope_traffic::other_protocols::{OtherProtocol, identify_protocol};
use regex::{Captures, RegexBuilder};

/// Maximum length of the text that is searched. Error messages are short.
const MAX_SEARCHED: usize = 1 << 20;
/// Maximum request size of a broker by default (`socket.request.max.bytes`).
const DEFAULT_LIMIT: i64 = 104_857_600;

type Explain = fn(&Catalog, &Captures<'_>) -> Option<String>;

/// Each match of [`MESSAGES`] has one of these. Compiling the patterns takes longer than all else that a paste of bytes needs.
const KEYWORDS: [&str; 12] = [
    "java.nio.",
    "[object ",
    "api",
    "support",
    "correlation id",
    "underflow",
    "error reading",
    "remaining bytes",
    "data to",
    "deserializ",
    "magic byte",
    "registry",
];

/// Messages by kind, matched without regard to case. Of each kind, the first one that is found is explained.
const MESSAGES: [&[(&str, Explain)]; 6] = [
    &[(r"java\.nio\.\w+\[pos=\d+ lim=\d+ cap=\d+\]|\[object (?:arraybuffer|uint8array)\]", |_, found| {
        let name = found.get(0)?.as_str();
        Some(format!(
            "{name} is the description of a buffer, without its bytes. Log them as hex, for example with \
             HexFormat.of().formatHex(array) in Java or buffer.toString(\"hex\") in Node.js."
        ))
    })],
    &[
        (
            concat!(
                r"(?:error getting request for apikey: |invalid version for api key |received request api key )",
                r"(\w+)(?:, apiversion: | and apiversion: |: | with version )(-?\d+)",
            ),
            |catalog, found| unsupported_version(catalog, api(catalog, found, 1)?, integer(found, 2)?),
        ),
        (
            concat!(
                r"does not support (\w+) with version in range \[(\d+), ?(\d+)\]",
                r"\. the supported range is \[(\d+), ?(\d+)\]",
            ),
            unsupported_range,
        ),
        (
            r"(?:broker|node) does not support ([a-z]+_[a-z_]+|produce|fetch|metadata|heartbeat|vote)\b",
            |catalog, found| {
                let name = &api(catalog, found, 1)?.name;
                Some(format!(
                    "The broker does not list {name} in its ApiVersions response: it is older than the client, the API \
                 is disabled, or it belongs to another kind of listener (broker or controller)."
                ))
            },
        ),
    ],
    &[
        (r"(?:unknown|unsupported|unexpected|invalid)(?: request)? api ?key:? (-?\d+)", unknown_key),
        (r"api key (-?\d+) is invalid", unknown_key),
        (r"best guess of the apikey is:? (-?\d+)", unknown_key),
        (r"unexpected apikeys id [`\x27]?(-?\d+)", unknown_key),
    ],
    &[
        // Java names the response first.
        (r"correlation id for response \((-?\d+)\) does not match request \((-?\d+)\)", |_, found| {
            Some(mismatch(integer(found, 2)?, integer(found, 1)?))
        }),
        // kafka-python, sarama and others name the request first.
        (
            concat!(
                r"correlation ids? (?:mismatch|do not match|does not match|didn't match)",
                r"[:,] (?:sent|wanted|expected) (-?\d+),? (?:recv|received|got) (-?\d+)",
            ),
            |_, found| Some(mismatch(integer(found, 1)?, integer(found, 2)?)),
        ),
    ],
    &[
        // librdkafka
        (r"protocol read buffer underflow for (\w+) v(\d+) at (\d+)/(\d+)", |catalog, found| {
            let name = &api(catalog, found, 1)?.name;
            let (version, at, size) = (integer(found, 2)?, integer(found, 3)?, integer(found, 4)?);
            Some(underflow(&format!("{name} v{version}, byte {at} of {size}"), &format!("{name}:{version}"), ""))
        }),
        // Java
        (
            r"error reading field '(\w+)': error reading (?:string|array|bytes) of (?:length|size) (\d+), only (\d+)",
            |_, found| {
                let (field, length) = (found.get(1)?.as_str(), integer(found, 2)?);
                let is_text = |half: &u8| (b' '..=b'~').contains(half);
                let bytes = u16::try_from(length).ok().map(u16::to_be_bytes).filter(|bytes| bytes.iter().all(is_text));
                let text = bytes.map(|bytes| format!(" The length {length} is the text \"{}\".", bytes.escape_ascii()));
                Some(underflow(&format!("field {field}"), "API:VERSION", &text.unwrap_or_default()))
            },
        ),
        (r"error reading field '(\w+)': java\.nio\.bufferunderflow", |_, found| {
            Some(underflow(&format!("field {}", found.get(1)?.as_str()), "API:VERSION", ""))
        }),
        // Java and kafka-python; librdkafka; sarama; franz-go
        (
            concat!(
                r"buffer ?underflow|expected \d+ bytes > -?\d+ remaining bytes",
                r"|insufficient data to decode packet|did not contain enough data to be valid",
            ),
            |_, _| Some(underflow("", "API:VERSION", "")),
        ),
    ],
    &[
        // Java's consumer. Its causes are the messages of Confluent's deserializers below.
        (
            r"error deserializing (?:key/value|key|value) for partition ([\w.-]{1,249})-(\d+) at offset (\d+)",
            |_, found| {
                let (topic, partition, offset) = (found.get(1)?.as_str(), integer(found, 2)?, integer(found, 3)?);
                Some(format!(
                    "The consumer can't deserialize a record, and fails there until it seeks past it. In a capture, \
                 `kafkascope records --registry FILE|URL -f 'topic={topic} partition={partition} offset={offset}'` \
                 shows the record. {FIND_RECORDS}"
                ))
            },
        ),
        // .NET, Python and kcat (libserdes) name the first byte.
        (r"(?:magic byte was|unexpected magic byte|invalid (?:cp1 )?magic byte:?) (\d{1,3})\b", |_, found| {
            let byte = u8::try_from(integer(found, 1)?).ok()?;
            let start = match byte {
                b'{' | b'[' | b'"' => format!(" It starts with {}, so it is probably plain JSON.", char::from(byte)),
                b' '..=b'~' => format!(" It starts with {:?}, so it may be text.", char::from(byte)),
                _ => String::new(),
            };
            Some(no_schema_id(&start))
        }),
        // Older Java deserializers report the id -1 when they fail before reading one.
        (
            concat!(
                r"unknown magic byte|error deserializing (?:avro|protobuf|json) message for id -1\b",
                r"|does not start with magic byte|(?:with|by) (?:a )?confluent schema registry (?:framing|serializer)",
                r"|message encoded with magic byte|not produced with schema-registry avro framing",
            ),
            |_, _| Some(no_schema_id("")),
        ),
        (r"error deserializing (avro|protobuf|json) message for id (\d+)", |_, found| {
            let (language, id) = (found.get(1)?.as_str(), integer(found, 2)?);
            Some(format!(
                "A key or value names the {language} schema {id}, but the consumer can't read it: the data doesn't \
                 fit that schema, or the consumer's own one is incompatible. {FIND_RECORDS}"
            ))
        }),
        (r"recorddeserializationexception", |_, _| {
            Some(format!(
                "The consumer can't deserialize a record, and fails there until it seeks past it. {FIND_RECORDS}"
            ))
        }),
    ],
];

fn no_schema_id(start: &str) -> String {
    format!(
        "A key or value doesn't start with a schema id.{start} Its producer didn't use a serializer of the schema \
         registry, or the consumer uses such a deserializer for plain data, often for the keys. {FIND_RECORDS}"
    )
}

const FIND_RECORDS: &str = "`kafkascope check --registry FILE|URL` names such records, their producers and the first \
                            bad byte (undecodable-record).";

/// Explains the errors in a text, or a number on its own. Returns nothing if there are none.
pub fn explain_messages(catalog: &Catalog, input: &[u8]) -> Vec<String> {
    let start = input.get(..MAX_SEARCHED).unwrap_or(input);
    let text = String::from_utf8_lossy(start);
    if let Some(number) = bare_number(&text) {
        return vec![explain_size(number, None)];
    }
    let lowercase = text.to_ascii_lowercase();
    let size = sizes::find(&lowercase).map(|size| explain_size(size.number, size.limit));
    if !KEYWORDS.iter().any(|keyword| lowercase.contains(keyword)) {
        return Vec::from_iter(size);
    }
    let explain = |(pattern, explain): &(&str, Explain)| {
        let pattern = RegexBuilder::new(pattern).case_insensitive(true).unicode(false).build().ok()?;
        explain(catalog, &pattern.captures(&text)?)
    };
    size.into_iter().chain(MESSAGES.iter().filter_map(|kind| kind.iter().find_map(explain))).collect()
}

/// Parses a text that is only a number, unless it is more likely hex.
fn bare_number(text: &str) -> Option<i64> {
    let text = text.trim();
    let digits = text.strip_prefix('-').unwrap_or(text);
    let is_decimal = (5..=10).contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_digit());
    if !is_decimal || digits.starts_with('0') {
        return None;
    }
    let hex = u32::from_str_radix(text, 16).ok().filter(|_| text.len() == 8);
    if hex.is_some_and(|hex| identify_protocol(&hex.to_be_bytes()).is_some()) {
        return None;
    }
    text.parse().ok().filter(|number| field(*number).is_some())
}

fn integer(found: &Captures<'_>, group: usize) -> Option<i64> {
    found.get(group)?.as_str().parse().ok()
}

/// Looks up an API by its key or its name in any style, such as `LIST_OFFSETS`.
fn api<'c>(catalog: &'c Catalog, found: &Captures<'_>, group: usize) -> Option<&'c Api> {
    let name = found.get(group)?.as_str().replace('_', "");
    // librdkafka has its own name for this API.
    catalog.api_by_name(if name.eq_ignore_ascii_case("ApiVersion") { "ApiVersions" } else { &name })
}

/// The four bytes that were read as a signed or unsigned number.
fn field(number: i64) -> Option<[u8; 4]> {
    let signed = i32::try_from(number).map(i32::to_be_bytes);
    signed.or_else(|_| u32::try_from(number).map(u32::to_be_bytes)).ok()
}

/// Explains a number that was read as a frame size.
fn explain_size(number: i64, limit: Option<i64>) -> String {
    let Some(bytes) = field(number) else {
        return format!("{number} is not a frame size: it doesn't fit in four bytes.");
    };
    if let Some(other) = other_protocol(bytes) {
        return format!("{number} is not a frame size, but the bytes {}: {other}", spaced_hex(&bytes));
    }
    if (0..4).contains(&number) {
        return format!("{number} is not a frame size: the correlation id alone has four bytes.");
    }
    if limit.is_none() && (0..=DEFAULT_LIMIT).contains(&number) {
        return format!(
            "{number} is a valid frame size: brokers accept up to {DEFAULT_LIMIT} by default. A program that rejects \
             it has a lower limit, or lost its position in the stream."
        );
    }
    let limit = limit.unwrap_or(DEFAULT_LIMIT);
    if (0..=limit).contains(&number) {
        return format!("{number} is a valid frame size: {number} bytes follow, and the limit is {limit}.");
    }
    let causes = misreadings(bytes);
    let may_be_real = number > 0 && number / 16 <= limit;
    if !may_be_real && !causes.is_empty() {
        return format!(
            "{number} (bytes {}) is probably not a frame size, but {}. Check how the program finds the start of a \
             message: it must read exactly as many bytes as each size says.",
            spaced_hex(&bytes),
            causes.join(", or ")
        );
    }
    if !may_be_real {
        return format!(
            "{number} (bytes {}) is not a frame size, and not the start of a known protocol. The reader probably lost \
             its position in the stream, or the data is encrypted or damaged.",
            spaced_hex(&bytes)
        );
    }
    let otherwise = match causes.as_slice() {
        [] => String::new(),
        causes => {
            format!(" If no message is that large, its bytes {} are {}.", spaced_hex(&bytes), causes.join(", or "))
        }
    };
    format!(
        "{number} may be a real frame size that exceeds the limit of {limit}. Send or fetch less at once \
         (fetch.max.bytes, or max.request.size, above which a producer refuses records), or raise the limit if there \
         is memory for it: socket.request.max.bytes on brokers, \
         receive.message.max.bytes in librdkafka, MaxResponseSize in sarama.{otherwise}"
    )
}

/// Identifies the protocol that the bytes belong to, and suggests a fix.
fn other_protocol(bytes: [u8; 4]) -> Option<String> {
    let protocol = identify_protocol(&bytes);
    let advice = match protocol {
        Some(OtherProtocol::Tls { content: 22, .. }) => {
            return Some(
                "the start of a TLS handshake. A client with TLS is connecting to a plaintext listener: use the port \
                 of a TLS listener, or set security.protocol to PLAINTEXT or SASL_PLAINTEXT if records and logins may \
                 be unencrypted."
                    .to_owned(),
            );
        }
        Some(OtherProtocol::Tls { content: 21, .. }) => {
            return Some(
                "a TLS alert. A client without TLS is connecting to a TLS listener: set security.protocol to SSL or \
                 SASL_SSL, or use the port of a plaintext listener if records and logins may be unencrypted."
                    .to_owned(),
            );
        }
        Some(OtherProtocol::HttpRequest(_) | OtherProtocol::Http2) => {
            " The broker is not the cause: find the sender by its address in the log, and change its port."
        }
        Some(OtherProtocol::HttpResponse(_) | OtherProtocol::Ssh) => " Check host and port in bootstrap.servers.",
        Some(OtherProtocol::Proxy(2)) => " Two empty lines in telnet have the same four bytes.",
        _ => "",
    };
    if let Some(protocol) = protocol {
        return Some(format!("{protocol}.{advice}"));
    }
    if !is_text(bytes) {
        return None;
    }
    let sender = if bytes.contains(&b'\n') { "Someone typed it into telnet or nc, the" } else { "The" };
    let text = bytes.escape_ascii();
    Some(format!("the text \"{text}\". {sender} sender doesn't use Kafka's protocol, or the reader lost its position."))
}

fn is_text(bytes: [u8; 4]) -> bool {
    bytes.iter().all(|byte| matches!(byte, b' '..=b'~' | b'\r' | b'\n'))
}

/// Possible positions and byte orders of a size that was misread as a much larger one.
fn misreadings(bytes: [u8; 4]) -> Vec<String> {
    let mut causes = Vec::new();
    let swapped = u32::from_le_bytes(bytes);
    if (8..1 << 16).contains(&swapped) {
        causes.push(format!("the size {swapped} in little-endian byte order"));
    }
    match bytes {
        [0, ..] => {}
        [_, 0, 0, low] => {
            let first = u32::from(low) << 8;
            causes.push(format!("a size from {first} to {} that was read one byte early", first + 255));
        }
        [_, 0, high, low] if low > 0 => {
            let first = u32::from(high) << 16 | u32::from(low) << 8;
            causes.push(format!("a size from {first} to {} that was read one byte early", first + 255));
        }
        [_, 0, key, 0] => causes.push(format!("a request with API key {key} that was read three bytes late")),
        [_, _, 0, 0] => causes.push("a size that was read two bytes early".to_owned()),
        _ => {}
    }
    causes
}

fn unknown_key(catalog: &Catalog, found: &Captures<'_>) -> Option<String> {
    let number = integer(found, 1)?;
    let Ok(key) = i16::try_from(number) else {
        let bytes = field(number)?;
        return Some(match other_protocol(bytes) {
            Some(other) => format!("{number} is not an API key, but the bytes {}: {other}", spaced_hex(&bytes)),
            None => format!("{number} is not an API key: keys have two bytes. The reader lost its position."),
        });
    };
    if let Some(api) = catalog.api(ApiKey(key)) {
        let versions = catalog.api_versions(api.key, Side::Request);
        let mut text = format!("API key {key} is {} (versions {versions}).", api.name);
        if let Some((oldest, newest)) = lifetime(catalog, api, versions.last) {
            write!(text, " Kafka {oldest} to {newest} support version {}.", versions.last).ok()?;
        }
        text.push_str(" The program that logged this is older, or supports only a part of Kafka's protocol.");
        return Some(text);
    }
    let last = catalog.apis().last().map_or(0, |api| api.key.0);
    let bytes = key.to_be_bytes();
    let mut text = format!("No API has the key {key}: Kafka uses 0 to {last}.");
    if bytes.iter().all(|byte| (b' '..=b'~').contains(byte)) {
        write!(text, " Its bytes are the text \"{}\".", bytes.escape_ascii()).ok()?;
    }
    text.push_str(
        " The sender uses another protocol, such as TLS or HTTP, its request header is wrong, or it is a vendor's own \
         API.",
    );
    Some(text)
}

/// The oldest and newest release that support a version of a request.
fn lifetime<'c>(catalog: &'c Catalog, api: &Api, version: i16) -> Option<(&'c str, &'c str)> {
    let releases = catalog.releases();
    let row = releases.row(catalog.api_schema_name(api.key, Side::Request)?)?;
    let (_, newest) = row.cells().zip(&releases.names).find(|(cell, _)| cell.versions.contains(version))?;
    Some((row.since(version)?.name, newest))
}

fn unsupported_version(catalog: &Catalog, api: &Api, version: i64) -> Option<String> {
    let name = &api.name;
    let mut text = format!("The broker does not support {name} version {version}.");
    if let Some((oldest, newest)) = i16::try_from(version).ok().and_then(|version| lifetime(catalog, api, version)) {
        write!(text, " Kafka {oldest} to {newest} do.").ok()?;
    } else {
        let known = catalog.api_versions(api.key, Side::Request);
        write!(text, " No known release does (versions {known}): the request header may be wrong.").ok()?;
    }
    text.push_str(if api.key == ApiKey::API_VERSIONS {
        " Clients try their newest version first and continue with an older one, so this is harmless unless the \
         connection fails."
    } else {
        " Clients must use a version from the broker's ApiVersions response: upgrade the older side, or set the \
         broker's version in the client's configuration."
    });
    Some(text)
}

fn unsupported_range(catalog: &Catalog, found: &Captures<'_>) -> Option<String> {
    let api = api(catalog, found, 1)?;
    let (first, last) = (integer(found, 2)?, integer(found, 3)?);
    let (oldest, newest) = (integer(found, 4)?, integer(found, 5)?);
    let (older, needed) = if newest < first { ("broker", first) } else { ("client", last) };
    let mut text = format!(
        "The client needs {} version {first} to {last}, but the broker supports {oldest} to {newest}: the {older} is \
         too old.",
        api.name
    );
    if let Some((oldest, newest)) = i16::try_from(needed).ok().and_then(|version| lifetime(catalog, api, version)) {
        write!(text, " Kafka {oldest} to {newest} support version {needed}.").ok()?;
    }
    write!(text, " Upgrade the {older}.").ok()?;
    Some(text)
}

fn mismatch(request: i64, response: i64) -> String {
    if let Some(other) = field(response).filter(|bytes| bytes[0] != 0).and_then(other_protocol) {
        return format!("The response to request {request} has the correlation id {response}, which is {other}");
    }
    let cause = if response > request {
        "The response to it was lost, or the broker or a proxy answers out of order."
    } else {
        "This is a late response to an earlier request, which the client gave up on or never read."
    };
    format!(
        "The client expected the response to request {request}, but received that to request {response}. {cause} Kafka \
         answers the requests of a connection in order. The client must close the connection; if this happens often, \
         check whether several threads share it."
    )
}

fn underflow(place: &str, api: &str, detail: &str) -> String {
    let place = if place.is_empty() { String::new() } else { format!(" ({place})") };
    format!(
        "The message ended before all of its fields were read{place}.{detail} It is truncated, or the reader expects \
         another version. Common causes are a broker or proxy that uses the wrong version, or a response header with \
         or without the tagged-field byte. To find the place, decode the bytes: kafkascope explain --response-of {api} \
         HEX"
    )
}

#[cfg(test)]
mod tests;
