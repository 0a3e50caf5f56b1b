//! What only Windows needs.

use std::fs;

use kafkascope_testing::project_path;

use crate::{kafkascope, stderr_of_usage_error, stdout};

#[test]
fn expands_wildcards_in_captures() {
    let folder = tempfile::tempdir().unwrap();
    let inner = folder.path().join("node[1]");
    fs::create_dir(&inner).unwrap();
    let path = |name: &str| inner.join(name).to_str().unwrap().to_owned();
    for (name, copy) in [("44-java-none.pcap", "a.pcap"), ("44-java-txn.pcap", "b.PCAP"), ("tour.pcapng", "c.pcapng")] {
        fs::copy(project_path("captures").join(name), path(copy)).unwrap();
    }
    let both = stdout(&["list", &path("a.pcap"), &path("b.PCAP")]);
    assert_eq!(stdout(&["list", &path("*.pcap")]), both);
    let relative = kafkascope(&["list", "?.pcap"]).current_dir(&inner).assert().success();
    assert_eq!(relative.get_output().stdout, both.as_bytes());

    assert_eq!(stdout(&["diff", &path("*.pcap")]), stdout(&["diff", &path("a.pcap"), &path("b.PCAP")]));
    assert!(stderr_of_usage_error(&["list", &path("*.snoop")]).contains("no file matches"));
    assert!(
        stderr_of_usage_error(&["list", &path("*.pcap"), "-o", &path("a.pcap"), "--force"]).contains("is the input")
    );
}

#[test]
fn live_looks_for_dumpcap_where_wireshark_installs_it() {
    let folder = tempfile::tempdir().unwrap();
    let program = folder.path().join("kafkascope.exe");
    fs::copy(env!("CARGO_BIN_EXE_kafkascope"), &program).unwrap();
    let error = || {
        let mut command = assert_cmd::Command::new(&program);
        command.args(["live", "Ethernet", "--list"]).env("PATH", "");
        // A new process gets the second variable as the first.
        command.env("ProgramFiles", folder.path()).env("ProgramW6432", folder.path());
        String::from_utf8(command.assert().code(2).get_output().stderr.clone()).unwrap()
    };
    assert!(error().contains("install Wireshark with Npcap"), "{}", error());

    // This stand-in only shows that it was started.
    fs::create_dir(folder.path().join("Wireshark")).unwrap();
    fs::copy(env!("CARGO_BIN_EXE_kafkascope-capture"), folder.path().join("Wireshark/dumpcap.exe")).unwrap();
    assert!(!error().contains("kafkascope-capture is missing"), "{}", error());
}
