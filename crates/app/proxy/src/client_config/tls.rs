//! Turns the `ssl.*` properties, and the files that they name, into TLS settings.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use kafkascope_base::text::sanitize;
use kafkascope_base::{saved_text, small_file};
use kafkascope_certificates::pem::{Layout, SKIPPED, has_section};
use kafkascope_certificates::{Roots, Trust, split_settings};
use rustls::SupportedProtocolVersion;
use rustls::pki_types::CertificateDer;
use rustls::version::{TLS12, TLS13};

use super::contents::{Key, Store, StoreError};
use super::encryption::Budget;
use super::error::SettingsError;
use super::properties::Properties;
use super::{ClientConfig, MAX_FILE, pem};
use crate::upstream::identity::Identity;
use crate::upstream::{Connector, TlsSettings};

/// Properties in order of precedence. Those that end with `.location` are paths, the others are PEM.
const TRUST: [&str; 4] = ["ssl.truststore.certificates", "ssl.truststore.location", CA_PEM, CA_LOCATION];
const CA_PEM: &str = "ssl.ca.pem";
const CA_LOCATION: &str = "ssl.ca.location";
const KEYS: [&str; 4] = ["ssl.keystore.key", "ssl.keystore.location", "ssl.key.pem", "ssl.key.location"];
const CHAINS: [&str; 3] = ["ssl.keystore.certificate.chain", "ssl.certificate.pem", "ssl.certificate.location"];
/// Ignoring these could accept a broker that the client rejects.
const UNSUPPORTED: [&str; 5] =
    ["ssl.crl.location", "ssl.engine.factory.class", "ssl.engine.location", "ssl.bundle", "tls-configuration-name"];
const TRUST_MANAGER: &str = "ssl.trustmanager.algorithm";
/// The names of Java's own. Others, such as SPIFFE, have their own source of trust.
const TRUST_MANAGERS: [&str; 7] = ["PKIX", "SunPKIX", "X509", "X.509", "SunX509", "IbmPKIX", "IbmX509"];
/// These usually only replace the cryptography, but can also replace the source of trust.
const PROVIDERS: [&str; 2] = ["security.providers", "ssl.provider"];

const KEY_PASSWORD: &str = "ssl.key.password";
const KEYSTORE_PASSWORD: &str = "ssl.keystore.password";
const REHASH: &str = "in a folder, only the links that `openssl rehash` makes are read";
const MAX_PASSWORD: usize = 1024;
const MAX_KEYS: usize = 32;
const MAX_FOLDER_FILES: usize = 2000;

pub(super) fn configure(
    config: &mut ClientConfig,
    properties: &Properties,
    folder: &Path,
    budget: Budget,
) -> Result<(), SettingsError> {
    const REMEDY: &str = "to verify brokers with CA certificates alone, unset it with -X";
    if let Some((key, _)) = properties.first_of(&UNSUPPORTED)? {
        return Err(SettingsError::overridable(format!("{key} isn't supported; {REMEDY} {key}=")));
    }
    let manager = properties.get(TRUST_MANAGER)?;
    if manager.is_some_and(|name| !TRUST_MANAGERS.iter().any(|known| name.eq_ignore_ascii_case(known))) {
        return Err(SettingsError::overridable(format!(
            "{TRUST_MANAGER} isn't supported unless it is PKIX or SunX509; {REMEDY} {TRUST_MANAGER}="
        )));
    }
    for key in PROVIDERS.into_iter().filter(|key| properties.raw(key).is_some_and(|value| !value.is_empty())) {
        let source = properties.first_of(&TRUST)?.map_or("the system", |(key, _)| key);
        config.warnings.push(format!("{key} is ignored; brokers are verified with the CAs of {source}"));
    }
    let mut loader = Loader { properties, folder, config, budget };
    let (trust, identities) = (Arc::new(loader.trust()?), loader.identities()?);
    config.has_client_certificate = !identities.is_empty();
    let settings = TlsSettings { trust, identities: identities.into(), versions: versions(properties)? };
    config.connector = Connector::with_tls(settings);
    Ok(())
}

