//! The terminal UI in tmux. Skipped if tmux isn't installed.

use std::cell::RefCell;
use std::io::Write;
#[cfg(target_os = "linux")]
use std::net::{TcpListener, TcpStream};
use std::process::{Command, Output};
use std::thread::sleep;
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;

/// Older versions of macOS have no `C.UTF-8`.
const LOCALE: &str = if cfg!(target_os = "macos") { "en_US.UTF-8" } else { "C.UTF-8" };

/// A tmux session that runs the program.
pub(crate) struct Terminal {
    socket: String,
}

impl Terminal {
    /// Runs a shell command in a terminal of this size. Returns `None` without tmux.
    pub(crate) fn start(name: &str, (width, height): (u16, u16), command: &str) -> Option<Self> {
        let socket = format!("kafkascope-{name}-{}", std::process::id());
        let (width, height) = (width.to_string(), height.to_string());
        let program = format!("PATH='{}':$PATH; {command}; echo ENDED $?; sleep 60", folder());
        let started = Command::new("tmux")
            .args(["-L", &socket, "-f", "/dev/null", "new-session", "-d", "-x", &width, "-y", &height])
            .args(["sh", "-c", &program])
            .current_dir(env!("CARGO_MANIFEST_DIR"))
            .env("TERM", "xterm-256color")
            .env("LC_ALL", LOCALE)
            .env_remove("NO_COLOR")
            // Filters must not get into the developer's history.
            .env("XDG_STATE_HOME", std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join(&socket))
            // As over ssh, copies only reach this tmux server, and not the developer's clipboard.
            .env("SSH_TTY", "test")
            .env_remove("SSH_CONNECTION")
            .env_remove("SSH_CLIENT")
            .env_remove("DISPLAY")
            .env_remove("WAYLAND_DISPLAY")
            .output();
        match started {
            Ok(output) if output.status.success() => Some(Self { socket }),
            other => {
                kafkascope_testing::skip(&format!("cannot run tmux ({other:?})"));
                None
            }
        }
    }

    pub(crate) fn tmux(&self, arguments: &[&str]) -> Output {
        Command::new("tmux").args(["-u", "-L", &self.socket]).args(arguments).output().unwrap()
    }

    pub(crate) fn press(&self, keys: &[&str]) {
        for key in keys {
            self.tmux(&["send-keys", key]);
        }
    }

    /// Pastes text as a terminal does: marked as a paste, so that it isn't taken for keys.
    pub(crate) fn paste(&self, text: &str) {
        self.tmux(&["set-buffer", text, ";", "paste-buffer", "-p"]);
    }

    fn screen(&self) -> String {
        String::from_utf8(self.tmux(&["capture-pane", "-p"]).stdout).unwrap()
    }

    /// Waits until the screen contains all these texts.
    #[track_caller]
    pub(crate) fn expect(&self, texts: &[&str]) -> String {
        self.wait(&format!("expected {texts:?}"), |screen| texts.iter().all(|text| screen.contains(text)))
    }

    #[track_caller]
    fn expect_gone(&self, text: &str) {
        self.wait(&format!("{text} is still on the screen"), |screen| !screen.contains(text));
    }

    #[track_caller]
    pub(crate) fn wait(&self, problem: &str, is_done: impl Fn(&str) -> bool) -> String {
        let since = Instant::now();
        loop {
            let screen = self.screen();
            if is_done(&screen) {
                return screen;
            }
            assert!(since.elapsed() < Duration::from_secs(40), "timeout: {problem}\n{screen}");
            sleep(Duration::from_millis(30));
        }
    }

    #[track_caller]
    pub(crate) fn quit(&self) -> String {
        self.press(&["q"]);
        let screen =
            self.wait("still running", |screen| ["ENDED", "q quit, esc stay"].iter().any(|end| screen.contains(end)));
        if !screen.contains("ENDED") {
            // Live messages would be lost.
            self.press(&["q"]);
        }
        self.expect(&["ENDED 0"])
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        self.tmux(&["kill-server"]);
    }
}

/// The folder that contains the program.
fn folder() -> String {
    let program = std::path::Path::new(env!("CARGO_BIN_EXE_kafkascope"));
    program.parent().unwrap().display().to_string()
}

