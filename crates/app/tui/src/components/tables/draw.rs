//! Laying out and drawing the shown table, with the details of its selected row.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{Around, Tables};
use crate::components::context::Context;
use crate::draw::layout::Pane;
use crate::draw::text::{Pen, draw_title, draw_wrapped};
use crate::table::sheet::Line;
use crate::table::target::Target;
use crate::views::{self, Readiness};

impl Tables {
    /// Gives the table its area. The details of the selected row have the rest.
    pub(crate) fn lay_out(&mut self, context: &Context) {
        let all = self.area(context);
        let details = self.row_details(context);
        let Some(table) = self.views.table_mut() else { return };
        let mut area = Rect { y: all.y + all.height.min(1), height: all.height.saturating_sub(1), ..all };
        if let Some((_, lines)) = &details {
            let needed = u16::try_from(lines.len() + 1).unwrap_or(u16::MAX);
            // The height of a finding's details varies, and the table shouldn't jump while the selection moves.
            let left = match table.selected().map(|row| &row.target) {
                Some(Target::Finding(_)) => area.height * 3 / 5,
                _ => area.height.saturating_sub(needed).max(area.height / 3),
            };
            area.height = (table.height(area.width, left) + 1).min(left);
        }
        table.resize(area);
    }

    /// The title and the lines that describe the selected row, if they are shown below the table.
    fn row_details(&self, context: &Context) -> Option<(String, Vec<Line>)> {
        if !self.covers_panes() {
            return None;
        }
        views::details(&self.views.table()?.selected()?.target, self.area(context).width.into(), context.theme)
    }

    /// Draws the shown view, unless it is a list of messages.
    pub(crate) fn draw(&self, buffer: &mut Buffer, around: Around<'_>, why_no_messages: impl FnOnce() -> String) {
        let Some(view) = self.views.view() else { return };
        let Around { context, input, list, .. } = around;
        let theme = context.theme;
        let all = self.area(context);
        let has_focus = context.has_focus(Pane::List);
        let view_context = self.view_context(around);
        let title = Rect { height: all.height.min(1), ..all };
        draw_title(&view.titles(&view_context), title, buffer, theme, has_focus);
        let below =
            |above: Rect| Rect { y: above.bottom(), height: all.bottom().saturating_sub(above.bottom()), ..all };
        if view.table().is_blank() {
            let reason = match (self.readiness(list, input).1, view.why_empty(&view_context)) {
                (Readiness::Complete, _) if list.filter().cleared.is_some() && list.len() == 0 => why_no_messages(),
                (Readiness::Complete, Some(reason)) if list.messages().total > 0 => reason,
                (Readiness::Complete, _) => why_no_messages(),
                _ if list.filter().is_filling => "filtering…".to_owned(),
                _ => "examining messages…".to_owned(),
            };
            return draw_wrapped(&reason, theme.faint(), below(title), buffer);
        }
        view.table().draw(buffer, theme, has_focus);
        let Some((title, lines)) = self.row_details(context) else { return };
        let area = below(view.table().area());
        draw_title(&[title], Rect { height: area.height.min(1), ..area }, buffer, theme, false);
        for (y, line) in (area.y + 1..area.bottom()).zip(lines) {
            let mut pen = Pen::new(buffer, Rect { y, height: 1, ..area });
            for (text, style) in line {
                pen.put(&text, style);
            }
        }
    }
}
