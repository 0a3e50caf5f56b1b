//! Turns YAML into properties, as Spring Boot does: `spring.kafka.bootstrap-servers[0]`.

use std::collections::BTreeMap;
use std::rc::Rc;

use saphyr_parser::{Event, Parser, ScalarStyle};

use super::Setting;

const MAX_DEPTH: usize = 64;
/// For all keys and values. A few aliases can stand for gigabytes.
const MAX_SIZE: usize = 16 << 20;
/// What a node counts besides its text.
const NODE_SIZE: usize = 64;

/// The leaves below a node. Each path starts with `.` or `[`; that of a scalar is empty.
type Leaves = Rc<Vec<Setting>>;

#[derive(Clone)]
enum Node {
    Scalar(Rc<str>),
    Sequence(Rc<Vec<Node>>),
    Mapping(Rc<BTreeMap<Rc<str>, Leaves>>),
}

/// Returns the settings of each document. Errors don't quote the text, which has passwords.
pub(super) fn documents(text: &str) -> Result<Vec<Vec<Setting>>, String> {
    parse(text).or_else(|error| parse(&without_maven_tokens(text)).map_err(|_| error))
}

/// Source files have values like `@project.version@`, which are only valid once Maven has replaced them.
fn without_maven_tokens(text: &str) -> String {
    let words = text.split_inclusive([' ', '\n']).map(|word| {
        let token = word.strip_prefix('@').and_then(|rest| rest.split_once('@'));
        token.map_or_else(|| word.to_owned(), |(name, rest)| format!("${{@{name}@}}{rest}"))
    });
    words.collect()
}

fn parse(text: &str) -> Result<Vec<Vec<Setting>>, String> {
    let (mut documents, mut room) = (Vec::new(), Room(MAX_SIZE));
    // Nodes come with their depth, which aliases add to.
    let mut anchors = BTreeMap::<usize, (Node, usize)>::new();
    let mut open = Vec::<(usize, Vec<Node>, usize)>::new();
    for event in Parser::new_from_str(text) {
        let (event, span) = event.map_err(|error| {
            let cause = error.info().split(": `").next().unwrap_or_default();
            // Spring's parser is less strict about this than the standard.
            let hint =
                if cause.contains("indentation") { "; indent a continued value further than its key" } else { "" };
            format!("line {}: invalid YAML: {cause}{hint}", error.marker().line())
        })?;
        let failed = |cause: &str| format!("line {}: {cause}", span.start.line());
        room.take(0)?;
        let (anchor, (node, depth)) = match event {
            Event::Scalar(text, style, anchor, _) => {
                let is_null = style == ScalarStyle::Plain && matches!(&*text, "~" | "null" | "Null" | "NULL");
                (anchor, (Node::Scalar(if is_null { "" } else { &text }.into()), 0))
            }
            Event::Alias(anchor) => {
                (0, anchors.get(&anchor).ok_or_else(|| failed("an alias contains itself"))?.clone())
            }
            Event::SequenceStart(anchor, _) | Event::MappingStart(anchor, _) => {
                open.push((anchor, Vec::new(), 0));
                continue;
            }
            Event::SequenceEnd | Event::MappingEnd => {
                let Some((anchor, items, depth)) = open.pop() else { continue };
                let node =
                    if event == Event::MappingEnd { room.mapping(&items)? } else { Node::Sequence(items.into()) };
                (anchor, (node, depth + 1))
            }
            _ => continue,
        };
        if open.len() + depth > MAX_DEPTH {
            return Err(failed(&format!("the YAML is nested more than {MAX_DEPTH} levels deep")));
        }
        anchors.insert(anchor, (node.clone(), depth));
        match (open.last_mut(), node) {
            (Some((_, items, deepest)), node) => {
                items.push(node);
                *deepest = depth.max(*deepest);
            }
            (None, Node::Scalar(text)) if text.is_empty() => {}
            (None, node @ Node::Mapping(_)) => {
                let mut leaves = Vec::new();
                room.flatten(&node, "", &mut leaves)?;
                let setting = |(path, value): Setting| (path.trim_start_matches('.').to_owned(), value);
                documents.push(leaves.into_iter().map(setting).collect());
            }
            (None, _) => return Err(failed("expected YAML with lines like KEY: VALUE")),
        }
    }
    Ok(documents)
}

/// The bytes that may still be produced.
struct Room(usize);

