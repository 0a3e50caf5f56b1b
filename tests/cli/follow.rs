//! Captures that are still being written.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};

/// Starts `list --follow`.
fn follow(path: &Path) -> Child {
    Command::new(assert_cmd::cargo::cargo_bin!("kafkascope"))
        .args(["-q", "list", "--follow"])
        .arg(path)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap()
}

#[test]
fn lists_messages_as_the_file_grows() {
    let contents = fs::read(concat!(env!("CARGO_MANIFEST_DIR"), "/captures/44-kafkajs-gzip.pcap")).unwrap();
    let listed = assert_cmd::cargo::cargo_bin_cmd!("kafkascope")
        .args(["-q", "list", "-"])
        .write_stdin(contents.clone())
        .output()
        .unwrap()
        .stdout;
    let expected: Vec<String> = listed.lines().map(Result::unwrap).collect();
    assert!(expected.len() > 20);

    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("growing.pcap");
    let mut file = File::create(&path).unwrap();
    // It starts with an incomplete header, and writes end in the middle of records.
    file.write_all(&contents[..7]).unwrap();
    let mut child = follow(&path);
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map(Result::unwrap);
    let half = contents.len() / 2;
    file.write_all(&contents[7..half]).unwrap();
    // These are listed before the file is complete.
    let mut found: Vec<String> = lines.by_ref().take(10).collect();
    assert_eq!(found, expected[..10]);
    file.write_all(&contents[half..]).unwrap();
    found.extend(lines.by_ref().take(expected.len() - 10));
    assert_eq!(found, expected);
    // An incomplete record at the end isn't an error.
    file.write_all(&contents[24..50]).unwrap();
    let killed = Command::new("kill").args(["-INT", &child.id().to_string()]).status().unwrap();
    assert!(killed.success());
    assert_eq!(lines.next(), None);
    let output = child.wait_with_output().unwrap();
    assert_eq!((output.status.code(), String::from_utf8(output.stderr).unwrap()), (Some(0), String::new()));
}

#[test]
fn reports_truncated_and_removed_files() {
    type Change = fn(&Path);
    let changes: [(Change, &str); 3] = [
        (|path| File::options().write(true).open(path).unwrap().set_len(100).unwrap(), "it has become shorter"),
        (|path| fs::remove_file(path).unwrap(), "it was removed"),
        (
            |path| {
                fs::write(path.with_extension("new"), b"another").unwrap();
                fs::rename(path.with_extension("new"), path).unwrap();
            },
            "another file has its name",
        ),
    ];
    let contents = fs::read(concat!(env!("CARGO_MANIFEST_DIR"), "/captures/44-kafkajs-gzip.pcap")).unwrap();
    for (change, message) in changes {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("growing.pcap");
        fs::write(&path, &contents).unwrap();
        let mut child = follow(&path);
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map(Result::unwrap);
        assert_eq!(lines.by_ref().take(10).count(), 10);
        change(&path);
        // The remaining messages are listed, and the program ends.
        assert!(lines.count() > 10);
        let output = child.wait_with_output().unwrap();
        let error = String::from_utf8(output.stderr).unwrap();
        assert!(error.contains(message), "{error}");
        assert_eq!((output.status.code(), error.lines().count()), (Some(3), 1), "{error}");
    }
}

#[test]
fn waits_for_a_key_log() {
    let name = concat!(env!("CARGO_MANIFEST_DIR"), "/captures/44-sarama-tls12-aes256gcm-rsa");
    let (folder, capture) = (tempfile::tempdir().unwrap(), format!("{name}.pcap"));
    let (keys, out) = (folder.path().join("keys.log"), folder.path().join("out"));
    // For a complete capture, the name must be wrong.
    crate::kafkascope(&["list", &capture, "--keylog"]).arg(&keys).assert().code(2);
    let mut command = Command::new(assert_cmd::cargo::cargo_bin!("kafkascope"));
    command.args(["export", "-", "--keylog"]).arg(&keys).arg("-o").arg(&out);
    let mut child = command.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let (bytes, mut input) = (fs::read(capture).unwrap(), child.stdin.take().unwrap());
    input.write_all(&bytes[..4000]).unwrap();
    let note = BufReader::new(child.stderr.as_mut().unwrap()).lines().next().unwrap().unwrap();
    assert!(note.contains("waiting for the key log"), "{note}");
    fs::copy(format!("{name}.keylog"), &keys).unwrap();
    input.write_all(&bytes[4000..]).unwrap();
    drop(input);
    assert!(child.wait().unwrap().success());
    assert_eq!(fs::read_to_string(out).unwrap().lines().count(), 48);
}

/// Nothing but the clock can release the messages behind the lost packet, because the input neither grows nor ends.
#[test]
fn quiet_input_shows_the_messages_behind_a_lost_packet() {
    let path = kafkascope_testing::capture_path("lost-packet");
    let contents = fs::read(&path).unwrap();
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(&contents).unwrap();
    gzip.flush().unwrap();
    let piped = |bytes: &[u8]| {
        let mut command = Command::new(assert_cmd::cargo::cargo_bin!("kafkascope"));
        let mut child = command.args(["-q", "list", "-"]).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        child.stdin.as_mut().unwrap().write_all(bytes).unwrap();
        child
    };
    for (input, mut child) in [("file", follow(&path)), ("pipe", piped(&contents)), ("gzip", piped(gzip.get_ref()))] {
        let lines = BufReader::new(child.stdout.take().unwrap()).lines().map(Result::unwrap);
        let (sender, count) = std::sync::mpsc::channel();
        std::thread::spawn(move || sender.send(lines.filter(|line| line.contains("Metadata")).take(99).count()));
        let count = count.recv_timeout(std::time::Duration::from_mins(1));
        child.kill().unwrap();
        child.wait().unwrap();
        assert_eq!(count, Ok(99), "{input}");
    }
}
