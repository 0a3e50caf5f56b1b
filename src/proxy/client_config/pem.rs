//! Reads PEM, also without its line breaks, as it is in the value of a property.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use super::store::{Entry, Key, KeyData, OrDamaged, Store, StoreError};
use crate::proxy::upstream::der::{Der, SEQUENCE};

pub(super) const BEGIN: &str = "-----BEGIN ";

pub(super) fn parse(text: &str) -> Result<Store, StoreError> {
    let mut store = Store::default();
    // Files for librdkafka have no other way to write a line break.
    let text = text.replace("\\r", " ").replace("\\n", " ");
    for section in text.split(BEGIN).skip(1) {
        let (label, rest) = section.split_once("-----").or_damaged()?;
        let (body, _) = rest.split_once("-----END ").or_damaged()?;
        let data = match label {
            "CERTIFICATE" | "X509 CERTIFICATE" => {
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
    STANDARD.decode(body.split_whitespace().collect::<String>()).ok().or_damaged()
}
