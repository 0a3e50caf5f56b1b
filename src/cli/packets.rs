//! `kafkascope packets` and `show --packet`.

use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::bail;
use clap::Args;
use kafkascope_base::units::counted;
use kafkascope_formats::format::FormatOptions;
use kafkascope_formats::packets::list::{PacketList, PacketsFormat};
use kafkascope_formats::packets::tree;
use kafkascope_formats::tls_notes::searching;
use kafkascope_index::matching::matching;
use kafkascope_index::packets::{DecodedPacket, PacketDissector, PacketSelection};
use kafkascope_index::{Indexer, MessageIndex};
use kafkascope_os::{progress, signals};
use kafkascope_pipeline::Numbers;
use kafkascope_query::filter::Filter;
use kafkascope_traffic::capture::Reread;

use super::args::{Common, Files, ShowArgs, ShowFormat, SummaryFormat};
use super::common::{self, End};
use super::{filter, input, interruption, summary, topics, values};

/// Packets that are selected and read at once.
const CHUNK: usize = 8192;

/// Arguments of `packets`.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct PacketsArgs {
    #[command(flatten)]
    pub(super) files: Files,
    /// Output format
    #[arg(long, value_name = "FORMAT", default_value = "text", hide_default_value = true)]
    pub(crate) format: PacketsFormat,
}

const EXAMPLES: &str = "Packets have Wireshark's numbers, and relative sequence numbers.

Examples:
  kafkascope packets -f packet=35 shop.pcapng            the connection of a cited packet
  kafkascope packets -f client_id=billing shop.pcapng    the connections of a client
  kafkascope show --packet 35 shop.pcapng                the headers and bytes of a packet";

pub(super) fn list(arguments: &PacketsArgs, common: &Common) -> anyhow::Result<End> {
    run(&[], common, |index, selected, options, out| {
        let mut list = PacketList::new(arguments.format, options, index.status().first.unwrap_or_default());
        for numbers in selected {
            let rows: Vec<_> = index.packet_rows(&numbers).into_iter().collect::<Result<_, _>>()?;
            out.write_all(&list.lines(&rows))?;
            out.flush()?;
        }
        let note = "windows with ? are unscaled, because the handshake wasn't captured";
        Ok(list.lacks_scale.then_some(note))
    })
}

pub(super) fn show(arguments: &ShowArgs, common: &Common) -> anyhow::Result<End> {
    let zone = &common.capture.time_zone;
    let render: &dyn Fn(&DecodedPacket) -> Vec<u8> = match arguments.format {
        ShowFormat::Text => &|packet| tree::text(packet, zone).into_bytes(),
        ShowFormat::Dump => &|packet| tree::dump(packet, zone).into_bytes(),
        ShowFormat::Json => &tree::json,
        _ => bail!("--packet has the formats text, dump and json"),
    };
    run(&arguments.packet, common, |index, selected, options, out| {
        let (mut dissector, mut has_withheld) = (PacketDissector::new(index, options.decoding), false);
        for number in selected.flatten() {
            let packet = dissector.packet(number)?;
            has_withheld |= !packet.withheld.is_empty();
            out.write_all(&render(&packet))?;
            out.flush()?;
        }
        Ok(has_withheld.then_some("bytes shown as ** may be secret; use --show-secrets to see them"))
    })
}

/// Indexes the captures, and passes the numbers of the selected packets to `write`, which may return a note.
fn run(
    numbers: &[Numbers],
    common: &Common,
    write: impl FnOnce(
        &MessageIndex<'static>,
        &mut dyn Iterator<Item = Vec<u64>>,
        &FormatOptions<'static>,
        &mut dyn Write,
    ) -> anyhow::Result<Option<&'static str>>,
) -> anyhow::Result<End> {
    let capture = &common.capture;
    if capture.follow {
        bail!("packets are printed from a complete capture; to follow one, use `kafkascope open --follow`");
    }
    let filter = filter::filter(common)?;
    if let Some(note) = filter.as_ref().and_then(Filter::note) {
        common::note(&note, common);
    }
    let options = FormatOptions {
        time: capture.time.unwrap_or_default(),
        width: common::terminal_width(common),
        color: common::has_colors(common),
        ..FormatOptions::plain(values::decoding(common)?, capture.time_zone.clone())
    };
    let captures = input::open(capture, Reread::Yes, interruption::stop())?;
    let keys = input::keys(common)?;
    let topics = topics::known(topics::given(common, &keys)?, &captures);
    interruption::listen(captures.description(), capture)?;
    let mut output = common::output(common, false)?;

    let (meter, total, searches, has_keys) =
        (captures.meter(), captures.length(), keys.searches().clone(), keys.has_sources());
    let describe =
        move || searching(&searches).unwrap_or_else(|| progress::reading(meter.load(Ordering::Relaxed), total));
    let progress = common::progress(common, describe);
    let index = MessageIndex::new(options.decoding.catalog).with_jobs(capture.jobs);
    let indexer = Indexer::new(&index, captures, capture.conversation());
    indexer.with_keys(keys).with_topics(&topics).run(&AtomicBool::new(false));
    interruption::end_of_input();
    let matches = filter.clone().map(|filter| matching(&index, options.decoding, filter)).unwrap_or_default();
    drop(progress);
    let (status, count) = (index.status(), index.packet_count());
    for error in &status.errors {
        common::log(error);
    }

    let selection = filter.as_ref().map(|filter| PacketSelection::Filter { filter, matches: &matches });
    let is_named = |number: &u64| numbers.is_empty() || numbers.iter().any(|range| range.contains(*number));
    let (limit, mut written) = (capture.count.unwrap_or(u64::MAX), 0);
    let mut selected = (1..=count).step_by(CHUNK).map_while(|first| {
        let left = usize::try_from(limit - written).unwrap_or(usize::MAX);
        (left > 0).then_some(())?;
        let chunk = index.select_packets(selection.unwrap_or(PacketSelection::All), first..first + CHUNK as u64);
        let chunk: Vec<u64> = chunk.into_iter().filter(is_named).take(left).collect();
        written += chunk.len() as u64;
        Some(chunk)
    });
    let note = write(&index, &mut selected, &options, &mut signals::WholeMessages::new(&mut output))?;

    let _complete = signals::defer();
    let is_json = capture.summary == SummaryFormat::Json;
    let text = summary::text(&status.summary(), has_keys).filter(|_| !is_json);
    let no_match = (written == 0 && filter.is_some()).then_some("no connection matches the filter");
    for text in text.as_deref().into_iter().chain(note).chain(no_match) {
        common::note(text, common);
    }
    if is_json {
        // Nothing can be done about a closed standard error.
        let _ = writeln!(io::stderr(), "{}", summary::json(&status.summary()));
    }
    for range in numbers {
        require_packet(&index, *range)?;
    }
    output.publish()?;
    Ok(if status.errors.is_empty() { End::Done } else { End::Damaged })
}

/// Fails unless a packet has one of these numbers.
fn require_packet(index: &MessageIndex<'_>, range: Numbers) -> anyhow::Result<()> {
    let last = index.packet_count();
    let is_packet = |number| !index.select_packets(PacketSelection::All, number..number + 1).is_empty();
    if (range.first()..=last).take_while(|number| range.contains(*number)).any(is_packet) {
        return Ok(());
    }
    if range.first() <= last {
        bail!("there is no packet {range}: as in Wireshark, journal entries and custom blocks take numbers too");
    }
    if index.status().packets.packets < last {
        bail!("there is no packet {range}: the last one is {last}");
    }
    bail!("there is no packet {range}: the capture has {}", counted(last, "packet", "packets"))
}
