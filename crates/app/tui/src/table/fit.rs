//! The room that the columns of a sheet ask for.

use kafkascope_base::table::Align;
use kafkascope_base::width::width;
pub(super) use kafkascope_formats::document::fit::GAP;
use kafkascope_formats::document::fit::{Demand, Overflow, fit};

use super::sheet::Column;

/// The room for ` ▼` after the title of the sorted column.
const ARROW: usize = 2;

/// The numbers and widths of the columns that are shown. The sorted one always is, with room for its arrow.
pub(super) fn columns(columns: &[Column], room: usize, sorted: Option<usize>) -> Vec<(usize, usize)> {
    let filled = columns.iter().enumerate().filter(|(_, column)| column.width > 0);
    let demands = filled.map(|(number, column)| {
        let is_sorted = sorted == Some(number);
        let arrow = if is_sorted { ARROW } else { 0 };
        let title = if column.heading.is_empty() { width(&column.title) + arrow } else { 0 };
        let full = column.width.max(title);
        let readable = match column.align {
            Align::Left => column.min_width.max(title).max(column.address_width).min(full),
            Align::Right => full,
        };
        let priority = if is_sorted { 0 } else { column.priority };
        (number, Demand { priority, full, readable, least: column.address_width })
    });
    fit(demands, room, Overflow::Cut)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hides_columns_before_it_cuts_texts_below_their_minimum() {
        let column = |title, align, priority, width| Column { width, ..Column::new(title, align, priority) };
        let all =
            [column("Name", Align::Left, 0, 30), column("N", Align::Right, 2, 5), column("M", Align::Right, 1, 5)];
        assert_eq!(columns(&all, 44, None), [(0, 30), (1, 5), (2, 5)]);
        assert_eq!(columns(&all, 30, None), [(0, 16), (1, 5), (2, 5)]);
        assert_eq!(columns(&all, 29, None), [(0, 22), (2, 5)]);
        assert_eq!(columns(&all, 29, Some(1)), [(0, 22), (1, 5)]);
        assert_eq!(columns(&all, 9, None), [(0, 9)]);
    }

    #[test]
    fn addresses_keep_their_width() {
        let name = Column { width: 30, ..Column::new("Name", Align::Left, 0) };
        let address = Column { width: 21, address_width: 21, ..Column::new("Address", Align::Left, 0) };
        assert_eq!(columns(&[name, address], 33, None), [(0, 10), (1, 21)]);
    }
}
