//! The text tree, the web page, the JSON tree and the table of fields say the same about each leaf of a message.
//!
//! Most messages of a capture repeat the structure of an earlier one, so only the first of each kind is compared. With
//! `KAFKASCOPE_THOROUGH`, all are.

use std::collections::{BTreeMap, HashSet};
use std::path::Path;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kafkascope_base::text::display_text;
use kafkascope_testing::{hex, project_path, thoroughness};
use libtest_mimic::Trial;
use serde_json::Value;

/// Few enough for the size limit of a page.
const MESSAGES_PER_PAGE: usize = 60;

/// Large messages take most of the time, and these captures have all kinds of them.
const WITH_LARGE_MESSAGES: [&str; 2] = ["tour.pcapng", "values.pcapng.gz"];

/// A test for a capture, which is read with these options.
pub(crate) fn test(capture: &Path, options: &'static [&'static str]) -> Trial {
    let name = format!("{} has outputs that agree", capture.file_name().unwrap().display());
    let capture = capture.to_owned();
    crate::trial(name, move || check(&capture, options))
}

/// Tests for what the samples lack: mistakes, and records with schemas.
pub(crate) fn other_tests() -> Vec<Trial> {
    let malformed = crate::find(&project_path("tests/data/malformed"));
    let with_schemas = test(&project_path("tests/data/values/values.pcapng.gz"), &["--registry=registry.json"]);
    malformed.iter().map(|capture| test(capture, &[])).chain([with_schemas]).collect()
}

fn check(capture: &Path, options: &[&str]) {
    let run = |command: &str| {
        let arguments: Vec<&str> = command.split(' ').chain(options.iter().copied()).collect();
        String::from_utf8(crate::run(capture, &arguments).stdout).unwrap()
    };
    let mut messages = parse(&run("export"));
    let mut kinds = HashSet::new();
    if thoroughness() == 1 {
        let takes_large_ones = WITH_LARGE_MESSAGES.iter().any(|name| capture.ends_with(name));
        messages.retain(|message| (takes_large_ones || !is_large(message)) && kinds.insert(kind(message)));
    }
    for messages in messages.chunks(MESSAGES_PER_PAGE) {
        let numbers = messages.iter().map(|message| message["index"].to_string()).collect::<Vec<_>>().join(",");
        let [text, page, trees, table] =
            ["show", "show --format html", "export --format tree", "export --table fields"]
                .map(|command| run(&format!("{command} -m {numbers}")));
        let table = parse(&table);
        let mut tables = table.chunk_by(|row, next| row["message"] == next["message"]);
        let mut texts = text.split("\n\n");
        let mut sections = page.split("<section id=").skip(1);
        let mut trees = parse(&trees).into_iter();
        for message in messages {
            let tree = trees.next().unwrap();
            let nodes = nodes(&tree["tree"], texts.next().unwrap());
            let rows = tables.next().unwrap();
            check_table(rows, &nodes, message);
            check_coverage(rows, message);
            match sections.next() {
                Some(section) => check_page(section, &nodes),
                None => assert!(page.len() > 3_000_000, "the page has room for message {}", message["index"]),
            }
        }
    }
}

fn parse(lines: &str) -> Vec<Value> {
    // Unlike the generic `from_str`, this runs the optimized code of `serde_json`.
    lines.lines().map(|line| line.parse().unwrap()).collect()
}

/// Whether a message has hundreds of nodes, like the list of APIs in nearly every capture.
fn is_large(message: &Value) -> bool {
    message["size"].as_u64() > Some(600) || !message["body"]["apiKeys"][10].is_null()
}

/// What messages with the same structure have in common.
fn kind(message: &Value) -> String {
    let [api, version, side] = ["api", "apiVersion", "type"].map(|key| &message[key]);
    let produced_topic = &message["body"]["topicData"][0]["name"];
    let fetched_attributes = &message["body"]["responses"][0]["partitions"][0]["records"][0]["attributes"];
    format!("{api} {version} {side} {produced_topic} {fetched_attributes} {}", message["faults"][0]["path"])
}

/// A node of the JSON tree, and what its line in the text tree has.
struct Node<'t> {
    json: &'t Value,
    name: &'t str,
    shown: &'t str,
    range: String,
    is_in_container: bool,
}

/// The table has compressed data as one row, without the fields of its container.
fn is_compressed(node: &Value) -> bool {
    node["name"] == "compressed" && node["type"] == "bytes"
}

impl Node<'_> {
    /// Faults, empty structs and the empty arrays of records have no children, but no bytes either.
    fn is_leaf(&self) -> bool {
        let is_fault = self.name.starts_with("!!") || self.name.starts_with("...");
        !is_fault && (self.json["children"][0].is_null() || is_compressed(self.json)) && self.json["length"] != 0
    }
}

