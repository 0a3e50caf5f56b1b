//! `kafkascope show`: the trees of messages, as text or as a web page, or their bytes.

use kafkascope_formats::colors::Colors;
use kafkascope_formats::tree_text;
use kafkascope_report::html::messages;
use kafkascope_report::message::dump;
use kafkascope_report::message::notation::{self, Notation};

use super::args::{Common, ShowArgs, ShowFormat};
use super::common::{self, End};
use super::filter::{self, FormatTraits};
use super::input;

pub(super) fn run(arguments: &ShowArgs, common: &Common) -> anyhow::Result<End> {
    let numbers = &arguments.selection.message;
    let bytes = |notation| {
        let write: input::Write<'_> =
            &|input, options, out| notation::write(input, (notation, common::log), options, out);
        input::read_as(FormatTraits::browsed(), numbers, write, common)
    };
    match arguments.format {
        ShowFormat::Dump => input::read_as(
            FormatTraits::browsed(),
            numbers,
            &|input, options, out| dump::write(input, options, out),
            common,
        ),
        ShowFormat::Hex => bytes(Notation::Hex),
        ShowFormat::Rust => bytes(Notation::Rust),
        ShowFormat::Go => bytes(Notation::Go),
        ShowFormat::Python => bytes(Notation::Python),
        ShowFormat::C => bytes(Notation::C),
        ShowFormat::Json => anyhow::bail!("--format json needs --packet; for messages, use `kafkascope export`"),
        // Only a terminal gets the bytes, because scripts read the trees.
        ShowFormat::Text if common::terminal_width(common).is_some() => {
            let preface: tree_text::Preface = |out, formatter, options| {
                let colors = Colors { enabled: options.color };
                dump::write_above_tree(out, formatter, colors, options.width.unwrap_or(usize::MAX));
            };
            let write: input::Write<'_> = &|input, options, out| tree_text::write(input, preface, options, out);
            input::read_as(FormatTraits::browsed(), numbers, write, common)
        }
        ShowFormat::Text => input::read(numbers, &tree_text::FORMAT, common),
        ShowFormat::Html => {
            let (traits, subject) =
                (FormatTraits { is_whole: true, ..FormatTraits::default() }, filter::subject(common));
            input::read_as(
                traits,
                numbers,
                &|input, options, out| messages::write(input, &subject, options, out),
                common,
            )
        }
    }
}
