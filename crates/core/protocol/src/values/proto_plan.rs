//! Turns the definitions of Protocol Buffers messages into a plan.

use crate::record_schemas::proto::{self, Definitions, FieldType};

use crate::protocol::{Encoding, Field, Form, Logical, Plan, Primitive, Semantic, StructId, Type, ValuePlanBuilder};

/// Returns the plan, and the struct of each message.
pub(super) fn compile(definitions: &Definitions) -> Result<(Plan, Vec<StructId>), String> {
    let mut builder = ValuePlanBuilder::new("Protobuf");
    let structs = definitions.messages.iter().map(|message| builder.declare(&message.name, form(message), true));
    let structs: Vec<StructId> = structs.collect::<Result<_, _>>()?;
    for (message, id) in definitions.messages.iter().zip(&structs) {
        if let Some(semantic) = semantic(message) {
            builder.set_semantic(*id, semantic);
        }
    }
    let enums = definitions.enums.iter().map(|declared| {
        let symbols = declared.values.iter().map(|(number, name)| (i64::from(*number), name.as_str()));
        builder.symbols(Encoding::Enum, &declared.name, symbols)
    });
    let types = Types { enums: enums.collect::<Result<_, _>>()?, structs };
    for (message, id) in definitions.messages.iter().zip(&types.structs) {
        let fields = message.fields.iter().map(|field| Ok((types.field(&mut builder, field)?, field.oneof)));
        let fields = fields.collect::<Result<_, String>>()?;
        builder.define(*id, fields);
    }
    Ok((builder.finish(), types.structs))
}

fn form(message: &proto::Message) -> Form {
    const WRAPPERS: [&str; 9] = ["Double", "Float", "Int64", "UInt64", "Int32", "UInt32", "Bool", "String", "Bytes"];
    match message.name.strip_prefix("google.protobuf.") {
        _ if message.is_map_entry => Form::MapEntry,
        Some("Any") => Form::Any,
        Some("Timestamp") => Form::Timestamp,
        Some("Duration") => Form::Duration,
        Some("FieldMask") => Form::FieldMask,
        Some("Value") => Form::Value,
        Some("Struct" | "ListValue") => Form::Wrapper,
        Some(name) if name.strip_suffix("Value").is_some_and(|name| WRAPPERS.contains(&name)) => Form::Wrapper,
        None if message.name == "confluent.type.Decimal" => Form::Decimal,
        _ => Form::Plain,
    }
}

/// The messages that Kafka Connect's converters write dates, times and decimals as.
fn semantic(message: &proto::Message) -> Option<Semantic> {
    let layout = message.fields.iter().map(|field| (field.number, &*field.name, field.ty, field.is_repeated));
    let decimal = [(1, "scale", FieldType::Int32, false), (2, "value", FieldType::Bytes, false)];
    match &*message.name {
        "google.type.Date" => Some(Semantic::CivilDate),
        "google.type.TimeOfDay" => Some(Semantic::TimeOfDay),
        // The converter nests it in the message that uses it, without its package.
        name if name.rsplit('.').next() == Some("VariableScaleDecimal") && layout.eq(decimal) => {
            Some(Semantic::VariableDecimal)
        }
        _ => None,
    }
}

/// The types of the definitions, by their indexes.
struct Types {
    structs: Vec<StructId>,
    enums: Vec<Type>,
}

impl Types {
    fn field(&self, builder: &mut ValuePlanBuilder, field: &proto::Field) -> Result<Field, String> {
        let mut ty = self.resolve(field.ty).ok_or("a field has an undefined type")?;
        if field.is_repeated {
            let element = builder.element(ty)?;
            ty = builder.repeated(element);
        }
        let plain = builder.field(Some(&field.name), ty, field.comment.as_deref())?;
        Ok(Field { tag: Some(field.number), nullable: field.has_presence, ..plain })
    }

    fn resolve(&self, ty: FieldType) -> Option<Type> {
        let value = |encoding| Type::Value(encoding, Logical::None, 0);
        Some(match ty {
            FieldType::Double => Type::Protobuf(Primitive::Double),
            FieldType::Float => value(Encoding::Float),
            FieldType::Int32 => Type::Protobuf(Primitive::Int32),
            FieldType::Int64 => Type::Protobuf(Primitive::Int64),
            FieldType::Uint32 => Type::Protobuf(Primitive::Uint32),
            FieldType::Uint64 => Type::Protobuf(Primitive::Uint64),
            FieldType::Sint32 => Type::Protobuf(Primitive::Sint32),
            FieldType::Sint64 => value(Encoding::Sint64),
            FieldType::Fixed32 => value(Encoding::Fixed32),
            FieldType::Fixed64 => Type::Protobuf(Primitive::Fixed64),
            FieldType::Sfixed32 => value(Encoding::Sfixed32),
            FieldType::Sfixed64 => Type::Protobuf(Primitive::Sfixed64),
            FieldType::Bool => Type::Protobuf(Primitive::Bool),
            FieldType::String => Type::Protobuf(Primitive::String),
            FieldType::Bytes => Type::Protobuf(Primitive::Bytes),
            FieldType::Enum(index) => *self.enums.get(index)?,
            FieldType::Message(index) => Type::Struct(*self.structs.get(index)?),
            FieldType::Group(index) => ValuePlanBuilder::group(*self.structs.get(index)?),
        })
    }
}
