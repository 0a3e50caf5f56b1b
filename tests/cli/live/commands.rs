//! `-i`: each command says the same about an interface as about the file that was saved from it.

use std::fs;
use std::net::TcpListener;
use std::process::Stdio;

use kafkascope_testing::project_path;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::start::Host;
use super::{LOOPBACK, can_capture, interrupt, replay, turns, wait_until};
use crate::{stderr_of_usage_error, stdout};

/// The commands whose help offers `-i`, apart from `live`.
fn commands() -> Vec<String> {
    let root = kafkascope::cli::declaration();
    let has_interface = |command: &&clap::Command| command.get_arguments().any(|it| it.get_short() == Some('i'));
    let names = root.get_subcommands().filter(has_interface).map(|command| command.get_name().to_owned());
    names.filter(|name| name != "live").collect()
}

/// The arguments with which a command is tried. Text that is printed as it arrives has other widths than for a file.
fn trials(command: &str) -> &'static [&'static str] {
    match command {
        "list" => &["--fields time,api,topic,records.key", "--fold"],
        "show" => &["--format text", "--packet 4-"],
        "records" => &["--format value", "--json -f key=k3"],
        "export" => &["--exchanges", "--table batches --format parquet"],
        "packets" => &["--format text"],
        "stats" => &["--format text", "--by host,client_id,topic"],
        "describe" => &["--format json"],
        "check" => &["--all", "--format html"],
        // The tests of options try it on a terminal.
        "open" => &[],
        _ => panic!("say how to try {command}"),
    }
}

#[test]
fn commands_print_the_same_for_an_interface_as_for_the_saved_file() {
    if !can_capture() {
        return;
    }
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let filter = format!("tcp port {}", listener.local_addr().unwrap().port());
    let with_arguments = |command: String| trials(&command).iter().map(move |trial| format!("{command} {trial}"));
    // Two captures of a packet differ in its time, so each command gets a program that also saves what it captures.
    let capture = format!("exec '{}' \"$@\" >packets", env!("CARGO_BIN_EXE_kafkascope-capture"));
    // Tables name their source, so the file is called like the interface.
    let save = format!("tee {LOOPBACK} <packets &");
    let start = |line: String| {
        let host = Host::with("kafkascope-capture", &["mkfifo packets", &save, &capture]);
        let arguments = ["-i", LOOPBACK, "--capture-filter", &filter, "-B", "4", "-o", "out"];
        let child = host.command(&line).args(arguments).spawn().unwrap();
        wait_until("the capture", || fs::read_to_string(host.path("errors")).unwrap().contains("listening on"));
        (line, host, child)
    };
    let running: Vec<_> = commands().into_iter().flat_map(with_arguments).map(start).collect();

    let original = project_path("captures/44-kafkajs-gzip.pcap").display().to_string();
    let producer = stdout(&["list", "-q", "-c", "1", "-f", "Produce", "--fields", "client", &original]);
    replay(&turns(&original, producer.trim().rsplit_once(':').unwrap().1.parse().unwrap()), &listener);
    let sent = stdout(&["list", "-q", "-f", &format!("client={}", producer.trim()), "--fields", "index", &original]);
    let closing_line = format!(" packets read, 0 dropped, {} Kafka messages\n", sent.lines().count());

    for (line, host, child) in running {
        interrupt(&child);
        let errors = host.finish(child, Some(0));
        assert!(errors.ends_with(&closing_line), "{line}: {errors}");
        let from_file = host.command(&format!("{line} {LOOPBACK}")).stdout(Stdio::piped()).output().unwrap().stdout;
        let live = fs::read(host.path("out")).unwrap();
        assert!(
            !live.is_empty() && live == from_file,
            "{line}:\n{}\n{}",
            live.escape_ascii(),
            from_file.escape_ascii()
        );
    }
}

/// A host whose tcpdump sends the packets of a capture, and then waits. It reports 7 drops when it is stopped.
fn replaying(capture: &str) -> Host {
    let send = format!("gzip -dcf '{}'; : >running", project_path(capture).display());
    let trap = "trap 'echo 7 packets dropped by kernel >&2; exit' TERM";
    Host::with("tcpdump", &[trap, &send, "while [ -e running ]; do sleep 0.05 2>/dev/null; done"])
}

