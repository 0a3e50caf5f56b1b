//! `kafkascope describe`: how records flow, and what each client did.

use kafkascope_report::describe::{self, DescribeFormat, DescribeOptions};

use super::args::DescribeArgs;
use super::context::Context;
use super::exit::End;
use super::reading::{self, FormatTraits};
use super::tour;

/// The captures as words of a command, unless there are none, or too many, or they would need quoting.
fn typed_files(context: &Context) -> Option<String> {
    let is_plain = |name: &&str| {
        let is_file_argument = !name.starts_with('-') || *name == tour::PATH;
        is_file_argument && name.chars().all(|it| it.is_alphanumeric() || "._-/".contains(it))
    };
    let files = &context.input.files;
    if files.is_empty() || files.len() > 3 {
        return None;
    }
    let names: Option<Vec<&str>> = files.iter().map(|path| path.to_str().filter(is_plain)).collect();
    Some(names?.join(" "))
}

pub(super) fn run(arguments: &DescribeArgs, context: &Context) -> anyhow::Result<End> {
    let describe = DescribeOptions {
        scope: arguments.scope.scope(),
        format: arguments.format,
        all: arguments.all,
        thresholds: context.input.settings.config.thresholds.clone(),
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
