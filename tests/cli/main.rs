//! Tests that run the programs like a user.
//!
//! These are only compiled for Unix or Linux:
//!
//! | tests | what they need |
//! | --- | --- |
//! | `cookbook`, `foreign_options`, `manual` (completion), `proxy::command`, `proxy::settings` | a Unix shell |
//! | `endings`, `files`, `folders` | modes, owners, links and `ulimit` |
//! | `follow`, `proxy_recording`, two tests in `proxy`, one in `registry` | signals or named pipes |
//! | `live`, `live_pid`, `live_ssh`, `process_one`, `recorder`, `viewers` | an interface to capture from, namespaces, or scripts as tcpdump and ssh |
//! | `memory` | `/proc` |
//! | one test in `help` | another name for the program, as `argv[0]` |
//! | `packages` | the licenses in `crates`, which may be symbolic links |
//! | `completions`, `terminals`, `tui` | tmux; `.ci/platforms` opens the terminal UI under wine |
#![cfg(test)]

mod answers;
#[cfg(unix)]
mod arguments;
mod binding;
#[cfg(unix)]
mod bytes;
mod check;
mod clocks;
mod clusters;
#[cfg(unix)]
mod columns;
mod comparisons;
#[cfg(unix)]
mod completions;
mod config;
mod connect_secrets;
mod connections;
#[cfg(unix)]
mod cookbook;
mod csv_changes;
mod cuts;
mod damaged_batches;
mod debug;
mod decode;
mod describe;
mod diff;
mod dump;
mod encode;
#[cfg(target_os = "linux")]
mod endings;
mod escapes;
mod events;
mod exchanges;
mod explain;
mod explain_alone;
mod explain_damaged;
mod explain_dumps;
mod explain_hints;
mod explain_partial;
mod export_shapes;
mod fetch_groups;
mod fields;
mod figures;
#[cfg(unix)]
mod files;
mod filter;
mod filtered_reports;
#[cfg(unix)]
mod first_lines;
mod flows;
mod fold;
#[cfg(unix)]
mod folders;
#[cfg(unix)]
mod follow;
#[cfg(unix)]
mod foreign_options;
mod generations;
mod grouping;
mod guides;
mod help;
mod hosts;
mod html;
mod incidents;
#[cfg(unix)]
mod interruption;
mod intervals;
mod jobs;
mod kerberos;
mod layout;
mod list;
#[cfg(unix)]
mod live;
#[cfg(target_os = "linux")]
mod live_pid;
#[cfg(target_os = "linux")]
mod live_ssh;
mod logins;
#[cfg(unix)]
mod look_ahead;
mod losses;
mod manual;
mod members;
#[cfg(target_os = "linux")]
mod memory;
mod mentions;
mod midstream;
mod mistakes;
mod names;
mod namesakes;
mod network;
mod networks_and_sidecars;
mod offsets;
#[cfg(unix)]
mod options;
mod order;
mod outputs;
#[cfg(unix)]
mod packages;
mod packets;
mod positions;
#[cfg(target_os = "linux")]
mod process_one;
mod proxy;
#[cfg(unix)]
mod proxy_recording;
#[cfg(unix)]
mod pty;
#[cfg(unix)]
mod recorder;
mod records;
mod registry;
mod released;
mod schema_codes;
mod schema_history;
mod schemas;
mod scopes;
mod secret_evidence;
mod secret_twins;
mod secrets;
mod selection;
mod share_groups;
mod slice;
mod stacks;
mod stats;
mod streams;
mod summary;
mod tables;
#[cfg(unix)]
mod terminals;
mod topic_filters;
mod topic_histories;
mod topic_laws;
mod topics;
mod tour;
#[cfg(unix)]
mod tui;
mod unanswered;
mod url_passwords;
mod value_contents;
mod values;
mod vectors;
mod verdicts;
#[cfg(unix)]
mod viewers;
mod waits;
mod who;
#[cfg(windows)]
mod windows;
mod wire_values;

use std::sync::LazyLock;

use assert_cmd::Command;
use kafkascope_testing::{capture_path, frame};
use regex::Regex;
use serde_json::Value;

/// Creates a command that doesn't depend on the terminal.
fn kafkascope(arguments: &[&str]) -> Command {
    let mut command = Command::cargo_bin("kafkascope").unwrap();
    command.env_remove("COLUMNS").env_remove("NO_COLOR").args(arguments);
    command
}

fn stdout(arguments: &[&str]) -> String {
    String::from_utf8(kafkascope(arguments).assert().success().get_output().stdout.clone()).unwrap()
}

fn stderr(arguments: &[&str]) -> String {
    String::from_utf8(kafkascope(arguments).assert().success().get_output().stderr.clone()).unwrap()
}

fn stderr_of_usage_error(arguments: &[&str]) -> String {
    String::from_utf8(kafkascope(arguments).assert().code(2).get_output().stderr.clone()).unwrap()
}

/// The path of the capture with this name, as an argument.
fn capture(name: &str) -> String {
    capture_path(name).to_str().unwrap().to_owned()
}

/// What a command prints for the capture with this name.
fn output_for(arguments: &[&str], name: &str) -> String {
    stdout(&[arguments, &["-q", &capture(name)]].concat())
}

/// What a command with `--format json` prints for the capture with this name.
fn json_for(arguments: &[&str], name: &str) -> Value {
    serde_json::from_str(&output_for(&[arguments, &["--format", "json"]].concat(), name)).unwrap()
}

/// What a command prints for this standard input.
fn piped(arguments: &[&str], input: impl Into<Vec<u8>>) -> Vec<u8> {
    kafkascope(arguments).write_stdin(input).assert().success().get_output().stdout.clone()
}

/// The frame of a message in the JSON of `export`.
fn encoded(message: &Value) -> Vec<u8> {
    piped(&["encode", "--format", "raw"], message.to_string())
}

/// Parses one JSON value per line.
fn json_lines(output: impl AsRef<[u8]>) -> Vec<Value> {
    str::from_utf8(output.as_ref()).unwrap().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// Parses JSON values, each of which may have several lines.
fn json_values(output: impl AsRef<[u8]>) -> Vec<Value> {
    serde_json::Deserializer::from_slice(output.as_ref()).into_iter().map(Result::unwrap).collect()
}

/// The elements of an array. Any other value has none.
fn elements(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

/// A text in one line, with single spaces.
fn words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The [`words`] that a command prints for the capture with this name.
fn words_for(arguments: &[&str], name: &str) -> String {
    words(&output_for(arguments, name))
}

/// Why a file can't be opened, in the words of this system.
fn open_error(path: impl AsRef<std::path::Path>) -> std::io::Error {
    std::fs::File::open(path).unwrap_err()
}

/// Removes the notes from a tree: what follows the byte range in each line.
fn without_notes(tree: &str) -> String {
    static NOTE: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"(\[0x[0-9a-f]+, [0-9]+B\]).*").unwrap());
    NOTE.replace_all(tree, "$1").into_owned()
}
