//! The verifier's tests cover whole certificates. These cover the odd encodings of single fields.

use super::der::{Der, OCTET_STRING, OID, SEQUENCE, SET, encode};
use super::extension::{Content, Extension};
use super::name::Name;
use super::{oid, time};

#[test]
fn reads_times() {
    // The numbers are from `date -u +%s`.
    for (tag, text, expected) in [
        (23, "491231235959Z", Some(2_524_607_999)),
        (23, "500101000000Z", Some(-631_152_000)),
        (23, "0002291200Z", Some(951_825_600)),
        (23, "700101013000+0130", Some(0)),
        (23, "700101000000-0030", Some(1800)),
        (23, "010229000000Z", None),
        (23, "700001000000Z", None),
        (23, "700101000060Z", None),
        (23, "700101000000", None),
        (24, "99991231235959Z", Some(253_402_300_799)),
        (24, "19700101000001.999Z", Some(1)),
        (24, "21000229000000Z", None),
        (24, "19700101000000+0100", None),
    ] {
        assert_eq!(time::read(&mut Der(&encode(tag, text.as_bytes()))), expected, "{text}");
    }
}

#[test]
fn writes_identifiers() {
    assert_eq!(oid::dotted(oid::NETSCAPE_CERT_TYPE), "2.16.840.1.113730.1.1");
    assert_eq!(oid::dotted(b"\x88\x37\x03"), "2.999.3");
    assert!(oid::dotted(&[0xff; 1000]).starts_with("2."));
}

#[test]
fn writes_names() {
    let attribute = |id, tag, value| encode(SEQUENCE, &[encode(OID, id), encode(tag, value)].concat());
    let first = [attribute(oid::COMMON_NAME, 30, b"\0a\0\xe4"), attribute(oid::EMAIL_ADDRESS, 20, b"\xe4")].concat();
    let parts = [encode(SET, &first), encode(SET, &attribute(b"\x2a\x03", OCTET_STRING, b"\xab"))].concat();
    let name = encode(SEQUENCE, &parts);
    assert_eq!(Name::read(&mut Der(&name)).unwrap().to_string(), "CN=aä + Email=ä, 1.2.3=AB");
}

#[test]
fn invalid_restrictions_are_not_taken_for_absent_ones() {
    for (id, value) in [
        // A negative path length, the fields in the wrong order, and a flag of two bytes.
        (oid::BASIC_CONSTRAINTS, &b"\x30\x06\x01\x01\xff\x02\x01\xff"[..]),
        (oid::BASIC_CONSTRAINTS, b"\x30\x06\x02\x01\x00\x01\x01\xff"),
        (oid::BASIC_CONSTRAINTS, b"\x30\x04\x01\x02\xff\xff"),
        // One of the unused bits is set.
        (oid::KEY_USAGE, b"\x03\x02\x07\x84"),
        (oid::POLICY_CONSTRAINTS, b"\x30\x02\x80\x00"),
        (oid::SUBJECT_ALT_NAME, b"\x30\x03\x16\x01a"),
        (oid::EXTENDED_KEY_USAGE, b"\x30\x80\0\0"),
    ] {
        let extension = encode(SEQUENCE, &[encode(OID, id), encode(OCTET_STRING, value)].concat());
        let content = Extension::read(&mut Der(&extension)).unwrap().content;
        assert!(matches!(content, Content::Invalid), "{value:x?}");
    }
}
