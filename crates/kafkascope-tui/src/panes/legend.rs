//! The legend: which part of a message each color stands for.

use kafkascope_render::regions::Region;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::symbols::line::HORIZONTAL;
use unicode_width::UnicodeWidthStr;

use crate::draw::text::Pen;
use crate::draw::theme::Theme;
use crate::message::dissection::Dissection;

/// The regions that the tree and the bytes have drawn.
#[derive(Debug, Default)]
pub(crate) struct Legend {
    regions: Vec<Region>,
}

impl Legend {
    pub(crate) fn add(&mut self, region: Region) {
        if !self.regions.contains(&region) {
            self.regions.push(region);
        }
    }

    /// Draws the names in their colors, at the right of a line that closes the panes.
    pub(crate) fn draw(&self, message: &dyn Dissection, area: Rect, buffer: &mut Buffer, theme: Theme) {
        let shown = Region::ALL.into_iter().filter(|region| self.regions.contains(region));
        let labels: Vec<(String, Region)> =
            shown.map(|region| (format!(" {} ", message.region_name(region)), region)).collect();
        let used: usize = labels.iter().map(|(label, _)| label.width()).sum();
        let mut pen = Pen::new(buffer, area);
        pen.put(&HORIZONTAL.repeat(usize::from(area.width).saturating_sub(used)), theme.faint());
        for (label, region) in labels {
            pen.put(&label, theme.region_bytes(region));
        }
    }
}
