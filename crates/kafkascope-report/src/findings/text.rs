//! Findings for people.

use std::fmt::Write;

use kafkascope_base::table::wrap;
use kafkascope_base::units;
use kafkascope_findings::{Area, Finding, Severity, Thresholds, infos, setting};
use kafkascope_models::model::Library;
use kafkascope_models::observation::Misfit;

use super::{CheckOptions, Results};
use crate::colors::Colors;
use crate::format::FormatOptions;

/// Findings of the same kind that are shown without `--all`.
const MAX_SAME: usize = 3;
/// Width of texts in files and pipes.
const WIDTH: usize = 100;
/// Lines that are always left for the closing lines.
const CLOSING: usize = 8;

/// Writes the findings, the most important first, and what was examined.
pub(super) fn page(results: &Results<'_, '_>, check: &CheckOptions, options: &FormatOptions<'_>) -> String {
    let mut lines: Vec<String> = Vec::new();
    let mut left_out = Vec::new();
    let is_quiet = results.findings.iter().all(|finding| finding.severity == Severity::Note);
    let shows_notes = check.all || check.only.is_given();
    let is_shown = |finding: &&Finding| {
        finding.severity > Severity::Note || shows_notes || is_quiet && finding.may_be_the_problem()
    };
    let (serious, notes): (Vec<&Finding>, Vec<&Finding>) = results.findings.iter().partition(is_shown);
    let is_same = |one: &&Finding, other: &&Finding| std::ptr::eq(one.info, other.info);
    for findings in serious.chunk_by(is_same) {
        for (number, finding) in findings.iter().enumerate() {
            let previous = number.checked_sub(1).and_then(|previous| findings.get(previous));
            let advice = match previous {
                Some(previous) if previous.advice == finding.advice => Advice::None,
                _ if lines.is_empty() => Advice::Full,
                _ => Advice::Short,
            };
            let text = paragraph(finding, options, advice);
            let fits = number < MAX_SAME && lines.len() + text.len() + CLOSING <= check.height;
            if check.all || fits || lines.is_empty() {
                lines.extend(text);
            } else {
                left_out.push(*finding);
            }
        }
    }
    if !lines.is_empty() {
        lines.push(String::new());
    }
    let highlights = if check.is_described { &[] } else { results.highlights() };
    if !highlights.is_empty() {
        lines.push("What stands out (kafkascope describe has more):".to_owned());
        for text in highlights {
            let rows = wrap(text, options.width.unwrap_or(WIDTH).max(40), 4).into_iter().enumerate();
            lines.extend(rows.map(|(number, row)| if number == 0 { format!("  {}", row.trim_start()) } else { row }));
        }
        lines.push(String::new());
    }
    if !left_out.is_empty() {
        lines.push(format!("{} more: {}", left_out.len(), kinds(&left_out)));
    }
    if !notes.is_empty() {
        lines.push(format!("{}: {}", units::counted(notes.len() as u64, "note", "notes"), kinds(&notes)));
    }
    if !results.findings.is_empty() {
        // A report with the description comes from another command, which has neither option.
        let command = if check.is_described { "check " } else { "" };
        let all =
            if left_out.is_empty() && notes.is_empty() || check.is_described { "" } else { "--all shows everything; " };
        lines.push(format!("{all}{command}--explain NAME says more about a finding"));
    }
    lines.extend(closing(results));
    lines.join("\n") + "\n"
}

/// `tight-polling, uncompressed-text (3)`.
fn kinds(findings: &[&Finding]) -> String {
    let mut kinds: Vec<(&str, u64)> = Vec::new();
    for finding in findings {
        match kinds.iter_mut().find(|(name, _)| *name == finding.info.name) {
            Some((_, count)) => *count += 1,
            None => kinds.push((finding.info.name, 1)),
        }
    }
    let text = |(name, count): &(&str, u64)| if *count == 1 { (*name).to_owned() } else { format!("{name} ({count})") };
    kinds.iter().map(text).collect::<Vec<_>>().join(", ")
}

