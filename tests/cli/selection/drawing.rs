//! Draws filters from the grammar, with the names and values of a capture.

use fastrand::Rng;
use kafkascope_query::filter::{Field, Filter, RowKind, quote};
use kafkascope_query::zone::Zone;
use kafkascope_testing::catalog;
use serde_json::Value as Json;

use super::values::{Entry, Exchange, Name};

/// These paths can also lead to bytes, which JSON has in base64, or to names in the table of fields.
const UNFIT_KEYS: [&str; 12] = [
    "assignment",
    "authBytes",
    "crc",
    "headers",
    "key",
    "metadata",
    "partitions",
    "records",
    "topics",
    "userData",
    "value",
    "version",
];

pub(super) fn parse(text: &str) -> Filter {
    Filter::parse(text, catalog(), &Zone::utc()).unwrap_or_else(|error| panic!("{error}"))
}

/// Most conditions are about one exchange, so that the filter has a chance to match, and to miss it narrowly.
pub(super) fn filter(exchanges: &[Exchange], random: &mut Rng) -> String {
    let with_records: Vec<&Exchange> =
        exchanges.iter().filter(|exchange| exchange.messages().any(|message| !message.records.is_empty())).collect();
    let any = &exchanges[random.usize(..exchanges.len())];
    let exchange = if random.bool() { any } else { random.choice(with_records).unwrap_or(any) };
    let mut drawing = Drawing { exchanges, exchange, random };
    let operands: Vec<String> = (0..drawing.random.usize(1..=3)).map(|_| drawing.expression(2)).collect();
    operands.join(" and ")
}

/// Conditions on the topics, partitions and records of one exchange that has several partitions, some of them negated.
pub(super) fn on_parts<const N: usize>(exchanges: &[Exchange], random: &mut Rng) -> [String; N] {
    const NAMES: [&str; 9] =
        ["topic", "topic", "partition", "partition", "partition", "records", "records.size", "offset", "error"];
    let has_several = |exchange: &&Exchange| exchange.messages().any(|message| message.partitions.len() > 1);
    let exchange = random.choice(exchanges.iter().filter(has_several).collect::<Vec<_>>()).unwrap();
    let entries: Vec<&Entry> = exchange.messages().flat_map(|message| &message.entries).collect();
    let mut condition = || {
        let name = random.choice(NAMES)?;
        let wanted = Name::Field(name.to_owned());
        let value = &random.choice(entries.iter().filter(|entry| entry.name == wanted).collect::<Vec<_>>())?.value;
        let operators: &[&str] = if value.is_i64() { &["=", "=", "!=", ">", "<="] } else { &["=", "=", "!="] };
        (!value.is_null()).then(|| format!("{name}{}{value}", random.choice(operators).unwrap()))
    };
    std::array::from_fn(|_| std::iter::repeat_with(&mut condition).flatten().next().unwrap())
}

/// A filter of three to six such conditions.
pub(super) fn filter_on_parts(exchanges: &[Exchange], random: &mut Rng) -> String {
    let mut operands = on_parts::<6>(exchanges, random)[..random.usize(3..=6)].to_vec();
    while let [.., left, right] = &operands[..] {
        let joined = match random.u8(..8) {
            0 | 1 => format!("({left} or {right})"),
            2 => format!("{left} not ({right})"),
            3 => format!("({left} {right})"),
            _ => format!("{left} {right}"),
        };
        operands.truncate(operands.len() - 2);
        operands.insert(random.usize(..=operands.len()), joined);
    }
    operands.remove(0)
}

struct Drawing<'d> {
    exchanges: &'d [Exchange],
    exchange: &'d Exchange,
    random: &'d mut Rng,
}

