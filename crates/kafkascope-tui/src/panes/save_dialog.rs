//! The menus that ask in which format messages are saved.

use kafkascope_formats::slice::Level;
use kafkascope_formats::tables::{Table, TableFormat};
use kafkascope_formats::{ndjson, tree_json};

use super::menu::Menu;
use crate::jobs::save::{Content, SaveFormat, Selection, help_of, name_of};
use crate::saving::Save;

/// Messages that are about to be saved.
pub(crate) struct SaveDialog {
    /// `None` for all listed messages.
    selection: Option<Selection>,
    /// The proposed name of the file, without its extension.
    name: String,
    /// Whether a capture may be saved with its secrets.
    allows_secrets: bool,
    /// The format that was chosen, while its table is asked for.
    table_format: Option<TableFormat>,
}

/// What a letter has led to.
pub(crate) enum Choice {
    /// The dialog stays open.
    Ask(SaveDialog),
    /// Only the file is left to choose. `name` is a proposal.
    Done { save: Save, name: String },
}

/// A format and its letter.
struct Item {
    letter: char,
    format: SaveFormat,
    /// Its line in the menu. Variants of a format have none.
    label: Option<&'static str>,
}

/// JSON and NDJSON have the letters that they have in the copy menu.
fn items() -> Vec<Item> {
    let listed = |letter, format, label| Item { letter, format, label: Some(label) };
    let variant = |letter, format| Item { letter, format, label: None };
    let table = |format| SaveFormat::Table(format, Table::Messages);
    vec![
        listed('p', SaveFormat::Pcapng(Level::Secrets), "pcapng     a capture without passwords and tokens"),
        variant('r', SaveFormat::Pcapng(Level::Records)),
        variant('a', SaveFormat::Pcapng(Level::All)),
        variant('u', SaveFormat::Pcapng(Level::None)),
        listed('j', SaveFormat::JsonDocument, "JSON       one indented document"),
        listed('m', SaveFormat::Report(&ndjson::FORMAT), "NDJSON     one line per message"),
        variant('n', SaveFormat::Report(&ndjson::FORMAT)),
        variant('d', table(TableFormat::Ndjson)),
        listed('t', SaveFormat::Report(&tree_json::FORMAT), "tree       NDJSON with the offset of each field"),
        listed('c', table(TableFormat::Csv), "CSV        a table…"),
        #[cfg(feature = "parquet")]
        listed('q', table(TableFormat::Parquet), "Parquet    a table…"),
    ]
}

/// All tables, each with the first letter of its name that is free.
fn tables() -> Vec<(char, Table)> {
    let mut tables: Vec<(char, Table)> = Vec::new();
    for table in <Table as clap::ValueEnum>::value_variants() {
        let free = name_of(table).chars().find(|letter| tables.iter().all(|(used, _)| used != letter));
        tables.push((free.unwrap_or('?'), *table));
    }
    tables
}

impl SaveDialog {
    pub(crate) fn new(selection: Option<Selection>, name: String, allows_secrets: bool) -> Self {
        Self { selection, name, allows_secrets, table_format: None }
    }

    pub(crate) fn menu(&self) -> Menu {
        if let Some(format) = self.table_format {
            let line = |(letter, table)| (letter, format!("{:10} {}", name_of(&table), help_of(&table)));
            return Menu::new(format!("Save {} as {}", self.name, name_of(&format)), tables().into_iter().map(line));
        }
        let lines = items().into_iter().filter_map(|item| Some((item.letter, item.label?)));
        let note = if self.allows_secrets {
            "pcapng: r also without records, a also without names, u unchanged"
        } else {
            "pcapng: r also without records, a also without names"
        };
        Menu::new(format!("Save {}", self.name), lines).with_note(note)
    }

    /// Handles a letter. One that the menu doesn't have changes nothing.
    pub(crate) fn choose(mut self, letter: char) -> Choice {
        if let Some(format) = self.table_format {
            let Some((_, table)) = tables().into_iter().find(|(known, _)| *known == letter) else {
                return Choice::Ask(self);
            };
            // `messages` is the name for all of them.
            let name =
                if self.name == "messages" { name_of(&table) } else { format!("{}-{}", self.name, name_of(&table)) };
            return Self { name, ..self }.done(SaveFormat::Table(format, table));
        }
        match items().into_iter().find(|item| item.letter == letter).map(|item| item.format) {
            None => Choice::Ask(self),
            Some(SaveFormat::Pcapng(Level::None)) if !self.allows_secrets => Choice::Ask(self),
            Some(SaveFormat::Table(format, _)) => {
                self.table_format = Some(format);
                Choice::Ask(self)
            }
            Some(format) => self.done(format),
        }
    }

    fn done(self, format: SaveFormat) -> Choice {
        let save = match self.selection {
            Some(selection) => Save::Content(Content::Messages(selection, format)),
            None => Save::Listed(format),
        };
        Choice::Done { save, name: format!("{}.{}", self.name, format.name()) }
    }
}