#[test]
fn browses_a_capture() {
    let Some(terminal) = Terminal::start("walk", (120, 40), "kafkascope captures/tour.pcapng") else { return };
    terminal.expect(&["tour.pcapng", "341 messages", "ApiVersionsRequest message v5", "UNSUPPORTED_VERSION"]);
    terminal.press(&[":", "5", "Enter"]);
    terminal.expect(&["MetadataRequest message v12"]);
    terminal.press(&["p"]);
    terminal.expect(&["MetadataResponse message v12"]);
    terminal.press(&["Tab", "j", "j", "Tab", "l"]);
    terminal.press(&["?"]);
    terminal.expect(&["Tasks", "Find what went wrong", "Keys for the bytes"]);
    terminal.press(&["Escape"]);
    terminal.tmux(&["resize-window", "-x", "60", "-y", "20"]);
    terminal.expect(&["Metadata       v12", "? help"]);
    let screen = terminal.quit();
    assert!(!screen.contains("? help"), "the terminal wasn't restored:\n{screen}");
}

/// Saves the listed messages with each sequence of keys, and compares the file with the output of `export`.
fn assert_saved_like_export(name: &str, input: &[&str], filter: Option<&str>, formats: &[(&str, &str)]) {
    let folder = tempfile::tempdir().unwrap();
    let Some(terminal) = Terminal::start(name, (200, 40), &format!("kafkascope {}", input.join(" "))) else { return };
    let is_complete = |screen: &str| position(screen).1 > 0 && !status_bar(screen).any(|line| line.contains('%'));
    terminal.wait("still reading", is_complete);
    if let Some(filter) = filter {
        terminal.press(&["f", filter, "Enter"]);
        terminal.expect(&[&format!("filter: {filter}"), "? help"]);
        terminal.wait("still filtering", is_complete);
    }
    for (keys, options) in formats {
        let path = folder.path().join(keys);
        let path = path.to_str().unwrap();
        terminal.press(&["s", "a", keys, "C-u", path, "Enter"]);
        terminal.expect(&[" saved ", &format!(" to {path}")]);
        let mut export = super::kafkascope(&["export"]);
        export.args(input).args(options.split(' ')).args(filter.map(|filter| format!("--filter={filter}")));
        let expected = export.assert().success().get_output().stdout.clone();
        let saved = std::fs::read(path).unwrap();
        assert!(expected.split_inclusive(|byte| *byte == b'\n').count() > 1, "{options}: no rows");
        let lines = |bytes: &[u8]| String::from_utf8_lossy(bytes).lines().map(str::to_owned).collect::<Vec<_>>();
        let difference = || lines(&saved).into_iter().zip(lines(&expected)).find(|(saved, expected)| saved != expected);
        assert!(saved == expected, "{options}: {} of {} bytes: {:#?}", saved.len(), expected.len(), difference());
    }
    terminal.quit();
}

const CSV_TABLES: [(&str, &str); 4] = [
    ("cm", "--format csv --table messages"),
    ("ce", "--format csv --table exchanges"),
    ("cb", "--format csv --table batches"),
    ("cr", "--format csv --table records"),
];

#[test]
fn saves_all_formats_of_export() {
    let mut formats = vec![("n", "--format ndjson"), ("t", "--format tree"), ("dr", "--table records")];
    formats.extend(CSV_TABLES);
    if cfg!(feature = "parquet") {
        formats.extend([("qm", "--format parquet"), ("qe", "--format parquet --table exchanges")]);
    }
    assert_saved_like_export("formats", &["captures/tour.pcapng"], None, &formats);
}

/// The outcome of a transaction is in messages that aren't listed.
#[test]
fn saves_tables_of_filtered_messages() {
    assert_saved_like_export("filtered", &["captures/44-java-txn.pcap"], Some("produce"), &CSV_TABLES);
}

/// Rows name their capture, also if they were decrypted. Some requests have no response.
#[test]
fn saves_tables_of_several_captures() {
    let input = [
        "--keylog=captures/44-kafkapython-tls12-cbc.keylog",
        "captures/44-java-failover.pcap",
        "captures/44-kafkapython-tls12-cbc.pcap",
    ];
    assert_saved_like_export("several", &input, None, &CSV_TABLES);
}

#[test]
fn shows_piped_input_immediately() {
    let folder = tempfile::tempdir().unwrap();
    let (wait, send_rest) = gate(folder.path());
    // Unlike a pipe, process substitution doesn't wait for the input after the program has ended.
    let input = format!("head -c 20000 captures/tour.pcapng; {wait}; tail -c +20001 captures/tour.pcapng; sleep 60");
    let command = format!("bash -c \"kafkascope - < <({input})\"");
    let Some(terminal) = Terminal::start("pipe", (120, 40), &command) else { return };
    terminal.expect(&["standard input", "live", "messages"]);
    // The newest message is followed by default for live input.
    terminal.expect(&["following"]);
    send_rest();
    // All complete messages are shown before the input ends.
    terminal.expect(&["341/341", ", following"]);
    terminal.quit();
}

