//! `kafkascope schema`: lists, shows and compares message schemas, explains error codes, and saves registries.

mod codes;
mod diff;
mod fetch;
mod history;
mod list;
mod lookup;
mod show;

use super::args::SchemaCommand;
use super::context::Context;
use super::exit::End;
use lookup::{Query, Style};

pub(super) fn run(command: &SchemaCommand, context: &Context) -> anyhow::Result<End> {
    let catalog = context.input.catalog;
    let style = Style { colors: context.output.style.colors(), width: context.output.style.text_width() };
    let text = match command {
        SchemaCommand::List { word } => list::text(catalog, word.as_deref(), style)?,
        SchemaCommand::Show { name, code, version, json } => {
            show::text(catalog, Query { name, code: code.as_deref(), version: *version, json: *json }, style)?
        }
        SchemaCommand::Error { codes, json } => codes::errors(catalog, codes, *json, style)?,
        SchemaCommand::Fetch(arguments) => return fetch::run(arguments, context),
        SchemaCommand::Diff { what, descriptions, format } => {
            diff::output(catalog, what, (*format, *descriptions), style, context.terminal)?
        }
    };
    context.output.print(&text)
}
