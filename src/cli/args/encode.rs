//! Arguments of `encode`.

use std::path::{Path, PathBuf};

use clap::Args;

use crate::cli::formats::EncodeFormat;

/// Arguments of `encode`.
#[derive(Debug, Args)]
#[command(after_help = format!("Input:\n{}\n\n{EXAMPLES}", EncodeArgs::INPUT))]
pub(crate) struct EncodeArgs {
    /// JSON, or Kafka's request log [default: standard input]
    ///
    /// Lines, indented objects or an array: messages of your own, or the output of `export` or `export --exchanges`.
    /// In exported messages, edit `header.clientId` and `header.correlationId`, which win over their copies. Unknown keys
    /// are errors. Malformed messages and invalid batches are written, with a warning. One message or exchange can have
    /// up to 256 MiB of JSON and 2 million values.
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
  kafkascope export -m 77 shop.pcapng | jq '.body.acks=1' | kafkascope encode
  kafkascope encode --format pcapng -o expected.pcapng messages.json"#;

impl EncodeArgs {
    /// How to write a message. Both help pages have it.
    pub(crate) const INPUT: &str = r#"  {"api":"Produce", "apiVersion":9, "type":"request", "correlationId":7,
   "clientId":"shop", "body":{"acks":"all", "topicData":[{"name":"orders",
   "partitionData":[{"index":0, "records":[{"key":"k", "value":"v"}]}]}]}}
  Fields are named as in Kafka's schemas (see `layout API`), in any case or in
  snake_case. Missing ones get their defaults; lengths and CRCs are computed.
  Codes     a number or a name: "errorCode":"NOT_COORDINATOR"
  Bytes     base64, or known fields: "metadata":{"version":1,"topics":["a"]}
  Batches   "records":[{"baseOffset":5,"compression":"lz4","records":[RECORD]}]
  RECORD    key, value or valueBase64, timestamp, headers:[{key,value}]"#;

    /// The file to read, or `-` for standard input.
    pub(crate) fn source(&self) -> &Path {
        self.read.as_deref().unwrap_or(&self.file)
    }
}