/// Messages that the other side of the pipe prints on the terminal are overwritten.
#[test]
fn overwrites_output_of_other_programs() {
    // The texts are written until the test has seen them, because a redraw may remove them at any time.
    let folders = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let [(before_input, begin_input), (pause, end_pause), (after_input, end_input)] =
        folders.each_ref().map(|folder| gate(folder.path()));
    let writing = |wait: &str, text: &str| wait.replace("do sleep", &format!("do echo {text} >&2; sleep"));
    let (begin, end) = (writing(&before_input, "LISTENING"), writing(&after_input, "RECEIVED"));
    let command = format!("({begin}; cat captures/tour.pcapng; {pause}; {end}) | kafkascope -");
    let Some(terminal) = Terminal::start("others", (120, 40), &command) else { return };
    terminal.wait("the UI doesn't start", |_| terminal.tmux(&["display", "-p", "#{alternate_on}"]).stdout == b"1\n");
    terminal.expect(&["LISTENING"]);
    begin_input();
    terminal.expect_gone("LISTENING");
    let screen = terminal.expect(&["? help"]);
    assert!(screen.starts_with(" 1 messages"), "{screen}");
    end_pause();
    terminal.expect(&["RECEIVED"]);
    end_input();
    terminal.expect_gone("RECEIVED");
    let screen = terminal.expect(&["? help"]);
    assert!(screen.starts_with(" 1 messages"), "{screen}");
    terminal.quit();
}

#[test]
fn dumb_terminals_get_a_suggestion() {
    let Some(terminal) = Terminal::start("dumb", (80, 24), "TERM=dumb kafkascope open captures/tour.pcapng") else {
        return;
    };
    terminal.expect(&["the terminal UI needs a terminal", "kafkascope show", "ENDED 2"]);
}

/// Waits for the program to start and returns its process id.
pub(crate) fn process(file: &std::path::Path) -> String {
    let since = Instant::now();
    loop {
        let text = std::fs::read_to_string(file).unwrap_or_default();
        if text.ends_with('\n') {
            return text.trim().to_owned();
        }
        assert!(since.elapsed() < Duration::from_secs(20), "timeout");
        sleep(Duration::from_millis(10));
    }
}

pub(crate) fn signal(name: &str, process: &str) -> bool {
    let command = format!("kill -{name} {process}");
    Command::new("sh").args(["-c", &command]).output().unwrap().status.success()
}

/// A command that runs the program, and prints its exit code and whether the terminal settings were restored.
fn check_terminal_settings(folder: &std::path::Path) -> String {
    let folder = folder.display();
    // macOS sets the flag `pendin` by itself when raw mode ends.
    let settings = r"printf '%s\n' $(stty -a) | grep -v pendin";
    format!(
        "{settings} > {folder}/before; sh -c 'echo $$ > {folder}/process; exec kafkascope captures/tour.pcapng'; \
         echo CODE $?; {settings} | cmp - {folder}/before && echo SANE; true"
    )
}

#[test]
fn signals_restore_the_terminal() {
    use Signal::{SIGALRM, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2};
    for ending in [SIGTERM, SIGHUP, SIGINT, SIGQUIT, SIGUSR1, SIGUSR2, SIGALRM] {
        let name = ending.as_str().trim_start_matches("SIG");
        let code = 128 + ending as i32;
        let folder = tempfile::tempdir().unwrap();
        let Some(terminal) = Terminal::start(name, (120, 40), &check_terminal_settings(folder.path())) else { return };
        terminal.expect(&["ApiVersionsRequest message v5"]);
        let modes = ["display-message", "-p", "#{alternate_on} #{mouse_any_flag} #{cursor_flag}"];
        let is = |expected: &str| String::from_utf8(terminal.tmux(&modes).stdout).unwrap().trim() == expected;
        assert!(is("1 1 0"), "{name}");
        assert!(signal(name, &process(&folder.path().join("process"))));
        let screen = terminal.expect(&[&format!("CODE {code}"), "SANE"]);
        assert!(!screen.contains("? help"), "the terminal wasn't restored:\n{screen}");
        assert!(is("0 0 1"), "{name}");
    }
}

