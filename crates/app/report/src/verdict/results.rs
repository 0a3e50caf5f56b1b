//! What was examined and found, and the one verdict that `check`, `describe` and the terminal UI all give.

use std::fmt::Write;

use kafkascope_base::units::{self, amount};
use kafkascope_document::Counted;
use kafkascope_findings::{Checked, Finding, Severity};
use kafkascope_models::analysis::Analysis;
use kafkascope_pipeline::Summary;

use super::baseline::Baseline;
use super::only::Only;
use crate::completeness::{Losses, ONLY_FORWARDED};
use crate::wording::{Bound, any_amount, introduced, joined};

/// What decides whether a capture passes `--fail-on`.
#[derive(Debug, Clone, Copy)]
pub struct CheckOutcome {
    /// The highest severity that was found.
    pub worst: Option<Severity>,
    /// Why finding nothing would mean nothing.
    pub inconclusive: Option<&'static str>,
    pub is_damaged: bool,
}

#[derive(Debug)]
pub(crate) struct Results<'c, 'p> {
    pub findings: Vec<Finding>,
    /// The number of findings that are left out because the baseline has them.
    pub(crate) known: usize,
    /// The findings that are left out because they are outside of the scope.
    pub others: Vec<Finding>,
    pub is_scoped: bool,
    /// The clients in the scope that make no progress, as clauses.
    pub standstills: Vec<String>,
    /// Why nothing fits the scope.
    pub(crate) mismatch: Option<String>,
    pub(crate) only: &'c Only,
    pub(crate) checked: &'c Checked,
    pub(crate) analysis: &'c Analysis<'p>,
    pub summary: &'c Summary,
}

impl<'c, 'p> Results<'c, 'p> {
    pub(crate) fn new(analysis: &'c Analysis<'p>, checked: &'c Checked, summary: &'c Summary, only: &'c Only) -> Self {
        let findings = checked.findings.clone();
        Self {
            findings,
            known: 0,
            others: Vec::new(),
            is_scoped: false,
            standstills: checked.standstills.clone(),
            mismatch: None,
            only,
            checked,
            analysis,
            summary,
        }
    }

    /// Leaves out the findings of a baseline, and those that `--only` doesn't ask for.
    pub(crate) fn without(self, baseline: &Baseline) -> Self {
        let findings = self.only.select(baseline.remove_from(&self.findings));
        let known = self.findings.iter().filter(|finding| self.only.has(finding.info)).count() - findings.len();
        Self { findings, known, ..self }
    }

    /// What decides whether the capture passes a test.
    pub(crate) fn gate(&self) -> CheckOutcome {
        let worst = self.findings.iter().map(|finding| finding.severity).max();
        CheckOutcome {
            worst: if self.mismatch.is_some() { None } else { worst },
            inconclusive: self.inconclusive(),
            is_damaged: self.summary.input_errors > 0,
        }
    }

