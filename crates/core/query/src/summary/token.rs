//! Summaries of SASL tokens: `SCRAM-SHA-256, user alice`.

use std::fmt::Write;

use kafkascope_base::units;
use kafkascope_protocol::dissect::{
    DecodeOptions, Member, MessageLayout, Scope, ShortName, Span, Value, Visitor, dissect, jwt_json,
};
use kafkascope_protocol::protocol::{Catalog, Side, Type};
use kafkascope_render::token_text::{TokenText, string_member, token_text};

use super::slot::{MAX_TEXT, write_text};

/// Writes the mechanism and contents of a token before what `out` already contains. A response without either is left
/// alone.
pub(super) fn write_token(out: &mut String, catalog: &Catalog, layout: &MessageLayout<'_>, frame: &[u8]) {
    let mut token = Token { options: DecodeOptions::new(catalog), payloads: 0, text: String::new() };
    dissect::<dyn Visitor>(layout, frame, &mut token);
    token.write(layout.context.mechanism, layout.side, out);
}

/// Describes the fields of a token.
struct Token<'p> {
    options: DecodeOptions<'p>,
    /// Number of open payloads: the token is the payload of its message.
    payloads: u32,
    /// Parts of the text, each after a comma.
    text: String,
}

impl<'p> Visitor<'p> for Token<'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn enter(&mut self, scope: Scope<'p>, _: u32) {
        self.payloads += u32::from(matches!(scope, Scope::Payload(..)));
    }

    fn leave(&mut self, scope: Scope<'p>, _: u32) {
        self.payloads -= u32::from(matches!(scope, Scope::Payload(..)));
    }

    fn value(&mut self, member: Member<'p>, value: Value<'_>, _: Span) {
        if self.payloads > 0 {
            self.add(member, value);
        }
    }
}

impl Token<'_> {
    /// Adds a field. Secrets are mentioned without their value.
    fn add(&mut self, field: Member<'_>, value: Value<'_>) {
        let Member::Field(field) = field else { return };
        let text = match value {
            Value::String(Some(text)) => text,
            Value::Int(iterations) if field.key() == "iterations" => {
                self.text.push_str(", ");
                units::grouped(&mut self.text, iterations.unsigned_abs());
                self.text.push_str(" iterations");
                return;
            }
            Value::Withheld(length) => return self.secret(field.key(), length),
            _ => return,
        };
        if text.is_empty() {
            return;
        }
        match field.key() {
            "username" => self.part("user", field.ty, text),
            "authorizationId" => self.part("as", field.ty, text),
            "tokenAuth" if text == b"true" => self.text.push_str(", delegation token"),
            "claims" => {
                if let Some(subject) = jwt_json(text).and_then(|claims| string_member(&claims, "sub")) {
                    self.part("sub", Type::Text, subject.as_bytes());
                }
            }
            "error" => {
                let status = str::from_utf8(text).ok().and_then(|json| string_member(json, "status"));
                self.part("error", Type::Text, status.as_deref().map_or(text, str::as_bytes));
            }
            _ => {}
        }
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

    fn write(&self, mechanism: ShortName, side: Side, out: &mut String) {
        let is_empty = self.text.is_empty() && out.is_empty() && side == Side::Response;
        if mechanism.is_empty() || is_empty {
            return;
        }
        let mut text = String::new();
        write_text(&mut text, mechanism.as_bytes(), MAX_TEXT);
        text.push_str(&self.text);
        if !out.is_empty() {
            text.push_str(", ");
        }
        out.insert_str(0, &text);
    }
}
