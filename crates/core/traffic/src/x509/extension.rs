//! The extensions of a certificate (RFC 5280, section 4.2), as far as they decide whether a TLS server may use it.

use crate::x509::der::{
    BIT_STRING, BOOLEAN, CONTEXT_SPECIFIC, Der, INTEGER, OCTET_STRING, SEQUENCE, Value, big_endian, unsigned,
};
use crate::x509::oid;

pub struct Extension<'a> {
    pub id: &'a [u8],
    pub is_critical: bool,
    /// The encoded value.
    pub value: &'a [u8],
    pub content: Content<'a>,
}

/// What an extension says.
pub enum Content<'a> {
    SubjectKeyIdentifier(&'a [u8]),
    AuthorityKeyIdentifier {
        key: Option<&'a [u8]>,
        serial: Option<&'a [u8]>,
    },
    KeyUsage(KeyUsage),
    ExtendedKeyUsage {
        has_server_auth: bool,
        has_any_purpose: bool,
    },
    NetscapeCertType {
        is_for_servers: bool,
    },
    /// Each value is a `GeneralName`.
    SubjectAltName(Vec<Value<'a>>),
    BasicConstraints {
        is_ca: bool,
        path_length: Option<u32>,
    },
    /// The verifier reads the subtrees itself.
    NameConstraints,
    CertificatePolicies {
        has_qualifiers: bool,
    },
    PolicyMappings,
    PolicyConstraints {
        requires_explicit_policy: bool,
    },
    InhibitAnyPolicy,
    CrlDistributionPoints,
    /// It is none of the above.
    Other,
    /// It is one of the above, but its value can't be read.
    Invalid,
}

/// The first eight bits of a key usage.
#[derive(Clone, Copy)]
pub struct KeyUsage(u8);

impl KeyUsage {
    pub fn has_digital_signature(self) -> bool {
        self.has_bit(0)
    }

    pub fn has_key_encipherment(self) -> bool {
        self.has_bit(2)
    }

    pub fn has_key_agreement(self) -> bool {
        self.has_bit(4)
    }

    pub fn has_key_cert_sign(self) -> bool {
        self.has_bit(5)
    }

    /// ASN.1 counts bits from the highest one.
    fn has_bit(self, number: u8) -> bool {
        self.0 & (0x80 >> number) != 0
    }
}

impl<'a> Extension<'a> {
    pub(super) fn read(input: &mut Der<'a>) -> Option<Self> {
        let mut fields = input.container(SEQUENCE)?;
        let id = fields.identifier()?;
        let is_critical = match fields.value_of(BOOLEAN) {
            Some(flag) => boolean(flag.content)?,
            None => false,
        };
        let value = fields.primitive(OCTET_STRING)?;
        let content = read_content(id, Der(value)).unwrap_or(Content::Invalid);
        Some(Self { id, is_critical, value, content })
    }
}

fn read_content<'a>(id: &[u8], mut value: Der<'a>) -> Option<Content<'a>> {
    match id {
        oid::SUBJECT_KEY_IDENTIFIER => value.primitive(OCTET_STRING).map(Content::SubjectKeyIdentifier),
        oid::AUTHORITY_KEY_IDENTIFIER => value.container(SEQUENCE).map(authority_key_identifier),
        oid::KEY_USAGE => Some(Content::KeyUsage(KeyUsage(flags(value)?.first().copied().unwrap_or(0)))),
        oid::EXTENDED_KEY_USAGE => extended_key_usage(value),
        oid::NETSCAPE_CERT_TYPE => netscape_cert_type(value),
        oid::SUBJECT_ALT_NAME => list_of(value, general_name).map(Content::SubjectAltName),
        oid::BASIC_CONSTRAINTS => basic_constraints(value),
        oid::NAME_CONSTRAINTS => value.container(SEQUENCE).and(Some(Content::NameConstraints)),
        oid::CERTIFICATE_POLICIES => Some(Content::CertificatePolicies {
            has_qualifiers: list_of(value, policy_has_qualifiers)?.contains(&true),
        }),
        oid::POLICY_MAPPINGS => list_of(value, policy_mapping).and(Some(Content::PolicyMappings)),
        oid::POLICY_CONSTRAINTS => policy_constraints(value.container(SEQUENCE)?),
        oid::INHIBIT_ANY_POLICY => value.minimal_number().and(Some(Content::InhibitAnyPolicy)),
        oid::CRL_DISTRIBUTION_POINTS => {
            list_of(value, |points| points.container(SEQUENCE)).and(Some(Content::CrlDistributionPoints))
        }
        _ => Some(Content::Other),
    }
}

/// Reads a `SEQUENCE OF`. All its elements must be valid.
fn list_of<'a, T>(mut value: Der<'a>, read: fn(&mut Der<'a>) -> Option<T>) -> Option<Vec<T>> {
    let mut list = value.container(SEQUENCE)?;
    let mut elements = Vec::new();
    while !list.is_empty() {
        elements.push(read(&mut list)?);
    }
    Some(elements)
}

