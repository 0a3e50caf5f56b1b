//! Reads Java's JKS format.

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY as SHA1, SHA1_OUTPUT_LEN};

use super::contents::{Entry, Key, KeyData, OrDamaged, Store, StoreError};
use super::encryption::{hash, utf16};

const KEY_ENTRY: u32 = 1;
const CERTIFICATE_ENTRY: u32 = 2;

pub(super) fn parse(bytes: &[u8], password: Option<&str>) -> Result<Store, StoreError> {
    let mut input = Input(bytes);
    let store = entries(&mut input).or_damaged()?;
    let (content, _) = bytes.split_at(bytes.len() - input.0.len());
    let checksum = input.take(SHA1_OUTPUT_LEN).or_damaged()?;
    if password
        .is_some_and(|password| hash(&SHA1, &[&utf16(password), b"Mighty Aphrodite", content]).as_ref() != checksum)
    {
        return Err(StoreError::Password);
    }
    Ok(store)
}

fn entries(input: &mut Input<'_>) -> Option<Store> {
    let mut store = Store::default();
    let (_magic, version) = (input.number()?, input.number().filter(|version| matches!(version, 1 | 2))?);
    for index in 0..input.number()? {
        let (kind, _alias, _date) = (input.number()?, input.text()?, input.take(8)?);
        let (count, key_id) = match kind {
            KEY_ENTRY => {
                let id = Some(index.to_be_bytes().to_vec());
                store.keys.push(Key { data: KeyData::Encrypted(input.bytes()?.to_vec()), id: id.clone() });
                (input.number()?, id)
            }
            CERTIFICATE_ENTRY => (1, None),
            _ => return None,
        };
        for position in 0..count {
            if version == 2 {
                input.text()?;
            }
            let der = input.bytes()?.to_vec().into();
            store.certificates.push(Entry { der, is_trusted: position == 0, key_id: key_id.clone() });
        }
    }
    Some(store)
}

struct Input<'a>(&'a [u8]);

impl<'a> Input<'a> {
    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        self.0.split_off(..length)
    }

    fn number(&mut self) -> Option<u32> {
        Some(u32::from_be_bytes(self.take(4)?.try_into().ok()?))
    }

    fn text(&mut self) -> Option<&'a [u8]> {
        let length = u16::from_be_bytes(self.take(2)?.try_into().ok()?);
        self.take(length.into())
    }

    fn bytes(&mut self) -> Option<&'a [u8]> {
        let length = self.number()?;
        self.take(length as usize)
    }
}
