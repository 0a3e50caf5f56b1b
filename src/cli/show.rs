//! `kafkascope show`: the trees of messages, as text or as a web page.

use kafkascope_report::html::messages;
use kafkascope_report::tree_text;

use super::args::{Common, ShowArgs, ShowFormat};
use super::common::End;
use super::filter::{self, FormatTraits};
use super::input;

pub(super) fn run(arguments: &ShowArgs, common: &Common) -> anyhow::Result<End> {
    let numbers = &arguments.selection.message;
    match arguments.format {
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
