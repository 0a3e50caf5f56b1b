//! The findings of `check`.

use std::sync::Arc;

use kafkascope_base::table::{Align, wrap};
use kafkascope_base::units::counted;
use kafkascope_findings::{Checked, Finding, Severity};
use kafkascope_render::regions::Region;
use kafkascope_report::findings::closing;
use ratatui::style::{Modifier, Style};

use super::facts::Facts;
use super::writer::{MAX_ROWS, note_limit};
use crate::draw::theme::Theme;
use crate::table::sheet::{Cell, Column, Line, Row, Sheet};
use crate::table::target::Target;

/// The number of marked findings and their highest severity. Without any, the number of notes.
pub(super) fn totals(checked: &Checked) -> (u64, Option<Severity>) {
    let marked = || checked.findings.iter().filter(|finding| finding.is_marked());
    let worst = marked().map(|finding| finding.severity).max();
    (if worst.is_some() { marked().count() } else { checked.findings.len() } as u64, worst)
}

pub(super) fn sheet(Facts { examiner, examination, summary }: &Facts<'_, '_>, checked: Checked) -> Sheet {
    let (theme, mut sheet) = (examiner.theme, Sheet::default());
    let (closing, count) = (closing(&examination.analysis, &checked, summary), checked.findings.len());
    let marked = checked.findings.iter().filter(|finding| finding.is_marked()).count();
    let columns = vec![
        Column::new("Severity", Align::Left, 0),
        Column::new("Name", Align::Left, 1).at_least(24),
        Column::wrapped("Summary").at_least(70),
    ];
    let row = |finding: Finding| {
        let severity = Cell::number(finding.severity.name(), -(finding.severity as i64));
        let result = if finding.caused_by.is_some() { "probably as a result: " } else { "" };
        let cells = vec![
            severity.styled(severity_style(finding.severity, theme)),
            Cell::from(finding.info.name).styled(theme.faint()),
            format!("{result}{}{}", finding.brief(), evidence(&finding)).into(),
        ];
        Row { is_marked: finding.is_marked(), ..Row::new(cells, Target::Finding(Arc::new(finding))) }
    };
    sheet.table(columns, checked.findings.into_iter().take(MAX_ROWS).map(row));
    note_limit(&mut sheet, count, theme.faint());
    let uncounted = (1..count)
        .contains(&marked)
        .then(|| "The status line counts the findings marked with !, but not the others".to_owned());
    for text in uncounted.into_iter().chain(closing) {
        sheet.text(text, theme.faint());
    }
    if examination.unreadable > 0 {
        sheet.text(counted(examination.unreadable, "unreadable message", "unreadable messages"), theme.faint());
    }
    sheet
}

/// ` [#57 #58 …]`, or ` [packet 34]`.
fn evidence(finding: &Finding) -> String {
    let mut messages: Vec<String> = finding.messages().iter().map(|number| format!("#{number}")).collect();
    messages.dedup();
    let packets: Vec<String> = finding.packets.iter().map(|packet| packet.packet.to_string()).collect();
    match (&messages[..], &packets[..]) {
        ([], []) => String::new(),
        (_, []) if finding.count > finding.evidence.len() as u64 => format!(" [{} …]", messages.join(" ")),
        (_, []) => format!(" [{}]", messages.join(" ")),
        (_, [packet]) => format!(" [packet {packet}]"),
        _ => format!(" [packets {}]", packets.join(" ")),
    }
}

pub(crate) fn severity_style(severity: Severity, theme: Theme) -> Style {
    match severity {
        Severity::Error => theme.warning(),
        Severity::Warning => theme.region(Region::RecordBatch).add_modifier(Modifier::BOLD),
        Severity::Note => theme.faint(),
    }
}

/// The name of a finding, its evidence and what to do. Its row has the headline.
pub(super) fn details(finding: &Finding, width: usize, theme: Theme) -> (String, Vec<Line>) {
    let mut lines = Vec::new();
    let cause = finding.caused_by.map_or_default(|cause| format!(" This probably follows from {cause}."));
    let mut paragraphs = vec![(format!("{}{cause}", finding.summary), Style::new())];
    paragraphs.extend(finding.advice.iter().map(|step| (step.clone(), Style::new())));
    let background =
        [finding.info.why.clone(), format!("Filter: {}", finding.filter), format!("See {}", finding.info.source)];
    paragraphs.extend(background.map(|text| (text, theme.faint())));
    for (text, style) in paragraphs {
        if text.is_empty() {
            continue;
        }
        lines.extend(wrap(&text, width.saturating_sub(1).max(20), 1).into_iter().map(|line| vec![(line, style)]));
        lines.push(Line::new());
    }
    (finding.info.name.to_owned(), lines)
}