/// The terminal is restored while the program is stopped (SIGTSTP), and used again afterwards.
#[test]
fn suspending_restores_the_terminal() {
    let folder = tempfile::tempdir().unwrap();
    // With job control, like an interactive shell.
    let command = format!(
        "bash -c 'set -m; {}; read line; fg; echo CODE $?'",
        check_terminal_settings(folder.path()).replace('\'', "\"").replace("$$", "\\$\\$")
    );
    let Some(terminal) = Terminal::start("stop", (120, 40), &command) else { return };
    terminal.expect(&["ApiVersionsRequest message v5"]);
    let process = process(&folder.path().join("process"));
    assert!(signal("TSTP", &process));
    terminal.expect(&[&format!("CODE {}", 128 + Signal::SIGTSTP as i32), "SANE"]);
    terminal.press(&["Enter"]);
    terminal.expect(&["ApiVersionsRequest message v5"]);
    terminal.press(&["q"]);
    terminal.expect(&["CODE 0"]);
}

/// Activity of a process: context switches of the threads that draw and that read keys, and number of writes.
#[cfg(target_os = "linux")]
fn activity(process: &str) -> (u64, u64) {
    let number = |file: &str, name: &str| {
        let text = std::fs::read_to_string(format!("/proc/{process}/{file}")).unwrap();
        let line = text.lines().find_map(|line| line.strip_prefix(name)).unwrap();
        line.trim().parse::<u64>().unwrap()
    };
    let threads = std::fs::read_dir(format!("/proc/{process}/task")).unwrap().map(Result::unwrap);
    let is_keyboard =
        |thread: &std::fs::DirEntry| std::fs::read(thread.path().join("comm")).is_ok_and(|name| name == b"keyboard\n");
    let ids = threads.filter(is_keyboard).map(|thread| thread.file_name()).chain([process.into()]);
    let switches = ids.map(|id| number(&format!("task/{}/status", id.display()), "voluntary_ctxt_switches:"));
    (switches.sum(), number("io", "syscw:"))
}

/// The program must not wake up without input: with a complete capture, with live input, and with a filter.
#[cfg(target_os = "linux")]
#[test]
fn idle_program_sleeps() {
    let inputs = [
        ("idle", "", "captures/tour.pcapng", ["341 messages", "UNSUPPORTED_VERSION"]),
        ("quiet", "(cat captures/tour.pcapng; sleep 60) | ", "-", ["live", "UNSUPPORTED_VERSION"]),
    ];
    // In parallel, because they mostly wait.
    std::thread::scope(|scope| {
        for input in inputs {
            scope.spawn(move || check_idle(input));
        }
    });
}

#[cfg(target_os = "linux")]
fn check_idle((name, before, input, texts): (&str, &str, &str, [&str; 2])) {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("process");
    let command = format!("{before}sh -c 'echo $$ > {}; exec kafkascope {input}'", file.display());
    let Some(terminal) = Terminal::start(name, (120, 40), &command) else { return };
    terminal.expect(&texts[..1]);
    terminal.press(&["g", "g"]);
    terminal.expect(&texts);
    let process = process(&file);
    for filter in [false, true] {
        if filter {
            terminal.press(&["f", "fetch", "Enter"]);
            terminal.expect(&["of 341  exchange filter: fetch", "FetchRe"]);
        }
        // Wait until everything is drawn.
        let since = Instant::now();
        loop {
            let before = activity(&process);
            sleep(Duration::from_secs(1));
            let after = activity(&process);
            if after == before {
                break;
            }
            let is_late = since.elapsed() > Duration::from_secs(20);
            assert!(!is_late, "{name}, filter: {filter}: timeout: {before:?} {after:?}");
        }
    }
    // It still reacts to keys: Escape leaves the tree and then removes the filter, and Ctrl-C quits after the search is complete.
    terminal.press(&["Enter", "?"]);
    terminal.expect(&["esc close "]);
    terminal.press(&["x", "Escape"]);
    terminal.expect(&["►No.", "filter: fetch"]);
    terminal.press(&["Escape"]);
    terminal.expect(&["341 messages", "121/341"]);
    assert!(!terminal.screen().contains("filter: fetch"));
    terminal.press(&["f", "fetch", "Enter"]);
    terminal.expect(&["of 341  exchange filter: fetch", "FetchRe"]);
    terminal.wait("still filtering", |screen| !status_bar(screen).any(|line| line.contains('%')));
    terminal.press(&["C-c"]);
    terminal.expect_gone("? help");
}

