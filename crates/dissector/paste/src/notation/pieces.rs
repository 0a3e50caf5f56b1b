//! Parser for source code that puts bytes together from several literals: lists, joins, sums and appends.
//!
//! Only known words may stand between the literals. Any other may be a variable or a function that adds bytes, and
//! everything after it would be decoded in the wrong place.

mod numbers;
mod syntax;

use self::syntax::{Group, Kind, Node};
use super::frames::{is_chain, starts_with_size};
use super::text::unexpected_word;
use super::{Part, PasteError, PasteFormat, base64, escapes, hex};

/// Limit for the code and for its bytes. Longer text is a log, whose tokens would take much memory.
const MAX_LENGTH: usize = 1 << 20;
/// Fewer bytes are more likely numbers in a sentence.
const MIN_BYTES: usize = 6;

/// Functions that concatenate their arguments.
const JOINS: &str = "join concat concat! concat_bytes! mconcat append extend extend_from_slice put_slice write push \
                     iolist_to_binary list_to_binary iodata_to_binary";
/// Functions that read hex.
const FROM_HEX: &str = "fromhex unhexlify a2b_hex hex! hex2bin decodehex decode_hex parsehex fromhexstring";
/// Types and conversions that leave bytes as they are.
const NEUTRAL: &str = "b byte bytes bytearray bytearrayof buffer uint8array u8 uint8 vec! new from of nil slices struct \
                       binascii io encode getbytes tobyte tobytearray toarray as_bytes as_slice as_ref to_vec binary \
                       standardcharsets utf_8 us_ascii";
/// Encodings in which ASCII text stands for itself.
const CHARSETS: &str = "utf8 utf-8 ascii latin1 latin-1 binary";
/// Operators that concatenate.
const OPERATORS: &str = "+ ++ <> << .. += .=";

fn is_in(list: &str, word: &str) -> bool {
    list.split(' ').any(|known| known.eq_ignore_ascii_case(word))
}

/// The bytes that the code builds, or the messages that it lists. `None` if any piece of them is unknown.
pub(super) fn parse(text: &str) -> Option<Vec<Part>> {
    if text.len() > MAX_LENGTH || !text.contains(['"', '\'', '(', '[', '{', '<']) {
        return None;
    }
    let Evaluator { pieces, is_joined, .. } = evaluate(text)?;
    let whole = Part::join(&pieces)?;
    if whole.bytes.len() < MIN_BYTES || !whole.bytes.contains(&0) {
        return None;
    }
    let is_message = |piece: &Part| piece.bytes.len() >= 10 && piece.bytes.starts_with(&[0]);
    let are_messages = pieces.iter().all(|piece| is_message(piece) && (!is_joined || starts_with_size(piece)));
    Some(if are_messages && !is_chain(&whole.bytes) { pieces } else { vec![whole] })
}

/// Like [`parse`], for any number of bytes that are known to belong together.
pub(super) fn parse_short(text: &str) -> Option<Part> {
    let Evaluator { pieces, .. } = evaluate(text)?;
    let whole = Part::join(&pieces)?;
    // A single string may also be base64, which the other parsers know.
    let is_single_string = pieces.len() == 1 && whole.format == PasteFormat::Escapes;
    (!whole.bytes.is_empty() && !is_single_string).then_some(whole)
}

fn evaluate(text: &str) -> Option<Evaluator<'_>> {
    let mut evaluator = find(&syntax::parse(text), escapes::is_rust(text))?;
    // Strings that are all hex are decoded after they were joined.
    if let Some(decoded) = evaluator.pieces.iter().map(from_hex).collect() {
        evaluator.pieces = decoded;
    }
    Some(evaluator)
}

/// The error for a join of bytes in Python that [`parse`] doesn't understand. Other parsers only see its separator.
pub(super) fn unknown_join(text: &str) -> Option<PasteError> {
    let at = ["b''.join(", "b\"\".join("].iter().find_map(|join| text.find(join))?;
    Some(unexpected_word(text, "string", at, "join", "only literals in it; print the joined bytes and paste those"))
}

