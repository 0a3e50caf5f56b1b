//! Encodes JSON element by element. An [`Instance`](crate::encode::Instance) of a whole message would take many times
//! its size, so only single values are converted.

use super::members::{Converted, objects};
use super::{Converter, NOT_NULL, unknown_tag};
use crate::encode::Tagged;
use crate::encode::error::mismatch;
use crate::encode::value::{Json, Object};
use crate::encode::write::Writer;
use crate::protocol::{Field, Struct, Type};

impl Converter<'_> {
    pub(super) fn write_struct(&self, writer: &mut Writer<'_>, of: &Struct, json: &Json) -> Converted<()> {
        let object = self.members(of, json)?;
        for field in self.plan.untagged(of) {
            self.write_field(writer, field, object)?;
        }
        let mut tagged = Vec::new();
        for field in self.plan.tagged(of) {
            let has_elements = matches!(object.get(field.key()).and_then(Json::as_array), Some([_, ..]));
            if !has_elements {
                tagged.extend(self.tagged_field(field, object)?);
                continue;
            }
            // No default has elements, so the field is written in any case.
            let mut inner = Writer::new(self.plan);
            self.write_field(&mut inner, field, object)?;
            tagged.push(Tagged::Unknown(field.tag.unwrap_or_default(), inner.finish()));
        }
        tagged.extend(objects(object, "_unknownTaggedFields", unknown_tag)?);
        tagged.sort_by_key(Tagged::tag);
        writer.end_struct(of, &tagged)
    }

    fn write_field(&self, writer: &mut Writer<'_>, field: &Field, object: &Object) -> Converted<()> {
        let key = field.key();
        let written = match object.get(key) {
            Some(json @ (Json::Array(_) | Json::Object(_))) if !object.contains_key(&format!("_{key}Base64")) => {
                self.write_value(writer, field.ty, Some(field), json)
            }
            _ => writer.value(field.ty, Some(field), &self.field(field, object)?),
        };
        written.map_err(|error| error.inside(key))
    }

    fn write_value(&self, writer: &mut Writer<'_>, ty: Type, field: Option<&Field>, json: &Json) -> Converted<()> {
        match (ty, json) {
            (_, Json::Null) => mismatch(NOT_NULL),
            (Type::Struct(id), _) => {
                writer.presence(field, true);
                self.write_struct(writer, self.plan.structure(id), json)
            }
            (Type::Array(id) | Type::CompactArray(id), Json::Array(elements)) => {
                writer.array_length(ty, Some(elements.len()))?;
                for (index, element) in elements.iter().enumerate() {
                    self.write_value(writer, self.plan.element(id).ty, None, element)
                        .map_err(|error| error.at(index))?;
                }
                Ok(())
            }
            _ => writer.value(ty, field, &self.datum(ty, json)?),
        }
    }
}
