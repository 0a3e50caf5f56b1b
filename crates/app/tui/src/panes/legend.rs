//! The legend: which part of a message each color stands for.

use kafkascope_render::regions::Region;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::symbols::line::HORIZONTAL;
use unicode_width::UnicodeWidthStr;

use crate::draw::text::Pen;
use crate::draw::theme::Theme;
use crate::message::dissection::Dissection;

/// The regions that the tree and the bytes have drawn.
#[derive(Debug, Default)]
pub(crate) struct Legend {
    regions: Vec<Region>,
    /// What the marks on bytes mean, each in its style.
    marks: Vec<(String, Style)>,
}

impl Legend {
    pub(crate) fn add(&mut self, region: Region) {
        if !self.regions.contains(&region) {
            self.regions.push(region);
        }
    }

    pub(crate) fn add_mark(&mut self, meaning: &str, style: Style) {
        self.marks.push((format!(" {meaning} "), style));
    }

    /// Draws a line that closes the panes, with the marks at its left, and the regions that fit at its right.
    pub(crate) fn draw(&self, message: &dyn Dissection, area: Rect, buffer: &mut Buffer, theme: Theme) {
        let mut pen = Pen::new(buffer, area);
        for (meaning, style) in &self.marks {
            pen.put(HORIZONTAL, theme.faint());
            pen.put(meaning, *style);
        }
        let mut room = usize::from(pen.room());
        let mut labels = Vec::new();
        for region in Region::ALL.into_iter().filter(|region| self.regions.contains(region)) {
            let label = format!(" {} ", message.region_name(region));
            let Some(left) = room.checked_sub(label.width()) else { break };
            room = left;
            labels.push((label, region));
        }
        pen.put(&HORIZONTAL.repeat(room), theme.faint());
        for (label, region) in labels {
            pen.put(&label, theme.region_bytes(region));
        }
    }
}
