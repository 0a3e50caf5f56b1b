//! `show --format dump`, and the bits of fields on web pages.

use regex::Regex;

use crate::stdout;

const TOUR: &str = "captures/tour.pcapng";

fn dump(arguments: &[&str]) -> String {
    stdout(&[&["show", "-q", "--format", "dump", TOUR], arguments].concat())
}

/// The row is as `tshark -x` prints these 16 bytes.
#[test]
fn dump_has_offsets_and_text() {
    let dump = dump(&["-m", "20"]);
    assert!(dump.starts_with("#20 DescribeClusterResponse v2, 71 bytes\n0000  00 00 00 43 "), "{dump}");
    assert!(dump.contains("\n0030  01 0a 31 32 37 2e 30 2e 30 2e 31 00 00 23 84 00   ..127.0.0.1..#..\n"), "{dump}");
}

#[test]
fn dump_has_decompressed_data() {
    assert!(dump(&["-m", "83"]).contains("\n\n#83 decompressed buffer z1, "));
}

/// Message 293 has the user `alice` and a password of 9 bytes.
#[test]
fn dump_masks_secrets() {
    let texts = |dump: String| dump.lines().skip(1).map(|row| row[56..].to_owned()).collect::<String>();
    let masked = dump(&["-m", "293"]);
    assert_eq!(masked.split_whitespace().filter(|byte| *byte == "**").count(), 9, "{masked}");
    assert!(texts(masked).contains("alice.*********"));
    assert!(texts(dump(&["-m", "293", "--show-secrets"])).contains("alice.thro"));
}

/// The bits of the first fields on the page of a capture.
fn bits(arguments: &[&str], count: usize) -> Vec<String> {
    let page = stdout(&[&["show", "-q", "--format", "html"], arguments].concat());
    let row = Regex::new("<samp>([01. ]+) =</samp> <b>(.*?)</b> <code>(.*?)</code>").unwrap();
    row.captures_iter(&page).take(count).map(|row| format!("{} {} {}", &row[1], &row[2], &row[3])).collect()
}

/// The masks are those of Kafka's `DefaultRecordBatch`, `LegacyRecord` and `AclOperation`.
#[test]
fn pages_have_bits() {
    let batch = bits(&["-m", "97", TOUR], 16);
    assert_eq!([&batch[0], &batch[15]], [".... .... .... .100 compression zstd", "0000 0000 unused 0"]);
    // The frame descriptor and the block header of zstd, as in RFC 8878.
    assert_eq!(
        [&batch[10], &batch[12]],
        ["..1. .... single segment true", ".... .... .... .... .... ...1 last block true"]
    );
    let format_0 = bits(&["-f", "Produce", "-c", "1", "captures/39-java-0.9.0.1-gzip.pcap"], 2);
    assert_eq!(format_0, [".... .001 compression gzip", "0000 0... unused 0"]);
    let format_1 = bits(&["-f", "Produce", "-c", "1", "captures/39-java-0.10.2.2-none.pcap"], 3);
    assert_eq!(format_1[1..], [".... 0... timestamp CreateTime", "0000 .... unused 0"]);
    let operations = bits(&["-m", "26", TOUR], 17);
    assert_eq!(operations[3], ".... .... .... .... .... .... .... 1... READ true");
    assert_eq!(operations[9], ".... .... .... .... .... ..0. .... .... CLUSTER_ACTION false");
}