/// A shell command that waits, and the function that ends it. A fixed time would be too short on a slow machine.
pub(crate) fn gate(folder: &std::path::Path) -> (String, impl FnOnce()) {
    let file = folder.join("closed");
    std::fs::write(&file, "").unwrap();
    (format!("while [ -e '{}' ]; do sleep 0.05; done", file.display()), move || std::fs::remove_file(file).unwrap())
}

#[test]
fn shows_message_rate_of_live_input() {
    let folder = tempfile::tempdir().unwrap();
    let (wait, end_input) = gate(folder.path());
    let command = format!("(cat captures/tour.pcapng; {wait}) | kafkascope -");
    let Some(terminal) = Terminal::start("rate", (120, 40), &command) else { return };
    terminal.expect(&["live", "msg/s", "B/s", "341/341"]);
    terminal.expect(&["     0 msg/s      0 B/s"]);
    end_input();
    terminal.expect_gone("msg/s");
    terminal.expect(&["341/341"]);
    terminal.quit();
}

/// The lines above the list. A long status has one of its own.
fn status_bar(screen: &str) -> impl Iterator<Item = &str> {
    screen.lines().take(2)
}

/// The selected row and the number of messages, from `12/34` in the status bar.
fn position(screen: &str) -> (u64, u64) {
    let mut words = status_bar(screen).flat_map(str::split_whitespace);
    let pair = |word: &str| word.split_once('/').and_then(|(row, all)| Some((row.parse().ok()?, all.parse().ok()?)));
    words.find_map(pair).unwrap_or_default()
}

#[test]
fn follows_and_pauses_a_growing_file() {
    let whole = std::fs::read(concat!(env!("CARGO_MANIFEST_DIR"), "/captures/tour.pcapng")).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("growing.pcapng");
    let mut file = std::fs::File::create(&path).unwrap();
    let thirds = [whole.len() / 3, whole.len() / 3 * 2, whole.len()];
    file.write_all(&whole[..thirds[0]]).unwrap();
    // The long temporary paths of macOS would crowd the status bar.
    let command = format!("cd '{}'; kafkascope --follow growing.pcapng", folder.path().display());
    let Some(terminal) = Terminal::start("follow", (120, 40), &command) else { return };
    terminal.expect(&["growing.pcapng", "live", "msg/s", "89/89", ", following"]);
    terminal.press(&["F"]);
    terminal.expect(&["not following"]);
    terminal.press(&["F"]);
    let (row, first) = position(&terminal.expect(&["following the newest message"]));
    assert!(row == first && first > 10, "{row}/{first}");
    file.write_all(&whole[thirds[0]..thirds[1]]).unwrap();
    let (row, second) = position(&terminal.wait("no new messages", |screen| position(screen).1 > first));
    assert_eq!(row, second, "the newest message isn't selected");
    // While paused, new messages are stored but not shown. The message rate is still updated.
    terminal.press(&["P"]);
    let (_, paused) = position(&terminal.expect(&["paused", "new messages are kept"]));
    assert!(paused >= second);
    file.write_all(&whole[thirds[1]..]).unwrap();
    terminal.expect_gone("     0 msg/s");
    terminal.expect(&["     0 msg/s      0 B/s"]);
    assert_eq!(position(&terminal.screen()).1, paused);
    terminal.press(&["P"]);
    terminal.expect(&[", following", "resumed"]);
    let (row, all) = position(&terminal.screen());
    assert!(row == all && all > paused, "{row}/{all}");
    terminal.press(&["k"]);
    terminal.expect(&[&format!(" {}/{all}", all - 1), "not following"]);
    terminal.quit();
}

