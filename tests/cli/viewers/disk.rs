//! The terminal UI at the limits of the disk for temporary files.

use std::fs::{self, File};
use std::process::Command;

use kafkascope_traffic::capture::CaptureReader;

use super::{Interface, LIVE};
use crate::tui::Terminal;

impl Interface {
    /// Runs a command whose `TMPDIR` is `tmp`, a file system of this size.
    fn browse_with_disk(&self, name: &str, size: &str, command: &str) -> Option<Terminal> {
        fs::create_dir(self.path("tmp")).unwrap();
        let mount = format!("mount -t tmpfs -o size={size} none tmp");
        let probe = Command::new("unshare").args(["-rm", "sh", "-c", &mount]).current_dir(self.folder.path()).output();
        if !probe.is_ok_and(|output| output.status.success()) {
            kafkascope_testing::skip("cannot mount a small file system");
            return None;
        }
        self.browse(name, &format!("unshare -rm sh -c '{mount} && export TMPDIR=tmp && {command}'"))
    }

    fn packets_in(&self, name: &str) -> u64 {
        let (mut reader, mut count) = (CaptureReader::new(File::open(self.path(name)).unwrap()).unwrap(), 0);
        while reader.next().unwrap().is_some() {
            count += 1;
        }
        count
    }

    fn packets_sent(&self) -> u64 {
        fs::write(self.path("sent"), &self.sent).unwrap();
        self.packets_in("sent")
    }

    /// The packets that were sent after the messages of a screen. Each message has one, and the handshake has three.
    fn packets_beyond(&self, screen: &str) -> u64 {
        let header = screen.lines().nth(1).unwrap();
        self.packets_sent() - number_before(header, " messages").unwrap() - 3
    }
}

/// The number before some words.
fn number_before(screen: &str, words: &str) -> Option<u64> {
    screen.split_once(words)?.0.rsplit(' ').next()?.parse().ok()
}

fn save_and_quit(terminal: &Terminal, name: &str) {
    terminal.press(&["q"]);
    terminal.expect(&["s save"]);
    terminal.press(&["s", "C-u", name, "Enter"]);
}

/// The first disk is really full before its budget is checked. The second one has room for the save.
#[test]
fn each_packet_is_saved_or_counted_as_lost() {
    for (size, saved) in [("600k", "saved"), ("12m", "tmp/saved")] {
        let mut interface = Interface::new();
        let command = format!("{LIVE}; status=$?; cp {saved} copy; exit $status");
        let Some(terminal) = interface.browse_with_disk(&format!("lost-{size}"), size, &command) else { return };
        interface.send(1000);
        let screen = terminal.expect(&["packets lost: TMPDIR full at", "not enough space in tmp", "■ ended"]);
        terminal.expect(&[&format!(" {} packets lost", interface.packets_beyond(&screen))]);
        save_and_quit(&terminal, saved);
        let screen = terminal.expect(&["it lacks the packets", "ENDED 3"]);
        let lost = number_before(&screen, " packets lost at the limit of ").unwrap();
        assert_eq!(interface.packets_in("copy") + lost, interface.packets_sent(), "{screen}");
    }
}

#[test]
fn a_last_save_that_is_written_twice_fits_on_the_same_disk() {
    let mut interface = Interface::new();
    // This stand-in delivers further packets when it is asked to end, which is after the first pass of the save.
    let cat = crate::live::installed("cat").unwrap();
    let program = format!("trap 'kill $!; {0} late; exit' INT TERM; {0} <input & wait", cat.display());
    crate::live::script(&interface.path("tcpdump"), &program);
    let command = format!("{LIVE}; status=$?; cp tmp/saved copy; exit $status");
    let Some(terminal) = interface.browse_with_disk("twice", "24m", &command) else { return };
    interface.send(900);
    terminal.expect(&[" 1800 messages"]);
    let early = interface.sent.len();
    let _open = interface.input.replace(File::create(interface.path("late")).unwrap());
    interface.send(1);
    assert_eq!(fs::read(interface.path("late")).unwrap(), interface.sent[early..]);
    save_and_quit(&terminal, "tmp/saved");
    terminal.expect(&["ENDED 0"]);
    assert_eq!(interface.packets_in("copy"), interface.packets_sent());
}

#[test]
fn the_header_keeps_counting_beyond_a_limit_on_files() {
    let mut interface = Interface::new();
    let Some(terminal) = interface.browse("file-limit", &format!("ulimit -f 1000; {LIVE}")) else { return };
    interface.send(200);
    let screen = terminal.expect(&["packets lost", "ulimit -f", "■ ended"]);
    interface.send(200);
    terminal.expect(&[&format!(" {} packets lost", interface.packets_beyond(&screen))]);
}

#[test]
fn with_a_recording_only_the_display_stops() {
    let mut interface = Interface::new();
    let Some(terminal) = interface.browse_with_disk("full-folder", "600k", &format!("exec {LIVE} -w a.pcapng")) else {
        return;
    };
    interface.send(200);
    let expected = ["not enough space in tmp", "packets not shown: TMPDIR full", "display stopped, still recording"];
    let screen = terminal.expect(&expected);
    assert!(!["following", " live ", "damaged", "lost"].iter().any(|claim| screen.contains(claim)), "{screen}");
    interface.send(200);
    interface.wait_until_saved("a.pcapng");
    assert!(terminal.quit().contains("packets not shown at the limit of"));
}

#[test]
fn a_file_system_without_a_size_has_no_limit() {
    let mut interface = Interface::new();
    let Some(terminal) = interface.browse_with_disk("no-size", "0", &format!("exec {LIVE}")) else { return };
    interface.send(2000);
    terminal.expect(&[" 4000 messages"]);
    terminal.quit();
}