fn versions(properties: &Properties) -> Result<Vec<&'static SupportedProtocolVersion>, SettingsError> {
    let enabled = properties.get("ssl.enabled.protocols")?;
    let is_name = |entry: &str| entry.trim().chars().all(|c| c.is_ascii_alphanumeric() || c == '.');
    if enabled.is_some_and(|list| !list.split(',').all(is_name)) {
        return Err("ssl.enabled.protocols must be a list like TLSv1.2,TLSv1.3, without quotes or comments".into());
    }
    let is_enabled = |name: &str| enabled.is_none_or(|list| list.split(',').any(|entry| entry.trim() == name));
    let all = [("TLSv1.3", &TLS13), ("TLSv1.2", &TLS12)];
    let versions: Vec<_> = all.into_iter().filter(|(name, _)| is_enabled(name)).map(|(_, version)| version).collect();
    if versions.is_empty() {
        return Err("ssl.enabled.protocols must include TLSv1.2 or TLSv1.3".into());
    }
    Ok(versions)
}

struct Loader<'a> {
    properties: &'a Properties,
    /// That of the properties file.
    folder: &'a Path,
    config: &'a mut ClientConfig,
    budget: Budget,
}

impl<'a> Loader<'a> {
    fn trust(&mut self) -> Result<Trust, SettingsError> {
        const VERIFICATION: &str = "enable.ssl.certificate.verification";
        const ALGORITHM: &str = "ssl.endpoint.identification.algorithm";
        match self.properties.get(VERIFICATION)?.map(str::to_ascii_lowercase).as_deref() {
            None | Some("true" | "t" | "1") => {}
            Some("false" | "f" | "0") => {
                self.config
                    .warnings
                    .push(format!("the brokers' certificates aren't verified, because {VERIFICATION} is false"));
                return Ok(Trust::Anything);
            }
            Some(_) => return Err(format!("{VERIFICATION} must be true or false").into()),
        }
        let roots = self.roots()?;
        self.properties.get(ALGORITHM)?;
        let value = match self.properties.raw(ALGORITHM).map(str::to_ascii_lowercase).as_deref() {
            None | Some("https") => return Ok(Trust::ChainAndName(roots)),
            Some("") => "empty",
            Some("none") => "none",
            Some(_) => return Err(format!("{ALGORITHM} must be https, none or empty (without quotes)").into()),
        };
        self.config.warnings.push(format!("the brokers' host names aren't verified, because {ALGORITHM} is {value}"));
        Ok(Trust::Chain(roots))
    }

    fn roots(&mut self) -> Result<Roots, SettingsError> {
        const REMEDY: &str = "set ssl.truststore.location or ssl.ca.location";
        let is_given = |given: &(&str, &str)| *given != (CA_LOCATION, "probe");
        let Some((key, value)) = self.properties.first_of(&TRUST)?.filter(is_given) else {
            let roots = Some(Roots::of_system(REMEDY)).filter(|roots| !roots.is_empty());
            return roots.ok_or_else(|| format!("the system has no CA certificates; {REMEDY}").into());
        };
        let mut certificates = self.authorities(key, value)?;
        // librdkafka uses both.
        if key == CA_PEM
            && let Some((key, value)) = self.properties.first_of(&[CA_LOCATION])?.filter(is_given)
        {
            certificates.extend(self.authorities(key, value)?);
        }
        let is_folder = key == CA_LOCATION && self.locate(value).is_dir();
        Ok(Roots::new(&certificates, &if is_folder { format!("{key} ({REHASH})") } else { key.to_owned() }))
    }

