//! Finds the values of fields in the JSON of exchanges, with the help of Kafka's schema files.

use std::collections::{BTreeMap, BTreeSet};

use kafkascope_query::filter::Field;
use kafkascope_testing::project_path;
use serde_json::{Value as Json, json};

const NANOSECONDS_PER_MILLISECOND: i64 = 1_000_000;
const NO_TOPIC_ID: &str = "AAAAAAAAAAAAAAAAAAAAAA";

/// The way to a part of a message. It is empty for the message as a whole.
pub(super) type Place = Vec<Step>;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    Topic(String),
    Partition(i64),
    /// Batches, records and headers are told apart by their positions.
    Batch(usize),
    Record(usize),
    Header(usize),
    /// Stands for the record that a consumer asks for.
    FetchOffset(i64),
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Name {
    /// A field of the table, or a header of records, as filters write it.
    Field(String),
    Path(Vec<String>),
}

/// A value in the units of the parser.
#[derive(Debug, Clone)]
pub(super) struct Entry {
    pub(super) name: Name,
    pub(super) value: Json,
    pub(super) place: Place,
    /// If it is 0, the field is absent.
    pub(super) is_count: bool,
}

/// A partition or a record.
#[derive(Debug, Clone)]
pub(super) struct Row {
    pub(super) place: Place,
    /// The offset of a record in the log.
    pub(super) offset: Option<i64>,
    pub(super) is_control: bool,
    /// Values that only the row has, such as those that a produced record gets from the response. They replace those of
    /// its message.
    pub(super) own: Vec<Entry>,
}

#[derive(Debug, Default)]
pub(super) struct Message {
    pub(super) index: u64,
    pub(super) connection: u64,
    pub(super) is_response: bool,
    pub(super) entries: Vec<Entry>,
    /// The names that its version has fields for.
    pub(super) schema: Vec<Name>,
    pub(super) partitions: Vec<Row>,
    pub(super) records: Vec<Row>,
}

#[derive(Debug)]
pub(super) struct Exchange {
    pub(super) request: Option<Message>,
    pub(super) response: Option<Message>,
}

impl Exchange {
    pub(super) fn messages(&self) -> impl Iterator<Item = &Message> {
        self.request.iter().chain(&self.response)
    }
}

impl Name {
    pub(super) fn is(&self, field: &Field) -> bool {
        Self::matcher(field)(self)
    }

    /// Like [`Name::is`], for many names.
    pub(super) fn matcher(field: &Field) -> impl Fn(&Self) -> bool {
        let field_name = field.to_string();
        move |name| match (name, field) {
            (Self::Path(keys), Field::Path(path)) => {
                let mut ends = keys.iter().rev().zip(path.keys.iter().rev());
                keys.len() >= path.keys.len() && ends.all(|(key, typed)| key.eq_ignore_ascii_case(typed))
            }
            (Self::Path(_), _) | (_, Field::Path(_)) => false,
            (Self::Field(name), _) => *name == field_name,
        }
    }
}

fn entry(name: &str, value: impl Into<Json>, place: &[Step]) -> Entry {
    Entry {
        name: Name::Field(name.to_owned()),
        value: value.into(),
        place: place.to_vec(),
        is_count: name == "records",
    }
}

/// What earlier requests have said about a connection.
#[derive(Default)]
struct Connection {
    introductions: Vec<Entry>,
    session_epoch: i64,
    /// The topics and partitions of its fetch session.
    session: BTreeSet<(String, i64)>,
}

/// Reads the lines of `export --exchanges`. No message says for which groups it fetches, so these come by its number.
pub(super) fn exchanges(lines: &[Json], fetch_groups: &BTreeMap<u64, Json>) -> Vec<Exchange> {
    let mut connections = BTreeMap::<u64, Connection>::new();
    let exchange = |line: &Json| {
        let [mut request, mut response] =
            ["request", "response"].map(|side| line[side].is_object().then(|| read(&line[side])));
        let connection = connections.entry(request.as_ref().or(response.as_ref()).unwrap().connection).or_default();
        if let Some(request) = &mut request {
            connection.learn(&line["request"], request);
            answer_records(request, response.as_ref());
        }
        for message in request.iter_mut().chain(&mut response) {
            message.entries.extend(connection.introductions.iter().cloned());
            let groups = fetch_groups.get(&message.index).into_iter().flat_map(crate::elements);
            message.entries.extend(groups.map(|group| entry("group", group.clone(), &[])));
        }
        Exchange { request, response }
    };
    lines.iter().map(exchange).collect()
}

