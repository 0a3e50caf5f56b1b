//! Grammar of the SASL tokens that consist of delimited text. Names and prefixes of the fields come from the schemas.

use std::fmt::Write;

use arrayvec::ArrayString;
use base64::Engine;
use base64::alphabet;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use kafkascope_base::text::display_text;
use serde::de::IgnoredAny;

use super::array::StructArray;
use super::walk::{Halt, Walker};
use super::{FaultKind, Member, Part, Scope, Visitor};
use crate::protocol::{Field, Plan, Sensitivity};
use crate::wire::Bytes;

/// Longer tokens are not decoded. Brokers reject them (`sasl.server.max.receive.size`).
pub const MAX_TOKEN: usize = 512 << 10;

/// Separator between key-value pairs in OAUTHBEARER (RFC 7628).
const PAIR_SEPARATOR: u8 = 1;

/// The input of a token parser.
struct TokenReader<'b> {
    /// Input that has not been reported.
    input: Bytes<'b>,
    /// Number of bytes at its start that have been read as delimiters.
    delimiters: usize,
}

impl<'b> TokenReader<'b> {
    /// Input that has not been read.
    fn remaining(&self) -> &'b [u8] {
        self.input.as_slice().get(self.delimiters..).unwrap_or_default()
    }

    /// Reads a delimiter if it comes next.
    fn accept(&mut self, delimiter: &[u8]) -> bool {
        let is_next = self.remaining().starts_with(delimiter);
        self.delimiters += if is_next { delimiter.len() } else { 0 };
        is_next
    }

    /// Returns the bytes up to the next delimiter or the end, without reading them.
    fn peek_until(&self, delimiter: u8) -> &'b [u8] {
        self.remaining().split(|byte| *byte == delimiter).next().unwrap_or_default()
    }
}

impl<'p, V: Visitor<'p> + ?Sized> Walker<'_, 'p, V> {
    /// Decodes a complete token. Bytes that don't match the grammar remain in the input.
    pub(super) fn token(&mut self, input: &mut Bytes<'_>, plan: &'p Plan) -> Result<(), Halt> {
        if plan.is_kerberos_token() {
            return self.kerberos_token(input, plan);
        }
        let fields = plan.untagged(plan.top());
        let mut reader = TokenReader { input: *input, delimiters: 0 };
        let result = match (&*plan.name, fields) {
            ("SaslPlain", [authorization, user, password]) => self.plain(&mut reader, [authorization, user, password]),
            ("SaslScramClientFirst", [flag, authorization, attributes @ ..]) => self
                .gs2_header(&mut reader, flag, authorization)
                .and_then(|()| self.attributes(&mut reader, plan, attributes)),
            ("SaslScramServerFirst" | "SaslScramClientFinal" | "SaslScramServerFinal", attributes) => {
                self.attributes(&mut reader, plan, attributes)
            }
            ("SaslOauthbearer", [flag, authorization, pairs]) => {
                self.oauthbearer(&mut reader, plan, flag, authorization, pairs)
            }
            // Only brokers send errors, and JSON has no 0x01. So this is a client's token with a wrong first byte.
            ("SaslOauthbearerError", [error]) if self.is_request || reader.remaining().contains(&PAIR_SEPARATOR) => {
                self.unexpected(&mut reader, error, "a GS2 header from a client, or JSON from a broker")
            }
            (_, [all, ..]) => {
                let length = reader.remaining().len();
                self.emit_text(&mut reader, all, length)
            }
            (_, []) => Ok(()),
        };
        self.emit_delimiters(&mut reader);
        *input = reader.input;
        result
    }

