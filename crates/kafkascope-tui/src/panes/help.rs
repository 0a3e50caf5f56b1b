//! The help popup: common tasks, then all keys by topic.

use kafkascope_base::table::wrap;
use kafkascope_config::action::{Action, Motion, TASKS, TOPICS};
use kafkascope_config::keys::Keymap;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use unicode_width::UnicodeWidthStr;

use crate::ProxyInfo;
use crate::draw::scroll::Scroll;
use crate::draw::text::{Pen, draw_popup};
use crate::draw::theme::Theme;

/// The visible part of the help. The first visible line is also the cursor.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Help {
    top: u64,
    height: u64,
    len: u64,
}

const WIDTH: u16 = 84;
/// Width of the keys.
const KEYS: usize = 16;

impl Help {
    pub(crate) fn apply(&mut self, motion: Motion) {
        let mut scroll = Scroll { cursor: self.top, top: self.top };
        scroll.apply(motion, self.len, self.height);
        self.top = scroll.cursor;
    }

    pub(crate) fn draw(&mut self, keymap: &Keymap, proxy: Option<&ProxyInfo>, buffer: &mut Buffer, theme: Theme) {
        let width = WIDTH.min(buffer.area.width);
        let room = usize::from(width).saturating_sub(2);
        let lines = [
            proxy.map(|proxy| about(proxy, room, theme)).unwrap_or_default(),
            tasks(keymap, room, theme),
            keys(keymap, room, theme),
        ]
        .concat();
        let height = (lines.len() as u16 + 2).min(buffer.area.height.saturating_sub(2));
        let inner = draw_popup("Help (any other key closes)", (width, height), buffer, theme);
        (self.height, self.len) = (inner.height.into(), lines.len() as u64);
        let max_top = self.len.saturating_sub(self.height);
        self.top = self.top.min(max_top);
        if self.top < max_top && inner.height > 0 {
            let key = keymap.keys_of(Action::Move(Motion::PageDown)).into_iter().next().unwrap_or_default();
            let mut pen = Pen::new(buffer, Rect { y: inner.bottom(), height: 1, ..inner });
            pen.put(&format!(" more: {key} "), theme.heading());
        }
        for (y, line) in (inner.y..inner.bottom()).zip(lines.iter().skip(self.top as usize)) {
            let mut pen = Pen::new(buffer, Rect { y, height: 1, ..inner });
            for (text, style) in line {
                pen.put(text, *style);
            }
        }
    }
}

type Line = Vec<(String, Style)>;

/// How to connect to the proxy, and what went wrong.
fn about(proxy: &ProxyInfo, width: usize, theme: Theme) -> Vec<Line> {
    let lines = proxy.lines(width.saturating_sub(2), theme).into_iter();
    let lines = lines.map(|(text, style)| vec![(format!("  {text}"), style)]);
    [vec![("Proxy".to_owned(), theme.focused_heading())]].into_iter().chain(lines).chain([Line::new()]).collect()
}

/// Each task with its keys. They continue in the next line if `width` isn't enough.
fn tasks(keymap: &Keymap, width: usize, theme: Theme) -> Vec<Line> {
    let mut lines = vec![vec![("Tasks".to_owned(), theme.focused_heading())]];
    let indent = TASKS.iter().map(|(task, _)| task.len() + 2).max().unwrap_or_default();
    for (task, steps) in TASKS {
        let mut line = vec![(format!("{:indent$}", format!("  {task}")), Style::new())];
        for (action, what) in steps {
            let Some(key) = keymap.keys_of(*action).into_iter().next() else { continue };
            let used: usize = line.iter().map(|(text, _)| text.width()).sum();
            if line.len() > 1 && used + key.width() + what.len() + 3 > width {
                lines.push(std::mem::replace(&mut line, vec![(" ".repeat(indent), Style::new())]));
            }
            line.extend([(format!("  {key}"), theme.heading()), (format!(" {what}"), theme.faint())]);
        }
        // The user may have removed all of its keys.
        if line.len() > 1 {
            lines.push(line);
        }
    }
    lines
}

/// All keys by topic, and what they do.
fn keys(keymap: &Keymap, width: usize, theme: Theme) -> Vec<Line> {
    let mut lines = Vec::new();
    for (topic, entries) in TOPICS {
        lines.extend([Line::new(), vec![(topic.to_owned(), theme.focused_heading())]]);
        for entry in entries {
            let mut keys = keymap.keys_of(entry.action).join("  ");
            for text in wrap(entry.help, width.saturating_sub(KEYS + 3), 0) {
                let keys = format!("  {:KEYS$} ", std::mem::take(&mut keys));
                lines.push(vec![(keys, theme.heading()), (text, Style::new())]);
            }
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use std::fmt::Write as _;

    use super::*;

    /// The tables of docs/tui.md.
    fn tables() -> String {
        let mut text = String::new();
        for (topic, entries) in TOPICS {
            write!(text, "\n### {topic}\n\n| Key | Action | Description |\n| --- | --- | --- |\n").unwrap();
            for entry in entries {
                let keys: Vec<String> = entry.keys.iter().map(|key| format!("`{}`", key.replace('|', "\\|"))).collect();
                writeln!(text, "| {} | `{}` | {} |", keys.join(" "), entry.name, entry.help).unwrap();
            }
        }
        text
    }

    #[test]
    fn help_fits_into_80_columns() {
        for entry in kafkascope_config::action::all() {
            assert!(entry.help.chars().count() <= 59, "{}", entry.help);
            assert!(entry.keys.join("  ").len() <= KEYS + 1, "{}", entry.name);
        }
    }

    #[test]
    fn documentation_has_all_keys() {
        let path = kafkascope_testing::project_path("docs/tui.md");
        let text = std::fs::read_to_string(&path).unwrap();
        let (before, rest) = text.split_once("<!-- keys -->\n").unwrap();
        let (_, after) = rest.split_once("\n<!-- end of keys -->").unwrap();
        kafkascope_testing::assert_file(
            &path,
            &format!("{before}<!-- keys -->\n{}\n<!-- end of keys -->{after}", tables()),
        );
    }
}
