//! What each command writes, and what to tell a user whose file name announces something else.

use std::path::Path;

use kafkascope_formats::tables::TableFormat;

use crate::cli::args::{Command, SchemaCommand, SessionArgs};
use crate::cli::file_type::{FileType, content_extension};
use crate::cli::formats::{EncodeFormat, Format, ListFormat};
use crate::cli::output::Origin;

/// What a command writes, and what it could write.
pub(super) struct Results {
    pub(super) file_type: FileType,
    pub(super) origin: Origin,
    /// For each type, the first one applies.
    alternatives: Vec<Alternative>,
    fallback: Fallback,
}

/// A way to get another type of file.
struct Alternative {
    file_type: FileType,
    advice: String,
}

/// Where to get a type for which the command has no alternative.
#[derive(Clone, Copy)]
enum Fallback {
    /// Other commands read the same captures.
    OtherCommand,
    /// Other commands can read the traffic once it is saved.
    Recording,
    Nowhere,
}

impl Results {
    /// `file` is that of `-o`, whose name can choose the format of `export`.
    pub(super) fn of(command: &Command, file: Option<&Path>) -> anyhow::Result<Self> {
        Ok(match command {
            Command::List(list) if list.fold || list.events => {
                let file_type = list.format.unwrap_or_default().file_type();
                Self::only(file_type).or(FileType::Json, "use --format ndjson").or(FileType::Text, "use --format text")
            }
            Command::List(list) if list.fields.is_empty() => Self::only(FileType::Text),
            Command::List(list) => match list.format.unwrap_or_default() {
                ListFormat::Text => Self { file_type: FileType::Tsv, ..Self::chosen(ListFormat::Text) },
                format => Self::chosen(format),
            },
            Command::Slice(_) => Self { origin: Origin::Sliced, ..Self::only(FileType::Capture) },
            Command::Live(live) => Self::of_session(&live.session, true),
            Command::Proxy(proxy) => {
                Self { origin: Origin::Proxied, ..Self::of_session(&proxy.session, proxy.command.is_empty()) }
            }
            Command::Show(show) if show.packet.is_empty() => {
                Self::chosen(show.format).or(FileType::Json, "use `kafkascope export`")
            }
            Command::Show(show) => Self::chosen(show.format),
            Command::Packets(packets) => Self::chosen(packets.format),
            Command::Records(records) => Self::chosen(records.format)
                .or(FileType::Csv, "use `kafkascope export --table records --format csv`")
                .or(FileType::Parquet, "use `kafkascope export --table records --format parquet`"),
            Command::Export(export) => {
                Self { alternatives: alternatives::<TableFormat>(), ..Self::only(export.format_for(file)?.file_type()) }
            }
            Command::Stats(stats) if stats.by.is_empty() && stats.interval.is_none() => {
                Self::chosen(stats.format).or(FileType::Csv, "use --format csv with --by or --interval")
            }
            Command::Stats(stats) => Self::chosen(stats.format),
            Command::Describe(describe) => Self::chosen(describe.format),
            Command::Check(check) if !check.reads_captures() => Self::text(),
            Command::Check(check) => Self::chosen(check.format),
            Command::Diff(diff) => Self::chosen(diff.format).without_fallback(),
            Command::Explain(explain) => Self::chosen(explain.format).without_fallback(),
            Command::Encode(encode) => {
                let origin = if encode.format == EncodeFormat::Pcapng { Origin::Encoded } else { Origin::Results };
                Self { origin, ..Self::chosen(encode.format).without_fallback() }
            }
            Command::Layout(layout) => Self::chosen(layout.format).without_fallback(),
            Command::Schema(SchemaCommand::Diff { format, .. }) => Self::chosen(*format).without_fallback(),
            Command::Schema(SchemaCommand::Show { json, .. } | SchemaCommand::Error { json, .. }) => {
                let results = Self::only(if *json { FileType::Json } else { FileType::Text });
                results.or(FileType::Json, "use --json").or(FileType::Text, "leave out --json").without_fallback()
            }
            Command::Schema(SchemaCommand::Fetch(_)) => Self::only(FileType::Json).without_fallback(),
            Command::Open(_)
            | Command::Schema(SchemaCommand::List { .. })
            | Command::Completions { .. }
            | Command::Man(_) => Self::text(),
        })
    }

