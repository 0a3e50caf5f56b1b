//! Values in filters.

use std::net::{IpAddr, SocketAddr};

use kafkascope_base::quantity::{DURATIONS, SIZES};
use kafkascope_base::suggest::did_you_mean;
use kafkascope_base::time::Time;
use kafkascope_protocol::dissect::{TopicId, uuid_of};
use kafkascope_protocol::protocol::Catalog;
use regex::bytes::{Regex, RegexBuilder};
use uuid::fmt::Hyphenated;

use super::Operator;
use super::comparison::{Literal, Period};
use super::field::{FieldType, SASL_TOKEN, UNKNOWN};
use super::time::TimeRange;
use crate::zone::Zone;

/// A value, converted to the type of its field.
#[derive(Debug, Clone)]
pub enum Value {
    /// A number, code, API key, size in bytes or duration in nanoseconds. For `type`, 0 is a request and 1 a response.
    Number(i64),
    /// All numbers from the first to the second.
    Range(i64, i64),
    Time(TimeRange),
    /// A date or time that is compared with those in records.
    Date(Box<Period>),
    Text(Pattern),
    /// Follows the same literal as text, because a name can look like an id.
    TopicId(TopicId),
    Address(AddressRange),
    /// For fields whose type depends on the message: the value as text, and as a number if it is one.
    Any(Pattern, Option<i64>),
    /// `null` without quotes.
    Null,
}

/// What a text is compared with.
#[derive(Debug, Clone)]
pub enum Pattern {
    Exact(Box<[u8]>),
    Regex(Regex),
}

/// A network, a port, or both.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AddressRange {
    /// Address and prefix length.
    network: Option<(IpAddr, u32)>,
    port: Option<u16>,
}

/// What `*` stands for. Keys and values needn't be UTF-8.
pub(super) const ANY_BYTES: &str = "(?s-u:.)*";

/// Without quotes, this word is no text.
pub(super) const NULL: &str = "null";

/// Maximum size of a compiled regular expression, in bytes.
const MAX_REGEX: usize = 1 << 20;

pub(super) const EXPECTED_TIMESTAMP: &str = "expected milliseconds since 1970, or a time such as 2026-11-29T18:49:31Z";

/// Context for parsing values.
#[derive(Clone, Copy)]
pub(super) struct Names<'c> {
    pub(super) catalog: &'c Catalog,
    /// Time zone of the times.
    pub(super) zone: &'c Zone,
}

/// A time as the list prints it, such as `17.104`. A whole number isn't taken, because it may be meant as an hour.
fn elapsed_seconds(text: &str, zone: &Zone) -> Option<TimeRange> {
    let (whole, fraction) = text.split_once('.')?;
    if ![whole, fraction].iter().all(|digits| digits.bytes().all(|digit| digit.is_ascii_digit())) {
        return None;
    }
    TimeRange::parse(&format!("+{text}s"), zone)
}

impl FieldType {
    /// Whether its values can be compared in this way.
    pub(super) fn allows(self, operator: Operator) -> bool {
        let (is_ordered, has_text) = match self {
            Self::Flag | Self::Side | Self::Address | Self::Host | Self::Headers => (false, false),
            Self::Text | Self::Topic | Self::Api | Self::Bytes => (false, true),
            Self::Number
            | Self::Count
            | Self::Port
            | Self::Size
            | Self::Duration
            | Self::DurationInMilliseconds
            | Self::Time
            | Self::EpochNanoseconds
            | Self::Milliseconds => (true, false),
            Self::ApiKey | Self::Code(_) | Self::Integer | Self::Timestamp | Self::Any | Self::Datum => (true, true),
        };
        match operator {
            Operator::Exists | Operator::Equal => true,
            Operator::Less | Operator::LessOrEqual | Operator::Greater | Operator::GreaterOrEqual => is_ordered,
            Operator::Contains | Operator::Matches => has_text,
        }
    }
}

impl Pattern {
    /// Whether the text matches.
    pub fn matches(&self, text: &[u8]) -> bool {
        match self {
            Self::Exact(exact) => **exact == *text,
            Self::Regex(regex) => regex.is_match(text),
        }
    }

