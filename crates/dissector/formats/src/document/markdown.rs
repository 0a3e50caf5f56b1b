//! Writes a document as GitHub Flavored Markdown.

use kafkascope_base::table::Align;
use kafkascope_document::{Block, Cell, Document, ListItem, Part, Purpose, Section, Span, Style, Table};

use super::cell;
use crate::escape::{markdown as escaped, markdown_code};
use crate::rows;

const MARK: &str = "**!**";

pub fn write(document: &Document) -> String {
    // Each paragraph ends with a line break, so that an empty line stands between them.
    let mut paragraphs = Vec::new();
    for block in &document.blocks {
        match block {
            Block::Title(text) => paragraphs.push(title(text)),
            Block::Lines(lines) => paragraphs.push(lines.iter().map(|line| escaped(line) + "\n").collect()),
            Block::Sentences(Purpose::Finding, texts) => {
                paragraphs.extend(texts.iter().map(|text| format!("- {MARK} {}\n", escaped(text))));
            }
            Block::Sentences(_, texts) => paragraphs.extend(texts.iter().map(|text| sentence(text))),
            Block::List(items) => paragraphs.push(items.iter().map(list_item).collect()),
            Block::Section(section) => {
                if !section.title.is_empty() {
                    paragraphs.push(title(&section.title));
                }
                paragraphs.push(labelled_lines(section));
            }
            Block::Table(whole) => {
                for Part { marked_title, table } in whole.parts() {
                    // A heading would also cover the tables that follow.
                    paragraphs.extend(marked_title.map(|text| format!("**{}**\n", escaped(&text))));
                    paragraphs.push(grid(&table));
                    paragraphs.extend(table.notes.iter().map(|note| sentence(note)));
                }
            }
        }
    }
    paragraphs.join("\n")
}

fn title(text: &str) -> String {
    format!("### {}\n", escaped(text))
}

fn sentence(text: &str) -> String {
    escaped(text) + ".\n"
}

fn labelled_lines(section: &Section) -> String {
    let lines: Vec<_> =
        section.lines.iter().map(|line| format!("- *{}*: {}\n", line.label, escaped(&line.text))).collect();
    lines.concat()
}

fn list_item(item: &ListItem) -> String {
    let line = |spans: &Vec<Span>| spans.iter().map(span).collect::<String>();
    let details: Vec<String> = item.details.iter().map(line).collect();
    format!("- {}  \n  {}\n", line(&item.summary), details.join("\n  <br>"))
}

fn span(span: &Span) -> String {
    match span {
        Span::Literal(text) => (*text).to_owned(),
        Span::Text(text) => escaped(text),
        Span::Strong(text) => format!("**{}**", escaped(text)),
        Span::Code(text) => markdown_code(text),
    }
}

fn grid(table: &Table) -> String {
    let columns: Vec<_> = match table.style {
        Style::Data => table.columns.iter().collect(),
        Style::Summary => table.shown_columns().collect(),
    };
    let line = |mark: &str, cells: Vec<String>| match table.style {
        Style::Data => format!("| {} |\n", cells.join(" | ")),
        Style::Summary => format!("| {mark} | {} |\n", cells.join(" | ")),
    };
    let mut text = line("", columns.iter().map(|column| column.heading.title.to_string()).collect());
    text += &line(rule(Align::Left), columns.iter().map(|column| rule(table.align(column)).to_owned()).collect());
    for (position, row) in table.rows.iter().enumerate() {
        let cells = columns.iter().map(|column| value(column.cell(position), table.style));
        text += &line(if row.is_marked { MARK } else { "" }, cells.collect());
    }
    text
}

fn rule(align: Align) -> &'static str {
    match align {
        Align::Left => "---",
        Align::Right => "---:",
    }
}

fn value(cell: &Cell, style: Style) -> String {
    match style {
        Style::Data => cell::with_sign(cell.bound(), rows::plain(&cell.into(), escaped)),
        Style::Summary => escaped(&cell::text_in(style, cell, usize::MAX)),
    }
}
