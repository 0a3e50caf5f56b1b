//! `kafkascope layout --format ndjson`: test vectors. `.ci/vectors` gives them to Kafka's own classes.

use std::collections::BTreeSet;
use std::fs;

use kafkascope_protocol::protocol::{ApiKey, Plan, Side, Struct, Type};
use kafkascope_testing::{catalog, hex};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{json_lines, kafkascope, stderr_of_usage_error, stdout};

fn vectors(arguments: &[&str]) -> Vec<Value> {
    let text = stdout(&[&["layout", "--format", "ndjson"], arguments].concat());
    json_lines(&text)
}

/// A text such as `Metadata 9 request edges`.
fn name(vector: &Value) -> String {
    ["api", "apiVersion", "type", "_instance"].map(|key| vector[key].to_string().replace('"', "")).join(" ")
}

fn bytes(vector: &Value) -> Vec<u8> {
    hex(vector["_hex"].as_str().unwrap())
}

#[test]
fn every_message_has_vectors_that_encode_to_their_bytes() {
    let folder = TempDir::new().unwrap();
    let file = folder.path().join("vectors.ndjson");
    stdout(&["layout", "--all", "--format", "ndjson", "-o", file.to_str().unwrap()]);
    let text = fs::read_to_string(&file).unwrap();
    let vectors = json_lines(&text);

    let mut expected = BTreeSet::new();
    for api in catalog().apis() {
        for side in [Side::Request, Side::Response] {
            let known = catalog().api_versions(api.key, side);
            for version in known.first..=known.last {
                let name = |instance| format!("{} {version} {} {instance}", api.name, side.as_str());
                expected.extend(["minimal", "example", "edges", "distinct"].map(name));
            }
        }
    }
    let names: BTreeSet<_> = vectors.iter().map(name).collect();
    assert!(names.len() == vectors.len() && names.is_superset(&expected));
    check_that_neighbours_differ(&vectors);

    let encoded = kafkascope(&["encode", "--format", "raw"]).arg(&file).assert().success();
    let warnings = String::from_utf8_lossy(&encoded.get_output().stderr);
    assert!(!warnings.contains("malformed") && !warnings.contains("surplus"), "{warnings}");
    let mut rest = encoded.get_output().stdout.as_slice();
    for vector in &vectors {
        rest = rest.strip_prefix(bytes(vector).as_slice()).unwrap_or_else(|| panic!("{}", name(vector)));
    }
    assert_eq!(rest, b"");
}

/// A decoder that swaps two fields of one type has to fail on some vector.
fn check_that_neighbours_differ(vectors: &[Value]) {
    fn equal_neighbours(plan: &Plan, of: &Struct, object: &Value, found: &mut Vec<String>) {
        let fields = plan.untagged(of);
        for (index, field) in fields.iter().enumerate() {
            let value = &object[field.key()];
            let next = fields[index + 1..].iter().find(|next| next.type_name == field.type_name);
            if next.is_some_and(|next| object[next.key()] == *value) {
                found.push(format!("{} v{}", field.path, plan.version));
            }
            let (ty, value) = match field.ty {
                Type::Array(id) | Type::CompactArray(id) => (plan.element(id).ty, &value[0]),
                ty => (ty, value),
            };
            if let Type::Struct(id) = ty {
                equal_neighbours(plan, plan.structure(id), value, found);
            }
        }
    }
    let mut found = Vec::new();
    for vector in vectors.iter().filter(|vector| vector["_instance"] == "distinct") {
        let side = if vector["type"] == "request" { Side::Request } else { Side::Response };
        let [key, version] = ["apiKey", "apiVersion"].map(|key| vector[key].as_i64().unwrap() as i16);
        let plan = catalog().api_plan(ApiKey(key), side, version).unwrap();
        equal_neighbours(plan, plan.top(), &vector["body"], &mut found);
    }
    assert_eq!(found, [""; 0]);
}

