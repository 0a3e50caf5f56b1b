//! The decoder withholds secrets unless it is told otherwise. These are the only files that may tell it so.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use kafkascope_testing::project_path;
use regex::Regex;

const OWNERS: [&str; 26] = [
    // The user asks for secrets, or has typed the bytes.
    "src/cli/resolve.rs",
    "src/api/message.rs",
    "crates/dissector/inspect/src/change.rs",
    "crates/core/render/src/json_import.rs",
    "crates/dissector/formats/src/slice.rs",
    "src/api/capture.rs",
    // The secrets are made up.
    "crates/dissector/pages/src/test_vectors.rs",
    // The policy itself.
    "crates/core/protocol/src/dissect.rs",
    "crates/core/protocol/src/dissect/metadata_log.rs",
    "crates/core/protocol/src/dissect/secrets.rs",
    // They tell what a message is, and show nothing of it.
    "crates/dissector/index/src/checker.rs",
    "crates/dissector/paste/src/explain/score.rs",
    "crates/core/protocol/src/dissect/decode.rs",
    "crates/core/protocol/src/dissect/fit.rs",
    "crates/core/protocol/src/dissect/masked.rs",
    "crates/core/protocol/src/repair/budget.rs",
    "crates/core/traffic/src/conversation/clusters/signs.rs",
    "crates/core/traffic/src/conversation/context.rs",
    "crates/core/traffic/src/conversation/detect.rs",
    "crates/core/traffic/src/conversation/topics.rs",
    // They compare a frame with other bytes.
    "crates/core/traffic/src/conversation/legs/evidence.rs",
    "crates/dissector/formats/src/slice/packets/patches.rs",
    "crates/dissector/index/src/packets/visible.rs",
    // It logs in to a broker.
    "crates/app/proxy/src/topic_names/connection.rs",
    // They pass on bytes as they are.
    "crates/core/protocol/src/encode/collect.rs",
    "crates/app/proxy/src/rewrite.rs",
];

/// The Rust files in a folder that aren't tests.
fn sources(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let paths = paths.filter(|path| path.file_stem().is_some_and(|name| name != "tests"));
    let files = paths.flat_map(|path| if path.is_dir() { sources(&path) } else { vec![path] });
    files.filter(|path| path.extension().is_some_and(|extension| extension == "rs")).collect()
}

/// Whether a line asks for secrets. A comparison doesn't, and an import that would hide the type's name counts as asking.
fn asks_for_secrets(line: &str) -> bool {
    static COMPARISON: LazyLock<Regex> = LazyLock::new(|| Regex::new(r"[=!]= SecretAccess::\w+").unwrap());
    static REQUEST: LazyLock<Regex> = LazyLock::new(|| {
        let option = r"show_secrets(: | = )(true|line\.)|showing_secrets\(true|\.as_sent\(";
        Regex::new(&format!(r"{option}|SecretAccess(::(Internal|Shown|\*|\{{)| as )|= SecretAccess;")).unwrap()
    });
    !line.trim_start().starts_with("//") && REQUEST.is_match(&COMPARISON.replace_all(line, ""))
}

#[test]
fn each_way_to_ask_for_secrets_is_found() {
    for line in [
        "    SecretAccess::Internal",
        "    Mode::Verbose => SecretAccess::Shown,",
        "    let access = dissect::SecretAccess::Shown;",
        "    if a == SecretAccess::Withheld { b } else { SecretAccess::Shown }",
        "use kafkascope_protocol::dissect::SecretAccess::*;",
        "use kafkascope_protocol::dissect::SecretAccess::{Shown, Withheld};",
        "use kafkascope_protocol::dissect::SecretAccess as Access;",
        "type Access = SecretAccess;",
        "    DecodeOptions { show_secrets: true, ..options }",
        "    message.as_sent().frame",
    ] {
        assert!(asks_for_secrets(line), "{line}");
    }
    for line in ["    access == SecretAccess::Shown", "    SecretAccess::Withheld", "/// See [`SecretAccess::Shown`]."]
    {
        assert!(!asks_for_secrets(line), "{line}");
    }
}

#[test]
fn only_the_owners_ask_for_secrets_and_each_says_why() {
    let mut found = BTreeSet::new();
    for path in ["src", "crates"].iter().flat_map(|folder| sources(&project_path(folder))) {
        let text = fs::read_to_string(&path).unwrap();
        // The regular expressions are slow without optimization, and all their matches have this.
        if !["_secrets", "SecretAccess", "as_sent"].iter().any(|word| text.contains(word)) {
            continue;
        }
        let lines: Vec<&str> = text.lines().take_while(|line| *line != "mod tests {").collect();
        for pair in lines.windows(2).filter(|pair| asks_for_secrets(pair[1])) {
            assert!(pair[0].trim_start().starts_with("//"), "{}: say why above {}", path.display(), pair[1]);
            found.insert(path.clone());
        }
    }
    assert_eq!(found, OWNERS.into_iter().map(project_path).collect());
}
