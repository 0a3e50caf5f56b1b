//! Reads the Markdown of a guide. Empty lines separate its blocks, each of which is one of these:
//!
//! - `## Title {#anchor}` starts a section.
//! - `<!-- Terms: one, another -->`, in one line, lists further words by which readers find the section.
//! - Any other comment is for authors.
//! - `{{ name | argument }}` is one of the [`placeholders`].
//! - A table has a `|` at both ends of each line.
//! - Everything else is a paragraph. It is shown as it is, so it can't have links or emphasis.

use super::{Block, SampleValues, Section, placeholders};

/// The sections of a guide. `None` if a block is malformed, or a placeholder can't be filled.
pub(super) fn sections(markdown: &'static str, values: SampleValues) -> Option<Vec<Section>> {
    let all_lines: Vec<&str> = markdown.lines().map(str::trim).collect();
    let mut sections = Vec::new();
    for lines in all_lines.split(|line| line.is_empty()) {
        let Some(first_line) = lines.first() else { continue };
        if let Some(heading) = first_line.strip_prefix("## ") {
            let (title, anchor) = heading.strip_suffix('}')?.split_once(" {#")?;
            sections.push(Section { anchor, title, terms: Vec::new(), blocks: Vec::new() });
        } else if let Some(terms) = first_line.strip_prefix("<!-- Terms: ") {
            sections.last_mut()?.terms.extend(terms.strip_suffix(" -->")?.split(", "));
        } else if !first_line.starts_with("<!--") {
            sections.last_mut()?.blocks.extend(contents(lines, values)?);
        }
    }
    Some(sections)
}

/// Reads a placeholder, a table or a paragraph.
fn contents(lines: &[&'static str], values: SampleValues) -> Option<Vec<Block>> {
    let text = lines.join(" ");
    if let Some(placeholder) = text.strip_prefix("{{") {
        return placeholders::fill(&cells(placeholder.strip_suffix("}}")?), values);
    }
    let block = if text.starts_with('|') { table(lines)? } else { Block::Text(text) };
    Some(vec![block])
}

fn table(lines: &[&'static str]) -> Option<Block> {
    let [headings, _dashes, body @ ..] = lines else { return None };
    let headings = cells(headings);
    let mut rows = Vec::new();
    for line in body {
        let row = cells(line);
        if row.len() != headings.len() {
            return None;
        }
        rows.push(row.into_iter().map(str::to_owned).collect());
    }
    Some(Block::Table(headings, rows))
}

fn cells(line: &str) -> Vec<&str> {
    line.trim_matches('|').split('|').map(str::trim).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_mistakes() {
        for markdown in [
            "Text before the first heading",
            "## No anchor",
            "## A {#a}\n\n{{ unknown }}",
            "## A {#a}\n\n{{ message | HeartbeatRequest | v0 | no JSON }}",
            "## A {#a}\n\n| one | two |\n| --- | --- |\n| one |",
        ] {
            assert!(sections(markdown, SampleValues::Minimal).is_none(), "{markdown}");
        }
    }
}