/// The byte range of a node or row, as text trees print it.
fn range(item: &Value) -> String {
    let [buffer, offset, length] = ["buffer", "offset", "length"].map(|key| item[key].as_u64().unwrap());
    if buffer == 0 { format!("[{offset:#06x}, {length}B]") } else { format!("[z{buffer}:{offset:#06x}, {length}B]") }
}

/// Pairs nodes with lines, which must have the same names, types and ranges.
fn nodes<'t>(root: &'t Value, text: &'t str) -> Vec<Node<'t>> {
    let mut lines = text.lines().skip(1);
    let mut pending = vec![(root, false)];
    let mut nodes = Vec::new();
    while let Some((json, is_in_container)) = pending.pop() {
        let children = json["children"].as_array().unwrap().iter().rev();
        pending.extend(children.map(|child| (child, is_in_container || is_compressed(json))));
        let line = lines.next().unwrap();
        let [mut name, mut ty] = ["name", "type"].map(|key| json[key].as_str().unwrap());
        if name.starts_with("!! ") && !line.contains(name) {
            (name, ty) = fault_in_snake_case(line, name, ty);
        }
        let range = range(json);
        let shown = value_in_line(line, name, ty, &range);
        let shown = shown.unwrap_or_else(|| panic!("expected {name} {ty} {range}: {line}"));
        nodes.push(Node { json, name, shown, range, is_in_container });
    }
    nodes
}

/// The name and the type of a fault in a header or a batch, which only JSON spells as the schema does.
fn fault_in_snake_case<'l>(line: &'l str, json_name: &str, json_type: &str) -> (&'l str, &'l str) {
    let fault = &line[line.find("!! ").unwrap()..];
    let (name, ty) = fault[..=fault.find(':').unwrap()].rsplit_once(' ').unwrap();
    assert_eq!(name.replace('_', ""), json_name.to_lowercase());
    assert_eq!(ty.trim_start_matches("nullable_"), json_type);
    (name, ty)
}

fn value_in_line<'l>(line: &'l str, name: &str, ty: &str, range: &str) -> Option<&'l str> {
    let without_guides = line.split_once("+-- ").map_or(line, |(_, rest)| rest);
    let (value, _) = without_guides.strip_prefix(name)?.trim_start().strip_prefix(ty)?.split_once(range)?;
    Some(value.trim().trim_start_matches("= "))
}

