//! Formats and schemas of keys and values: combines the command line, the environment and the settings.

use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use anyhow::{Context, anyhow};
use kafkascope_config::ConfigError;
use kafkascope_config::values::ValueSettings;
use kafkascope_protocol::dissect::{DecodeOptions, Decoders};
use kafkascope_protocol::values::registry::{Registry, SavedRegistry};
use kafkascope_registry::{Client, Credentials, Limits, Location, RemoteRegistry, Secret, Url, roots};

use super::args::{Command, Common, LiveArgs, ProxyArgs, SchemaCommand};
use super::{common, filter};

/// The rules of the settings and of `--decode`, and the registry. Makes no request.
pub(super) fn decoders(common: &Common) -> anyhow::Result<&'static Decoders> {
    static DECODERS: OnceLock<Decoders> = OnceLock::new();
    if let Some(decoders) = DECODERS.get() {
        return Ok(decoders);
    }
    let is_used = common.values.shows_records || filters_records(common);
    let settings = if is_used { settings(common.config.as_deref(), common)? } else { ValueSettings::default() };
    let mut decoders = Decoders::default();
    for rule in &settings.rules {
        decoders.add_in(&rule.value, &settings.folder).with_context(|| rule.place.to_string())?;
    }
    for rule in &common.values.decode {
        decoders.add(rule).with_context(|| format!("--decode {rule}"))?;
    }
    if is_used && let Some(registry) = registry(&settings, common)? {
        decoders.set_registry(registry);
    }
    Ok(DECODERS.get_or_init(|| decoders))
}

/// How messages are decoded, including the keys and values of their records.
pub(super) fn decoding(common: &Common) -> anyhow::Result<DecodeOptions<'static>> {
    Ok(DecodeOptions { decoders: Some(decoders(common)?), ..common::decoding(common::catalog(common)?, common) })
}

/// Says which keys and values weren't decoded, and why.
pub(super) fn report(common: &Common) {
    for problem in decoders(common).iter().flat_map(|decoders| decoders.problems()) {
        common::note(&problem, common);
    }
}

/// Whether a command shows or examines keys and values even without a filter. Others don't read the settings.
pub(super) fn shows_records(command: &Command) -> bool {
    match command {
        Command::Open(_)
        | Command::Show(_)
        | Command::Records(_)
        | Command::Export(_)
        | Command::Check(_)
        | Command::Diff(_)
        | Command::Explain(_) => true,
        Command::Stats(stats) => names_contents(&stats.by),
        Command::List(list) => names_contents(&list.fields),
        Command::Live(LiveArgs { session, .. }) | Command::Proxy(ProxyArgs { session, .. }) => {
            let is_list = session.list || session.exchanges || !session.fields.is_empty() || !common::is_interactive();
            session.records || session.check || session.export.is_some() || names_contents(&session.fields) || !is_list
        }
        _ => false,
    }
}

/// Whether a field may lead into a key, a value or a header.
fn names_contents(fields: &[String]) -> bool {
    let names = fields.iter().flat_map(|field| field.split('.'));
    names
        .map(|name| name.trim().trim_start_matches('_').to_lowercase())
        .any(|name| matches!(&*name, "key" | "value" | "headers"))
}

/// Whether the filter has a path that may lead into a key or value.
fn filters_records(common: &Common) -> bool {
    // An invalid filter is reported where it is used.
    filter::filter(common).ok().flatten().is_some_and(|filter| filter.looks_into_records())
}

/// Loads the settings. An unreadable file only causes a warning, because most commands don't need one.
pub(super) fn settings(path: Option<&Path>, common: &Common) -> anyhow::Result<ValueSettings> {
    match ValueSettings::load(path, |name| std::env::var_os(name)) {
        Err(error @ ConfigError::Unreadable { .. }) => {
            common::note(&format!("{:#}", anyhow!(error)), common);
            Ok(ValueSettings::default())
        }
        loaded => Ok(loaded?),
    }
}

fn registry(settings: &ValueSettings, common: &Common) -> anyhow::Result<Option<Arc<dyn Registry>>> {
    let (location, place) = match (&common.values.registry, &settings.registry) {
        (Some(given), _) => (given, String::new()),
        (None, Some(setting)) => (&setting.value, format!("{}: ", setting.place)),
        (None, None) => return Ok(None),
    };
    Ok(match location {
        Location::Off => None,
        Location::File(path) => Some(Arc::new(SavedRegistry::read(path).map_err(|error| {
            let has_no_scheme = !path.exists() && path.extension().is_none_or(|extension| extension != "json");
            let hint = if has_no_scheme { "; a URL starts with http:// or https://" } else { "" };
            anyhow!("{place}cannot read the registry {location}: {error}{hint}")
        })?)),
        Location::Url(url) => {
            let client = client(url, common.values.registry_ca.as_deref(), settings, Limits::LOOKUP)?;
            Some(Arc::new(RemoteRegistry::new(client)))
        }
    })
}

/// Prepares requests to a URL. The CA and the credentials of the settings only apply to the URL of the settings.
pub(super) fn client(
    text: &Secret,
    ca: Option<&Path>,
    settings: &ValueSettings,
    limits: Limits,
) -> anyhow::Result<Client> {
    let (url, given) = Url::parse(text).map_err(|why| anyhow!("invalid URL of the registry: {why}"))?;
    let configured = match settings.registry.as_ref().map(|setting| &setting.value) {
        Some(Location::Url(text)) => Url::parse(text).ok(),
        _ => None,
    };
    // Credentials in the URL of the settings are settings, too: the environment overrides them.
    let is_given = settings.registry.as_ref().is_none_or(|setting| setting.value != Location::Url(text.clone()));
    let mut credentials = if is_given { given } else { Credentials::default() };
    credentials = credentials.or(Credentials::from_environment(|name| std::env::var_os(name)));
    let mut ca = ca.map(|path| (path, String::new()));
    if let Some((_, in_url)) = configured.filter(|(configured, _)| configured.includes(&url)) {
        credentials = credentials.or(in_url).or(settings.credentials.clone());
        ca = ca.or_else(|| settings.ca.as_ref().map(|ca| (&*ca.value, format!("{}: ", ca.place))));
    }
    let roots = ca.map(|(path, place)| {
        roots::read(path).map_err(|error| anyhow!("{place}cannot read the CA file {}: {error}", path.display()))
    });
    let client = Client::new(url, credentials, roots.transpose()?, limits);
    client.map_err(|why| anyhow!("invalid credentials for the registry: {why}"))
}

/// The files of schemas and certificates that a command may read, or that another run would miss.
pub(super) fn inputs(command: &Command, common: &Common) -> Vec<PathBuf> {
    let options = &common.values;
    let mut inputs = Vec::from_iter(options.registry.as_ref().and_then(Location::file).map(Path::to_owned));
    inputs.extend(options.registry_ca.clone());
    inputs.extend(options.decode.iter().filter_map(|rule| schema_file(rule)).map(PathBuf::from));
    let may_write =
        options.shows_records || common.output.is_some() || matches!(command, Command::Live(_) | Command::Proxy(_));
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
