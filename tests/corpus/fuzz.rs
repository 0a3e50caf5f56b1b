//! Runs the fuzz targets over their corpora, without a fuzzer.

use std::io::Read;
use std::path::Path;

use flate2::read::DeflateDecoder;
use kafkascope_testing::{project_path, read};
use libtest_mimic::Trial;
use rawzip::ZipArchive;

use crate::targets;

type Target = fn(&[u8]);

/// Returns a test for each target.
pub(crate) fn tests() -> Vec<Trial> {
    let targets: [(&str, Target); _] = [
        ("frame", targets::frame::run),
        ("container", targets::container::run),
        ("repair", targets::repair::run),
        ("change", targets::change::run),
        ("capture", targets::capture::run),
        ("packet", targets::packet::run),
        ("paste", targets::paste::run),
        ("encode", targets::encode::run),
        ("schema", targets::schema::run),
        ("stream", targets::stream::run),
        ("topics", targets::topics::run),
        ("filter", targets::filter::run),
        #[cfg(unix)]
        ("keys", targets::keys::run),
        ("kerberos", targets::kerberos::run),
        ("dns", targets::capture::dns),
        ("avro", targets::value::avro),
        ("protobuf", targets::value::protobuf),
        ("store", targets::proxy::store),
        ("properties", targets::proxy::properties),
        ("chain", targets::proxy::chain),
        ("rewrite", targets::proxy::response),
        ("scram", targets::proxy::scram),
    ];
    let test = |(target, run)| crate::trial(format!("fuzz/corpus/{target}"), move || replay(target, run));
    targets.into_iter().map(test).collect()
}

/// Runs a target over its archive, and over its unpacked folder if there is one.
fn replay(target: &str, run: Target) {
    let folder = project_path("fuzz/corpus").join(target);
    let mut inputs = unpack(&folder.with_extension("zip"));
    assert!(!inputs.is_empty(), "{target}.zip is empty");
    for entry in std::fs::read_dir(&folder).into_iter().flatten() {
        let path = entry.unwrap().path();
        inputs.push((path.display().to_string(), std::fs::read(&path).unwrap()));
    }
    for (name, data) in inputs {
        let result = std::panic::catch_unwind(|| run(&data));
        assert!(result.is_ok(), "{name} fails");
    }
}

/// The names and contents of the entries in an archive that `fuzz/pack.py` wrote.
fn unpack(path: &Path) -> Vec<(String, Vec<u8>)> {
    let archive = ZipArchive::from_slice(read(path)).unwrap();
    let mut inputs = Vec::new();
    for entry in archive.entries() {
        let entry = entry.unwrap();
        let name = format!("{} in {}", String::from_utf8_lossy(entry.file_path().as_ref()), path.display());
        let packed = archive.get_entry(entry.wayfinder()).unwrap();
        let mut data = Vec::new();
        DeflateDecoder::new(packed.data()).read_to_end(&mut data).unwrap_or_else(|error| panic!("{name}: {error}"));
        inputs.push((name, data));
    }
    inputs
}
