//! The guide to primitive types. Sources: `Type`, `ByteUtils` and the message generator in Apache Kafka.

use serde_json::{Value, json};

use super::examples::{TIME, sample};
use super::{Block, Guide, Section, paragraph, table};

pub(super) const GUIDE: Guide = Guide {
    name: "Types",
    title: "Primitive types",
    about: "The encodings of numbers, strings, bytes, arrays and structs, of which all messages consist",
    sections: |_| {
        Some(vec![numbers()?, unsigned_varints()?, varints()?, strings()?, bytes()?, arrays()?, structs()?, records()?])
    },
};

fn numbers() -> Option<Section> {
    let values = json!({
        "boolean": true, "int8": -2, "int16": -1, "uint16": 49152, "int32": 0x0102_0304, "uint32": 4_000_000_000_u32,
        "int64": TIME, "float64": 1.5, "uuid": "bx0MWit-TDGo8J0-W3wqFA",
    });
    let blocks = vec![
        paragraph(
            "Numbers are big-endian (network byte order), and signed ones use two's complement. They can't be null; \
             many fields use -1 for a missing value instead. They are the same in flexible versions.",
        ),
        table(
            &["Type", "Bytes", "Values"],
            &[
                ["BOOLEAN", "1", "0 is false. Writers use 1 for true, and readers accept any other value."],
                ["INT8", "1", "-128 to 127"],
                ["INT16", "2", "-32768 to 32767"],
                ["UINT16", "2", "0 to 65535"],
                ["INT32", "4", "-2147483648 to 2147483647"],
                ["UINT32", "4", "0 to 4294967295"],
                ["INT64", "8", "-9223372036854775808 to 9223372036854775807"],
                ["FLOAT64", "8", "IEEE 754 double precision"],
                ["UUID", "16", "All zeros for none. As text, Kafka uses 22 characters of URL-safe base64."],
            ],
        ),
        sample("One value of each type", "Numbers", 0, &values)?,
    ];
    let terms = &[
        "BOOLEAN",
        "INT8",
        "INT16",
        "UINT16",
        "INT32",
        "UINT32",
        "INT64",
        "FLOAT64",
        "UUID",
        "big-endian",
        "byte order",
    ];
    Some(Section { anchor: "numbers", title: "Numbers of fixed size", terms, blocks })
}

fn unsigned_varints() -> Option<Section> {
    let values = json!({ "tag127": true, "tag128": true, "tag300": true });
    let blocks = vec![
        paragraph(
            "An UNSIGNED_VARINT (uvarint in trees) stores up to 32 bits in 1 to 5 bytes. Each byte has 7 bits of the \
             number, the lowest first. Its high bit is set if another byte follows.",
        ),
        paragraph(
            "Flexible versions use it for compact lengths, and for the count, tags and sizes of tagged fields. No \
             field has this type itself, so the example shows it as the tags of three tagged fields.",
        ),
        sample("The tags 127, 128 and 300", "UnsignedVarints", 1, &values)?,
    ];
    let terms = &["UNSIGNED_VARINT", "uvarint"];
    Some(Section { anchor: "unsigned-varints", title: "Unsigned varints", terms, blocks })
}

fn varints() -> Option<Section> {
    let values = json!({
        "zero": 0, "minusOne": -1, "one": 1, "largestInOneByte": 63, "smallestInTwoBytes": 64,
        "smallestVarint": i32::MIN, "largestVarlong": i64::MAX,
    });
    let blocks = vec![
        paragraph(
            "Signed varints occur only in records. Zigzag encoding first maps 0, -1, 1, -2, 2 to 0, 1, 2, 3, 4, so \
             that small negative numbers stay short. The result is written like an unsigned varint. To decode it, \
             compute (z >> 1) ^ -(z & 1) with an unsigned shift. If a length comes out twice as large as it should, \
             this step is missing.",
        ),
        table(
            &["Type", "Bytes", "Values", "Zigzag value"],
            &[
                ["VARINT", "1 to 5", "as INT32", "(n << 1) ^ (n >> 31)"],
                ["VARLONG", "1 to 10", "as INT64", "(n << 1) ^ (n >> 63)"],
            ],
        ),
        sample("Small and extreme values", "Varints", 0, &values)?,
    ];
    let terms = &["VARINT", "VARLONG", "zigzag", "variable-length integer"];
    Some(Section { anchor: "varints", title: "Signed varints", terms, blocks })
}

/// The same values in the plain and in the compact encoding.
fn both_encodings(name: &str, values: &Value) -> Option<Vec<Block>> {
    Some(vec![
        sample("In a version that isn't flexible", name, 0, values)?,
        sample("In a flexible version", name, 1, values)?,
    ])
}