/// What was examined, and what is healthy.
pub(super) fn closing(results: &Results<'_, '_>) -> Vec<String> {
    let models = results.analysis.models();
    let examined = &models.coverage.selected;
    let Some((first, last)) = examined.times else {
        if examined.forwarded > 0 {
            return [vec![super::ONLY_FORWARDED.to_owned()], results.caveats()].concat();
        }
        let is_filtered = models.coverage.is_filtered && results.summary.messages.messages > 0;
        let mut text =
            if is_filtered { "No message matches the filter" } else { "No Kafka messages to examine" }.to_owned();
        if let count @ 1.. = results.checked.connections {
            let is_certain = results.known == 0 && results.summary.streams.gaps == 0 && results.findings.is_empty();
            let verdict = if is_certain && !results.only.is_given() { "no problems with" } else { "examined" };
            let _ = write!(text, "; {verdict} TCP and TLS of {}", units::counted(count, "connection", "connections"));
        }
        return [vec![text], results.caveats()].concat();
    };
    let mut text = "Examined ".to_owned();
    units::grouped(&mut text, examined.messages);
    text.push_str(if examined.messages == 1 { " message" } else { " messages" });
    let groups = &models.groups.groups;
    let subjects = [
        (models.clients.selected(), models.clients.instances.has_overflowed(), "client", "clients"),
        (models.topics(), models.ledger.topics.others().is_some(), "topic", "topics"),
        (groups.rows().filter(|(_, group)| group.is_selected).count(), groups.has_overflowed(), "group", "groups"),
    ];
    let subjects = subjects.iter().filter(|(count, ..)| *count > 0).map(|(count, has_more, one, many)| {
        let prefix = if *has_more { "more than " } else { "" };
        format!("{prefix}{}", units::counted(*count as u64, one, many))
    });
    let subjects: Vec<_> = subjects.collect();
    // Writing to a string can't fail.
    let _ = write!(text, " of {} in ", subjects.join(", "));
    units::milliseconds(&mut text, last.since(first) / kafkascope_base::time::Time::MILLISECOND);
    let serious = || results.findings.iter().filter(|finding| finding.severity > Severity::Note);
    let is_healthy = |area: &Area| {
        let is_cited = |finding: &Finding| {
            let otherwise = finding.side.map(|_| Area::Connections);
            finding.evidence.iter().any(|evidence| evidence.key.and_then(Area::of).or(otherwise) == Some(*area))
        };
        // Whatever keeps clients from their brokers may concern all their work.
        let is_general = |finding: &Finding| {
            matches!(finding.info.area, Area::Network | Area::Cluster) || !finding.packets.is_empty()
        };
        let concerns = |finding: &Finding| finding.info.area == *area || is_cited(finding) || is_general(finding);
        examined.apis().any(|api| Area::of(api).unwrap_or(Area::Connections) == *area)
            && !serious().any(concerns)
            && !results.findings.iter().any(|it| it.may_be_the_problem() && it.info.area == *area)
            && (*area != Area::Producing || results.checked.undelivered == 0)
    };
    let areas = [Area::Groups, Area::Producing, Area::Fetching, Area::Connections];
    let healthy: Vec<&str> = areas.into_iter().filter(is_healthy).map(Area::name).collect();
    let is_quiet = serious().next().is_none();
    if let Some(reason) = results.inconclusive() {
        text.extend(["; inconclusive: ", reason]);
    } else if results.only.is_given() {
        let found = if results.findings.is_empty() { "no findings" } else { "no other findings" };
        let _ = write!(text, "; {found} with {}", results.only.option());
    } else if is_quiet && results.findings.iter().any(|it| it.info.area == Area::Protocol && !it.may_be_the_problem()) {
        text.push_str("; the protocol was violated without visible harm");
    } else if is_quiet {
        let is_open = results.findings.iter().any(Finding::may_be_the_problem)
            || results.checked.undelivered > 0
            || !results.highlights().is_empty();
        text.push_str(if is_open { "; no other problems found" } else { "; no problems found" });
    } else if !healthy.is_empty() {
        text.extend(["; no problems with ", &healthy.join(", ")]);
    }
    let mut lines = vec![text];
    if is_quiet && results.inconclusive().is_none() {
        lines.push(format!("This capture can't show {}", results.checked.blind_spots.join("; ")));
    }
    if is_quiet && results.known == 0 && !results.only.is_given() && examined.errors > 0 {
        let errors = units::counted(examined.errors, "response has an error", "responses have errors");
        lines.push(format!("{errors} beyond the routine ones, which may be harmless (stats --by error)"));
    }
    if results.known > 0 {
        lines
            .push(format!("{} of the baseline not shown", units::counted(results.known as u64, "finding", "findings")));
    }
    lines.extend(results.caveats());
    lines
}

/// How much of a remedy is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Advice {
    None,
    /// Its first sentence. `--explain` has the rest.
    Short,
    Full,
}