    /// A name in which `*` stands for any characters.
    pub fn wildcard(text: &str) -> Result<Self, String> {
        Self::parse(text, Operator::Equal, false)
    }

    /// Parses a value. `*` stands for any characters.
    pub(super) fn parse(text: &str, operator: Operator, ignores_case: bool) -> Result<Self, String> {
        let source = match operator {
            Operator::Matches => text.to_owned(),
            Operator::Contains => regex::escape(text),
            _ if (!text.contains('*') || operator.is_ordering()) && !ignores_case => {
                return Ok(Self::Exact(text.as_bytes().into()));
            }
            _ => format!("^{}$", text.split('*').map(regex::escape).collect::<Vec<_>>().join(ANY_BYTES)),
        };
        let source = if ignores_case { format!("(?i){source}") } else { source };
        let regex = RegexBuilder::new(&source).size_limit(MAX_REGEX).dfa_size_limit(MAX_REGEX).build();
        regex.map(Self::Regex).map_err(|error| {
            let error = error.to_string();
            format!("invalid regular expression: {}", error.lines().last().unwrap_or_default().trim())
        })
    }
}

impl AddressRange {
    /// Whether an address and port are in the range.
    pub fn contains(&self, address: SocketAddr) -> bool {
        let is_in = |(network, bits): (IpAddr, u32)| match (network, address.ip().to_canonical()) {
            (IpAddr::V4(network), IpAddr::V4(ip)) => (network.to_bits() ^ ip.to_bits()).leading_zeros() >= bits,
            (IpAddr::V6(network), IpAddr::V6(ip)) => (network.to_bits() ^ ip.to_bits()).leading_zeros() >= bits,
            _ => false,
        };
        self.network.is_none_or(is_in) && self.port.is_none_or(|port| port == address.port())
    }

    /// Parses `10.0.0.7`, `10.0.0.7:9092`, `:9092`, `10.0.0.0/8`, `::1` or `[::1]:9092`.
    fn parse(text: &str) -> Option<Self> {
        let whole = |ip: IpAddr| (ip.to_canonical(), if ip.to_canonical().is_ipv4() { 32 } else { 128 });
        if let Ok(port) = text.strip_prefix(':').unwrap_or(text).parse() {
            return Some(Self { network: None, port: Some(port) });
        }
        if let Ok(address) = text.parse::<SocketAddr>() {
            return Some(Self { network: Some(whole(address.ip())), port: Some(address.port()) });
        }
        if let Some((network, bits)) = text.split_once('/') {
            let (ip, all) = whole(network.parse().ok()?);
            let bits = bits.parse().ok().filter(|bits| *bits <= all)?;
            return Some(Self { network: Some((ip, bits)), port: None });
        }
        Some(Self { network: Some(whole(text.parse().ok()?)), port: None })
    }
}

