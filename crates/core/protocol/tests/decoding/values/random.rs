//! Random schemas, with data from encoders that share no code with the decoders.

use std::fmt::Write;

use fastrand::Rng;
use kafkascope_protocol::dissect::Decoders;
use kafkascope_testing::thoroughness;
use serde_json::{Map, Value, json};

use super::{avro, framed, protobuf, varint, with_rule, zigzag};

#[test]
fn avro_values() {
    for seed in 0..40 * thoroughness() {
        let rng = &mut Rng::with_seed(seed.into());
        let (schema, mut bytes) = (avro_schema(rng, 0), Vec::new());
        let value = avro_value(rng, &schema, &mut bytes);
        let decoders = avro(&schema.to_string());
        assert_eq!(framed(&decoders, &bytes).whole(), value, "{schema}");
        if !bytes.is_empty() {
            framed(&decoders, &bytes[..rng.usize(..bytes.len())]).note();
        }
        damage(rng, &decoders, &bytes, |size| 4200 + 50 * size);
    }
}

#[test]
fn protobuf_values() {
    for seed in 0..40 * thoroughness() {
        let rng = &mut Rng::with_seed(seed.into());
        let fields: Vec<_> =
            (1..6).map(|number| (number * number * number, rng.usize(..TYPES.len()), rng.u8(..3))).collect();
        let mut schema = "syntax = 'proto3'; message M {".to_owned();
        for (number, ty, label) in &fields {
            let ty = TYPES[*ty];
            let ty = [format!("optional {ty}"), format!("repeated {ty}"), format!("map<string, {ty}>")];
            write!(schema, "{} f{number} = {number};", ty[usize::from(*label)]).unwrap();
        }
        schema.push('}');
        let (bytes, value) = message(rng, &fields, 0);
        let decoders = protobuf(&schema);
        assert_eq!(framed(&decoders, &bytes).whole(), value, "{schema}");
        damage(rng, &decoders, &bytes, |size| 50 + 4 * size);
    }
}

#[test]
fn damaged_values_have_valid_readable_forms() {
    let envelope = include_str!("../../../../../../tests/data/values/connect.jsonl").lines().next().unwrap();
    let decimal = json!({"type": "record", "name": "io.debezium.data.VariableScaleDecimal", "fields": [
        {"name": "scale", "type": "int"}, {"name": "value", "type": "bytes"}]});
    let day = json!({"type": "int", "connect.name": "io.debezium.time.Date"});
    let branches = json!([decimal, {"type": "map", "values": [day, "long", "R"]}, "R", "string"]);
    let schema = json!({"type": "record", "name": "R", "fields": [
        {"name": "all", "type": {"type": "array", "items": branches}}]});
    let data = b"\x08\0\x04\x02\x07\x02\x04\x02a\0\x02\x02b\x04\0\0\x04\0\x06\x02x\0";
    for (decoders, bytes) in [(with_rule("json", ""), envelope.as_bytes()), (avro(&schema.to_string()), data)] {
        framed(&decoders, bytes).whole();
        for seed in 0..20 * thoroughness() {
            damage(&mut Rng::with_seed(seed.into()), &decoders, bytes, |size| 4200 + 50 * size);
        }
    }
}

/// Decodes changed bytes, whose trees may only grow with their size.
fn damage(rng: &mut Rng, decoders: &Decoders, bytes: &[u8], max_nodes: fn(usize) -> usize) {
    for _ in 0..5 {
        let (mut bytes, at) = (bytes.to_vec(), rng.usize(..=bytes.len()));
        match rng.u8(..3) {
            0 => bytes.truncate(at),
            1 if at < bytes.len() => bytes[at] ^= 1 << rng.u8(..8),
            _ => bytes.insert(at, rng.u8(..)),
        }
        assert!(framed(decoders, &bytes).nodes <= max_nodes(bytes.len()));
    }
}

fn text(rng: &mut Rng) -> String {
    (0..rng.u8(..3)).map(|_| rng.choice(['a', '"', '\\', '\u{1b}', '李']).unwrap()).collect()
}

fn number(rng: &mut Rng) -> i64 {
    rng.i64(..) >> rng.u8(..64)
}

fn avro_schema(rng: &mut Rng, depth: u8) -> Value {
    let name = format!("N{}", rng.u64(..));
    match rng.u8(if depth == 0 { 2..6 } else { 0..if depth < 3 { 6 } else { 2 } }) {
        0 => json!(rng.choice(["boolean", "int", "long", "double", "string"])),
        1 => json!({"type": "enum", "name": name, "symbols": ["A", "B"]}),
        2 => json!({"type": "array", "items": avro_schema(rng, depth + 1)}),
        3 => json!({"type": "map", "values": avro_schema(rng, depth + 1)}),
        4 => Some(avro_schema(rng, depth + 1))
            .filter(|ty| !ty.is_array())
            .map_or(json!(["int"]), |ty| json!(["null", ty])),
        _ => {
            let fields =
                (0..rng.u8(..5)).map(|at| json!({"name": format!("f{at}"), "type": avro_schema(rng, depth + 1)}));
            json!({"type": "record", "name": name, "fields": fields.collect::<Value>()})
        }
    }
}

