//! Which requests are unanswered, in the filter and in the finding, and what else our recordings say besides packets.

use std::fs;

use kafkascope_base::time::Time;
use kafkascope_protocol::protocol::Side;
use kafkascope_testing::calls::Call;
use kafkascope_testing::project_path;
use kafkascope_traffic::capture::{ByteOrder, LinkType, LocalClient, Owner, Process, own_blocks};
use kafkascope_traffic::pcapng::{self, GeneratedTcp, Resolution};
use serde_json::Value;

use crate::{elements, json_lines, kafkascope, piped, stdout};

const CLIENT: &str = "10.0.0.1:50000";
const BROKER: &str = "10.0.0.2:9092";

/// A recording of the proxy with one connection, which has begun with an exchange. Times are in milliseconds.
struct Recording {
    bytes: Vec<u8>,
    tcp: GeneratedTcp,
}

fn at(milliseconds: i64) -> Time {
    Time::from_nanoseconds((1_700_000_000_000 + milliseconds) * Time::MILLISECOND)
}

impl Recording {
    fn new() -> Self {
        let mut bytes = Vec::new();
        pcapng::section_header(&mut bytes, None, None);
        pcapng::interface(&mut bytes, LinkType::RAW, Resolution::Nanoseconds);
        Self { bytes, tcp: GeneratedTcp::new(CLIENT.parse().unwrap(), BROKER.parse().unwrap(), 0) }.connect(1, -100)
    }

    fn connect(mut self, number: u64, time: i64) -> Self {
        self.tcp = GeneratedTcp::new(CLIENT.parse().unwrap(), BROKER.parse().unwrap(), number).marked();
        self.tcp.handshake(&mut self.bytes, at(time));
        self.ask(Call::PLAIN, 0, time + 1).answer(Call::PLAIN, 0, time + 2)
    }

    fn ask(mut self, call: Call, correlation: i32, time: i64) -> Self {
        self.tcp.data(&mut self.bytes, Side::Request, &call.request(correlation), at(time));
        self
    }

    fn answer(mut self, call: Call, correlation: i32, time: i64) -> Self {
        self.tcp.data(&mut self.bytes, Side::Response, &call.response(correlation), at(time));
        self
    }

    fn reset(mut self, by: Side, time: i64) -> Self {
        self.tcp.close(&mut self.bytes, by, true, at(time));
        self
    }

    fn block(mut self, block: &[u8]) -> Self {
        self.bytes.extend(block);
        self
    }

    fn until(self, time: i64) -> Self {
        self.block(&own_blocks::clock(at(time), ByteOrder::Little))
    }

    fn found(self, owner: Owner, since: i64, seen: i64) -> Self {
        let (client, server) = (CLIENT.parse().unwrap(), BROKER.parse().unwrap());
        let entry = LocalClient { client, server, since: at(since), seen: at(seen), owner };
        self.block(&own_blocks::local_clients(&[entry], ByteOrder::Little))
    }

    fn save(&self) -> tempfile::NamedTempFile {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, &self.bytes).unwrap();
        file
    }
}

/// The correlation ids of the requests that the filter selects.
pub(crate) fn unanswered(path: &str) -> Vec<i64> {
    let exchanges = json_lines(stdout(&["export", "-q", "--exchanges", "-f", "unanswered", path]));
    exchanges.iter().map(|exchange| exchange["request"]["correlationId"].as_i64().unwrap()).collect()
}

fn findings(path: &str) -> Vec<Value> {
    let all: Value = serde_json::from_str(&stdout(&["check", "-q", "--all", "--format", "json", path])).unwrap();
    elements(&all).cloned().collect()
}

/// The number of requests that the finding counts.
pub(crate) fn counted(path: &str) -> u64 {
    let own = findings(path).into_iter().filter(|finding| finding["name"] == "unanswered-requests");
    own.map(|finding| finding["count"].as_u64().unwrap()).sum()
}

#[test]
fn the_filter_the_finding_and_slices_mean_the_same_requests() {
    let (plain, poll) = (Call::PLAIN, Call::Fetch { max_wait: 20_000 });
    let asked = |call| Recording::new().ask(call, 1, 0);
    let throttled = || asked(plain).answer(Call::Metadata { throttle: 10_000 }, 1, 0).ask(plain, 2, 1);
    let interruption = own_blocks::interruption(ByteOrder::Little);
    let cases: [(&str, Recording, &[i64]); 17] = [
        ("under way", asked(plain).until(4999), &[]),
        ("overdue", asked(plain).until(5000), &[1]),
        ("queued behind an overdue one", asked(plain).ask(poll, 2, 5900).until(6000), &[1, 2]),
        ("answered late", asked(plain).until(9000).answer(plain, 1, 9500), &[]),
        ("a long poll", asked(poll).ask(plain, 2, 1).until(24_999), &[]),
        ("an overdue long poll", asked(poll).ask(plain, 2, 1).until(25_000), &[1, 2]),
        ("a join", asked(Call::Join).ask(plain, 2, 1).until(400_000), &[]),
        ("just had its turn", asked(Call::Join).ask(plain, 2, 1).answer(Call::Join, 1, 60_000).until(64_000), &[]),
        ("throttled", throttled().until(14_999), &[]),
        ("overdue after its throttle", throttled().until(15_000), &[2]),
        ("a client that leaves during a poll", asked(poll).reset(Side::Request, 15_000), &[]),
        ("a client that leaves at once", asked(plain).reset(Side::Request, 100), &[]),
        ("a client's timeout", asked(plain).ask(plain, 2, 1).reset(Side::Request, 30_000), &[1, 2]),
        ("cut off", asked(plain).ask(plain, 2, 1).ask(poll, 3, 2).reset(Side::Response, 3), &[1, 2, 3]),
        ("packets were left out", asked(plain).block(&interruption).until(9000), &[]),
        ("packets were left out later", asked(plain).until(6000).block(&interruption).until(9000), &[1]),
        ("a clock before the last packet", Recording::new().until(9000).ask(plain, 1, 0), &[]),
    ];
    for (name, recording, expected) in cases {
        let file = recording.save();
        let path = file.path().to_str().unwrap();
        assert_eq!(unanswered(path), expected, "{name}");
        assert_eq!(counted(path), expected.len() as u64, "{name}");
        let from_pipe = piped(&["export", "-q", "--exchanges", "-f", "unanswered", "-"], recording.bytes.clone());
        assert_eq!(json_lines(from_pipe).len(), expected.len(), "{name}");
        for kind in [&["slice", "-q", "-"][..], &["slice", "-q", "--packets", "-"]] {
            fs::write(path, piped(kind, recording.bytes.clone())).unwrap();
            assert_eq!(unanswered(path), expected, "{name}, {kind:?}");
        }
    }
}

