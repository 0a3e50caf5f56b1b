//! `kafkascope packets` and `show --packet`.
//!
//! Both read the whole capture first. Packets of several files are numbered together, in time order.

use std::io::{self, Write};
use std::num::NonZeroUsize;

use anyhow::bail;
use kafkascope_base::units::counted;
use kafkascope_formats::format::FormatOptions;
use kafkascope_formats::packets::list::PacketList;
use kafkascope_formats::packets::tree;
use kafkascope_index::packets::{DecodedPacket, PacketDissector, PacketRow, PacketSelection};
use kafkascope_index::{IndexError, MessageIndex};
use kafkascope_os::signals;
use kafkascope_pipeline::{Numbers, Summary, fill_in_order};
use kafkascope_query::filter::Filter;
use kafkascope_report::preparation::{Indexed, Preparation, Selected};
use kafkascope_traffic::capture::{Captures, Reread};

use super::args::{PacketsArgs, ShowArgs};
use super::context::Context;
use super::exit::End;
use super::formats::ShowFormat;
use super::reading::{Amend, Reader};
use super::terminal::log;
use super::{reading, summary};

/// Packets that are selected and read at once.
const CHUNK: usize = 8192;
/// More threads would read rows faster than one can write them.
const MAX_READERS: NonZeroUsize = NonZeroUsize::new(3).unwrap();
/// More threads would dissect packets faster than one can write them.
const MAX_DISSECTORS: usize = 4;
/// Each of these threads has the whole tree of a message while it has some of its packets. So the largest message, times
/// their number, has at most this size.
const MESSAGES_AT_ONCE: u64 = 8 << 20;
/// The bytes of packets that a thread dissects at once. Their text is five times as large.
const RUN_SIZE: usize = 512 << 10;
/// The tree of a packet has about as much text as the dump of this many bytes.
const TREE_SIZE: usize = 800;

/// The rows of a chunk, unless one can't be read.
#[derive(Default)]
struct ReadRows {
    rows: Vec<PacketRow>,
    error: Option<IndexError>,
}

impl ReadRows {
    fn of(index: &MessageIndex<'_>, numbers: &[u64]) -> Self {
        match index.packet_rows(numbers).into_iter().collect() {
            Ok(rows) => Self { rows, error: None },
            Err(error) => Self { rows: Vec::new(), error: Some(error) },
        }
    }
}

/// The text of some packets, up to the first one that can't be read.
#[derive(Default)]
struct RenderedPackets {
    text: Vec<u8>,
    has_withheld: bool,
    error: Option<IndexError>,
}

type Render<'r> = &'r (dyn Fn(&mut Vec<u8>, &DecodedPacket) + Sync);

impl RenderedPackets {
    fn fill(&mut self, numbers: &[u64], dissector: &mut PacketDissector<'_, '_>, render: Render<'_>) {
        self.text.clear();
        let mut add = |number: &u64| {
            let packet = dissector.packet(*number)?;
            self.has_withheld |= !packet.withheld.is_empty();
            render(&mut self.text, &packet);
            Ok(())
        };
        self.error = numbers.iter().try_for_each(&mut add).err();
    }
}

pub(super) fn list(arguments: &PacketsArgs, context: &Context) -> anyhow::Result<End> {
    run(&[], context, &|index, selected, options, out| {
        let mut list = PacketList::new(arguments.format, options, index.status().first.unwrap_or_default());
        let read = |numbers: &Vec<u64>, rows: &mut ReadRows| *rows = ReadRows::of(index, numbers);
        fill_in_order(
            index.jobs().min(MAX_READERS),
            selected,
            || read,
            |ReadRows { rows, error }| {
                if let Some(error) = error.take() {
                    return Err(error.into());
                }
                out.write_all(&list.lines(rows))?;
                anyhow::Ok(out.flush()?)
            },
        )?;
        let note = "windows with ? are unscaled, because the handshake wasn't captured";
        Ok(list.lacks_scale.then_some(note))
    })
}