/// Evaluates the code, or else the only block or call in it that has bytes.
fn find<'t>(nodes: &[Node<'t>], is_rust: bool) -> Option<Evaluator<'t>> {
    let start = || Evaluator { is_rust, ..Evaluator::default() };
    let mut evaluator = start();
    if evaluator.statements(nodes).is_some() {
        return Some(evaluator);
    }
    let mut with_data = nodes.iter().filter(|node| has_data(node));
    let (Some(Node { kind: Kind::Group(group), .. }), None) = (with_data.next(), with_data.next()) else { return None };
    if nodes.iter().any(|node| is_operator(node) || matches!(node.kind, Kind::Word(word) if is_in("join", word))) {
        return None;
    }
    let mut evaluator = start();
    match evaluator.group(group) {
        Some(()) => Some(evaluator),
        None if matches!(group.open, "(" | "{") => find(&group.nodes, is_rust),
        None => None,
    }
}

/// Whether a node has a literal that is more likely bytes than a name or a length.
fn has_data(node: &Node<'_>) -> bool {
    match &node.kind {
        Kind::Text { inside, is_bytes } => {
            *is_bytes && !inside.is_empty() || inside.contains('\\') || inside.starts_with("00")
        }
        Kind::Group(group) => {
            let numbers = group.nodes.iter().filter(|node| matches!(node.kind, Kind::Number(_))).count();
            let is_list = numbers > 1 && group.nodes.iter().any(|node| matches!(node.kind, Kind::Mark(",")));
            is_list || group.open == "<<" || group.callee == "pack" || group.nodes.iter().any(has_data)
        }
        _ => false,
    }
}

/// Whether a single number in these brackets is a byte. In `bytes(4)` and `new byte[4]`, it is a length.
fn takes_single_byte(group: &Group<'_>) -> bool {
    match group.open {
        "(" => is_in("byte bytearrayof push append", group.callee),
        "[" => matches!(group.callee, "" | "vec!"),
        _ => true,
    }
}

fn is_operator(node: &Node<'_>) -> bool {
    matches!(node.kind, Kind::Mark(mark) if is_in(OPERATORS, mark))
}

fn from_hex(piece: &Part) -> Option<Part> {
    let text = str::from_utf8(&piece.bytes).ok()?;
    let is_hex = piece.format != PasteFormat::DecimalArray && text.chars().all(|c| c.is_ascii_hexdigit() || c == ' ');
    let decoded = hex::parse(text, 0..text.len()).ok().filter(|decoded| is_hex && decoded.missing == Some(0))?;
    Some(Part { source: piece.source.clone(), ..decoded })
}

/// Collects the pieces in the order of the text. Its methods return `None` for code that they don't understand.
#[derive(Default)]
struct Evaluator<'t> {
    pieces: Vec<Part>,
    /// Number of bytes that repetitions have made.
    repeated: usize,
    /// The variable that is appended to.
    variable: Option<&'t str>,
    /// A function or an operator says that the pieces belong together.
    is_joined: bool,
    is_rust: bool,
}

