//! `kafkascope slice`: saves selected messages as a capture that can be shared.

use std::io::{IsTerminal, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::bail;
use kafkascope_base::units::{counted, plural};
use kafkascope_formats::tls_notes::{searching, tls_notes};
use kafkascope_index::matching::matching;
use kafkascope_index::{Indexer, MessageIndex};
use kafkascope_os::{progress, signals};
use kafkascope_query::filter::Filter;
use kafkascope_slice::{self as slice, Withheld};
use kafkascope_traffic::capture::Reread;

use super::args::{Common, SliceArgs, SummaryFormat};
use super::common::{self, End};
use super::{filter, input, interruption, topics, values};

pub(super) fn run(arguments: &SliceArgs, common: &Common) -> anyhow::Result<End> {
    let options = &common.capture;
    if options.follow {
        bail!("a slice needs a complete capture; --follow can't be used");
    }
    if common.output.is_none() && std::io::stdout().is_terminal() {
        bail!("a slice isn't text; give it a file with -o");
    }
    let filter = filter::filter(common)?;
    if let Some(note) = filter.as_ref().and_then(Filter::note) {
        common::note(&note, common);
    }
    let catalog = common::catalog(common)?;
    let decoding = values::decoding(common)?;
    let captures = input::open(options, Reread::Yes, interruption::stop())?;
    let keys = input::keys(common)?;
    let topics = topics::known(topics::given(common, &keys)?, &captures);
    let has_keys = keys.has_sources();
    interruption::listen(captures.description(), options)?;
    let mut output = common::output(common, false)?;
    let index = MessageIndex::new(catalog).with_jobs(options.jobs);
    let (meter, total, is_indexed) = (captures.meter(), captures.length(), Arc::new(AtomicBool::new(false)));
    let (is_writing, searches) = (Arc::clone(&is_indexed), keys.searches().clone());
    let progress = common::progress(common, move || {
        if is_writing.load(Ordering::Relaxed) {
            "selecting and writing messages".to_owned()
        } else {
            searching(&searches).unwrap_or_else(|| progress::reading(meter.load(Ordering::Relaxed), total))
        }
    });
    Indexer::new(&index, captures, options.conversation())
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
        common::log(error);
    }
    for note in tls_notes(&index.status().tls, has_keys) {
        common::note(&note, common);
    }
    if let Some(loss) = index.status().summary().interruption() {
        common::note(&plural(loss.count, loss.text), common);
    }

    numbers.truncate(options.count.map_or(usize::MAX, |count| usize::try_from(count).unwrap_or(usize::MAX)));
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
    topics::report(&topics, false, common);
    let saved = counted(numbers.len() as u64, "message", "messages");
    let report = format!("saved {saved}; {}", omissions.describe(arguments.redact));
    if options.summary == SummaryFormat::Json {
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
        common::note(&report, common);
    } else {
        common::log(&report);
    }
    Ok(if errors.is_empty() { End::Done } else { End::Damaged })
}
