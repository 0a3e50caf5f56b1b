//! `kafkascope explain`: decodes pasted bytes.

mod printer;
mod rules;
mod traffic;
mod value;

use std::io::{self, IsTerminal, Read, Write};
use std::path::Path;

use anyhow::{Context, anyhow, bail};
use kafkascope_formats::ndjson::{self, PastedMessage};
use kafkascope_os::files::Output;
use kafkascope_protocol::dissect::{
    DecodeOptions, LayoutMatch, TopicNames, Tree, dissect, dissect_payload, dissect_records,
};
use kafkascope_protocol::explain::{Candidate, Explained, Finding, Hint, api_and_version, explain, explain_response};
use kafkascope_protocol::paste::{self, PasteFormat, PastedBytes, PastedLog, Traffic, parse_log, parse_traffic};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_protocol::render::json::{JsonWriter, close_bracket};
use kafkascope_protocol::render::tree_formatter::{TreeFormatter, layout_title, payload_type};
use kafkascope_protocol::repair::Diagnosis;
use kafkascope_query::log_messages;
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::dumps::conversations;

use self::printer::Printer;
use self::rules::Conversation;
use self::value::TextReading;
use super::args::{Common, ExplainArgs, ExplainFormat};
use super::common::{self, End};
use super::requests::{Paired, Requests};
use super::values;

pub(super) fn run(arguments: &ExplainArgs, common: &Common) -> anyhow::Result<End> {
    let catalog = common::catalog(common)?;
    let hint = hint(arguments, catalog)?;
    // Report invalid schemas before waiting for input.
    values::decoders(common)?;
    let original = input(arguments)?;
    let mut printer = Printer::new(arguments.format, common);
    let (mut input, original) = match paste::decode(&original) {
        Some(text) => (text.into_bytes(), Some(original)),
        None => (original, None),
    };
    let find = |traffic: &Traffic| conversations(catalog, traffic, &hint);
    if let Some(mut found) = find(&parse_traffic(input.get(..MAX_SEARCHED).unwrap_or(&input))?) {
        if input.len() > MAX_SEARCHED {
            found = find(&parse_traffic(&input)?).unwrap_or(found);
        }
        return traffic::write(&found, &hint, arguments, printer);
    }
    refuse_capture(&input)?;
    if hint == Hint::None && input.len() > MAX_SEARCHED {
        input.truncate(MAX_SEARCHED);
        let last = |separator| memchr::memrchr(separator, &input).filter(|end| MAX_SEARCHED - end < 1024);
        let end = last(b'\n').or_else(|| last(b' '));
        input.truncate(end.unwrap_or(MAX_SEARCHED));
        let size = MAX_SEARCHED >> 20;
        let text = format!("only the first {size} MiB are examined, unless you use --request, --response-of or --as");
        common::log(&text);
        printer.note_in_page(&text);
    }
    let errors = if hint == Hint::None { log_messages::explain_messages(catalog, &input) } else { Vec::new() };
    let log = parse_log(&input);
    let origin = value::Origin::new(arguments, common);
    let has_messages = log.as_ref().is_ok_and(PastedLog::has_messages);
    if let Some(text) =
        original.filter(|_| origin.is_certain || hint == Hint::None && !has_messages && errors.is_empty())
    {
        let notation = log.as_ref().ok().map(|log| log.parts.as_slice()).unwrap_or_default();
        match origin.read_text(&text, notation, values::decoding(common)?) {
            TextReading::Itself => {
                let raw = PastedBytes { bytes: text, format: PasteFormat::Raw, missing: Some(0) };
                let hint = Hint::Payload(origin.part.name().to_owned(), None);
                return write_parts(&[(description(&raw), &raw.bytes)], &hint, arguments, printer);
            }
            TextReading::Either if arguments.bytes.is_empty() || arguments.bytes == ["-"] => {
                printer.note("the text itself could also be the data; to read it so, pipe it through `xxd`");
            }
            _ => {}
        }
    }
    let log = match log {
        Ok(log) if errors.is_empty() || log.has_messages() => log,
        Err(error) if errors.is_empty() => {
            return Err(match file_named(arguments) {
                Some(path) => anyhow!("{path} is a file; to read it: kafkascope explain -r {path}"),
                None => error.into(),
            });
        }
        _ => return write_errors(&errors, printer),
    };
    for error in &errors {
        printer.note(error);
    }
    if let Some(error) = &log.skipped {
        printer.note(&format!("skipped a part: {error}"));
    }
    if let Some(first) = log.parts.first() {
        refuse_capture(&first.bytes)?;
    }
    // Packets can also be copied as hex or as arrays.
    if let Some(found) = find(&Traffic::Packets(log.parts.iter().map(|part| part.bytes.clone()).collect())) {
        return traffic::write(&found, &hint, arguments, printer);
    }
    let parts: Vec<_> = log.parts.iter().map(|part| (description(part), part.bytes.as_slice())).collect();
    write_parts(&parts, &hint, arguments, printer)
}

