//! Parser for the output of strace: the data that a program sent and received, by file descriptor.
//!
//! The program is the first side of each stream. The result of a call says how much of its buffers was transferred.
//! Without `-s`, strace ends buffers after 32 bytes. `-yy` keeps the descriptors of different processes apart.

use std::collections::{BTreeMap, HashMap};

use super::{
    Stream, Streams, Transfer,
    escapes::{c_string, closing_quote},
    hex,
    row::margin,
    skipped::Source,
    text::{lines, slice, suffix},
};

/// Parses a trace. `None` if the text has no calls that transfer data.
pub(super) fn parse(text: &str) -> Option<Streams> {
    // strace prints only ASCII, so no-break spaces come from copying.
    let text = without_notices(&text.replace('\u{a0}', " "));
    let mut parser = Parser::default();
    let mut lines = lines(&text, 0..text.len()).map(|line| line.text).peekable();
    while let Some(line) = lines.next() {
        let Some((pid, call)) = parser.join(line) else { continue };
        let mut dump = Vec::new();
        while let Some(row) = lines.peek().and_then(|line| dump_row(line)) {
            dump.extend(row);
            lines.next();
        }
        parser.call(pid, &call, dump);
    }
    for (pid, call) in std::mem::take(&mut parser.unfinished) {
        parser.call(pid, call, Vec::new());
    }
    let remedy = Some("strace -s 1000000 prints longer strings");
    let has_data = parser.found.transfers.iter().any(|transfer| !transfer.bytes.is_empty());
    has_data.then_some(Streams { format: "strace output", remedy, ..parser.found })
}

/// The lines that belong to a trace. Its calls that aren't traffic, such as those on files, are left out on purpose.
pub(super) fn source(text: &str) -> Source {
    let mut source = Source::new();
    let mut unfinished = 0_usize;
    let mut is_interrupted = false;
    for line in lines(text, 0..text.len()) {
        let plain = line.text.replace('\u{a0}', " ");
        let is_known = if plain.contains(" resumed>") {
            // Without its start, a call has no descriptor.
            let has_start = unfinished > 0;
            unfinished = unfinished.saturating_sub(1);
            has_start
        } else {
            let is_call = plain.split_once('(').is_some_and(|(name, _)| name.ends_with(char::is_alphanumeric));
            is_call || is_interrupted || dump_row(&plain).is_some()
        };
        unfinished += usize::from(plain.contains("<unfinished ...>"));
        is_interrupted = plain.contains("strace: Process ");
        if is_known {
            source.push(line.range_from(0));
        }
    }
    source
}

/// Removes `strace: Process 7 attached`, which interrupts other lines.
fn without_notices(text: &str) -> String {
    let lines = text.split_inclusive('\n');
    let start = |line: &str| line.trim_end().strip_suffix(" attached")?.rfind("strace: Process ");
    lines.map(|line| start(line).map_or(line, |start| slice(line, 0..start))).collect()
}

/// The bytes in a line of `-e read=` or `-e write=`.
fn dump_row(line: &str) -> Option<Vec<u8>> {
    /// Columns of 16 bytes, with an extra space in the middle.
    const WIDTH: usize = 48;
    let line = line.trim_start_matches([' ', '\t', '>']);
    if line.starts_with("* ") && line.contains(" bytes in buffer ") {
        return Some(Vec::new());
    }
    let (_, row) = line.strip_prefix("| ")?.split_once("  ")?;
    let byte = |word: &str| {
        let digits: [u8; 2] = word.as_bytes().try_into().ok()?;
        digits.iter().all(u8::is_ascii_hexdigit).then(|| hex::byte(digits))
    };
    row.get(..WIDTH)?.split_whitespace().map(byte).collect()
}

/// The number that a text starts with, and the rest.
fn number(text: &str) -> Option<(u32, &str)> {
    let (digits, rest) = text.split_at_checked(text.bytes().take_while(u8::is_ascii_digit).count())?;
    Some((digits.parse().ok()?, rest))
}