    /// Decodes PLAIN (RFC 4616): authorization id, user and password, separated by NUL. Passwords can't contain NUL.
    fn plain(
        &mut self,
        reader: &mut TokenReader<'_>,
        [authorization, user, password]: [&'p Field; 3],
    ) -> Result<(), Halt> {
        // In `user NUL password NUL`, the password would pass for the user.
        if matches!(reader.remaining(), [1..=255, .., 0]) && reader.remaining().split(|byte| *byte == 0).count() == 3 {
            return self.unexpected(reader, password, "a password after the second NUL");
        }
        for field in [authorization, user] {
            let length = reader.peek_until(0).len();
            if reader.remaining().len() == length {
                return self.unexpected(reader, field, "a NUL after it");
            }
            if length > 0 || !field.nullable {
                self.emit_text(reader, field, length)?;
            }
            reader.accept(&[0]);
        }
        let length = reader.peek_until(0).len();
        self.emit_text(reader, password, length)
    }

    /// Decodes a GS2 header (RFC 5801): `n,,` or `n,a=user,`, with `y` or `p=channel` instead of `n` in some cases.
    fn gs2_header(
        &mut self,
        reader: &mut TokenReader<'_>,
        flag: &'p Field,
        authorization: &'p Field,
    ) -> Result<(), Halt> {
        let binding = reader.peek_until(b',');
        if !(matches!(binding, b"n" | b"y") || binding.starts_with(b"p=")) {
            return self.unexpected(reader, flag, "n, y or p=");
        }
        self.emit_text(reader, flag, binding.len())?;
        if !reader.accept(b",") {
            return self.unexpected(reader, authorization, "a comma");
        }
        if reader.remaining().first() != Some(&b',') {
            self.expect_prefix(reader, authorization)?;
            let length = reader.peek_until(b',').len();
            self.emit_text(reader, authorization, length)?;
        }
        if reader.accept(b",") { Ok(()) } else { self.unexpected(reader, authorization, "a comma after it") }
    }

    /// Decodes SCRAM attributes (RFC 5802): `n=user,r=nonce`, in the order of the fields.
    fn attributes(&mut self, reader: &mut TokenReader<'_>, plan: &'p Plan, fields: &'p [Field]) -> Result<(), Halt> {
        // Whether there was a comma, so another attribute must follow.
        let mut follows = true;
        for (index, field) in fields.iter().enumerate() {
            if let Some(list) = StructArray::new(plan, field) {
                let next = fields.get(index + 1).and_then(|next| next.prefix.as_deref());
                if follows && next.is_none_or(|next| !reader.remaining().starts_with(next.as_bytes())) {
                    follows = self.extensions(reader, list, next)?;
                }
                continue;
            }
            let prefix = field.prefix.as_deref().unwrap_or_default().as_bytes();
            if !(follows && reader.remaining().starts_with(prefix)) {
                if field.nullable {
                    continue;
                }
                return self.expect_prefix(reader, field);
            }
            reader.accept(prefix);
            let length = reader.peek_until(b',').len();
            self.emit_text(reader, field, length)?;
            follows = reader.accept(b",");
        }
        Ok(())
    }

    /// Decodes SCRAM extensions up to an attribute that starts with `next`. Returns whether there is one.
    fn extensions(
        &mut self,
        reader: &mut TokenReader<'_>,
        list: StructArray<'p>,
        next: Option<&str>,
    ) -> Result<bool, Halt> {
        let is_extension = |piece: &&[u8]| next.is_none_or(|next| !piece.starts_with(next.as_bytes()));
        let count = reader.remaining().split(|byte| *byte == b',').take_while(is_extension).count() as u32;
        self.list(reader, list, count, b",", |walker, reader| {
            let piece = reader.peek_until(b',');
            // Names consist of letters (RFC 5802). Anything else may be a secret with a damaged name.
            let length = piece.iter().take_while(|byte| byte.is_ascii_alphabetic()).count();
            if length == 0 || piece.get(length) != Some(&b'=') {
                return walker.unexpected(reader, list.named("Name")?, "a name followed by =");
            }
            walker.emit_text(reader, list.named("Name")?, length)?;
            reader.accept(b"=");
            walker.emit_text(reader, list.named("Value")?, piece.len() - length - 1)
        })?;
        Ok(reader.accept(b","))
    }

    /// Reports an array of `count` pairs and calls `read` for each of them.
    fn list<'b>(
        &mut self,
        reader: &mut TokenReader<'b>,
        list: StructArray<'p>,
        count: u32,
        separator: &[u8],
        read: impl Fn(&mut Self, &mut TokenReader<'b>) -> Result<(), Halt>,
    ) -> Result<(), Halt> {
        self.emit_delimiters(reader);
        let array = Scope::Array(Member::Field(list.field), list.element, Some(count));
        self.visitor.enter(array, reader.input.offset());
        let result = self.push_path(Member::Field(list.field), reader.input.offset()).and_then(|()| {
            let result = (0..count).try_for_each(|index| {
                let member = Member::Element(list.element, index);
                if index > 0 && reader.accept(separator) {
                    self.emit_delimiters(reader);
                }
                self.push_path(member, reader.input.offset())?;
                self.visitor.enter(Scope::Struct(member, list.structure), reader.input.offset());
                let result = read(self, reader);
                self.emit_delimiters(reader);
                self.visitor.leave(Scope::Struct(member, list.structure), reader.input.offset());
                self.path.pop();
                result
            });
            self.path.pop();
            result
        });
        self.visitor.leave(array, reader.input.offset());
        result
    }

    /// Decodes OAUTHBEARER (RFC 7628): a GS2 header, then `name=value` pairs separated and terminated by 0x01.
    fn oauthbearer(
        &mut self,
        reader: &mut TokenReader<'_>,
        plan: &'p Plan,
        flag: &'p Field,
        authorization: &'p Field,
        pairs: &'p Field,
    ) -> Result<(), Halt> {
        if reader.remaining() == [PAIR_SEPARATOR] {
            reader.accept(&[PAIR_SEPARATOR]);
            return Ok(());
        }
        self.gs2_header(reader, flag, authorization)?;
        if !reader.accept(&[PAIR_SEPARATOR]) {
            return self.unexpected(reader, pairs, "a 0x01 separator");
        }
        let list = StructArray::new(plan, pairs).ok_or(Halt)?;
        let pieces = reader.remaining().split(|byte| *byte == PAIR_SEPARATOR);
        let count = pieces.take_while(|piece| !piece.is_empty()).count() as u32;
        if count > 0 {
            self.list(reader, list, count, &[], |walker, reader| walker.pair(reader, list))?;
        }
        if reader.accept(&[PAIR_SEPARATOR]) { Ok(()) } else { self.unexpected(reader, pairs, "a 0x01 separator") }
    }

    fn pair(&mut self, reader: &mut TokenReader<'_>, list: StructArray<'p>) -> Result<(), Halt> {
        let pair = reader.peek_until(PAIR_SEPARATOR);
        // Names have no spaces (RFC 7628). Otherwise, without the = after `auth`, the name would reach up to the token's padding.
        let length = pair.iter().take_while(|byte| byte.is_ascii_alphanumeric() || b"_-.".contains(byte)).count();
        if length == 0 || pair.get(length) != Some(&b'=') {
            return self.unexpected(reader, list.named("Name")?, "a name followed by =");
        }
        let name = pair.get(..length).unwrap_or_default();
        let is_auth = name == b"auth";
        self.state.sensitivity = Sensitivity::of_extension(name);
        self.emit_text(reader, list.named("Name")?, length)?;
        reader.accept(b"=");
        if is_auth {
            self.bearer(reader, list)?;
        } else {
            let length = reader.peek_until(PAIR_SEPARATOR).len();
            self.emit_text(reader, list.named("Value")?, length)?;
        }
        if reader.accept(&[PAIR_SEPARATOR]) {
            Ok(())
        } else {
            self.unexpected(reader, list.named("Value")?, "a 0x01 separator")
        }
    }

    /// Decodes `Bearer token` (RFC 6750). For a signed JWT (RFC 7515), header and claims are separate fields. Other
    /// tokens are opaque.
    fn bearer(&mut self, reader: &mut TokenReader<'_>, list: StructArray<'p>) -> Result<(), Halt> {
        let auth = reader.peek_until(PAIR_SEPARATOR);
        let scheme = auth.iter().position(|byte| *byte == b' ').and_then(|length| auth.get(..length));
        let scheme = scheme.filter(|scheme| scheme.eq_ignore_ascii_case(b"bearer"));
        if let Some(scheme) = scheme {
            self.emit_text(reader, list.named("Scheme")?, scheme.len())?;
            while reader.accept(b" ") {}
        }
        let token = reader.peek_until(PAIR_SEPARATOR);
        let mut parts = token.split(|byte| *byte == b'.');
        let jwt = (parts.next(), parts.next(), parts.next(), parts.next());
        if let (Some(header), Some(claims), Some(signature), None) = jwt
            && scheme.is_some()
            && is_object(header)
            && is_object(claims)
        {
            self.emit_text(reader, list.named("Header")?, header.len())?;
            reader.accept(b".");
            // Whoever has the claims of an unsigned token has all of it.
            self.state.sensitivity = if signature.is_empty() { Sensitivity::Sensitive } else { Sensitivity::Public };
            self.emit_text(reader, list.named("Claims")?, claims.len())?;
            reader.accept(b".");
            if signature.is_empty() {
                return Ok(());
            }
            return self.emit_text(reader, list.named("Signature")?, signature.len());
        }
        self.emit_text(reader, list.named("Token")?, token.len())
    }

    /// Reads the required prefix of a field.
    fn expect_prefix(&mut self, reader: &mut TokenReader<'_>, field: &'p Field) -> Result<(), Halt> {
        let prefix = field.prefix.as_deref().unwrap_or_default();
        if reader.accept(prefix.as_bytes()) {
            return Ok(());
        }
        self.unexpected(reader, field, &display_text(prefix.as_bytes()))
    }

    /// Reports pending delimiters and a field of `length` bytes.
    fn emit_text(&mut self, reader: &mut TokenReader<'_>, field: &'p Field, length: usize) -> Result<(), Halt> {
        self.emit_delimiters(reader);
        let (text, rest) = reader.input.split(length);
        match super::value_of(field.ty, text.as_slice()) {
            Some(value) => self.emit(Member::Field(field), value, self.span(text.offset(), rest)),
            None => return self.unexpected(reader, field, "digits"),
        }
        reader.input = rest;
        Ok(())
    }

    /// Reports pending delimiters.
    fn emit_delimiters(&mut self, reader: &mut TokenReader<'_>) {
        if reader.delimiters == 0 {
            return;
        }
        let (delimiters, rest) = reader.input.split(reader.delimiters);
        self.visitor.part(Part::Delimiter(delimiters.as_slice()), self.span(delimiters.offset(), rest));
        *reader = TokenReader { input: rest, delimiters: 0 };
    }

    #[cold]
    fn unexpected(&mut self, reader: &mut TokenReader<'_>, field: &'p Field, expected: &str) -> Result<(), Halt> {
        self.emit_delimiters(reader);
        // Longer descriptions are truncated.
        let mut text = ArrayString::new();
        let _ = text.write_str(expected);
        let available = reader.input.len() as u32;
        self.member_fault(
            Member::Field(field),
            self.rest_span(reader.input),
            FaultKind::Token { expected: text, available },
        );
        Err(Halt)
    }
}

/// JSON Web Tokens have no padding, but some senders add it.
const BASE64URL: GeneralPurpose = GeneralPurpose::new(
    &alphabet::URL_SAFE,
    GeneralPurposeConfig::new()
        .with_decode_padding_mode(DecodePaddingMode::Indifferent)
        .with_decode_allow_trailing_bits(true),
);

/// Decodes a part of a JWT. Returns `None` if it isn't base64url-encoded text.
pub fn jwt_json(part: &[u8]) -> Option<String> {
    String::from_utf8(BASE64URL.decode(part).ok()?).ok()
}

/// Whether a part of a JWT is a JSON object.
fn is_object(part: &[u8]) -> bool {
    let is_json = |json: &String| serde_json::from_str::<IgnoredAny>(json).is_ok();
    jwt_json(part).is_some_and(|json| json.trim_start().starts_with('{') && is_json(&json))
}

/// Replaces the escape sequences `=2C` (comma) and `=3D` (equals sign) in a SCRAM user name (RFC 5802).
pub fn sasl_name(name: &[u8]) -> Vec<u8> {
    let mut plain = Vec::with_capacity(name.len());
    let mut rest = name;
    while let Some((first, others)) = rest.split_first() {
        let (byte, length) = match rest {
            [b'=', b'2', b'C', ..] => (b',', 3),
            [b'=', b'3', b'D', ..] => (b'=', 3),
            _ => (*first, 1),
        };
        plain.push(byte);
        rest = others.get(length - 1..).unwrap_or_default();
    }
    plain
}

#[cfg(test)]
mod tests;
