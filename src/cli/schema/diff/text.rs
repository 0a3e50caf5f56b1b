//! The differences as text.

use kafkascope_base::table::{columns, wrap};
use kafkascope_base::text::sanitize;
use kafkascope_protocol::protocol::diff::DescriptionChange;

use super::super::history;
use super::super::lookup::{Style, joined};
use super::report::{Report, Section};
use super::wording::{NO_ENTRIES, entries, hidden_descriptions};

pub(super) fn text(report: &Report, descriptions: bool, style: Style) -> String {
    let printer = Printer { style, descriptions };
    let mut parts: Vec<Vec<String>> = report.sections.iter().map(|section| printer.section(section)).collect();
    if let Some(set) = &report.set {
        parts.insert(0, printer.heading(&report.title));
        let names = set.names.iter().flat_map(|names| wrap(names, style.width, 0));
        parts.push([set.counts.clone()].into_iter().chain(names).collect());
    }
    joined(&parts.join(&String::new()))
}

struct Printer {
    style: Style,
    /// Show differences in descriptions.
    descriptions: bool,
}

impl Printer {
    fn heading(&self, title: &str) -> Vec<String> {
        wrap(title, self.style.width, 0).into_iter().map(|line| self.style.colors.heading(line)).collect()
    }

    /// A title, the changes, and their effect on the wire.
    fn section(&self, section: &Section) -> Vec<String> {
        let comparison = &section.comparison;
        let mut lines = self.heading(&section.title);
        lines.push(String::new());
        let entries = entries(comparison, section.versions.is_some());
        if entries.is_empty() {
            lines.push(NO_ENTRIES.to_owned());
        }
        let width = entries.iter().map(|(_, path, _)| columns(path)).max().unwrap_or_default();
        let width = width.min(self.style.width / 2);
        for (mark, path, text) in &entries {
            lines.extend(self.entry(*mark, path, text, width));
        }
        match hidden_descriptions(comparison) {
            None => {}
            Some(_) if self.descriptions => {
                lines.extend([String::new(), "Descriptions".to_owned()]);
                lines.extend(comparison.explanations.iter().flat_map(|change| self.description(change)));
            }
            Some(remark) => lines.extend([String::new(), remark]),
        }
        lines.push(String::new());
        lines.extend(history::lines(&section.notes, self.style));
        lines.extend(wrap(&section.wire, self.style.width, 0));
        lines
    }

    fn entry(&self, mark: char, path: &str, text: &str, width: usize) -> Vec<String> {
        let sgr = match mark {
            '+' => "32",
            '-' => "31",
            _ => "33",
        };
        let mark = self.style.colors.with(sgr, format!("  {mark}"));
        let indent = width + 6;
        let mut texts = wrap(text, self.style.width.max(indent + 24), indent);
        if columns(path) > width {
            texts.insert(0, format!("{mark} {path}"));
        } else if let Some(first) = texts.first_mut() {
            *first = format!("{mark} {path:width$}  {}", first.trim_start());
        }
        texts
    }

    fn description(&self, change: &DescriptionChange) -> Vec<String> {
        let mut lines = vec![format!("  ~ {}", change.path)];
        for (mark, sgr, text) in [('-', "31", &change.old), ('+', "32", &change.new)] {
            let text = text.as_deref().map_or_else(|| "(none)".to_owned(), sanitize);
            let wrapped = wrap(&format!("{mark} {text}"), self.style.width, 6);
            lines.extend(wrapped.into_iter().map(|line| self.style.colors.with(sgr, line)));
        }
        lines
    }
}
