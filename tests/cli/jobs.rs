//! The output doesn't depend on the number of threads.

use assert_cmd::cargo::cargo_bin_cmd;
use kafkascope::encode::{Record, RecordBatch};
use kafkascope::protocol::Side;
use kafkascope_testing::capture::Capture;
use kafkascope_testing::project_path;

use crate::{frame, stdout};

#[test]
fn output_is_the_same_for_any_number_of_threads() {
    let mut captures: Vec<_> = project_path("captures")
        .read_dir()
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "pcap" || extension == "pcapng"))
        .collect();
    captures.sort();
    // Together they fill several batches.
    let commands = [
        &["list"][..],
        &["list", "--exchanges"],
        &["show"],
        &["export"],
        &["export", "--format", "tree"],
        &["export", "--format", "csv"],
        &["export", "--table", "exchanges"],
        &["export", "--table", "records"],
        &["records"],
        &["stats", "--format", "json"],
        &["describe", "--format", "json"],
        &["stats", "--by", "partition", "--format", "json"],
        &["check", "--format", "sarif"],
        &["list", "--fold"],
        &["list", "--fold", "--format", "ndjson"],
    ];
    for command in commands {
        let output = |jobs: &str| {
            let mut program = cargo_bin_cmd!("kafkascope");
            let output = program.args(command).args(["--jobs", jobs]).args(&captures).output().unwrap();
            assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
            (output.stdout, output.stderr)
        };
        let expected = output("1");
        assert!(expected.0.len() > 10_000, "{command:?}");
        for jobs in ["7", "2"] {
            assert!(output(jobs) == expected, "{command:?} --jobs {jobs}");
        }
    }
}

/// Workers get large frames in the buffer of their connection, which later frames use again.
#[test]
fn large_frames_keep_their_contents() {
    let sizes = [70_000, 300_000, 100, 300_000, 66_000, 1_200_000, 5].into_iter().cycle().take(21);
    let values: Vec<String> =
        (b'a'..).zip(sizes).map(|(letter, size)| char::from(letter).to_string().repeat(size)).collect();
    let mut stream = Vec::new();
    for value in &values {
        let record = Record { value: Some(value.clone().into()), ..Record::default() };
        let batch = RecordBatch::new(0, 0, vec![record]).encode();
        // Produce v3 with acks=0, for partition 0 of topic `t`.
        let head = b"\0\0\0\x03\0\0\0\x09\0\0\xff\xff\0\0\0\0\0\0\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\0";
        stream.extend(frame(&[head, &frame(&[&batch])]));
    }
    let mut capture = Capture::new(&[]);
    // Packets have the end of one frame and the start of the next.
    stream.chunks(60_000).for_each(|payload| capture.push(Side::Request, payload, &[]));
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, capture.bytes).unwrap();
    let path = file.path().to_str().unwrap();
    for jobs in ["1", "3"] {
        assert!(stdout(&["records", "--format", "value", "-j", jobs, path]).lines().eq(&values), "{jobs}");
        let json = stdout(&["export", "-j", jobs, path]);
        let found = json.lines().filter_map(|line| line.split("\"value\":\"").nth(1)?.split('"').next());
        assert!(found.eq(&values), "{jobs}");
        let parse = |text: &str| serde_json::from_str::<serde_json::Value>(text).unwrap();
        let table = stdout(&["export", "--table", "exchanges", "--format", "ndjson", "-j", jobs, path]);
        let bodies = table.lines().map(|row| parse(parse(row)["request_body"].as_str().unwrap()));
        assert!(bodies.eq(json.lines().map(|line| parse(line)["body"].take())), "{jobs}");
    }
}
