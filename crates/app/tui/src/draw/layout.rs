//! Where the panes are.

use kafkascope_config::screen::{Arrangement, HexWidth};
use ratatui::layout::{Position, Rect};

/// A pane that can have the focus.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pane {
    List,
    Tree,
    Hex,
}

impl Pane {
    fn next(self) -> Self {
        match self {
            Self::List => Self::Tree,
            Self::Tree => Self::Hex,
            Self::Hex => Self::List,
        }
    }
}

/// The width from which the bytes are beside the tree. If the user wants long rows of bytes, they need more.
fn width_for_beside(hex_width: HexWidth) -> u16 {
    match hex_width {
        HexWidth::Fixed(16..) => ROW_OF_16.least_tree + ROW_OF_16.narrow,
        _ => NARROW_TREE + NARROW_HEX,
    }
}

/// The default for a window size.
fn fitting_arrangement(window: Rect, hex_width: HexWidth) -> Arrangement {
    match (window.width, window.height) {
        (..40, _) | (_, ..16) => Arrangement::Alone,
        (width, _) if width >= width_for_beside(hex_width) => Arrangement::Beside,
        (_, 34..) => Arrangement::Stacked,
        _ => Arrangement::Shared,
    }
}

/// The panes, and which of them has the focus.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Panes {
    pub(crate) layout: Layout,
    /// The areas as last drawn.
    pub(crate) areas: Areas,
    pub(crate) focus: Pane,
    /// The pane below the list that had the focus last.
    pub(crate) lower: Pane,
    /// The border that the mouse is dragging.
    pub(crate) dragged: Option<Border>,
    /// The pane in which the mouse is selecting a range.
    pub(crate) selecting: Option<Pane>,
    /// The pane whose scrollbar the mouse is dragging.
    pub(crate) scrolling: Option<Pane>,
}

/// A border between panes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Border {
    BelowList,
    RightOfTree,
}

impl Panes {
    pub(crate) fn new(layout: Layout) -> Self {
        Self {
            layout,
            areas: Areas::default(),
            focus: Pane::List,
            lower: Pane::Tree,
            dragged: None,
            selecting: None,
            scrolling: None,
        }
    }

    pub(crate) fn focus(&mut self, pane: Pane) {
        self.focus = pane;
        if pane == Pane::List {
            self.layout.is_page = false;
        } else {
            self.lower = pane;
        }
    }

    /// Gives the focus to the next or previous pane that the layout has.
    pub(crate) fn focus_next(&mut self, is_forward: bool) {
        let step = |pane: Pane| if is_forward { pane.next() } else { pane.next().next() };
        let next = step(self.focus);
        self.focus(if next == Pane::List && self.layout.is_page { step(next) } else { next });
    }

    /// Hides the list, or shows it again.
    pub(crate) fn toggle_page(&mut self) {
        if self.focus == Pane::List {
            self.focus(Pane::Tree);
        }
        self.layout.is_page = !self.layout.is_page;
        self.layout.zoomed = false;
    }

    pub(crate) fn resize(&mut self, window: Rect, demands: Demands) {
        self.layout.demands = demands;
        // The bytes must not move away from under the mouse while it selects some.
        if self.selecting.is_none() {
            self.layout.favored = Some(self.focus);
        }
        self.areas = self.layout.areas(window, self.focus, self.lower);
    }

    /// The pane at a position, and the position relative to it.
    pub(crate) fn pane_at(&self, at: Position) -> Option<(Pane, Position)> {
        let areas = [(Pane::List, self.areas.list), (Pane::Tree, self.areas.tree), (Pane::Hex, self.areas.hex)];
        let (pane, area) = areas.into_iter().find(|(_, area)| area.contains(at))?;
        Some((pane, Position::new(at.x - area.x, at.y - area.y)))
    }

    /// Changes the width of the tree by thousandths of the window.
    pub(crate) fn widen_tree(&mut self, by: i16) -> Result<(), &'static str> {
        let (tree, all) = (self.areas.tree.width, self.areas.window().width);
        if self.areas.divider.is_empty() {
            return Err("tree and bytes aren't side by side");
        }
        self.layout.tree = Some(thousandths(tree, all).saturating_add_signed(by).clamp(50, 950));
        Ok(())
    }

    /// Changes the height of the list by thousandths of the window.
    pub(crate) fn heighten_list(&mut self, by: i16) -> Result<(), &'static str> {
        if self.layout.arrangement(self.areas.window()) == Arrangement::Alone {
            return Err("only one pane is shown");
        }
        if self.layout.is_page {
            return Err("the list is hidden");
        }
        let list = thousandths(self.areas.list.height, self.areas.panes_height());
        self.layout.list = Some(list.saturating_add_signed(by).clamp(50, 900));
        Ok(())
    }

    /// Moves the dragged border to a position.
    pub(crate) fn drag_to(&mut self, at: Position) {
        let window = self.areas.window();
        match self.dragged {
            Some(Border::RightOfTree) => {
                self.layout.tree = Some(thousandths(at.x + 1, window.width).clamp(50, 950));
            }
            Some(Border::BelowList) => {
                let list = (at.y + 1).saturating_sub(self.areas.status_bar.bottom());
                self.layout.list = Some(thousandths(list, self.areas.panes_height()).clamp(50, 900));
            }
            None => {}
        }
    }
}

