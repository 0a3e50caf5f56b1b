//! Error messages of the terminal UI: no terminal, invalid configuration.

use std::fs;

use assert_cmd::Command;
use kafkascope_testing::project_path;

fn run(arguments: &[&str], variables: &[(&str, &str)]) -> (Option<i32>, String, String) {
    let tour = project_path("captures/tour.pcapng");
    let mut command = Command::cargo_bin("kafkascope").unwrap();
    command.env_remove("KAFKASCOPE_CONFIG").env("XDG_CONFIG_HOME", "/nowhere").env("TERM", "xterm-256color");
    let output = command.envs(variables.iter().copied()).args(arguments).arg(tour).output().unwrap();
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
    (output.status.code(), text(&output.stdout), text(&output.stderr))
}

#[test]
fn suggests_other_commands_without_terminal() {
    for term in ["xterm-256color", "dumb", ""] {
        let (code, out, error) = run(&["open"], &[("TERM", term)]);
        assert_eq!((code, out.as_str()), (Some(2), ""));
        assert!(error.starts_with("kafkascope: the terminal UI needs a terminal"), "{error}");
        assert!(error.contains("`kafkascope list`") && error.contains("`kafkascope show`"), "{error}");
        // A file without a command is listed.
        let (code, out, _) = run(&[], &[("TERM", term)]);
        assert_eq!(code, Some(0));
        assert!(out.lines().next().unwrap().contains("Summary"), "{out}");
    }
}

#[test]
fn errors_in_configuration_have_line_numbers() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("config.toml");
    fs::write(&file, "[keys]\nquit = \"x\"\n\n[screen]\ncolor = \"none\"\n").unwrap();
    let path = file.to_str().unwrap();
    let expected = format!("kafkascope: {path}:5: unknown setting \"color\"; did you mean colors?\n");
    for (arguments, variables) in [
        (&["open", "--config", path][..], &[][..]),
        (&["--config", path, "open"], &[]),
        (&["open"], &[("KAFKASCOPE_CONFIG", path)]),
        (&["open", "--config", path], &[("KAFKASCOPE_CONFIG", "/nowhere")]),
    ] {
        let (code, out, error) = run(arguments, variables);
        assert_eq!((code, out.as_str(), error.as_str()), (Some(2), "", expected.as_str()), "{arguments:?}");
    }
    let (code, _, error) = run(&["open", "--config", "/no/such/file"], &[]);
    assert_eq!(code, Some(2));
    assert!(error.starts_with("kafkascope: cannot read the configuration /no/such/file: "), "{error}");
    for command in ["list", "records", "check", "stats", "export", "packets"] {
        assert_eq!(run(&[command, "--config", path], &[]), (Some(2), String::new(), expected.clone()), "{command}");
    }
    // The default path.
    let default_folder = folder.path().join("kafkascope");
    fs::create_dir(&default_folder).unwrap();
    fs::rename(&file, default_folder.join("config.toml")).unwrap();
    let home = folder.path().to_str().unwrap();
    let (code, _, error) = run(&["open"], &[("XDG_CONFIG_HOME", home), ("APPDATA", home)]);
    assert_eq!(code, Some(2));
    assert!(error.contains("config.toml:5: "), "{error}");
}

#[test]
fn a_file_without_a_valid_line_is_no_key_log() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("keys");
    let secret = format!("CLIENT_RANDOM {} {}", "ab".repeat(32), "cd".repeat(48));
    let mixed = format!("security.protocol=SSL\n{secret}");
    let accepted = ["", "\n", "# SSL/TLS secrets\n", "CLIENT_RAN", &secret, &mixed].map(|text| (text, 0));
    for (text, code) in accepted.into_iter().chain([("a=b\n", 2), ("a=b", 2), ("# a\nCLIENT_RANDOM 1 2\n", 2)]) {
        fs::write(&file, text).unwrap();
        let (found, _, error) = run(&["list", "--keylog", file.to_str().unwrap()], &[]);
        assert_eq!((found, error.contains("it is no key log")), (Some(code), code == 2), "{text:?}: {error}");
    }
}