impl<'t> Evaluator<'t> {
    /// Reads the first statement with bytes, and those after it that append to the same variable.
    fn statements(&mut self, nodes: &[Node<'t>]) -> Option<()> {
        let is_same_statement = |node: &Node<'_>, next: &Node<'_>| match node.kind {
            Kind::Mark(";") => false,
            Kind::Mark("=" | "\\") => true,
            _ => !next.starts_line || is_operator(node) || is_operator(next),
        };
        let mut has_ended = false;
        for statement in nodes.chunk_by(is_same_statement) {
            let is_first = self.pieces.is_empty();
            let appended = appended_variable(statement);
            if !is_first && !has_ended && appended.is_some() && appended == self.variable {
                self.sequence(assignment(statement).1, "")?;
            } else if !statement.iter().any(has_data) && appended.is_none_or(|name| Some(name) != self.variable) {
                has_ended = !is_first;
                if is_first {
                    self.variable = assignment(statement).0;
                }
            } else if is_first {
                let (assigned, value) = assignment(statement);
                self.variable = appended;
                self.sequence(value, "")?;
                self.variable = appended.or(assigned);
            } else {
                return None;
            }
        }
        (!self.pieces.is_empty()).then_some(())
    }

    fn group(&mut self, group: &Group<'t>) -> Option<()> {
        let first = self.pieces.len();
        let is_call = group.open == "(";
        let encoding = match group.nodes.as_slice() {
            [format, arguments @ ..] if group.callee == "pack" => return self.pack(format, arguments),
            [Node { kind: Kind::Text { inside, .. }, .. }] if is_call && is_in(CHARSETS, inside) => return Some(()),
            // A separator would add bytes.
            [Node { kind: Kind::Text { inside, .. }, .. }] if is_in("join", group.callee) => {
                return inside.is_empty().then_some(());
            }
            [Node { kind: Kind::Number(_), .. }] if !takes_single_byte(group) => return None,
            [value @ .., Node { kind: Kind::Mark(","), .. }, Node { kind: Kind::Text { inside, .. }, .. }]
                if is_call && is_in("from buffer bytes", group.callee) =>
            {
                self.sequence(value, group.open)?;
                *inside
            }
            nodes => {
                // The arguments of most functions aren't pieces of one thing.
                let is_list = is_in(JOINS, group.callee) && !is_in("write join", group.callee)
                    || group.callee.is_empty() && self.is_joined;
                self.sequence(nodes, if is_call && is_list { "[" } else { group.open })?;
                if is_in(FROM_HEX, group.callee) { "hex" } else { "binary" }
            }
        };
        for piece in self.pieces.iter_mut().skip(first) {
            match encoding {
                "hex" => *piece = from_hex(piece)?,
                "base64" => {
                    piece.bytes = base64::parse(str::from_utf8(&piece.bytes).ok()?, 0..piece.bytes.len()).ok()?.bytes;
                }
                _ if is_in("binary latin1", encoding) || is_in(CHARSETS, encoding) && piece.bytes.is_ascii() => {}
                _ => return None,
            }
        }
        Some(())
    }

    /// Reads the nodes inside the bracket `open`, which is empty for a statement.
    fn sequence(&mut self, nodes: &[Node<'t>], open: &str) -> Option<()> {
        let is_list = matches!(open, "[" | "{" | "<<");
        // The latest node that had bytes, and whether further ones may follow it.
        let mut previous: Option<&Kind<'_>> = None;
        let mut is_connected = true;
        let mut has_comma = false;
        let mut operand_start = self.pieces.len();
        let mut nodes = nodes.iter();
        while let Some(node) = nodes.next() {
            let count = self.pieces.len();
            match &node.kind {
                Kind::Mark(",") => {
                    has_comma = true;
                    is_connected |= is_list;
                }
                Kind::Mark("*") if !is_connected => self.repeat(operand_start, nodes.next()?)?,
                Kind::Mark("." | "&" | "::" | "\\" | "*") | Kind::Text { inside: "", .. } => {}
                Kind::Mark("/") if open == "<<" => {}
                Kind::Mark(";") if open.is_empty() => {}
                Kind::Mark(_) if is_operator(node) && (has_comma || !matches!(previous, Some(Kind::Number(_)))) => {
                    self.is_joined = true;
                    is_connected = true;
                }
                Kind::Word(word) if is_in(JOINS, word) => {
                    self.is_joined = true;
                    is_connected |= !is_in("join", word);
                }
                Kind::Word(word) if is_in(NEUTRAL, word) || is_in(FROM_HEX, word) || *word == "pack" => {}
                Kind::Word(word) if Some(*word) == self.variable && previous.is_none() => {}
                Kind::Number(word) if !open.is_empty() && (has_comma || previous.is_none()) => {
                    let bytes = numbers::segment(word)?;
                    if let (Some(Kind::Number(_)), Some(piece)) = (previous, self.pieces.last_mut()) {
                        piece.bytes.extend(bytes);
                        piece.source.push(node.range.clone());
                        has_comma = false;
                        continue;
                    }
                    let format = if word.starts_with("0x") { PasteFormat::HexArray } else { PasteFormat::DecimalArray };
                    self.pieces.push(Part::new(bytes, format, node.range.clone()));
                }
                // A name before the bytes isn't one of their pieces.
                Kind::Text { inside, .. }
                    if count > 0 || open == "<<" || has_data(node) || inside.starts_with("AA") =>
                {
                    is_connected |= !has_comma && matches!(previous, Some(Kind::Text { .. }));
                    let bytes = escapes::unescape(inside, self.is_rust)?;
                    self.pieces.push(Part::new(bytes, PasteFormat::Escapes, node.range.clone()));
                }
                Kind::Group(group) => self.group(group)?,
                _ => return None,
            }
            if self.pieces.len() > count {
                if !is_connected {
                    return None;
                }
                if has_comma || !matches!((previous, &node.kind), (Some(Kind::Text { .. }), Kind::Text { .. })) {
                    operand_start = count;
                }
                previous = Some(&node.kind);
                is_connected = false;
                has_comma = false;
            } else if is_operator(node) {
                operand_start = count;
            }
        }
        Some(())
    }

    /// Reads the count in `b'\0' * 4`. The operand has to be the last piece, at `index`.
    fn repeat(&mut self, index: usize, count: &Node<'_>) -> Option<()> {
        let (Kind::Number(count), [piece]) = (&count.kind, self.pieces.get_mut(index..)?) else { return None };
        let count = usize::try_from(numbers::value(count)?).ok()?;
        self.repeated = self.repeated.saturating_add(piece.bytes.len().saturating_mul(count));
        // With a number before it, this may be a product.
        if self.repeated > MAX_LENGTH || piece.format != PasteFormat::Escapes {
            return None;
        }
        piece.bytes = piece.bytes.repeat(count);
        Some(())
    }

    fn pack(&mut self, format: &Node<'_>, arguments: &[Node<'_>]) -> Option<()> {
        let Kind::Text { inside, .. } = format.kind else { return None };
        let mut values = Vec::new();
        for argument in arguments {
            match argument.kind {
                Kind::Number(word) => values.push(word),
                Kind::Mark(",") => {}
                _ => return None,
            }
        }
        let range = format.range.start..arguments.last()?.range.end;
        self.pieces.push(Part::new(numbers::pack(inside, &values)?, PasteFormat::DecimalArray, range));
        Some(())
    }
}

/// The variable that a statement assigns to, if any, and its value.
fn assignment<'a, 't>(statement: &'a [Node<'t>]) -> (Option<&'t str>, &'a [Node<'t>]) {
    let mut sides = statement.splitn(2, |node| matches!(node.kind, Kind::Mark("=" | ":=") | Kind::Word("return")));
    match (sides.next(), sides.next()) {
        (Some(target), Some(_)) if target.iter().any(has_data) => (None, statement),
        (Some([.., Node { kind: Kind::Word(name), .. }]), Some(value)) => (Some(name), value),
        (_, value) => (None, value.unwrap_or(statement)),
    }
}

/// The variable in `data += …`, `data.extend(…)` or `data = append(data, …)`.
fn appended_variable<'t>(statement: &[Node<'t>]) -> Option<&'t str> {
    let [Node { kind: Kind::Word(name), .. }, second, third, ..] = statement else { return None };
    let is_appending = match (&second.kind, &third.kind) {
        (Kind::Mark("+=" | ".=" | "<<"), _) => true,
        (Kind::Mark("."), Kind::Word(method)) => is_in(JOINS, method) && !is_in(NEUTRAL, name),
        (Kind::Mark("="), Kind::Word(word)) => *word == "append" || word == name,
        _ => false,
    };
    is_appending.then_some(name)
}