    /// Why finding nothing would mean nothing.
    pub(crate) fn inconclusive(&self) -> Option<&'static str> {
        let coverage = &self.analysis.models().coverage;
        let examined = &coverage.selected;
        if examined.messages == 0 && examined.forwarded > 0 {
            Some("the filter matches only copies that a proxy has forwarded")
        } else if examined.messages == 0 {
            Some(if self.summary.messages.messages == 0 {
                "no Kafka messages"
            } else {
                "no message matches the filter"
            })
        } else if self.mismatch.is_some() {
            Some("nothing matches the options")
        } else if self.summary.is_one_way() {
            Some("only one direction was captured")
        } else if coverage.asked > 0 && coverage.answered == 0 && !coverage.has_range() {
            Some("no request has a response")
        } else if self.checked.unexamined.lacks_schemas
            && self.only.infos().iter().any(|info| info.name == "undecodable-record")
        {
            Some("the schemas of half of the keys and values or more aren't available")
        } else {
            // A short snap length leaves only the smallest messages.
            (examined.undecoded * 2 >= examined.messages)
                .then_some("half of the messages or more are truncated or can't be decoded")
        }
    }

    fn is_quiet(&self) -> bool {
        !self.findings.iter().any(Finding::is_marked)
    }

    /// `None` if the findings speak for themselves.
    fn verdict(&self) -> Option<String> {
        let place = if self.is_scoped {
            " in these flows"
        } else if self.analysis.filtering().within_range {
            " in the selected messages"
        } else {
            ""
        };
        Some(if let Some(reason) = self.inconclusive() {
            format!("inconclusive: {reason}")
        } else if self.only.is_given() {
            let found = if self.findings.is_empty() { "no findings" } else { "no other findings" };
            format!("{found} with {}{place}", self.only.option())
        } else if !self.is_quiet() {
            return None;
        } else if self.summary.messages.invalid_lengths > 0 {
            format!("no rule matched{place}, but not all bytes could be split into messages")
        } else if !self.standstills().is_empty() {
            "no rule matched, but not every client makes progress".to_owned()
        } else {
            format!("no rule matched{place}{}", self.exceptions())
        })
    }

    /// What did match although the verdict is that no rule has.
    fn exceptions(&self) -> &'static str {
        match (self.findings.is_empty(), self.known) {
            (true, 0) => "",
            (true, _) => ", apart from the baseline",
            (false, 0) => ", apart from notes",
            (false, _) => ", apart from notes and the baseline",
        }
    }

    /// The clients that make no progress, unless findings or options say what matters.
    fn standstills(&self) -> &[String] {
        let is_open = self.is_quiet() && self.known == 0 && !self.only.is_given() && self.inconclusive().is_none();
        if is_open { &self.standstills } else { &[] }
    }

    /// The clients that make no progress. `describe` has them in its tables.
    fn lack_of_progress(&self) -> Option<String> {
        let standstills = self.standstills();
        let label = self.analysis.filtering().marked("No progress", Counted::AllMessages);
        (!standstills.is_empty()).then(|| format!("{label}: {}", standstills.join("; ")))
    }

    /// A test with `--only` passes just as well if the traffic did nothing, so this says what it did. For a diagnosis, the
    /// same line would read as an all-clear.
    fn tested_work(&self) -> Option<String> {
        let achievements = &self.checked.achievements;
        let has_passed = self.only.is_given() && self.is_quiet() && self.inconclusive().is_none();
        (has_passed && !self.is_scoped && !achievements.is_empty())
            .then(|| format!("In this capture: {}", achievements.join("; ")))
    }

    /// Whether there is a warning or an error.
    pub(crate) fn has_serious_finding(&self) -> bool {
        self.findings.iter().any(|finding| finding.severity > Severity::Note)
    }

    /// Where to look if the rules have found nothing serious, which they do for most causes.
    fn next_step(&self) -> Option<String> {
        let is_open = !self.has_serious_finding() && self.inconclusive().is_none() && !self.only.is_given();
        is_open.then(|| "Many causes have no rule: `list --fold` shows what each client does".to_owned())
    }

    /// What couldn't be seen, and what was left out.
    fn outlook(&self) -> Vec<String> {
        let mut lines = Vec::new();
        let mut blind_spots = self.checked.general_blind_spots.clone();
        // With a scope, the tables show the blind spots of its own flows.
        if !self.is_scoped {
            blind_spots.extend_from_slice(&self.checked.blind_spots_of_flows);
        }
        if !blind_spots.is_empty() && self.inconclusive().is_none() {
            let place = self.analysis.filtering().extent();
            lines.push(format!("Not in {place}: {}", blind_spots.join("; ")));
        }
        let others: Vec<_> = self.others.iter().filter(|finding| finding.is_marked()).collect();
        if !others.is_empty() {
            lines.push(format!("{} about other flows: {}", amount(others.len() as u64, "finding"), kinds(&others)));
        }
        lines.extend(
            (self.known > 0).then(|| format!("{} of the baseline not shown", amount(self.known as u64, "finding"))),
        );
        lines
    }

    /// For `describe`, after its findings. `rest` are those that it hasn't shown.
    pub(crate) fn remarks(&self, rest: &[&Finding]) -> Vec<String> {
        let mut lines = Vec::new();
        let has_messages = self.analysis.models().coverage.selected.times.is_some();
        if has_messages && self.mismatch.is_none() {
            let caution = if self.next_step().is_some() { "; many causes have no rule" } else { "" };
            lines.extend(self.verdict().map(|verdict| capitalized(verdict) + caution));
        }
        let (marked, notes): (Vec<&Finding>, Vec<&Finding>) = rest.iter().partition(|finding| finding.is_marked());
        for (findings, noun) in [(marked, "more finding"), (notes, "note")] {
            if let Some(count) = any_amount(findings.len(), noun) {
                lines.push(format!("{count} in check --all: {}", kinds(&findings)));
            }
        }
        lines.extend(self.outlook());
        lines
    }

    /// For `check`: what was examined, the verdict, and what it doesn't cover.
    pub(crate) fn closing(&self) -> Vec<String> {
        let models = self.analysis.models();
        let examined = &models.coverage.selected;
        let Some((first, last)) = examined.times else {
            return [vec![self.without_messages()], self.caveats()].concat();
        };
        let subjects = introduced(" of ", &self.subjects());
        let messages = amount(examined.messages, "message");
        let verdict = self.verdict().map_or_default(|verdict| format!("; {verdict}"));
        // The rules examine the other messages as well.
        let verb = if self.analysis.filtering().within_range { "The filter selects" } else { "Examined" };
        let text = format!("{verb} {messages}{subjects} in {}{verdict}", units::duration(last.since(first)));
        [
            vec![text],
            Vec::from_iter(self.lack_of_progress().or_else(|| self.tested_work())),
            self.outlook(),
            self.caveats(),
            Vec::from_iter(self.next_step()),
        ]
        .concat()
    }

    /// `3 clients, 5 topics, 1 group`
    fn subjects(&self) -> String {
        let models = self.analysis.models();
        let clients = models.clients.selected();
        let topics = models.topics();
        let groups = models.groups.all().filter(|(_, group)| group.is_selected).count();
        let client_bound = Bound::Exact.unless_overflowed(models.clients.instances.has_overflowed());
        let topic_bound = Bound::of(topics).unless_overflowed(models.partitions.topics.others().is_some());
        let group_bound = Bound::Exact.unless_overflowed(models.groups.others().is_some());
        joined([
            client_bound.amount(clients as u64, "client"),
            topic_bound.amount(topics.at_least(), "topic"),
            group_bound.amount(groups as u64, "group"),
        ])
    }

    fn without_messages(&self) -> String {
        let coverage = &self.analysis.models().coverage;
        if coverage.selected.forwarded > 0 {
            return ONLY_FORWARDED.to_owned();
        }
        let is_filtered = coverage.filtering.has_filter() && self.summary.messages.messages > 0;
        let mut text =
            if is_filtered { "No message matches the filter" } else { "No Kafka messages to examine" }.to_owned();
        if let count @ 1.. = self.checked.connections {
            let is_certain = self.known == 0 && self.summary.streams.gaps == 0 && self.checked.findings.is_empty();
            let verdict = if is_certain && !self.only.is_given() { "no rule matched" } else { "examined" };
            // Writing to a string can't fail.
            let _ =
                write!(text, "; {verdict} the TCP and TLS of {}", units::counted(count, "connection", "connections"));
        }
        text
    }

    /// What couldn't be examined, as sentences.
    pub(crate) fn caveats(&self) -> Vec<String> {
        let mut losses = Losses::new(self.summary, &self.analysis.models().coverage);
        losses.of_messages.extend_from_slice(&self.checked.unexamined.texts);
        let mut lines = losses.sentences("Incomplete");
        lines.extend(self.analysis.models().names.inference_note());
        if !self.summary.limits.is_empty() {
            let text = "There may be more: to examine less at a time, use --from and --to, or a slice";
            lines.push(text.to_owned());
        }
        lines
    }
}

fn capitalized(mut text: String) -> String {
    if let Some(first) = text.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    text
}

/// `tight-polling, uncompressed-text (3)`.
pub(crate) fn kinds(findings: &[&Finding]) -> String {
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
