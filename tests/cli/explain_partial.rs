//! `kafkascope explain` with input that is cut, comes in pieces, or is only read in part.

use assert_cmd::Command;
use kafkascope_paste::explain::{Hint, explain};
use kafkascope_paste::notation::{read_log, read_traffic};
use kafkascope_protocol::protocol::{ApiKey, Catalog};
use kafkascope_testing::hex;

/// A Metadata v1 request without a client id, and its response.
const REQUEST: &str = "00000013 0003 0001 00000007 ffff 00000001 0003666f6f";
const RESPONSE: &str = "00000020 00000007 00000001 00000001 0004686f7374 00002384 ffff 00000001 00000000";

/// Standard output and standard error of a successful run.
fn run(arguments: &[&str], input: &[u8]) -> (String, String) {
    let mut command = Command::cargo_bin("kafkascope").unwrap();
    let output = command.arg("explain").args(arguments).write_stdin(input).assert().success().get_output().clone();
    (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
}

#[test]
fn whole_frames_survive_any_cut() {
    let catalog = Catalog::builtin();
    for (frame, hint) in [
        (REQUEST, Hint::None),
        (REQUEST, Hint::Request),
        (RESPONSE, Hint::None),
        // An EndTxn v5 response has no names.
        ("00000016 00000009 00 00000000 0000 0000000000000005 0001 00", Hint::None),
        (RESPONSE, Hint::ResponseOf(ApiKey::METADATA, None)),
    ] {
        let frame = hex(frame);
        let all = frame.repeat(3);
        for length in frame.len()..all.len() {
            let ends: Vec<_> = explain(&catalog, &all[..length], &hint).unwrap().map(|message| message.end).collect();
            let expected: Vec<_> = (frame.len()..length).step_by(frame.len()).chain([length]).collect();
            assert_eq!(ends, expected, "{hint:?}");
        }
    }
}

#[test]
fn responses_are_paired_before_a_cut() {
    let (out, err) = run(&["-q", "--format", "json"], format!("{REQUEST} {RESPONSE} 0000").as_bytes());
    assert!(out.matches(r#""api":"Metadata""#).count() == 2 && !out.contains("guessed"), "{out}");
    assert!(err.contains("skipped 2 bytes at the end"), "{err}");
}

#[test]
fn a_size_that_is_too_small_is_no_cut() {
    let catalog = Catalog::builtin();
    let bytes = hex(&format!("{REQUEST} {}", REQUEST.replacen("13", "0e", 1)));
    assert_eq!(explain(&catalog, &bytes, &Hint::None).unwrap().count(), 2);
}

#[test]
fn joins_the_pieces_of_source_code() {
    for code in [
        "body = b''.join([\n  b'\\0\\0\\0\\1'  # it's one\n  b'\\0\\3'\n  b'foo'\n])",
        r#"sock.send(b"".join((b"\0\0\0\1", b"\0\3", b"foo")))"#,
        r"[b'\0\0\0\1', b'\0\3', b'foo']",
        r"b'\0' * 3 + bytes([1, 0, 3]) + 'foo'.encode('utf-8')",
        "b''.join([struct.pack('>ih', 1, 3), b'foo'])",
        "bytes.fromhex('00000001') + bytes.fromhex('0003') + b'foo'",
        "data = b'\\0\\0\\0\\1'\ndata += b'\\0\\3'\ndata += b'foo'\nsend(data)",
        "F = [\n  [<<0, 0, 0, 1>>],\n  % 1 topic\n  [<<0, 3>>, <<102, 111, 111>>]\n].",
        r#"iolist_to_binary([<<1:32/signed>>, 0, 3, "foo"])"#,
        r#"<<1::32, 3::16>> <> "foo""#,
        r#"<<0, 0, 0, 1, 0, 3, "foo">>"#,
        "const b = Buffer.concat([Buffer.from([0, 0, 0, 1]), Buffer.from('0003', 'hex'), Buffer.from('foo')]);",
        "['00000001', '0003', '666f6f'].join('')",
        "Buffer.from(['00000001', '0003', '666f6f'].join(''), 'hex')",
        r#"bytes.Join([][]byte{{0, 0, 0, 1}, {0x00, 0x03}, []byte("foo")}, nil)"#,
        "func f() {\n buf := []byte{0, 0, 0, 1}\n buf = append(buf, 0, 3)\n buf = append(buf, \"foo\"...)\n}",
        r#"let body = [&[0u8, 0, 0, 1][..], &[0, 3], b"foo"].concat();"#,
        r#"Bytes.concat(new byte[] {0, 0, 0, (byte) 1}, new byte[] {0, 3}, "foo".getBytes(UTF_8));"#,
        r#"byteArrayOf(0, 0, 0, 1) + byteArrayOf(0, 3) + "foo".toByteArray()"#,
        r#"["\0\0\0\1".b, "\0\3", "foo"].join"#,
    ] {
        let (log, skipped) = read_log(code.as_bytes()).unwrap_or_else(|error| panic!("{code}: {error}"));
        let parts: Vec<_> = log.parts.into_iter().map(|part| part.bytes).collect();
        assert_eq!((parts, skipped), (vec![b"\0\0\0\x01\0\x03foo".to_vec()], None), "{code}");
    }
}

#[test]
fn unknown_pieces_are_not_left_out_silently() {
    for code in [
        r"b''.join([b'\0\0\0\1', name, b'\0\3foo'])",
        r"b','.join([b'\0\0\0\1', b'\0\3foo'])",
        r"b''.join([b'\0\0\0\1', bytes(4), b'\0\3foo'])",
        r"b''.join([b'\0\0\0\1', varint(300), b'\0\3foo'])",
        "[<<0, 0, 0, 1>>, <<3:16/little>>, <<0, 0>>]",
        "[[0, 0, 0, 1], [0, 1 + 2]]",
        "bytes([0, 0, 0, 1, 0, 3]) + 'foo'.encode() + rest",
        "[[0, 0, 0, 1], [0, 1], [0; 4]]",
        "[[0, 0, 0, 1], [0, 1], [0, (1) << (2)]]",
        "a = b'\\0\\0\\0\\1'\na += name\na += b'\\0\\3foo'",
    ] {
        assert!(!matches!(read_log(code.as_bytes()), Ok((_, None))), "{code}");
    }
}

#[test]
fn names_skipped_lines() {
    let dump = "00000000: 0000 000a 0012 0000 0000 0001 ffff       ..............";
    for (other, is_data) in [
        ("then: 68 75 6e 74 65 72", true),
        ("then: [104, 117, 110, 116, 101, 114, 50, 33]", true),
        ("[main] then: b'\\x01hunter'", true),
        ("[main] AAAAFAADAAEAAAAHAAFhAAAAAQADZm9v", true),
        ("2026-11-29 10:00:00,123 INFO node 1 at 10.0.0.1:9092 has partitions [0, 1, 2, 3, 4, 5, 6, 7, 8]", false),
        (
            "[main] topic AAAAAAAAAAAAAAAAAAAAAA, trace=4bf92f3577b34da6a3ce929d0e0e4736, 00000000000000000000.log",
            false,
        ),
    ] {
        let text = format!("{dump}\n{other}\n");
        let expected = is_data.then(|| "skipped what looks like more bytes in line 2".to_owned());
        for skipped in [read_log(text.as_bytes()).unwrap().1, read_traffic(text.as_bytes()).unwrap().1] {
            assert_eq!(skipped.map(|skipped| skipped.to_string()), expected, "{other}");
        }
    }
    let (_, err) = run(&["-q", "--format", "json"], format!("{dump}\nthen: 68 75 6e 74 65 72").as_bytes());
    assert_eq!(err, "kafkascope: skipped what looks like more bytes in line 2\n");
}

#[test]
fn uses_the_version_that_was_asked_for_if_it_fits() {
    let tags: Vec<u8> = [30].into_iter().chain((10..40).flat_map(|tag| [tag, 1, 1])).collect();
    for (option, name, start) in [
        ("--as", "ApiVersionsRequest:3", "0573686f70 04312e30"),
        ("--response-of", "Heartbeat:4", "00000066 00000007 00 00000000 0000"),
        ("--response-of", "Heartbeat:4", "00000007 00 00000000 0000"),
    ] {
        let (out, err) = run(&[option, name], &[hex(start), tags.clone()].concat());
        assert!(!out.contains("!!") && err.lines().count() == 1, "{out}{err}");
    }
}

#[test]
fn a_dash_names_standard_input() {
    assert!(run(&["-r", "-"], REQUEST.as_bytes()).0.contains("MetadataRequest"));
}
