//! `live --check`: reports findings as soon as they apply.

use std::collections::HashMap;
use std::io::{self, Write};
use std::sync::Arc;
use std::time::{Duration, Instant};

use kafkascope_analysis::analysis::{Analysis, AnalysisPart, AnalysisRenderer};
use kafkascope_analysis::filter::Matcher;
use kafkascope_analysis::observation::Needs;
use kafkascope_analysis::pipeline::{self, Input, Report, Summary, Unit};
use kafkascope_findings::{Severity, Thresholds, check};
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
    let analysis = Analysis::new(options.decoding, Needs::FINDINGS, input.filter().map(Matcher::filter));
    let mut report =
        LiveReport { analysis, thresholds, options, replenished: Instant::now(), reported: HashMap::new(), out };
    let mut summary = pipeline::run(input, &mut report)?;
    summary.limits.extend(report.analysis.limits());
    Ok(summary)
}

struct LiveReport<'o, 'p> {
    analysis: Analysis<'p>,
    thresholds: &'o Thresholds,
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
        for finding in check(&self.analysis, self.thresholds).findings {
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
    type Renderer = AnalysisRenderer<'p>;

    fn unit(&self) -> Unit {
        self.analysis.unit()
    }

    fn renderer(&self) -> AnalysisRenderer<'p> {
        self.analysis.renderer()
    }

    fn merge(&mut self, part: &mut AnalysisPart<'p>) -> io::Result<()> {
        self.analysis.merge(part)?;
        self.write_changes_in_time()
    }

    fn needs_transports(&self) -> bool {
        true
    }

    fn transport(&mut self, transport: Arc<Transport>) -> io::Result<()> {
        self.analysis.transport(transport)?;
        self.write_changes_in_time()?;
        self.out.flush()
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }

    fn finish(&mut self) -> io::Result<()> {
        self.write_changes()?;
        let unexamined = check(&self.analysis, self.thresholds).unexamined.texts;
        if unexamined.is_empty() { Ok(()) } else { writeln!(self.out, "Incomplete: {}", unexamined.join(", ")) }
    }
}
