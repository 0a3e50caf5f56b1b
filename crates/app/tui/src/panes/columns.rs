//! The columns of the list that the user has chosen, and their widths.

use kafkascope_formats::list::layout::{Column, Layout, Widths};

use crate::jobs::sort::SortBy;

/// Which columns are shown, and how wide they are.
#[derive(Debug)]
pub(crate) struct Columns {
    shown: Vec<Column>,
    /// Columns that the user has turned on or resized. They are shown in any window. `None`: as wide as their content.
    chosen: Vec<(Column, Option<usize>)>,
    /// The header at which the mouse button is held.
    held: Option<Held>,
}

#[derive(Debug, Clone, Copy)]
struct Held {
    column: Column,
    /// Where the button was pressed.
    x: u16,
    /// The width at that time.
    width: usize,
    was_dragged: bool,
}

/// Keys of the columns in the menu.
const KEYS: [(char, Column); Column::ALL.len()] = [
    ('n', Column::Number),
    ('t', Column::Time),
    ('c', Column::Client),
    ('b', Column::Broker),
    ('a', Column::Api),
    ('v', Column::Version),
    ('i', Column::Correlation),
    ('s', Column::Size),
    ('l', Column::Latency),
];
const MAX_WIDTH: usize = 200;
/// Widths of the window from which on it has client ids, and also the addresses of clients and brokers.
const WITH_IDS: usize = 72;
const WITH_ADDRESSES: usize = 92;
/// Width of the window from which on it has latencies.
const WITH_LATENCY: usize = 80;
/// In a narrower window, the summary gets the room of sizes, microseconds and the ports of clients.
const WITH_DETAILS: usize = 140;
/// The share of such a window for which long names of APIs are shortened.
const SUMMARY_PERCENT: usize = 45;
/// The digits of a time after its milliseconds.
pub(crate) const MICROSECONDS: usize = 3;
/// The most that client ids take where they have no addresses.
const ID_WIDTH: usize = 11;
/// Width of a column that the window has no room for, but that the list is sorted by: an IPv4 address and its port.
const MAX_ADDED: usize = 21;

impl Columns {
    pub(crate) fn new(shown: Vec<Column>) -> Self {
        Self { shown, chosen: Vec::new(), held: None }
    }

    /// Lays out the columns in a window. Rows with two messages have fewer of them. `min_time` is the width that times
    /// keep.
    pub(crate) fn layout(
        &self,
        window: usize,
        (widths, min_time): (&Widths, usize),
        are_pairs: bool,
        sorted_by: Option<SortBy>,
    ) -> Layout {
        let is_shown = |column| {
            let min_window = match column {
                Column::Time if are_pairs => 92,
                Column::Time => 56,
                Column::Client | Column::Broker => WITH_ADDRESSES,
                Column::Latency => WITH_LATENCY,
                Column::Size | Column::Correlation => WITH_DETAILS,
                _ => 0,
            };
            // Two summaries need more room.
            let is_pair_column = !matches!(column, Column::Version | Column::Correlation | Column::Size);
            window >= min_window && self.shown.contains(&column) && (!are_pairs || is_pair_column)
        };
        let mut layout = Layout::new(Some(window), widths, is_shown);
        if !are_pairs {
            layout.widen_client(window, widths);
        }
        let is_chosen = self.chosen.iter().any(|(column, _)| *column == Column::Client);
        if (WITH_IDS..WITH_ADDRESSES).contains(&window) && self.shown.contains(&Column::Client) && !is_chosen {
            layout.show_only_ids(widths.client_id().clamp("Client".len(), ID_WIDTH));
        }
        if window < WITH_DETAILS {
            layout.set_width(Column::Time, layout.width(Column::Time).min(min_time));
            if !is_chosen {
                layout.leave_out_ports();
            }
            layout.widen_summary(window, window * SUMMARY_PERCENT / 100, window / 6);
        }
        // These matter even in a narrow window.
        let latency = Some(Column::Latency).filter(|column| are_pairs && self.shown.contains(column));
        for column in latency.into_iter().chain(sorted_by.map(|by| by.header().0)) {
            if layout.width(column) == 0 {
                layout.set_width(column, widths.get(column).min(MAX_ADDED));
            }
        }
        if let Some((column, header)) = sorted_by.map(SortBy::header) {
            layout.set_width(column, layout.width(column).max(header.chars().count()));
        }
        for (column, width) in &self.chosen {
            layout.set_width(*column, width.unwrap_or(widths.get(*column)));
        }
        layout
    }

    /// The menu: keys and names, with a mark at the shown columns.
    pub(crate) fn menu(layout: Option<&Layout>) -> Vec<(char, String)> {
        let item = |(key, column): (char, Column)| {
            let is_shown = layout.is_some_and(|layout| layout.width(column) > 0);
            let name = Column::ALL.iter().find(|(known, ..)| *known == column).map_or("", |(_, name, _)| name);
            (key, format!("[{}] {name}", if is_shown { 'x' } else { ' ' }))
        };
        KEYS.into_iter().map(item).collect()
    }

    /// Shows or hides the column with a key.
    pub(crate) fn toggle(&mut self, key: char, layout: Option<&Layout>) {
        let Some((_, column)) = KEYS.into_iter().find(|(known, _)| *known == key) else { return };
        let is_shown = layout.is_some_and(|layout| layout.width(column) > 0);
        self.chosen.retain(|(chosen, _)| *chosen != column);
        self.shown.retain(|shown| *shown != column);
        if !is_shown {
            self.shown.push(column);
            self.chosen.push((column, None));
        }
    }

    /// Handles the mouse button at a header, which resizes the column when it's dragged.
    pub(crate) fn press(&mut self, column: Column, x: u16, layout: &Layout) {
        self.held = Some(Held { column, x, width: layout.width(column), was_dragged: false });
    }

    pub(crate) fn drag(&mut self, to: u16) {
        let Some(Held { column, x, width, was_dragged }) = &mut self.held else { return };
        *was_dragged |= to != *x;
        if *was_dragged {
            let width = (*width + usize::from(to)).saturating_sub((*x).into()).clamp(1, MAX_WIDTH);
            self.chosen.retain(|(chosen, _)| chosen != column);
            self.chosen.push((*column, Some(width)));
        }
    }

    /// Returns the column that was clicked, unless it was dragged.
    pub(crate) fn release(&mut self) -> Option<Column> {
        self.held.take().filter(|held| !held.was_dragged).map(|held| held.column)
    }
}
