//! The contents of web pages. `tests/browser` tests how they behave.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use kafkascope_protocol::protocol::Side;
use kafkascope_testing::capture::Capture;
use kafkascope_testing::{hex, project_path};
use regex::Regex;
use serde_json::Value;
use tempfile::TempDir;

use crate::{frame, kafkascope, stderr_of_usage_error, stdout};

const TOUR: &str = "captures/tour.pcapng";

fn page(arguments: &[&str]) -> String {
    stdout(&[arguments, &["--format", "html", "-q"]].concat())
}

/// The groups of each match.
fn matches<const N: usize>(pattern: &str, text: &str) -> Vec<[String; N]> {
    Regex::new(pattern).unwrap().captures_iter(text).map(|found| found.extract().1.map(str::to_owned)).collect()
}

/// What a reader sees, without the style sheet and the script.
fn text(page: &str) -> String {
    let text = Regex::new("(?s)<style>.*?</style>|<script.*?</script>|<[^>]*>").unwrap().replace_all(page, "");
    [("&#34;", "\""), ("&#39;", "'"), ("&#60;", "<"), ("&#62;", ">"), ("&#38;", "&")]
        .into_iter()
        .fold(text.into_owned(), |text, (entity, character)| text.replace(entity, character))
}

/// The class and the digits of each byte of each grid.
fn grids(page: &str) -> Vec<Vec<(String, String)>> {
    let runs = Regex::new(r#"<span class="([a-z ]+)">((?:<i>..</i>)+)</span>"#).unwrap();
    let grid = |grid: &str| {
        let runs = runs.captures_iter(grid).map(|run| run.extract().1);
        let bytes = runs.flat_map(|[class, cells]| cells.split("<i>").skip(1).map(move |cell| (class, &cell[..2])));
        bytes.map(|(class, digits)| (class.to_owned(), digits.to_owned())).collect()
    };
    page.split(r#"<div class="grid""#).skip(1).map(grid).collect()
}

fn digits(grid: &[(String, String)]) -> String {
    grid.iter().map(|(_, digits)| digits.as_str()).collect()
}

/// Whether a text is in the page, or its bytes are in a grid.
fn reveals(page: &str, secret: &str) -> bool {
    let wanted = secret.bytes().fold(String::new(), |text, byte| format!("{text}{byte:02x}"));
    let text = text(page);
    text.contains(secret) || text.contains(&wanted) || grids(page).iter().any(|grid| digits(grid).contains(&wanted))
}

fn ids(page: &str) -> BTreeSet<String> {
    let ids = matches(r#" id="([^"]*)""#, page);
    let unique: BTreeSet<String> = ids.iter().map(|[id]| id.clone()).collect();
    assert_eq!(unique.len(), ids.len(), "an id is repeated");
    unique
}

#[test]
fn layout_has_the_bytes_and_trees_of_the_documents() {
    let names = [
        ("fr", "frame"),
        ("hd", "rpc header"),
        ("rq", "request body"),
        ("rs", "response body"),
        ("tf", "tagged_fields"),
    ];
    for (folder, api) in [("describe_cluster", "DescribeCluster"), ("describe_configs", "DescribeConfigs")] {
        for side in ["request", "response"] {
            let seed =
                |file| fs::read_to_string(project_path(&format!("tests/data/seeds/{folder}/{side}.{file}"))).unwrap();
            let page = page(&["layout", api, side]);
            let [grid] = &grids(&page)[..] else { panic!("{api} {side}") };
            assert_eq!(digits(grid), seed("hex").replace([' ', '\n'], ""));
            let runs = matches(r"(?m)^\w{4}\t(\d+)\t(.*)$", &seed("regions.tsv"));
            let regions = runs.iter().flat_map(|[length, name]| vec![name.as_str(); length.parse().unwrap()]);
            let colors = grid.iter().map(|(class, _)| BTreeMap::from(names)[class.as_str()]);
            assert!(regions.eq(colors), "{api} {side}");
            let rows = matches::<2>(r"<p><b>(.*?)</b>.*?(\[0x\w+, \d+B\])</a>", &page);
            assert_eq!(rows, matches(r"(?m)^[ |+-]*(\S+).*?(\[0x\w+, \d+B\])", &seed("tree.txt")), "{api} {side}");
        }
    }
}

#[test]
fn fields_have_the_paths_of_json_as_addresses() {
    let ids = ids(&page(&["layout", "Metadata", "--version", "12"]));
    for id in ["request.header.correlationId", "request.topics.0.name", "response.topics.0.partitions.0.isrNodes.0"] {
        assert!(ids.contains(id), "{id}: {ids:?}");
    }
}

/// As in Kafka's schema files.
#[test]
fn shows_added_and_removed_lines() {
    let lines = |api, version, side| {
        let page = page(&["layout", api, side, "--version", version]);
        matches(r#"(?s)<pre class="diff".*?>(.*?)</pre>"#, &page)
            .iter()
            .flat_map(|[diff]| matches(">([^<]+)</", diff))
            .map(|[line]| line)
            .collect::<Vec<_>>()
    };
    assert_eq!(
        lines("Fetch", "13", "response"),
        ["  Responses []FetchableTopicResponse", "-   Topic string", "+   TopicId uuid"]
    );
    assert_eq!(
        lines("Heartbeat", "4", "request"),
        ["- header v1", "+ header v2", "+ flexible: compact lengths and tagged fields"]
    );
    assert_eq!(
        lines("Metadata", "1", "request"),
        ["- Topics []MetadataRequestTopic", "+ Topics []MetadataRequestTopic, nullable"]
    );
    assert_eq!(lines("Fetch", "8", "request"), [""; 0]);
}

#[test]
fn reference_has_small_pages_and_no_broken_link() {
    let folder = TempDir::new().unwrap();
    let reference = folder.path().join("new/reference");
    stdout(&["layout", "--all", "--format", "html", "-o", reference.to_str().unwrap()]);
    let read =
        |entry: fs::DirEntry| (entry.file_name().into_string().unwrap(), fs::read_to_string(entry.path()).unwrap());
    let pages: BTreeMap<String, String> = fs::read_dir(&reference).unwrap().map(|entry| read(entry.unwrap())).collect();
    let values = |page: &str, start| {
        page.split(start).skip(1).map(|rest| rest.split('"').next().unwrap().to_owned()).collect::<BTreeSet<_>>()
    };
    let anchors: BTreeMap<&str, _> = pages.iter().map(|(name, page)| (name.as_str(), values(page, " id=\""))).collect();
    let mut linked = BTreeSet::new();
    for (name, page) in &pages {
        assert!(page.len() < 200_000, "{name}");
        assert_eq!(anchors[name.as_str()].len(), page.matches(" id=\"").count(), "{name}");
        for link in values(page, "<a href=\"") {
            let (file, anchor) = link.split_once('#').unwrap_or((&link, ""));
            let known = &anchors[if file.is_empty() { name } else { file }];
            assert!(anchor.is_empty() || known.contains(anchor), "{name}: {link}");
            linked.insert(file.to_owned());
        }
    }
    assert!(pages.keys().all(|name| linked.contains(name)));
    assert!((0..=18).all(|version| pages.contains_key(&format!("Fetch-v{version}.html"))));
    assert!(text(&pages["index.html"]).contains("NOT_LEADER_OR_FOLLOWER"));
}

#[test]
fn refuses_options_that_do_not_fit() {
    let cases: [(&[&str], &str); 5] = [
        (&["layout", "--all", "--format", "html"], "-o FOLDER"),
        (&["layout", "--all", "-o", "folder"], "--format html"),
        (&["layout", "--all", "--format", "html", "-o", "README.md"], "cannot create the folder README.md"),
        (&["check", "--show-records", TOUR], "needs --format html"),
        (&["check", "--follow", "--format", "html", TOUR], "--follow"),
    ];
    for (arguments, cause) in cases {
        let error = stderr_of_usage_error(arguments);
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn explain_marks_faults_and_guesses() {
    // In Heartbeat v0, the group id has the length 9, but only two bytes follow.
    let page = page(&["explain", "--request", "0000000e000c000000000007000000096162"]);
    let [grid] = &grids(&page)[..] else { panic!() };
    assert_eq!(digits(grid), "0000000e000c000000000007000000096162");
    let marked: Vec<usize> = (0..grid.len()).filter(|at| grid[*at].0.contains("fault")).collect();
    assert!(marked.contains(&14) && marked.iter().all(|at| *at >= 14), "{marked:?}");
    assert!(text(&page).contains("!! GroupId"));

    let output = kafkascope(&["explain", "--format", "html", "00000006000000070000"]).output().unwrap();
    let notes = String::from_utf8(output.stderr).unwrap();
    let shown = text(std::str::from_utf8(&output.stdout).unwrap());
    assert!(notes.lines().count() > 1, "{notes}");
    for note in notes.lines() {
        assert!(shown.contains(note.strip_prefix("kafkascope: ").unwrap()), "{note}");
    }
}

#[test]
fn decompressed_records_have_their_own_grid() {
    let page = page(&["show", "-m", "91", TOUR]);
    let [frame, buffer] = &grids(&page)[..] else { panic!() };
    // The records begin with the magic number of lz4 frames.
    let compressed = hex(&digits(frame)[2 * 0x73..2 * 0x300]);
    let mut records = Vec::new();
    std::io::copy(&mut lz4_flex::frame::FrameDecoder::new(&compressed[..]), &mut records).unwrap();
    assert_eq!(hex(&digits(buffer)), records);
    assert!(buffer.iter().all(|(class, _)| class == "rc"));
}

#[test]
fn withholds_secrets_in_grids() {
    let exported =
        stdout(&["export", "-q", "--show-secrets", "-f", "api=SaslAuthenticate", "captures/44-java-sasl-plain.pcap"]);
    let request: Value = serde_json::from_str(exported.lines().next().unwrap()).unwrap();
    let password = format!("\0{}", request["body"]["_authBytes"]["password"].as_str().unwrap());
    let cases: [(&[&str], &str); 3] = [
        (&["show", "-f", "api=SaslAuthenticate", "captures/44-java-sasl-plain.pcap"], &password),
        (&["show", "tests/data/security/config-secrets.pcapng"], "CANARY"),
        (&["explain", "--as", "sasl-plain", "00616c696365007468726f7761776179"], "throwaway"),
    ];
    for (arguments, secret) in cases {
        assert!(!reveals(&page(arguments), secret), "{arguments:?}");
        assert!(reveals(&page(&[arguments, &["--show-secrets"]].concat()), secret), "{arguments:?}");
    }
}

#[test]
fn reports_have_records_only_on_request() {
    let mut count = 0;
    for capture in
        ["tests/data/malformed/crc.pcap", "captures/44-java-failover.pcap", "captures/39-java-0.9.0.1-gzip.pcap"]
    {
        let (plain, full) = (page(&["check", capture]), page(&["check", "--show-records", capture]));
        let values = stdout(&["records", "-q", "--format", "value", capture]);
        let full = text(&full);
        let cited: BTreeSet<&str> = values.lines().filter(|value| value.len() > 4 && full.contains(value)).collect();
        assert!(cited.iter().all(|value| !reveals(&plain, value)), "{capture}");
        assert!(text(&plain).contains("<not shown: ") && !full.contains("<not shown: "), "{capture}");
        count += cited.len();
    }
    assert!(count >= 4, "{count}");
}

#[test]
fn reports_leave_out_what_follows_a_wrong_length() {
    let cases =
        [("swallow", "4111-1111"), ("key", "4111-1111"), ("name", "4111-1111"), ("int", "me\":"), ("sasl", "hunter2")];
    for (name, content) in cases {
        let capture = format!("tests/data/malformed/misaligned-{name}.pcap.gz");
        assert!(!reveals(&page(&["check", &capture]), content), "{name}");
        assert!(reveals(&page(&["check", "--show-records", "--show-secrets", &capture]), content), "{name}");
    }
    assert!(!reveals(&page(&["show", "tests/data/malformed/misaligned-sasl.pcap.gz"]), "hunter2"));
}

/// Metadata v0 for many topics, of which one isn't authorized.
fn large_exchange(topics: u32, denied: u32, correlation: u32) -> [Vec<u8>; 2] {
    let topic = |number| {
        let error: i16 = if number == denied { 29 } else { 0 };
        [&error.to_be_bytes()[..], &[0, 7], format!("t{number:06}").as_bytes(), &[0; 4]].concat()
    };
    let all: Vec<u8> = (0..topics).flat_map(topic).collect();
    let correlation = correlation.to_be_bytes();
    [
        frame(&[&[0, 3, 0, 0], &correlation, &[0, 1, b'c', 0, 0, 0, 0]]),
        frame(&[&correlation, &[0; 4], &topics.to_be_bytes(), &all]),
    ]
}

#[test]
fn cuts_large_messages_and_captures() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("large.pcapng");
    let mut capture = Capture::new(&[]);
    for correlation in 0..20 {
        let [request, response] = large_exchange(2000, 1900, correlation);
        capture.push(Side::Request, &request, &[]);
        capture.push(Side::Response, &response, &[]);
    }
    fs::write(&path, &capture.bytes).unwrap();
    let path = path.to_str().unwrap();

    let shown = page(&["show", path]);
    assert!(shown.len() < 5_000_000);
    assert!(text(&shown).contains(" of 40 messages") && text(&shown).contains("The tree is cut"));
    assert_eq!(shown, page(&["show", "-j", "1", path]));

    let report = page(&["check", path]);
    let evidence = report.split("<details").nth(1).unwrap();
    let omitted: usize =
        matches("… (\\d+) more item", evidence).iter().map(|[count]| count.parse::<usize>().unwrap()).sum();
    assert_eq!(omitted + evidence.matches("<b>MetadataResponseTopic[").count(), 2000);
    // After the size, the correlation id and two lengths, each topic has 15 bytes.
    let cited = matches(r#"id="([^"]*)" data-span="0,(\d+),2"><div class="[a-z ]*cited""#, evidence);
    assert_eq!(cited, [["f1.1.m2.topics.1900.errorCode".to_owned(), (16 + 1900 * 15).to_string()]]);
    let marked: Vec<_> = grids(evidence).concat().into_iter().filter(|(class, _)| class.contains("cited")).collect();
    assert_eq!(digits(&marked), "001d");
}

#[test]
fn report_agrees_with_check_and_stats() {
    let report = page(&["check", TOUR]);
    let findings: Vec<Value> = serde_json::from_str(&stdout(&["check", "-q", "--format", "json", TOUR])).unwrap();
    let articles: Vec<&str> = report.split("<article").skip(1).collect();
    assert_eq!(articles.len(), findings.len());
    for (article, finding) in articles.into_iter().zip(&findings) {
        assert!(text(article).contains(finding["summary"].as_str().unwrap()));
        let numbers = finding["evidence"].as_array().unwrap().iter().map(|evidence| [evidence["message"].to_string()]);
        assert_eq!(matches("<summary>Message (\\d+)", article), numbers.collect::<Vec<_>>());
    }
    let stats: Value = serde_json::from_str(&stdout(&["stats", "-q", "--format", "json", TOUR])).unwrap();
    for (key, unit) in [("requests", "request"), ("errors", "response")] {
        let bars = matches(&format!("<title>[0-9:.]+: (\\d+) {unit}s?</title>"), &report);
        assert_eq!(bars.iter().map(|[count]| count.parse::<u64>().unwrap()).sum::<u64>(), stats["total"][key]);
    }
    let rebalances: Vec<Value> =
        serde_json::from_str(&stdout(&["stats", "-q", "--by", "rebalance", "--format", "json", TOUR])).unwrap();
    assert_eq!(report.matches("<rect class=\"rebalance\"").count(), rebalances.len());
    let ids = ids(&report);
    assert!(matches("href=\"#([^\"]*)\"", &report).iter().all(|[id]| ids.contains(id)));
}

#[test]
fn report_marks_outages_and_names_its_filter() {
    let report = page(&["check", "-f", "client_id=checkout", "captures/44-java-failover.pcap"]);
    assert!(report.contains(r#"<svg class="lane" role="group" aria-label="broker-outage">"#));
    assert!(text(&report).contains("Only messages selected by --filter 'client_id=checkout'"));
}

#[test]
fn reports_of_pipes_equal_those_of_files() {
    let (capture, keys) = ("captures/44-kafkapython-tls12-cbc.pcap", "captures/44-kafkapython-tls12-cbc.keylog");
    for (path, options) in [(TOUR, &[][..]), (capture, &["--keylog", keys]), ("captures/consumer-lag.pcap.gz", &[])] {
        let mut piped = kafkascope(&[&["check", "--format", "html", "-"], options].concat());
        let piped = piped.write_stdin(fs::read(path).unwrap()).assert().success().get_output().stdout.clone();
        let expected = page(&[&["check", path], options].concat());
        assert!(expected.contains("<h2>APIs</h2>"), "{path}");
        assert!(
            String::from_utf8(piped).unwrap().replace("standard input", path.rsplit('/').next().unwrap()) == expected,
            "{path}"
        );
    }
}

/// The removed and added lines of `schema diff`, with their signs and without indentation.
fn changed_lines(page: &str) -> Vec<String> {
    let lines = matches("<(?:ins|del)><b>(.)</b>(.*?)</code>", page);
    lines.iter().map(|[sign, line]| format!("{sign} {}", text(line).trim_start().trim_end_matches(','))).collect()
}

fn draft(revision: u32) -> String {
    format!("tests/data/seeds/kip_1073/DescribeClusterResponse.revision-{revision}.json")
}

fn diff_page(what: &[&str]) -> String {
    page(&[&["schema", "diff"], what].concat())
}

#[test]
fn diff_compares_drafts_as_written() {
    let page = diff_page(&[&draft(9), &draft(10)]);
    assert_eq!(
        changed_lines(&page),
        [
            "- // Draft: each broker gets IsFenced in version 2.",
            "+ // Draft: each broker gets Fenced in version 2.",
            r#"- { "name": "IsFenced", "type": "bool", "versions": "2+""#,
            r#"+ { "name": "Fenced", "type": "bool", "versions": "2+""#,
        ]
    );
    assert_eq!(matches::<1>("<mark>(.*?)</mark>", &page).concat(), ["IsFenced", "Fenced", "IsFenced", "Fenced"]);
    // With the removed lines, the page has the old file, and with the added ones the new file.
    for (revision, element) in [(9, "del"), (10, "ins")] {
        let lines = matches(&format!("<(?:span|{element})><b>.</b><code>(.*?)</code>"), &page);
        let shown: String = lines.iter().map(|[line]| text(line) + "\n").collect();
        assert_eq!(shown, fs::read_to_string(project_path(&draft(revision))).unwrap());
    }
    assert!(text(&page).contains("renamed, was IsFenced"));
}

/// As in Kafka's MetadataRequest.json.
#[test]
fn diff_compares_versions_and_releases() {
    assert_eq!(
        changed_lines(&diff_page(&["MetadataRequest", "0", "1"])),
        [
            r#"- "validVersions": "0""#,
            r#"+ "validVersions": "1""#,
            r#"- { "name": "Topics", "type": "[]MetadataRequestTopic", "versions": "0+", "fields": ["#,
            concat!(
                r#"+ { "name": "Topics", "type": "[]MetadataRequestTopic", "versions": "0+", "#,
                r#""nullableVersions": "1+", "fields": ["#
            ),
        ]
    );
    let both = diff_page(&["Metadata", "3", "4"]);
    assert_eq!(both.matches("class=\"listing\"").count(), 2);
    // The field before the new one only gets a comma.
    let fields: Vec<String> = changed_lines(&both).into_iter().filter(|line| !line.contains("validVersions")).collect();
    std::assert_matches!(&fields[..], [only] if only.starts_with(r#"+ { "name": "AllowAutoTopicCreation""#), "{fields:?}");
    assert_eq!(changed_lines(&diff_page(&[&draft(9)])), [""; 0]);
    let described = changed_lines(&diff_page(&[&draft(9), "--descriptions"]));
    assert_eq!(described[..2], [r#"- "about": "Error code; 0 if successful" }"#, r#"+ "about": "0 on success" }"#]);
}

#[test]
fn diff_compares_folders_and_escapes_them() {
    const MARKUP: &str = "</code><script>alert(1)</script>";
    let [old, new] = [(); 2].map(|()| TempDir::new().unwrap());
    let write = |folder: &TempDir, name: &str, comment: &str, ty: &str| {
        let padding = "// padding\n".repeat(20);
        let schema = format!(
            "{padding}// {comment}\n{{ \"name\": \"{name}\", \"type\": \"data\", \"validVersions\": \"0\",\n\
             \"flexibleVersions\": \"none\", \"fields\": [\n\
             {{ \"name\": \"A\", \"type\": \"{ty}\", \"versions\": \"0+\" }}]}}"
        );
        fs::write(folder.path().join(format!("{name}.json")), schema).unwrap();
    };
    write(&old, "Changed", "plain", "int8");
    write(&new, "Changed", MARKUP, "int16");
    write(&old, "Gone", "", "int8");
    write(&new, "Fresh", "", "int8");
    let page = diff_page(&[old.path().to_str().unwrap(), new.path().to_str().unwrap()]);
    assert_eq!(page.matches("<script").count(), 1);
    let lines = changed_lines(&page);
    assert_eq!(lines[..2], ["- // plain".to_owned(), format!("+ // {MARKUP}")]);
    // Two lines of Changed on each side, and all of Fresh.
    assert_eq!(lines.len(), 4 + 24);
    for part in ["same: 0, different: 1, new: 1, not there: 1", "not there: Gone (0)", "⋯ 17 unchanged"] {
        assert!(text(&page).contains(part), "{part}");
    }
}

#[test]
fn long_descriptions_are_whole_and_escaped() {
    let about = format!("{}<img src=x> end", "word ".repeat(100));
    let folder = TempDir::new().unwrap();
    let file = folder.path().join("draft.json");
    fs::write(&file, fs::read_to_string(project_path(&draft(10))).unwrap().replace("0 on success", &about)).unwrap();
    let page = page(&["layout", "DescribeCluster", "response", "--schemas", file.to_str().unwrap()]);
    assert!(matches("<small>(.*?)</small>", &page).iter().any(|[note]| text(note) == about));
    assert!(!page.contains("<img"));
}
