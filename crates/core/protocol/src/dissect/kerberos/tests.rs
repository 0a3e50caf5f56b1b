//! The tokens are those of MIT Kerberos. Expected values are from its `klist`, and from what it was asked to wrap.

use std::ops::Range;

use kafkascope_testing::{hex, project_path, read};

use crate::dissect::{DecodeOptions, NodeKind, Tree, Value, dissect_payload};
use crate::protocol::{Catalog, Field, Plan, Type};

/// A row of `kerberos-tokens.tsv`.
struct Sample {
    encryption: String,
    kind: String,
    token: Vec<u8>,
}

fn samples() -> Vec<Sample> {
    let table = String::from_utf8(read(&project_path("tests/data/security/kerberos-tokens.tsv"))).unwrap();
    let samples = table.lines().skip(1).map(|line| {
        let cells: Vec<&str> = line.split('\t').collect();
        Sample { encryption: cells[0].to_owned(), kind: cells[1].to_owned(), token: hex(cells[2]) }
    });
    samples.collect()
}

/// What a visitor without access to secrets learns of a token.
#[derive(Debug, PartialEq)]
struct Opened {
    /// Lines such as `realm SHOP.TEST`.
    shown: Vec<String>,
    withheld: Vec<Range<usize>>,
}

impl Opened {
    fn assert_shows(&self, lines: &[&str]) {
        for line in lines {
            assert!(self.shown.iter().any(|shown| shown == line), "{line}: {:?}", self.shown);
        }
    }
}

/// Decodes a token, and checks that the leaves cover it. `None` if it stays withheld whole.
fn open(catalog: &Catalog, token: &[u8]) -> Option<Opened> {
    let plan = catalog.token_plan("GSSAPI", token)?;
    let mut tree = Tree::with_options(DecodeOptions::new(catalog));
    assert!(dissect_payload(plan, token, &mut tree).is_exact(), "{token:02x?}");
    let mut opened = Opened { shown: Vec::new(), withheld: Vec::new() };
    let mut end = 0;
    for node in tree.nodes().iter().filter(|node| node.is_leaf()) {
        assert_eq!(node.span.start, end);
        end = node.span.end();
        let NodeKind::Value(member) = node.kind else { continue };
        let key = member.field().map_or("part", Field::key);
        match tree.value(token, node).unwrap() {
            Value::Withheld(_) => opened.withheld.push(node.span.start as usize..end as usize),
            Value::Int(code) => {
                let label = member.enumeration().and_then(|id| catalog.enumerations().label(id, code));
                opened.shown.push(format!("{key} {}", label.unwrap_or_else(|| code.to_string())));
            }
            Value::String(Some(text)) if member.ty() == Type::Text => {
                opened.shown.push(format!("{key} {}", String::from_utf8_lossy(text)));
            }
            other => opened.shown.push(format!("{key} {other:?}")),
        }
    }
    assert_eq!(end as usize, token.len());
    Some(opened)
}

/// The length of a checksum, from RFC 3962, RFC 8009, RFC 6803, RFC 3961 and RFC 4757.
fn checksum_length(encryption: &str) -> usize {
    match encryption {
        "aes128-cts-hmac-sha1-96" => 12,
        "aes128-cts-hmac-sha256-128" | "camellia256-cts-cmac" => 16,
        "aes256-cts-hmac-sha384-192" => 24,
        "des3-cbc-sha1" => 20,
        _ => 8,
    }
}