impl<'d> Drawing<'d> {
    fn expression(&mut self, depth: u32) -> String {
        match if depth == 0 { u8::MAX } else { self.random.u8(..12) } {
            0 => format!("not {}", self.expression(depth - 1)),
            1 => format!("({} or {})", self.expression(depth - 1), self.expression(depth - 1)),
            2 => format!("({} and {})", self.expression(depth - 1), self.expression(depth - 1)),
            _ => std::iter::repeat_with(|| self.condition()).flatten().next().unwrap(),
        }
    }

    /// Each name has the same chance, however many values it has.
    fn entry(&mut self) -> Option<&'d Entry> {
        let other = &self.exchanges[self.random.usize(..self.exchanges.len())];
        let exchange = if self.random.u8(..8) == 0 { other } else { self.exchange };
        let entries: Vec<&Entry> = exchange.messages().flat_map(|message| &message.entries).collect();
        let kind = self.random.u8(..5);
        let is_of_kind = |entry: &&&Entry| match (&entry.name, kind) {
            (Name::Path(_), 0 | 1) | (Name::Field(_), 2) => true,
            (Name::Field(_), 3 | 4) => !entry.place.is_empty(),
            _ => false,
        };
        let mut names: Vec<&Name> = entries.iter().filter(is_of_kind).map(|entry| &entry.name).collect();
        names.sort();
        names.dedup();
        let name = self.random.choice(names)?;
        self.random.choice(entries.into_iter().filter(|entry| entry.name == *name).collect::<Vec<_>>())
    }

    fn condition(&mut self) -> Option<String> {
        let entry = self.entry()?;
        let name = match &entry.name {
            Name::Field(name) => name.clone(),
            Name::Path(keys) => self.path(keys)?,
        };
        let unit = if ["latency", "throttle", "records.age"].contains(&name.as_str()) { "ns" } else { "" };
        let text = match (&entry.value, entry.value.as_i64(), self.random.u8(..10)) {
            (_, Some(side), _) if name == "type" => if side == 0 { "request" } else { "response" }.to_owned(),
            (_, _, 0) => name,
            (_, Some(number), 1) => format!("{name}>{number}{unit}"),
            (_, Some(number), 2) => format!("{name}<={number}{unit}"),
            (_, Some(number), 3) => format!("({name}>={number}{unit} {name}<{}{unit})", number.checked_add(2)?),
            (_, Some(number), 4) => format!("{name} in {{{number}{unit}..{}{unit}}}", number.checked_add(3)?),
            (_, Some(number), 5) => format!("{name}!={number}{unit}"),
            (_, Some(number), _) => format!("{name}={number}{unit}"),
            // JSON may show these otherwise than they are, and filters compare numbers in records as numbers.
            (Json::String(text), ..) if text.contains(|c: char| c.is_control() || "*<".contains(c)) => return None,
            (Json::String(text), ..) if text.parse::<f64>().is_ok() => return None,
            (Json::String(text), _, 1) => format!("{name} contains {}", quote(text.get(..text.len().min(6))?)),
            (Json::String(text), _, 2) => format!("{name}!={}", quote(text)),
            (Json::String(text), ..) => format!("{name}={}", quote(text)),
            (Json::Null | Json::Bool(_), ..) => format!("{name}={}", entry.value),
            _ => return None,
        };
        // Some names don't take every operator, and some are text or another field to the parser.
        let is_meant = |field: &Field| entry.name.is(field) || *field == Field::Side;
        for rows in [RowKind::Messages, RowKind::Records] {
            let filter = Filter::parse_for(rows, &text, catalog(), &Zone::utc()).ok()?;
            if !filter.conditions.iter().all(|condition| is_meant(&condition.field)) {
                return None;
            }
        }
        Some(text)
    }

    /// Any end of a path.
    fn path(&mut self, keys: &[String]) -> Option<String> {
        let name = keys[self.random.usize(..keys.len())..].join(".");
        let is_in_record =
            ["records.key", "records.value", "headers.key", "headers.value"].iter().any(|end| name.ends_with(end));
        (is_in_record || !UNFIT_KEYS.contains(&keys.last()?.as_str())).then_some(name)
    }
}
