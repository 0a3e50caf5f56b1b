//! The definitions of columns: a key for programs, a title for people, and a getter that reads the cell from a row.

use kafkascope_base::measured::Measured;
use kafkascope_base::table::Align;
use kafkascope_query::cell::Cell;
use serde_json::Value;

use super::counted::{Counted, Filtering};
use super::table::{FilledColumn, Heading, Layout, Row, Style, Table};

type Getter<'a, R, T> = Box<dyn Fn(&R) -> T + 'a>;
type CellTest = fn(&Cell) -> bool;

/// The columns of a table whose rows have the type `R`.
pub struct Columns<'a, R> {
    all: Vec<Column<'a, R>>,
    /// The members of a row's JSON object that aren't cells.
    members: Vec<(&'static str, Getter<'a, R, Value>)>,
    /// Columns that are added from now on are details.
    adds_details: bool,
    /// What a column counts unless it says otherwise.
    counted: Counted,
    filtering: Filtering,
}

/// The definition of one column. Its methods set what is optional.
pub struct Column<'a, R> {
    heading: Heading,
    layout: Layout,
    counted: Counted,
    get: Getter<'a, R, Cell>,
    json: JsonForm<'a, R>,
    hidden_if_all: Option<CellTest>,
    priority_if_all: Option<(CellTest, u8)>,
}

/// What [`Columns::object`] has for a column.
enum JsonForm<'a, R> {
    Cell,
    Custom(Getter<'a, R, Value>),
    Omitted,
}

impl<'a, R> Columns<'a, R> {
    /// Starts without columns. `counted` is what those will count that don't [say otherwise](Column::counts).
    pub fn new(counted: Counted, filtering: Filtering) -> Self {
        Self { all: Vec::new(), members: Vec::new(), adds_details: false, counted, filtering }
    }

    /// Adds a column to all formats. The getter returns a [`Cell`], or a count, a duration, a text or a phrase. If the
    /// value may be unknown, it returns an `Option` of these.
    pub fn add<T: Into<Cell>>(
        &mut self,
        key: &'static str,
        title: &'static str,
        get: impl Fn(&R) -> T + 'a,
    ) -> &mut Column<'a, R> {
        self.add_boxed(Heading::new(key, title, 0), Box::new(move |row| get(row).into()))
    }

    /// Adds a column of figures that can be bounds. People see `≥` or `≤` before those, and programs get a second
    /// key: see [`Table::bound_columns`].
    pub fn add_measured<T: Into<Cell>>(
        &mut self,
        key: &'static str,
        title: &'static str,
        get: impl Fn(&R) -> Option<Measured<T>> + 'a,
    ) -> &mut Column<'a, R> {
        let column = self.add(key, title, move |row| match get(row) {
            None => Cell::Null,
            Some(figure) if figure.is_exact() => figure.value.into(),
            Some(figure) => Cell::Bound(figure.bound, Box::new(figure.value.into())),
        });
        column.layout.has_bounds = true;
        column
    }

    /// Adds a column whose heading is only known at run time.
    pub fn add_with_heading(&mut self, heading: Heading, get: impl Fn(&R) -> Cell + 'a) {
        self.add_boxed(heading, Box::new(get));
    }

    #[expect(clippy::indexing_slicing, reason = "the column was just added")]
    fn add_boxed(&mut self, heading: Heading, get: Getter<'a, R, Cell>) -> &mut Column<'a, R> {
        let layout = Layout { is_detail: self.adds_details, ..Layout::default() };
        let position = self.all.len();
        self.all.push(Column {
            heading,
            layout,
            counted: self.counted,
            get,
            json: JsonForm::Cell,
            hidden_if_all: None,
            priority_if_all: None,
        });
        &mut self.all[position]
    }

    /// Adds a value that only [`Columns::object`] has.
    pub fn add_json<T: Into<Value>>(&mut self, key: &'static str, get: impl Fn(&R) -> T + 'a) {
        self.members.push((key, Box::new(move |row| get(row).into())));
    }

    /// Makes the columns that are added after this call details, which overviews leave out.
    pub fn start_details(&mut self) {
        self.adds_details = true;
    }

    /// Says what the columns count that are added after this call.
    pub fn start_counting(&mut self, counted: Counted) {
        self.counted = counted;
    }

    /// Joins the columns about a subject, such as a topic, with those that differ among the subject's rows.
    pub fn nested(mut of_subject: Self, of_row: Self) -> Self {
        for column in &mut of_subject.all {
            column.layout.is_of_subject = true;
        }
        of_subject.all.extend(of_row.all);
        of_subject.members.extend(of_row.members);
        of_subject
    }

    /// Makes a table of rows that have neither marks nor links.
    pub fn table(&self, title: &'static str, rows: &[R]) -> Table {
        self.table_with(title, rows, |_| Row::default())
    }

    /// Makes a table. `annotate` says what else there is to know about a row than its cells.
    pub fn table_with(&self, title: &'static str, rows: &[R], annotate: impl Fn(&R) -> Row) -> Table {
        let mut columns: Vec<_> = self.all.iter().map(|column| column.fill(rows)).collect();
        if let Some(position) = columns.iter().position(|column| column.layout.is_remark) {
            let remarks = columns.remove(position);
            columns.push(remarks);
        }
        let rows = rows.iter().map(annotate).collect();
        Table { title, style: Style::Data, columns, rows, notes: Vec::new(), filtering: self.filtering }
    }

    /// Makes the JSON object of a row, for reports whose JSON is nested.
    pub fn object(&self, row: &R) -> Value {
        let mut object = serde_json::Map::new();
        for column in &self.all {
            let value = match &column.json {
                JsonForm::Cell => (column.get)(row).into(),
                JsonForm::Custom(get) => get(row),
                JsonForm::Omitted => continue,
            };
            object.insert(column.heading.key.to_string(), value);
            if column.layout.has_bounds {
                object.insert(column.heading.bound_key(), (column.get)(row).bound().words().into());
            }
        }
        for (key, get) in &self.members {
            object.insert((*key).to_owned(), get(row));
        }
        object.into()
    }
}

