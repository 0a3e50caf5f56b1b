//! Turns the `ssl.*` properties, and the files that they name, into TLS settings.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use kafkascope_base::small_file;
use kafkascope_base::text::sanitize;
use rustls::SupportedProtocolVersion;
use rustls::pki_types::CertificateDer;
use rustls::version::{TLS12, TLS13};

use super::encryption::Budget;
use super::properties::Properties;
use super::store::{Key, Store, StoreError};
use super::{ClientConfig, MAX_FILE, pem};
use crate::proxy::upstream::certificate::Certificate;
use crate::proxy::upstream::identity::Identity;
use crate::proxy::upstream::trust::{Roots, Trust};
use crate::proxy::upstream::{Connector, TlsSettings};
use crate::registry::roots;

/// Properties in order of precedence. Those that end with `.location` are paths, the others are PEM.
const TRUST: [&str; 4] = ["ssl.truststore.certificates", "ssl.truststore.location", "ssl.ca.pem", "ssl.ca.location"];
const KEYS: [&str; 4] = ["ssl.keystore.key", "ssl.keystore.location", "ssl.key.pem", "ssl.key.location"];
const CHAINS: [&str; 3] = ["ssl.keystore.certificate.chain", "ssl.certificate.pem", "ssl.certificate.location"];
/// Ignoring these could accept a broker that the client rejects.
const UNSUPPORTED: [&str; 3] = ["ssl.crl.location", "ssl.engine.factory.class", "ssl.engine.location"];

const KEY_PASSWORD: &str = "ssl.key.password";
const KEYSTORE_PASSWORD: &str = "ssl.keystore.password";
const MAX_PASSWORD: usize = 1024;
const MAX_KEYS: usize = 32;
const MAX_FOLDER_ENTRIES: usize = 2000;

pub(super) fn configure(config: &mut ClientConfig, properties: &Properties, folder: &Path) -> Result<(), String> {
    if let Some((key, _)) = properties.first_of(&UNSUPPORTED)? {
        return Err(format!("{key} isn't supported; to connect anyway, use a copy of the file without it"));
    }
    let mut loader = Loader { properties, folder, config, budget: Budget::new() };
    let (trust, identities) = (Arc::new(loader.trust()?), loader.identities()?);
    config.has_client_certificate = !identities.is_empty();
    let settings = TlsSettings { trust, identities: identities.into(), versions: versions(properties)? };
    config.connector = Connector::with_tls(settings);
    Ok(())
}

