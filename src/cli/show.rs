//! `kafkascope show`: the trees of messages, as text or as a web page, or their bytes.

use kafkascope_formats::colors::Colors;
use kafkascope_formats::tree_text;
use kafkascope_inspect::notation::Notation;
use kafkascope_inspect::{dump, notation};
use kafkascope_pages::html::messages;

use super::args::ShowArgs;
use super::context::Context;
use super::exit::End;
use super::formats::ShowFormat;
use super::reading::{self, FormatTraits, Printer};
use super::terminal::log;

pub(super) fn run(arguments: &ShowArgs, context: &Context) -> anyhow::Result<End> {
    let bytes = |notation| {
        let write: reading::Write<'_> = &|input, options, out| notation::write(input, (notation, log), options, out);
        reading::read_as(FormatTraits::browsed(), write, context)
    };
    match arguments.format {
        ShowFormat::Dump => {
            reading::read_as(FormatTraits::browsed(), &|input, options, out| dump::write(input, options, out), context)
        }
        ShowFormat::Hex => bytes(Some(Notation::Hex)),
        ShowFormat::Raw => bytes(None),
        ShowFormat::Rust => bytes(Some(Notation::Rust)),
        ShowFormat::Go => bytes(Some(Notation::Go)),
        ShowFormat::Python => bytes(Some(Notation::Python)),
        ShowFormat::C => bytes(Some(Notation::C)),
        ShowFormat::Json => anyhow::bail!("--format json needs --packet; for messages, use `kafkascope export`"),
        // Only a terminal gets the bytes, because scripts read the trees.
        ShowFormat::Text if context.output.style.device.width().is_some() => {
            let preface: tree_text::Preface = |out, formatter, options| {
                let colors = Colors { enabled: options.color };
                dump::write_above_tree(out, formatter, colors, options.width.unwrap_or(usize::MAX));
            };
            let write: reading::Write<'_> = &|input, options, out| tree_text::write(input, preface, options, out);
            reading::read_as(FormatTraits::browsed(), write, context)
        }
        ShowFormat::Text => Printer::browsed(&tree_text::FORMAT).run(context),
        ShowFormat::Html => {
            let (traits, subject) =
                (FormatTraits { is_whole: true, ..FormatTraits::default() }, context.input.subject());
            reading::read_as(traits, &|input, options, out| messages::write(input, &subject, options, out), context)
        }
    }
}
