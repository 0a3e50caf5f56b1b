//! The columns of the list that show fields of messages. They take their room from the summary.

use std::collections::HashMap;
use std::sync::Arc;

use kafkascope_base::width::{start, width};
use kafkascope_formats::aligned::fair_width;
use kafkascope_formats::grouping::FieldColumns;
use kafkascope_formats::list::fields::has_contents;
use kafkascope_formats::list::layout::{Canvas, Ink};
use kafkascope_formats::shorten::{ShortNames, cut_end, must_stay_whole};
use kafkascope_protocol::protocol::Catalog;
use kafkascope_query::filter::Field;

/// Each has a digit in the menu.
const MAX_FIELDS: usize = 9;
const MIN_WIDTH: usize = 6;
const MAX_WIDTH: usize = 40;
/// A long path only gets this much, unless the values need more. It is then shown by its last key.
const MAX_TITLE: usize = 18;

#[derive(Debug, Default)]
pub(crate) struct Fields {
    columns: Option<Arc<FieldColumns>>,
    shown: Vec<Shown>,
    /// The texts of the decoded rows, by message number.
    pub(super) texts: HashMap<u64, Vec<String>>,
}

/// The column of a field.
#[derive(Debug, Clone, Default)]
struct Shown {
    name: String,
    /// The width that its texts need.
    needed: usize,
    /// The width of its widest text that must stay whole, below which it isn't narrowed.
    least: usize,
    names: ShortNames,
}

impl Fields {
    pub(crate) fn columns(&self) -> Option<Arc<FieldColumns>> {
        self.columns.clone()
    }

    pub(crate) fn shows_groups(&self) -> bool {
        self.columns.as_ref().is_some_and(|columns| columns.shows_groups())
    }

    pub(crate) fn shows_processes(&self) -> bool {
        self.columns
            .iter()
            .flat_map(|columns| columns.fields())
            .any(|field| matches!(field, Field::Pid | Field::Process))
    }

    /// Adds or removes a column, after which all rows have to be decoded again. Returns whether it was added.
    pub(crate) fn toggle(&mut self, name: &str, catalog: &Catalog) -> Result<bool, String> {
        let mut shown: Vec<_> = self.shown.iter().filter(|other| other.name != name).cloned().collect();
        let is_added = shown.len() == self.shown.len();
        shown.extend(is_added.then(|| Shown {
            name: name.to_owned(),
            needed: width(name).min(MAX_TITLE),
            ..Shown::default()
        }));
        if shown.len() > MAX_FIELDS {
            return Err(format!("at most {MAX_FIELDS} fields can be columns"));
        }
        let names: Vec<_> = shown.iter().map(|column| column.name.clone()).collect();
        let columns = FieldColumns::new(&names, catalog).map_err(|_| format!("{name} can't be a column"))?;
        *self = Self { columns: (!names.is_empty()).then(|| Arc::new(columns)), shown, texts: HashMap::new() };
        Ok(is_added)
    }

    /// Their keys and names in the menu of columns.
    pub(crate) fn menu(&self) -> impl Iterator<Item = (char, String)> {
        ('1'..).zip(&self.shown).map(|(key, column)| (key, format!("[x] {}", column.name)))
    }

    pub(crate) fn name_of(&self, key: char) -> Option<String> {
        ('1'..).zip(&self.shown).find(|(own, _)| *own == key).map(|(_, column)| column.name.clone())
    }

    pub(super) fn add(&mut self, number: u64, texts: Vec<String>) {
        for (column, text) in self.shown.iter_mut().zip(&texts) {
            column.needed = width(text).min(MAX_WIDTH).max(column.needed);
            if must_stay_whole(text) {
                column.least = column.least.max(text.len());
            }
        }
        self.texts.insert(number, texts);
    }

    /// The width of each column, if there is so much room for all.
    pub(super) fn widths(&self, room: usize) -> Vec<usize> {
        let needed = self.shown.iter().map(|column| column.needed).collect();
        let limit = fair_width(needed, room.saturating_sub(2 * self.shown.len())).max(MIN_WIDTH);
        self.shown.iter().map(|column| column.needed.min(limit).max(column.least)).collect()
    }

    /// Finds short forms for the values of the messages that are about to be drawn.
    pub(super) fn learn(&mut self, widths: &[usize], numbers: &[u64]) {
        for (at, (column, columns)) in self.shown.iter_mut().zip(widths).enumerate() {
            column.names.resize(*columns);
            column.names.add(numbers.iter().filter_map(|number| Some(self.texts.get(number)?.get(at)?.as_str())));
        }
    }

    pub(super) fn draw_titles(&self, canvas: &mut impl Canvas, widths: &[usize]) {
        for (Shown { name, .. }, columns) in self.shown.iter().zip(widths) {
            let last = name.rsplit('.').next().unwrap_or(name);
            let title = if width(name) <= *columns { name } else { last };
            draw_cell(canvas, &start(title, *columns), *columns, Ink::Header);
        }
    }

    /// Draws the values of a message, and those of its response if they differ.
    pub(super) fn draw(&self, canvas: &mut impl Canvas, widths: &[usize], first: u64, response: Option<u64>) {
        for (at, (column, columns)) in self.shown.iter().zip(widths).enumerate() {
            let text = |number: Option<u64>| Some(self.texts.get(&number?)?.get(at)?.as_str());
            let both = match [Some(first), response].map(|number| text(number).unwrap_or_default()) {
                [only, ""] | ["", only] => only.to_owned(),
                [asked, answered] if asked == answered => asked.to_owned(),
                [asked, answered] => format!("{asked} → {answered}"),
            };
            let text = if has_contents(&column.name) { cut_end(&both, *columns) } else { column.names.get(&both) };
            draw_cell(canvas, &text, *columns, Ink::Plain);
        }
    }
}

fn draw_cell(canvas: &mut impl Canvas, text: &str, columns: usize, ink: Ink) {
    canvas.put(text, ink);
    canvas.blanks(columns.saturating_sub(width(text)) + 2);
}
