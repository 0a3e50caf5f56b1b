//! The fuzz targets. kafkascope's own tests also run them over the corpora, without a fuzzer.

pub mod capture;
pub mod change;
pub mod container;
pub mod encode;
pub mod filter;
pub mod frame;
pub mod kerberos;
#[cfg(unix)]
pub mod keys;
pub mod packet;
pub mod paste;
pub mod proxy;
pub mod repair;
pub mod route;
pub mod schema;
pub mod stream;
pub mod topics;
pub mod value;

use std::sync::OnceLock;

use kafkascope_base::text::is_unsafe;
use kafkascope_protocol::dissect::{DecodeOptions, Decoders};
use kafkascope_protocol::protocol::Catalog;
use serde_json::Value;

/// A catalog of the embedded schemas, shared by all runs.
fn catalog() -> &'static Catalog {
    static CATALOG: OnceLock<Catalog> = OnceLock::new();
    CATALOG.get_or_init(Catalog::builtin)
}

/// Decodes records, with a low limit on decompression so that it is reached, and with decoders for all topics.
fn decoding(catalog: &Catalog) -> DecodeOptions<'_> {
    static DECODERS: OnceLock<Decoders> = OnceLock::new();
    let decoders = DECODERS.get_or_init(|| {
        let mut decoders = Decoders::default();
        for rule in ["*:key=string", "*:value=json"] {
            decoders.add(rule).expect("a rule");
        }
        decoders
    });
    DecodeOptions { max_inflate: Some(1 << 20), decoders: Some(decoders), ..DecodeOptions::new(catalog) }
}

/// Checks that each line is valid JSON without duplicate keys and safe to print on a terminal.
fn check_json(lines: &[u8]) {
    let text = std::str::from_utf8(lines).expect("JSON is UTF-8");
    assert!(text.is_empty() || text.ends_with('\n'), "missing newline at the end");
    for line in text.split_terminator('\n') {
        let value: Value = serde_json::from_str(line).unwrap_or_else(|error| panic!("{error}: {line}"));
        assert_eq!(count_keys_in_text(line), count_keys(&value), "duplicate key: {line}");
    }
    check_text(text);
}

/// Checks that text has no control characters that a terminal interprets.
fn check_text(text: &str) {
    let control = text.chars().find(|character| *character != '\n' && is_unsafe(*character));
    assert_eq!(control, None, "{text:?}");
}

fn count_keys(value: &Value) -> usize {
    match value {
        Value::Object(members) => members.len() + members.values().map(count_keys).sum::<usize>(),
        Value::Array(elements) => elements.iter().map(count_keys).sum(),
        _ => 0,
    }
}

/// Counts the keys of all objects: strings followed by a colon.
fn count_keys_in_text(json: &str) -> usize {
    let (mut count, mut in_string, mut escaped, mut ended) = (0, false, false, false);
    for byte in json.bytes() {
        count += usize::from(ended && byte == b':');
        ended = false;
        match byte {
            _ if escaped => escaped = false,
            b'\\' => escaped = in_string,
            b'"' => {
                ended = in_string;
                in_string = !in_string;
            }
            _ => {}
        }
    }
    count
}
