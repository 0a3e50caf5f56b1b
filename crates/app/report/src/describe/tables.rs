//! The tables of a description. Each module chooses the rows of one table, and defines its columns for all formats.
//!
//! To add a column, add a line to the module's columns:
//!
//! ```text
//! columns.add("leads", "Leads", |row| row.node.leads).priority(3);
//! ```
//!
//! Text, Markdown, HTML and the terminal UI show it under its title, and JSON has it under its key. A priority lets
//! narrow terminals hide it.

pub(super) mod brokers;
pub(super) mod cells;
pub(super) mod clients;
pub(super) mod partitions;
pub(super) mod topics;

use kafkascope_document::Table;

use super::facts::Facts;

/// The tables that have rows.
pub(super) fn all(facts: &Facts<'_>) -> Vec<Table> {
    let mut tables = vec![brokers::table(facts), topics::table(facts), partitions::table(facts), clients::table(facts)];
    tables.retain(|table| !table.is_empty());
    tables
}