/// A finding with its evidence and what to do. A consequence is indented, and only has its first step.
pub(super) fn paragraph(finding: &Finding, options: &FormatOptions<'_>, advice: Advice) -> Vec<String> {
    let colors = Colors { enabled: options.color };
    let width = options.width.unwrap_or(WIDTH).max(40);
    let color = match finding.severity {
        Severity::Error => "1;31",
        Severity::Warning => "1;33",
        Severity::Note => "1",
    };
    let severity = finding.severity.name();
    if let Some(cause) = finding.caused_by {
        let text = format!("probably as a result of {cause}: {} [{}]", finding.summary, finding.info.name);
        let lines = wrap(&text, width, 4).into_iter().enumerate();
        let lines = lines.map(|(number, line)| if number == 0 { format!("  {}", line.trim_start()) } else { line });
        let step = finding.advice.first().filter(|_| advice != Advice::None);
        return lines.chain(step.into_iter().flat_map(|step| wrap(step, width, 4))).collect();
    }
    let text = format!("{severity}: {} [{}]", finding.summary, finding.info.name);
    let mut lines = wrap(&text, width, 2);
    if let Some(first) = lines.first_mut() {
        *first = first.trim_start().replacen(severity, &colors.with(color, severity), 1);
    }
    let numbers: Vec<String> = finding.messages().iter().map(u64::to_string).collect();
    let more = if finding.count > finding.evidence.len() as u64 && finding.packets.is_empty() { ", …" } else { "" };
    let what = if numbers.len() == 1 { "message" } else { "messages" };
    if !numbers.is_empty() {
        let filter = quoted(&finding.filter);
        lines.push(colors.dim(format!("  {what} {}{more} (list -f {filter})", numbers.join(", "))));
    }
    if let Some(Misfit { diagnosis, excerpt }) = finding.misfit.as_ref().filter(|_| advice != Advice::None) {
        lines.extend(excerpt.iter().map(|line| format!("  {line}")));
        lines.extend(diagnosis.conclusion().map(|text| format!("  {text}")));
    }
    if !finding.packets.is_empty() {
        let numbers: Vec<String> = finding.packets.iter().map(|packet| packet.packet.to_string()).collect();
        let what = if numbers.len() == 1 { "packet" } else { "packets" };
        lines.push(colors.dim(format!("  {what} {} (stats --by connection)", numbers.join(", "))));
    }
    match advice {
        Advice::None => {}
        Advice::Short => lines.extend(finding.advice.iter().take(1).flat_map(|first| wrap(first, width, 2))),
        Advice::Full => {
            let names =
                if finding.assumes_java { " (Names as in Java; --explain has those of other libraries.)" } else { "" };
            lines.extend(wrap(&format!("{}{names}", finding.remedy()), width, 2));
            for it in &finding.precursors {
                let before = units::duration(finding.times.map_or(0, |(first, _)| first.since(it.time).max(0)));
                lines.extend(wrap(&format!("{before} before: {} [{}]", it.summary, it.evidence), width, 2));
            }
        }
    }
    lines
}

/// Quotes a filter for the shell.
fn quoted(filter: &str) -> String {
    format!("'{}'", filter.replace('\'', "'\\''"))
}

/// All kinds of findings.
pub fn list() -> String {
    let mut text = String::new();
    let infos = infos();
    let width = infos.iter().map(|info| info.name.len()).max().unwrap_or(0);
    for area in infos.chunk_by(|one, other| one.area == other.area) {
        if let Some(first) = area.first() {
            let _ = writeln!(text, "{}{}", if text.is_empty() { "" } else { "\n" }, first.area.name());
        }
        for info in area {
            let _ = writeln!(text, "  {:width$}  {:7}  {}", info.name, info.severity.name(), info.title);
        }
    }
    text
}

/// Why a finding matters, and what to do. `None` if there is no such finding.
pub fn explain(name: &str, thresholds: &Thresholds, width: usize) -> Option<String> {
    let info = infos().iter().find(|info| info.name == name)?;
    let mut lines = vec![format!("{} ({}): {}", info.name, info.severity.name(), info.title), String::new()];
    lines.extend(wrap(&info.why, width, 0));
    lines.push(String::new());
    lines.extend(wrap(&info.general_advice().text(Library::Java), width, 0));
    lines.push(String::new());
    let mut names: Vec<&str> = info.general_advice().settings().collect();
    names.sort_unstable();
    names.dedup();
    for key in &names {
        let java = setting(key, Library::Java).unwrap_or(key);
        let others = Library::ALL.into_iter().filter(|library| setting(key, *library) != Some(java));
        let others = others.map(|library| format!("{} in {}", setting(key, library).unwrap_or("none"), library.name()));
        lines.extend(wrap(&format!("{java} is {}", others.collect::<Vec<_>>().join(", ")), width, 0));
    }
    lines.extend((!names.is_empty()).then(String::new));
    for inference in &info.inferences {
        lines.extend(wrap(&format!("Inferred ({}) unless {}", inference.name, inference.unless), width, 0));
    }
    lines.extend((!info.inferences.is_empty()).then(String::new));
    for threshold in &info.thresholds {
        let value = thresholds.get(name, threshold.name);
        lines.extend(wrap(&format!("--set {name}.{}={value}  {}", threshold.name, threshold.about), width, 0));
    }
    lines.push(format!("See {}", info.source));
    Some(lines.join("\n") + "\n")
}
