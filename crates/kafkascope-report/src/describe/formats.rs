//! A page as text, Markdown and HTML.

use std::io;

use askama::Template;
use kafkascope_base::table::wrap;
use kafkascope_formats::colors::Colors;
use kafkascope_formats::escape;
use kafkascope_formats::format::FormatOptions;

use super::{Line, Overview, Page, Tone};
use crate::html;

/// Width of texts in files and pipes.
const WIDTH: usize = 120;
/// Columns before the text of a line.
const INDENT: usize = 13;

impl Line {
    /// Its rows in a terminal, each with what stands in the column of labels.
    fn rows(&self, width: usize, previous: Option<&Self>) -> impl Iterator<Item = (String, String)> {
        let is_repeated = previous.is_some_and(|previous| previous.label == self.label);
        let mut label = if is_repeated { String::new() } else { format!("  {}", self.label) };
        // Further rows are indented, which tells them from further lines with the same label.
        let rows = wrap(&self.text, width.saturating_sub(INDENT).max(20), 2).into_iter().enumerate();
        let rows = rows.map(|(number, row)| if number == 0 { row.trim_start().to_owned() } else { row });
        rows.map(move |row| (format!("{:INDENT$}", std::mem::take(&mut label)), row))
    }
}

impl Overview {
    pub(crate) fn text(&self, options: &FormatOptions<'_>) -> Vec<String> {
        let colors = Colors { enabled: options.color };
        let line = |(tone, line): (Tone, String)| match tone {
            Tone::Plain => line,
            Tone::Heading => colors.with("1", &line),
            Tone::Marked => line.replacen('!', &colors.with("1;33", "!"), 1),
        };
        self.lines(options.width.unwrap_or(WIDTH)).into_iter().map(line).collect()
    }
}

pub(super) fn text(page: &Page, options: &FormatOptions<'_>) -> String {
    let (colors, width) = (Colors { enabled: options.color }, options.width.unwrap_or(WIDTH));
    let mut lines = page.overview.text(options);
    lines.extend((!lines.is_empty()).then(String::new));
    for section in &page.sections {
        lines.push(colors.with("1", &section.title));
        let mut previous = None;
        for line in &section.lines {
            lines.extend(line.rows(width, previous.replace(line)).map(|(label, row)| colors.with("2", &label) + &row));
        }
        lines.push(String::new());
    }
    lines.extend(page.closing.iter().flat_map(|line| wrap(line, width, 0)));
    lines.join("\n").trim_end().to_owned() + "\n"
}

pub(super) fn markdown(page: &Page) -> String {
    let sections = page.sections.iter().map(|section| {
        let lines = section.lines.iter().map(|line| format!("- *{}*: {}", line.label, escape::markdown(&line.text)));
        format!("### {}\n\n{}\n", escape::markdown(&section.title), lines.collect::<Vec<_>>().join("\n"))
    });
    let Overview { heading, tables, findings, remarks } = &page.overview;
    let sentence = |line: &String| escape::markdown(line) + ".\n";
    let findings = findings.iter().map(|it| format!("- **!** {}\n", escape::markdown(it)));
    let overview = heading.iter().map(sentence).chain(tables.iter().map(super::table::Table::markdown)).chain(findings);
    overview
        .chain(remarks.iter().map(sentence))
        .chain(sections)
        .chain(page.closing.iter().map(sentence))
        .collect::<Vec<_>>()
        .join("\n")
}

#[derive(Template)]
#[template(path = "description.html")]
struct Document<'a> {
    title: &'a str,
    selection: Option<&'a str>,
    page: &'a Page,
    /// As HTML.
    flows: Option<String>,
}

pub(super) fn html(page: &Page, flows: Option<String>, subject: &html::Subject) -> io::Result<String> {
    let title = &format!("What happened in {}", subject.name);
    html::page(title, &Document { title, selection: subject.selection.as_deref(), page, flows })
}
