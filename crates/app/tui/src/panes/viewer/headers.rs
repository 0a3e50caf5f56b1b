//! The headers of a record, above its value in the viewer.

use std::iter::successors;

use kafkascope_inspect::contents::{Piece, contents};
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_protocol::dissect::{NodeKind, Scope};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;

use crate::draw::text::{Pen, draw_title};
use crate::draw::theme::Theme;

/// No window has room for more of them.
const MAX_SHOWN: usize = 200;

#[derive(Debug, Default)]
pub(super) struct Headers {
    /// The key and the value of the first ones.
    first: Vec<Vec<Piece>>,
    count: usize,
}

impl Headers {
    /// The headers of the record that a node is in. There are none outside of records.
    pub(super) fn of(message: &DecodedMessage<'_>, node: u32) -> Self {
        let children = |parent: u32| message.tree.children(parent as usize).map(|child| child as u32);
        let mut enclosing = successors(Some(node), |node| message.parent(*node));
        let record = enclosing.find(|node| message.tree.record_offset(*node).is_some());
        let Some(array) = record.and_then(|record| children(record).find(|child| message.name(*child) == "headers"))
        else {
            return Self::default();
        };
        let is_header = |child: &u32| matches!(message.kind(*child), Some(NodeKind::Scope(Scope::Struct(..))));
        let headers = || children(array).filter(is_header);
        let first = headers().take(MAX_SHOWN).map(|header| contents(message, header, false)).collect();
        Self { first, count: headers().count() }
    }

    /// The lines that they take of the viewer, including the one that closes them. Two thirds are left for the value.
    pub(super) fn height(&self, available: u16) -> u16 {
        if self.count == 0 { 0 } else { (self.first.len() as u16 + 1).min(available / 3) }
    }

    pub(super) fn draw(&self, area: Rect, buffer: &mut Buffer, theme: Theme) {
        let Some(shown) = area.height.checked_sub(1) else { return };
        for (pieces, line) in self.first.iter().take(shown.into()).zip(area.rows()) {
            let mut pen = Pen::new(buffer, line);
            pen.put(" header ", theme.faint());
            for piece in pieces {
                match piece {
                    Piece::Name(text) => pen.put(text, theme.faint()),
                    value => pen.put(value.text(), Style::new()),
                }
            }
        }
        let mut names = Vec::new();
        if self.count > shown.into() {
            names.push(format!("{shown} of {} headers; the tree has all", self.count));
        }
        draw_title(&names, Rect { y: area.y + shown, height: 1, ..area }, buffer, theme, false);
    }
}
