//! Reads X.509 certificates (RFC 5280, section 4): those in captured handshakes, and those that are verified.
//!
//! Only [`host`] judges. Reading tolerates more than DER allows: negative serial numbers, any characters in strings, lengths
//! that aren't minimal, a wrong class in most tags, and further values at the end of a sequence. Signatures are checked
//! on the original bytes, so none of this changes what an issuer has signed.
#![expect(missing_docs, reason = "it has no users outside of the workspace")]

pub mod extension;
pub mod host;
pub mod name;
pub mod oid;
#[cfg(test)]
mod tests;
mod time;

pub use kafkascope_base::der;

use self::der::{BIT_STRING, CONSTRUCTED, CONTEXT_SPECIFIC, Der, INTEGER, SEQUENCE, Value};
use self::extension::Extension;
use self::name::Name;

/// The fields of a certificate.
pub struct X509<'a> {
    /// The encoded `TBSCertificate`, which is what the issuer has signed.
    pub signed: &'a [u8],
    /// As it is encoded: 0 for version 1, and 2 for version 3.
    pub version: u32,
    pub serial: &'a [u8],
    /// The copy of `signature_algorithm` that the signature covers.
    pub signed_algorithm: Algorithm<'a>,
    pub issuer: Name<'a>,
    /// In seconds since 1970.
    pub not_before: i64,
    /// In seconds since 1970.
    pub not_after: i64,
    pub subject: Name<'a>,
    pub public_key: PublicKey<'a>,
    pub extensions: Vec<Extension<'a>>,
    pub signature_algorithm: Algorithm<'a>,
    pub signature: Bits<'a>,
}

/// An `AlgorithmIdentifier`.
#[derive(PartialEq, Eq)]
pub struct Algorithm<'a> {
    pub id: &'a [u8],
    parameters: Option<Value<'a>>,
}

/// A `SubjectPublicKeyInfo`.
pub struct PublicKey<'a> {
    /// The algorithm and the key, in their sequence.
    pub encoded: &'a [u8],
    pub algorithm: Algorithm<'a>,
    pub key: &'a [u8],
}

/// A `BIT STRING`.
pub struct Bits<'a> {
    /// The number of bits at the end of the last byte that aren't part of it.
    pub unused: u8,
    pub bytes: &'a [u8],
}

impl<'a> X509<'a> {
    /// Reads the next value as a certificate. An extension with an invalid value doesn't make this fail.
    pub fn read(input: &mut Der<'a>) -> Option<Self> {
        let mut certificate = input.container(SEQUENCE)?;
        let start = certificate;
        let mut fields = certificate.container(SEQUENCE)?;
        let signed = certificate.read_since(start);

        let version = read_version(&mut fields)?;
        let serial = read_serial(&mut fields)?;
        let signed_algorithm = Algorithm::read(&mut fields)?;
        let issuer = Name::read(&mut fields)?;
        let mut validity = fields.container(SEQUENCE)?;
        let not_before = time::read(&mut validity)?;
        let not_after = time::read(&mut validity)?;
        let subject = Name::read(&mut fields)?;
        let public_key = PublicKey::read(&mut fields)?;
        skip_unique_ids(&mut fields)?;
        let extensions = read_extensions(fields)?;

        Some(Self {
            signed,
            version,
            serial,
            signed_algorithm,
            issuer,
            not_before,
            not_after,
            subject,
            public_key,
            extensions,
            signature_algorithm: Algorithm::read(&mut certificate)?,
            signature: Bits::read(&mut certificate)?,
        })
    }

    /// The extension with this identifier. `None` if there are several, because it is unknown which one counts.
    pub fn only_extension(&self, id: &[u8]) -> Option<&Extension<'a>> {
        let mut matching = self.extensions.iter().filter(|extension| extension.id == id);
        let first = matching.next();
        if matching.next().is_some() { None } else { first }
    }
}

impl<'a> Algorithm<'a> {
    fn read(input: &mut Der<'a>) -> Option<Self> {
        let mut fields = input.container(SEQUENCE)?;
        let id = fields.identifier()?;
        let parameters = if fields.is_empty() { None } else { Some(fields.value()?) };
        Some(Self { id, parameters })
    }
}

impl<'a> PublicKey<'a> {
    fn read(input: &mut Der<'a>) -> Option<Self> {
        let start = *input;
        let mut fields = input.container(SEQUENCE)?;
        let algorithm = Algorithm::read(&mut fields)?;
        let key = Bits::read(&mut fields)?.bytes;
        // Leaving out surplus values makes the encoding invalid, so that such a key verifies no signature.
        let encoded = input.read_since(start).strip_suffix(fields.0)?;
        Some(Self { encoded, algorithm, key })
    }
}

impl<'a> Bits<'a> {
    fn read(input: &mut Der<'a>) -> Option<Self> {
        let (&unused, bytes) = input.primitive(BIT_STRING)?.split_first()?;
        let zeros = bytes.last().map_or(0, |last| last.trailing_zeros());
        (zeros >= u32::from(unused)).then_some(Self { unused, bytes })
    }
}

/// Certificates of version 1 leave it out.
fn read_version(fields: &mut Der<'_>) -> Option<u32> {
    let Some(version) = fields.value_of(CONTEXT_SPECIFIC) else { return Some(0) };
    if !version.tag.is_context_specific() {
        return None;
    }
    Der(version.content).minimal_number()
}

/// Unlike other fields, it may have an indefinite length.
fn read_serial<'a>(fields: &mut Der<'a>) -> Option<&'a [u8]> {
    fields.take(INTEGER | CONSTRUCTED).or_else(|| Some(fields.value_of(INTEGER)?.content))
}

/// Skips `issuerUniqueID` and `subjectUniqueID`. Both are optional strings of bits.
fn skip_unique_ids(fields: &mut Der<'_>) -> Option<()> {
    for tag in [CONTEXT_SPECIFIC + 1, CONTEXT_SPECIFIC + 2] {
        if let Some(id) = fields.value_of(tag)
            && (!id.tag.is_context_specific() || id.content.is_empty())
        {
            return None;
        }
    }
    Some(())
}

/// The list of extensions is optional, and must be all that is left of the fields.
fn read_extensions(mut fields: Der<'_>) -> Option<Vec<Extension<'_>>> {
    let mut extensions = Vec::new();
    if fields.is_empty() {
        return Some(extensions);
    }
    // The length of the outer tag is ignored: the list has its own, and nothing may follow it.
    let (tag, _) = fields.header()?;
    let mut list = fields.container(SEQUENCE)?;
    if !tag.has_number_of(CONTEXT_SPECIFIC + 3) || !fields.is_empty() {
        return None;
    }
    while !list.is_empty() {
        extensions.push(Extension::read(&mut list)?);
    }
    Some(extensions)
}
