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
    secrecy: Secrecy,
    question: Question,
}

/// What a saved capture can reveal.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Secrecy {
    /// Whether a capture may be saved with its secrets.
    pub(crate) allows_secrets: bool,
    /// The messages were decrypted, so their packets need the key log.
    pub(crate) is_decrypted: bool,
}

#[derive(Clone, Copy)]
enum Question {
    Format,
    /// Which table to write in this format.
    Table(TableFormat),
    /// What to withhold of the captured packets.
    Packets,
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
    /// Its line in the menu. A further letter for a format has none.
    label: Option<&'static str>,
}

/// JSON and NDJSON have the letters that they have in the copy menu.
fn items() -> Vec<Item> {
    let listed = |letter, format, label| Item { letter, format, label: Some(label) };
    let variant = |letter, format| Item { letter, format, label: None };
    let table = |format| SaveFormat::Table(format, Table::Messages);
    let generated = SaveFormat::Pcapng;
    vec![
        listed('p', generated(Level::Secrets), "pcapng     these messages, without passwords and tokens"),
        listed('r', generated(Level::Records), "pcapng     these messages, without secrets and records"),
        listed('a', generated(Level::All), "pcapng     these messages, without secrets, records and names"),
        listed('u', generated(Level::None), "pcapng     these messages, with all secrets"),
        listed('w', SaveFormat::Packets(Level::Secrets), "packets    their whole connections, as they were captured…"),
        listed('j', SaveFormat::JsonDocument, "JSON       one indented document"),
        listed('m', SaveFormat::Report(&ndjson::FORMAT), "NDJSON     one line per message"),
        variant('n', SaveFormat::Report(&ndjson::FORMAT)),
        variant('d', table(TableFormat::Ndjson)),
        listed('t', SaveFormat::Report(&tree_json::FORMAT), "NDJSON     the tree, with the offset of each field"),
        listed('c', table(TableFormat::Csv), "CSV        a table…"),
        #[cfg(feature = "parquet")]
        listed('q', table(TableFormat::Parquet), "Parquet    a table…"),
    ]
}

/// The ways to save captured packets, with the letters that they have for generated ones.
const PACKET_LEVELS: [(char, Level, &str); 3] = [
    ('p', Level::Secrets, "without passwords and tokens"),
    ('r', Level::Records, "only up to their TCP headers"),
    ('u', Level::None, "unchanged, with all secrets"),
];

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
    pub(crate) fn new(selection: Option<Selection>, name: String, secrecy: Secrecy) -> Self {
        Self { selection, name, secrecy, question: Question::Format }
    }

    /// For a list without messages.
    pub(crate) fn only_packets(secrecy: Secrecy) -> Self {
        Self { selection: None, name: "packets".to_owned(), secrecy, question: Question::Packets }
    }

    pub(crate) fn menu(&self) -> Menu {
        match self.question {
            Question::Format => {
                let lines = self.formats().filter_map(|item| Some((item.letter, item.label?)));
                let letters = self.formats().map(|item| item.letter);
                Menu::new(format!("Save {}", self.name), lines)
                    .with_other_letters(letters)
                    .with_note("Only w keeps the captured packets; the others are generated")
            }
            Question::Table(format) => {
                let line = |(letter, table)| (letter, format!("{:10} {}", name_of(&table), help_of(&table)));
                Menu::new(format!("Save {} as {}", self.name, name_of(&format)), tables().into_iter().map(line))
            }
            Question::Packets => {
                let choices = self.packet_choices().map(|(letter, _, label)| (letter, label));
                let menu = Menu::new("Save the captured packets", choices);
                if self.secrecy.is_decrypted {
                    menu.with_note("The packets are encrypted, and need the key log")
                } else {
                    menu
                }
            }
        }
    }

    fn formats(&self) -> impl Iterator<Item = Item> {
        let has_secrets = |item: &Item| matches!(item.format, SaveFormat::Pcapng(Level::None));
        items().into_iter().filter(move |item| self.secrecy.allows_secrets || !has_secrets(item))
    }

    fn packet_choices(&self) -> impl Iterator<Item = (char, SaveFormat, &'static str)> {
        let levels =
            PACKET_LEVELS.into_iter().filter(|(_, level, _)| *level > Level::None || self.secrecy.allows_secrets);
        let decrypted =
            ('d', SaveFormat::Pcapng(Level::Secrets), "the decrypted messages instead, in generated packets");
        let packets = levels.map(|(letter, level, label)| (letter, SaveFormat::Packets(level), label));
        packets.chain(self.secrecy.is_decrypted.then_some(decrypted))
    }

    /// Handles a letter. One that the menu doesn't have changes nothing.
    pub(crate) fn choose(self, letter: char) -> Choice {
        match self.question {
            Question::Format => self.choose_format(letter),
            Question::Table(format) => self.choose_table(format, letter),
            Question::Packets => {
                let chosen = self.packet_choices().find(|(known, ..)| *known == letter);
                match chosen {
                    Some((_, format @ SaveFormat::Packets(_), _)) => {
                        Self { name: self.name_of_part("packets"), ..self }.done(format)
                    }
                    Some((_, format, _)) => self.done(format),
                    None => Choice::Ask(self),
                }
            }
        }
    }

    fn choose_format(self, letter: char) -> Choice {
        let chosen = self.formats().find(|item| item.letter == letter);
        match chosen.map(|item| item.format) {
            None => Choice::Ask(self),
            Some(SaveFormat::Table(format, _)) => Choice::Ask(Self { question: Question::Table(format), ..self }),
            Some(SaveFormat::Packets(_)) => Choice::Ask(Self { question: Question::Packets, ..self }),
            Some(format) => self.done(format),
        }
    }

    fn choose_table(self, format: TableFormat, letter: char) -> Choice {
        let Some((_, table)) = tables().into_iter().find(|(known, _)| *known == letter) else {
            return Choice::Ask(self);
        };
        Self { name: self.name_of_part(&name_of(&table)), ..self }.done(SaveFormat::Table(format, table))
    }

    /// The name of a file with the packets or a table of the selected messages.
    fn name_of_part(&self, part: &str) -> String {
        // `messages` is the name for all of them.
        if self.name == "messages" || self.name == part { part.to_owned() } else { format!("{}-{part}", self.name) }
    }

    fn done(self, format: SaveFormat) -> Choice {
        let save = match self.selection {
            Some(selection) => Save::Content(Content::Messages(selection, format)),
            None => Save::Listed(format),
        };
        Choice::Done { save, name: format!("{}.{}", self.name, format.name()) }
    }
}
