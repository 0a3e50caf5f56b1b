//! Computes the figures of `stats` from the messages and batches that `export` selects.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::text;
use crate::json_lines;

/// The codes in the test's captures that are steps of the protocol.
const ROUTINE: [&str; 2] = ["MEMBER_ID_REQUIRED", "UNSUPPORTED_VERSION"];
/// The times in `export` are cut to microseconds, so each may be off by this many milliseconds.
const ROUNDING: f64 = 0.001;
/// The manual promises percentiles within 1 %.
const PERCENTILE_ERROR: f64 = 0.01;

#[derive(Debug)]
pub(super) enum Expected {
    Exactly(Value),
    /// A list with these texts, in any order.
    Names(BTreeSet<String>),
    /// A number, and by how much it may be off.
    About(f64, f64),
}

impl Expected {
    pub(super) fn agrees_with(&self, value: &Value) -> bool {
        match self {
            Self::Exactly(expected) => expected == value,
            Self::Names(names) => value.as_array().is_some_and(|list| texts(list) == *names),
            Self::About(expected, error) => value.as_f64().is_some_and(|number| (number - expected).abs() <= *error),
        }
    }
}

fn exactly(value: impl Into<Value>) -> Expected {
    Expected::Exactly(value.into())
}

fn texts<'v>(values: impl IntoIterator<Item = &'v Value>) -> BTreeSet<String> {
    values.into_iter().filter_map(|value| Some(value.as_str()?.to_owned())).collect()
}

fn sum(rows: &[&Value], key: &str) -> u64 {
    rows.iter().map(|row| row[key].as_u64().unwrap()).sum()
}

fn numbers(rows: &[&Value], key: &str) -> Vec<f64> {
    rows.iter().filter_map(|row| row[key].as_f64()).collect()
}

fn having<'v>(rows: &[&'v Value], key: &str, value: impl Into<Value>) -> Vec<&'v Value> {
    let value = value.into();
    rows.iter().copied().filter(|row| row[key] == value).collect()
}

fn percentile(mut values: Vec<f64>, percent: usize) -> Expected {
    values.sort_by(f64::total_cmp);
    match values.get((values.len() * percent).div_ceil(100).saturating_sub(1)) {
        Some(value) => Expected::About(*value, value * PERCENTILE_ERROR + 2.0 * ROUNDING),
        None => exactly(Value::Null),
    }
}

fn rows_of(line: &str) -> Vec<Value> {
    json_lines(text(line))
}

pub(super) struct Selection {
    messages: Vec<Value>,
    batches: Vec<Value>,
    /// The batches that were produced, also those in the range that the filter leaves out.
    produced: Vec<Value>,
}

impl Selection {
    /// Both are arguments with the capture: those that select, and those of the range alone.
    pub(super) fn export(arguments: &str, range: &str) -> Self {
        let fields = "index,time_ns,type,api,version,size,client_id,client_ip,broker,connection,software,error,topic,\
                      replicated,queued_ms,waited_ms,delay_ms,transfer_ms,rtt_ms,proxy_time_ms,latency_ms";
        Self {
            messages: rows_of(&format!("export --fields {fields} {arguments}")),
            batches: rows_of(&format!("export --table batches {arguments}")),
            produced: rows_of(&format!("export --table batches -f api=Produce {range}")),
        }
    }

    /// A figure of the overview's `total`.
    pub(super) fn total(&self, key: &str) -> Value {
        let messages = Vec::from_iter(&self.messages);
        let times = || messages.iter().map(|message| message["time_ns"].as_i64().unwrap());
        let time = |nanoseconds: Option<i64>| kafkascope::Time::from_nanoseconds(nanoseconds.unwrap()).to_string();
        match (key, of_messages(&messages, key)) {
            ("start", _) => json!(time(times().min())),
            ("end", _) => json!(time(times().max())),
            ("connections", _) => {
                json!(messages.iter().map(|it| it["connection"].as_u64()).collect::<BTreeSet<_>>().len())
            }
            (_, Some(Expected::Exactly(value))) => value,
            _ => panic!("say how to count {key}"),
        }
    }