fn avro_value(rng: &mut Rng, schema: &Value, out: &mut Vec<u8>) -> Value {
    let mut long = |number: i64| {
        out.extend(zigzag(number));
        number
    };
    if let Some(branches) = schema.as_array() {
        let branch = &branches[long(rng.i64(0..branches.len() as i64)) as usize];
        return avro_value(rng, branch, out);
    }
    match schema.get("type").unwrap_or(schema).as_str().unwrap() {
        "null" => Value::Null,
        "int" => json!(long(rng.i32(..).into())),
        "long" => json!(long(number(rng))),
        "enum" => json!(["A", "B"][long(rng.i64(0..2)) as usize]),
        "boolean" => json!(*out.push_mut(rng.u8(..2)) == 1),
        "double" => {
            let number = f64::from(rng.i16(..)) / 8.0;
            out.extend(number.to_le_bytes());
            json!(number)
        }
        "string" => {
            let text = text(rng);
            long(text.len() as i64);
            out.extend(text.bytes());
            json!(text)
        }
        "record" => {
            let fields = schema["fields"].as_array().unwrap().iter();
            fields.map(|field| (field["name"].as_str().unwrap(), avro_value(rng, &field["type"], out))).collect()
        }
        _ => avro_blocks(rng, schema, out),
    }
}

fn avro_blocks(rng: &mut Rng, schema: &Value, out: &mut Vec<u8>) -> Value {
    let (mut items, mut entries) = (Vec::new(), Map::new());
    for _ in 0..rng.u8(..3) {
        let (count, mut block) = (rng.i64(1..3), Vec::new());
        for _ in 0..count {
            if let Some(ty) = schema.get("items") {
                items.push(avro_value(rng, ty, &mut block));
            } else {
                let key = avro_value(rng, &json!("string"), &mut block);
                entries.insert(key.as_str().unwrap().to_owned(), avro_value(rng, &schema["values"], &mut block));
            }
        }
        out.extend(if rng.bool() { zigzag(count) } else { [zigzag(-count), zigzag(block.len() as i64)].concat() });
        out.extend(block);
    }
    out.push(0);
    if schema["type"] == "map" { entries.into() } else { items.into() }
}

const TYPES: [&str; 8] = ["int32", "uint64", "sint64", "sfixed32", "fixed64", "bool", "string", "M"];

/// Number, index of the type, and whether it is optional (0), repeated (1) or a map (2).
type Field = (u64, usize, u8);

fn sized(bytes: &[u8]) -> Vec<u8> {
    [&*varint(bytes.len() as u64), bytes].concat()
}

/// Writes fields in any order, and some of them several times.
fn message(rng: &mut Rng, fields: &[Field], depth: u8) -> (Vec<u8>, Value) {
    let (mut out, mut object) = (Vec::new(), json!({}));
    for _ in 0..if depth < 3 { rng.u8(..8) } else { 0 } {
        let (number, ty, label) = *rng.choice(fields).unwrap();
        let (mut wire, mut bytes, value) = protobuf_value(rng, TYPES[ty], fields, depth);
        let slot = &mut object[format!("f{number}")];
        match label {
            // It would be merged with the earlier message.
            0 if slot.is_object() => continue,
            0 => *slot = value,
            1 => {
                *slot = slot.as_array().into_iter().flatten().cloned().chain([value]).collect();
                if wire != 2 && rng.bool() {
                    (wire, bytes) = (2, sized(&bytes));
                }
            }
            _ => {
                let key = text(rng);
                (wire, bytes) = (2, sized(&[vec![0x10 | wire], bytes, vec![0x0a], sized(key.as_bytes())].concat()));
                slot[key] = value;
            }
        }
        out.extend([varint(number << 3 | u64::from(wire)), bytes].concat());
    }
    (out, object)
}

/// Returns the wire type, the bytes and the JSON.
fn protobuf_value(rng: &mut Rng, ty: &str, fields: &[Field], depth: u8) -> (u8, Vec<u8>, Value) {
    let (long, text) = (number(rng), text(rng));
    match ty {
        "int32" => (0, varint(i64::from(long as i32) as u64), json!(long as i32)),
        "uint64" => (0, varint(long as u64), json!((long as u64).to_string())),
        "sint64" => (0, zigzag(long), json!(long.to_string())),
        "sfixed32" => (5, (long as i32).to_le_bytes().into(), json!(long as i32)),
        "fixed64" => (1, long.to_le_bytes().into(), json!((long as u64).to_string())),
        "bool" => (0, varint(long as u64), json!(long != 0)),
        "string" => (2, sized(text.as_bytes()), json!(text)),
        _ => {
            let (bytes, value) = message(rng, fields, depth + 1);
            (2, sized(&bytes), value)
        }
    }
}
