//! Access to the messages of a capture.

use std::io::Cursor;
use std::path::{Path, PathBuf};

use kafkascope::capture::{Captures, PacketCounters, Reread};
use kafkascope::conversation::{Message, MessageReader, MessageSink, Options};
use kafkascope::dissect::DecodeOptions;
use kafkascope::output::ndjson::NdjsonWriter;
use kafkascope::protocol::Catalog;
use kafkascope::stream;
use kafkascope_testing::json::Json;

#[allow(unused_imports, reason = "each binary uses only some of them")]
pub(crate) use kafkascope_testing::{
    capture_path, data, hex, lines, listed_captures, oracle, project_path, read, report, step, thoroughness,
};

/// Finds the key log of a capture: a file in the same folder whose name is a prefix of the capture's name.
pub(crate) fn key_log(capture: &Path) -> Option<PathBuf> {
    let name = capture.file_name()?.to_str()?;
    let files = std::fs::read_dir(capture.parent()?).ok()?.map(|file| file.unwrap().path());
    files.into_iter().find(|path| {
        let stem = path.file_stem().and_then(|stem| stem.to_str());
        path.extension().is_some_and(|extension| extension == "keylog")
            && stem.is_some_and(|stem| name.starts_with(stem))
    })
}

/// The `--keylog` option for a capture, if it has a key log.
pub(crate) fn key_log_option(capture: &Path) -> Option<String> {
    key_log(capture).map(|log| format!("--keylog={}", log.display()))
}

/// Returns the output of `export --show-secrets` for an undamaged capture.
pub(crate) fn export(capture: &Path) -> Vec<Json> {
    let output = assert_cmd::cargo::cargo_bin_cmd!("kafkascope")
        .args(["export", "--show-secrets"])
        .env_remove("SSLKEYLOGFILE")
        .args(key_log_option(capture))
        .arg(capture)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}: {}", capture.display(), String::from_utf8_lossy(&output.stderr));
    lines(&output.stdout)
}

/// The contents of one or more captures.
pub(crate) struct Decoded {
    /// Messages, as printed by `export --show-secrets`.
    pub(crate) messages: Vec<Json>,
    pub(crate) packets: PacketCounters,
    pub(crate) streams: stream::Counters,
    /// Number of errors while reading the captures.
    pub(crate) damages: usize,
}

/// Decodes captures, merged by time, with the contents of a key log.
pub(crate) fn decode(catalog: &Catalog, files: Vec<Vec<u8>>, options: Options, log: &[u8]) -> Decoded {
    struct Lines<'p>(NdjsonWriter<'p>, Vec<u8>);
    impl<'p> MessageSink<'p> for Lines<'p> {
        fn message(&mut self, message: &Message<'_, 'p>) {
            self.0.message(&mut self.1, message);
        }
    }
    let mut captures = Captures::new();
    for file in files {
        captures.add_stream("-", Cursor::new(file), Reread::No).unwrap();
    }
    let sink =
        Lines(NdjsonWriter::new(DecodeOptions { show_secrets: true, ..DecodeOptions::new(catalog) }), Vec::new());
    let mut reader = MessageReader::new(catalog, options, sink);
    reader.use_overlap(captures.overlap());
    if !log.is_empty() {
        reader.learn(log);
    }
    let mut damages = 0;
    loop {
        match captures.next() {
            Ok(Some(packet)) => reader.packet(&packet),
            Ok(None) => break,
            Err(_) => damages += 1,
        }
    }
    reader.finish();
    let (packets, streams) = (reader.packets(), *reader.streams());
    Decoded { messages: lines(&reader.sink().1), packets, streams, damages }
}

/// The port of an endpoint in the format of `export`.
pub(crate) fn port(endpoint: &Json) -> i64 {
    endpoint.text().unwrap().rsplit_once(':').unwrap().1.parse().unwrap()
}

/// Whether only the header of a response was decoded, because the request is missing.
pub(crate) fn is_header_only(line: &Json) -> bool {
    let unknown = ["api", "apiVersion", "request", "body"];
    line.at("type").text() == Some("response") && unknown.iter().all(|key| *line.at(key) == Json::Null)
}