fn boolean(content: &[u8]) -> Option<bool> {
    if let [byte] = content { Some(*byte != 0) } else { None }
}

/// The bytes of a string of named bits. The unused bits must be zero.
fn flags(mut value: Der<'_>) -> Option<&[u8]> {
    let (&unused, bytes) = value.primitive(BIT_STRING)?.split_first()?;
    let zeros = bytes.last().map_or(u8::BITS, |last| last.trailing_zeros());
    (unused < 8 && zeros >= u32::from(unused)).then_some(bytes)
}

/// Reads an integer with an implicit tag. It must not be empty, or have leading zeros.
fn tagged_integer<'a>(fields: &mut Der<'a>, tag: u8) -> Option<&'a [u8]> {
    match fields.value_of(tag)?.content {
        [] | [0, 0..0x80, ..] => None,
        integer => Some(integer),
    }
}

fn authority_key_identifier(mut fields: Der<'_>) -> Content<'_> {
    let key = fields.value_of(CONTEXT_SPECIFIC).map(|key| key.content);
    let _optional_issuer = fields.value_of(CONTEXT_SPECIFIC + 1);
    Content::AuthorityKeyIdentifier { key, serial: tagged_integer(&mut fields, CONTEXT_SPECIFIC + 2) }
}

fn extended_key_usage(value: Der<'_>) -> Option<Content<'_>> {
    let purposes = list_of(value, Der::identifier)?;
    Some(Content::ExtendedKeyUsage {
        has_server_auth: purposes.contains(&oid::SERVER_AUTH),
        has_any_purpose: purposes.contains(&oid::ANY_PURPOSE),
    })
}

fn netscape_cert_type(value: Der<'_>) -> Option<Content<'_>> {
    const SSL_SERVER: u8 = 0x40;
    let [types] = flags(value)? else { return None };
    Some(Content::NetscapeCertType { is_for_servers: types & SSL_SERVER != 0 })
}

fn general_name<'a>(names: &mut Der<'a>) -> Option<Value<'a>> {
    names.value().filter(|name| name.tag.is_context_specific())
}

fn basic_constraints(mut value: Der<'_>) -> Option<Content<'_>> {
    let sequence = value.value_of(SEQUENCE).filter(|sequence| sequence.tag.is_constructed())?;
    let mut fields = Der(sequence.content);
    let is_ca = match fields.attempt(|fields| fields.value_of(BOOLEAN).filter(|flag| flag.tag.is_universal())) {
        Some(flag) => boolean(flag.content)?,
        None => false,
    };
    let path_length = if fields.is_empty() { None } else { Some(path_length(fields.value()?)?) };
    fields.is_empty().then_some(Content::BasicConstraints { is_ca, path_length })
}

/// It should be an integer, but the other types that can hold a number are tolerated.
fn path_length(value: Value<'_>) -> Option<u32> {
    const ENUMERATED: u8 = 0x0a;
    let Value { tag, content } = value;
    if !tag.is_universal() {
        return None;
    }
    if tag.has_number_of(INTEGER) {
        return unsigned(content);
    }
    if tag.is_constructed() {
        return None;
    }
    if tag.has_number_of(ENUMERATED) {
        return big_endian(content);
    }
    if !tag.has_number_of(BIT_STRING) {
        return None;
    }
    let (&unused, bits) = content.split_first()?;
    if usize::from(unused) > 8 * bits.len() {
        return None;
    }
    Some(big_endian(bits)?.unbounded_shr(unused.into()))
}

/// Reads a `PolicyInformation`. Qualifiers that can't be read count as absent.
fn policy_has_qualifiers(policies: &mut Der<'_>) -> Option<bool> {
    let mut policy = policies.container(SEQUENCE)?;
    policy.identifier()?;
    let first_qualifier = policy.container(SEQUENCE).and_then(|mut qualifiers| qualifiers.container(SEQUENCE));
    Some(first_qualifier.is_some_and(|mut qualifier| qualifier.identifier().is_some()))
}

/// Reads the policies of the issuer and of the subject.
fn policy_mapping<'a>(mappings: &mut Der<'a>) -> Option<[&'a [u8]; 2]> {
    let mut policies = mappings.container(SEQUENCE)?;
    Some([policies.identifier()?, policies.identifier()?])
}

fn policy_constraints(mut fields: Der<'_>) -> Option<Content<'_>> {
    let mut optional = |tag| fields.attempt(|fields| unsigned(tagged_integer(fields, tag)?));
    let requires_explicit_policy = optional(CONTEXT_SPECIFIC).is_some();
    let _inhibit_policy_mapping = optional(CONTEXT_SPECIFIC + 1);
    fields.is_empty().then_some(Content::PolicyConstraints { requires_explicit_policy })
}
