//! No message repeats the password of a URL, wherever that is given.

use std::fs;

use crate::kafkascope;
use crate::outputs::commands;

/// Characters that split or quote text stand between the two halves.
const PASSWORDS: [&str; 4] = ["hunter\\sesame", "hunter, sesame", "hunter@/=://sesame", "hunter'\"\u{1b}ü#sesame"];

#[track_caller]
fn assert_hidden(arguments: &[&str]) {
    let output = kafkascope(arguments).output().unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(!text.contains("hunter") && !text.contains("sesame"), "{arguments:?}: {text}");
}

fn urls() -> impl Iterator<Item = String> + Clone {
    let with_scheme = |scheme| PASSWORDS.map(|password| format!("{scheme}alice:{password}@127.0.0.1:1"));
    ["", "kafka://", "SASL_SSL://", "http://"].into_iter().flat_map(with_scheme)
}

#[test]
fn in_the_options_for_addresses() {
    for url in urls() {
        for start in [
            "list --tour --topics",
            "records --tour -c 1 --registry",
            "list --tour --client-config",
            "list --tour --no-such-option",
            "list --tour --count",
            "check --tour -c 1 --broker",
            "list --tour --fields",
            "list",
            "schema fetch",
            "proxy",
            "proxy --listen",
            "live --ssh",
        ] {
            assert_hidden(&[start.split(' ').collect(), vec![url.as_str()]].concat());
        }
        assert_hidden(&["proxy", "-X", &format!("bootstrap.servers={url}")]);
        assert_hidden(&["list", "--tour", &format!("--topics={url}"), "--bootstrap-server", &url]);
    }
}

#[test]
fn in_filters_and_in_the_names_that_match_nothing() {
    for url in urls().filter(|url| url.starts_with("http")) {
        let quoted = format!("client_id=\"{}\"", url.replace('\\', "\\\\").replace('"', "\\\""));
        for value in [&url, &quoted] {
            assert_hidden(&["list", "--tour", "-f", value]);
        }
        assert_hidden(&["describe", "--tour", "-c", "9", "--topic", &url]);
        assert_hidden(&["check", "--tour", "-c", "9", "--format", "html", "-f", &format!("not {quoted}")]);
    }
}

#[test]
fn in_usage_errors_of_all_commands() {
    for ((name, _), url) in commands().iter().zip(urls().cycle()) {
        assert_hidden(&[name.split(' ').collect(), vec![&format!("--no-such-option={url}")[..], &url]].concat());
    }
}

#[test]
fn in_settings() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let path = file.path().to_str().unwrap();
    for url in urls() {
        let quoted = serde_json::to_string(&url).unwrap();
        for settings in [format!("[topics]\npaths = [{quoted}]"), format!("[registry]\nurl = {quoted}")] {
            fs::write(path, settings).unwrap();
            assert_hidden(&["records", "--tour", "-c", "1", "--config", path]);
        }
        fs::write(path, format!("bootstrap.servers={url}")).unwrap();
        assert_hidden(&["proxy", "--client-config", path]);
    }
}