impl<'a, R> Column<'a, R> {
    /// Says that the column counts something else than its neighbors.
    pub fn counts(&mut self, counted: Counted) -> &mut Self {
        self.counted = counted;
        self
    }

    /// Says whether overviews leave the column out, whatever they do with its neighbors.
    pub fn detail(&mut self, is_detail: bool) -> &mut Self {
        self.layout.is_detail = is_detail;
        self
    }

    /// Lets narrow terminals hide the column: see [`Heading::priority`].
    pub fn priority(&mut self, priority: u8) -> &mut Self {
        self.heading.priority = priority;
        self
    }

    /// Sets the priority that the column has instead if all its values are usual.
    pub fn priority_if_all(&mut self, is_usual: CellTest, priority: u8) -> &mut Self {
        self.priority_if_all = Some((is_usual, priority));
        self
    }

    /// Hides the column from people if all its values only say that nothing happened.
    pub fn hidden_if_all(&mut self, is_usual: CellTest) -> &mut Self {
        self.hidden_if_all = Some(is_usual);
        self
    }

    pub fn align(&mut self, align: Align) -> &mut Self {
        self.layout.align = Some(align);
        self
    }

    /// Says that the column has sentences. It stays the last one, where they can be wrapped.
    pub fn remark(&mut self) -> &mut Self {
        self.layout.is_remark = true;
        self
    }

    /// Gives [`Columns::object`] the data behind a cell that is worded for people.
    pub fn in_json<T: Into<Value>>(&mut self, get: impl Fn(&R) -> T + 'a) -> &mut Self {
        self.json = JsonForm::Custom(Box::new(move |row| get(row).into()));
        self
    }

    /// Leaves the column out of [`Columns::object`].
    pub fn not_in_json(&mut self) -> &mut Self {
        self.json = JsonForm::Omitted;
        self
    }

    fn fill(&self, rows: &[R]) -> FilledColumn {
        let cells: Vec<Cell> = rows.iter().map(&self.get).collect();
        let all = |is_usual: CellTest| cells.iter().all(|cell| cell.is_empty() || is_usual(cell));
        let mut heading = self.heading.clone();
        if let Some((is_usual, priority)) = self.priority_if_all
            && all(is_usual)
        {
            heading.priority = priority;
        }
        let layout = Layout { is_hidden: self.hidden_if_all.is_some_and(all), ..self.layout };
        FilledColumn { heading, layout, counted: self.counted, cells }
    }
}