fn check_table(rows: &[Value], nodes: &[Node<'_>], message: &Value) {
    let mut nodes = nodes.iter().filter(|node| !node.is_in_container);
    for row in rows {
        let range = range(row);
        let is_same = |node: &Node<'_>| node.range == range && node.json["type"] == row["type"];
        let node = nodes.find(|node| node.is_leaf() || row["length"] == 0 && is_same(node)).unwrap();
        assert!(is_same(node) && agrees_with_json(row, node.json), "{row}\n{}", node.json);
        assert!(agrees_with_text(row, node.shown), "{row}\n{}", node.shown);
        check_path(row, message);
    }
    assert!(!nodes.any(Node::is_leaf), "message {} lacks rows", message["index"]);
}

/// A number, flag or text as the table has it.
fn as_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// What trees have for an empty part of a message with secrets. The table has its empty bytes instead.
const NOTHING_WITHHELD: &str = "<withheld: 0 bytes>";

fn agrees_with_json(row: &Value, node: &Value) -> bool {
    let is_opaque = node["name"] == "compressed" || node["name"] == "partial_batch";
    let value = node.get("wire").unwrap_or(&node["value"]);
    if row["label"] == "withheld" {
        return row["hex"].is_null()
            && row["value"].is_null()
            && (is_opaque || as_text(value).starts_with("<withheld"));
    }
    if value == NOTHING_WITHHELD {
        return row["length"] == 0 && row["hex"] == "";
    }
    if row["label"] != node["label"] && !matches!(row["label"].as_str(), Some("unreadable" | "fault" | "truncated")) {
        return false;
    }
    let has_same_bytes = |base64: &Value| {
        STANDARD.decode(as_text(base64)).is_ok_and(|bytes| hex(&as_text(&row["hex"])).ends_with(&bytes))
    };
    match row["value"].as_str() {
        None => value.is_null() || has_same_bytes(node.get("valueBase64").unwrap_or(value)),
        Some(text) if node["value"].is_boolean() => text == as_text(&node["value"]),
        Some(text) if matches!(row["type"].as_str(), Some("float" | "double" | "float64")) => {
            text.parse::<f32>().unwrap().total_cmp(&as_text(value).parse().unwrap()).is_eq()
        }
        Some(text) => {
            [value, &node["text"], &node["decoded"], &node["label"]].into_iter().any(|form| as_text(form) == text)
        }
    }
}

fn agrees_with_text(row: &Value, shown: &str) -> bool {
    let Some(hex) = row["hex"].as_str() else { return shown.starts_with("<withheld") };
    if shown == NOTHING_WITHHELD {
        return hex.is_empty();
    }
    // Bytes follow their size, and may be cut.
    let content = match shown.splitn(3, ' ').collect::<Vec<_>>()[..] {
        ["0", "bytes", ..] => return row["value"] == "" || row["length"] == 0,
        [_, "byte" | "bytes", content] => Some(content),
        _ => None,
    };
    let is_in_hex = content.is_some_and(|content| hex.contains(content.split([' ', '…']).next().unwrap()));
    let Some(value) = row["value"].as_str() else {
        return is_in_hex || shown.starts_with("null") || shown.contains("not UTF-8");
    };
    let quoted = display_text(value.as_bytes());
    let shown = content.unwrap_or(shown);
    let is_whole = |form: &str| shown.strip_prefix(form).is_some_and(|rest| rest.is_empty() || rest.starts_with(" ("));
    let is_cut = shown.rsplit_once("\"…").is_some_and(|(start, _)| quoted.starts_with(start));
    // Trees show JSON without its spaces, or in its readable form.
    let is_json = content.is_some() && shown.starts_with(['{', '[']) && serde_json::from_str::<Value>(value).is_ok();
    is_whole(value) || is_whole(&quoted) || is_cut || is_in_hex || is_json
}

/// The path of a number or string leads to it in the message's own JSON, unless that is known to lack it.
fn check_path(row: &Value, message: &Value) {
    /// The JSON of records has what follows from these.
    const OF_RECORDS: [&str; 8] =
        ["attributes", "timestampDelta", "offsetDelta", "timestamp", "baseOffset", "batchLength", "crc", "magic"];
    let [path, ty] = ["path", "type"].map(|key| row[key].as_str().unwrap());
    let name = path.rsplit('.').next().unwrap();
    let is_plain = ty.starts_with("int") || ty.ends_with("string") || ty == "uuid";
    if !is_plain
        || row["value"].is_null()
        || name.starts_with('_')
        || path == "frame.size"
        || path.contains("._decoded")
    {
        return;
    }
    let pointer = format!("/{}", path.replace(['.', '['], "/").replace(']', ""));
    if let Some(value) = message.pointer(&pointer) {
        assert_eq!(row["value"], as_text(value), "{row}");
    } else {
        // JSON leaves out tagged fields that have their default.
        let is_default = matches!(row["value"].as_str(), Some("-1" | "0" | ""));
        assert!(is_default || OF_RECORDS.contains(&name), "{row} isn't in the JSON");
    }
}

/// The rows of each buffer follow each other, and those of the frame are all of its bytes.
fn check_coverage(rows: &[Value], message: &Value) {
    let mut ends = BTreeMap::new();
    for row in rows {
        let end = ends.entry(row["buffer"].as_u64().unwrap()).or_insert(0);
        assert_eq!(row["offset"], *end, "{row}");
        *end += row["length"].as_u64().unwrap();
        assert!(row["hex"].as_str().is_none_or(|hex| row["length"] == hex.len() / 2), "{row}");
    }
    assert!(message["size"] == ends[&0] || !message["gap"].is_null(), "message {}", message["index"]);
}

/// A page has the lines of the text tree in order. It adds bits, cuts long values, and says where it leaves out nodes.
fn check_page(section: &str, nodes: &[Node<'_>]) {
    let mut nodes = nodes.iter();
    let is_complete = !section.contains("data more");
    for item in section.split("<li id=").skip(1) {
        let class = between(item, "class=\"", "\"");
        if class.ends_with(" bits") || class.ends_with(" more") {
            continue;
        }
        let name = between(item, "<b>", "</b>");
        let is_same = |node: &Node<'_>| node.name == name && item.contains(&node.range);
        let node = nodes.find(|node| is_complete || is_same(node)).unwrap();
        let value = between(item, "<code>", "</code>");
        let is_cut = value.strip_suffix('…').is_some_and(|start| node.shown.starts_with(start));
        let has_value = value == node.shown || is_cut || node.shown == "struct" || class.contains("hidden");
        let has_type = node.json["type"] == between(item, "<i>", "</i>");
        assert!(is_same(node) && has_type && has_value, "{item}\n{} {} {}", node.name, node.shown, node.range);
    }
    assert!(!is_complete || nodes.next().is_none(), "the page lacks nodes");
}

/// The unescaped text between two pieces of markup, or nothing.
fn between(html: &str, start: &str, end: &str) -> String {
    const ENTITIES: [(&str, &str); 5] =
        [("&#34;", "\""), ("&#39;", "'"), ("&#60;", "<"), ("&#62;", ">"), ("&#38;", "&")];
    let text = html.split_once(start).and_then(|(_, rest)| rest.split_once(end)).map_or("", |(text, _)| text);
    if !text.contains('&') {
        return text.to_owned();
    }
    ENTITIES.iter().fold(text.to_owned(), |text, (entity, character)| text.replace(entity, character))
}
