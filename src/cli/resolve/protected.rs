//! Lists the files that no output may replace.

use std::path::{Path, PathBuf};

use kafkascope_config::Settings;
use kafkascope_config::registry::Location;
use kafkascope_config::values::ValueSettings;
use kafkascope_protocol::protocol::schema_files;

use crate::cli::args::{Command, CommandLine, SchemaCommand};
use crate::cli::values::schema_file;

/// Files that the command may read, or that another run would miss.
pub(super) fn files(line: &CommandLine, captures: &[PathBuf], settings: &Settings) -> Vec<PathBuf> {
    let CommandLine { command, common, .. } = line;
    let variable = |name: &str| std::env::var_os(name).filter(|value| !value.is_empty());
    let mut schemas = common.schemas.clone();
    let mut inputs = Vec::from_iter(Settings::path(line.settings_file(), variable));
    inputs.extend(variable("SSLKEYLOGFILE").map(PathBuf::from));
    inputs.extend(captures.iter().chain(&common.capture.keylog).chain(&common.capture.topics).cloned());
    inputs.extend(common.capture.client_config.clone());
    inputs.extend(files_for_records(line, &settings.values));
    inputs.extend(settings.topics.iter().map(|path| path.value.clone()));
    match command {
        Command::Explain(explain) => inputs.extend(explain.source().map(Path::to_owned)),
        Command::Encode(encode) => inputs.push(encode.source().to_owned()),
        Command::Proxy(proxy) => inputs.extend(proxy.session.baseline.clone()),
        Command::Live(arguments) => inputs.extend(arguments.session.baseline.clone()),
        Command::Check(check) => inputs.extend(check.baseline.clone()),
        Command::Schema(SchemaCommand::Diff { what, .. }) => {
            // Files can be given with a version: `draft.json:3`.
            let names = what.iter().filter_map(|word| word.rsplit_once(':')).map(|(name, _)| name);
            schemas.extend(names.chain(what.iter().map(String::as_str)).map(PathBuf::from));
        }
        _ => {}
    }
    inputs.extend(schemas.iter().flat_map(|path| schema_files(path).unwrap_or_default()));
    inputs
}

/// The files of schemas and certificates that a command may read, or that another run would miss.
fn files_for_records(line: &CommandLine, settings: &ValueSettings) -> Vec<PathBuf> {
    let CommandLine { command, common, .. } = line;
    let options = &common.values;
    let mut inputs = Vec::from_iter(options.registry.as_ref().and_then(Location::file).map(Path::to_owned));
    inputs.extend(options.registry_ca.clone());
    inputs.extend(options.decode.iter().filter_map(|rule| schema_file(rule)).map(PathBuf::from));
    // `schema fetch` is how this file is updated.
    if !matches!(command, Command::Schema(SchemaCommand::Fetch(_))) {
        inputs.extend(settings.registry.as_ref().and_then(|registry| registry.value.file()).map(Path::to_owned));
    }
    inputs.extend(settings.ca.as_ref().map(|ca| ca.value.clone()));
    let schemas = settings.rules.iter().filter_map(|rule| schema_file(&rule.value));
    inputs.extend(schemas.map(|file| settings.folder.join(file)));
    inputs
}
