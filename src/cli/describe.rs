//! `kafkascope describe`: how records flow, and what each client did.

use kafkascope_report::describe::{self, DescribeFormat, DescribeOptions};

use super::args::DescribeArgs;
use super::context::Context;
use super::exit::End;
use super::reading::{self, FormatTraits};
use super::tour;

/// The captures as words of a command, unless they would need quoting or are too many.
fn typed_files(context: &Context) -> Option<String> {
    let is_plain = |name: &&str| {
        let is_file_argument = !name.starts_with('-') || *name == tour::PATH;
        is_file_argument && name.chars().all(|it| it.is_alphanumeric() || "._-/".contains(it))
    };
    let names: Option<Vec<&str>> = context.input.files.iter().map(|it| it.to_str().filter(is_plain)).collect();
    names.filter(|it| (1..=3).contains(&it.len())).map(|it| it.join(" "))
}

pub(super) fn run(arguments: &DescribeArgs, context: &Context) -> anyhow::Result<End> {
    let describe = DescribeOptions {
        scope: arguments.scope.scope(),
        format: arguments.format,
        all: arguments.all,
        thresholds: context.input.settings()?.thresholds,
        subject: context.input.subject(),
        files: typed_files(context),
    };
    let traits = FormatTraits {
        is_whole: describe.format == DescribeFormat::Html,
        notes_inferences: true,
        ..FormatTraits::report()
    };
    reading::read_as(traits, &|input, options, out| describe::write(input, &describe, options, out), context)
}