impl Connection {
    fn learn(&mut self, json: &Json, request: &mut Message) {
        let body = &json["body"];
        if let (Some(name), Some(version)) =
            (body["clientSoftwareName"].as_str(), body["clientSoftwareVersion"].as_str())
        {
            let both = [name.to_owned(), format!("{name} {version}")];
            self.introductions.extend(both.map(|text| entry("software", text, &[])));
        }
        if let Some(user) = body["_authBytes"]["username"].as_str() {
            self.introductions.push(entry("user", user, &[]));
        }
        if json["api"] != "Fetch" {
            return;
        }
        let Some(epoch) = body["sessionEpoch"].as_i64() else { return };
        if epoch != std::mem::replace(&mut self.session_epoch, epoch) + 1 || epoch < 0 {
            self.session.clear();
        }
        let partitions = |key: &str| {
            let topics = body[key].as_array().cloned().unwrap_or_default();
            topics.into_iter().flat_map(|topic| {
                let name = ["_topicId", "topicId", "topic"].iter().find_map(|key| topic[key].as_str()).unwrap();
                let number = |partition: &Json| partition.as_i64().or(partition["partition"].as_i64()).unwrap();
                topic["partitions"]
                    .as_array()
                    .unwrap()
                    .iter()
                    .map(|one| (name.to_owned(), number(one)))
                    .collect::<Vec<_>>()
            })
        };
        self.session.extend(partitions("topics"));
        for forgotten in partitions("forgottenTopicsData") {
            self.session.remove(&forgotten);
        }
        for (topic, _) in &self.session {
            request.entries.push(entry("topic", topic.as_str(), &[Step::Topic(topic.clone())]));
        }
    }
}

/// Gives produced records their offsets in the log, and the errors of their partitions.
fn answer_records(request: &mut Message, response: Option<&Message>) {
    let entries = response.map_or(&[][..], |response| &response.entries);
    for record in &mut request.records {
        let is_error = |entry: &&Entry| entry.name.is(&Field::Error) && record.place.starts_with(&entry.place);
        record.own.extend(entries.iter().filter(is_error).cloned());
        let is_sent = |entry: &&Entry| {
            entry.place == record.place
                && matches!(&entry.name, Name::Path(keys) if keys.ends_with(&["records", "offset"].map(String::from)))
        };
        let sent = request.entries.iter().find(is_sent).unwrap();
        record.own.push(Entry { value: record.offset.into(), ..sent.clone() });
        record.own.push(entry("offset", record.offset, &record.place));
    }
}

fn read(json: &Json) -> Message {
    let is_response = json["type"] == "response";
    let schema_name = format!("{}{}", json["api"].as_str().unwrap(), if is_response { "Response" } else { "Request" });
    let mut reader = Reader {
        definitions: json["apiVersion"].as_i64().map_or_default(|version| definitions(&schema_name, version)),
        time: json["time"].as_str().unwrap().parse::<jiff::Timestamp>().unwrap().as_nanosecond() as i64,
        schema_name,
        message: Message {
            index: json["index"].as_u64().unwrap(),
            connection: json["connection"].as_u64().unwrap(),
            is_response,
            ..Message::default()
        },
    };
    reader.envelope(json);
    reader.object(&json["body"], &[], &[]);
    reader.finish()
}

/// The fields that a version of a message has, by their paths in JSON.
fn definitions(schema_name: &str, version: i64) -> BTreeMap<Vec<String>, Json> {
    let file = project_path(&format!("crates/core/protocol/schemas/messages/{schema_name}.json"));
    let schema: Json = serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap();
    let has_version = |field: &&Json| {
        let versions = field["versions"].as_str().unwrap().replace('+', "-999");
        let (first, last) = versions.split_once('-').unwrap_or((&versions, &versions));
        (first.parse().unwrap()..=last.parse().unwrap()).contains(&version)
    };
    let (mut all, mut structs) = (BTreeMap::new(), vec![(Vec::new(), &schema)]);
    while let Some((outer, structure)) = structs.pop() {
        for field in structure["fields"].as_array().into_iter().flatten().filter(has_version) {
            let (first, rest) = field["name"].as_str().unwrap().split_at(1);
            let path = [&outer[..], &[first.to_lowercase() + rest]].concat();
            let ty = field["type"].as_str().unwrap().trim_start_matches("[]");
            let common = schema["commonStructs"].as_array().into_iter().flatten().find(|common| common["name"] == ty);
            structs.push((path.clone(), common.unwrap_or(field)));
            all.insert(path, field.clone());
        }
    }
    all
}

