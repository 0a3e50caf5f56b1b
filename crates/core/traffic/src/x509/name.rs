//! Distinguished names, such as `O=Shop, CN=kafka-0`.

use std::fmt;

use crate::x509::der::{Der, SEQUENCE, SET, Value};
use crate::x509::oid;

// The numbers of the string types.
const OBJECT_DESCRIPTOR: u32 = 7;
const UTF8: u32 = 12;
const NUMERIC: u32 = 18;
const PRINTABLE: u32 = 19;
const T61: u32 = 20;
const VIDEOTEX: u32 = 21;
const IA5: u32 = 22;
const GRAPHIC: u32 = 25;
const VISIBLE: u32 = 26;
const GENERAL: u32 = 27;
const UNIVERSAL: u32 = 28;
const BMP: u32 = 30;

/// The subject or the issuer of a certificate.
pub struct Name<'a> {
    /// It ends before the first invalid part, and then isn't a valid encoding itself.
    pub encoded: &'a [u8],
    /// The relative distinguished names. Each has at least one attribute.
    parts: Vec<Vec<Attribute<'a>>>,
}

/// An `AttributeTypeAndValue`.
pub struct Attribute<'a> {
    id: &'a [u8],
    value: Value<'a>,
}

impl<'a> Name<'a> {
    pub(super) fn read(input: &mut Der<'a>) -> Option<Self> {
        let start = *input;
        let mut list = input.container(SEQUENCE)?;
        let parts = std::iter::from_fn(|| list.attempt(read_part)).collect();
        // Leaving out what is unreadable makes the encoding invalid, so that a verifier refuses the name.
        Some(Self { encoded: input.read_since(start).strip_suffix(list.0)?, parts })
    }

    pub fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    /// The attributes of one type, in order.
    pub fn attributes(&self, id: &'static [u8]) -> impl Iterator<Item = &Attribute<'a>> {
        self.parts.iter().flatten().filter(move |attribute| attribute.id == id)
    }
}

fn read_part<'a>(input: &mut Der<'a>) -> Option<Vec<Attribute<'a>>> {
    let mut set = input.container(SET)?;
    let attributes: Vec<_> = std::iter::from_fn(|| Attribute::read(&mut set)).collect();
    if attributes.is_empty() { None } else { Some(attributes) }
}

impl<'a> Attribute<'a> {
    fn read(input: &mut Der<'a>) -> Option<Self> {
        let mut fields = input.container(SEQUENCE)?;
        Some(Self { id: fields.identifier()?, value: fields.value()? })
    }

    pub fn bytes(&self) -> &'a [u8] {
        self.value.content
    }

    /// See [`text`].
    pub fn text(&self) -> Option<String> {
        text(self.value.tag.number, self.bytes())
    }

    /// Its text, if its type is UTF-8 or a subset of ASCII.
    pub fn as_str(&self) -> Option<&'a str> {
        match self.value.tag.number {
            UTF8 | NUMERIC | PRINTABLE | IA5 => str::from_utf8(self.bytes()).ok(),
            _ => None,
        }
    }
}

/// Decodes the string types that OpenSSL compares as text. `number` is that of the tag.
pub fn text(number: u32, bytes: &[u8]) -> Option<String> {
    let characters = |width| {
        let code = |unit: &[u8]| unit.iter().fold(0, |sum, byte| sum << 8 | u32::from(*byte));
        bytes.chunks(width).map(|unit| char::from_u32(code(unit))).collect()
    };
    match number {
        UTF8 => String::from_utf8(bytes.to_vec()).ok(),
        PRINTABLE | T61 | IA5 | VISIBLE => characters(1),
        BMP => characters(2),
        UNIVERSAL => characters(4),
        _ => None,
    }
}

/// The text may have control characters.
impl fmt::Display for Name<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let part = |part: &Vec<Attribute<'_>>| part.iter().map(ToString::to_string).collect::<Vec<_>>().join(" + ");
        f.write_str(&self.parts.iter().map(part).collect::<Vec<_>>().join(", "))
    }
}

impl fmt::Display for Attribute<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let id = oid::dotted(self.id);
        write!(f, "{}=", label(&id).unwrap_or(&id))?;
        // Many issuers put UTF-8 into types that have another character set.
        let may_be_utf8 = matches!(
            self.value.tag.number,
            OBJECT_DESCRIPTOR | NUMERIC | PRINTABLE | T61 | VIDEOTEX | IA5 | GRAPHIC | VISIBLE | GENERAL
        );
        if may_be_utf8 && let Ok(text) = str::from_utf8(self.bytes()) {
            return f.write_str(text);
        }
        match self.text() {
            Some(text) => f.write_str(&text),
            None => self.bytes().iter().try_for_each(|byte| write!(f, "{byte:02X}")),
        }
    }
}

/// The usual name of an attribute's type.
fn label(id: &str) -> Option<&'static str> {
    Some(match id {
        "2.5.4.3" => "CN",
        "2.5.4.4" => "surname",
        "2.5.4.5" => "serialNumber",
        "2.5.4.6" => "C",
        "2.5.4.7" => "L",
        "2.5.4.8" => "ST",
        "2.5.4.9" => "streetAddress",
        "2.5.4.10" => "O",
        "2.5.4.11" => "OU",
        "2.5.4.12" => "title",
        "2.5.4.13" => "description",
        "2.5.4.15" => "businessCategory",
        "2.5.4.17" => "postalCode",
        "2.5.4.41" => "name",
        "2.5.4.42" => "givenName",
        "2.5.4.43" => "initials",
        "2.5.4.46" => "dnQualifier",
        "2.5.4.97" => "organizationIdentifier",
        "0.9.2342.19200300.100.1.1" => "uid",
        "0.9.2342.19200300.100.1.25" => "DC",
        "1.2.840.113549.1.9.1" => "Email",
        _ => return None,
    })
}