/// Converts a literal to values of a type. Returns several if it is a pattern for names.
pub(super) fn convert(text: &str, ty: FieldType, operator: Operator, names: Names<'_>) -> Result<Vec<Value>, String> {
    let one = |value: Option<Value>, expected: &str| value.map(|value| vec![value]).ok_or_else(|| expected.to_owned());
    let number = || integer(text).map(Value::Number);
    match ty {
        FieldType::Text => Ok(vec![Value::Text(Pattern::parse(text, operator, false)?)]),
        FieldType::Topic => {
            let id = parse_id(text).filter(|_| operator == Operator::Equal).map(Value::TopicId);
            Ok([Value::Text(Pattern::parse(text, operator, false)?)].into_iter().chain(id).collect())
        }
        FieldType::Any | FieldType::Integer if operator.is_ordering() && !is_number(text) => {
            Err("expected a number".to_owned())
        }
        FieldType::Datum if operator.is_ordering() && text == NULL => Err("null has no order; use = or !=".to_owned()),
        FieldType::Any | FieldType::Integer | FieldType::Datum if operator == Operator::Equal && text == NULL => {
            Ok(vec![Value::Null])
        }
        FieldType::Datum => in_record(text, operator, names.zone),
        // The parser asks the schemas what else the field can hold.
        FieldType::Any | FieldType::Integer | FieldType::Bytes | FieldType::Headers => {
            Ok(vec![Value::Any(Pattern::parse(text, operator, false)?, integer(text))])
        }
        // Numbers are milliseconds, however many digits they have.
        FieldType::Timestamp => match TimeRange::parse(text, names.zone).filter(|_| integer(text).is_none()) {
            Some(time) => Ok(vec![Value::Time(time)]),
            None => convert(text, FieldType::Any, operator, names).map_err(|_| EXPECTED_TIMESTAMP.to_owned()),
        },
        FieldType::Milliseconds => {
            let time = DURATIONS.parse(text, None).map(|time| Value::Number(time / Time::MILLISECOND));
            one(number().or(time), "expected milliseconds, or a duration such as 2s")
        }
        FieldType::Number | FieldType::Count => one(number(), "expected a number"),
        FieldType::Size => {
            one(SIZES.parse(text, Some(1)).map(Value::Number).or(number()), "expected a size such as 500 or 20kB")
        }
        FieldType::Duration => {
            one(DURATIONS.parse(text, None).map(Value::Number), "expected a duration with a unit, such as 100ms or 2s")
        }
        FieldType::DurationInMilliseconds => {
            one(DURATIONS.parse(text, Some(Time::MILLISECOND)).map(Value::Number), "expected a number of milliseconds")
        }
        FieldType::EpochNanoseconds => {
            let nanoseconds = integer(text).filter(|nanoseconds| *nanoseconds >= 0);
            let time =
                nanoseconds.and_then(|all| TimeRange::parse(&Time::from_nanoseconds(all).to_string(), names.zone));
            one(time.map(Value::Time), "expected nanoseconds since 1970")
        }
        FieldType::Time => one(
            TimeRange::parse(text, names.zone).or_else(|| elapsed_seconds(text, names.zone)).map(Value::Time),
            "expected a time such as 18:49:31.250, 2026-11-29T18:49:31Z, 1795978171 or +5s",
        ),
        FieldType::Side => match text.to_ascii_lowercase().as_str() {
            "request" => Ok(vec![Value::Number(0)]),
            "response" => Ok(vec![Value::Number(1)]),
            _ => Err("expected request or response".to_owned()),
        },
        FieldType::Address => one(
            AddressRange::parse(text).map(Value::Address),
            "expected an address such as 10.0.0.7, 10.0.0.7:9092, :9092 or 10.0.0.0/8; names are in client_id and broker_name",
        ),
        FieldType::Host => one(
            AddressRange::parse(text).filter(|range| range.port.is_none()).map(Value::Address),
            "expected an address such as 10.0.0.7 or 10.0.0.0/8",
        ),
        FieldType::Port => one(
            text.trim_start_matches(':').parse::<u16>().ok().map(|port| Value::Number(port.into())),
            "expected a port",
        ),
        FieldType::Api | FieldType::ApiKey => {
            if let Some(name) = [SASL_TOKEN, UNKNOWN].into_iter().find(|name| name.eq_ignore_ascii_case(text)) {
                return Ok(vec![Value::Text(Pattern::Exact(name.as_bytes().into()))]);
            }
            let apis = names.catalog.apis();
            let keys = apis.iter().map(|api| (i64::from(api.key.0), api.name.as_str()));
            codes(text, operator, keys, "API")
        }
        FieldType::Code(enumeration) => {
            let codes_of = names.catalog.enumerations().by_name(enumeration);
            let labels = codes_of.into_iter().flat_map(|codes| codes.codes.iter().map(|code| (code.code, &*code.name)));
            if enumeration != "ErrorCode" {
                return codes(text, operator, labels, "name");
            }
            // Logs have the names of exceptions, and the names that errors had in older releases.
            codes(text, operator, labels, "error").map_err(|problem| {
                match names.catalog.enumerations().find_error(text) {
                    Some(error) => format!("unknown error; did you mean {}?", error.name),
                    None => problem,
                }
            })
        }
        FieldType::Flag => Err("expected true or false".to_owned()),
    }
}