    /// `None` if it isn't known how to compute the figure.
    pub(super) fn expected(&self, table: &str, row: &Value, key: &str) -> Option<Expected> {
        let all = Vec::from_iter(&self.messages);
        match table {
            // An attempt to connect has no messages to count.
            "connection" if row["connection"].is_null() => {
                Some(exactly(if key == "client_id" { json!([]) } else { Value::Null }))
            }
            "api" | "broker" | "connection" => of_messages(&having(&all, table, row[table].clone()), key),
            "client" => of_messages(&having(&all, "client_id", row["client_id"].clone()), key),
            "error" => {
                let has_code =
                    |message: &&Value| message["error"].as_array().is_some_and(|all| all.contains(&row["error"]));
                let messages: Vec<&Value> = all.into_iter().filter(has_code).collect();
                of_error(&messages, row["error"].as_str()?, key)
            }
            "topic" | "partition" => self.of_place(row, key),
            _ => None,
        }
    }

    fn message(&self, batch: &Value) -> Option<&Value> {
        self.messages.iter().find(|message| message["index"] == batch["message"])
    }

    /// The figures of a topic, or of one of its partitions.
    fn of_place(&self, row: &Value, key: &str) -> Option<Expected> {
        let of_topic = having(&Vec::from_iter(&self.batches), "topic", row["topic"].clone());
        let all =
            row.get("partition").map_or(of_topic.clone(), |number| having(&of_topic, "partition", number.clone()));
        let role = |batch: &Value| match self.message(batch) {
            Some(message) if message["replicated"] == true => "replicated",
            _ if batch["type"] == "request" => "produced",
            _ => "fetched",
        };
        let in_role = |batches: &[&'_ Value], wanted: &str, key: &str| {
            let chosen = batches.iter().copied().filter(|batch| role(batch) == wanted);
            // Transaction markers take bytes, but aren't records.
            sum(&chosen.filter(|batch| key == "size" || batch["control"] == false).collect::<Vec<_>>(), key)
        };
        let with_records = having(&all, "control", false);
        let clients = |api: &str, side: &str| {
            let messages = having(&having(&Vec::from_iter(&self.messages), "api", api), "type", side);
            let has_topic =
                |message: &&Value| message["topic"].as_array().is_some_and(|all| all.contains(&row["topic"]));
            let of_applications = having(&messages, "replicated", false).into_iter().filter(has_topic);
            Expected::Names(texts(of_applications.map(|message| &message["client_id"])))
        };
        Some(match key {
            "records_produced" | "records_fetched" | "records_replicated" => {
                exactly(in_role(&all, key.trim_start_matches("records_"), "records"))
            }
            "bytes" => exactly(sum(&all, "size")),
            "bytes_in" => exactly(in_role(&all, "produced", "size")),
            "bytes_out" => exactly(in_role(&all, "fetched", "size")),
            "bytes_replicated" => exactly(in_role(&all, "replicated", "size")),
            "batches" => exactly(with_records.len()),
            "batch_bytes" => exactly(sum(&with_records, "size").checked_div(with_records.len() as u64)),
            "codecs" => Expected::Names(texts(with_records.iter().map(|batch| &batch["codec"]))),
            "producers" => clients("Produce", "request"),
            "consumers" => clients("Fetch", "response"),
            "share_percent" => {
                let counts = ["produced", "fetched", "replicated"].map(|wanted| {
                    [&all, &of_topic].map(|batches| f64::from(in_role(batches, wanted, "records") as u32))
                });
                let share = counts.iter().find(|[_, whole]| *whole > 0.0).map(|[part, whole]| 100.0 * part / whole);
                // It has one decimal.
                share.map_or(exactly(Value::Null), |share| Expected::About(share, 0.05))
            }
            "end_to_end_p50_ms" | "end_to_end_p99_ms" => {
                let fetched = with_records.iter().filter(|batch| role(batch) == "fetched");
                percentile(
                    fetched.flat_map(|batch| self.end_to_end(batch)).collect(),
                    if key.contains("p50") { 50 } else { 99 },
                )
            }
            _ => return None,
        })
    }

