//! The output doesn't depend on the number of threads.

use kafkascope_protocol::encode::{Record, RecordBatch};
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use kafkascope_testing::{hex, project_path, report};
use serde_json::Value;
use tempfile::NamedTempFile;

use crate::secret_twins::{CAPTURE, input_of};
use crate::{frame, json_lines, kafkascope, outputs, stdout};

#[test]
fn output_is_the_same_for_any_number_of_threads() {
    let mut captures: Vec<_> = project_path("captures")
        .read_dir()
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "pcap" || extension == "pcapng"))
        .collect();
    captures.sort();
    // A fifth of them is enough to fill several batches, so the outputs take turns with the fifths.
    let fifth = |first| captures.iter().skip(first).step_by(5).map(|path| path.to_str().unwrap()).collect::<Vec<_>>();
    let mut fifths = (0..5).map(fifth).cycle();
    let mut problems = Vec::new();
    for command in kafkascope::cli::declaration().get_subcommands() {
        let is_diff = command.get_name() == "diff";
        if input_of(command.get_name()) != Some(CAPTURE) && !is_diff {
            continue;
        }
        for line in outputs::of_command(command) {
            let input = if is_diff {
                vec!["captures/tour.pcapng", "captures/44-java-failover.pcap"]
            } else {
                fifths.next().unwrap()
            };
            let run = |jobs| {
                let arguments: Vec<&str> = line.split(' ').chain(["--jobs", jobs]).collect();
                kafkascope(&arguments).args(&input).output().unwrap()
            };
            let expected = run("1");
            if !expected.status.success() || expected.stdout.is_empty() {
                problems.push(format!("{line} has no output: {}", String::from_utf8_lossy(&expected.stderr)));
            }
            let differing = ["7", "2"].into_iter().filter(|jobs| run(jobs) != expected);
            problems.extend(differing.map(|jobs| format!("{line} differs with --jobs {jobs}")));
        }
    }
    report(&problems);
}

/// Produce v3 with acks=0, for partition 0 of topic `t`.
pub(crate) fn produce(records: Vec<Record>) -> Vec<u8> {
    let head = b"\0\0\0\x03\0\0\0\x09\0\0\xff\xff\0\0\0\0\0\0\0\0\0\x01\0\x01t\0\0\0\x01\0\0\0\0";
    frame(&[head, &frame(&[&RecordBatch::new(0, 0, records).encode()])])
}

/// A capture of requests. Its packets have the end of one frame and the start of the next.
pub(crate) fn capture_of(stream: &[u8], packet_size: usize) -> NamedTempFile {
    let mut capture = Capture::new(&[]);
    stream.chunks(packet_size).for_each(|payload| capture.push(Side::Request, payload, &[]));
    let file = NamedTempFile::new().unwrap();
    std::fs::write(&file, capture.bytes).unwrap();
    file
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
        stream.extend(produce(vec![record]));
    }
    let file = capture_of(&stream, 60_000);
    let path = file.path().to_str().unwrap();
    for jobs in ["1", "3"] {
        assert!(stdout(&["records", "--format", "value", "-j", jobs, path]).lines().eq(&values), "{jobs}");
        let json = stdout(&["export", "-j", jobs, path]);
        let found = json.lines().filter_map(|line| line.split("\"value\":\"").nth(1)?.split('"').next());
        assert!(found.eq(&values), "{jobs}");
        let parse = |text: &str| serde_json::from_str::<Value>(text).unwrap();
        let table = stdout(&["export", "--table", "exchanges", "--format", "ndjson", "-j", jobs, path]);
        let bodies = table.lines().map(|row| parse(parse(row)["request_body"].as_str().unwrap()));
        assert!(bodies.eq(json.lines().map(|line| parse(line)["body"].take())), "{jobs}");
    }
}

/// Threads take runs of packets, so several of them have parts of one message.
#[test]
fn packets_keep_their_order_and_their_bytes() {
    let record =
        |number: usize| Record { value: Some(format!("<{number:05}>").repeat(100).into()), ..Record::default() };
    let stream: Vec<u8> =
        [1, 1500, 2, 900, 1].into_iter().flat_map(|count| produce((0..count).map(record).collect())).collect();
    let file = capture_of(&stream, 9001);
    let show = |format, jobs| {
        stdout(&["show", "--packet", "1-", "--format", format, "-j", jobs, file.path().to_str().unwrap()])
    };
    let payloads = |packets: Vec<Vec<u8>>| packets.iter().flat_map(|bytes| &bytes[40..]).copied().collect::<Vec<u8>>();

    let from_json = json_lines(show("json", "4")).iter().map(|packet| hex(packet["bytes"].as_str().unwrap())).collect();
    assert!(payloads(from_json) == stream);
    let dump = show("dump", "4");
    let bytes_of = |packet: &str| packet.lines().skip(1).flat_map(|row| hex(&row[6..54])).collect();
    assert!(payloads(dump.split_terminator("\n\n").map(bytes_of).collect()) == stream);
    assert_eq!(show("text", "4"), show("text", "1"));
}

fn values_in(node: &Value, found: &mut Vec<(u64, String)>) {
    if node["name"] == "value" {
        found.push((node["offset"].as_u64().unwrap(), node["text"].as_str().unwrap().to_owned()));
    }
    node["children"].as_array().unwrap().iter().for_each(|child| values_in(child, found));
}