pub(super) fn show(arguments: &ShowArgs, context: &Context) -> anyhow::Result<End> {
    let zone = &context.output.style.zone;
    let render: Render<'_> = match arguments.format {
        ShowFormat::Text => &|out, packet| tree::text(out, packet, zone),
        ShowFormat::Dump => &|out, packet| tree::dump(out, packet, zone),
        ShowFormat::Json => &tree::json,
        _ => bail!("--packet has the formats text, dump and json"),
    };
    run(&arguments.packet, context, &|index, selected, options, out| {
        let runs = selected.flat_map(|numbers| index.packet_runs(&numbers, RUN_SIZE, TREE_SIZE));
        let new_fill = || {
            let mut dissector = PacketDissector::new(index, options.decoding);
            move |numbers: &Vec<u64>, packets: &mut RenderedPackets| packets.fill(numbers, &mut dissector, render)
        };
        let mut has_withheld = false;
        fill_in_order(dissector_count(index), runs, new_fill, |packets| {
            has_withheld |= packets.has_withheld;
            out.write_all(&packets.text)?;
            out.flush()?;
            packets.error.take().map_or(Ok(()), |error| Err(anyhow::Error::from(error)))
        })?;
        Ok(has_withheld.then_some("bytes shown as ** may be secret; use --show-secrets to see them"))
    })
}

fn dissector_count(index: &MessageIndex<'_>) -> NonZeroUsize {
    let sizes = (1..=index.len()).filter_map(|number| index.entry(number)).map(|entry| entry.size);
    let with_room = MESSAGES_AT_ONCE / sizes.max().unwrap_or(0).max(1);
    let count = index.jobs().get().min(MAX_DISSECTORS).min(with_room as usize);
    NonZeroUsize::new(count).unwrap_or(NonZeroUsize::MIN)
}

/// Gets the numbers of the selected packets, and may return a note.
type WritePackets<'w> = &'w dyn Fn(
    &MessageIndex<'static>,
    &mut dyn Iterator<Item = Vec<u64>>,
    &FormatOptions<'static>,
    &mut dyn Write,
) -> anyhow::Result<Option<&'static str>>;

fn run(numbers: &[Numbers], context: &Context, write: WritePackets<'_>) -> anyhow::Result<End> {
    let input = &context.input;
    if input.follow {
        bail!("packets are printed from a complete capture; to follow one, use `kafkascope open --follow`");
    }
    let (numbers, selected) = (numbers.to_vec(), Selected::Packets);
    let preparation = Preparation { numbers, selected, prints_at_end: true, ..input.preparation(&input.files)? };
    let waits_for_end = reading::waits_for_end(&preparation, context);
    let read = |captures, amend: Amend<'_>| print(captures, &preparation, write, amend, context);
    Reader { reread: Reread::Yes, waits_for_end, read: Box::new(read) }.run(context)
}

/// Indexes the captures, and writes the selected packets.
fn print(
    captures: Captures,
    preparation: &Preparation<'static>,
    write: WritePackets<'_>,
    amend: Amend<'_>,
    context: &Context,
) -> anyhow::Result<End> {
    let (input, Preparation { filter, numbers, keys, .. }) = (&context.input, preparation);
    if let Some(note) = filter.as_ref().and_then(Filter::note) {
        context.terminal.note(&note);
    }
    let options = context.output.style.format_options(input.decoding);
    let mut output = context.output.open()?;

    let captures = reading::copy_streams(captures, preparation, Reread::Yes, context)?;
    let has_keys = keys.has_sources();
    let progress = context.terminal.progress(reading::progress_text(&captures, keys));
    let Indexed { index, matches, omissions } = preparation.index(captures);
    drop(progress);
    let (status, count) = (index.status(), index.packet_count());
    for error in &status.errors {
        log(error);
    }

    let selection =
        filter.as_ref().zip(matches.as_deref()).map(|(filter, matches)| PacketSelection::Filter { filter, matches });
    let is_named = |number: &u64| numbers.is_empty() || numbers.iter().any(|range| range.contains(*number));
    let (limit, mut written) = (input.count.unwrap_or(u64::MAX), 0);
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
    let is_json = context.output.style.has_json_summary;
    let mut totals = Summary { omissions, faulty: status.faulty, ..status.summary() };
    amend(&mut totals);
    let text = if is_json { None } else { summary::text(&totals, has_keys) };
    let no_match = (written == 0 && filter.is_some()).then_some("no connection matches the filter");
    for text in text.as_deref().into_iter().chain(note).chain(no_match).chain(omissions.note_on_period().as_deref()) {
        context.terminal.note(text);
    }
    input.report_inferences(&index.topics());
    input.report_topics(&index.topics(), true);
    if is_json {
        // Nothing can be done about a closed standard error.
        let _ = writeln!(io::stderr(), "{}", summary::json(&totals));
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