/// Secrets are added to the key log after the start of the connections.
#[test]
fn decrypts_with_late_secrets() {
    let folder = tempfile::tempdir().unwrap();
    let name = concat!(env!("CARGO_MANIFEST_DIR"), "/captures/44-sarama-tls12-aes256gcm-rsa");
    let whole = std::fs::read(format!("{name}.pcap")).unwrap();
    let (keys, fifo) = (folder.path().join("keys.log"), folder.path().join("fifo"));
    let command = format!("cd '{}'; mkfifo fifo; kafkascope --keylog keys.log fifo", folder.path().display());
    let Some(terminal) = Terminal::start("keys", (120, 40), &command) else { return };
    terminal.expect(&["waiting for input"]);
    let mut input = std::fs::OpenOptions::new().write(true).open(&fifo).unwrap();
    let (first, second) = whole.split_at(whole.len() / 2);
    input.write_all(first).unwrap();
    terminal.expect(&["0 messages", "live", "no messages yet"]);
    std::fs::copy(format!("{name}.keylog"), &keys).unwrap();
    // Packets make the program look at the key log again, but not all of a burst do.
    let pieces = RefCell::new(second.chunks(200));
    terminal.wait("nothing is decrypted", |screen| {
        (&input).write_all(pieces.borrow_mut().next().unwrap_or_default()).unwrap();
        screen.contains("→ :9392") && screen.contains("live")
    });
    for piece in pieces.into_inner() {
        input.write_all(piece).unwrap();
    }
    // The list follows input that takes long.
    terminal.press(&["g", "g"]);
    terminal.expect(&["→ :9392  ApiVersions", "ApiVersionsRequest message v3", "live"]);
    drop(input);
    // Same as in `list` with the complete capture and key log.
    terminal.expect(&[" 48 messages  4 connections"]);
    terminal.quit();
}

#[test]
fn starts_before_the_first_bytes() {
    let folder = tempfile::tempdir().unwrap();
    let (wait, end_input) = gate(folder.path());
    let Some(terminal) = Terminal::start("first", (120, 40), &format!("{wait} | kafkascope -")) else { return };
    terminal.expect(&["standard input", "waiting for input", "? help"]);
    end_input();
    // The input was empty.
    terminal.expect(&["standard input", "no Kafka messages found"]);
    terminal.press(&["q"]);
    terminal.expect(&["ENDED 2"]);
    let command = "mkfifo \"$F\"; kafkascope \"$F\"";
    let command = format!("F={}/fifo; {command}", folder.path().display());
    let Some(terminal) = Terminal::start("fifo", (120, 40), &command) else { return };
    terminal.expect(&["waiting for input"]);
    terminal.press(&["C-c"]);
    terminal.expect(&["ENDED 0"]);
}

#[test]
fn dumb_terminals_get_no_colors() {
    for (name, term) in [("write", "dumb"), ("nothing", "")] {
        let command = format!("TERM='{term}' kafkascope list -c 2 captures/tour.pcapng");
        let Some(terminal) = Terminal::start(name, (120, 60), &command) else { return };
        terminal.expect(&["ApiVersions", "ENDED 0"]);
        let screen = String::from_utf8(terminal.tmux(&["capture-pane", "-p", "-e"]).stdout).unwrap();
        assert!(!screen.contains('\x1b'), "{screen}");
    }
    let Some(terminal) = Terminal::start("usual", (120, 60), "kafkascope list -c 2 captures/tour.pcapng") else {
        return;
    };
    terminal.expect(&["ApiVersions", "ENDED 0"]);
    let output = terminal.tmux(&["capture-pane", "-p", "-e"]);
    assert!(String::from_utf8_lossy(&output.stdout).contains('\x1b'), "{output:?}");
}

#[cfg(target_os = "linux")]
#[test]
fn captures_from_an_interface() {
    let capture = env!("CARGO_BIN_EXE_kafkascope-capture");
    let output = Command::new(capture).args(["-i", "lo", "-c", "0"]).output().unwrap();
    if !output.status.success() {
        kafkascope_testing::skip(&format!(
            "cannot capture packets: {}",
            String::from_utf8_lossy(&output.stderr).trim()
        ));
        return;
    }
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let command = format!("kafkascope live lo port {}", address.port());
    let Some(terminal) = Terminal::start("live", (120, 40), &command) else { return };
    terminal.expect(&["lo  0 messages", "live", "following", "no messages yet"]);
    let mut client = TcpStream::connect(address).unwrap();
    client.write_all(b"\0\0\0\x0f\0\x3c\0\x02\0\0\0\x07\0\0\0\0\0\0\0").unwrap();
    terminal.expect(&["1 message ", "DescribeClusterRequest message v2"]);
    terminal.quit();
}

/// The terminal is read in blocks of 4,096 bytes. What remains must not wait for another key.
#[test]
fn reads_all_pending_keys() {
    let Some(terminal) = Terminal::start("pending", (120, 40), "kafkascope captures/tour.pcapng") else { return };
    terminal.expect(&["1/341"]);
    terminal.press(&[&("k".repeat(4200) + "jj")]);
    terminal.expect(&[" 3/341"]);
}
