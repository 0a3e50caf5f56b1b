//! Command lines as for tshark, tcpdump and kcat, and folders of captures.

use std::fs;
use std::path::Path;
use std::process::{Command, Output};

use kafkascope_testing::project_path;
use tempfile::TempDir;

/// It needs every kind of quoting.
const NAME: &str = "it's $a \"b\".pcap";

fn folder() -> TempDir {
    let folder = TempDir::new().unwrap();
    fs::copy(project_path("captures/44-java-txn.pcap"), folder.path().join(NAME)).unwrap();
    for extension in ["pcap", "keylog"] {
        let source = project_path("captures/44-kafkajs-tls13-chacha").with_extension(extension);
        fs::copy(source, folder.path().join(extension)).unwrap();
    }
    folder
}

fn shell(line: &str, folder: &Path) -> Output {
    let variables = [("KS", env!("CARGO_BIN_EXE_kafkascope")), ("X", NAME)];
    Command::new("sh").args(["-c", line]).envs(variables).current_dir(folder).output().unwrap()
}

fn run(arguments: &str, folder: &Path) -> Output {
    shell(&format!("\"$KS\" {}", arguments.replace('@', "\"$X\"")), folder)
}

fn assert_same(output: &Output, meant: &str, folder: &Path) {
    assert!(output.status.success() && !output.stdout.is_empty(), "{meant}: {}", output.stderr.escape_ascii());
    assert!(output.stdout == run(meant, folder).stdout, "{meant}");
}

#[test]
fn the_line_in_the_error_does_what_was_meant() {
    let folder = folder();
    for (typed, meant) in [
        ("-nr @", "list @"),
        ("-r @ -O kafka -c2", "show -c2 @"),
        ("@ -Q -t txn:0:-1", "stats --by partition -f topic=txn @"),
        ("-r @ -qz conv,tcp,tcp.stream==1", "stats --by connection -f tcp.stream==1 @"),
        ("stats @ -o csv", "stats --by api --format csv @"),
        ("-r @ -V -c2", "show -c2 @"),
        ("-XX -r @ -c2", "show -c2 --format dump @"),
        ("-r @ -T fields -e frame.number -e ip.src -E header=y", "list --fields frame.number,ip.src @"),
        ("-r @ -d tcp.port==19092,kafka -t ud", "list --time absolute @"),
        ("-ttt -r @ dst port 9092", "list --time delta -f 'request broker=:9092' @"),
        ("-r @ 'kafka.api_key == 0'", "list -f Produce @"),
        ("-r @ -qz conv,tcp", "stats --by connection @"),
        ("-r @ -z io,stat,0.5", "stats --interval 500ms @"),
        ("-r @ -O tcp -c2", "show --packet 1-2 @"),
        ("-nSr @ -c2", "packets -c2 @"),
        ("-r @ -z expert", "check @"),
        ("-r pcap -o tls.keylog_file:keylog -o tcp.desegment_tcp_streams:TRUE", "list --keylog keylog pcap"),
        ("-r @ -Y Produce -w -", "slice -f Produce @"),
        ("@ -C -t txn -J -o beginning -e", "records --format ndjson -f topic=txn @"),
        (r"@ -t txn -p 0 -f '%k %s\n'", "records -f 'topic=txn partition=0' @"),
        ("list --topic txn -f 'Metadata or Produce' @", "list -f 'topic=txn api in {0, 3}' @"),
        ("@ -o json", "export @"),
        ("records --format csv @", "export --table records --format csv @"),
    ] {
        let refusal = run(typed, folder.path());
        assert_eq!(refusal.status.code(), Some(2), "{typed}");
        let error = String::from_utf8(refusal.stderr).unwrap();
        assert_same(&shell(error.lines().nth(2).expect(&error), folder.path()), meant, folder.path());
        assert_eq!(folder.path().read_dir().unwrap().count(), 3, "{typed}");
    }
}

#[test]
fn all_ways_to_ask_for_json_work() {
    let folder = folder();
    for (typed, meant) in [
        ("@ --json", "export @"),
        ("-nr @ -T json -Y Produce", "export -f Produce @"),
        ("list --format json @", "export @"),
        ("export --format=json @", "export @"),
        ("show -m 5 --json @", "export -m 5 @"),
        ("list --exchanges --json @", "export --table exchanges @"),
        ("export --exchanges --json @", "export --exchanges @"),
        ("list --fold --json @", "list --fold --format ndjson @"),
        ("list --fold --fields acks -T json @", "list --fold --fields acks --format ndjson @"),
        ("list --events --json @", "list --events --format ndjson @"),
        ("packets --json @", "packets --format ndjson @"),
        ("show --packet 5 --json @", "show --packet 5 --format json @"),
        ("show -m 5 --format json @", "export -m 5 @"),
        ("records --format json @", "records --format ndjson @"),
        ("stats --by api --json @", "stats --by api --format json @"),
    ] {
        assert_same(&run(typed, folder.path()), meant, folder.path());
    }
}

#[test]
fn a_folder_stands_for_its_captures() {
    let folder = folder();
    let folder = folder.path();
    assert!(shell("mkdir one none; cp \"$X\" one; touch new.pcap; echo x >.hidden.pcap", folder).status.success());
    assert_same(&run(".", folder), "list @ pcap", folder);
    assert!(run("diff one .", folder).status.success());
    assert!(run("none", folder).stderr.escape_ascii().to_string().contains("has no captures"));
    assert_eq!(run("slice . -o pcap", folder).status.code(), Some(2));
    assert!(run("slice one -o one/s.pcapng", folder).status.success());
    assert!(run("one", folder).stderr.escape_ascii().to_string().contains("s.pcapng is a slice"));
    fs::write(folder.join("broken.pcap"), "something else entirely").unwrap();
    assert!(run(".", folder).stderr.escape_ascii().to_string().contains("broken.pcap"));
}

#[test]
fn groupings_by_wiresharks_numbers_have_ours_beside_them() {
    let rows = run("stats --by tcp.stream --format json -f connection=1 @", folder().path()).stdout;
    let row = &serde_json::from_slice::<serde_json::Value>(&rows).unwrap()[0];
    assert_eq!(["connection", "tcp.stream", "connections"].map(|key| row[key].as_u64()), [1, 0, 1].map(Some));
}

#[test]
fn an_output_that_cannot_be_written_costs_no_file_of_the_ring() {
    let folder = folder();
    fs::rename(folder.path().join("pcap"), folder.path().join("r_00001.pcap")).unwrap();
    let failure = run("live lo -w r.pcap --ring-size 1M --ring-files 1 -o no/x", folder.path());
    assert!(failure.stderr.escape_ascii().to_string().contains("no such folder"));
    assert!(folder.path().join("r_00001.pcap").exists());
}