fn refuse_capture(bytes: &[u8]) -> anyhow::Result<()> {
    // Enough for the first block of a compressed file.
    let start = io::Cursor::new(bytes.get(..1 << 20).unwrap_or(bytes).to_vec());
    if !bytes.is_empty() && Captures::new().add_stream("input", start, Reread::No).is_ok() {
        bail!("this is a capture file; to read it: kafkascope show FILE");
    }
    Ok(())
}

/// Identifies and writes the messages in dumps, each of which has a description.
fn write_parts(
    parts: &[(String, &[u8])],
    hint: &Hint,
    arguments: &ExplainArgs,
    mut printer: Printer<'_>,
) -> anyhow::Result<End> {
    let common = printer.common;
    let catalog = common::catalog(common)?;
    common::handle_signals(None)?;
    let mut out = common::output(common, false)?;
    let mut unknown = Vec::new();
    let (mut requests, mut conversation) = (Requests::default(), Conversation::default());
    for (number, (description, all)) in (1..).zip(parts) {
        let part = if parts.len() > 1 { format!("part {number}: ") } else { String::new() };
        common::note(&format!("{part}{description}"), common);
        let segments = match hint {
            Hint::None => requests.split(catalog, all),
            _ => vec![(0..all.len(), None)],
        };
        for (range, paired) in segments {
            let bytes = all.get(range.clone()).unwrap_or_default();
            let is_whole = bytes.len() == all.len();
            let part = Part { name: &part, description, bytes, start: range.start, is_whole, paired };
            let hint =
                paired.map_or_else(|| hint.clone(), |Paired { call, .. }| Hint::ResponseOf(call.0, Some(call.1)));
            part.write(&mut out, &hint, arguments, &mut printer, (&mut unknown, &mut conversation))?;
        }
    }
    printer.violations(&mut out, &conversation.violations(values::decoding(common)?, &TopicNames::default())?)?;
    if unknown.is_empty() || printer.has_messages() || printer.format != ExplainFormat::Html {
        for text in &unknown {
            printer.note_in_page(text);
        }
        printer.finish(&mut out)?;
    }
    values::report(common);
    if !unknown.is_empty() {
        bail!("{}", unknown.join("\nkafkascope: "));
    }
    out.publish()?;
    Ok(End::Done)
}

/// Describes the format and size of a dump.
fn description(pasted: &PastedBytes) -> String {
    let size = pasted.bytes.len();
    let missing = match pasted.missing {
        Some(0) => String::new(),
        Some(missing) => format!("; {missing} more were not printed"),
        None => "; the rest was not printed".to_owned(),
    };
    format!("read as {}: {size} byte{}{missing}", pasted.format, if size == 1 { "" } else { "s" })
}

/// Writes explanations of error messages.
fn write_errors(errors: &[String], mut printer: Printer<'_>) -> anyhow::Result<End> {
    let mut out = common::output(printer.common, false)?;
    for error in errors {
        match printer.format {
            ExplainFormat::Html => printer.note_in_page(error),
            ExplainFormat::Text => writeln!(out, "{error}")?,
            _ => writeln!(out, "{}", serde_json::json!({ "explanation": error }))?,
        }
    }
    printer.finish(&mut out)?;
    out.publish()?;
    Ok(End::Done)
}

/// Consecutive messages of a dump that have the same hint.
struct Part<'a> {
    /// Prefix of notes.
    name: &'a str,
    /// Format and size of the dump.
    description: &'a str,
    bytes: &'a [u8],
    /// Offset in the dump.
    start: usize,
    /// Whether this is the whole dump.
    is_whole: bool,
    paired: Option<Paired>,
}

