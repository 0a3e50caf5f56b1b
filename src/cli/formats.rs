//! The values of `--format`, and the type of file that each one writes.
//!
//! The formats of a command are the variants of one enum. Its parser, its help, its guards and the advice about file
//! names all come from there, and the compiler asks for the file type and the writer of a new variant. An enum is
//! declared here unless another crate has its writers.

use clap::ValueEnum;
use kafkascope_formats::packets::list::PacketsFormat;
use kafkascope_formats::records::RecordsFormat;
use kafkascope_formats::tables::TableFormat;
use kafkascope_pages::diff::DiffFormat;
use kafkascope_report::describe::DescribeFormat;
use kafkascope_report::findings::CheckFormat;
use kafkascope_report::stats::StatsFormat;

use super::file_type::FileType;

/// The formats of one command.
pub(super) trait Format: ValueEnum + Copy {
    fn file_type(self) -> FileType;
}

/// Output formats of `list`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum ListFormat {
    /// Columns; not for the --fields of --exchanges
    #[default]
    Text,
    /// One line of JSON for each line; with --fold, it has the filter that selects its messages
    #[value(alias = "json")]
    Ndjson,
    /// Comma-separated values; not for --fold or --events
    Csv,
}

impl Format for ListFormat {
    fn file_type(self) -> FileType {
        match self {
            Self::Text => FileType::Text,
            Self::Ndjson => FileType::Json,
            Self::Csv => FileType::Csv,
        }
    }
}

/// Output formats of `show`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum ShowFormat {
    /// Annotated trees
    Text,
    /// A web page with the bytes beside each tree
    Html,
    /// The bytes with offsets and text, like `tshark -x`
    Dump,
    /// The bytes in hex
    Hex,
    /// The bytes themselves
    Raw,
    /// The bytes as Rust code
    Rust,
    /// The bytes as Go code
    Go,
    /// The bytes as Python code
    Python,
    /// The bytes as C code
    C,
    /// Nested nodes with byte ranges. Only the help of --packet names it.
    #[value(hide = true)]
    Json,
}

impl Format for ShowFormat {
    fn file_type(self) -> FileType {
        match self {
            Self::Text => FileType::Text,
            Self::Html => FileType::Html,
            Self::Dump => FileType::HexDump,
            Self::Hex => FileType::Hex,
            Self::Raw => FileType::Raw,
            Self::Rust => FileType::Rust,
            Self::Go => FileType::Go,
            Self::Python => FileType::Python,
            Self::C => FileType::C,
            Self::Json => FileType::Json,
        }
    }
}

/// Output formats of `explain`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum ExplainFormat {
    /// Annotated tree
    Text,
    /// One line of JSON per message, as from `export`
    Json,
    /// JSON of nested nodes with byte ranges
    Tree,
    /// A web page with the bytes beside the tree
    Html,
}

impl Format for ExplainFormat {
    fn file_type(self) -> FileType {
        match self {
            Self::Text => FileType::Text,
            Self::Json | Self::Tree => FileType::Json,
            Self::Html => FileType::Html,
        }
    }
}

/// Output formats of `encode`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum EncodeFormat {
    /// Hex, with an empty line between messages
    Hex,
    /// The bytes themselves
    Raw,
    /// Rust arrays
    Rust,
    /// Go slices
    Go,
    /// Python bytes
    Python,
    /// C arrays
    C,
    /// A capture with generated packets
    Pcapng,
}

impl Format for EncodeFormat {
    fn file_type(self) -> FileType {
        match self {
            Self::Hex => FileType::Hex,
            Self::Raw => FileType::Raw,
            Self::Rust => FileType::Rust,
            Self::Go => FileType::Go,
            Self::Python => FileType::Python,
            Self::C => FileType::C,
            Self::Pcapng => FileType::Capture,
        }
    }
}

/// Output formats of `layout`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum LayoutFormat {
    /// Bytes, fields and schema
    Text,
    /// Only the bytes of the example, in hex
    Hex,
    /// A web page with linked bytes and fields
    Html,
    /// Test vectors: lines of JSON with the bytes and the values of messages
    Ndjson,
}

impl Format for LayoutFormat {
    fn file_type(self) -> FileType {
        match self {
            Self::Text => FileType::Text,
            Self::Hex => FileType::Hex,
            Self::Html => FileType::Html,
            Self::Ndjson => FileType::Json,
        }
    }
}

/// Output formats of `schema diff`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum SchemaDiffFormat {
    /// A list of changes
    Text,
    /// A web page with the added and removed lines of the schemas
    Html,
}

impl Format for SchemaDiffFormat {
    fn file_type(self) -> FileType {
        match self {
            Self::Text => FileType::Text,
            Self::Html => FileType::Html,
        }
    }
}

impl Format for TableFormat {
    fn file_type(self) -> FileType {
        match self {
            Self::Csv => FileType::Csv,
            Self::Ndjson => FileType::Json,
            #[cfg(feature = "parquet")]
            Self::Parquet => FileType::Parquet,
        }
    }
}

impl Format for PacketsFormat {
    fn file_type(self) -> FileType {
        match self {
            Self::Text => FileType::Text,
            Self::Ndjson => FileType::Json,
        }
    }
}

impl Format for RecordsFormat {
    fn file_type(self) -> FileType {
        match self {
            Self::Text => FileType::Text,
            Self::Ndjson => FileType::Json,
            Self::Value => FileType::Values,
        }
    }
}

impl Format for StatsFormat {
    fn file_type(self) -> FileType {
        match self {
            Self::Text => FileType::Text,
            Self::Json => FileType::Json,
            Self::Csv => FileType::Csv,
            Self::Markdown => FileType::Markdown,
        }
    }
}

impl Format for DescribeFormat {
    fn file_type(self) -> FileType {
        match self {
            Self::Text => FileType::Text,
            Self::Json => FileType::Json,
            Self::Markdown => FileType::Markdown,
            Self::Html => FileType::Html,
        }
    }
}

impl Format for CheckFormat {
    fn file_type(self) -> FileType {
        match self {
            Self::Text => FileType::Text,
            Self::Json => FileType::Json,
            Self::Sarif => FileType::Sarif,
            Self::Junit => FileType::Xml,
            Self::Markdown => FileType::Markdown,
            Self::Html => FileType::Html,
        }
    }
}

impl Format for DiffFormat {
    fn file_type(self) -> FileType {
        match self {
            Self::Text => FileType::Text,
            Self::Json => FileType::Json,
            Self::Markdown => FileType::Markdown,
            Self::Html => FileType::Html,
        }
    }
}
