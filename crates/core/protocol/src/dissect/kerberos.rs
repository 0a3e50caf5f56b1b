//! Reports the fields of Kerberos tokens, whose grammar is in [`wire::kerberos`](crate::wire::kerberos).

use arrayvec::ArrayString;

use super::walk::{Halt, Walker};
use super::{FaultKind, Member, Part, Scope, Visitor, value_of};
use crate::protocol::{Element, Field, Plan, Struct, Type};
use crate::wire::Bytes;
use crate::wire::kerberos::{Piece, split_token};

/// What the pieces of a token belong to.
#[derive(Clone, Copy)]
enum Parent<'p> {
    Struct(&'p Struct),
    Array(&'p Element),
}

impl<'p> Parent<'p> {
    fn field(self, plan: &'p Plan, name: &str) -> Result<&'p Field, Halt> {
        let Self::Struct(structure) = self else { return Err(Halt) };
        plan.untagged(structure).iter().find(|field| &*field.name == name).ok_or(Halt)
    }
}

impl<'p, V: Visitor<'p> + ?Sized> Walker<'_, 'p, V> {
    /// Decodes a whole token, or nothing of it.
    #[cold]
    pub(super) fn kerberos_token(&mut self, input: &mut Bytes<'_>, plan: &'p Plan) -> Result<(), Halt> {
        if let Some(token) = split_token(input.as_slice()).filter(|token| token.schema == &*plan.name) {
            return self.pieces(input, plan, Parent::Struct(plan.top()), &token.pieces);
        }
        // The catalog only selects a plan that fits, so the user has named this one.
        let expected = ArrayString::from("a complete token of this kind").unwrap_or_default();
        let kind = FaultKind::Token { expected, available: input.len() as u32 };
        self.fault(&plan.name, "token", self.rest_span(*input), kind);
        Err(Halt)
    }

    fn pieces(
        &mut self,
        input: &mut Bytes<'_>,
        plan: &'p Plan,
        parent: Parent<'p>,
        pieces: &[Piece],
    ) -> Result<(), Halt> {
        let mut index = 0;
        for piece in pieces {
            match piece {
                Piece::Headers { length } => {
                    let (headers, rest) = input.split(*length);
                    self.visitor.part(Part::DerHeaders, self.span(headers.offset(), rest));
                    *input = rest;
                }
                Piece::Value { field, length } => {
                    self.sized_value(input, Member::Field(parent.field(plan, field)?), *length)?;
                }
                Piece::Element { length } => {
                    let Parent::Array(element) = parent else { return Err(Halt) };
                    self.sized_value(input, Member::Element(element, index), *length)?;
                    index += 1;
                }
                Piece::Group { field, pieces } => self.piece_group(input, plan, parent.field(plan, field)?, pieces)?,
            }
        }
        Ok(())
    }

    fn piece_group(
        &mut self,
        input: &mut Bytes<'_>,
        plan: &'p Plan,
        field: &'p Field,
        pieces: &[Piece],
    ) -> Result<(), Halt> {
        let member = Member::Field(field);
        let (scope, parent) = match field.ty {
            Type::Struct(id) => (Scope::Struct(member, plan.structure(id)), Parent::Struct(plan.structure(id))),
            Type::Array(id) => {
                let count = pieces.iter().filter(|piece| matches!(piece, Piece::Element { .. })).count();
                (Scope::Array(member, plan.element(id), Some(count as u32)), Parent::Array(plan.element(id)))
            }
            _ => return Err(Halt),
        };
        self.visitor.enter(scope, input.offset());
        let result = self.pieces(input, plan, parent, pieces);
        self.visitor.leave(scope, input.offset());
        result
    }

    fn sized_value(&mut self, input: &mut Bytes<'_>, member: Member<'p>, length: usize) -> Result<(), Halt> {
        let (bytes, rest) = input.split(length);
        let value = value_of(member.ty(), bytes.as_slice()).ok_or(Halt)?;
        self.emit(member, value, self.span(bytes.offset(), rest));
        *input = rest;
        Ok(())
    }
}

#[cfg(test)]
mod tests;