impl Part<'_> {
    fn write(
        &self,
        out: &mut Output,
        hint: &Hint,
        arguments: &ExplainArgs,
        printer: &mut Printer<'_>,
        (unknown, conversation): (&mut Vec<String>, &mut Conversation<'static>),
    ) -> anyhow::Result<()> {
        let common = printer.common;
        let catalog = common::catalog(common)?;
        let decoding = values::decoding(common)?;
        let origin = value::Origin::new(arguments, common);
        if origin.is_certain || matches!(hint, Hint::Payload(name, _) if name == origin.part.name()) {
            return origin.write(out, (self.bytes, self.description), decoding, printer).map(drop);
        }
        let response = self.paired.map(|it| explain_response(catalog, self.bytes, it.call, it.has_size));
        let others = response.is_none().then(|| explain(catalog, self.bytes, hint)).transpose()?;
        let others = others.map(|messages| messages.showing_secrets(decoding.show_secrets));
        let mut findings = response.into_iter().chain(others.into_iter().flatten()).peekable();
        // A guess is less likely than a value that the user has schemas for.
        let is_open = |explained: &Explained<'_>| explained.guessed || matches!(explained.finding, Finding::Unknown);
        let may_be_value = *hint == Hint::None && self.is_whole && findings.peek().is_none_or(is_open);
        if may_be_value && origin.write(out, (self.bytes, self.description), decoding, printer)? {
            return Ok(());
        }
        let mut is_one = None;
        if let (Hint::ResponseOf(key, _), None) = (hint, &arguments.response_of) {
            let name = catalog.api(*key).map_or("", |api| &api.name);
            printer.note(&format!("{}decoded as the response to the {name} request before it", self.name));
        }
        for explained in findings {
            let is_one = *is_one.get_or_insert(self.is_whole && explained.end == self.bytes.len());
            let bytes = self.bytes.get(explained.start..explained.end).unwrap_or_default();
            let (start, end) = (self.start + explained.start, self.start + explained.end);
            let place = if is_one { String::new() } else { format!("bytes {start} to {end}: ") };
            let place = format!("{}{place}", self.name);
            if matches!(explained.finding, Finding::Unknown) {
                let value = value::hint(bytes).filter(|_| is_one).unwrap_or_default();
                unknown.push(format!("{place}{}{value}", not_kafka(&explained.remarks)));
                continue;
            }
            for remark in &explained.remarks {
                common::note(&format!("{place}{remark}"), common);
            }
            let layout = match &explained.finding {
                Finding::Message { key, version, fit } if !explained.guessed || self.paired.is_some() => {
                    conversation.add_pasted((*key, *version), fit, bytes);
                    Some(fit.layout)
                }
                _ => None,
            };
            let layout = explained.stated.or(layout.filter(|layout| layout.has_size));
            let diagnosis = layout.and_then(|layout| printer.repairer.diagnose(decoding, &layout, bytes));
            if printer.format == ExplainFormat::Json {
                out.write_all(&with_repairs(json(&explained, decoding, bytes), diagnosis.as_ref()))?;
                continue;
            }
            let (heading, notes) = (format!("{place}{}", self.description), &explained.remarks);
            with_formatter(&explained, decoding, bytes, |tree| {
                printer.tree(out, tree, (&heading, notes), diagnosis.as_ref())
            })?;
        }
        Ok(())
    }
}

/// Returns the argument if it is the name of a file.
fn file_named(arguments: &ExplainArgs) -> Option<&str> {
    let [path] = arguments.bytes.as_slice() else { return None };
    Path::new(path).is_file().then_some(path.as_str())
}

/// Explains why bytes aren't decoded, and what to do.
fn not_kafka(remarks: &[String]) -> String {
    let why = if remarks.is_empty() { String::new() } else { format!(": {}", remarks.join("; ")) };
    let options = "--response-of API[:VERSION], --request or --as NAME";
    format!("not recognized as a Kafka message{why}; to decode it anyway, use {options}")
}

/// Length of unidentified input that can be examined within a second.
const MAX_SEARCHED: usize = 8 << 20;
/// Maximum length of the input, in any notation.
const MAX_INPUT: u64 = 256 << 20;

