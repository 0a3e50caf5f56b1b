//! Writes the messages in a dump of packets or streams.

use std::io::Write;
use std::net::SocketAddr;

use anyhow::bail;
use kafkascope_formats::ndjson::write_faults;
use kafkascope_protocol::dissect::{DecodeOptions, Tree, dissect};
use kafkascope_protocol::explain::Hint;
use kafkascope_protocol::render::json::{JsonWriter, close_bracket};
use kafkascope_protocol::render::tree_formatter::{TreeFormatter, layout_title};
use kafkascope_traffic::conversation::{Envelope, MessageKind};
use kafkascope_traffic::dumps::{Conversations, DumpedMessage};
use serde_json::{Value, json};

use super::printer::Printer;
use super::rules::Conversation;
use super::{with_repairs, write_parts};
use crate::cli::args::{ExplainArgs, ExplainFormat};
use crate::cli::common::{self, End};
use crate::cli::values;

pub(super) fn write(
    found: &Conversations<'_>,
    hint: &Hint,
    arguments: &ExplainArgs,
    mut printer: Printer<'_>,
) -> anyhow::Result<End> {
    let common = printer.common;
    if found.messages.is_empty() && found.pieces.is_empty() {
        bail!("no Kafka messages found: {}", found.notes.join("; "));
    }
    printer.note(&found.notes.join("; "));
    if found.messages.is_empty() {
        let parts = found.pieces.iter().map(|piece| (format!("TCP data of length {}", piece.len()), piece.as_slice()));
        return write_parts(&parts.collect::<Vec<_>>(), hint, arguments, printer);
    }
    common::handle_signals(None)?;
    let mut out = common::output(common, false)?;
    let catalog = common::catalog(common)?;
    let decoding = values::decoding(common)?.with_topics(&found.topics);
    let mut conversation = Conversation::default();
    for (number, DumpedMessage { envelope, frame, .. }) in (1..).zip(&found.messages) {
        let guess =
            envelope.inferred.then(|| "its start or API is guessed, because earlier data is missing".to_owned());
        if let Some(guess) = &guess {
            common::note(&format!("message {number}: {guess}"), common);
        }
        conversation.add(envelope, frame.clone());
        let diagnosis = guess.is_none().then(|| printer.repairer.diagnose(decoding, &envelope.layout, frame)).flatten();
        if arguments.format == ExplainFormat::Json {
            out.write_all(&with_repairs(json_line(decoding, envelope, frame), diagnosis.as_ref()))?;
            continue;
        }
        let ends = known(envelope.client).zip(known(envelope.broker));
        let ends = ends.map(|(client, broker)| format!(", client {client}, broker {broker}")).unwrap_or_default();
        let heading = format!("message {number}, connection {}{ends}", envelope.connection.0);
        if arguments.format == ExplainFormat::Text && found.messages.len() > 1 {
            writeln!(out, "{}# {heading}", if number > 1 { "\n" } else { "" })?;
        }
        let mut tree = Tree::with_options(decoding);
        dissect(&envelope.layout, frame, &mut tree);
        let (name, ty) = match envelope.kind {
            MessageKind::Api { key, version, .. } => layout_title(catalog, &envelope.layout, key, version),
            MessageKind::SaslToken => ("SaslToken".to_owned(), "message".to_owned()),
        };
        let (title, topics) = ((name.as_str(), ty.as_str()), Some(&found.topics));
        let formatter = TreeFormatter { catalog, tree: &tree, frame, title, sample: false, topics, is_brief: false };
        printer.tree(&mut out, &formatter, (&heading, guess.as_slice()), diagnosis.as_ref())?;
    }
    printer.violations(&mut out, &conversation.violations(values::decoding(common)?, &found.topics)?)?;
    printer.finish(&mut out)?;
    out.publish()?;
    Ok(End::Done)
}

fn known(address: SocketAddr) -> Option<String> {
    (!address.ip().is_unspecified()).then(|| address.to_string())
}

/// A line with those keys of `export` that a dump has values for.
fn json_line<'p>(decoding: DecodeOptions<'p>, envelope: &Envelope<'p>, frame: &[u8]) -> Vec<u8> {
    let name = |key| decoding.catalog.api(key).map_or("unknown", |api| &api.name);
    let (api, key, version) = match envelope.kind {
        MessageKind::Api { key, version, .. } => (key.map(name), key.map(|key| key.0), version),
        MessageKind::SaslToken => (Some("SaslToken"), None, None),
    };
    let members = [
        ("connection", Some(json!(envelope.connection.0))),
        ("client", known(envelope.client).map(Value::from)),
        ("broker", known(envelope.broker).map(Value::from)),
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
    write_faults(&mut line, &faults);
    close_bracket(&mut line, b'}');
    line.push(b'\n');
    line
}
