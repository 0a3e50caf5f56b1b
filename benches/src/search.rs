//! Searches a capture as the terminal UI does, on one thread, for `benches/instructions.sh`: `search CAPTURE [PATTERN]`
//!
//! It prints the number of messages with a match. Without a pattern, it only builds the index.

use std::num::NonZeroUsize;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use anyhow::Context;
use kafkascope_index::{Indexer, MessageIndex};
use kafkascope_inspect::search::Search;
use kafkascope_inspect::search::pattern::Pattern;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_protocol::protocol::Catalog;
use kafkascope_traffic::capture::{Captures, Reread};
use kafkascope_traffic::conversation::Options;

fn main() -> anyhow::Result<()> {
    let mut arguments = std::env::args().skip(1);
    let path = arguments.next().context("expected CAPTURE [PATTERN]")?;
    let catalog = Catalog::builtin();
    let index = MessageIndex::new(&catalog).with_jobs(Some(NonZeroUsize::MIN));
    let cancelled = Arc::new(AtomicBool::new(false));
    Indexer::new(&index, Captures::open([&path], Reread::Yes)?, Options::default()).run(&cancelled);
    let Some(text) = arguments.next() else { return Ok(()) };
    let pattern = Pattern::parse(&text, false).map_err(anyhow::Error::msg)?;
    let search =
        Search { index: &index, decoding: DecodeOptions::new(&catalog), pattern: &pattern, cancelled: &cancelled };
    println!("{}", search.all(&mut (1..=index.len()), &|_| {}).len());
    Ok(())
}
