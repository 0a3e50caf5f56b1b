//! Recognizes a login that is refused in a SASL token.

use super::{DecodeOptions, Member, MessageLayout, Span, Value, Visitor, dissect};
use crate::protocol::{Catalog, Field};

/// Whether a response has a token with a [refusal](Field::is_login_refusal). Its error code is 0 then, and a bare token
/// has none.
#[cold]
pub fn has_error_token<'p>(catalog: &'p Catalog, layout: &MessageLayout<'p>, frame: &[u8]) -> bool {
    let mut search = Search { options: DecodeOptions::new(catalog), is_found: false };
    dissect::<dyn Visitor<'p>>(layout, frame, &mut search);
    search.is_found
}

struct Search<'p> {
    options: DecodeOptions<'p>,
    is_found: bool,
}

impl<'p> Visitor<'p> for Search<'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.options)
    }

    fn value(&mut self, member: Member<'p>, _: Value<'_>, _: Span) {
        self.is_found |= member.field().is_some_and(Field::is_login_refusal);
    }
}