#[test]
fn opens_the_tokens_of_each_encryption_type() {
    let catalog = Catalog::builtin();
    let samples = samples();
    assert_eq!(samples.len(), 34);
    for Sample { encryption, kind, token } in samples {
        let opened = open(&catalog, &token).unwrap_or_else(|| panic!("{encryption} {kind}"));
        let encryption_type = format!("encryptionType {encryption}");
        let has_checksum = opened.withheld.iter().any(|range| range.len() == checksum_length(&encryption));
        match kind.as_str() {
            "request" => {
                opened.assert_shows(&["realm SHOP.TEST", "part kafka", &format!("part {encryption}.shop.test")]);
                opened.assert_shows(&["keyVersion 300", "options mutual-required", &encryption_type]);
                assert_eq!(opened.withheld.len(), 2);
            }
            "reply" => opened.assert_shows(&["tokenType AP-REP", &encryption_type]),
            "offer" => {
                opened.assert_shows(&["securityLayers none, integrity, confidentiality", "maxBufferSize 16777215"]);
                assert!(has_checksum, "{encryption}");
            }
            "choice" | "rotated" => {
                opened.assert_shows(&["securityLayers none", "maxBufferSize 65536", "authorizationId alice@SHOP.TEST"]);
                assert!(has_checksum, "{encryption}");
            }
            _ => assert!(opened.shown.iter().all(|line| !line.starts_with("securityLayers")), "{encryption}"),
        }
        if matches!(kind.as_str(), "request" | "reply" | "sealed") {
            assert_eq!(opened.withheld.last().unwrap().end, token.len(), "{encryption} {kind}");
        }
    }
}

#[test]
fn what_is_shown_does_not_depend_on_the_secrets() {
    let catalog = Catalog::builtin();
    let mut generator = fastrand::Rng::with_seed(1);
    for Sample { mut token, .. } in samples() {
        let opened = open(&catalog, &token).unwrap();
        for _ in 0..20 {
            for range in &opened.withheld {
                generator.fill(&mut token[range.clone()]);
            }
            assert_eq!(open(&catalog, &token).as_ref(), Some(&opened));
        }
    }
}

#[test]
fn no_wrong_byte_uncovers_a_secret() {
    let catalog = Catalog::builtin();
    for Sample { encryption, kind, token } in samples() {
        let secrets = open(&catalog, &token).unwrap().withheld;
        let is_secret = |position: &usize| secrets.iter().any(|range| range.contains(position));
        for position in (0..token.len()).filter(|position| !is_secret(position)) {
            let byte = token[position];
            for wrong in [0, 12, 16, 0x80, 0xff, byte ^ 2, byte.wrapping_add(1), byte.wrapping_sub(1)] {
                let mut changed = token.clone();
                changed[position] = wrong;
                let Some(opened) = open(&catalog, &changed) else { continue };
                let is_withheld = |secret: usize| opened.withheld.iter().any(|range| range.contains(&secret));
                let is_safe = secrets.iter().cloned().flatten().all(is_withheld);
                assert!(is_safe, "{encryption} {kind}: {wrong} at {position}");
            }
        }
    }
}

#[test]
fn tokens_with_a_length_are_not_opened_if_bytes_are_missing_or_follow() {
    let catalog = Catalog::builtin();
    for Sample { token, .. } in samples().into_iter().filter(|sample| sample.token[0] == 0x60) {
        assert!((0..token.len()).all(|length| open(&catalog, &token[..length]).is_none()));
        assert_eq!(open(&catalog, &[&token[..], &[0]].concat()), None);
    }
}

#[test]
fn only_gssapi_and_an_unknown_mechanism_have_kerberos_tokens() {
    let catalog = Catalog::builtin();
    let token = &samples()[0].token;
    let is_opened = |mechanism| catalog.token_plan(mechanism, token).is_some_and(Plan::is_kerberos_token);
    assert_eq!(["GSSAPI", "", "PLAIN", "AWS_MSK_IAM"].map(is_opened), [true, true, false, false]);
}

#[test]
fn numbers_have_a_sign_only_where_kerberos_has_one() {
    let catalog = Catalog::builtin();
    // An AP-REP with a private encryption type, and the key version of a read-only domain controller.
    let token =
        hex("603206092a864886f71201020202006f233021a003020105a10302010fa2153013a0040202ff7ba106020480010002a2030401aa");
    open(&catalog, &token).unwrap().assert_shows(&["encryptionType -133", "keyVersion 2147549186"]);
}