struct Reader {
    schema_name: String,
    definitions: BTreeMap<Vec<String>, Json>,
    time: i64,
    message: Message,
}

impl Reader {
    fn add(&mut self, name: &str, value: impl Into<Json>, place: &[Step]) {
        self.message.entries.push(entry(name, value, place));
    }

    fn envelope(&mut self, json: &Json) {
        let copied = [("index", "index"), ("size", "size"), ("api", "apiKey"), ("version", "apiVersion")];
        let more = [("correlation_id", "correlationId"), ("connection", "connection"), ("request", "request")];
        for (name, key) in copied.into_iter().chain(more) {
            self.add(name, json[key].clone(), &[]);
        }
        self.add("type", i64::from(self.message.is_response), &[]);
        self.add("client_id", json["clientId"].as_str().filter(|id| !id.is_empty()), &[]);
        self.add("latency", json["latencyMs"].as_f64().map(|latency| (latency * 1e3).round() as i64 * 1000), &[]);
        self.add("fault", (json["faults"] != json!([])).then_some(true), &[]);
    }

    /// The fields of the table that have the values of a field in the body.
    fn meanings(&self, path: &[String]) -> Vec<&'static str> {
        let keys: Vec<&str> = path.iter().map(String::as_str).collect();
        let Some(definition) = self.definitions.get(path) else {
            // It is in a subscription or an assignment, unless it is in a batch.
            return match keys[..] {
                _ if keys.contains(&"records") => Vec::new(),
                [.., "topics" | "topic"] => vec!["topic"],
                [.., "partitions"] => vec!["partition"],
                _ => Vec::new(),
            };
        };
        let ty = definition["type"].as_str().unwrap();
        let has_topic_id = self.definitions.contains_key(&[&path[..path.len() - 1], &["topicId".to_owned()]].concat());
        match (definition["entityType"].as_str(), ty.trim_start_matches("[]"), &keys[..]) {
            (Some("topicName"), ..) | (_, "uuid", [.., "topicId"]) | (_, "string", [.., "topics"]) => vec!["topic"],
            (_, "string", [.., "name" | "topic" | "topicName"]) if has_topic_id => vec!["topic"],
            (_, "int32", [.., "partition" | "partitionId" | "partitionIndex" | "partitionIndexes"]) => {
                vec!["partition"]
            }
            (_, "int32", [.., "partitionData" | "partitionResponses" | "partitions", "index"]) => vec!["partition"],
            (_, _, [.., "partitions"]) if ty == "[]int32" => vec!["partition"],
            (_, _, [.., "key" | "coordinatorKeys"]) if self.schema_name.starts_with("FindCoordinator") => {
                vec!["group", "transaction"]
            }
            (Some("groupId"), ..) | (_, "string", [.., "groupId"]) => vec!["group"],
            (_, "string", [.., "memberId" | "groupInstanceId" | "instanceId"]) => vec!["member"],
            (Some("transactionalId"), ..) => vec!["transaction"],
            (Some("producerId"), ..) => vec!["producer_id"],
            (_, "int64", [.., "offset" | "committedOffset" | "baseOffset" | "fetchOffset"]) => vec!["offset"],
            (_, "int16", [.., key]) if key.to_lowercase().ends_with("errorcode") => vec!["error"],
            (_, _, ["acks"]) => vec!["acks"],
            (_, _, ["throttleTimeMs"]) => vec!["throttle"],
            (_, "records", _) => vec!["records", "codec", "offset", "records.size", "records.age"],
            _ => Vec::new(),
        }
    }

    /// Where a value leads, if it names a topic or a partition.
    fn place_named_by(&self, path: &[String], value: &Json, outer: &[Step]) -> Option<Place> {
        match (&self.meanings(path)[..], value) {
            (["topic"], Json::String(name)) if !name.is_empty() && name != NO_TOPIC_ID => {
                Some(vec![Step::Topic(name.clone())])
            }
            (["partition"], Json::Number(number)) => Some([outer, &[Step::Partition(number.as_i64()?)]].concat()),
            _ => None,
        }
    }

    fn object(&mut self, object: &Json, path: &[String], outer: &[Step]) {
        let Some(members) = object.as_object() else { return };
        let inner = |key: &str| [path, &[key.trim_start_matches('_').to_owned()]].concat();
        let mut place = outer.to_vec();
        // A topic that is sent by id has its name, if that is known.
        for key in ["topicId", "_topicId", "topic", "topicName", "name"] {
            place = self.place_named_by(&inner(key), &object[key], &place).unwrap_or(place);
        }
        for key in ["partition", "partitionId", "partitionIndex", "index"] {
            place = self.place_named_by(&inner(key), &object[key], &place).unwrap_or(place);
        }
        if let Some((kind, name)) = resource_of(&self.schema_name, object) {
            // A search is no part of its own.
            if !members.contains_key("resourceNameFilter") {
                let is_topic = kind == Some("topic");
                place = vec![Step::Topic(if is_topic {
                    name.to_owned()
                } else {
                    format!("{} {name}", object["resourceType"])
                })];
            }
            if let Some(kind) = kind {
                self.add(kind, name, &place);
            }
        }
        for (key, member) in members {
            let ty = self.definitions.get(&inner(key)).map(|field| &field["type"]);
            if ty.is_some_and(|ty| ty == "records") {
                self.batches(member, &inner(key), &place);
            } else if key.ends_with("Base64") || ty.is_some_and(|ty| ty == "bytes") && member.is_string() {
                // Binary data is there, but can't be typed.
                self.member(&json!({}), &inner(key.trim_end_matches("Base64")), &place);
            } else if !key.starts_with('_') || member.is_object() {
                self.member(member, &inner(key), &place);
            }
        }
        // An id also matches the name of its topic.
        if let [Step::Topic(name), ..] = &place[..]
            && object["topicId"].as_str().is_some_and(|id| id != NO_TOPIC_ID)
        {
            self.member(&json!(name), &inner("topicId"), &place);
        }
    }

    fn member(&mut self, member: &Json, path: &[String], place: &[Step]) {
        let mut add_path = |value: Json, is_count| {
            self.message.entries.push(Entry {
                name: Name::Path(path.to_vec()),
                value,
                place: place.to_vec(),
                is_count,
            });
        };
        match member {
            Json::Array(elements) if elements.iter().all(Json::is_object) => {
                let ty = self.definitions.get(path).and_then(|field| field["type"].as_str());
                // An array of structs stands for its length.
                if !elements.is_empty() || ty.is_none_or(|ty| ty.contains(char::is_uppercase)) {
                    add_path(elements.len().into(), true);
                }
                for element in elements {
                    self.object(element, path, place);
                }
            }
            Json::Array(elements) => {
                for element in elements {
                    let place = self.place_named_by(path, element, place).unwrap_or(place.to_vec());
                    self.member(element, path, &place);
                }
            }
            Json::Object(members) if !members.is_empty() => self.object(member, path, place),
            value => {
                add_path(value.clone(), false);
                self.meanings(path).into_iter().for_each(|name| self.meaning(name, value, path, place));
            }
        }
    }

    /// Values such as -1 and the empty text mean that a field of the table is absent.
    fn meaning(&mut self, name: &str, value: &Json, path: &[String], place: &[Step]) {
        match (name, value.as_i64()) {
            ("error", Some(0)) | ("throttle", Some(..=0)) | ("partition" | "producer_id" | "offset", Some(..0)) => {}
            ("throttle", Some(milliseconds)) => self.add(name, milliseconds * NANOSECONDS_PER_MILLISECOND, place),
            ("offset", Some(offset)) if path.last().unwrap() == "fetchOffset" => {
                self.add(name, offset, &[place, &[Step::FetchOffset(offset)]].concat());
            }
            _ if value == "" || value == NO_TOPIC_ID => {}
            ("topic", _) if place.first() != value.as_str().map(|name| Step::Topic(name.to_owned())).as_ref() => {}
            _ => self.add(name, value.clone(), place),
        }
    }

    fn batches(&mut self, batches: &Json, path: &[String], partition: &[Step]) {
        let of_records = [path, &["records".to_owned()]].concat();
        for (position, batch) in batches.as_array().into_iter().flatten().enumerate() {
            let place = [partition, &[Step::Batch(position)]].concat();
            let mut header = batch.clone();
            let records = header.as_object_mut().unwrap().remove("records").unwrap_or_default();
            self.object(&header, path, &place);
            let codec = entry("codec", batch["attributes"].as_i64().map(|attributes| attributes & 7), &place);
            self.add("producer_id", batch["producerId"].as_i64().filter(|id| *id >= 0), &place);
            for (position, record) in records.as_array().into_iter().flatten().enumerate() {
                self.record(record, &of_records, &[&place[..], &[Step::Record(position)]].concat());
            }
            // Transaction markers are never compressed, so they say nothing about the codec of their message.
            match self.message.records.last_mut() {
                Some(marker) if batch["_isControlBatch"] == true => marker.own.push(codec),
                _ => self.message.entries.push(codec),
            }
        }
    }

    fn record(&mut self, record: &Json, path: &[String], place: &[Step]) {
        let mut own = record.clone();
        let headers = own.as_object_mut().unwrap().remove("headers").unwrap_or_default();
        self.object(&own, path, place);
        let mut size = size_of_key_and_value(record);
        for (position, header) in headers.as_array().into_iter().flatten().enumerate() {
            let path = [path, &["headers".to_owned()]].concat();
            self.object(header, &path, &[place, &[Step::Header(position)]].concat());
            let name = format!("records.headers.{}", header["key"].as_str().unwrap());
            // The record has the header, even if its value is null or binary.
            for value in header.get("value").cloned().into_iter().chain([json!({})]) {
                self.add(&name, value, place);
            }
            size += size_of_key_and_value(header);
        }
        self.add("records.size", size, place);
        let timestamp = record["timestamp"].as_i64().filter(|timestamp| *timestamp >= 0);
        self.add("records.age", timestamp.map(|time| self.time - time * NANOSECONDS_PER_MILLISECOND), place);
        let offset = record[if self.message.is_response { "offset" } else { "_logOffset" }].as_i64();
        if self.message.is_response {
            self.add("offset", offset, place);
        }
        let is_control = record.get("_control").is_some();
        self.message.records.push(Row { place: place.to_vec(), offset, is_control, own: Vec::new() });
    }

    fn finish(mut self) -> Message {
        let of_table = self.definitions.keys().flat_map(|path| self.meanings(path));
        let schema =
            of_table.map(|name| Name::Field(name.to_owned())).chain(self.definitions.keys().cloned().map(Name::Path));
        self.message.schema = schema.collect();
        if self.definitions.keys().flatten().any(|key| key.starts_with("resourceName")) {
            self.message.schema.extend(["topic", "group", "transaction"].map(|name| Name::Field(name.to_owned())));
        }
        let is_place = |entry: &&Entry| entry.name.is(&Field::Topic) || entry.name.is(&Field::Partition);
        let places: BTreeSet<Place> =
            self.message.entries.iter().filter(is_place).map(|entry| entry.place.clone()).collect();
        if self.message.schema.iter().any(|name| name.is(&Field::Records)) {
            for place in places.iter().chain([&Place::new()]) {
                let count = self
                    .message
                    .records
                    .iter()
                    .filter(|record| !record.is_control && record.place.starts_with(place))
                    .count();
                self.add("records", count, place);
            }
        }
        let partitions = places.into_iter().filter(|place| matches!(place[..], [Step::Topic(_), Step::Partition(_)]));
        let row = |place| Row { place, offset: None, is_control: false, own: Vec::new() };
        Message { partitions: partitions.map(row).collect(), ..self.message }
    }
}