fn thousandths(part: u16, whole: u16) -> u16 {
    (u32::from(part) * 1000 / u32::from(whole.max(1))) as u16
}

/// What determines the areas, besides the size of the window.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Layout {
    /// `None`: chosen by window size.
    pub(crate) arrangement: Option<Arrangement>,
    /// Only the focused pane is shown.
    pub(crate) zoomed: bool,
    /// The tree and the bytes have the full height, as on a reference page.
    pub(crate) is_page: bool,
    /// Height of the list in thousandths. `None`: chosen by the arrangement, whatever the message needs.
    pub(crate) list: Option<u16>,
    /// Width of the tree in thousandths. `None`: what the bytes leave.
    pub(crate) tree: Option<u16>,
    /// Field details are a pane instead of one line.
    pub(crate) detail: bool,
    /// The pane that gets the room for the text of the bytes, if a window has too little for both that and the tree.
    pub(crate) favored: Option<Pane>,
    pub(crate) demands: Demands,
}

/// What the contents ask of the layout.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Demands {
    /// The status has a line of its own below the names of the views.
    pub(crate) status_line: bool,
    /// The state and the keys of a live capture have the last line.
    pub(crate) live_line: bool,
    /// All that the list needs, if it can't grow.
    pub(crate) list_height: Option<u16>,
    /// The lines that say what is wrong with the shown message.
    pub(crate) cause_lines: u16,
    pub(crate) hex_width: HexWidth,
    /// How many digits more than four the offsets of the shown message have.
    pub(crate) extra_digits: u16,
}

/// Areas of the window. A pane's title is the line above it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Areas {
    pub(crate) status_bar: Rect,
    pub(crate) list: Rect,
    pub(crate) tree_title: Rect,
    pub(crate) tree: Rect,
    pub(crate) hex_title: Rect,
    /// The column numbers above the bytes. Empty in a low pane.
    pub(crate) ruler: Rect,
    pub(crate) hex: Rect,
    /// What is wrong with the message, below the tree and the bytes.
    pub(crate) cause: Rect,
    /// The names of the colors, below the tree and the bytes. Empty in a low window.
    pub(crate) legend: Rect,
    pub(crate) detail: Rect,
    /// Keys, messages and prompts.
    pub(crate) bottom: Rect,
    /// The state and the keys of a live capture.
    pub(crate) live: Rect,
    /// The line between tree and bytes if they are side by side.
    pub(crate) divider: Rect,
}

/// Window width from which field details have two columns.
pub(crate) const TWO_COLUMNS: u16 = 100;
/// Width of 8 bytes per row without their text, including the divider and the scrollbar, and what that leaves of 80 columns.
const NARROW_HEX: u16 = 30;
const NARROW_TREE: u16 = 50;

/// What rows of bytes with their text need.
#[derive(Debug, Clone, Copy)]
struct RowWidth {
    bytes: u32,
    /// What they leave for the tree.
    tree: u16,
    /// What they leave for the tree if the user has asked for them.
    least_tree: u16,
    /// Their width including the divider and the scrollbar, and that with room for gaps.
    narrow: u16,
    wide: u16,
}

/// They leave room for explanations.
const ROW_OF_32: RowWidth = RowWidth { bytes: 32, tree: 130, least_tree: 48, narrow: 144, wide: 144 };
/// They leave room for types and notes on the encoding.
const ROW_OF_16: RowWidth = RowWidth { bytes: 16, tree: 78, least_tree: 46, narrow: 74, wide: 77 };
/// They leave room for most names and values. The tree shows the text of the bytes, too.
const ROW_OF_8: RowWidth = RowWidth { bytes: 8, tree: 61, least_tree: 61, narrow: 39, wide: 42 };

/// Rows that the tree and the bytes keep, with their title, before the list gets more than a third.
const LOWER_PANES: u16 = 8;
const MIN_HEIGHT: u16 = 3;
const MIN_WIDTH: u16 = 20;
/// Rows of all panes, from which one is spared for the legend.
const MIN_HEIGHT_FOR_LEGEND: u16 = 18;
/// In a lower window, only the status says that a capture is paused or stopped.
const MIN_HEIGHT_FOR_LIVE_LINE: u16 = 10;

