//! Reads stores and properties for the fuzz targets: without files, and with few iterations of key derivation.

use std::path::Path;

use kafkascope_certificates::Roots;
use kafkascope_certificates::pem::Layout;

use super::contents::Store;
use super::encryption::Budget;
use super::login::Login;
use super::{ClientConfig, Purpose, Redirect, SettingsFile, Sources};
use crate::upstream::identity::Identity;

const BUDGET: Budget = Budget(2500);

/// Reads a store in any format. For each key that can be decrypted, returns whether it can be used, or why not.
pub fn read_store(bytes: &[u8], password: &str) -> Vec<Result<(), String>> {
    let mut outcomes = Vec::new();
    // Without a password, changed stores get past their checksum.
    for (store_password, layout) in [(Some(password), Layout::Lines), (None, Layout::Free)] {
        let budget = &mut { BUDGET };
        let Ok(store) = Store::parse(bytes, store_password, layout, budget) else { continue };
        let certificates: Vec<_> = store.certificates.iter().map(|entry| entry.der.clone()).collect();
        Roots::new(&certificates, "");
        let keys = store.keys.iter().filter_map(|key| key.decrypt(password, budget).ok());
        outcomes.extend(keys.map(|key| Identity::new(&key, &Vec::from_iter(&certificates)).map(drop)));
    }
    outcomes
}

/// Returns the warnings or the error. Settings aren't applied if that could read a file or the CAs of the system.
pub fn read_properties(bytes: &[u8]) -> Result<Vec<String>, String> {
    let file = SettingsFile::parse(Path::new("file"), bytes.to_vec())?;
    file.edited(&Redirect { bootstrap: "proxy:1".into(), protocol: Some("PLAINTEXT") });
    let sources = Sources { file: Some(&file), environment: Some(&[]), ..Sources::default() };
    let properties = sources.merge(&file.properties()?.0);
    let has = |key| properties.raw(key).is_some_and(|value| !value.is_empty());
    let has_tls = properties.raw("security.protocol").is_some_and(|name| name.to_ascii_uppercase().ends_with("SSL"));
    let needs_system = has_tls && !has("ssl.ca.pem") && !has("ssl.truststore.certificates");
    if needs_system || properties.keys().any(|key| key.ends_with(".location")) {
        return Ok(Vec::new());
    }
    let mut texts = ClientConfig::from_properties(&properties, Purpose::Forwarding, Path::new(""), BUDGET)?.warnings;
    texts.extend(Login::read(&properties).err().map(String::from));
    Ok(texts)
}