/// A process or thread. strace omits it while there is only one.
type Pid = Option<u32>;

fn pid(prefix: &str) -> Pid {
    let start = prefix.split_once("[pid").map_or(prefix, |(_, rest)| rest);
    number(start.trim_start()).filter(|(_, rest)| rest.starts_with([' ', ']', '<'])).map(|(pid, _)| pid)
}

/// What a file descriptor refers to.
#[derive(Default)]
struct Description {
    /// Index of the stream, once there is data.
    stream: Option<usize>,
    is_file: bool,
    is_closed: bool,
}

#[derive(Default)]
struct Parser<'t> {
    found: Streams,
    /// The starts of calls that other threads interrupted.
    unfinished: BTreeMap<Pid, &'t str>,
    descriptions: Vec<Description>,
    /// The latest description of a descriptor: by who opened it, and without a pid by anyone. Threads share
    /// descriptors and processes don't, but a trace doesn't have to say which is which.
    descriptors: HashMap<(Pid, u32), usize>,
    /// Streams by the names that `-y` prints, which leave no such doubt.
    named: HashMap<String, usize>,
}

impl<'t> Parser<'t> {
    /// Returns the call that ends in this line, from its name to its result.
    fn join(&mut self, line: &'t str) -> Option<(Pid, String)> {
        let line = suffix(line, margin(line)).trim_end();
        let bracket = line.find('(').unwrap_or(line.len());
        if let Some(at) = slice(line, 0..bracket).find("<... ") {
            let pid = pid(slice(line, 0..at));
            let (name, end) = suffix(line, at + "<... ".len()).split_once(" resumed>")?;
            let only = (self.unfinished.len() == 1).then(|| self.unfinished.keys().next().copied()).flatten();
            let starter =
                if self.unfinished.contains_key(&pid) { pid } else { only.filter(|_| pid.is_none()).flatten() };
            let start = self.unfinished.remove(&starter).filter(|start| start.starts_with(name))?;
            return Some((pid, format!("{start}{end}")));
        }
        let name = slice(line, 0..bracket).rfind(' ').map_or(0, |space| space + 1);
        let (pid, call) = (pid(slice(line, 0..name)), suffix(line, name));
        match call.strip_suffix(" <unfinished ...>") {
            // Another thread may get the same descriptor before `close` returns.
            Some(start) if !start.starts_with("close(") => {
                self.unfinished.insert(pid, start);
                None
            }
            _ => Some((pid, call.to_owned())),
        }
    }

    fn call(&mut self, pid: Pid, call: &str, dump: Vec<u8>) -> Option<()> {
        let (name, arguments) = call.split_once('(')?;
        // Strings may contain anything, so flags and result are looked for after the last one.
        let tail = arguments.rsplit('"').next().unwrap_or_default();
        let result = tail.rsplit_once(" = ").map(|(_, result)| number(result).map(|(count, _)| count));
        match name {
            "socket" | "accept" | "accept4" => self.open(pid, result??, false),
            "open" | "openat" => self.open(pid, result??, true),
            "connect" => self.open(pid, number(arguments)?.0, false),
            "close" => self.description(pid, number(arguments)?.0)?.is_closed = true,
            // Failed calls transfer nothing, and data that is peeked at is read again.
            _ if result == Some(None) || tail.contains("MSG_PEEK") => {}
            "write" | "writev" | "send" | "sendto" | "sendmsg" | "sendfile" | "sendfile64" | "read" | "readv"
            | "recv" | "recvfrom" | "recvmsg" => {
                let stream = self.stream(pid, arguments)?;
                let count = result.flatten();
                let is_vector = matches!(name, "writev" | "sendmsg" | "readv" | "recvmsg");
                let is_dumped = count == Some(dump.len() as u32);
                let buffers = if is_dumped { vec![(dump, Some(0))] } else { buffers(arguments, is_vector) };
                self.add(stream, !name.starts_with("re"), buffers, count);
            }
            _ => {}
        }
        Some(())
    }

