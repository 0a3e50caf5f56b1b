//! Tells users who may expect one JSON document that they get lines of JSON.

use std::path::Path;

use kafkascope_pipeline::Numbers;

use crate::cli::args::{Command, CommandLine, SchemaCommand, SessionArgs};
use crate::cli::file_type::content_extension;
use crate::cli::terminal::{Terminal, log};

/// Whether a command may write JSON although no `--format` says so.
pub(super) fn is_implied(command: &Command) -> bool {
    match command {
        Command::Export(export) => export.format.is_none(),
        Command::Live(live) => live.session.export.is_some(),
        Command::Proxy(proxy) => proxy.session.export.is_some(),
        Command::Schema(SchemaCommand::Fetch(_)) => true,
        _ => false,
    }
}

/// For a command that writes JSON, says so if the user has reason to expect one document, but gets lines.
pub(super) fn note_lines(line: &CommandLine, file: Option<&Path>, terminal: Terminal) {
    let Some(note) = lines_note(&line.command) else { return };
    let extension = file.map_or_default(content_extension);
    let names_format = line.names_json || matches!(line.command, Command::Show(_));
    match &*extension {
        "ndjson" | "jsonl" => {}
        // Both the option and the file say JSON, and programs that read one document will refuse it.
        "json" if names_format => log(&note),
        _ if extension == "json" || names_format => terminal.note(&note),
        _ => {}
    }
}

/// What the lines are and how to get one document instead, if the JSON of the command has lines.
fn lines_note(command: &Command) -> Option<String> {
    const WITH_JQ: &str = "pass them to `jq -s`";
    let (item, remedy) = match command {
        Command::Export(export) if export.exchanges && !export.pretty => ("exchange", "add --pretty"),
        Command::Export(export) if !export.pretty => {
            (if export.table.is_some() { "row" } else { "message" }, "use `kafkascope export --pretty`")
        }
        Command::Records(_) => ("record", "use `kafkascope export --table records --pretty`"),
        Command::List(list) if list.events => ("event", WITH_JQ),
        Command::List(list) if !list.fold => ("message", "use `kafkascope export --pretty`"),
        Command::Packets(_) => ("packet", WITH_JQ),
        Command::Show(show) => match show.packet[..] {
            [] => return None,
            [numbers] if numbers == Numbers::one(numbers.first()) => return None,
            _ => ("packet", WITH_JQ),
        },
        Command::Live(live) => (item_of(&live.session), WITH_JQ),
        Command::Proxy(proxy) => (item_of(&proxy.session), WITH_JQ),
        _ => return None,
    };
    Some(format!("writing one line of JSON per {item} (NDJSON); for one document, {remedy}"))
}

fn item_of(session: &SessionArgs) -> &'static str {
    if session.exchanges {
        "exchange"
    } else if session.records {
        "record"
    } else {
        "message"
    }
}