fn versions(properties: &Properties) -> Result<Vec<&'static SupportedProtocolVersion>, String> {
    let enabled = properties.get("ssl.enabled.protocols")?;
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
    fn trust(&mut self) -> Result<Trust, String> {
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
            Some(_) => return Err(format!("{VERIFICATION} must be true or false")),
        }
        let roots = self.roots()?;
        self.properties.get(ALGORITHM)?;
        let value = match self.properties.raw(ALGORITHM).map(str::to_ascii_lowercase).as_deref() {
            None | Some("https") => return Ok(Trust::ChainAndName(roots)),
            Some("") => "empty",
            Some("none") => "none",
            Some(_) => return Err(format!("{ALGORITHM} must be https, none or empty (without quotes)")),
        };
        self.config.warnings.push(format!("the brokers' host names aren't verified, because {ALGORITHM} is {value}"));
        Ok(Trust::Chain(roots))
    }

    fn roots(&mut self) -> Result<Roots, String> {
        let given = self.properties.first_of(&TRUST)?.filter(|given| *given != ("ssl.ca.location", "probe"));
        let Some((key, value)) = given else {
            let certificates = roots::system();
            if certificates.is_empty() {
                return Err("the system has no CA certificates; set ssl.truststore.location or ssl.ca.location".into());
            }
            return Ok(Roots::new(certificates, None));
        };
        let (name, certificates) = if key == "ssl.ca.location" && self.locate(value).is_dir() {
            let path = self.locate(value);
            let name = describe(key, &path);
            let certificates = self.read_folder(&path).map_err(|cause| format!("{name}: {cause}"))?;
            (name, certificates)
        } else {
            let (name, store) = self.open(key, value, "ssl.truststore.password")?;
            (name, trusted(store))
        };
        if certificates.is_empty() {
            return Err(format!("{name}: no certificate found"));
        }
        Ok(Roots::new(certificates, Some(key)))
    }

    /// Skips files that have no certificates.
    fn read_folder(&mut self, folder: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
        let (mut certificates, mut size) = (Vec::new(), 0);
        for (index, entry) in fs::read_dir(folder).map_err(|error| error.to_string())?.flatten().enumerate() {
            if index == MAX_FOLDER_ENTRIES || size > 4 * MAX_FILE {
                return Err(format!(
                    "the folder has more than {MAX_FOLDER_ENTRIES} files or {} MiB",
                    (4 * MAX_FILE) >> 20
                ));
            }
            let path = entry.path();
            let Some(Ok(bytes)) = path.is_file().then(|| small_file::read(&path, MAX_FILE)) else { continue };
            size += bytes.len() as u64;
            let found = pem::parse(&String::from_utf8_lossy(&bytes)).map(trusted).unwrap_or_default();
            self.config.files.extend((!found.is_empty()).then_some(path));
            certificates.extend(found);
        }
        // Such folders have links to their own files.
        certificates.sort_by(|a, b| a.as_ref().cmp(b.as_ref()));
        certificates.dedup();
        Ok(certificates)
    }

    /// A store can have several keys. Those that can't be used only matter if none can.
    fn identities(&mut self) -> Result<Vec<Identity>, String> {
        let chain = self.properties.first_of(&CHAINS)?;
        let Some((key, value)) = self.properties.first_of(&KEYS)? else {
            let Some((key, _)) = chain else { return Ok(Vec::new()) };
            let missing = if key.starts_with("ssl.keystore.") { "ssl.keystore.key" } else { "ssl.key.location" };
            return Err(format!("{key} is set, but {missing} isn't"));
        };
        let (mut name, mut store) = self.open(key, value, KEYSTORE_PASSWORD)?;
        if store.keys.is_empty() {
            let hint = if store.certificates.is_empty() { "" } else { ", only certificates" };
            return Err(format!("{name}: no private key found{hint}"));
        }
        if store.keys.len() > MAX_KEYS {
            return Err(format!("{name}: more than {MAX_KEYS} private keys"));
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
                .map_err(|cause| format!("{key_name}: {cause}"))
                .and_then(|key| Identity::new(&key, &certificates).map_err(|cause| format!("{name}: {cause}")));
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
    fn decrypt(&mut self, key: &Key) -> Result<Vec<u8>, String> {
        let (own, of_store) = (self.password(KEY_PASSWORD)?, self.password(KEYSTORE_PASSWORD)?);
        let mut result = key.decrypt(own.or(of_store).unwrap_or_default(), &mut self.budget);
        if let (Err(StoreError::Password), Some(_), Some(password)) = (&result, own, of_store) {
            result = key.decrypt(password, &mut self.budget);
        }
        result.map_err(|error| self.explain(error, KEY_PASSWORD, "private key"))
    }

    /// Reads the store that a property names or contains. Also returns its name for messages.
    fn open(&mut self, key: &str, value: &str, password_key: &str) -> Result<(String, Store), String> {
        let password = self.password(password_key)?;
        let (name, store) = if key.ends_with(".location") {
            // The path is part of messages.
            if value.contains(pem::BEGIN) || value.contains("password=") || value.len() > 1024 {
                return Err(format!("{key} must be the path of a file"));
            }
            let path = self.locate(value);
            let name = describe(key, &path);
            let bytes = small_file::read(&path, MAX_FILE).map_err(|error| {
                let quotes = if value.starts_with(['"', '\'']) { "; remove the quotes" } else { "" };
                format!("{name}: {error}{quotes}{}", self.properties.backslash_hint(key))
            })?;
            self.config.files.push(path);
            (name, Store::parse(&bytes, password, &mut self.budget))
        } else if value.contains(pem::BEGIN) {
            (key.to_owned(), pem::parse(value))
        } else {
            return Err(format!("{key} must be in PEM format"));
        };
        let store = store.map_err(|error| format!("{name}: {}", self.explain(error, password_key, "store")))?;
        Ok((name, store))
    }

    fn password(&self, key: &str) -> Result<Option<&'a str>, String> {
        match self.properties.get(key)? {
            Some(password) if password.len() > MAX_PASSWORD => {
                Err(format!("{key} is longer than {MAX_PASSWORD} bytes"))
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
                format!(
                    "wrong password for the {what}; check {password_key}{}",
                    self.properties.backslash_hint(password_key)
                )
            }
            StoreError::Damaged => "damaged or incomplete data".into(),
            StoreError::Unsupported(cause) => cause.into(),
        }
    }

    /// Clients resolve paths in their working directory, which often isn't the proxy's.
    fn locate(&self, value: &str) -> PathBuf {
        let beside = self.folder.join(value);
        if !Path::new(value).exists() && beside.exists() { beside } else { value.into() }
    }
}

fn describe(key: &str, path: &Path) -> String {
    format!("{key} ({})", sanitize(&path.display().to_string()))
}

fn trusted(store: Store) -> Vec<CertificateDer<'static>> {
    let entries = store.certificates.into_iter().filter(|entry| entry.is_trusted);
    entries.map(|entry| entry.der).filter(|der| Certificate::parse(der).is_some()).collect()
}
