//! The messages of a capture, as the program exports them.

use std::path::{Path, PathBuf};

use crate::json::Json;
use crate::lines;

/// Finds the key log of a capture: a file in the same folder whose name is a prefix of the capture's name.
pub fn key_log(capture: &Path) -> Option<PathBuf> {
    let name = capture.file_name()?.to_str()?;
    let files = std::fs::read_dir(capture.parent()?).ok()?.map(|file| file.unwrap().path());
    files.into_iter().find(|path| {
        let stem = path.file_stem().and_then(|stem| stem.to_str());
        path.extension().is_some_and(|extension| extension == "keylog")
            && stem.is_some_and(|stem| name.starts_with(stem))
    })
}

/// The `--keylog` option for a capture, if it has a key log.
pub fn key_log_option(capture: &Path) -> Option<String> {
    key_log(capture).map(|log| format!("--keylog={}", log.display()))
}

/// Returns the output of `export --show-secrets` for an undamaged capture.
pub fn export(capture: &Path) -> Vec<Json> {
    let output = assert_cmd::Command::cargo_bin("kafkascope")
        .unwrap()
        .args(["export", "--show-secrets"])
        .env_remove("SSLKEYLOGFILE")
        .args(key_log_option(capture))
        .arg(capture)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}: {}", capture.display(), String::from_utf8_lossy(&output.stderr));
    lines(&output.stdout)
}

/// The port of an endpoint in the format of `export`.
pub fn port(endpoint: &Json) -> i64 {
    endpoint.text().unwrap().rsplit_once(':').unwrap().1.parse().unwrap()
}

/// Whether only the header of a response was decoded, because the request is missing.
pub fn is_header_only(line: &Json) -> bool {
    let unknown = ["api", "apiVersion", "request", "body"];
    line.at("type").text() == Some("response") && unknown.iter().all(|key| *line.at(key) == Json::Null)
}
