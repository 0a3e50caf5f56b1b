//! `kafkascope diff`: what differs between two captures, or between two messages.

use std::cell::RefCell;
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use kafkascope_formats::format::FormatOptions;
use kafkascope_inspect::reader;
use kafkascope_pages::diff::DiffOptions;
use kafkascope_pipeline::Numbers;
use kafkascope_report::diff::{self, Snapshot};
use kafkascope_traffic::capture::InputDescription;

use super::args::DiffArgs;
use super::context::Context;
use super::exit::End;
use super::input::Input;
use super::{interruption, reading};

pub(super) fn run(arguments: &DiffArgs, context: &Context) -> anyhow::Result<End> {
    let numbers = single_numbers(&context.input.numbers)?;
    let files = files(&numbers, &context.input)?;
    let options = &DiffOptions {
        format: arguments.format,
        names: files.each_ref().map(|path| name(path)),
        subject: context.input.subject(),
        all: arguments.all,
        width: context.output.style.text_width(),
        colors: context.output.style.colors(),
    };
    interruption::listen(InputDescription::before_opening(&files, false), context.input.follow)?;
    let mut output = context.output.open()?;
    let (text, end) = match numbers[..] {
        [first, second] => messages(&files, [first, second], options, context)?,
        _ => captures(&files, options, context)?,
    };
    context.input.report_values();
    output.write_all(text.as_bytes())?;
    output.publish()?;
    Ok(end)
}

/// The messages of `-m`.
fn single_numbers(ranges: &[Numbers]) -> anyhow::Result<Vec<u64>> {
    if ranges.iter().any(|range| *range != Numbers::one(range.first())) {
        bail!(
            "diff compares two messages, as in -m 5 -m 9; to compare parts of two captures, use -f 'index in {{5..9}}'"
        );
    }
    Ok(ranges.iter().map(|range| range.first()).collect())
}

/// The files before and after, if the options fit together.
fn files(numbers: &[u64], input: &Input) -> anyhow::Result<[PathBuf; 2]> {
    let Input { files, follow, selecting_options, .. } = input;
    let selects = !selecting_options.is_empty();
    match (numbers.len(), &files[..]) {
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

fn captures(files: &[PathBuf; 2], options: &DiffOptions, context: &Context) -> anyhow::Result<(String, End)> {
    let format = options.format;
    let (thresholds, snapshots) = (context.input.settings.config.thresholds.clone(), RefCell::new(Vec::new()));
    let keep: reading::Write<'_> = &|input, options, _| {
        let (snapshot, summary) = Snapshot::read(input, (&thresholds, format), options)?;
        snapshots.borrow_mut().push(snapshot);
        Ok(summary)
    };
    let end = read(&files.each_ref().map(|file| (file, Vec::new())), keep, context)?;
    let snapshots = snapshots.into_inner();
    let [before, after] = &snapshots[..] else { bail!("the captures weren't examined") };
    Ok((diff::captures([before, after], options)?, end))
}

fn messages(
    [before, after]: &[PathBuf; 2],
    numbers: [u64; 2],
    options: &DiffOptions,
    context: &Context,
) -> anyhow::Result<(String, End)> {
    let found = RefCell::new(Vec::new());
    let keep: reading::Write<'_> = &|input, options, _| {
        reader::read(input, options, &mut |message| {
            found.borrow_mut().push(message);
            Ok(())
        })
    };
    let [first, second] = numbers.map(Numbers::one);
    // A pipe can only be read once.
    let end = if before == after {
        read(&[(before, vec![first, second])], keep, context)?
    } else {
        read(&[(before, vec![first]), (after, vec![second])], keep, context)?
    };
    let found = found.into_inner();
    let first = found.iter().find(|it| it.envelope.index == numbers[0]);
    let second = found.iter().rfind(|it| it.envelope.index == numbers[1]);
    let both = first.zip(second).context("cannot read both messages")?;
    let decoding = FormatOptions::plain(context.input.decoding, context.output.style.zone.clone());
    Ok((kafkascope_pages::diff::messages(both.into(), &decoding, options)?, end))
}

/// Reads each file on its own.
fn read(files: &[(&PathBuf, Vec<Numbers>)], keep: reading::Write<'_>, context: &Context) -> anyhow::Result<End> {
    let mut end = End::Done;
    for (file, numbers) in files {
        end = reading::collect(file, &name(file), numbers, keep, context)?.or(Some(end));
    }
    Ok(end)
}
