//! `kafkascope layout`: reference pages are compared with the specification in `tests/data/seeds`.

use std::collections::BTreeSet;
use std::fs;

use kafkascope_formats::colors::Colors;
use kafkascope_formats::hex_dump::{legend, write_annotated_hex, write_hex};
use kafkascope_pages::reference_page::{
    BatchPage, MessageExample, PageOptions, ReferencePage, SampleValues, write_page,
};
use kafkascope_protocol::protocol::{Catalog, Field, Side, parse_schema};
use kafkascope_render::regions::{Region, RegionRun};
use kafkascope_render::schema_text::write_schema;
use kafkascope_render::tree_formatter::TreeFormatter;
use kafkascope_render::tree_text::{TreeOptions, TreeWriter, write_tree};
use kafkascope_testing::project_path;
use regex::Regex;
use serde_json::Value;

use crate::{stderr_of_usage_error, stdout, without_notes};

const PLAIN: Colors = Colors { enabled: false };

fn seed(folder: &str, file: &str) -> String {
    let path = project_path("tests/data/seeds").join(folder).join(file);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Folder, API and version of each document.
const DOCUMENTS: [(&str, &str, i16); 2] =
    [("describe_cluster", "DescribeCluster", 2), ("describe_configs", "DescribeConfigs", 4)];

fn with_page(check: impl Fn(&str, &Catalog, &ReferencePage<'_>)) {
    let catalog = Catalog::builtin();
    for (folder, name, version) in DOCUMENTS {
        let api = catalog.api_by_name(name).unwrap();
        check(folder, &catalog, &ReferencePage::new(&catalog, api, version, SampleValues::Minimal).unwrap());
    }
}

fn messages<'p, 'c>(page: &'p ReferencePage<'c>) -> [(&'static str, &'p MessageExample<'c>); 2] {
    [("request", page.message(Side::Request).unwrap()), ("response", page.message(Side::Response).unwrap())]
}

#[test]
fn trees_match_documents() {
    with_page(|folder, catalog, page| {
        for (side, message) in messages(page) {
            let mut tree = String::new();
            message.write_tree(&mut tree, catalog, TreeOptions::default());
            assert_eq!(without_notes(&tree), seed(folder, &format!("{side}.tree.txt")), "{folder} {side}");
        }
    });
}

/// Formats regions like the files in `tests/data/seeds`.
fn regions_tsv(runs: &[RegionRun]) -> String {
    let lines = runs.iter().map(|run| format!("{:04x}\t{}\t{}\n", run.start, run.len, run.region.name()));
    lines.fold("start\tlength\tregion\n".to_owned(), |text, line| text + &line)
}

#[test]
fn bytes_and_regions_match_documents() {
    with_page(|folder, _, page| {
        for (side, message) in messages(page) {
            let mut hex = String::new();
            write_hex(&mut hex, &message.frame);
            assert_eq!(hex, seed(folder, &format!("{side}.hex")), "{folder} {side}");
            let regions = seed(folder, &format!("{side}.regions.tsv"));
            assert_eq!(regions_tsv(&message.regions), regions, "{folder} {side}");
        }
    });
}

#[test]
fn headings_match_documents() {
    with_page(|folder, _, page| {
        let facts: Value = serde_json::from_str(&seed(folder, "facts.json")).unwrap();
        assert_eq!(page.title, facts["title"]);
        let listed = facts["facts"].as_object().unwrap();
        assert_eq!(page.facts.len(), listed.len());
        for (name, value) in &page.facts {
            assert_eq!(listed[*name], **value, "{folder} {name}");
        }
        let names: Vec<&str> = Region::ALL.into_iter().map(Region::name).collect();
        assert_eq!(Value::from(names), facts["legend"]);
        for (side, message) in messages(page) {
            assert_eq!(message.headline, facts["headline"][side]);
        }
    });
}

/// The documents contain Kafka's schema files, without comments and descriptions.
#[test]
fn schemas_match_documents() {
    fn value(text: &str) -> Value {
        let lines = text.lines().filter(|line| !line.trim_start().starts_with("//"));
        let descriptions = Regex::new(r#",\s*"about": "[^"]*""#).unwrap();
        serde_json::from_str(&descriptions.replace_all(&lines.collect::<String>(), "")).unwrap()
    }
    for (folder, name, _) in DOCUMENTS {
        for side in ["request", "response"] {
            let page = stdout(&["layout", name, side]);
            let ours = value(&page[page.find("\n{\n").unwrap()..page.rfind("\n}\n").unwrap() + 2]);
            let document = value(&seed(folder, &format!("{side}.schema.json")));
            assert_eq!(format!("{ours:#}"), format!("{document:#}"), "{folder} {side}");
        }
    }
}

#[test]
fn plain_grid_has_region_names() {
    with_page(|folder, _, page| {
        if folder == "describe_cluster" {
            let (mut grid, request) = (String::new(), page.message(Side::Request).unwrap());
            write_annotated_hex(&mut grid, &request.frame, &request.regions, PLAIN);
            assert_eq!(
                grid,
                "0000  00 00 00 0f 00 3c 00 02  00 00 00 00 00 00 00 00\n      \
                       frame ----- rpc header ------------------- tf rq\n\
                 0010  00 00 00\n      \
                       rq -- tf\n"
            );
        }
    });
    assert_eq!(
        legend(200, PLAIN),
        ["fr frame  hd rpc header  rq request body  rb RecordBatch  rc Record  rs response body  tf tagged_fields"]
    );
}

#[test]
fn colors_add_no_information() {
    let plain = stdout(&["layout", "DescribeConfigs", "--color", "never"]);
    let colored = stdout(&["layout", "DescribeConfigs", "--color", "always"]);
    assert!(colored.contains("\x1b[35m00 00 00 14\x1b[0m"));
    let mut text = String::new();
    for (index, part) in colored.split('\x1b').enumerate() {
        text.push_str(if index == 0 { part } else { part.split_once('m').unwrap().1 });
    }
    let without_rules = |text: &str| {
        text.lines().map(str::trim_end).filter(|line| !line.starts_with("===")).collect::<Vec<_>>().join("\n")
    };
    assert_eq!(without_rules(&text), without_rules(&plain));
}

#[test]
fn all_versions_have_pages() {
    let catalog = Catalog::builtin();
    let mut pages = 0;
    for api in catalog.apis() {
        let versions = catalog.api_versions(api.key, Side::Request);
        assert_eq!(versions, catalog.api_versions(api.key, Side::Response), "{}", api.name);
        for version in versions.first..=versions.last {
            let page = ReferencePage::new(&catalog, api, version, SampleValues::Minimal)
                .unwrap_or_else(|| panic!("{} v{version}", api.name));
            let mut text = String::new();
            let options = PageOptions { side: None, colors: PLAIN, width: 80, tree: TreeOptions::default() };
            write_page(&mut text, &catalog, &page, options);
            assert!(!text.contains("!!") && !text.contains("undecoded"), "{} v{version}:\n{text}", api.name);
            for (_, message) in messages(&page) {
                let mut end = 0;
                for run in &message.regions {
                    assert_eq!(run.start, end, "{} v{version}", api.name);
                    end += run.len;
                }
                assert_eq!(end as usize, message.frame.len(), "{} v{version}", api.name);
                assert_eq!(&message.frame[..4], u32::try_from(message.frame.len() - 4).unwrap().to_be_bytes());
                assert!(message.schema.valid.contains(version));
            }
            pages += 1;
        }
    }
    assert!(pages >= 368, "{pages}");
}

/// A records field contains an empty batch of 61 bytes. The length before it belongs to the body.
#[test]
fn record_batches_are_regions() {
    let catalog = Catalog::builtin();
    let api = catalog.api_by_name("Produce").unwrap();
    for version in 3..=13 {
        let page = ReferencePage::new(&catalog, api, version, SampleValues::Minimal).unwrap();
        let batches: Vec<u32> = page
            .message(Side::Request)
            .unwrap()
            .regions
            .iter()
            .filter(|run| run.region == Region::RecordBatch)
            .map(|run| run.len)
            .collect();
        assert_eq!(batches, [61], "v{version}");
        assert!(page.intro.contains("a batch header (61 bytes) without records"));
    }
    let page = ReferencePage::new(&catalog, api, 2, SampleValues::Minimal).unwrap();
    assert!(page.message(Side::Request).unwrap().regions.iter().all(|run| run.region != Region::RecordBatch));
    assert!(page.intro.contains("Records have length 0"));
    assert!(page.intro.contains("Version 2 doesn't use the flexible encoding"));
}

#[test]
fn a_tree_can_be_written_in_pieces() {
    let catalog = Catalog::builtin();
    let page = BatchPage::new(&catalog, SampleValues::Minimal).unwrap();
    let (tree, frame) = (&page.batch.tree, &page.batch.frame);
    let formatter =
        TreeFormatter { catalog: &catalog, tree, frame, title: ("", ""), sample: false, topics: None, is_brief: false };
    for width in [None, Some(60)] {
        let options = TreeOptions { verbose: false, width };
        let mut whole = String::new();
        write_tree(&mut whole, &formatter, options);
        let (mut writer, count) = (TreeWriter::new(options), tree.nodes().len());
        for split in 0..=count {
            let (mut start, mut end) = (Vec::new(), Vec::new());
            writer.write(&mut end, &formatter, split..count, &mut |_| {});
            writer.write(&mut start, &formatter, 0..split, &mut |_| {});
            assert_eq!(String::from_utf8([start, end].concat()).unwrap(), whole, "{split}");
        }
    }
}

/// The page of a record batch has one record: 61 bytes, followed by the record (KIP-98).
#[test]
fn records_are_regions() {
    let catalog = Catalog::builtin();
    let page = BatchPage::new(&catalog, SampleValues::Minimal).unwrap();
    let runs: Vec<_> = page.batch.regions.iter().map(|run| (run.start, run.len, run.region)).collect();
    assert_eq!(runs, [(0, 61, Region::RecordBatch), (61, 9, Region::Record)]);
    // Length 8, attributes, two deltas, empty key and value, one empty header, as zigzag varints.
    assert_eq!(page.batch.frame[61..], [16, 0, 0, 0, 0, 0, 2, 0, 0]);
    let mut tree = String::new();
    page.batch.write_tree(&mut tree, &catalog, TreeOptions::default());
    assert!(!tree.contains("!!") && tree.contains("(valid)"), "{tree}");
    assert_eq!(stdout(&["layout", "Metadata", "response"]), stdout(&["layout", "Metadata", "--response"]));
    assert_eq!(stdout(&["layout", "Metadata", "request"]), stdout(&["layout", "MetadataRequest"]));
    let text = stdout(&["layout", "record"]);
    assert!(text.contains(&tree) && text.contains("rc Record"), "{text}");
    assert_eq!(text, stdout(&["layout", "RecordBatch", "--version", "2"]));
    assert_eq!(stdout(&["layout", "RecordBatch", "--format", "hex"]).split_whitespace().count(), 70);
    assert!(
        stderr_of_usage_error(&["layout", "RecordBatch", "--request"]).contains("has no request or response itself")
    );
    assert!(stderr_of_usage_error(&["layout", "RecordBatch", "--version", "1"]).contains("MessageSet"));
    // Pages of messages also decode the batch, and refer to the page with a record.
    let text = stdout(&["layout", "Fetch", "--response"]);
    assert!(text.contains("+-- RecordBatch[0] RecordBatch = struct"), "{text}");
    assert!(text.contains("kafkascope layout RecordBatch"), "{text}");
}

#[test]
fn printed_schemas_can_be_parsed() {
    let catalog = Catalog::builtin();
    for name in catalog.names() {
        let schema = catalog.glossary().explain(catalog.schema(name).unwrap().clone());
        let mut text = String::new();
        write_schema(&mut text, &schema);
        let parsed = parse_schema("again.json", &text).unwrap_or_else(|error| panic!("{error}\n{text}"));
        assert_eq!(format!("{parsed:?}"), format!("{schema:?}"));
    }
}

#[test]
fn hex_format_only_has_bytes() {
    assert_eq!(
        stdout(&["layout", "describeconfigs", "--format", "hex", "--request"]),
        seed("describe_configs", "request.hex")
    );
    assert_eq!(stdout(&["layout", "60", "--format", "hex", "--response"]), seed("describe_cluster", "response.hex"));
    let both = format!("{}\n{}", seed("describe_cluster", "request.hex"), seed("describe_cluster", "response.hex"));
    assert_eq!(stdout(&["layout", "DescribeCluster", "--format", "hex", "--version", "2"]), both);
}

#[test]
fn prints_request_or_response_only() {
    let request = stdout(&["layout", "Metadata", "--request"]);
    assert!(request.contains("MetadataRequest v13") && !request.contains("MetadataResponse"));
    assert_eq!(stdout(&["layout", "MetadataResponse"]), stdout(&["layout", "Metadata", "--response"]));
}

#[test]
fn drafts_have_pages() {
    let draft = project_path("tests/data/seeds/kip_1073/DescribeClusterResponse.revision-10.json");
    let page = stdout(&["layout", "DescribeCluster", "--response", "--schemas", draft.to_str().unwrap()]);
    assert!(page.contains("+-- Fenced bool = false [0x0021, 1B] Set for brokers that are out of service"), "{page}");
}

#[test]
fn explains_the_header_of_api_versions_responses() {
    let text = stdout(&["layout", "ApiVersions"]);
    let words: Vec<&str> = text.split_whitespace().collect();
    assert!(words.join(" ").contains(
        "Responses have header version 0 in every version, without tagged fields: clients send this request first, and \
         must be able to read the response before they know which versions the broker supports (KIP-511)."
    ));
    assert!(!stdout(&["layout", "Metadata"]).contains("KIP-511"));
}

/// All examples are valid, and few values are zero.
#[test]
fn examples_are_valid_in_all_versions() {
    let catalog = Catalog::builtin();
    for api in catalog.apis() {
        let versions = catalog.api_versions(api.key, Side::Request);
        for version in versions.first..=versions.last {
            let page = ReferencePage::new(&catalog, api, version, SampleValues::Typical);
            let page = page.unwrap_or_else(|| panic!("{} v{version}", api.name));
            for (_, message) in messages(&page) {
                let mut tree = String::new();
                message.write_tree(&mut tree, &catalog, TreeOptions::default());
                assert!(!tree.contains("!!") && !tree.contains("undecoded"), "{} v{version}:\n{tree}", api.name);
            }
        }
    }
}

#[test]
fn tagged_examples_have_all_tagged_fields() {
    let catalog = Catalog::builtin();
    let mut count = 0;
    for api in catalog.apis() {
        let versions = catalog.api_versions(api.key, Side::Request);
        for version in versions.first..=versions.last {
            let page = ReferencePage::new(&catalog, api, version, SampleValues::Minimal).unwrap();
            for (_, message) in messages(&page) {
                let plan = catalog.plan(&message.name, version).unwrap();
                let is_tagged = |field: &&Field| field.tag.is_some();
                let wanted: BTreeSet<&str> = plan.fields().iter().filter(is_tagged).map(|field| &*field.path).collect();
                let nodes = message.tagged.iter().flat_map(|tagged| tagged.tree.nodes());
                let shown = nodes.filter_map(|node| node.kind.member()?.field()).filter(is_tagged);
                assert_eq!(shown.map(|field| &*field.path).collect::<BTreeSet<_>>(), wanted, "{}", message.headline);
                assert_eq!(message.tagged.is_some(), !wanted.is_empty(), "{}", message.headline);
                assert!(message.tagged.iter().all(|tagged| tagged.tree.faults().is_empty()), "{}", message.headline);
                count += usize::from(message.tagged.is_some());
            }
        }
    }
    assert!(count >= 36, "{count}");
}

/// The tags and types are those of FetchRequest.json and FetchResponse.json in Kafka.
#[test]
fn fetch_shows_tagged_fields() {
    let text = stdout(&["layout", "Fetch", "--version", "12"]);
    let lines: Vec<String> =
        without_notes(&text).lines().map(|line| line.trim_start_matches(['|', ' ', '+', '-']).to_owned()).collect();
    for expected in [
        [
            "tag uvarint = 0 [0x0066, 1B]",
            "size uvarint = 23 [0x0067, 1B]",
            "ClusterId string = \"bx0MWitATDGo8J0AW3wqFA\" (compact, len+1=23) [0x0068, 23B]",
        ],
        [
            "tag uvarint = 0 [0x0041, 1B]",
            "size uvarint = 13 [0x0042, 1B]",
            "DivergingEpoch EpochEndOffset = struct [0x0043, 13B]",
        ],
    ] {
        assert!(lines.windows(3).any(|found| found == expected), "{expected:?}:\n{text}");
    }
}

#[test]
fn descriptions_wrap_below_their_fields() {
    let catalog = Catalog::builtin();
    let page = ReferencePage::new(&catalog, catalog.api_by_name("Produce").unwrap(), 9, SampleValues::Minimal).unwrap();
    let tree = |options| {
        let mut tree = String::new();
        page.request.as_ref().unwrap().write_tree(&mut tree, &catalog, options);
        tree
    };
    let (whole, narrow) = (tree(TreeOptions::default()), tree(TreeOptions { verbose: false, width: Some(50) }));
    assert!(whole.contains("2B] Compression, timestamp type, and flags: transactional, control, delete horizon\n"));
    assert!(
        narrow.contains("[0x000c, 2B]\n|   |     Client ID, as set by client.id; never a\n|   |     compact string\n"),
        "{narrow}"
    );
    let words = |tree: &str| tree.replace('|', "").split_whitespace().collect::<Vec<_>>().join(" ");
    assert_eq!(words(&narrow), words(&whole));
    assert_eq!(tree(TreeOptions { verbose: true, width: Some(50) }), whole);
}

/// The values are those of `DescribeConfigsResponse.ConfigType` in Kafka.
#[test]
fn pages_list_named_values_and_the_versions_of_their_schema() {
    let types = "0=UNKNOWN, 1=BOOLEAN, 2=STRING, 3=INT, 4=SHORT, 5=LONG, 6=DOUBLE, 7=LIST, 8=CLASS, 9=PASSWORD";
    let page = |options: &[&str]| {
        let text = crate::stdout(&[&["layout", "DescribeConfigs"], options].concat());
        crate::words(&text)
    };
    assert!(page(&[]).contains(&format!("ConfigType {types}")) && page(&["--format", "html"]).contains(types));
    let oldest = page(&["--version", "0"]);
    assert!(!oldest.contains(types) && oldest.contains("Request versions 0-4, of which Kafka now has 1-4"), "{oldest}");
}
