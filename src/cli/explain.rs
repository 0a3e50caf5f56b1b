//! `kafkascope explain`: decodes pasted bytes.

mod printer;

use std::io::{self, Read};
use std::path::Path;

use anyhow::{Context as _, anyhow, bail};
use kafkascope_inspect::pasted::{self, FindError, Hints, MAX_INPUT, Origin};
use kafkascope_paste::explain::{Hint, api_and_version};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_report::pasted::violations;

use self::printer::Printer;
use super::args::ExplainArgs;
use super::context::Context;
use super::exit::End;
use super::folders;
use super::foreign_options::quoted;
use super::open;

pub(super) fn run(arguments: &ExplainArgs, context: &Context) -> anyhow::Result<End> {
    let hints = Hints {
        hint: hint(arguments, context.input.catalog)?,
        origin: Origin::new(arguments.payload.as_deref(), context.input.last_decode_rule.as_deref()),
        is_argument: arguments.source().is_none(),
    };
    let decoding = context.input.decoding;
    if arguments.open && !context.terminal.is_interactive() {
        bail!("--open needs a terminal; without it, `explain` prints the trees");
    }
    if arguments.open && context.output.is_named() {
        bail!("--open writes nothing to -o; use only one of them");
    }
    let input = input(arguments, context)?;
    let outcome = if arguments.open {
        open::bytes(&name(arguments), input, &hints, context)
    } else {
        let mut printer = Printer::new(arguments.format, decoding, context)?;
        match pasted::find(input, &hints, decoding, violations, &mut |found| printer.print(found)) {
            Ok(()) => printer.finish(),
            // A closed pipe is recognized by its type.
            Err(FindError::Receiver(error)) => Err(error.into()),
            Err(error) => Err(error.into()),
        }
    };
    outcome.map_err(|error| match (error.downcast_ref(), file_named(arguments)) {
        (Some(FindError::Notation(_)), Some(path)) if folders::is_capture(Path::new(path)) => {
            anyhow!("{path} is a capture; to read it: kafkascope show {}", quoted(path))
        }
        (Some(FindError::Notation(_)), Some(path)) => {
            anyhow!("{path} is a file; to read it: kafkascope explain -r {}", quoted(path))
        }
        _ => error,
    })
}

/// The file to read. `-r -` names standard input instead.
fn file(arguments: &ExplainArgs) -> Option<&Path> {
    arguments.source().filter(|path| *path != Path::new("-"))
}

/// What the terminal UI calls the input.
fn name(arguments: &ExplainArgs) -> String {
    match file(arguments) {
        Some(path) => path.display().to_string(),
        None if arguments.source().is_none() => "pasted bytes".to_owned(),
        None => "standard input".to_owned(),
    }
}

/// Returns the argument if it is the name of a file.
fn file_named(arguments: &ExplainArgs) -> Option<&str> {
    let [path] = arguments.bytes.as_slice() else { return None };
    Path::new(path).is_file().then_some(path.as_str())
}

fn input(arguments: &ExplainArgs, context: &Context) -> anyhow::Result<Vec<u8>> {
    if let Some(path) = file(arguments) {
        return kafkascope_base::small_file::read(path, MAX_INPUT)
            .with_context(|| format!("cannot read {}", path.display()));
    }
    if arguments.source().is_none() {
        return Ok(arguments.bytes.join(" ").into_bytes());
    }
    if context.terminal.stdin.is_terminal() && arguments.bytes.is_empty() && arguments.read.is_none() {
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
