//! More files than the program may open at a time.

use std::fs;
use std::path::Path;
use std::process::Command;

use kafkascope_testing::encapsulation::pcap_records;
use kafkascope_testing::heartbeats::{Files, heartbeats};
use kafkascope_testing::{capture_path, lines, read};
use tempfile::tempdir;

use crate::tui::Terminal;

/// It is the default of macOS, and sets the hard limit too.
const LIMIT: &str = "ulimit -n 256";
const ROTATED: Files = Files { count: 300, rounds: 1, is_compressed: false };

/// Runs the program with the limit. The shell expands the arguments.
fn output(folder: &Path, arguments: &str) -> Vec<u8> {
    let script = format!("{LIMIT}; exec \"$0\" {arguments}");
    let program = env!("CARGO_BIN_EXE_kafkascope");
    let output = Command::new("sh").args(["-c", &script, program]).current_dir(folder).output().unwrap();
    assert!(output.status.success(), "{arguments}: {}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

#[test]
fn commands_read_many_files_like_one() {
    for (rounds, is_compressed) in [(2, true), (2, false), (1, false)] {
        let files = Files { rounds, is_compressed, ..ROTATED };
        let folder = tempdir().unwrap();
        let path = folder.path();
        fs::create_dir(path.join("many")).unwrap();
        files.write(&path.join("many"));
        fs::write(path.join("one.pcap"), heartbeats(0..files.heartbeats())).unwrap();

        let messages = lines(&output(path, "export many/*"));
        let ids: Vec<_> = messages.iter().map(|message| message.at("correlationId").int()).collect();
        let expected: Vec<_> = (0..files.heartbeats()).flat_map(|id| [Some(i64::from(id)); 2]).collect();
        assert_eq!(ids, expected);
        for command in ["list", "list --from 12:00", "check", "stats", "describe", "packets", "slice"] {
            let [many, one] = ["many", "one.pcap"].map(|input| output(path, &format!("{command} {input}")));
            assert_eq!(String::from_utf8_lossy(&many), String::from_utf8_lossy(&one), "{command} of {files:?}");
        }
        for command in ["show --packet 200-210 many", "check --format html many", "diff many many"] {
            std::assert_matches!(output(path, command)[..], [_, ..]);
        }
    }
}

#[test]
fn looks_ahead_for_topic_names_in_many_files() {
    let folder = tempdir().unwrap();
    let whole = read(&capture_path("topic-ids"));
    let (header, records) = pcap_records(&whole);
    assert!(records.len() >= 300);
    fs::create_dir(folder.path().join("many")).unwrap();
    for (number, part) in records.chunks(records.len() / 300).enumerate() {
        fs::write(folder.path().join(format!("many/{number:04}.pcap")), [header.clone(), part.concat()].concat())
            .unwrap();
    }
    fs::write(folder.path().join("one.pcap"), whole).unwrap();
    let list = |input: &str| String::from_utf8(output(folder.path(), &format!("list -c 200 {input}"))).unwrap();
    assert_eq!(list("many"), list("one.pcap"));
    // Without looking ahead, some names aren't known yet.
    assert_ne!(list("many"), list("- <one.pcap"));
}

#[test]
fn terminal_ui_reads_messages_of_many_files() {
    let folder = tempdir().unwrap();
    ROTATED.write(folder.path());
    let command = format!("{LIMIT}; kafkascope '{}'", folder.path().display());
    let Some(terminal) = Terminal::start("folders", (140, 40), &command) else { return };
    terminal.expect(&["600 messages"]);
    terminal.press(&["G"]);
    terminal.expect(&["correlation_id", "299"]);
    terminal.quit();
}
