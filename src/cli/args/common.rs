//! Options that all commands accept, as they were typed.

use std::num::NonZeroUsize;
use std::path::PathBuf;

use clap::{Args, ValueEnum};
use kafkascope_formats::list::TimeFormat;
use kafkascope_pipeline::Numbers;
use kafkascope_query::zone::Zone;
use kafkascope_traffic::conversation::{Endpoint, EndpointError, Options};

use super::shared::{DECODING, DISPLAY, size_in};
use super::values::ValueOptions;

/// Options that are accepted by all commands.
#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "options without a value")]
pub(crate) struct Common {
    #[command(flatten)]
    pub(crate) capture: CaptureOptions,
    /// Write to FILE instead of standard output
    ///
    /// An existing file is only replaced when the command has its result. But a command that prints live, followed or
    /// piped messages as they arrive replaces it at the start.
    #[arg(short, long, value_name = "FILE")]
    pub(crate) output: Option<PathBuf>,
    /// Write JSON
    #[arg(long)]
    pub(crate) json: bool,
    /// Overwrite a file even if it is a capture or a key log
    #[arg(long)]
    pub(crate) force: bool,
    /// Print only results and errors
    #[arg(short, long)]
    pub(crate) quiet: bool,
    /// Don't wrap notes in trees
    #[arg(short, long)]
    pub(crate) verbose: bool,
    /// Log each guess and its reason to standard error
    ///
    /// It says why a connection is Kafka or not, where a stream was resumed, which TLS secret fitted, and how pasted
    /// bytes were read. The results stay the same, and the log has no payload or secrets.
    #[arg(long)]
    pub(crate) debug: bool,
    #[command(flatten)]
    pub(crate) values: ValueOptions,
    /// Add message schemas from a file or folder
    ///
    /// Schemas are in the JSON notation of Kafka's sources and take precedence over built-in ones. Can be repeated.
    #[arg(long, value_name = "PATH", help_heading = DECODING)]
    pub(crate) schemas: Vec<PathBuf>,
    /// Show passwords, tokens and other secrets
    #[arg(long, help_heading = DECODING)]
    pub(crate) show_secrets: bool,
    /// Limit the decompressed size of a message's records
    ///
    /// The default is 100 times the compressed size, but at least 16 MiB and at most 64 MiB.
    #[arg(long, value_name = "BYTES", allow_negative_numbers = true, help_heading = DECODING,
          value_parser = size_in(1, 0..=u32::MAX))]
    pub(crate) max_inflate: Option<u32>,
    /// When to use colors
    #[arg(long, value_name = "WHEN", default_value = "auto", hide_default_value = true, help_heading = DISPLAY)]
    pub(crate) color: Color,
    /// Settings file
    ///
    /// By default kafkascope/config.toml in your configuration folder.
    #[arg(long, value_name = "FILE", env = "KAFKASCOPE_CONFIG", hide_env_values = true, help_heading = DISPLAY)]
    pub(crate) config: Option<PathBuf>,
}