#[test]
fn each_trap_is_alone_in_its_vector() {
    let has = |vector: &Value| {
        let text = vector["body"].to_string();
        let traps = [
            ("null", text.contains("null")),
            ("empty", text.contains("[]") || text.contains(r#""""#)),
            ("long", text.contains("......") || text.contains(",124]")),
            ("unicode", !text.is_ascii()),
            ("extreme", text.contains("2147483647")),
            ("code", text.contains(r#""errorCode":32767"#)),
            ("tag", text.contains("_unknownTaggedFields")),
        ];
        traps.into_iter().filter(|(_, is_there)| *is_there).map(|(trap, _)| trap).collect::<Vec<_>>().join(" ")
    };
    let vectors = vectors(&["Metadata", "response", "--version", "9"]);
    let found: Vec<_> = vectors[3..].iter().map(|it| (it["_instance"].as_str().unwrap(), has(it))).collect();
    let expected = [
        ("distinct", ""),
        ("null_values", "null"),
        ("empty_values", "empty"),
        ("empty_arrays", "empty"),
        ("long_arrays", "long"),
        ("long_values", "long"),
        ("unicode", "unicode"),
        ("highest_numbers", "extreme"),
        ("lowest_numbers", ""),
        ("unknown_codes", "code"),
        ("unknown_tags", "tag"),
    ];
    assert_eq!(found, expected.map(|(instance, traps)| (instance, traps.to_owned())));
}

#[test]
fn batches_are_valid_and_suit_their_version() {
    let of = |api, side| vectors(&["--all", api, side]);
    let vectors = [of("Produce", "request"), of("Fetch", "response")].concat();
    let first_version = |api: &str, instance: &str| {
        let first = vectors.iter().find(|vector| vector["api"] == api && vector["_instance"] == instance);
        first.map(|vector| vector["apiVersion"].as_i64().unwrap())
    };
    // KIP-32, KIP-98 and KIP-110.
    for (instance, produce, fetch) in [
        ("lz4", Some(0), Some(0)),
        ("timestamps", Some(2), Some(2)),
        ("transaction", Some(3), Some(4)),
        ("zstd_streamed", Some(7), Some(10)),
        ("magic_1", None, Some(4)),
        ("partial_batch", None, Some(0)),
    ] {
        assert_eq!(
            (first_version("Produce", instance), first_version("Fetch", instance)),
            (produce, fetch),
            "{instance}"
        );
    }
    for vector in vectors.iter().filter(|vector| vector["api"] == "Fetch") {
        let framing = vector["body"]["responses"][0]["partitions"][0]["records"][0]["_framing"].as_str();
        let expected = vector["_instance"].as_str().unwrap().split_once('_').map(|(_, framing)| framing);
        assert_eq!(framing, expected.filter(|word| ["raw", "streamed"].contains(word)), "{}", name(vector));
    }
    // Produce v3 and later need a batch with a record.
    let lacks_record = |vector: &&Value| {
        ["minimal", "edges", "null_values", "empty_values"].contains(&vector["_instance"].as_str().unwrap())
    };
    let has_unknown_acks = |vector: &&Value| vector["api"] == "Produce" && vector["_instance"] == "unknown_codes";
    let valid = vectors.iter().filter(|vector| !lacks_record(vector) && !has_unknown_acks(vector));
    let lines: Vec<String> = valid.map(Value::to_string).collect();
    kafkascope(&["encode"]).write_stdin(lines.join("\n")).assert().success().stderr("");
}

#[test]
fn minimal_and_example_are_those_of_the_layout_page() {
    let vectors = vectors(&["Fetch", "response", "--version", "12"]);
    for (vector, options) in vectors.iter().zip([&[][..], &["--example"]]) {
        let page = stdout(&[&["layout", "Fetch", "response", "--version", "12", "--format", "hex"], options].concat());
        assert_eq!(vector["_hex"], page.split_whitespace().collect::<String>());
    }
}

#[test]
fn edges_have_what_decoders_get_wrong() {
    let response = &vectors(&["Metadata", "response", "--version", "12"])[2];
    let body = &response["body"];
    assert_eq!((&body["throttleTimeMs"], &body["clusterId"]), (&json!(i32::MAX), &Value::Null));
    let [full, sparse] = body["brokers"].as_array().unwrap().as_slice() else { panic!("{body}") };
    assert_eq!((&full["nodeId"], &sparse["nodeId"]), (&json!(i32::MAX), &json!(i32::MIN)));
    assert_eq!((full["rack"].as_str().unwrap().len(), &sparse["rack"]), (127, &Value::Null));
    assert_eq!(body["topics"][0]["partitions"][0]["isrNodes"].as_array().unwrap().len(), 127);
    // The correlation id, and one tagged field with the tag 300 and three bytes (KIP-482).
    assert_eq!(bytes(response)[4..15], hex("7fffffff01ac0203fffefd"));

    // The highest number is the default of this tagged field, so Kafka wouldn't write it.
    let fetch = &vectors(&["Fetch", "request", "--version", "18"])[2];
    assert_eq!(fetch["body"]["topics"][0]["partitions"][0]["highWatermark"], i64::MIN);
}

#[test]
fn arguments_select_vectors() {
    let names = |arguments: &[&str]| vectors(arguments).iter().map(name).collect::<Vec<_>>();
    let expected = ["SaslHandshake 0 request example", "SaslHandshake 1 request example"];
    assert_eq!(names(&["--all", "SaslHandshakeRequest", "--example"]), expected);
    let minimal = |arguments: &[&str]| names(arguments).iter().filter(|name| name.ends_with("minimal")).count();
    assert_eq!((minimal(&["--all", "SaslHandshake"]), minimal(&["SaslHandshake"])), (4, 2));
    assert!(stderr_of_usage_error(&["layout", "Framing", "--format", "ndjson"]).contains("no test vectors"));
    let pages = ["layout", "--all", "Fetch", "--format", "html", "-o", "folder"];
    assert!(stderr_of_usage_error(&pages).contains("leave out --all"));
}
