//! Runs commands with a terminal as their standard output. Only there do they fit their output to a width.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Output};
use std::thread;

/// What kafkascope prints on a terminal of this width.
pub(crate) fn stdout(arguments: &[&str], width: usize) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_kafkascope"));
    command.args(arguments);
    let output = output(command, width);
    assert!(output.status.success(), "{arguments:?}: {}", output.stderr.escape_ascii());
    String::from_utf8(output.stdout).unwrap()
}

pub(crate) fn output(mut command: Command, width: usize) -> Output {
    let terminal = nix::pty::openpty(None, None).unwrap();
    let [ours, theirs] = [terminal.master, terminal.slave].map(fs::File::from);
    command.env("COLUMNS", width.to_string()).env("NO_COLOR", "1").stdout(theirs.try_clone().unwrap());
    thread::scope(|scope| {
        let reader = scope.spawn(|| BufReader::new(&ours).split(0).next().unwrap().unwrap());
        let output = command.output().unwrap();
        // Programs of other tests may have inherited the terminal, so its end has to be marked.
        (&theirs).write_all(&[0]).unwrap();
        Output { stdout: reader.join().unwrap().into_iter().filter(|byte| *byte != b'\r').collect(), ..output }
    })
}
