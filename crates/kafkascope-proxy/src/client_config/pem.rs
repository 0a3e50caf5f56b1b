//! Reads the certificates and keys in PEM text.

use kafkascope_os::trust::der::{Der, SEQUENCE};
use kafkascope_os::trust::pem;
use kafkascope_os::trust::pem::{Layout, Sections};

use super::contents::{Entry, Key, KeyData, OrDamaged, Store, StoreError};

pub(super) fn parse(text: &str, layout: Layout) -> Result<Store, StoreError> {
    let sections = Sections::parse(text, layout).or_damaged()?;
    let mut store = Store { has_skipped: sections.has_skipped, ..Store::default() };
    for (label, body) in &sections.all {
        let data = match label.as_str() {
            _ if pem::is_certificate(label) => {
                store.certificates.push(Entry { der: decode(body)?.into(), is_trusted: true, key_id: None });
                continue;
            }
            "ENCRYPTED PRIVATE KEY" => KeyData::Encrypted(decode(body)?),
            _ if label.ends_with("PRIVATE KEY") => match body.split_once("DEK-Info:") {
                Some((_, rest)) => {
                    let (info, body) = rest.trim_start().split_once(char::is_whitespace).or_damaged()?;
                    KeyData::Traditional { info: info.to_owned(), bytes: decode(body)? }
                }
                None => KeyData::Plain(decode(body)?),
            },
            _ => continue,
        };
        store.keys.push(Key { data, id: None });
    }
    for entry in &store.certificates {
        Der(&entry.der).take(SEQUENCE).or_damaged()?;
    }
    Ok(store)
}

fn decode(body: &str) -> Result<Vec<u8>, StoreError> {
    pem::decode(body).or_damaged()
}