/// Runs a command until its interface has delivered all packets, and ends it with ctrl-c. Returns standard error.
fn capture_all(host: &Host, line: &str) -> String {
    let child = host.run(&format!("{line} -i eth0"));
    wait_until("the last packet", || host.path("running").exists());
    interrupt(&child);
    host.finish(child, Some(0))
}

#[test]
fn a_time_limit_keeps_the_drops_that_tcpdump_reports() {
    let host = replaying("captures/44-kafkajs-gzip.pcap");
    let errors = host.finish(host.run("list -i eth0 --to +20ms --summary json"), Some(0));
    assert!(errors.contains(r#""dropped_packets":7"#), "{errors}");
}

#[test]
fn ctrl_c_brings_the_result() {
    const CAPTURE: &str = "tests/data/topics/production.pcap.gz";
    let host = replaying(CAPTURE);
    let errors = capture_all(&host, "list --fold -o out");
    assert_eq!(errors.matches("ctrl-c ends the capture").count(), 1, "{errors}");
    assert!(errors.lines().last().unwrap().contains(" packets read, 7 dropped, "), "{errors}");
    assert_eq!(fs::read_to_string(host.path("out")).unwrap(), stdout(&["list", "--fold", "-q", CAPTURE]));
}

#[test]
fn limits_end_a_capture_without_advice() {
    const CAPTURE: &str = "captures/44-kafkajs-gzip.pcap";
    for line in ["stats --duration 1ms", "stats -c 5", "check --size 1k", "export --pretty -m 3", "records -c 1"] {
        let host = replaying(CAPTURE);
        let errors = host.finish(host.run(&format!("{line} -i eth0")), Some(0));
        assert!(!errors.contains("ctrl-c"), "{line}: {errors}");
    }
    assert!(!capture_all(&replaying(CAPTURE), "records").contains("ctrl-c"));
}

#[test]
fn a_report_replaces_its_file_at_the_end_although_timeout_signals_twice() {
    let host = replaying("captures/44-kafkajs-gzip.pcap");
    fs::write(host.path("out"), "earlier").unwrap();
    let child = host.run("stats --by api -o out -i eth0");
    wait_until("the last packet", || host.path("running").exists());
    assert_eq!(fs::read_to_string(host.path("out")).unwrap(), "earlier");
    // A stopped process gets both at once, however busy the machine is.
    for signal in [Signal::SIGSTOP, Signal::SIGINT, Signal::SIGTERM, Signal::SIGCONT] {
        kill(Pid::from_raw(child.id().cast_signed()), signal).unwrap();
    }
    host.finish(child, Some(0));
    assert!(fs::read_to_string(host.path("out")).unwrap().contains("Produce"));
}

#[test]
fn a_closed_pipe_ends_the_capture() {
    let host = replaying("captures/44-kafkajs-gzip.pcap");
    let mut child = host.command("records -i eth0").stdout(Stdio::piped()).spawn().unwrap();
    drop(child.stdout.take());
    host.finish(child, Some(0));
}

#[test]
fn an_interface_excludes_other_input() {
    for command in commands() {
        for (arguments, reason) in [
            ("-i lo captures/tour.pcapng", "both an interface and a capture file"),
            ("--ssh host -r captures/tour.pcapng", "both an interface and a capture file"),
            ("--pid 1 --tour", "both an interface and a capture file"),
            ("-i lo --follow", "--follow is for files"),
            ("--duration 1s --tour", "'--duration' is for live captures, so it needs -i IFACE"),
            ("-i lo port 9092", "-i lo --capture-filter 'port 9092'"),
        ] {
            let error = stderr_of_usage_error(&[&*command].into_iter().chain(arguments.split(' ')).collect::<Vec<_>>());
            assert!(error.contains(reason), "{command} {arguments}: {error}");
        }
    }
    assert!(stderr_of_usage_error(&["stats", "any"]).contains("use: -i any"));
    assert!(stderr_of_usage_error(&["live", "lo", "tcp", "--capture-filter", "tcp"]).contains("two capture filters"));
}