/// Several threads write the nodes of a message of more than 2 MiB, some thousand at a time.
#[test]
fn a_large_tree_is_whole_and_in_order() {
    let values: Vec<String> = (0..1500).map(|number| format!("<{number:04}>").repeat(250)).collect();
    let record = |value: &String| Record { value: Some(value.clone().into()), ..Record::default() };
    let large = produce(values.iter().map(record).collect());
    let small = produce(vec![record(&"small".to_owned())]);
    let mut starts = large.windows(6).enumerate();
    let mut start_of = |value: &String| starts.find(|(_, bytes)| *bytes == &value.as_bytes()[..6]).unwrap().0 as u64;
    let expected: Vec<(u64, String)> = values.iter().map(|value| (start_of(value), value.clone())).collect();
    let file = capture_of(&[&small[..], &large, &small].concat(), 60_000);
    let path = file.path().to_str().unwrap();

    let json = stdout(&["export", "--format", "tree", "-j", "3", path]);
    let messages = json_lines(&json);
    assert!(messages.iter().map(|message| &message["size"]).eq(&[small.len(), large.len(), small.len()]));
    let mut found = Vec::new();
    values_in(&messages[1]["tree"], &mut found);
    assert_eq!(found, expected);
    assert_eq!(json, stdout(&["export", "--format", "tree", "-j", "1", path]));

    let text = stdout(&["show", "-j", "3", path]);
    let lines = text.lines().filter(|line| line.contains("+-- value bytes = 1500 bytes"));
    assert_eq!(lines.clone().count(), values.len());
    for (line, (start, value)) in lines.zip(&expected) {
        assert!(line.contains(&format!("\"{}\"… [0x{start:04x}, 1500B]", &value[..60])), "{line}");
    }
    assert_eq!(text, stdout(&["show", "-j", "1", path]));
}

/// Several threads read the rows of packets, 8,192 at a time, and the index has 512 messages in a page.
#[test]
fn many_packets_name_their_messages_in_order() {
    const PACKETS: usize = 17_000;
    const PAYLOAD: usize = 40;
    let request = produce(vec![Record::default()]);
    let size = request.len();
    let stream = request.repeat((PACKETS * PAYLOAD).div_ceil(size));
    let file = capture_of(&stream, PAYLOAD);
    let path = file.path().to_str().unwrap();
    let text = stdout(&["packets", "-j", "3", path]);
    // The titles and the handshake come first.
    let lines: Vec<&str> = text.lines().skip(3).collect();
    assert_eq!(lines.len(), stream.len().div_ceil(PAYLOAD));
    for (position, line) in lines.into_iter().enumerate() {
        let (start, end) = (position * PAYLOAD, stream.len().min((position + 1) * PAYLOAD));
        let part = |message: usize| {
            let (first, last) = (start.saturating_sub(message * size), (end - message * size).min(size) - 1);
            let extent = if first == last { format!("byte {first}") } else { format!("bytes {first}-{last}") };
            format!("#{} Produce request, {extent} of {size}", message + 1)
        };
        let parts: Vec<String> = (start / size..end.div_ceil(size)).map(part).collect();
        assert!(line.trim_start().starts_with(&format!("{} ", position + 3)), "{line}");
        assert!(line.ends_with(&format!("  {}", parts.join("; "))), "{line}");
    }
    assert_eq!(text, stdout(&["packets", "-j", "1", path]));
}

/// Runs `list` on the tour with 16 jobs, after a command of the shell.
#[cfg(target_os = "linux")]
fn list_after(setup: &str) -> std::process::Output {
    let line = format!("{setup}; exec \"$0\" list -q -j 16 captures/tour.pcapng");
    let mut shell = std::process::Command::new("sh");
    shell.args(["-c", &line, env!("CARGO_BIN_EXE_kafkascope")]).current_dir(project_path("")).output().unwrap()
}

/// Whether glibc's arenas would crowd out an allocation is a matter of timing, so this looks at their limit too.
#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[test]
fn many_jobs_fit_into_a_small_address_space() {
    let expected = list_after("true");
    for kilobytes in [300_000, 500_000, 1_000_000] {
        assert_eq!(list_after(&format!("ulimit -v {kilobytes}")), expected, "{kilobytes} kB");
    }
    let mut shell = std::process::Command::new("sh");
    shell.args(["-c", "ulimit -v 1048576; exec \"$0\" list -q -", env!("CARGO_BIN_EXE_kafkascope")]);
    shell.env_remove("MALLOC_ARENA_MAX").stdin(std::process::Stdio::piped()).stderr(std::process::Stdio::null());
    let mut waiting = shell.spawn().unwrap();
    let variables = || std::fs::read(format!("/proc/{}/environ", waiting.id())).unwrap();
    let has_limit = || variables().split(|byte| *byte == 0).any(|variable| variable == b"MALLOC_ARENA_MAX=4");
    crate::live::wait_until("the limit on arenas", has_limit);
    waiting.wait().unwrap();
}

/// The size of their stacks decides how many threads can start.
#[cfg(target_os = "linux")]
#[test]
fn threads_that_cannot_start_are_done_without_or_reported() {
    let with_stacks =
        |megabytes: u64| list_after(&format!("ulimit -v 4000000; export RUST_MIN_STACK={}", megabytes << 20));
    assert_eq!(with_stacks(700), list_after("true"));
    let refused = with_stacks(8000);
    let error = String::from_utf8(refused.stderr).unwrap();
    assert!(error.starts_with("kafkascope: cannot start a thread: ") && error.lines().count() == 1, "{error}");
    assert_eq!(refused.status.code(), Some(2));
}
