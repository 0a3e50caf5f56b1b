//! `kafkascope live`: captures messages from a network interface.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::bail;
use kafkascope_analysis::findings::Thresholds;
use kafkascope_base::text::sanitize;
use kafkascope_protocol::values::Patience;
use kafkascope_traffic::capture::{Captures, Reread};

use super::args::{Common, LiveArgs};
use super::common::{self, End};
use super::filter::{self, FormatTraits};
use super::input::{self, Write};
use super::{check, open};
use crate::live::{self, DEFAULT_FILTER, Live, LiveOptions, Recorder, Ring, Stop};
use crate::os::files::find_same;
use crate::report::records::{self, RecordsFormat};
use crate::report::{exchanges, findings, list};
use crate::tui::Subject;

/// How often to check whether the capture has to end.
const TICK: Duration = Duration::from_millis(50);

pub(super) fn run(arguments: &LiveArgs, common: &Common) -> anyhow::Result<End> {
    let mut words = arguments.words.iter();
    let Some(interface) = arguments.interface.as_ref().or_else(|| words.next()) else {
        return list_interfaces(common);
    };
    let has_filter = words.len() > 0;
    let filter = words.map(String::as_str).collect::<Vec<_>>().join(" ");
    let options = LiveOptions {
        interface: interface.clone(),
        filter: if has_filter { filter } else { DEFAULT_FILTER.to_owned() },
        snap_length: arguments.snaplen,
        buffer: arguments.buffer,
        promiscuous: arguments.promiscuous,
        packets: arguments.packets,
        bytes: arguments.size,
    };
    if let Some(path) = &arguments.write {
        check_recording(path, arguments.ring_size.is_some(), common)?;
    }
    if arguments.check
        || arguments.list
        || arguments.records
        || arguments.exchanges
        || arguments.export.is_some()
        || !common::is_interactive()
    {
        return stream(&options, arguments, common);
    }
    if common.output.is_some() {
        bail!("-o needs --list or --export; to save packets, use -w FILE");
    }
    let open = || {
        let (captures, stop) = start(&options, arguments, Reread::Yes)?;
        watch(stop.clone(), arguments.duration, None);
        let is_recording = arguments.write.is_some();
        Ok((captures, move || if is_recording { stop.drain() } else { stop.stop() }))
    };
    let recording = arguments.write.as_ref().map(|path| match arguments.ring_size {
        Some(_) => format!("the ring {}", path.display()),
        None => path.display().to_string(),
    });
    let inputs = common.inputs.iter().chain(&arguments.write).cloned().collect();
    let is_transient = recording.is_none();
    let subject = Subject { name: interface.clone(), has_keys: false, recording, is_transient, inputs };
    open::show(open, subject, true, common)
}

/// Refuses to record packets to a file that the command uses in another way.
fn check_recording(path: &Path, is_ring: bool, common: &Common) -> anyhow::Result<()> {
    let name = path.display();
    if path.as_os_str() == "-" {
        bail!("-w needs the name of a file; `kafkascope-capture` writes packets to standard output");
    }
    for other in common.inputs.iter().chain(&common.output) {
        if Recorder::may_write(path, is_ring, other) || find_same(Some(path), [other]).is_some() {
            let why = if is_ring { "it may be a file of the ring" } else { "packets would replace it: -w" };
            bail!("cannot use {}: {why} {name}; name another file", other.display());
        }
    }
    Ok(())
}

/// Prints messages until the capture ends, a limit is reached or a signal arrives.
fn stream(options: &LiveOptions, arguments: &LiveArgs, common: &Common) -> anyhow::Result<End> {
    let thresholds = if arguments.check { check::thresholds(common)? } else { Thresholds::default() };
    let check: Write<'_> = &|input, options, out| findings::watch(input, &thresholds, options, out);
    let lines = arguments.export.unwrap_or(if arguments.exchanges { &exchanges::FORMAT } else { &list::FORMAT });
    let records: Write<'_> = &|input, options, out| records::write(input, RecordsFormat::Text, options, out);
    let (format, traits): (Write<'_>, _) = match (arguments.check, arguments.records) {
        (true, _) => (check, FormatTraits::default()),
        (_, true) => (records, FormatTraits::default()),
        _ => (&lines.write, FormatTraits::of(lines)),
    };
    // Report an invalid filter before capturing.
    filter::for_format(common, traits)?;
    let keys = input::keys(common)?;
    let is_interrupted = Arc::default();
    common::handle_signals(Some(Arc::clone(&is_interrupted)))?;
    let (captures, stop) = start(options, arguments, Reread::No)?;
    watch(stop.clone(), arguments.duration, Some(is_interrupted));
    // Packets are dropped while nothing reads them.
    let traits = FormatTraits { patience: Patience::Brief, ..traits };
    let end = input::write(captures, keys, (true, traits), &[], format, common)?;
    if let Some(drops) = stop.drops() {
        common::note(&drops, common);
    }
    Ok(end)
}

/// Opens the interface and the files to record to.
fn start(options: &LiveOptions, arguments: &LiveArgs, again: Reread) -> anyhow::Result<(Captures, Stop)> {
    let mut live = Live::start(options)?;
    if let Some(path) = &arguments.write {
        let ring = arguments.ring_size.map(|size| Ring { size, files: arguments.ring_files });
        live.record(Recorder::create(path, ring, arguments.force)?);
    }
    let stop = live.stop();
    let mut captures = Captures::new();
    captures.add_live(&options.interface, live.into_feed(), again)?;
    Ok((captures, stop))
}

/// Ends the capture after `duration` or when a signal was received.
fn watch(stop: Stop, duration: Option<Duration>, is_interrupted: Option<Arc<AtomicBool>>) {
    // A time that the clock can't represent never comes.
    let deadline = duration.and_then(|duration| Instant::now().checked_add(duration));
    if deadline.is_none() && is_interrupted.is_none() {
        return;
    }
    thread::spawn(move || {
        let is_over = || deadline.is_some_and(|deadline| Instant::now() >= deadline);
        let is_interrupted = || is_interrupted.as_ref().is_some_and(|signal| signal.load(Ordering::Relaxed));
        while !is_over() && !is_interrupted() {
            thread::sleep(TICK);
        }
        stop.drain();
    });
}

/// Lists the interfaces that can be captured from.
fn list_interfaces(common: &Common) -> anyhow::Result<End> {
    let text: String = live::interfaces()?.iter().map(|line| sanitize(line) + "\n").collect();
    common::print(&text, common)
}
