//! Reads the certificates and keys in PEM text.

use kafkascope_certificates::der::{Der, SEQUENCE};
use kafkascope_certificates::pem::{CIPHER_HEADER, Layout, Pem, Sections};

use super::contents::{Entry, Key, KeyData, OrDamaged, Store, StoreError};

pub(super) fn parse(text: &str, layout: Layout) -> Result<Store, StoreError> {
    let sections = Sections::parse(text, layout).or_damaged()?;
    let mut store = Store { has_skipped: sections.has_skipped, ..Store::default() };
    for section in &sections.all {
        if section.is_certificate() {
            let der = section.decode().or_damaged()?.into_contents().into();
            store.certificates.push(Entry { der, is_trusted: true, key_id: None });
        } else if section.label.ends_with("PRIVATE KEY") {
            store.keys.push(Key { data: key_data(section.decode().or_damaged()?), id: None });
        }
    }
    for entry in &store.certificates {
        Der(&entry.der).take(SEQUENCE).or_damaged()?;
    }
    Ok(store)
}

fn key_data(key: Pem) -> KeyData {
    match key.headers().get(CIPHER_HEADER).map(str::to_owned) {
        _ if key.tag() == "ENCRYPTED PRIVATE KEY" => KeyData::Encrypted(key.into_contents()),
        Some(info) => KeyData::Traditional { info, bytes: key.into_contents() },
        None => KeyData::Plain(key.into_contents()),
    }
}
