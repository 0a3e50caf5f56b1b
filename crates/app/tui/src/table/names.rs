//! Shortens the names in the columns of a table.

use std::cell::RefCell;

use foldhash::HashMap;
use kafkascope_base::width::width;
use kafkascope_formats::shorten::{ShortNames, address_or_port, is_address};

use super::Table;
use super::sheet::Row;

/// A column of a section.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Place {
    pub(super) section: usize,
    pub(super) column: usize,
}

/// The short forms in each column. They are made when a name that doesn't fit is first drawn.
#[derive(Default)]
pub(super) struct ColumnNames(RefCell<HashMap<Place, ShortNames>>);

impl Table {
    /// A name in so many columns. It differs from the other names in its column, also from those that aren't visible.
    pub(super) fn short_name(&self, name: &str, place: Place, columns: usize) -> String {
        if width(name) <= columns || is_address(name) {
            return address_or_port(name, columns).into_owned();
        }
        let mut all = self.names.0.borrow_mut();
        let names = all.entry(place).or_insert_with(|| {
            let rows = self.known_rows(place.section);
            ShortNames::new(columns, rows.iter().filter_map(|row| Some(&*row.cells.get(place.column)?.text)))
        });
        names.resize(columns);
        names.add([name]);
        names.get(name).into_owned()
    }

    /// The rows of a section that are in memory.
    fn known_rows(&self, section: usize) -> Vec<&Row> {
        match self.sheet.rows.made() {
            Some(rows) => self.sheet.positions(section).filter_map(|position| rows.get(position as usize)).collect(),
            None => self.loaded.values().collect(),
        }
    }
}
