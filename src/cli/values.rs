//! Formats and schemas of keys and values: combines the command line, the environment and the settings.

use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, anyhow};
use kafkascope_certificates::roots;
use kafkascope_config::registry::{Credentials, Location, Secret, Url};
use kafkascope_config::values::ValueSettings;
use kafkascope_protocol::dissect::Decoders;
use kafkascope_protocol::record_schemas::registry::Registry;
use kafkascope_protocol::record_schemas::saved_registry::SavedRegistry;

use super::args::ValueOptions;
use crate::registry::{Client, Limits, RemoteRegistry};

/// The rules of `--decode`. If the command `reads_records`, also those of the settings, and the registry. Makes no
/// request.
pub(super) fn decoders(
    options: &ValueOptions,
    settings: &ValueSettings,
    reads_records: bool,
) -> anyhow::Result<Decoders> {
    let mut decoders = Decoders::default();
    // Any command refuses an invalid rule, but none reads schemas that it doesn't need.
    for rule in settings.rules.iter().filter(|rule| reads_records || schema_file(&rule.value).is_none()) {
        decoders.add_in(&rule.value, &settings.folder).with_context(|| rule.place.to_string())?;
    }
    if !reads_records {
        decoders = Decoders::default();
    }
    for rule in &options.decode {
        decoders.add(rule).with_context(|| format!("--decode {rule}"))?;
    }
    if reads_records && let Some(registry) = registry(settings, options)? {
        decoders.set_registry(registry);
    }
    Ok(decoders)
}

fn registry(settings: &ValueSettings, options: &ValueOptions) -> anyhow::Result<Option<Arc<dyn Registry>>> {
    let (location, place) = match (&options.registry, &settings.registry) {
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
            let client = client(url, options.registry_ca.as_deref(), settings, Limits::LOOKUP)?;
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

/// The file in a rule such as `orders=protobuf:order.proto#shop.Order`.
pub(super) fn schema_file(rule: &str) -> Option<&str> {
    match rule.split_once('=').map_or(rule, |(_, format)| format).split_once(':')? {
        ("protobuf", file) => Some(file.rsplit_once('#').map_or(file, |(file, _)| file)),
        (_, file) => Some(file),
    }
}
