//! Summaries of SASL tokens: `SCRAM-SHA-256, user alice`.

use std::fmt::Write;

use kafkascope_base::units;
use kafkascope_protocol::dissect::{
    DecodeOptions, Member, MessageLayout, Scope, ShortName, Span, Value, Visitor, dissect, jwt_json, short_name,
};
use kafkascope_protocol::protocol::{Catalog, Field, Side, Type};
use kafkascope_protocol::wire::kerberos;
use kafkascope_render::token_text::{TokenText, string_member, token_text};

use super::slot::{MAX_TEXT, write_text};

/// Writes the mechanism and contents of a token before what `out` already contains. A response without either is left
/// alone.
pub(super) fn write_token(out: &mut String, catalog: &Catalog, layout: &MessageLayout<'_>, frame: &[u8]) {
    let mut token = Token {
        options: DecodeOptions::new(catalog),
        mechanism: layout.context.mechanism,
        payloads: 0,
        realm: String::new(),
        text: String::new(),
    };
    dissect::<dyn Visitor>(layout, frame, &mut token);
    token.write(layout.side, out);
}

/// The reason in a token that refuses a login, such as `invalid_token`. It is short, and safe to print.
pub fn refusal_reason(error: &[u8]) -> String {
    let status = str::from_utf8(error).ok().and_then(|json| string_member(json, "status"));
    let mut reason = String::new();
    write_text(&mut reason, status.as_deref().map_or(error, str::as_bytes), MAX_TEXT);
    reason
}

/// Describes the fields of a token.
struct Token<'p> {
    options: DecodeOptions<'p>,
    /// Empty if neither the handshake nor the token says it.
    mechanism: ShortName,
    /// Number of open payloads: the token is the payload of its message.
    payloads: u32,
    /// The realm of a Kerberos ticket, which is written after the name that follows it.
    realm: String,
    /// Parts of the text, each after a comma.
    text: String,
}

impl<'p> Visitor<'p> for Token<'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        let Scope::Payload(_, plan) = scope else { return };
        self.payloads += 1;
        if plan.is_kerberos_token() {
            self.mechanism = short_name(kerberos::MECHANISM.as_bytes());
        }
        if &*plan.name == "SaslGssapiReply" {
            self.text.push_str(", mutual authentication");
        }
    }

    fn leave(&mut self, scope: Scope<'p>, _: u32) {
        match scope {
            Scope::Payload(..) => self.payloads -= 1,
            Scope::Array(Member::Field(field), _, Some(1..)) if field.key() == "servicePrincipal" => {
                self.text.extend(["@", &self.realm]);
            }
            _ => {}
        }
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        match (member, value) {
            _ if self.payloads == 0 => {}
            (Member::Field(field), _) => self.add(field, value),
            // No other token has an array of strings.
            (Member::Element(_, index), Value::String(Some(name))) => self.add_to_principal(index, name),
            (Member::Element(..), _) => {}
        }
    }
}

impl Token<'_> {
    /// Adds a field. Secrets are mentioned without their value.
    fn add(&mut self, field: &Field, value: Value<'_>) {
        let text = match value {
            Value::String(Some(text)) => text,
            Value::Int(number) => return self.number(field, number),
            Value::Withheld(length) => return self.secret(field.key(), length),
            _ => return,
        };
        if text.is_empty() {
            return;
        }
        match field.key() {
            "username" => self.part("user", field.ty, text),
            "authorizationId" => self.part("as", field.ty, text),
            "realm" => write_text(&mut self.realm, text, MAX_TEXT),
            "tokenAuth" if text == b"true" => self.text.push_str(", delegation token"),
            "claims" => {
                if let Some(subject) = jwt_json(text).and_then(|claims| string_member(&claims, "sub")) {
                    self.part("sub", Type::Text, subject.as_bytes());
                }
            }
            _ if field.is_login_refusal() => self.text.extend([", error ", &refusal_reason(text)]),
            _ => {}
        }
    }

    fn number(&mut self, field: &Field, number: i64) {
        match field.key() {
            "iterations" => {
                self.text.push_str(", ");
                units::grouped(&mut self.text, number.unsigned_abs());
                self.text.push_str(" iterations");
            }
            "keyVersion" if &*field.path == "SaslGssapiRequest.Ticket.KeyVersion" => {
                self.text.push_str(", key version ");
                units::integer(&mut self.text, number);
            }
            "securityLayers" => {
                let enumerations = self.options.catalog.enumerations();
                if let Some(layers) = field.enumeration.and_then(|id| enumerations.label(id, number)) {
                    self.text.extend([", security layer ", &layers.replace(", ", " or ")]);
                }
            }
            _ => {}
        }
    }

    /// Adds a part of the service's name. As in the output of `klist`, a separator within a part is escaped.
    fn add_to_principal(&mut self, index: u32, name: &[u8]) {
        /// Real names have two or three parts.
        const MAX_PARTS: u32 = 4;
        match index {
            0 => self.text.push_str(", ticket for "),
            1..MAX_PARTS => self.text.push('/'),
            MAX_PARTS => return self.text.push_str("/…"),
            _ => return,
        }
        let mut part = String::new();
        write_text(&mut part, name, MAX_TEXT);
        self.text.push_str(&part.replace('/', "\\/").replace('@', "\\@"));
    }

    fn secret(&mut self, key: &str, length: u32) {
        match key {
            "proof" => self.text.push_str(", proof"),
            "serverSignature" => self.text.push_str(", server signature"),
            "token" => {
                self.text.push_str(", ");
                units::bytes(&mut self.text, length.into());
                self.text.push_str(" token");
            }
            _ => {}
        }
    }

    fn part(&mut self, label: &str, ty: Type, text: &[u8]) {
        // Writing into a string can't fail.
        let _ = write!(self.text, ", {label} ");
        match token_text(ty, text) {
            TokenText::Text(text) => write_text(&mut self.text, &text, MAX_TEXT),
            TokenText::Json(json) => write_text(&mut self.text, json.as_bytes(), MAX_TEXT),
        }
    }

    fn write(&self, side: Side, out: &mut String) {
        let is_empty = self.text.is_empty() && out.is_empty() && side == Side::Response;
        if self.mechanism.is_empty() || is_empty {
            return;
        }
        let mut text = String::new();
        write_text(&mut text, self.mechanism.as_bytes(), MAX_TEXT);
        text.push_str(&self.text);
        if !out.is_empty() {
            text.push_str(", ");
        }
        out.insert_str(0, &text);
    }
}
