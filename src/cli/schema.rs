//! `kafkascope schema`: lists, shows and compares message schemas, explains error codes, and saves registries.

mod codes;
mod diff;
mod fetch;
mod history;
mod list;
mod lookup;
mod show;

use super::args::{Common, SchemaCommand};
use super::common::{self, End};
use lookup::{Query, Style};

pub(super) fn run(command: &SchemaCommand, common: &Common) -> anyhow::Result<End> {
    let catalog = common::catalog(common)?;
    let style = Style { colors: common::colors(common), width: common::text_width(common) };
    let text = match command {
        SchemaCommand::List { word } => list::text(catalog, word.as_deref(), style)?,
        SchemaCommand::Show { name, code, version, json } => {
            show::text(catalog, Query { name, code: code.as_deref(), version: *version, json: *json }, style)?
        }
        SchemaCommand::Error { codes, json } => codes::errors(catalog, codes, *json, style)?,
        SchemaCommand::Fetch(arguments) => return fetch::run(arguments, common),
        SchemaCommand::Diff { what, descriptions, format } => {
            diff::output(catalog, what, (*format, *descriptions), style, common)?
        }
    };
    common::print(&text, common)
}
