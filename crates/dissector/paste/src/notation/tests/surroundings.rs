//! Text around the bytes.

use super::*;

/// A Metadata v1 request.
const FRAME: &[u8] = b"\0\0\0\x14\0\x03\0\x01\0\0\0\x07\0\x01a\0\0\0\x01\0\x03foo";
const NOTATIONS: [&str; 8] = [
    "000000140003000100000007000161000000010003666f6f",
    "00 00 00 14 00 03 00 01 00 00 00 07 00 01 61 00\n00 00 01 00 03 66 6f 6f",
    "00000000: 0000 0014 0003 0001 0000 0007 0001 6100  ..............a.\n00000010: 0000 0100 0366 6f6f  .....foo",
    "00000000  00 00 00 14 00 03 00 01  00 00 00 07 00 01 61 00  |..............a.|\n\
     00000010  00 00 01 00 03 66 6f 6f  |.....foo|\n00000018",
    "[0, 0, 0, 20, 0, 3, 0, 1, 0, 0, 0, 7,\n0, 1, 97, 0, 0, 0, 1, 0, 3, 102, 111, 111]",
    "<Buffer 00 00 00 14 00 03 00 01 00 00 00 07 00 01 61 00 00 00 01 00 03 66 6f 6f>",
    r"b'\x00\x00\x00\x14\x00\x03\x00\x01\x00\x00\x00\x07\x00\x01a\x00\x00\x00\x01\x00\x03foo'",
    "AAAAFAADAAEAAAAHAAFhAAAAAQADZm9v",
];

fn is_frame(input: &[u8]) -> bool {
    read_log(input).is_ok_and(|(log, _)| matches!(log.parts.as_slice(), [part] if part.bytes == FRAME))
}

#[test]
fn finds_bytes_in_any_text() {
    let mut texts = Vec::new();
    for bytes in NOTATIONS {
        for around in [
            "```\n{}\n```",
            "I get this:\n\n```text\n{}\n```\nAny ideas? It's broker 1001",
            "me@host:~/src$ ./dump frame.bin\n{}\nme@host:~/src$ ",
            "$ ./dump 2\n{}\n$ ",
            "PS C:\\Users\\me> dump\n{}\nPS C:\\Users\\me> ",
            "sent (\n{}\n)",
            "** frame we sent: {}",
            "client-1 sent:\n{}\n(24 bytes)",
            "Hi, it's version 3.9 (not 4.0).\n{}\nThanks!",
            "{}\nfrom broker 1001",
            "sent to port 9092\n{}",
            "<pre>\n{}\n</pre>",
        ] {
            texts.push(around.replace("{}", bytes));
        }
        texts.push(format!("harbor-1  | {}", bytes.replace('\n', "\nharbor-1  | ")));
        texts.push(serde_json::json!({ "ids": [1, 2], "n": { "a": 0, "b": 2 }, "sent": bytes }).to_string());
    }
    texts.push(format!(r#"INFO {{"ids":[1,2],"n":{{"a":0,"b":2}},"value":{{"type":"Buffer","data":{FRAME:?}}}}}"#));
    texts.retain(|text| !is_frame(text.as_bytes()));
    assert!(texts.is_empty(), "{texts:#?}");
}

#[test]
fn wrapped_base64_stays_together() {
    let text = format!("sent:\n{}\n{}\nZm9v\nThanks", "A".repeat(75) + "a", "A".repeat(75) + "z");
    let lengths: Vec<_> = read_log(text.as_bytes()).unwrap().0.parts.iter().map(|part| part.bytes.len()).collect();
    assert_eq!(lengths, [57 + 57 + 3]);
}

#[test]
fn reads_saved_text() {
    for bytes in NOTATIONS {
        for file in kafkascope_testing::variants(bytes) {
            assert!(is_frame(&file), "{}", file.escape_ascii());
        }
    }
    assert!(is_frame(&[b"Gr\xfc\xdfe:\n", NOTATIONS[2].as_bytes()].concat()));
}

#[test]
fn numbers_in_sentences_are_not_bytes() {
    for text in ["reader stopped: unsupported magic (2)", "no leader for partitions [1, 2]", "timed out after 300000"] {
        assert_eq!(read_log(text.as_bytes()).err(), Some(PasteError::Empty), "{text}");
    }
    for number in ["1525458452426752", "10000000000000000000", "16030100", "15254584 52426752"] {
        for sentence in [
            "Unsupported Message(Set) MagicByte 97 at offset {}",
            "%3|1506735207.752|FAIL|rdkafka#consumer-6| bad batch at offset {}",
            "commit failed, offset={}",
            "Offset out of range: {}",
            "ERROR fetch failed ({})",
            "ERROR offsets [{}] are out of range",
            "consumer failed: KafkaError{code=_BAD_MSG,val=-199,str=\"bad batch at offset {}\"}",
        ] {
            let line = sentence.replace("{}", number);
            assert!(read_log(line.as_bytes()).is_err(), "{line}");
            let frame = format!("sent: {}", NOTATIONS[0]);
            for text in [format!("{line}\n{frame}"), format!("{frame}\n{line}")] {
                assert!(is_frame(text.as_bytes()), "{text}");
            }
        }
    }
}

#[test]
fn hex_without_letters_is_bytes_if_more_speaks_for_it() {
    for (text, length) in [
        ("3132333435363738", 8),
        ("bytes.fromhex('3132333435363738')", 8),
        ("got <Buffer 31 32 33 34 35 36 37 38>", 8),
        ("answer: 47 45 54 20", 4),
        ("received 15030300020250", 7),
        ("The broker answered with 15030300020250", 7),
        ("first bytes are 16030100", 4),
        ("sent: 00 00 00 20 00 03 00 01\nsent: 31 32 33 34", 12),
    ] {
        assert_eq!(read_log(text.as_bytes()).unwrap().0.parts[0].bytes.len(), length, "{text}");
    }
}

#[test]
fn short_input_is_read_completely_or_not_at_all() {
    for text in ["new byte[4]", "bytes(4)", "body: 01 zz 00", "010g", "no bytes here"] {
        assert_eq!(read_short(text.as_bytes()), None, "{text}");
    }
}