    /// Text that exists in no other format.
    pub(super) fn text() -> Self {
        Self::only(FileType::Text).without_fallback()
    }

    fn of_session(session: &SessionArgs, can_export: bool) -> Self {
        let file_type = if session.export.is_some() { FileType::Json } else { type_of_lines(&session.fields) };
        let for_json = if session.check || !can_export {
            "save packets with -w; then use `kafkascope check --format json`"
        } else {
            "--export writes messages as JSON"
        };
        Self { fallback: Fallback::Recording, ..Self::only(file_type) }
            .or(FileType::Capture, "to save packets, use -w")
            .or(FileType::Text, "use --list instead of --export")
            .or(FileType::Json, for_json)
    }

    fn only(file_type: FileType) -> Self {
        Self { file_type, origin: Origin::Results, alternatives: Vec::new(), fallback: Fallback::OtherCommand }
    }

    fn chosen<F: Format>(format: F) -> Self {
        Self { alternatives: alternatives::<F>(), ..Self::only(format.file_type()) }
    }

    /// Adds advice that takes precedence over the values of `--format`.
    fn or(mut self, file_type: FileType, advice: &str) -> Self {
        self.alternatives.insert(0, Alternative { file_type, advice: advice.to_owned() });
        self
    }

    fn without_fallback(self) -> Self {
        Self { fallback: Fallback::Nowhere, ..self }
    }

    /// What a file gets instead of the type that its name announces, and what to do.
    pub(super) fn wrong_type(&self, path: &Path) -> Option<String> {
        let wanted = FileType::announced_by(path)?;
        let extension = content_extension(path);
        if self.file_type == FileType::Capture && matches!(&*extension, "pcap" | "snoop") {
            return Some(format!(
                "pcapng; if a program needs {extension}, convert with: editcap -F {extension} IN OUT"
            ));
        }
        if self.file_type.fits(wanted) {
            return None;
        }
        let is_text = self.file_type != FileType::Values && self.file_type.fits(FileType::Text);
        let written = if is_text { FileType::Text } else { self.file_type };
        Some(format!("{}, not {}; {}", written.description().name, wanted.description().name, self.advice(wanted)))
    }

    fn advice(&self, wanted: FileType) -> String {
        // The values of records may be of any type, so they are no way to get a certain one.
        let certain = self.alternatives.iter().filter(|other| other.file_type != FileType::Values);
        let fitting: Vec<&Alternative> = certain.filter(|other| other.file_type.fits(wanted)).collect();
        let exact = fitting.iter().find(|other| other.file_type == wanted);
        if let Some(alternative) = exact.or(fitting.first()) {
            return alternative.advice.clone();
        }
        let advice = wanted.description().advice;
        match self.fallback {
            Fallback::Recording if !wanted.is_foreign() => format!("save packets with -w; then {advice}"),
            Fallback::Recording | Fallback::OtherCommand => advice.to_owned(),
            Fallback::Nowhere => "this command has no such format".to_owned(),
        }
    }
}

/// All values of a `--format`.
fn alternatives<F: Format>() -> Vec<Alternative> {
    let alternative = |format: &F| {
        let advice = format!("use --format {}", format.to_possible_value()?.get_name());
        Some(Alternative { file_type: format.file_type(), advice })
    };
    F::value_variants().iter().filter_map(alternative).collect()
}

/// What a list with these `--fields` is.
fn type_of_lines(fields: &[String]) -> FileType {
    if fields.is_empty() { FileType::Text } else { FileType::Tsv }
}
