//! Arguments of `encode`.

use std::path::{Path, PathBuf};

use clap::Args;

use crate::cli::formats::EncodeFormat;

/// Arguments of `encode`.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct EncodeArgs {
    /// JSON as from `export` [default: standard input]
    ///
    /// Lines, indented objects or an array. A message needs `api`, `apiVersion` and `type`. Missing fields of `header`
    /// and `body` get Kafka's defaults; sizes, counts and checksums are computed. One message can have up to 256 MiB of
    /// JSON and 2 million values.
    #[arg(value_name = "FILE", default_value = "-", hide_default_value = true)]
    file: PathBuf,
    /// Read this file; the same as the argument FILE
    #[arg(short, long, value_name = "FILE", conflicts_with = "file", hide_short_help = true)]
    read: Option<PathBuf>,
    /// Output format
    #[arg(long, value_name = "FORMAT", default_value = "hex")]
    pub(crate) format: EncodeFormat,
}

const EXAMPLES: &str = r#"Examples:
  echo '{"api":"Metadata","apiVersion":12,"type":"request"}' | kafkascope encode
  kafkascope export -m 5 shop.pcapng | jq '.body.acks = 1' | kafkascope encode
  kafkascope encode --format pcapng -o expected.pcapng messages.json"#;

impl EncodeArgs {
    /// The file to read, or `-` for standard input.
    pub(crate) fn source(&self) -> &Path {
        self.read.as_deref().unwrap_or(&self.file)
    }
}