impl Layout {
    pub(crate) fn arrangement(&self, window: Rect) -> Arrangement {
        let fitting = fitting_arrangement(window, self.demands.hex_width);
        if self.zoomed {
            Arrangement::Alone
        } else if !self.is_page {
            self.arrangement.unwrap_or(fitting)
        } else if window.width >= width_for_beside(self.demands.hex_width) {
            Arrangement::Beside
        } else {
            Arrangement::Stacked
        }
    }

    /// The next arrangement that looks different; `None` for the default, which comes after the last one.
    pub(crate) fn next(&self, window: Rect) -> Option<Arrangement> {
        let current = Arrangement::ALL.iter().position(|arrangement| Some(*arrangement) == self.arrangement);
        let mut others = Arrangement::ALL.into_iter().skip(current.map_or(0, |at| at + 1));
        others.find(|arrangement| *arrangement != fitting_arrangement(window, self.demands.hex_width))
    }

    fn areas(&self, window: Rect, focus: Pane, lower: Pane) -> Areas {
        let mut areas = Areas::default();
        let (status_bar, rest) = split(window, 1 + u16::from(self.demands.status_line));
        let has_live_line = self.demands.live_line && window.height >= MIN_HEIGHT_FOR_LIVE_LINE;
        let (rest, live) = split(rest, rest.height.saturating_sub(has_live_line.into()));
        areas.live = live;
        let (rest, bottom) = split(rest, rest.height.saturating_sub(1));
        let detail_rows = if window.width >= TWO_COLUMNS { 8 } else { 10 };
        let detail = match self.detail {
            _ if rest.height <= MIN_HEIGHT + 1 => 0,
            true => (window.height / 3).min(detail_rows),
            false => 1,
        };
        let (panes, detail) = split(rest, rest.height.saturating_sub(detail));
        (areas.status_bar, areas.bottom, areas.detail) = (status_bar, bottom, detail);
        let arrangement = self.arrangement(window);
        let shows_message = arrangement != Arrangement::Alone || focus != Pane::List;
        let has_legend = shows_message && panes.height >= MIN_HEIGHT_FOR_LEGEND;
        let (panes, legend) = split(panes, panes.height - u16::from(has_legend));
        areas.legend = legend;
        if arrangement == Arrangement::Alone {
            let panes = if shows_message { areas.place_cause(panes, self.demands.cause_lines) } else { panes };
            areas.place(panes, focus);
            return areas;
        }
        let max_list = panes.height.saturating_sub(MIN_HEIGHT + 1).max(1);
        let list = match self.list {
            Some(list) => (u32::from(panes.height) * u32::from(list) / 1000) as u16,
            None if arrangement == Arrangement::Stacked => panes.height / 3,
            // Details take their rows from the panes above them, unless those get too low.
            None => (rest.height.saturating_sub(1) * 3 / 8)
                .min(panes.height.saturating_sub(LOWER_PANES).max(panes.height / 3)),
        };
        let list = match (self.list, self.demands.list_height) {
            (None, Some(needed)) => list.min(needed),
            _ => list,
        };
        let list = if self.is_page { 0 } else { list.clamp(MIN_HEIGHT.min(max_list), max_list) };
        let (list, below) = split(panes, list);
        areas.list = list;
        let below = areas.place_cause(below, self.demands.cause_lines);
        match arrangement {
            Arrangement::Alone | Arrangement::Shared => areas.place(below, lower),
            Arrangement::Stacked => {
                let (tree, hex) = split(below, below.height / 2);
                areas.place(tree, Pane::Tree);
                areas.place(hex, Pane::Hex);
            }
            Arrangement::Beside => {
                let width = match self.tree {
                    Some(tree) => (u32::from(below.width) * u32::from(tree) / 1000) as u16,
                    None => tree_width(below.width, self.demands, self.favored == Some(Pane::Hex)),
                };
                let max_width = below.width.saturating_sub(MIN_WIDTH + 1).max(MIN_WIDTH);
                let (tree, rest) = split_columns(below, width.clamp(MIN_WIDTH, max_width));
                let (divider, hex) = split_columns(rest, 1);
                areas.divider = divider;
                areas.place(tree, Pane::Tree);
                areas.place(hex, Pane::Hex);
            }
        }
        areas
    }
}

/// The width that the bytes leave for the tree. Its rows matter more than long rows of bytes, unless the user has asked
/// for those. A large message has as many bytes in a row as a small one.
fn tree_width(window: u16, demands: Demands, favors_bytes: bool) -> u16 {
    let Demands { hex_width, extra_digits, .. } = demands;
    for row in [ROW_OF_32, ROW_OF_16, ROW_OF_8] {
        let tree = match hex_width {
            HexWidth::Auto => row.tree,
            HexWidth::Fixed(wanted) if row.bytes > wanted => continue,
            HexWidth::Fixed(_) => row.least_tree,
        };
        if window >= tree + row.narrow {
            return window.saturating_sub(row.wide).max(tree).min(window - row.narrow - extra_digits);
        }
    }
    let bytes = if favors_bytes { ROW_OF_8.narrow } else { NARROW_HEX };
    window.saturating_sub(bytes + extra_digits).max(window / 2)
}

