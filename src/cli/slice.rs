//! `kafkascope slice`: saves selected messages as a capture that can be shared.

use std::io::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::bail;
use kafkascope_base::units::{counted, plural};
use kafkascope_formats::slice;
use kafkascope_formats::slice::Withheld;
use kafkascope_formats::tls_notes::tls_notes;
use kafkascope_index::matching::matching;
use kafkascope_index::{Indexer, MessageIndex};
use kafkascope_os::signals;
use kafkascope_query::filter::Filter;
use kafkascope_traffic::capture::Reread;

use super::args::SliceArgs;
use super::context::Context;
use super::exit::End;
use super::terminal::log;
use super::{interruption, reading, topics};

pub(super) fn run(arguments: &SliceArgs, context: &Context) -> anyhow::Result<End> {
    let input = &context.input;
    if input.follow {
        bail!("a slice needs a complete capture; --follow can't be used");
    }
    let filter = input.filter.clone();
    if let Some(note) = filter.as_ref().and_then(Filter::note) {
        context.terminal.note(&note);
    }
    let decoding = input.decoding;
    let captures = input.open(Reread::Yes, interruption::stop())?;
    let keys = input.keys()?;
    let topics = topics::known(input.given_topics(&keys)?, &captures);
    let has_keys = keys.has_sources();
    interruption::listen(captures.description(), input.follow)?;
    let mut output = context.output.open()?;
    let index = MessageIndex::new(input.catalog).with_jobs(input.jobs);
    let is_indexed = Arc::new(AtomicBool::new(false));
    let is_writing = Arc::clone(&is_indexed);
    let reading_text = reading::progress_text(&captures, &keys);
    let progress = context.terminal.progress(move || {
        if is_writing.load(Ordering::Relaxed) { "selecting and writing messages".to_owned() } else { reading_text() }
    });
    Indexer::new(&index, captures, input.conversation.clone())
        .with_keys(keys)
        .with_topics(&topics)
        .run(&AtomicBool::new(false));
    interruption::end_of_input();
    is_indexed.store(true, Ordering::Relaxed);
    let mut numbers = match filter {
        Some(filter) => matching(&index, decoding, filter),
        None => (1..=index.len()).collect(),
    };
    // Matching reads the files again, which can fail too.
    let errors = index.status().errors;
    for error in &errors {
        log(error);
    }
    for note in tls_notes(&index.status().tls, has_keys) {
        context.terminal.note(&note);
    }
    if let Some(loss) = index.status().summary().interruption() {
        context.terminal.note(&plural(loss.count, loss.text));
    }

    if let Some(missing) = input.numbers.iter().find(|range| range.first() > index.len()) {
        bail!("there is no message {missing}: the capture has {}", counted(index.len(), "message", "messages"));
    }
    if !input.numbers.is_empty() {
        numbers.retain(|number| input.numbers.iter().any(|range| range.contains(*number)));
    }
    numbers.truncate(input.count.map_or(usize::MAX, |count| usize::try_from(count).unwrap_or(usize::MAX)));
    if numbers.is_empty() {
        bail!("nothing written: no message matches");
    }
    slice::add_exchanges(&index, &mut numbers);
    if arguments.connections {
        numbers = slice::whole_connections(&index, &numbers);
    }
    slice::add_required(&index, &mut numbers).map_err(anyhow::Error::msg)?;
    let written = slice::write(&index, &numbers.iter().copied(), decoding, arguments.redact, &mut |_| true);
    let (mut file, omissions) = written.map_err(anyhow::Error::msg)?;
    std::io::copy(&mut file, &mut output)?;
    drop(progress);
    let _complete = signals::defer();
    output.publish()?;
    context.input.report_topics(&topics, false);
    let saved = counted(numbers.len() as u64, "message", "messages");
    let report = format!("saved {saved}; {}", omissions.describe(arguments.redact));
    if context.output.style.has_json_summary {
        let Withheld { secrets, undecoded, repeated, contents, names, truncated, unrecognized } = omissions.withheld;
        let summary = serde_json::json!({
            "messages": index.len(),
            "saved": numbers.len(),
            "withheld": {
                "secrets": secrets, "undecoded": undecoded, "copies": repeated, "contents": contents, "names": names,
            },
            "left_out": omissions.left_out,
            "truncated": truncated.len(),
            "unrecognized": unrecognized,
        });
        // Nothing can be done about a closed standard error.
        let _ = writeln!(std::io::stderr(), "{summary}");
    } else if omissions.withheld.truncated.is_empty() {
        context.terminal.note(&report);
    } else {
        log(&report);
    }
    Ok(if errors.is_empty() { End::Done } else { End::Damaged })
}
