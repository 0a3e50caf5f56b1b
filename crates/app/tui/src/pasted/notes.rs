//! What `explain` would say about pasted bytes. It is shown below their list.

use std::borrow::Cow;

use kafkascope_base::table::wrap;
use kafkascope_base::text::sanitize;
use kafkascope_base::units::counted;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;

use super::{Flaw, Pasted};
use crate::draw::text::Pen;
use crate::draw::theme::Theme;

/// The notes of this many items decide how many lines all of them get.
const SAMPLE: u64 = 20;
/// The list keeps its header and up to this many rows, however many notes there are.
const MIN_ROWS: u64 = 3;

/// A sentence that is safe to print.
#[derive(Debug, Clone)]
pub(super) struct Note {
    text: String,
    /// Something is wrong, missing or uncertain.
    pub(super) is_warning: bool,
}

impl Note {
    pub(super) fn plain(text: &str) -> Self {
        Self { text: sanitize(text), is_warning: false }
    }

    pub(super) fn warning(text: &str) -> Self {
        Self { is_warning: true, ..Self::plain(text) }
    }

    fn lines(&self, width: u16) -> Vec<String> {
        wrap(&self.text, usize::from(width).saturating_sub(2).max(10), 0)
    }
}

impl Pasted<'_> {
    /// The notes to show while an item is selected, the most important first.
    fn notes_with(&self, selected: Option<u64>) -> impl Iterator<Item = Cow<'_, Note>> {
        let entry = selected.and_then(|number| self.get(number));
        let mut urgent = Vec::new();
        if let Some(entry) = entry {
            if let Some(Flaw::Malformed { text, .. }) = &entry.flaw {
                urgent.push(Note::warning(text));
            }
            let is_warning = entry.item.is_guessed();
            urgent.extend(entry.item.remarks.iter().map(|remark| Note { is_warning, ..Note::plain(remark) }));
        }
        let others = self.notes.iter().chain(entry.map_or_default(|entry| entry.notes.as_slice()));
        urgent.into_iter().map(Cow::Owned).chain(others.map(Cow::Borrowed))
    }

    /// The lines that the notes need, up to a limit. They don't depend on the selection, so that the panes don't move.
    fn note_lines(&self, width: u16, limit: u16) -> u16 {
        let lines = |number| {
            let notes = self.notes_with(Some(number));
            notes.flat_map(|note| note.lines(width)).take(limit.into()).count() as u16
        };
        (1..=self.len().clamp(1, SAMPLE)).chain(self.first_malformed).map(lines).max().unwrap_or_default()
    }

    /// The height that the list and the notes need together.
    pub(crate) fn height(&self, window: Rect) -> u16 {
        let rows = u16::try_from(self.len() + 1).unwrap_or(u16::MAX);
        rows.saturating_add(self.note_lines(window.width, window.height))
    }

    /// Divides the area of the list into one for its rows and one for the notes.
    pub(crate) fn divide(&self, area: Rect) -> (Rect, Rect) {
        let kept = if self.len() == 0 { 0 } else { self.len().min(MIN_ROWS) as u16 + 1 };
        let room = area.height.saturating_sub(kept);
        let needed = u16::try_from(self.len() + 1).unwrap_or(u16::MAX);
        let height = if self.len() == 0 { 0 } else { (area.height - self.note_lines(area.width, room)).min(needed) };
        (Rect { height, ..area }, Rect { y: area.y + height, height: area.height - height, ..area })
    }

    /// Draws the notes. If some don't fit, the last line says so, and then `advice`.
    pub(crate) fn draw_notes(
        &self,
        selected: Option<u64>,
        advice: &str,
        area: Rect,
        buffer: &mut Buffer,
        theme: Theme,
    ) {
        let mut lines = Vec::new();
        // The number of the note that each line belongs to.
        let mut owners = Vec::new();
        for (number, note) in self.notes_with(selected).enumerate() {
            if lines.len() > area.height.into() {
                break;
            }
            let style = if note.is_warning { theme.warning() } else { theme.faint() };
            for line in note.lines(area.width) {
                lines.push((line, style));
                owners.push(number);
            }
        }
        if lines.len() > area.height.into() && area.height > 1 {
            lines.truncate(usize::from(area.height) - 1);
            let complete = owners.get(lines.len()).copied().unwrap_or_default();
            let hidden = self.notes_with(selected).count().saturating_sub(complete) as u64;
            lines.push((
                format!("… {}; {advice}", counted(hidden, "note doesn't fit", "notes don't fit")),
                Style::new(),
            ));
        }
        for (y, (line, style)) in (area.y..area.bottom()).zip(lines) {
            let mut pen = Pen::new(buffer, Rect { y, height: 1, ..area });
            pen.skip(1);
            pen.put(&line, style);
        }
    }
}
