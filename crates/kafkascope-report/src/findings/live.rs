//! `live --check`: reports findings as soon as they apply.

use std::collections::HashMap;
use std::io::{self, Write};
use std::sync::Arc;
use std::time::{Duration, Instant};

use kafkascope_analysis::findings::{Checker, Severity, Thresholds};
use kafkascope_analysis::model::{Observations, Observer};
use kafkascope_analysis::pipeline::{self, Input, Report, Summary};
use kafkascope_traffic::stream::Transport;

use super::text::{Advice, paragraph};
use crate::format::FormatOptions;

/// Evaluating findings takes at most 1/`TIME_SHARE` of the time, averaged over [`BURST`].
const TIME_SHARE: u32 = 10;
const BURST: Duration = Duration::from_secs(1);
/// Findings are reported again when they concern this many times more messages.
const GROWTH: u64 = 10;

/// Reads messages, and writes each finding when it first applies or changes.
pub fn watch<'p>(
    input: Input<'_, 'p>,
    thresholds: &Thresholds,
    options: &FormatOptions<'p>,
    out: &mut dyn Write,
) -> io::Result<Summary> {
    let decoding = options.decoding;
    let checker = Checker::new(decoding.catalog, thresholds.clone(), decoding.show_secrets, input.is_filtered())
        .with_values(decoding);
    let mut report = LiveReport { checker, options, replenished: Instant::now(), reported: HashMap::new(), out };
    pipeline::run(input, &mut report)
}

struct LiveReport<'o, 'p> {
    checker: Checker<'p>,
    options: &'o FormatOptions<'p>,
    out: &'o mut dyn Write,
    /// When the time budget is replenished.
    replenished: Instant,
    /// Severity and number of messages by name, kind and filter.
    reported: HashMap<(&'static str, Option<&'static str>, String), (Severity, u64)>,
}

impl LiveReport<'_, '_> {
    fn write_changes_in_time(&mut self) -> io::Result<()> {
        // Any message may be the last one for a long time, so don't wait for a later one.
        let now = Instant::now();
        if self.replenished < now + BURST {
            self.write_changes()?;
            self.replenished = self.replenished.max(now) + now.elapsed() * TIME_SHARE;
        }
        Ok(())
    }

    fn write_changes(&mut self) -> io::Result<()> {
        for finding in self.checker.findings().0 {
            let key = (finding.info.name, finding.kind, finding.filter.clone());
            let known = self.reported.get(&key);
            let is_known =
                known.is_some_and(|(severity, count)| *severity >= finding.severity && finding.count < count * GROWTH);
            if !is_known {
                writeln!(
                    self.out,
                    "{}",
                    paragraph(&finding, self.options, if known.is_none() { Advice::Short } else { Advice::None })
                        .join("\n")
                )?;
                self.reported.insert(key, (finding.severity, finding.count));
            }
        }
        Ok(())
    }
}

impl<'p> Report<'p> for LiveReport<'_, 'p> {
    type Renderer = Observer<'p>;

    fn renderer(&self) -> Observer<'p> {
        self.checker.renderer()
    }

    fn merge(&mut self, part: &mut Observations<'p>) -> io::Result<()> {
        self.checker.merge(part)?;
        self.write_changes_in_time()
    }

    fn needs_transports(&self) -> bool {
        true
    }

    fn transport(&mut self, transport: Arc<Transport>) -> io::Result<()> {
        self.checker.transport(transport)?;
        self.write_changes_in_time()?;
        self.out.flush()
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }

    fn finish(&mut self) -> io::Result<()> {
        self.write_changes()?;
        let unexamined = self.checker.unexamined().texts;
        if unexamined.is_empty() { Ok(()) } else { writeln!(self.out, "Incomplete: {}", unexamined.join(", ")) }
    }
}
