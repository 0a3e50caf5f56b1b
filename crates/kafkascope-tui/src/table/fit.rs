//! Which columns fit into a window, and how wide they are.

use kafkascope_base::table::Align;
use kafkascope_base::width::width;

use super::sheet::Column;

/// The space between two columns.
pub(super) const GAP: usize = 2;

/// The numbers and widths of the columns that are shown. The sorted one always is, with room for its arrow.
pub(super) fn columns(columns: &[Column], room: usize, sorted: Option<usize>) -> Vec<(usize, usize)> {
    struct Shown {
        number: usize,
        priority: u8,
        min: usize,
        address: usize,
        width: usize,
    }
    let shown = columns.iter().enumerate().filter(|(_, column)| column.width > 0).map(|(number, column)| {
        let is_sorted = sorted == Some(number);
        let title = if column.heading.is_empty() { width(&column.title) + 2 * usize::from(is_sorted) } else { 0 };
        let width = column.width.max(title);
        let address = column.address_width;
        let min =
            if column.align == Align::Right { width } else { width.min(column.min_width.max(title).max(address)) };
        Shown { number, priority: if is_sorted { 0 } else { column.priority }, min, address, width }
    });
    let mut shown: Vec<Shown> = shown.collect();
    let total = |shown: &[Shown], of: fn(&Shown) -> usize| shown.iter().map(|it| of(it) + GAP).sum::<usize>();
    while total(&shown, |it| it.min) > room + GAP {
        let least = shown.iter().enumerate().filter(|(_, it)| it.priority > 0).max_by_key(|(_, it)| it.priority);
        let Some((at, _)) = least else { break };
        shown.remove(at);
    }
    for _ in room + GAP..total(&shown, |it| it.width) {
        // If even the minimums don't fit, the widest column gives way. Addresses are the last to do so.
        let spare =
            |column: &Shown| (column.width.saturating_sub(column.min), column.width.saturating_sub(column.address));
        if let Some(widest) = shown.iter_mut().max_by_key(|column| (spare(column), column.width)) {
            widest.width = widest.width.saturating_sub(1).max(1);
        }
    }
    shown.into_iter().map(|it| (it.number, it.width)).collect()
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