/// The name of the resource in a setting or an ACL, with the field of filters that has it, if any.
pub(crate) fn resource_of<'j>(schema_name: &str, object: &'j Json) -> Option<(Option<&'static str>, &'j str)> {
    const PREFIXED: i64 = 4;
    let first_of = |keys: &[&str]| keys.iter().find_map(|key| object.get(key));
    let name = first_of(&["resourceName", "resourceNameFilter"])?.as_str().unwrap_or_default();
    let code = first_of(&["resourceType", "resourceTypeFilter"])?.as_i64()?;
    let pattern_type = first_of(&["patternType", "resourcePatternType", "patternTypeFilter"]).and_then(Json::as_i64);
    let is_acl = schema_name.contains("Acls");
    let kind = match (is_acl, code) {
        _ if name.is_empty() || is_acl && (name == "*" || pattern_type == Some(PREFIXED)) => None,
        (_, 2) => Some("topic"),
        (true, 3) | (false, 32) => Some("group"),
        (true, 5) => Some("transaction"),
        _ => None,
    };
    Some((kind, name))
}

fn size_of_key_and_value(object: &Json) -> usize {
    let size = |key: &str| match (object[key].as_str(), object[format!("{key}Base64")].as_str()) {
        (Some(text), _) => text.len(),
        (_, Some(base64)) => base64.trim_end_matches('=').len() * 3 / 4,
        _ => 0,
    };
    size("key") + size("value")
}
