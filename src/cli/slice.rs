//! `kafkascope slice`: saves selected messages, or the packets of their connections, as a capture that can be shared.

use std::io::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::bail;
use kafkascope_base::units::{counted, plural};
use kafkascope_formats::slice;
use kafkascope_formats::slice::{Omissions, PacketChoice, Slicer, Target, Withheld};
use kafkascope_formats::tls_notes::tls_notes;
use kafkascope_index::MessageIndex;
use kafkascope_os::signals;
use kafkascope_query::filter::Filter;
use kafkascope_report::kafka_traffic::kafka_traffic;
use kafkascope_report::preparation::{Indexed, Preparation, Selected};
use kafkascope_traffic::capture::Reread;

use super::args::SliceArgs;
use super::context::Context;
use super::exit::End;
use super::input::Input;
use super::terminal::log;
use super::{interruption, reading, summary};

pub(super) fn run(arguments: &SliceArgs, context: &Context) -> anyhow::Result<End> {
    let input = &context.input;
    if input.follow {
        bail!("a slice needs a complete capture; --follow can't be used");
    }
    if let Some(note) = input.filter.as_ref().and_then(Filter::note) {
        context.terminal.note(&note);
    }
    let decoding = input.decoding;
    let captures = input.open(Reread::Yes, interruption::stop())?;
    let selected = Selected::MessagesOfExchanges;
    let preparation = Preparation { selected, prints_at_end: true, ..input.preparation(&input.files)? };
    let has_keys = preparation.keys.has_sources();
    interruption::listen(captures.description(), input.follow)?;
    let mut output = context.output.open()?;
    let captures = reading::copy_streams(captures, &preparation, Reread::Yes, context)?;
    let is_indexed = Arc::new(AtomicBool::new(false));
    let is_writing = Arc::clone(&is_indexed);
    let reading_text = reading::progress_text(&captures, &preparation.keys);
    let progress = context.terminal.progress(move || {
        if is_writing.load(Ordering::Relaxed) { "writing the slice".to_owned() } else { reading_text() }
    });
    let Indexed { index, matches, omissions } = preparation.index(captures);
    is_indexed.store(true, Ordering::Relaxed);
    // Matching reads the files again, which can fail too.
    let status = index.status();
    for error in &status.errors {
        log(error);
    }
    for note in tls_notes(&status.tls, has_keys) {
        context.terminal.note(&note);
    }
    if let Some(loss) = status.summary().totals().interruption() {
        context.terminal.note(&plural(loss.count, loss.text));
    }

    // These come first, because they may be why there is nothing to save.
    for note in omissions.notes() {
        context.terminal.note(&note);
    }

    let slicer = Slicer { index: &index, decoding, level: arguments.redact, go_on: &|_, _| true };
    let target = Target { unpublished: output.draft(), out: &mut output };
    let saved = if arguments.packets {
        save_packets(&slicer, matches, arguments, input, target)?
    } else {
        save_messages(&slicer, selected_messages(&index, matches, input)?, arguments, target)?
    };
    drop(progress);
    let _complete = signals::defer();
    output.publish()?;
    input.report_inferences(&index.topics());
    input.report_topics(&index.topics(), false);
    if context.output.style.has_json_summary {
        let mut json = saved.json(&index);
        if let Some(object) = json.as_object_mut() {
            object.extend(summary::unsearched(omissions, 0).map(|(key, count)| (key.to_owned(), count.into())));
        }
        // Nothing can be done about a closed standard error.
        let _ = writeln!(std::io::stderr(), "{json}");
    } else if saved.omissions.withheld.truncated.is_empty() {
        context.terminal.note(&saved.report);
    } else {
        log(&saved.report);
    }
    Ok(if status.errors.is_empty() { End::Done } else { End::Damaged })
}

/// What was written.
struct Saved {
    report: String,
    /// The key of `count` in JSON.
    key: &'static str,
    count: u64,
    omissions: Omissions,
    needs_key_log: bool,
    mixes_link_types: bool,
}

