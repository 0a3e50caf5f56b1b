//! `kafkascope diff`: what differs between two captures, or between two messages.

use std::cell::RefCell;
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use clap::Args;
use kafkascope_formats::format::FormatOptions;
use kafkascope_pipeline::Numbers;
use kafkascope_report::diff::{self, DiffFormat, DiffOptions, Snapshot};
use kafkascope_report::message::reader;
use kafkascope_traffic::capture::InputDescription;

use super::args::{CaptureOptions, Common};
use super::common::{self, End};
use super::{check, filter, input, interruption, values};

/// Arguments of `diff`.
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, override_usage = USAGE)]
pub(crate) struct DiffArgs {
    /// The captures before and after; `-` reads one from standard input
    #[arg(value_name = "FILE", required_unless_present = "read")]
    pub(super) files: Vec<PathBuf>,
    /// Compare two messages: -m 5 -m 9
    ///
    /// Numbers are those of `list`. With two files, the second message is in the second one.
    #[arg(short, long, value_name = "N", allow_negative_numbers = true, value_delimiter = ',', value_parser = number)]
    message: Vec<u64>,
    /// Print all differences, not just the first ones
    #[arg(short, long)]
    all: bool,
    /// Output format
    #[arg(long, value_name = "FORMAT", default_value = "text")]
    pub(super) format: DiffFormat,
}

const USAGE: &str = "kafkascope diff [OPTIONS] <BEFORE> <AFTER>
       kafkascope diff [OPTIONS] -m <N> -m <N> <FILE> [FILE]";

const EXAMPLES: &str = "Filters and times apply to both captures.

Examples:
  kafkascope diff old.pcap new.pcap                       what is different since the upgrade?
  kafkascope diff old.pcap new.pcap -f client_id=billing  compare one client
  kafkascope diff -m 5 -m 9 shop.pcap                     compare two messages field by field";

fn number(text: &str) -> Result<u64, &'static str> {
    text.parse().ok().filter(|number| *number > 0).ok_or("expected the number of one message, from 1")
}

pub(super) fn run(arguments: &DiffArgs, common: &mut Common) -> anyhow::Result<End> {
    let files = files(arguments, &common.capture)?;
    let options = &DiffOptions {
        format: arguments.format,
        names: files.each_ref().map(|path| name(path)),
        subject: filter::subject(common),
        all: arguments.all,
        width: common::text_width(common),
        colors: common::colors(common),
    };
    interruption::listen(InputDescription::before_opening(&files, false), &common.capture)?;
    let mut output = common::output(common, false)?;
    let (text, end) = match arguments.message[..] {
        [first, second] => messages(&files, [first, second], options, common)?,
        _ => captures(&files, options, common)?,
    };
    values::report(common);
    output.write_all(text.as_bytes())?;
    output.publish()?;
    Ok(end)
}

/// The files before and after, if the options fit together.
fn files(arguments: &DiffArgs, options: &CaptureOptions) -> anyhow::Result<[PathBuf; 2]> {
    let CaptureOptions { files, follow, filter, from, to, count, .. } = options;
    let selects = filter.is_some() || from.is_some() || to.is_some() || count.is_some();
    match (arguments.message.len(), &files[..]) {
        _ if *follow => bail!("diff needs complete captures; --follow can't be used"),
        (1 | 3.., _) => bail!("diff compares two messages, as in -m 5 -m 9"),
        (2, _) if selects => bail!("-m selects the messages; --filter, --from, --to and --count can't be used"),
        (0, [one, other]) if one == other && one.as_os_str() == "-" => bail!("only one capture can be standard input"),
        (2, [file]) => Ok([file.clone(), file.clone()]),
        (_, [before, after]) => Ok([before.clone(), after.clone()]),
        _ => bail!("diff needs two captures, or -m twice with one or two captures"),
    }
}

fn name(path: &Path) -> String {
    if path.as_os_str() == "-" { "standard input".to_owned() } else { path.display().to_string() }
}

fn captures(files: &[PathBuf; 2], options: &DiffOptions, common: &mut Common) -> anyhow::Result<(String, End)> {
    let format = options.format;
    let (thresholds, snapshots) = (check::thresholds(common)?, RefCell::new(Vec::new()));
    let keep: input::Write<'_> = &|input, options, _| {
        let (snapshot, summary) = Snapshot::read(input, (&thresholds, format), options)?;
        snapshots.borrow_mut().push(snapshot);
        Ok(summary)
    };
    let end = read(&files.each_ref().map(|file| (file, Vec::new())), keep, common)?;
    let snapshots = snapshots.into_inner();
    let [before, after] = &snapshots[..] else { bail!("the captures weren't examined") };
    Ok((diff::captures([before, after], options)?, end))
}

fn messages(
    [before, after]: &[PathBuf; 2],
    numbers: [u64; 2],
    options: &DiffOptions,
    common: &mut Common,
) -> anyhow::Result<(String, End)> {
    let found = RefCell::new(Vec::new());
    let keep: input::Write<'_> = &|input, options, _| {
        reader::read(input, options, &mut |message| {
            found.borrow_mut().push(message);
            Ok(())
        })
    };
    let [first, second] = numbers.map(Numbers::one);
    // A pipe can only be read once.
    let end = if before == after {
        read(&[(before, vec![first, second])], keep, common)?
    } else {
        read(&[(before, vec![first]), (after, vec![second])], keep, common)?
    };
    let found = found.into_inner();
    let first = found.iter().find(|it| it.envelope.index == numbers[0]);
    let second = found.iter().rfind(|it| it.envelope.index == numbers[1]);
    let both = first.zip(second).context("cannot read both messages")?;
    let decoding = FormatOptions::plain(values::decoding(common)?, common.capture.time_zone.clone());
    Ok((diff::messages(both.into(), &decoding, options)?, end))
}

/// Reads each file on its own.
fn read(files: &[(&PathBuf, Vec<Numbers>)], keep: input::Write<'_>, common: &mut Common) -> anyhow::Result<End> {
    let mut end = End::Done;
    for (file, numbers) in files {
        common.capture.files = vec![(*file).clone()];
        if input::collect(&name(file), numbers, keep, common)? == End::Damaged {
            end = End::Damaged;
        }
    }
    Ok(end)
}