fn input(arguments: &ExplainArgs) -> anyhow::Result<Vec<u8>> {
    if let Some(path) = &arguments.read {
        return kafkascope_base::small_file::read(path, MAX_INPUT)
            .with_context(|| format!("cannot read {}", path.display()));
    }
    if !arguments.bytes.is_empty() && arguments.bytes != ["-"] {
        return Ok(arguments.bytes.join(" ").into_bytes());
    }
    if io::stdin().is_terminal() && arguments.bytes.is_empty() {
        bail!("no bytes: pass them as arguments, with -r FILE, or on standard input");
    }
    let mut bytes = Vec::new();
    io::stdin().lock().take(MAX_INPUT + 1).read_to_end(&mut bytes).context("cannot read standard input")?;
    if bytes.len() as u64 > MAX_INPUT {
        bail!("standard input is larger than {} MiB; to read a capture, use `kafkascope show`", MAX_INPUT >> 20);
    }
    Ok(bytes)
}

fn hint(arguments: &ExplainArgs, catalog: &Catalog) -> anyhow::Result<Hint> {
    if let Some(text) = &arguments.response_of {
        let Some((api, version)) = api_and_version(catalog, text) else {
            bail!("--response-of {text}: expected the name or key of an API, with or without a version: Metadata:12");
        };
        return Ok(Hint::ResponseOf(api.key, version));
    }
    if let Some(text) = &arguments.payload {
        let (name, version) = match text.split_once(':') {
            Some((name @ ("key" | "value"), _)) => (name, None),
            Some((name, version)) => (name, Some(version.parse().with_context(|| format!("--as {text}"))?)),
            None => (text.as_str(), None),
        };
        return Ok(Hint::Payload(name.to_owned(), version));
    }
    Ok(if arguments.request { Hint::Request } else { Hint::None })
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

/// A line of JSON, as `export` prints it.
fn json(explained: &Explained<'_>, decoding: DecodeOptions<'_>, bytes: &[u8]) -> Vec<u8> {
    let size = bytes.len();
    let mut line = Vec::new();
    let faults = match &explained.finding {
        Finding::Unknown => return line,
        Finding::Message { fit: LayoutMatch { layout, .. }, .. } | Finding::Response(layout) => {
            ndjson::write_pasted(&mut line, decoding, known(explained), layout, bytes);
            // The last member follows.
            line.truncate(line.len().saturating_sub("}\n".len()));
            line.push(b',');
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
    ndjson::write_faults(&mut line, &faults);
    write_candidates(&mut line, &explained.candidates);
    line
}

/// Adds the repairs of a malformed message to its line of JSON.
fn with_repairs(mut line: Vec<u8>, diagnosis: Option<&Diagnosis>) -> Vec<u8> {
    if let Some(diagnosis) = diagnosis.filter(|diagnosis| !diagnosis.repairs.is_empty()) {
        line.truncate(line.len().saturating_sub("}\n".len()));
        line.extend(format!(",\"repairs\":{}}}\n", diagnosis.json()).into_bytes());
    }
    line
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

/// Decodes bytes and passes their tree to a function.
fn with_formatter(
    explained: &Explained<'_>,
    decoding: DecodeOptions<'_>,
    bytes: &[u8],
    write: impl FnOnce(&TreeFormatter<'_, '_>) -> io::Result<()>,
) -> io::Result<()> {
    let mut tree = Tree::with_options(decoding);
    let (name, ty) = match &explained.finding {
        Finding::Unknown => return Ok(()),
        Finding::Message { fit: LayoutMatch { layout, .. }, .. } | Finding::Response(layout) => {
            dissect(layout, bytes, &mut tree);
            let known = known(explained);
            layout_title(decoding.catalog, layout, known.key, known.version)
        }
        Finding::Payload(plan) => {
            dissect_payload(plan, bytes, &mut tree);
            (plan.name.to_string(), payload_type(plan))
        }
        Finding::Records => {
            dissect_records(bytes, &mut tree);
            ("Records".to_owned(), "records".to_owned())
        }
    };
    tree.count_problems(bytes);
    let title = (name.as_str(), ty.as_str());
    let formatter = TreeFormatter {
        catalog: decoding.catalog,
        tree: &tree,
        frame: bytes,
        title,
        sample: false,
        topics: None,
        is_brief: false,
    };
    write(&formatter)
}