impl Room {
    fn take(&mut self, bytes: usize) -> Result<(), String> {
        let rest = self.0.checked_sub(bytes + NODE_SIZE);
        self.0 = rest.ok_or_else(|| format!("the YAML expands to more than {} MiB", MAX_SIZE >> 20))?;
        Ok(())
    }

    /// `items` are keys and values in turn. A key of the mapping itself replaces the whole of a merged one.
    fn mapping(&mut self, items: &[Node]) -> Result<Node, String> {
        let mut entries = BTreeMap::new();
        for [key, value] in items.as_chunks().0 {
            let Node::Scalar(key) = key else { continue };
            self.take(key.len())?;
            if &**key != "<<" {
                let mut leaves = Vec::new();
                self.flatten(value, "", &mut leaves)?;
                entries.insert(key.clone(), Rc::new(leaves));
                continue;
            }
            let merged = if let Node::Sequence(items) = value { items.as_slice() } else { std::slice::from_ref(value) };
            for node in merged {
                let Node::Mapping(mapping) = node else { return Err("invalid YAML: << needs a mapping".into()) };
                self.take(0)?;
                for (key, leaves) in mapping.iter() {
                    self.take(key.len())?;
                    entries.entry(key.clone()).or_insert_with(|| leaves.clone());
                }
            }
        }
        Ok(Node::Mapping(entries.into()))
    }

    fn flatten(&mut self, node: &Node, path: &str, into: &mut Vec<Setting>) -> Result<(), String> {
        self.take(path.len())?;
        match node {
            Node::Scalar(text) => {
                self.take(text.len())?;
                into.push((path.to_owned(), text.to_string()));
            }
            Node::Sequence(items) => {
                for (index, item) in items.iter().enumerate() {
                    self.flatten(item, &format!("{path}[{index}]"), into)?;
                }
            }
            Node::Mapping(entries) => {
                for (key, leaves) in entries.iter() {
                    self.take(0)?;
                    let dot = if key.starts_with('[') { "" } else { "." };
                    for (rest, value) in leaves.iter() {
                        self.take(path.len() + key.len() + rest.len() + value.len())?;
                        into.push((format!("{path}{dot}{key}{rest}"), value.clone()));
                    }
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn flat(text: &str) -> String {
        let line =
            |it: &Vec<Setting>| it.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(" ");
        documents(text).map_or_else(|error| error, |all| all.iter().map(line).collect::<Vec<_>>().join("|"))
    }

    #[test]
    fn flattens_as_spring_does() {
        for (text, expected) in [
            ("a:\n  b: c:1 # d\n  '[e.f]': >-\n    g\n  h:", "a[e.f]=g a.b=c:1 a.h="),
            ("a: [b, {c: 010}]\n---\n---\na: ~", "a[0]=b a[1].c=010|a="),
            ("a: &a {b: {c: 1}, d: 2}\ne: {b: {f: 3}, <<: [*a, {d: 4}]}", "a.b.c=1 a.d=2 e.b.f=3 e.d=2"),
            ("a: @project.version@\n", "a=${@project.version@}"),
            ("a: b\nc: `sesame", "line 2: invalid YAML: unexpected character"),
            ("a: &a [*a]", "line 1: an alias contains itself"),
            ("a=b", "line 1: expected YAML with lines like KEY: VALUE"),
        ] {
            assert_eq!(flat(text), expected);
        }
    }

    #[test]
    fn limits_what_aliases_stand_for() {
        for (value, expected) in [("[*, *, *, *]", "16 MiB"), ("{a: *, b: *}", "16 MiB"), ("[*]", "64 levels")] {
            let levels = if value == "[*]" { 5000 } else { 50 };
            let line = |n: usize| format!("k{n}: &{n} {}\n", value.replace('*', &format!("*{} ", n - 1)));
            let error = flat(&format!("k: &0 x\n{}", (1..levels).map(line).collect::<String>()));
            assert!(error.contains(expected), "{error}");
        }
    }

    #[test]
    fn errors_of_random_text_quote_nothing() {
        let mut random = fastrand::Rng::with_seed(1);
        let parts = ["ü", "ü: ", "\n", "  ", "- ", "&ü ", "*ü ", "<<: ", "[", "]", "{", "}", "---", "'", "@", "|", "!"];
        for _ in 0..3000 {
            let text: String = (0..random.usize(..14)).map(|_| random.choice(parts).unwrap()).collect();
            assert!(documents(&text).err().is_none_or(|error| error.is_ascii()), "{text:?}");
        }
    }
}