#[test]
fn in_real_captures_the_finding_counts_what_the_filter_selects() {
    let mut compared = 0;
    let folders = ["tests/data/connections", "tests/data/network", "tests/data/producers"];
    for entry in folders.into_iter().flat_map(|folder| fs::read_dir(project_path(folder)).unwrap()) {
        let path = entry.unwrap().path().display().to_string();
        if !path.contains(".pcap") || unanswered(&path).is_empty() {
            continue;
        }
        for finding in findings(&path).iter().filter(|finding| finding["name"] == "unanswered-requests") {
            let client = finding["filter"].as_str().unwrap().split(" type=request").next().unwrap();
            let selected = stdout(&["export", "-q", "--exchanges", "-f", &format!("{client} unanswered"), &path]);
            assert_eq!(finding["count"], selected.lines().count(), "{path}: {client}");
            compared += 1;
        }
    }
    assert!(compared >= 3, "{compared}");
}

fn process(pid: u32, name: &str) -> Owner {
    Owner::Known(Process::local(pid, name).unwrap().into())
}

/// Three connections with the same addresses. The second one ended before it was looked up.
fn reused_port() -> Recording {
    let first = Recording::new().found(process(71, "first one"), -100, -50).reset(Side::Request, 0);
    let third = first.connect(2, 100).reset(Side::Request, 110).connect(3, 200).found(process(73, "third"), 200, 220);
    third.ask(Call::PLAIN, 1, 300).answer(Call::PLAIN, 1, 301)
}

fn processes(path: &str) -> Vec<String> {
    let rows = stdout(&["export", "-q", "--format", "csv", "--fields", "pid,process", path]);
    rows.lines().skip(1).map(str::to_owned).collect()
}

#[test]
fn a_process_has_its_whole_connection_and_no_other() {
    let expected = [["71,first one"; 2], [","; 2], ["73,third"; 2], ["73,third"; 2]].concat();
    let file = reused_port().save();
    let path = file.path().to_str().unwrap();
    assert_eq!(processes(path), expected);
    assert_eq!(stdout(&["export", "-q", "-f", "process=third", path]).lines().count(), 4);
    for (arguments, is_kept) in
        [(&[][..], true), (&["--packets"], true), (&["--redact", "records"], true), (&["--redact", "all"], false)]
    {
        let slice = piped(&[&["slice", "-q", "-"], arguments].concat(), reused_port().bytes);
        assert_eq!(slice.windows(5).any(|bytes| bytes == b"third"), is_kept, "{arguments:?}");
        fs::write(path, slice).unwrap();
        assert_eq!(processes(path), if is_kept { expected.clone() } else { vec![","; 8] }, "{arguments:?}");
    }
    // The slice gets a handshake after the time of the lookup.
    fs::write(path, piped(&["slice", "-q", "-m", "7", "-"], reused_port().bytes)).unwrap();
    assert!(processes(path).iter().all(|row| row == "73,third"), "{:?}", processes(path));
}

#[test]
fn a_stream_counts_the_messages_before_their_process_was_known() {
    let output = kafkascope(&["export", "-f", "pid=73", "-"]).write_stdin(reused_port().bytes).output().unwrap();
    let note = "the filter couldn't judge 2 messages that went by before their client was known to be process 73";
    assert_eq!(String::from_utf8_lossy(&output.stderr), format!("kafkascope: {note}\n"));
    assert_eq!((output.status.code(), json_lines(output.stdout).len()), (Some(3), 2));

    let counts = piped(&["stats", "-q", "--by", "pid", "-f", "pid=73", "--format", "json", "-"], reused_port().bytes);
    assert_eq!(serde_json::from_slice::<Value>(&counts).unwrap()[0]["messages"], 4);
}

#[test]
fn a_hidden_process_is_only_noted_if_it_is_asked_for() {
    let file = Recording::new().found(Owner::Hidden, -100, 0).save();
    let notes = |fields| {
        let output = kafkascope(&["list", "--fields", fields, file.path().to_str().unwrap()]).output().unwrap();
        String::from_utf8_lossy(&output.stderr).matches("for lack of permission").count()
    };
    assert_eq!([notes("pid,process"), notes("api")], [1, 0]);
}
