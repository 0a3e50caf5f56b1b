//! Types of files: their extensions, whether they are binary, and which command writes them.

use std::path::Path;

/// What a [format](super::formats) writes, or what the name of a file announces.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FileType {
    Capture,
    Text,
    /// One document, or one per line.
    Json,
    Sarif,
    Csv,
    Tsv,
    Parquet,
    Html,
    Markdown,
    Xml,
    Hex,
    /// Hex with offsets and text.
    HexDump,
    Rust,
    Go,
    Python,
    C,
    /// Messages as they are on the wire.
    Raw,
    /// The values of records, in whatever format their application uses.
    Values,
    Spreadsheet,
    Yaml,
    Pdf,
}

impl FileType {
    /// The type that the name of a file announces: CSV for `a.CSV` and `a.csv.gz`.
    pub(super) fn announced_by(path: &Path) -> Option<Self> {
        Some(match &*content_extension(path) {
            "pcapng" | "pcap" | "cap" | "snoop" => Self::Capture,
            "txt" | "text" => Self::Text,
            "json" | "ndjson" | "jsonl" => Self::Json,
            "sarif" => Self::Sarif,
            "csv" => Self::Csv,
            "tsv" => Self::Tsv,
            "parquet" => Self::Parquet,
            "html" | "htm" => Self::Html,
            "md" | "markdown" => Self::Markdown,
            "xml" => Self::Xml,
            "hex" => Self::Hex,
            "rs" => Self::Rust,
            "go" => Self::Go,
            "py" => Self::Python,
            "c" | "h" => Self::C,
            "xlsx" | "xls" | "ods" => Self::Spreadsheet,
            "yaml" | "yml" => Self::Yaml,
            "pdf" => Self::Pdf,
            _ => return None,
        })
    }

    /// Whether this type must be kept from terminals.
    pub(super) fn is_binary(self) -> bool {
        matches!(self, Self::Capture | Self::Parquet | Self::Raw)
    }

    /// Whether only other programs write this type.
    pub(super) fn is_foreign(self) -> bool {
        matches!(self, Self::Spreadsheet | Self::Yaml | Self::Pdf)
    }

    /// Whether this type is right for a file whose name announces `wanted`.
    pub(super) fn fits(self, wanted: Self) -> bool {
        match self {
            _ if self == wanted => true,
            Self::Tsv | Self::Markdown | Self::Hex => wanted == Self::Text,
            Self::HexDump => Self::Hex.fits(wanted),
            Self::Sarif => wanted == Self::Json,
            Self::Values => wanted != Self::Capture,
            _ => false,
        }
    }

    pub(super) fn description(self) -> Description {
        const CONVERT: &str = "convert the output of `kafkascope export --format csv`";
        let describe = |name, advice| Description { name, advice };
        match self {
            Self::Capture => describe("a capture", "to save packets, use `kafkascope slice`"),
            Self::Text => describe("text", "use `kafkascope list` or `kafkascope show`"),
            Self::Json => describe("JSON", "use `kafkascope export`"),
            Self::Sarif => describe("SARIF", "use `kafkascope check --format sarif`"),
            Self::Csv => describe("CSV", "use `kafkascope export --format csv`"),
            Self::Tsv => describe("tab-separated values", CONVERT),
            Self::Parquet => describe("Parquet", "use `kafkascope export --format parquet`"),
            Self::Html => describe("a web page", "`show`, `describe` and `check` have --format html"),
            Self::Markdown => describe("Markdown", "`stats`, `describe` and `check` have --format markdown"),
            Self::Xml => describe("XML", "use `kafkascope check --format junit`"),
            Self::Hex | Self::HexDump => describe("hex", "use `kafkascope show --format hex`"),
            Self::Rust => describe("Rust code", "use `kafkascope show --format rust`"),
            Self::Go => describe("Go code", "use `kafkascope show --format go`"),
            Self::Python => describe("Python code", "use `kafkascope show --format python`"),
            Self::C => describe("C code", "use `kafkascope show --format c`"),
            Self::Raw => describe("raw bytes", "use `kafkascope show --format raw`"),
            Self::Values => describe("the values of records", "use `kafkascope records --format value`"),
            Self::Spreadsheet => describe("a spreadsheet", CONVERT),
            Self::Yaml => describe("YAML", "convert the JSON of `kafkascope export`"),
            Self::Pdf => describe("PDF", "print a web page: `show`, `describe` and `check` have --format html"),
        }
    }
}

/// What notes say about a type of file.
pub(super) struct Description {
    pub(super) name: &'static str,
    /// How to get traffic in this form.
    pub(super) advice: &'static str,
}

/// The extension that says what a file contains, in lower case: `csv` for `a.CSV` and `a.csv.gz`.
pub(super) fn content_extension(path: &Path) -> String {
    if compressor(path).is_some() { extension(&path.with_extension("")) } else { extension(path) }
}

/// What a file gets instead and what to do, if its name announces compression. No command compresses its output.
pub(super) fn missing_compression(path: &Path) -> Option<String> {
    let program = compressor(path)?;
    Some(format!("uncompressed data; leave out .{}, and run {program} on the file", extension(path)))
}

fn compressor(path: &Path) -> Option<&'static str> {
    match &*extension(path) {
        "gz" => Some("gzip"),
        "zst" => Some("zstd"),
        "lz4" => Some("lz4"),
        "xz" => Some("xz"),
        "bz2" => Some("bzip2"),
        "zip" => Some("zip"),
        _ => None,
    }
}

fn extension(path: &Path) -> String {
    path.extension().unwrap_or_default().to_string_lossy().to_lowercase()
}