    fn authorities(&mut self, key: &str, value: &str) -> Result<Vec<CertificateDer<'static>>, SettingsError> {
        let (name, certificates, hint) = if key == CA_LOCATION && self.locate(value).is_dir() {
            let path = self.locate(value);
            let name = describe(key, &path);
            let certificates = self.read_folder(&path).map_err(|cause| format!("{name}: {cause}"))?;
            (name, certificates, format!("; {REHASH}"))
        } else {
            let (name, store) = self.open(key, value, "ssl.truststore.password")?;
            let hint = if store.has_skipped { format!("; {SKIPPED}") } else { String::new() };
            self.config.warnings.extend(store.has_skipped.then(|| format!("{name}: {SKIPPED}")));
            (name, trusted(store), hint)
        };
        if certificates.iter().all(|der| split_settings(der).is_none()) {
            return Err(format!("{name}: no certificate found{hint}").into());
        }
        Ok(certificates)
    }

    /// Like OpenSSL, only finds a certificate in HASH.0, HASH.1 and so on, where HASH is that of its subject.
    fn read_folder(&mut self, folder: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
        let names = fs::read_dir(folder).map_err(|error| error.to_string())?.flatten().map(|entry| entry.file_name());
        let hashes = names.filter_map(|name| Some(name.to_str()?.strip_suffix(".0")?.to_owned()));
        let (mut certificates, mut files, mut size) = (Vec::new(), 0, 0);
        for hash in hashes.filter(|hash| hash.len() == 8) {
            let paths = (0..=MAX_FOLDER_FILES).map(|number| folder.join(format!("{hash}.{number}")));
            for path in paths.take_while(|path| path.is_file()) {
                files += 1;
                if files > MAX_FOLDER_FILES || size > 4 * MAX_FILE {
                    let size = (4 * MAX_FILE) >> 20;
                    return Err(format!("the folder exceeds the limit of {MAX_FOLDER_FILES} files or {size} MiB"));
                }
                let Ok(bytes) = small_file::read(&path, MAX_FILE) else { break };
                size += bytes.len() as u64;
                let store = pem::parse(&saved_text::decode_lossy(&bytes), Layout::Lines);
                let has_hash = |der: &CertificateDer<'_>| {
                    split_settings(der).is_some_and(|(certificate, _)| certificate.subject_hash() == hash)
                };
                certificates.extend(store.map_or_default(trusted).into_iter().filter(has_hash));
                self.config.files.push(path);
            }
        }
        Ok(certificates)
    }

    /// A store can have several keys. Those that can't be used only matter if none can.
    fn identities(&mut self) -> Result<Vec<Identity>, SettingsError> {
        let chain = self.properties.first_of(&CHAINS)?;
        let Some((key, value)) = self.properties.first_of(&KEYS)? else {
            let Some((key, _)) = chain else { return Ok(Vec::new()) };
            let missing = if key.starts_with("ssl.keystore.") { "ssl.keystore.key" } else { "ssl.key.location" };
            return Err(format!("{key} is set, but {missing} isn't").into());
        };
        let (mut name, mut store) = self.open(key, value, KEYSTORE_PASSWORD)?;
        if store.keys.is_empty() {
            let hint = if store.certificates.is_empty() { "" } else { ", only certificates" };
            return Err(format!("{name}: no private key found{hint}").into());
        }
        if store.keys.len() > MAX_KEYS {
            return Err(format!("{name}: more than {MAX_KEYS} private keys").into());
        }
        let key_name = name.clone();
        if let Some((key, value)) = chain {
            let (chain_name, chain) = self.open(key, value, KEYSTORE_PASSWORD)?;
            store.certificates.splice(..0, chain.certificates);
            name = format!("{name} and {chain_name}");
        }
        let (mut identities, mut failure) = (Vec::new(), None);
        for key in &store.keys {
            let mut entries: Vec<_> = store.certificates.iter().collect();
            entries.sort_by_key(|entry| entry.key_id != key.id);
            let certificates: Vec<_> = entries.iter().map(|entry| &entry.der).collect();
            let identity = self
                .decrypt(key)
                .map_err(|error| error.within(&key_name))
                .and_then(|key| Identity::new(&key, &certificates).map_err(|cause| format!("{name}: {cause}").into()));
            match identity {
                Ok(identity) => identities.push(identity),
                Err(cause) => failure = failure.or(Some(cause)),
            }
        }
        match failure {
            Some(cause) if identities.is_empty() => return Err(cause),
            Some(cause) => self.config.warnings.push(format!("a key isn't used: {cause}")),
            None => {}
        }
        Ok(identities)
    }

    /// Java uses the store's password if there is none for the key, and librdkafka always does.
    fn decrypt(&mut self, key: &Key) -> Result<Vec<u8>, SettingsError> {
        let (own, of_store) = (self.password(KEY_PASSWORD)?, self.password(KEYSTORE_PASSWORD)?);
        let mut result = key.decrypt(own.or(of_store).unwrap_or_default(), &mut self.budget);
        if let (Err(StoreError::Password), Some(_), Some(password)) = (&result, own, of_store) {
            result = key.decrypt(password, &mut self.budget);
        }
        result.map_err(|error| self.explain(error, KEY_PASSWORD, "private key").into())
    }

    /// Reads the store that a property names or contains. Also returns its name for messages.
    fn open(&mut self, key: &str, value: &str, password_key: &str) -> Result<(String, Store), SettingsError> {
        let password = self.password(password_key)?;
        let (name, store) = if key.ends_with(".location") {
            // The path is part of messages.
            if has_section(value) || value.contains("password=") || value.len() > 1024 {
                return Err(format!("{key} must be the path of a file").into());
            }
            let path = self.locate(value);
            let name = describe(key, &path);
            let bytes = small_file::read(&path, MAX_FILE)
                .map_err(|error| format!("{name}: {error}{}", self.properties.hint(key)))?;
            let layout = if key == CA_LOCATION { Layout::Lines } else { Layout::Free };
            self.config.files.push(path);
            (name, Store::parse(&bytes, password, layout, &mut self.budget))
        } else if has_section(value) {
            (key.to_owned(), pem::parse(value, Layout::Free))
        } else {
            return Err(format!("{key} must be in PEM format").into());
        };
        let store = store.map_err(|error| format!("{name}: {}", self.explain(error, password_key, "store")))?;
        Ok((name, store))
    }

    fn password(&self, key: &str) -> Result<Option<&'a str>, SettingsError> {
        match self.properties.get(key)? {
            Some(password) if password.len() > MAX_PASSWORD => {
                Err(format!("{key} is longer than {MAX_PASSWORD} bytes").into())
            }
            password => Ok(password),
        }
    }

    fn explain(&self, error: StoreError, password_key: &str, what: &str) -> String {
        match error {
            StoreError::Password if self.properties.raw(password_key).is_none_or(str::is_empty) => {
                format!("the {what} needs a password; set {password_key}")
            }
            StoreError::Password => {
                format!("wrong password for the {what}; check {password_key}{}", self.properties.hint(password_key))
            }
            StoreError::Damaged => "damaged or incomplete data".into(),
            StoreError::Unsupported(cause) => cause.into(),
        }
    }

    /// Clients resolve paths in their working directory, which often isn't the proxy's.
    /// So a relative path that doesn't exist in the proxy's is looked up beside the settings file.
    fn locate(&self, value: &str) -> PathBuf {
        let beside = self.folder.join(value);
        if !Path::new(value).exists() && beside.exists() { beside } else { value.into() }
    }
}

fn describe(key: &str, path: &Path) -> String {
    format!("{key} ({})", sanitize(&path.display().to_string()))
}

fn trusted(store: Store) -> Vec<CertificateDer<'static>> {
    store.certificates.into_iter().filter(|entry| entry.is_trusted).map(|entry| entry.der).collect()
}