    /// The milliseconds from producing to fetching, for each record of a fetched batch.
    fn end_to_end(&self, fetched: &Value) -> Vec<f64> {
        let is_same =
            |batch: &&Value| ["topic", "partition", "base_offset"].iter().all(|key| batch[key] == fetched[key]);
        let Some(produced) = self.produced.iter().find(is_same) else { return Vec::new() };
        // Both are within one hour.
        let milliseconds = |batch: &Value| {
            let (minutes, seconds) = batch["time"].as_str().unwrap()[14..26].split_once(':').unwrap();
            (minutes.parse::<f64>().unwrap() * 60.0 + seconds.parse::<f64>().unwrap()) * 1000.0
        };
        vec![milliseconds(fetched) - milliseconds(produced); sum(&[fetched], "records") as usize]
    }
}

/// The figures of an API, a broker, a client or a connection.
fn of_messages(messages: &[&Value], key: &str) -> Option<Expected> {
    let names = |key: &str| Expected::Names(texts(messages.iter().map(|message| &message[key])));
    let requests = having(messages, "type", "request");
    Some(match key {
        "requests" => exactly(requests.len()),
        "responses" => exactly(messages.len() - requests.len()),
        "errors" => {
            let is_serious = |code: &Value| !ROUTINE.contains(&code.as_str().unwrap());
            let codes = messages.iter().filter_map(|message| message["error"].as_array());
            exactly(codes.filter(|codes| codes.iter().any(is_serious)).count())
        }
        "bytes" => exactly(sum(messages, "size")),
        "p50_ms" | "p95_ms" | "p99_ms" => percentile(numbers(messages, "delay_ms"), key[1..3].parse().unwrap()),
        "latency_p50_ms" | "latency_p95_ms" | "latency_p99_ms" => {
            percentile(numbers(messages, "latency_ms"), key["latency_p".len()..][..2].parse().unwrap())
        }
        "max_ms" | "latency_max_ms" | "rtt_ms" => {
            let (field, extreme): (_, fn(f64, f64) -> f64) = match key {
                "max_ms" => ("delay_ms", f64::max),
                "latency_max_ms" => ("latency_ms", f64::max),
                _ => ("rtt_ms", f64::min),
            };
            let value = numbers(messages, field).into_iter().reduce(extreme);
            value.map_or(exactly(Value::Null), |value| Expected::About(value, ROUNDING))
        }
        "queued_total_ms" | "waited_total_ms" | "delay_total_ms" | "transfer_total_ms" => {
            let parts = numbers(messages, &key.replace("_total", ""));
            let error = ROUNDING * f64::from(parts.len() as u32 + 1);
            if parts.is_empty() { exactly(Value::Null) } else { Expected::About(parts.iter().sum(), error) }
        }
        "proxy_mean_ms" | "proxy_max_ms" if numbers(messages, "proxy_time_ms").is_empty() => exactly(Value::Null),
        "client_id" => names("client_id"),
        "addresses" => names("client_ip"),
        "software" => {
            let greetings = having(&requests, "api", "ApiVersions");
            Expected::Names(texts(greetings.iter().map(|request| &request["software"])))
        }
        "versions" => {
            let version = |request: &&Value| format!("{} v{}", request["api"].as_str().unwrap(), request["version"]);
            Expected::Names(requests.iter().map(version).collect())
        }
        // All clients in these captures are of Kafka 4.
        "oldest" => exactly(json!([])),
        _ => return None,
    })
}

fn of_error(responses: &[&Value], code: &str, key: &str) -> Option<Expected> {
    let names = |key: &str| Expected::Names(texts(responses.iter().map(|response| &response[key])));
    Some(match key {
        "count" => exactly(responses.len()),
        "routine" => exactly(if ROUTINE.contains(&code) { responses.len() } else { 0 }),
        "apis" => names("api"),
        "clients" => names("client_id"),
        _ => return None,
    })
}
