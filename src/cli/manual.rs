//! `kafkascope man`: manual pages, generated from the arguments.

use std::ffi::OsString;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use anyhow::{Context as _, bail};
use clap::{Arg, Command};
use clap_mangen::Man;
use clap_mangen::roff::{Roff, bold, roman};
use kafkascope_base::table::wrap;

use super::args::{self, ManArgs};
use super::context::Context;
use super::exit::End;
use super::output::Target;
use super::{help, interruption, parser};

/// The date in the pages' footers, which is set for each release. The day of the build would make two builds differ.
const DATE: &str = "2027-01-04";

/// mandoc allows 80 bytes in a line of text. This leaves room for characters of several bytes.
const LINE_WIDTH: usize = 72;

/// A section of the program's own page that the arguments don't provide.
struct Section {
    title: &'static str,
    /// Terms, and what they mean.
    entries: &'static [(&'static str, &'static str)],
}

const SECTIONS: [Section; 3] = [
    Section {
        title: "EXIT STATUS",
        entries: &[
            ("0", "Success, even if there are findings or differences."),
            ("1", "A finding has at least the severity of --fail-on."),
            ("2", "An error, such as an invalid argument or an unreadable file."),
            ("3", "The result is partial, as for a damaged capture."),
            ("128 + signal", "A signal ended the command. Ctrl-c ends a live capture or a proxy with 0."),
        ],
    },
    Section {
        title: "ENVIRONMENT",
        entries: &[
            ("KAFKASCOPE_CONFIG", "Another settings file, like --config."),
            ("KAFKASCOPE_REGISTRY_USER, KAFKASCOPE_REGISTRY_PASSWORD", "A login for the schema registry."),
            ("KAFKASCOPE_REGISTRY_TOKEN", "A bearer token for the schema registry."),
            (
                "KAFKASCOPE_REGISTRY_CLUSTER, KAFKASCOPE_REGISTRY_IDENTITY_POOL",
                "What Confluent Cloud needs besides a token.",
            ),
            ("SSLKEYLOGFILE", "A key log for TLS, in addition to --keylog."),
            ("TMPDIR", "The folder for temporary copies of traffic."),
            ("NO_COLOR", "Disables colors, unless it is empty."),
            ("COLUMNS", "The width of the terminal."),
        ],
    },
    Section {
        title: "FILES",
        entries: &[(
            "~/.config/kafkascope/config.toml",
            "The settings. XDG_CONFIG_HOME replaces ~/.config, and on Windows APPDATA does.",
        )],
    },
];

pub(super) fn run(arguments: &ManArgs, context: &Context) -> anyhow::Result<End> {
    let mut root = parser::documented_commands().disable_help_subcommand(true);
    root.build();
    if let Target::Folder(folder) = context.output.target() {
        fs::create_dir_all(folder).with_context(|| format!("cannot write to {}", folder.display()))?;
        interruption::handle_signals(None)?;
        write_pages(&root, folder, context)?;
        return Ok(End::Done);
    }
    let mut command = &root;
    for name in &arguments.command {
        let Some(subcommand) = command.find_subcommand(name) else { bail!("unknown command '{name}'") };
        command = subcommand;
    }
    if context.output.style.device.is_terminal() {
        return context.output.print(&page_as_text(&arguments.command));
    }
    context.output.print(&page(command)?)
}

/// A terminal can't show roff. The long help has the same contents.
fn page_as_text(command: &[String]) -> String {
    let words = ["kafkascope"].into_iter().chain(command.iter().map(String::as_str)).chain(["--help"]);
    let help = parser::parse(words.map(OsString::from), args::Command::list).err();
    let mut text = help.map_or_default(|help| help.to_string());
    if command.is_empty() {
        text.push_str(&sections_as_text());
    }
    text
}

fn sections_as_text() -> String {
    let mut text = String::new();
    for Section { title, entries } in SECTIONS {
        // Writing to a string can't fail.
        let _ = writeln!(text, "\n{title}");
        for (term, meaning) in entries {
            let _ = writeln!(text, "  {term}\n      {meaning}");
        }
    }
    text
}

fn sections_as_roff() -> String {
    let mut roff = Roff::new();
    for Section { title, entries } in SECTIONS {
        roff.control("SH", [title]);
        for (term, meaning) in entries {
            roff.control("TP", []).text([bold(*term)]).text([roman(*meaning)]);
        }
    }
    roff.control("SH", ["SEE ALSO"]).text([roman(help::further_help())]);
    roff.to_roff()
}

fn page(command: &Command) -> anyhow::Result<String> {
    // Options that are the same as an argument have no help here.
    let is_hidden = |option: &Arg| option.is_hide_set() || option.is_hide_short_help_set();
    let command = command.clone().mut_args(|option| option.clone().hide(is_hidden(&option)));
    let title = command.get_display_name().unwrap_or(command.get_name()).to_uppercase();
    let source = concat!("kafkascope ", env!("CARGO_PKG_VERSION"));
    let mut text = Vec::new();
    Man::new(command).title(title).date(DATE).source(source).render(&mut text)?;
    // Examples must keep their line breaks.
    let text = String::from_utf8(text)?.replace(".SH EXTRA\n", ".SH EXAMPLES\n.nf\n").replace("\nExamples:\n", "\n");
    // Only the page of the program has a version.
    Ok(tidy(&text.replace(".SH VERSION\n", &format!(".fi\n{}.SH VERSION\n", sections_as_roff()))))
}

/// Removes what `mandoc -T lint` objects to: needless breaks, spaces at the ends of lines, and long lines of text.
fn tidy(page: &str) -> String {
    let mut lines = Vec::new();
    let mut keeps_line_breaks = false;
    for line in page.replace(".br\n\n.br\n", "\n").lines().map(str::trim_end) {
        match line {
            ".nf" => keeps_line_breaks = true,
            ".fi" => keeps_line_breaks = false,
            _ => {}
        }
        // Requests, terms and indented lines have to stay whole.
        if keeps_line_breaks || line.len() <= LINE_WIDTH || line.starts_with(['.', '\\', ' ']) {
            lines.push(line.to_owned());
            continue;
        }
        for part in wrap(line, LINE_WIDTH, 0) {
            // Text such as `.proto` would be a request at the start of a line.
            lines.push(if part.starts_with(['.', '\'']) { format!("\\&{part}") } else { part });
        }
    }
    lines.join("\n") + "\n"
}

/// Writes the pages of a command and its subcommands to a folder.
fn write_pages(command: &Command, folder: &Path, context: &Context) -> anyhow::Result<()> {
    context.output.write_page(&folder.join(Man::new(command.clone()).get_filename()), &page(command)?)?;
    command.get_subcommands().try_for_each(|subcommand| write_pages(subcommand, folder, context))
}