    fn open(&mut self, pid: Pid, descriptor: u32, is_file: bool) {
        self.descriptors.extend([pid, None].map(|pid| ((pid, descriptor), self.descriptions.len())));
        self.descriptions.push(Description { is_file, ..Description::default() });
    }

    fn description(&mut self, pid: Pid, descriptor: u32) -> Option<&mut Description> {
        let is_open = |index: &&usize| self.descriptions.get(**index).is_some_and(|found| !found.is_closed);
        let index = *[pid, None].iter().find_map(|pid| self.descriptors.get(&(*pid, descriptor)).filter(is_open))?;
        self.descriptions.get_mut(index)
    }

    /// The stream of the descriptor that the arguments start with. `None` for files.
    fn stream(&mut self, pid: Pid, arguments: &str) -> Option<usize> {
        let (descriptor, name) = number(arguments.split_once(", ")?.0)?;
        let next = self.found.streams.len();
        let stream = if name.is_empty() {
            if self.description(pid, descriptor).is_none() {
                self.open(None, descriptor, false);
            }
            *self.description(pid, descriptor).filter(|found| !found.is_file)?.stream.get_or_insert(next)
        } else if name.starts_with("</") {
            return None;
        } else {
            *self.named.entry(name.to_owned()).or_insert(next)
        };
        if stream == next {
            // `<TCP:[127.0.0.1:44006->127.0.0.1:9092]>`
            let ends = name.split_once(":[").and_then(|(_, ends)| ends.strip_suffix("]>")?.split_once("->"));
            let (first, second) = ends.unwrap_or_default();
            self.found.streams.push(Stream { first: first.parse().ok(), second: second.parse().ok() });
        }
        Some(stream)
    }

    /// Adds the first `count` bytes of the buffers, or all of them if the result wasn't pasted.
    fn add(&mut self, stream: usize, is_first: bool, buffers: Vec<Buffer>, mut count: Option<u32>) {
        let mut add = |bytes, missing| self.found.transfers.push(Transfer { stream, is_first, bytes, missing });
        for (mut bytes, mut missing) in buffers {
            if let Some(left) = &mut count {
                bytes.truncate(*left as usize);
                *left -= bytes.len() as u32;
                let skipped = missing.unwrap_or(u32::MAX).min(*left);
                *left -= skipped;
                missing = Some(skipped);
            }
            if !bytes.is_empty() || missing != Some(0) {
                add(bytes, missing);
            }
        }
        if count.is_some_and(|left| left > 0) {
            add(Vec::new(), count);
        }
    }
}

/// The bytes that were printed, and the number of those that weren't, if it is known.
type Buffer = (Vec<u8>, Option<u32>);

/// The data in the arguments of a call: its first string, or those of its `iovec` structures.
fn buffers(mut arguments: &str, is_vector: bool) -> Vec<Buffer> {
    let mut buffers = Vec::new();
    while let Some((before, string)) = arguments.split_once('"') {
        let Some(end) = closing_quote(string, 0, '"') else {
            // The line was cut, possibly within its last escape.
            let whole = slice(string, 0..string.rfind('\\').unwrap_or(0));
            buffers.push((c_string(whole).unwrap_or_default(), None));
            break;
        };
        arguments = suffix(string, end + 1);
        if is_vector && !before.ends_with("iov_base=") {
            continue;
        }
        let length = arguments.strip_prefix("..., iov_len=").and_then(number).map(|(length, _)| length);
        buffers.push(match c_string(slice(string, 0..end)) {
            Some(bytes) if arguments.starts_with("...") => {
                let missing = length.and_then(|length| length.checked_sub(bytes.len() as u32));
                (bytes, missing)
            }
            Some(bytes) => (bytes, Some(0)),
            None => (Vec::new(), None),
        });
        if !is_vector {
            break;
        }
    }
    buffers
}