impl Areas {
    /// Rows that the list, the tree and the bytes share.
    fn panes_height(&self) -> u16 {
        self.bottom.y.saturating_sub(self.status_bar.bottom() + self.legend.height + self.detail.height)
    }

    pub(crate) fn window(&self) -> Rect {
        self.status_bar.union(self.bottom).union(self.live)
    }

    /// The column of a pane's scrollbar. That of the tree lies on the divider, if there is one.
    pub(crate) fn scrollbar(&self, pane: Pane) -> Rect {
        let rows = match pane {
            Pane::List => split(self.list, 1).1,
            Pane::Tree => Rect { width: self.tree.width + self.divider.width, ..self.tree },
            Pane::Hex => self.hex,
        };
        split_columns(rows, rows.width.saturating_sub(1)).1
    }

    /// Gives the cause up to a quarter of an area, and returns the rest.
    fn place_cause(&mut self, area: Rect, lines: u16) -> Rect {
        let (rest, cause) = split(area, area.height - lines.min(area.height / 4));
        self.cause = cause;
        rest
    }

    fn place(&mut self, area: Rect, pane: Pane) {
        let (title, below) = split(area, 1);
        match pane {
            Pane::List => self.list = area,
            Pane::Tree => (self.tree_title, self.tree) = (title, below),
            Pane::Hex => {
                self.hex_title = title;
                (self.ruler, self.hex) = split(below, (below.height > MIN_HEIGHT).into());
            }
        }
    }
}

/// The upper rows of an area, and the rest.
fn split(area: Rect, height: u16) -> (Rect, Rect) {
    let height = height.min(area.height);
    (Rect { height, ..area }, Rect { y: area.y + height, height: area.height - height, ..area })
}

/// The left columns of an area, and the rest.
fn split_columns(area: Rect, width: u16) -> (Rect, Rect) {
    let width = width.min(area.width);
    (Rect { width, ..area }, Rect { x: area.x + width, width: area.width - width, ..area })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_rows_of_bytes_give_way_to_the_tree() {
        let trees = [80, 100, 120, 152, 200, 274].map(|window| tree_width(window, Demands::default(), false));
        assert_eq!(trees, [50, 61, 78, 78, 123, 130]);
        assert_eq!(tree_width(120, Demands { hex_width: HexWidth::Fixed(16), ..Demands::default() }, false), 46);
    }

    #[test]
    fn cycles_through_all_arrangements() {
        for (width, height) in [(40, 12), (80, 24), (80, 40), (120, 40)] {
            let window = Rect::new(0, 0, width, height);
            let mut layout = Layout::default();
            let mut seen = vec![layout.arrangement(window)];
            while let Some(next) = layout.next(window) {
                layout.arrangement = Some(next);
                seen.push(layout.arrangement(window));
                assert!(seen.len() <= 4);
            }
            assert!(Arrangement::ALL.iter().all(|arrangement| seen.contains(arrangement)), "{seen:?}");
        }
    }

    #[test]
    fn areas_are_inside_the_window_and_do_not_overlap() {
        let arrangements = [None].into_iter().chain(Arrangement::ALL.map(Some));
        for arrangement in arrangements {
            for (width, height) in [(0, 0), (1, 1), (20, 4), (40, 12), (80, 24), (120, 40), (200, 60), (400, 9)] {
                for (list, tree, detail) in
                    [(None, None, false), (Some(999), Some(999), true), (Some(0), Some(0), true)]
                {
                    let demands = Demands { status_line: detail, live_line: detail, ..Demands::default() };
                    let layout = Layout {
                        arrangement,
                        is_page: list == Some(0),
                        list,
                        tree,
                        detail,
                        demands,
                        ..Layout::default()
                    };
                    let window = Rect::new(0, 0, width, height);
                    let areas = layout.areas(window, Pane::Tree, Pane::Tree);
                    let all = [
                        areas.status_bar,
                        areas.list,
                        areas.tree_title,
                        areas.tree,
                        areas.hex_title,
                        areas.ruler,
                        areas.hex,
                        areas.legend,
                        areas.detail,
                        areas.live,
                        areas.bottom,
                        areas.divider,
                    ];
                    for (at, area) in all.iter().enumerate().filter(|(_, area)| !area.is_empty()) {
                        assert_eq!(window.intersection(*area), *area, "{layout:?} {width}x{height}");
                        for other in all.iter().skip(at + 1) {
                            assert!(area.intersection(*other).is_empty(), "{layout:?} {width}x{height} {areas:?}");
                        }
                    }
                }
            }
        }
    }
}
