use std::fmt::Write;

use super::*;
use crate::notation::Transfer;

fn transfers(text: &str) -> Vec<Transfer> {
    let Ok((Traffic::Streams(found), _)) = read_traffic(text.as_bytes()) else { panic!("{text}") };
    found.transfers
}

fn transfer(stream: usize, is_first: bool, bytes: &[u8], missing: u32) -> Transfer {
    Transfer { stream, is_first, bytes: bytes.to_vec(), missing: Some(missing) }
}

fn each(bytes: &[u8], print: impl Fn(u8) -> String) -> String {
    bytes.iter().copied().map(print).collect()
}

/// Rows as in Follow TCP Stream.
fn rows(indent: &str, offset: usize, bytes: &[u8]) -> String {
    let mut text = String::new();
    for (row, at) in bytes.chunks(16).zip((offset..).step_by(16)) {
        let halves =
            |print: fn(u8) -> String| row.chunks(8).map(|half| each(half, print)).collect::<Vec<_>>().join(" ");
        let ascii = halves(|byte| if (32..127).contains(&byte) { char::from(byte) } else { '.' }.to_string());
        writeln!(text, "{indent}{at:08X}  {:<50}{ascii}", halves(|byte| format!("{byte:02x} "))).unwrap();
    }
    text
}

#[test]
fn random_data_round_trips() {
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..200 * kafkascope_testing::thoroughness() {
        let (mut hex, mut raw, mut trace) = (String::new(), "Follow: tcp,raw\n".to_owned(), String::new());
        let (mut sides, mut packets, mut dump) = ([Vec::<u8>::new(), Vec::new()], Vec::new(), String::new());
        for turn in 0..6 {
            let side = if turn < 2 { turn } else { random.usize(..2) };
            // Bytes that look like the syntax around them.
            let bytes: Vec<u8> =
                (0..random.usize(1..50)).map(|_| *random.choice(b"\0\xff03ab  \"\\|>(=,.").unwrap()).collect();
            let (indent, call, count) = (["", "\t"][side], ["write", "read"][side], bytes.len());
            hex += &rows(indent, sides[side].len(), &bytes);
            dump += &rows("", 0, &bytes);
            writeln!(raw, "{indent}{}", each(&bytes, |byte| format!("{byte:02x}"))).unwrap();
            writeln!(trace, "{call}(3, \"{}\", 99) = {count}", bytes.escape_ascii()).unwrap();
            sides[side].extend(&bytes);
            packets.push(bytes);
        }
        assert_eq!(read_traffic(dump.as_bytes()).unwrap().0, Traffic::Packets(packets), "{dump}");
        for text in [hex, raw, trace] {
            let mut found = [Vec::<u8>::new(), Vec::new()];
            for transfer in transfers(&text) {
                assert_eq!((transfer.stream, transfer.missing), (0, Some(0)), "{text}");
                found[usize::from(!transfer.is_first)].extend(transfer.bytes);
            }
            assert_eq!(found, sides, "{text}");
        }
    }
}

#[test]
fn lost_packets_and_rows_are_gaps() {
    let marker = b"[74 bytes missing in capture file]\0";
    let text = [rows("", 0, &[1; 16]), rows("", 16, marker), rows("\t", 0, b"x"), rows("\t", 17, b"y")].concat();
    let expected = [
        transfer(0, true, &[1; 16], 74),
        transfer(0, false, b"x", 0),
        transfer(0, false, b"", 16),
        transfer(0, false, b"y", 0),
    ];
    assert_eq!(transfers(&text), expected);
    let packet = [rows("", 0, &[1; 16]), rows("", 32, &[2; 16])].concat();
    assert_eq!(packets(&packet).0, [[1; 16]]);
}

#[test]
fn cut_ascii_columns_are_not_data() {
    let row = rows("", 0, b"44-kafkajs-gzip.");
    assert_eq!(packets(&row[..row.len() - 4]).0, [b"44-kafkajs-gzip."]);
}

#[test]
fn results_say_what_was_transferred() {
    let trace = r#"write(3, "abcd", 4) = 2
        write(3, "cd", 2) = -1 EAGAIN (Resource temporarily unavailable)
        writev(3, [{iov_base="c"..., iov_len=5}, {iov_base="xyz", iov_len=3}], 2) = 7
        recvfrom(3, "p", 1, MSG_PEEK, NULL, NULL) = 1
        sendfile(3, 8, [0] => [500], 500) = 500"#;
    let expected = [(&b"ab"[..], 0), (b"c", 4), (b"xy", 0), (b"", 500)];
    assert_eq!(transfers(trace), expected.map(|(bytes, missing)| transfer(0, true, bytes, missing)));
}

#[test]
fn follows_descriptors_through_threads_and_processes() {
    let trace = r#"openat(AT_FDCWD, "a", O_RDONLY) = 3
        read(3, "file", 4) = 4
        close(3) = 0
        [pid 10] socket(AF_INET, SOCK_STREAM, 0) = 3
        [pid 11] read(3,  <unfinished ...>
        [pid 10] write(3, "a", 1strace: Process 20 attached
) = 1
        [pid 11] <... read resumed>"b", 9) = 1
        [pid 20] socket(AF_INET, SOCK_STREAM, 0) = 3
        [pid 20] write(3, "c", 1) = 1
        [pid 10] write(3, "d", 1) = 1"#;
    let expected = [(0, true, b"a"), (0, false, b"b"), (1, true, b"c"), (0, true, b"d")];
    assert_eq!(transfers(trace), expected.map(|(stream, is_first, bytes)| transfer(stream, is_first, bytes, 0)));
}
