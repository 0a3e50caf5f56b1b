//! Lists the files that no output may replace.

use std::path::{Path, PathBuf};

use kafkascope_config::Config;
use kafkascope_config::registry::Location;
use kafkascope_config::values::ValueSettings;
use kafkascope_protocol::protocol::schema_files;

use crate::cli::args::{Command, CommandLine, SchemaCommand};
use crate::cli::topics;

/// Files that the command may read, or that another run would miss.
pub(super) fn files(line: &CommandLine, captures: &[PathBuf], shows_records: bool) -> Vec<PathBuf> {
    let CommandLine { command, common, .. } = line;
    let variable = |name: &str| std::env::var_os(name).filter(|value| !value.is_empty());
    let mut schemas = common.schemas.clone();
    let mut inputs = Vec::from_iter(Config::path(common.config.as_deref(), variable));
    inputs.extend(variable("SSLKEYLOGFILE").map(PathBuf::from));
    inputs.extend(captures.iter().chain(&common.capture.keylog).chain(&common.capture.topics).cloned());
    inputs.extend(common.capture.client_config.clone());
    inputs.extend(files_for_records(line, shows_records));
    // Invalid settings are reported where they are used.
    inputs.extend(topics::configured(common.config.as_deref()).unwrap_or_default().into_iter().map(|path| path.value));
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
fn files_for_records(line: &CommandLine, shows_records: bool) -> Vec<PathBuf> {
    let CommandLine { command, common, .. } = line;
    let options = &common.values;
    let mut inputs = Vec::from_iter(options.registry.as_ref().and_then(Location::file).map(Path::to_owned));
    inputs.extend(options.registry_ca.clone());
    inputs.extend(options.decode.iter().filter_map(|rule| schema_file(rule)).map(PathBuf::from));
    let may_write = shows_records || common.output.is_some() || matches!(command, Command::Live(_) | Command::Proxy(_));
    // Invalid settings are reported where they are used.
    if may_write && let Ok(settings) = ValueSettings::load(common.config.as_deref(), |name| std::env::var_os(name)) {
        // `schema fetch` is how this file is updated.
        let registry = settings.registry.filter(|_| !matches!(command, Command::Schema(SchemaCommand::Fetch(_))));
        inputs.extend(registry.and_then(|registry| registry.value.file().map(Path::to_owned)));
        inputs.extend(settings.ca.map(|ca| ca.value));
        let schemas = settings.rules.iter().filter_map(|rule| schema_file(&rule.value));
        inputs.extend(schemas.map(|file| settings.folder.join(file)));
    }
    inputs
}

/// The file in a rule such as `orders=protobuf:order.proto#shop.Order`.
fn schema_file(rule: &str) -> Option<&str> {
    match rule.split_once('=').map_or(rule, |(_, format)| format).split_once(':')? {
        ("protobuf", file) => Some(file.rsplit_once('#').map_or(file, |(file, _)| file)),
        (_, file) => Some(file),
    }
}
