//! The options that end a capture whose traffic doesn't end by itself.

use std::fs;

use super::effects::Trial;
use super::{Fixtures, terminal};
use crate::live::{script, wait_until};

/// Its tcpdump waits after the packets of a capture. It creates the file `ended` when it is stopped.
fn endless() -> Fixtures {
    let fixtures = Fixtures::new();
    // A child that was just forked would swallow SIGTERM.
    let tcpdump = format!(
        "case $1 in --version | -d) exit;; esac
        trap 'kill -KILL $!' TERM
        sleep 600 >/dev/null 2>&1 &
        cat '{}'
        wait $! 2>/dev/null; : > '{}'",
        fixtures.words(Trial::default().capture).concat(),
        fixtures.path("ended")
    );
    script(fixtures.path("tcpdump").as_ref(), &tcpdump);
    fixtures
}

#[test]
fn a_count_on_a_terminal_ends_the_capture_and_its_recording() {
    let fixtures = endless();
    let Some(terminal) = terminal::start(&fixtures, "count-live", "live --ssh here -c 5 -w saved.pcapng") else {
        return;
    };
    terminal.expect(&[" 5 messages"]);
    wait_until("the end of tcpdump", || fs::exists(fixtures.path("ended")).unwrap());
    terminal.quit();
    let saved = crate::stdout(&["list", "-q", "-c", "5", "--fields", "index", &fixtures.path("saved.pcapng")]);
    assert_eq!(saved.lines().count(), 5);
}

#[test]
fn open_browses_an_interface_up_to_its_limit() {
    let fixtures = endless();
    let line = "open --ssh here -i eth7 --capture-filter port~9092 --duration 2s";
    let Some(terminal) = terminal::start(&fixtures, "open-live", line) else { return };
    terminal.expect(&["here:eth7", " 32 messages"]);
    wait_until("the end of tcpdump", || fs::exists(fixtures.path("ended")).unwrap());
}

/// Without the option, the terminal UI would open, and wait for a key after the end of the capture.
pub(super) fn prints_lines_on_a_terminal(option: &str) {
    let fixtures = endless();
    let Some(terminal) = terminal::start(&fixtures, "lines-live", &format!("live --ssh here -c 5 {option}")) else {
        return;
    };
    terminal.expect(&["ApiVersions", "ENDED"]);
}

pub(super) fn ends_after_a_size(option: &str) {
    assert!(output_until_the_end(option, "2k").starts_with(b"ApiVersions\n"));
}

/// The time may be over before the first packet, so the only effect is that the program ends.
pub(super) fn ends_after_a_time(option: &str) {
    output_until_the_end(option, "1ms");
}

/// Fails unless the option ends the capture.
fn output_until_the_end(option: &str, value: &str) -> Vec<u8> {
    let fixtures = endless();
    let mut live = crate::kafkascope(&["live", "--ssh", "here", option, value, "--fields", "api"]);
    let ended = live.env("PATH", fixtures.search_path()).timeout(std::time::Duration::from_mins(2)).assert().success();
    ended.get_output().stdout.clone()
}