/// Options for reading captures.
#[derive(Debug, Args)]
#[expect(clippy::struct_excessive_bools, reason = "options without a value")]
pub(crate) struct CaptureOptions {
    /// Stop after COUNT messages
    #[arg(short, long, value_name = "COUNT", allow_negative_numbers = true,
          value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) count: Option<u64>,
    /// Only these messages: 5, 5-9, 5-, or 1,5-9
    ///
    /// Numbers are those of `list`. `5-` selects all messages from 5 on.
    #[arg(short, long, value_name = "N", allow_hyphen_values = true, value_delimiter = ',')]
    pub(crate) message: Vec<Numbers>,
    /// Only messages that match FILTER: topic=orders
    ///
    /// For example, `kafkascope list -f 'api=Produce latency>100ms'` lists slow writes. A response also has the fields
    /// of its request's body. `-f help` has the rules, and lists all fields.
    #[arg(short, long, short_alias = 'Y', value_name = "FILTER", allow_hyphen_values = true)]
    pub(crate) filter: Option<String>,
    /// Only messages at or after TIME: 18:49:31, +5s
    ///
    /// Also as 2026-11-29T18:49:31Z, as in Kafka's logs, and in seconds or milliseconds since 1970. `+5s` counts from the first packet.
    #[arg(long, value_name = "TIME")]
    pub(crate) from: Option<String>,
    /// Only messages before TIME
    #[arg(long, value_name = "TIME")]
    pub(crate) to: Option<String>,
    /// Keep reading as files grow, until ctrl-c
    #[arg(long)]
    pub(crate) follow: bool,
    /// Read this capture; the same as the argument FILE
    #[arg(id = "read", short = 'r', long = "read", value_name = "FILE", hide_short_help = true)]
    pub(super) files: Vec<PathBuf>,
    /// Read the built-in example capture in place of a file
    #[arg(long, conflicts_with = "follow")]
    pub(crate) tour: bool,
    /// Use N threads [default: one per core]
    #[arg(short, long, value_name = "N", allow_negative_numbers = true)]
    pub(crate) jobs: Option<NonZeroUsize>,
    /// Decrypt TLS with a key log (SSLKEYLOGFILE format)
    ///
    /// Can be repeated. The key log in the environment variable SSLKEYLOGFILE is always used. With an interface,
    /// `--follow` and pipes, the file need not exist yet.
    #[arg(long, value_name = "FILE", help_heading = DECODING)]
    pub(crate) keylog: Vec<PathBuf>,
    /// Take topic names from kafka://HOST:PORT or a path
    ///
    /// A broker is asked at the start. On live traffic, an unknown id makes kafkascope ask again, at most once a minute.
    /// A path is the saved output of `kafka-topics --describe`, a broker's log folder, or another capture. Can be
    /// repeated. Names in the capture take precedence.
    #[arg(long, value_name = "SOURCE", help_heading = DECODING)]
    pub(crate) topics: Vec<PathBuf>,
    /// Use a client's TLS settings and login for kafka://
    ///
    /// The file has the properties or YAML of a Java or librdkafka client. The login can be PLAIN or SCRAM. The brokers
    /// that the file names aren't used.
    #[arg(long, value_name = "FILE", help_heading = DECODING)]
    pub(crate) client_config: Option<PathBuf>,
    /// Treat traffic on PORT as Kafka
    ///
    /// Only needed if kafkascope doesn't detect it. Can be repeated.
    #[arg(long, value_name = "PORT", allow_negative_numbers = true, help_heading = DECODING)]
    pub(crate) port: Vec<u16>,
    /// Treat traffic on PORT as `kafka` or `none`
    ///
    /// PORT can include an address: `10.0.0.7:9092=kafka`, `[::1]:9092=none`. Can be repeated; the last rule that
    /// matches applies.
    #[arg(long, value_name = "PORT=PROTOCOL", value_parser = decode_as, help_heading = DECODING)]
    pub(crate) decode_as: Vec<(Endpoint, bool)>,
    /// Skip packets with a wrong IPv4 or TCP checksum
    ///
    /// In captures from the sending host, checksums are often wrong because the network card computes them later.
    #[arg(long, help_heading = DECODING)]
    pub(crate) check_checksums: bool,
    /// Largest frame to expect [default: 100 MiB]
    ///
    /// Raises the buffer limit to twice this size if necessary.
    #[arg(long, value_name = "BYTES", default_value_t = 100 << 20, hide_default_value = true,
          allow_negative_numbers = true, value_parser = size_in(1, 0..=u32::MAX), help_heading = DECODING)]
    pub(crate) max_frame: u32,
    /// Which time to show
    #[arg(long, value_name = "TIME", help_heading = DISPLAY)]
    pub(crate) time: Option<TimeFormat>,
    /// Time zone: UTC, local, +02:00 or Europe/Berlin
    #[arg(long, value_name = "ZONE", default_value = "UTC", allow_hyphen_values = true, help_heading = DISPLAY)]
    pub(crate) time_zone: Zone,
    /// Show host names stored in the capture
    ///
    /// These names can be wrong. kafkascope never looks up names.
    #[arg(long, help_heading = DISPLAY)]
    pub(crate) names: bool,
    /// Format of the closing summary: text or json
    ///
    /// It is written to standard error. JSON is also written with `--quiet`.
    #[arg(long, value_name = "FORMAT", default_value = "text", hide_default_value = true, hide_possible_values = true,
          help_heading = DISPLAY)]
    pub(crate) summary: SummaryFormat,
}

/// Formats of the closing summary.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum SummaryFormat {
    /// Problems in one line
    Text,
    /// All counts as an object
    Json,
}

impl CaptureOptions {
    /// Options for detecting and decoding messages.
    pub(crate) fn conversation(&self) -> Options {
        let ports = self.port.iter().map(|port| (Endpoint::from(*port), true));
        let decode_as = ports.chain(self.decode_as.iter().copied()).collect();
        let options = Options::default();
        // A frame this large must fit, and leave room for others.
        let max_buffered = options.max_buffered.max((self.max_frame as usize).saturating_mul(2));
        Options { max_frame: self.max_frame, decode_as, max_buffered, check_checksums: self.check_checksums, ..options }
    }
}

/// Parses `PORT=PROTOCOL` into an endpoint and whether it speaks Kafka.
fn decode_as(text: &str) -> Result<(Endpoint, bool), String> {
    let (endpoint, protocol) = text.split_once('=').ok_or("missing `=`, as in 9093=kafka")?;
    let is_kafka = match protocol {
        "kafka" => true,
        "none" => false,
        _ => return Err("the protocol must be kafka or none".to_owned()),
    };
    let endpoint = endpoint.parse().map_err(|error: EndpointError| error.to_string())?;
    Ok((endpoint, is_kafka))
}

/// When to use colors.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Color {
    /// On terminals, unless `NO_COLOR` is set
    Auto,
    /// Always
    Always,
    /// Never
    Never,
}
