//! The tour is up to date, and its chapters contain what their titles say.

#[expect(dead_code, reason = "its main function is for the tool")]
#[path = "../../tools/src/make_tour.rs"]
mod make_tour;

use std::fs::{self, File};
use std::path::PathBuf;

use kafkascope_testing::json::Json;
use kafkascope_testing::{export, lines, project_path};
use kafkascope_traffic::capture::CaptureReader;

fn captures() -> PathBuf {
    project_path("captures")
}

#[test]
fn tour_is_up_to_date() {
    let generated = make_tour::tour(&captures()).unwrap();
    let committed = fs::read(captures().join("tour.pcapng")).unwrap();
    assert!(generated == committed, "update it: cargo run --example make_tour");
    assert!(generated.len() < 300_000, "{}", generated.len());
}

/// A chapter with the number of its first packet, and the messages that start in it.
struct Chapter {
    packet: u64,
    title: String,
    messages: Vec<Json>,
}

fn chapters() -> Vec<Chapter> {
    let mut reader = CaptureReader::new(File::open(captures().join("tour.pcapng")).unwrap()).unwrap();
    let mut chapters = Vec::new();
    let mut time = None;
    while let Some(packet) = reader.next().unwrap() {
        assert!(time < Some(packet.time), "packets are in order of time");
        time = Some(packet.time);
        // Titles start with a number, comments on other packets don't.
        for title in packet.comments.clone().filter(|comment| comment.starts_with(|first: char| first.is_ascii_digit()))
        {
            chapters.push(Chapter { packet: packet.number, title: title.into_owned(), messages: Vec::new() });
        }
    }
    for message in export(&captures().join("tour.pcapng")) {
        let packet = message.at("packets").elements()[0].int().unwrap();
        let chapter = chapters.iter_mut().rfind(|chapter| chapter.packet.cast_signed() <= packet).unwrap();
        chapter.messages.push(message);
    }
    chapters
}

impl Chapter {
    /// The APIs of requests in order, without consecutive duplicates.
    fn requests(&self) -> Vec<&str> {
        let requests = self.messages.iter().filter(|message| message.at("type").text() == Some("request"));
        let mut names: Vec<&str> = requests.map(|message| message.at("api").text().unwrap()).collect();
        names.dedup();
        names
    }

    fn find(&self, side: &str, api: &str) -> &Json {
        let is = |message: &&Json| message.at("type").text() == Some(side) && message.at("api").text() == Some(api);
        self.messages.iter().find(is).unwrap()
    }
}

#[test]
fn chapters_match_their_titles() {
    let chapters = chapters();
    let found: Vec<&str> = chapters.iter().map(|chapter| chapter.title.split_once(". ").unwrap().0).collect();
    let numbers = ["1", "2", "3", "3b", "3c", "3d", "3e", "4", "5", "6", "7", "8", "9", "10", "11", "12"];
    assert_eq!(found, numbers);
    let chapter = |number: &str| &chapters[numbers.iter().position(|title| *title == number).unwrap()];

    // KIP-511: the response to an unknown version has version 0 and error 35.
    let refused = chapter("1").find("response", "ApiVersions");
    assert_eq!((refused.at("apiVersion").int(), refused.at("body").at("errorCode").int()), (Some(0), Some(35)));
    assert!(chapter("2").requests().contains(&"CreateTopics"));
    for codec in ["3", "3b", "3c", "3d", "3e", "4"] {
        chapter(codec).find("response", "Produce");
    }
    for api in ["JoinGroup", "SyncGroup", "Fetch", "LeaveGroup"] {
        assert!(chapter("5").requests().contains(&api), "{api}");
    }
    assert!(chapter("6").requests().contains(&"ConsumerGroupHeartbeat"));
    for api in ["AddPartitionsToTxn", "EndTxn", "WriteTxnMarkers"] {
        assert!(chapter("7").requests().contains(&api), "{api}");
    }
    let denied = &chapter("8").messages.iter().rfind(|message| message.at("api").text() == Some("Metadata")).unwrap();
    // TOPIC_AUTHORIZATION_FAILED
    assert_eq!(denied.at("body").at("topics").elements()[0].at("errorCode").int(), Some(29));
    assert_eq!(chapter("9").requests(), ["SaslHandshake", "SaslToken", "Metadata"]);
    assert_eq!(chapter("12").messages.len(), 0);

    // The other chapters are undamaged.
    for chapter in
        chapters.iter().filter(|chapter| !["10. ", "11. "].iter().any(|number| chapter.title.starts_with(number)))
    {
        for message in &chapter.messages {
            assert_eq!((message.at("faults").elements(), message.at("gap")), (&[][..], &Json::Null), "{message:?}");
        }
    }
}

#[test]
fn invalid_request_is_decoded_up_to_the_fault() {
    let chapters = chapters();
    let invalid = chapters[13].messages.last().unwrap();
    assert_eq!(invalid.at("type").text(), Some("request"));
    // The length is one too small, so the last letter is decoded as the next field.
    let name = invalid.at("body").at("topics").elements()[0].at("name");
    assert_eq!(name.text(), Some("t-44-mss-librdkafk"));
    let faults = invalid.at("faults").elements();
    assert_eq!(faults.len(), 1);
    assert_eq!(faults[0].at("path").text(), Some("topics[0]"));
    assert_eq!(faults[0].at("found").text(), Some("97"), "the letter a");
}

#[test]
fn snap_length_causes_gaps() {
    let chapters = chapters();
    let truncated: Vec<Option<i64>> = chapters[14].messages.iter().map(|message| message.at("gap").int()).collect();
    // Packets keep 128 bytes, of which 66 are headers; the responses have 392 and 69.
    assert_eq!(truncated, [None, Some(392 - 62), None, Some(69 - 62)]);
}

/// As documented in docs/reference/formats.md, leaves cover every captured byte of the frame and of decompressed buffers exactly
/// once.
#[test]
fn json_trees_cover_every_byte() {
    let output = assert_cmd::cargo::cargo_bin_cmd!("kafkascope")
        .args(["-q", "export", "--format", "tree", "captures/tour.pcapng"])
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .output()
        .unwrap();
    let (mut truncated, mut inflated, mut faults) = (0, 0, 0);
    for message in lines(&output.stdout) {
        let number = |of: &Json, name: &str| of.at(name).int().unwrap_or(0);
        // The end of the last leaf in each buffer.
        let mut ends = std::collections::BTreeMap::from([(0, 0)]);
        let mut nodes = vec![message.at("tree")];
        while let Some(node) = nodes.pop() {
            nodes.extend(node.at("children").elements().iter().rev());
            let is_fault = node.at("name").text().unwrap().starts_with("!!");
            faults += u32::from(is_fault);
            if !is_fault && node.at("children").elements().is_empty() {
                let end = ends.entry(number(node, "buffer")).or_insert(0);
                assert_eq!(number(node, "offset"), *end, "{node:?} of {}", number(&message, "index"));
                *end += number(node, "length");
            }
        }
        inflated += ends.len() - 1;
        truncated += u32::from(*message.at("gap") != Json::Null);
        if *message.at("gap") == Json::Null {
            assert_eq!(ends[&0], number(&message, "size"));
        } else {
            // Packets keep 128 bytes, of which 66 are headers.
            assert_eq!(ends[&0], 62);
        }
    }
    assert!(truncated == 2 && faults >= 3 && inflated > 5, "{truncated} {faults} {inflated}");
}
