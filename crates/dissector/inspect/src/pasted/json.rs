//! An item as a line of JSON, like those of `export`.

use kafkascope_formats::ndjson::{self, PastedMessage, write_faults, write_unreadable};
use kafkascope_paste::explain::{Candidate, Explained, Finding};
use kafkascope_protocol::dissect::{
    DecodeOptions, Fault, LayoutMatch, Tree, dissect, dissect_payload, dissect_records,
};
use kafkascope_render::json::{JsonWriter, close_bracket, record_part};
use kafkascope_traffic::conversation::{Envelope, MessageKind};
use serde_json::{Value, json};

use super::item::known_address;
use super::{Content, Item, Origin};

impl<'p> Item<'p> {
    /// A line of JSON, with the repairs if it is malformed.
    pub fn json(&self, decoding: DecodeOptions<'p>) -> Vec<u8> {
        let mut line = match &self.content {
            Content::Identified(explained) => identified(explained, decoding, self),
            Content::Dumped { envelope, topics, .. } => dumped(decoding.with_topics(topics), envelope, self),
            Content::Value(origin) => value(origin, decoding, &self.bytes),
        };
        if let Some(diagnosis) = self.diagnosis().filter(|diagnosis| !diagnosis.repairs.is_empty()) {
            line.truncate(line.len().saturating_sub("}\n".len()));
            line.extend(format!(",\"repairs\":{}}}\n", diagnosis.json()).into_bytes());
        }
        line
    }

    /// The faults as its tree has them, where an end that wasn't printed is no mistake.
    fn excused(&self, mut faults: Vec<Fault>) -> Vec<Fault> {
        if let Some(excerpt) = self.excerpt {
            for fault in &mut faults {
                fault.excuse(excerpt);
            }
        }
        faults
    }

    /// The faults in the version that the message should have. It is malformed even if it fits another one.
    fn faults_as_stated(&self, decoding: DecodeOptions<'p>) -> Vec<Fault> {
        let Some(diagnosed) = &self.diagnosed else { return Vec::new() };
        let mut tree = Tree::with_options(DecodeOptions { decoders: None, ..decoding });
        dissect(&diagnosed.layout, &self.bytes, &mut tree);
        tree.faults().to_vec()
    }
}

fn identified<'p>(explained: &Explained<'p>, decoding: DecodeOptions<'p>, item: &Item<'p>) -> Vec<u8> {
    let bytes = item.bytes.as_slice();
    let size = bytes.len();
    let mut line = Vec::new();
    let faults = match &explained.finding {
        Finding::Unknown => return line,
        Finding::Message { fit: LayoutMatch { layout, .. }, .. } | Finding::Response(layout) => {
            let mut faults = ndjson::start_pasted(&mut line, decoding, known(explained), layout, bytes);
            if faults.is_empty() {
                faults = item.faults_as_stated(decoding);
            } else {
                write_unreadable(&mut line, item.diagnosis());
            }
            write_faults(&mut line, &item.excused(faults));
            write_candidates(&mut line, &explained.candidates);
            return line;
        }
        Finding::Payload(plan) => {
            let (name, version) = (&plan.name, plan.version);
            line.extend(format!("{{\"schema\":\"{name}\",\"version\":{version},\"size\":{size},").into_bytes());
            let mut writer = JsonWriter::new(decoding, &mut line);
            dissect_payload(plan, bytes, &mut writer);
            writer.into_faults()
        }
        Finding::Records => {
            line.extend(format!("{{\"schema\":\"record-batch\",\"size\":{size},\"records\":[").into_bytes());
            let mut writer = JsonWriter::new(decoding, &mut line).in_array();
            dissect_records(bytes, &mut writer);
            let faults = writer.into_faults();
            close_bracket(&mut line, b']');
            line.push(b',');
            faults
        }
    };
    if explained.guessed {
        line.extend_from_slice(b"\"guessed\":true,");
    }
    write_faults(&mut line, &item.excused(faults));
    write_candidates(&mut line, &explained.candidates);
    line
}

/// Properties of a request or response that aren't in its bytes.
fn known(explained: &Explained<'_>) -> PastedMessage {
    match &explained.finding {
        Finding::Message { key, version, fit } => PastedMessage {
            key: Some(*key),
            version: Some(*version),
            assumed_version: fit.assumed_version,
            inferred: explained.guessed,
        },
        _ => PastedMessage { inferred: explained.guessed, ..PastedMessage::default() },
    }
}

/// Appends the candidates of a guess and ends the line.
fn write_candidates(line: &mut Vec<u8>, candidates: &[Candidate]) {
    if !candidates.is_empty() {
        line.extend_from_slice(b"\"candidates\":[");
        for Candidate { name, option } in candidates {
            line.extend(format!("{{\"name\":\"{name}\",\"option\":\"{option}\"}},").into_bytes());
        }
        close_bracket(line, b']');
        line.push(b',');
    }
    close_bracket(line, b'}');
    line.push(b'\n');
}

/// A line with those keys of `export` that a dump has values for.
fn dumped<'p>(decoding: DecodeOptions<'p>, envelope: &Envelope<'p>, item: &Item<'p>) -> Vec<u8> {
    let frame = item.bytes.as_slice();
    let name = |key| decoding.catalog.api(key).map_or("unknown", |api| &api.name);
    let (api, key, version) = match envelope.kind {
        MessageKind::Api { key, version, .. } => (key.map(name), key.map(|key| key.0), version),
        MessageKind::SaslToken => (Some("SaslToken"), None, None),
    };
    let members = [
        ("connection", Some(json!(envelope.connection.0))),
        ("client", known_address(envelope.client).map(Value::from)),
        ("broker", known_address(envelope.broker).map(Value::from)),
        ("type", Some(json!(envelope.layout.side.as_str()))),
        ("api", Some(json!(api))),
        ("apiKey", Some(json!(key))),
        ("apiVersion", Some(json!(version))),
        ("size", Some(json!(frame.len() as u64 + u64::from(envelope.layout.truncated)))),
        ("assumedVersion", envelope.assumed_version.map(Value::from)),
        ("guessed", envelope.inferred.then_some(json!(true))),
        ("gap", (envelope.missing > 0).then_some(json!(envelope.missing))),
    ];
    let mut line = vec![b'{'];
    for (key, value) in members {
        if let Some(value) = value {
            line.extend(format!("\"{key}\":{value},").into_bytes());
        }
    }
    let mut writer = JsonWriter::new(decoding, &mut line);
    dissect(&envelope.layout, frame, &mut writer);
    let faults = writer.into_faults();
    write_unreadable(&mut line, item.diagnosis());
    write_faults(&mut line, &faults);
    close_bracket(&mut line, b'}');
    line.push(b'\n');
    line
}

fn value(origin: &Origin, decoding: DecodeOptions<'_>, bytes: &[u8]) -> Vec<u8> {
    let mut line = format!("{{\"schema\":\"record-{}\",\"size\":{},", origin.part.name(), bytes.len()).into_bytes();
    record_part(&mut line, decoding, (&origin.topic, origin.part), bytes);
    close_bracket(&mut line, b'}');
    line.push(b'\n');
    line
}
