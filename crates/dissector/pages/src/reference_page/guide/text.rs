//! Guides as text.

use std::fmt::Write;

use kafkascope_base::table::wrap;
use kafkascope_formats::hex_dump::legend;

use super::super::{PageOptions, push_lines, table_lines, write_dissection, write_title};
use super::{Block, CATALOG, Guide, Section};

/// Writes a guide.
pub fn write_guide(out: &mut String, guide: &Guide, sections: &[Section], options: PageOptions) {
    let colors = options.colors;
    let width = options.prose_width();
    push_lines(out, [colors.heading(guide.title)]);
    push_lines(out, wrap(guide.about, width, 0));
    out.push('\n');
    push_lines(out, legend(width, colors));
    for section in sections {
        write_title(out, section.title, colors);
        for block in &section.blocks {
            out.push('\n');
            match block {
                Block::Text(text) => push_lines(out, wrap(text, width, 0)),
                Block::Table(headings, rows) => {
                    let headings = headings.iter().map(|heading| (*heading).to_owned()).collect();
                    let mut lines = table_lines(&[vec![headings], rows.clone()].concat(), width).into_iter();
                    push_lines(out, lines.next().map(|headings| colors.dim(headings)));
                    push_lines(out, lines);
                }
                Block::Example(example) => {
                    push_lines(out, [colors.heading(&example.headline), String::new()]);
                    write_dissection(out, &CATALOG, example, options);
                }
                Block::Schema(_, text) => {
                    // Writing into a string cannot fail.
                    let _ = write!(out, "{}\n{text}", colors.heading("Schema"));
                }
            }
        }
    }
}
