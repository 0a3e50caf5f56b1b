//! Generates large captures of realistic Kafka traffic for benchmarks and stress tests.
//!
//! ```sh
//! cargo build --release --workspace
//! target/release/big_capture --size 1GB /tmp/big.pcap
//! target/release/big_capture --size 200MB --mix fetch --codec zstd /tmp/fetch.pcap
//! target/release/big_capture --mix produce=1,small=50 --loss 1 --reorder 5 /tmp/bad.pcap
//! target/release/big_capture --size 3MB - | kafkascope export -
//! ```
//!
//! The same options produce the same bytes, and memory usage doesn't depend on the size.
//!
//! Connections start with a TCP handshake, ApiVersions and Metadata. After that, messages are chosen randomly by the
//! weights in `--mix`: Produce and Fetch with JSON records, Metadata of a cluster with 40 topics, and small messages
//! (heartbeats, offset commits and lookups, coordinator lookups, ApiVersions). A connection has up to three
//! requests in flight, and segments of different connections are interleaved. At the end, all requests are answered and
//! all connections closed.

mod clients;
mod network;
mod traffic;

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::PathBuf;

use anyhow::Context;
use clap::Parser;

/// Generates a pcap file of realistic Kafka traffic.
#[derive(Debug, Parser)]
struct Arguments {
    /// Output file, or `-` for standard output
    file: PathBuf,
    #[command(flatten)]
    options: clients::Options,
}

fn main() -> anyhow::Result<()> {
    let arguments = Arguments::parse();
    let out: Box<dyn Write> = if arguments.file.as_os_str() == "-" {
        Box::new(io::stdout().lock())
    } else {
        let file = File::create(&arguments.file);
        Box::new(file.with_context(|| format!("cannot write {}", arguments.file.display()))?)
    };
    let packets = clients::generate(&arguments.options, BufWriter::with_capacity(1 << 20, out))?;
    eprintln!("{packets} packets");
    Ok(())
}
