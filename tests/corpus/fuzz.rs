//! Runs the fuzz targets over their corpora, without a fuzzer.

use libtest_mimic::Trial;

use crate::support::project_path;
use crate::targets;

type Target = fn(&[u8]);

/// Returns a test for each target.
pub(crate) fn tests() -> Vec<Trial> {
    let targets: [(&str, Target); _] = [
        ("frame", targets::frame::run),
        ("repair", targets::repair::run),
        ("capture", targets::capture::run),
        ("packet", targets::packet::run),
        ("paste", targets::paste::run),
        ("schema", targets::schema::run),
        ("stream", targets::stream::run),
        ("topics", targets::topics::run),
        ("filter", targets::filter::run),
        ("dns", targets::capture::dns),
        ("avro", targets::value::avro),
        ("protobuf", targets::value::protobuf),
        ("store", targets::proxy::store),
        ("properties", targets::proxy::properties),
        ("chain", targets::proxy::chain),
        ("rewrite", targets::proxy::response),
    ];
    let test = |(target, run)| {
        Trial::test(format!("fuzz/corpus/{target}"), move || {
            replay(target, run);
            Ok(())
        })
    };
    targets.into_iter().map(test).collect()
}

/// Runs a target over its corpus.
fn replay(target: &str, run: Target) {
    let folder = project_path("fuzz/corpus").join(target);
    let paths = std::fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().path());
    let mut inputs = 0;
    for path in paths {
        let data = std::fs::read(&path).unwrap();
        let result = std::panic::catch_unwind(|| run(&data));
        assert!(result.is_ok(), "{} fails", path.display());
        inputs += 1;
    }
    assert!(inputs > 0, "{} is empty", folder.display());
}