/// What a literal stands for in a key, a value or a header.
fn in_record(text: &str, operator: Operator, zone: &Zone) -> Result<Vec<Value>, String> {
    let number = integer(text);
    let plain = Value::Any(Pattern::parse(text, operator, false)?, number);
    let date = Period::parse(text, zone).map(|period| Value::Date(Box::new(period)));
    match date {
        // A year is a number too, but no date equals a number.
        Some(date) if operator.is_ordering() && number.is_some() => Ok(vec![plain, date]),
        Some(date) if operator.is_ordering() => Ok(vec![date]),
        Some(date) if operator == Operator::Equal && number.is_none() => Ok(vec![plain, date]),
        None if operator.is_ordering() && Period::is_meant_by(text) => {
            Err("expected a date such as 2026-11-29 or 2026-11-29T18:49:31Z".to_owned())
        }
        _ => Ok(vec![plain]),
    }
}

/// The codes whose names match, or a code itself.
fn codes<'n>(
    text: &str,
    operator: Operator,
    known: impl Iterator<Item = (i64, &'n str)> + Clone,
    what: &str,
) -> Result<Vec<Value>, String> {
    let searches_names = matches!(operator, Operator::Contains | Operator::Matches);
    if !searches_names && let Some(code) = integer(text) {
        return Ok(vec![Value::Number(code)]);
    }
    let pattern = Pattern::parse(text, operator, true)?;
    let matching = known.clone().filter(|(_, name)| pattern.matches(name.as_bytes()));
    let matching: Vec<Value> = matching.map(|(code, _)| Value::Number(code)).collect();
    if matching.is_empty() {
        let names: Vec<&str> = known.map(|(_, name)| name).collect();
        let hint = did_you_mean(text, names.iter().copied());
        let is_short = hint.is_empty() && names.len() < 10;
        return Err(if is_short { format!("expected {}", names.join(", ")) } else { format!("unknown {what}{hint}") });
    }
    Ok(matching)
}

fn is_number(text: &str) -> bool {
    Literal::new(text.as_bytes(), integer(text)).is_number()
}

/// Parses a decimal or hexadecimal number.
fn integer(text: &str) -> Option<i64> {
    match text.strip_prefix("0x") {
        Some(digits) => i64::from_str_radix(digits, 16).ok(),
        None => text.parse().ok(),
    }
}

/// Parses a topic id as Kafka prints it, or as the hexadecimal UUID of its older logs.
fn parse_id(text: &str) -> Option<TopicId> {
    if let Ok(id) = text.parse::<Hyphenated>() {
        return Some(id.into_uuid().into_bytes());
    }
    uuid_of(text.as_bytes())
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::dissect::uuid_text;

    use super::*;

    #[test]
    fn parses_ids_in_both_notations() {
        // From Python's `base64.urlsafe_b64decode` and `uuid.UUID`.
        let id = 0x7955_9782_9941_43f8_88dc_1a46_2e9d_8126_u128.to_be_bytes();
        assert_eq!(parse_id("eVWXgplBQ_iI3BpGLp2BJg"), Some(id));
        assert_eq!(parse_id("79559782-9941-43f8-88DC-1a462e9d8126"), Some(id));
        for other in
            ["", "orders", "eVWXgplBQ_iI3BpGLp2BJ", "eVWXgplBQ/iI3BpGLp2BJg", "+9559782-9941-43f8-88dc-1a462e9d8126"]
        {
            assert_eq!(parse_id(other), None, "{other}");
        }
        let mut bits = 1_u128;
        for _ in 0..1000 {
            bits = bits.wrapping_mul(0x2360_ed05_1fc6_5da4_4385_df64_9fcc_f645).wrapping_add(1);
            assert_eq!(parse_id(&uuid_text(bits.to_be_bytes())), Some(bits.to_be_bytes()));
        }
    }
}
