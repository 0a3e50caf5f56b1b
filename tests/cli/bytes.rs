//! Bytes without a capture in the terminal UI, and bytes above trees. Most tests need tmux.

use std::process::Command;

use crate::tui::{Terminal, gate};

/// An ApiVersions request of version 0 from the client `shop`.
const REQUEST: &str = "0000000e0012000000000007000473686f70";
/// A Metadata request of version 9 whose array of topics, at offset 0x13, has the wrong length.
const MALFORMED: &str = "0000001c0003000900000008000473686f700001076f72646572730001000000";
/// A Metadata response of version 0 with the broker `broker-1:9092` and the topic `orders`.
const RESPONSE: &[u8] =
    b"\0\0\0\x2c\0\0\0\x07\0\0\0\x01\0\0\0\x01\0\x08broker-1\0\0\x23\x84\0\0\0\x01\0\0\0\x06orders\0\0\0\0";

#[test]
fn a_paste_covers_the_capture_and_files_replace_it() {
    let Some(terminal) = Terminal::start("paste", (120, 35), "kafkascope captures/tour.pcapng") else { return };
    terminal.expect(&["1/341"]);
    terminal.press(&["j", "j"]);
    terminal.paste(MALFORMED);
    terminal.expect(&["pasted bytes", "mistake: the compact length", "0x0013 (19)"]);
    terminal.paste(&format!("{REQUEST}{MALFORMED}"));
    terminal.expect(&["pasted bytes", "2 messages", "esc goes back"]);
    terminal.press(&["Escape"]);
    terminal.expect(&["tour.pcapng", "3/341"]);
    terminal.press(&[":", "open captures/44-java-txn.pcap", "Enter"]);
    terminal.expect(&["44-java-txn.pcap", "1/162"]);
    assert!(terminal.quit().contains("ENDED 0"));
}

#[test]
fn files_pipes_and_arguments_open() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("response.bin");
    std::fs::write(&path, RESPONSE).unwrap();
    let path = path.display();
    let (wait, open_gate) = gate(folder.path());
    let command = format!(
        "kafkascope {path}; ({wait}; echo {REQUEST}) | kafkascope -; \
         kafkascope explain --open --response-of Metadata:0 < {path}; echo nothing here | kafkascope explain --open"
    );
    let Some(terminal) = Terminal::start("bytes", (120, 35), &command) else { return };
    terminal.expect(&["response.bin", "broker-1"]);
    terminal.press(&["q"]);
    terminal.expect(&["waiting for input"]);
    open_gate();
    for texts in [["standard input", "ApiVersionsRequest"], ["standard input", "broker-1"]] {
        terminal.expect(&texts);
        terminal.press(&["q"]);
    }
    terminal.expect(&["kafkascope: ", "ENDED 2"]);
}

#[test]
fn commands_that_need_packets_lead_to_explain() {
    let folder = tempfile::tempdir().unwrap();
    let error = |command: &[&str], content: &[u8]| {
        std::fs::write(folder.path().join("input"), content).unwrap();
        let mut program = Command::new(env!("CARGO_BIN_EXE_kafkascope"));
        let output = program.args(command).arg("input").current_dir(folder.path()).output().unwrap();
        assert_eq!(output.status.code(), Some(2));
        String::from_utf8(output.stderr).unwrap()
    };
    for command in [&[][..], &["open"], &["check"]] {
        for content in [RESPONSE, REQUEST.as_bytes()] {
            assert!(error(command, content).contains("kafkascope explain -r FILE"), "{command:?}");
        }
    }
    let mut damaged = std::fs::read(kafkascope_testing::project_path("captures/44-java-txn.pcap")).unwrap();
    damaged[..4].fill(0);
    assert!(error(&[], &damaged).contains("unknown format"));
    assert!(!error(&[], b"nothing here\n").contains("explain"));
    assert!(error(&["explain", "--open", "-r"], RESPONSE).contains("--open needs a terminal"));
}

#[test]
fn a_terminal_gets_the_bytes_above_the_tree() {
    let command = format!(
        "kafkascope explain {REQUEST} | grep -c 0000..00; kafkascope explain {REQUEST}; kafkascope show -m 293 captures/tour.pcapng"
    );
    let Some(terminal) = Terminal::start("above", (200, 100), &command) else { return };
    let request = "0000  00 00 00 0e 00 12 00 00  00 00 00 07 00 04 73 68\n      frame ----- rpc header ---";
    // Message 293 has the user `alice` and a password.
    let screen = terminal.expect(&["\n0\n", request, "61 6c  69 63 65 00 ** ** ** **", "ENDED 0"]);
    assert!(!screen.contains("74 68 72"), "{screen}");
}
