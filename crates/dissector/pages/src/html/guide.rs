//! The pages of guides.

use std::io;

use askama::Template;

use super::dissection::{self, Focus};
use super::page;
use crate::reference_page::MessageExample;
use crate::reference_page::guide::{Block, CATALOG, Guide, Section};

#[derive(Template)]
#[template(path = "guide.html", whitespace = "minimize")]
struct Body<'a> {
    guide: &'a Guide,
    sections: &'a [Section],
    /// The other pages are beside this one.
    is_in_folder: bool,
}

/// The page of a guide.
pub fn guide_page(guide: &Guide, sections: &[Section], is_in_folder: bool) -> io::Result<String> {
    page(guide.title, &Body { guide, sections, is_in_folder })
}

/// The bytes and the tree of the example at a position in its section. The addresses of its fields start with that of
/// the section, followed by the example's number unless it is the first.
fn dissection(section: &Section, position: usize, example: &MessageExample<'static>) -> String {
    let anchor = match section.blocks.iter().take(position).filter(|block| matches!(block, Block::Example(_))).count() {
        0 => section.anchor.to_owned(),
        earlier => format!("{}-{}", section.anchor, earlier + 1),
    };
    dissection::render(&example.formatter(&CATALOG), &anchor, Focus::WHOLE)
}