fn strings() -> Option<Section> {
    let mut blocks = vec![
        paragraph(
            "A string is its length in bytes, followed by UTF-8 without a terminator. Flexible versions use the \
             compact types. In both forms, Kafka's own code rejects strings of more than 32767 bytes.",
        ),
        table(
            &["Type", "Length", "Null"],
            &[
                ["STRING", "INT16", "not allowed"],
                ["NULLABLE_STRING", "INT16", "-1"],
                ["COMPACT_STRING", "UNSIGNED_VARINT, plus 1", "not allowed"],
                ["COMPACT_NULLABLE_STRING", "UNSIGNED_VARINT, plus 1", "0"],
            ],
        ),
    ];
    blocks.extend(both_encodings("Strings", &json!({ "text": "Zürich", "empty": "", "null": null }))?);
    let terms = &["STRING", "NULLABLE_STRING", "COMPACT_STRING", "COMPACT_NULLABLE_STRING", "UTF-8"];
    Some(Section { anchor: "strings", title: "Strings", terms, blocks })
}

fn bytes() -> Option<Section> {
    let mut blocks = vec![
        paragraph(
            "Bytes are a length, followed by that many bytes. Some of them contain a format of their own, such as the \
             assignment in SyncGroup.",
        ),
        table(
            &["Type", "Length", "Null"],
            &[
                ["BYTES", "INT32", "not allowed"],
                ["NULLABLE_BYTES", "INT32", "-1"],
                ["COMPACT_BYTES", "UNSIGNED_VARINT, plus 1", "not allowed"],
                ["COMPACT_NULLABLE_BYTES", "UNSIGNED_VARINT, plus 1", "0"],
            ],
        ),
    ];
    blocks.extend(both_encodings("ByteStrings", &json!({ "data": "yv66vg==", "empty": "", "null": null }))?);
    let terms = &["NULLABLE_BYTES", "COMPACT_BYTES", "COMPACT_NULLABLE_BYTES"];
    Some(Section { anchor: "bytes", title: "Bytes", terms, blocks })
}

fn arrays() -> Option<Section> {
    let mut blocks = vec![
        paragraph(
            "An array is the number of its elements, followed by the elements, which are primitive values or structs. \
             Null and empty can mean different things: since Metadata v1, null asks for all topics and an empty array \
             for none.",
        ),
        table(
            &["Type", "Length", "Null"],
            &[
                ["ARRAY", "INT32", "not allowed"],
                ["NULLABLE_ARRAY", "INT32", "-1"],
                ["COMPACT_ARRAY", "UNSIGNED_VARINT, plus 1", "not allowed"],
                ["COMPACT_NULLABLE_ARRAY", "UNSIGNED_VARINT, plus 1", "0"],
            ],
        ),
    ];
    blocks.extend(both_encodings("Arrays", &json!({ "numbers": [1, 2], "empty": [], "null": null }))?);
    let terms = &["ARRAY", "NULLABLE_ARRAY", "COMPACT_ARRAY", "COMPACT_NULLABLE_ARRAY"];
    Some(Section { anchor: "arrays", title: "Arrays", terms, blocks })
}

fn structs() -> Option<Section> {
    let node = json!({ "id": 5, "isOnline": true });
    let blocks = vec![
        paragraph(
            "A struct is its fields in the order of the schema, without a length. In flexible versions, its tagged \
             fields follow.",
        ),
        table(
            &["Type", "Before the fields"],
            &[
                ["STRUCT", "Nothing"],
                [
                    "NULLABLE_STRUCT",
                    "An INT8: 1 if the struct follows, -1 for null. As the value of a tagged field, it has an \
                     UNSIGNED_VARINT instead: 1, or 0 for null.",
                ],
            ],
        ),
        sample("In a flexible version", "Structs", 1, &json!({ "always": node, "present": node, "null": null }))?,
    ];
    Some(Section { anchor: "structs", title: "Structs", terms: &["STRUCT", "NULLABLE_STRUCT"], blocks })
}

fn records() -> Option<Section> {
    let mut blocks = vec![
        paragraph(
            "Records are encoded like bytes. They contain record batches, or a message set in old versions, without a \
             count. Their contents are the same in flexible versions.",
        ),
        table(
            &["Type", "Length", "Null"],
            &[
                ["RECORDS", "INT32", "not allowed"],
                ["NULLABLE_RECORDS", "INT32", "-1"],
                ["COMPACT_RECORDS", "UNSIGNED_VARINT, plus 1", "not allowed"],
                ["COMPACT_NULLABLE_RECORDS", "UNSIGNED_VARINT, plus 1", "0"],
            ],
        ),
    ];
    blocks.extend(both_encodings("RecordFields", &json!({ "batches": [{}], "null": null }))?);
    let terms = &["NULLABLE_RECORDS", "COMPACT_RECORDS", "COMPACT_NULLABLE_RECORDS"];
    Some(Section { anchor: "records", title: "Records", terms, blocks })
}