/// The messages that match the filter, if there is one, and have the wanted numbers.
fn selected_messages(index: &MessageIndex<'_>, matches: Option<Vec<u64>>, input: &Input) -> anyhow::Result<Vec<u64>> {
    if let Some(missing) = input.numbers.iter().find(|range| range.first() > index.len()) {
        bail!("there is no message {missing}: the capture has {}", counted(index.len(), "message", "messages"));
    }
    let mut numbers = matches.unwrap_or_else(|| (1..=index.len()).collect());
    if !input.numbers.is_empty() {
        numbers.retain(|number| input.numbers.iter().any(|range| range.contains(*number)));
    }
    numbers.truncate(input.count.map_or(usize::MAX, |count| usize::try_from(count).unwrap_or(usize::MAX)));
    if numbers.is_empty() {
        let has_only_packets = index.is_empty() && index.packet_count() > 0;
        let advice = if has_only_packets { "; to save packets without messages, use --packets" } else { "" };
        bail!("nothing written: no message matches{advice}");
    }
    Ok(numbers)
}

fn save_messages(
    slicer: &Slicer<'_, '_>,
    mut numbers: Vec<u64>,
    arguments: &SliceArgs,
    target: Target<'_>,
) -> anyhow::Result<Saved> {
    if arguments.connections {
        numbers = slice::whole_connections(slicer.index, &numbers);
    }
    let selected = numbers.len() as u64;
    slice::add_exchanges(slicer.index, &mut numbers);
    slice::add_required(slicer.index, &mut numbers)?;
    let saved = slicer.write_messages(&numbers.iter().copied(), target)?;
    Ok(Saved {
        report: saved.describe(selected, ""),
        key: "saved",
        count: saved.messages,
        needs_key_log: false,
        mixes_link_types: false,
        omissions: saved.omissions,
    })
}

fn save_packets(
    slicer: &Slicer<'_, '_>,
    matches: Option<Vec<u64>>,
    arguments: &SliceArgs,
    input: &Input,
    target: Target<'_>,
) -> anyhow::Result<Saved> {
    let has_whole_matches = arguments.connections && matches.is_some();
    let saved = if has_whole_matches || !input.numbers.is_empty() || input.count.is_some() {
        let numbers = &selected_messages(slicer.index, matches, input)?;
        let period = if arguments.connections { None } else { input.filter.as_ref() };
        slicer.write_packets(&PacketChoice::Messages { numbers, period }, target)?
    } else {
        let traffic = &kafka_traffic(slicer.index, slicer.decoding);
        let choice = match input.filter.as_ref().zip(matches.as_deref()) {
            Some((filter, matches)) => PacketChoice::Filter { traffic, filter, matches },
            None => PacketChoice::All(traffic),
        };
        slicer.write_packets(&choice, target)?
    };
    let advice = if saved.needs_keys() { "; without --packets, the messages are saved decrypted" } else { "" };
    Ok(Saved {
        report: saved.describe("") + advice,
        key: "saved_packets",
        count: saved.packets,
        needs_key_log: saved.needs_keys(),
        mixes_link_types: saved.mixes_link_types(),
        omissions: saved.omissions,
    })
}

impl Saved {
    fn json(&self, index: &MessageIndex<'_>) -> serde_json::Value {
        let Withheld { secrets, undecoded, outside_messages, repeated, contents, names, truncated, unrecognized } =
            &self.omissions.withheld;
        serde_json::json!({
            "messages": index.len(),
            self.key: self.count,
            "skipped_bytes": index.status().summary().messages.skipped_bytes,
            "withheld": {
                "secrets": secrets, "undecoded": undecoded, "copies": repeated, "contents": contents, "names": names,
                "outside_messages": outside_messages,
            },
            "left_out": self.omissions.left_out,
            "truncated": truncated.len(),
            "unrecognized": unrecognized,
            "needs_key_log": self.needs_key_log,
            "mixed_link_types": self.mixes_link_types,
        })
    }
}
