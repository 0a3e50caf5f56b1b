//! `kafkascope schema` and `--schemas`: drafts, schema files of Kafka releases, and error messages.

use std::fs;
use std::process::Command;

use crate::{stderr_of_usage_error, stdout};
use kafkascope_protocol::protocol::diff::{
    Change, Comparison, Compatibility, DescriptionChange, MessageChange, WireRange, compare, compare_versions,
};
use kafkascope_protocol::protocol::{
    Catalog, Primitive, Schema, SchemaKind, Side, TypeName, VersionRange, parse_schema,
};

fn error_of(text: &str) -> String {
    parse_schema("draft.json", text).unwrap_err().to_string()
}

/// Creates a schema with one field.
fn draft(field: &str) -> String {
    format!(
        "{{\n  \"apiKey\": 3, \"type\": \"request\", \"name\": \"MetadataRequest\", \"validVersions\": \"0-2\",\n  \
         \"fields\": [\n    {field}\n  ]\n}}\n"
    )
}

#[test]
fn errors_in_schemas_have_positions() {
    let cases = [
        ("", "draft.json:1:1: the file is empty"),
        ("[]", "draft.json:1:1: expected an object that describes a message"),
        ("{\n  \"validVersions\": \"0\"\n}", "draft.json:1:1: this object has no \"name\""),
        ("{ \"name\": \"A\" }", "draft.json:1:1: \"A\" has no \"validVersions\""),
        ("{\n  \"name\": 7,\n  \"validVersions\": \"0\" }", "draft.json:2:11: expected a string"),
        (
            "{ \"name\": \"A\",\n  \"validVersions\": \"2-1\" }",
            "draft.json:2:20: validVersions is \"2-1\"; expected \"none\", \"3\", \"0-12\" or \"9+\"",
        ),
        (
            "{ \"name\": \"A\",\n  \"validVersions\": \"0+\" }",
            "draft.json:2:20: validVersions is \"0+\"; expected a range with an end, as in \"0-3\"",
        ),
        (
            "{ \"name\": \"A\", \"validVersions\": \"0\",\n  \"type\": \"question\" }",
            "draft.json:2:11: unknown message type \"question\"",
        ),
        (
            "{ \"name\": \"A\", \"validVersions\": \"0\",\n  \"apiKey\": 40000 }",
            "draft.json:2:13: apiKey is \"40000\"; expected a number from 0 to 32767 (for a draft, any that no other \
             API uses)",
        ),
        (
            "{\n  \"apiKey\": TBD,\n  \"type\": \"request\", \"name\": \"A\", \"validVersions\": \"0\" }",
            "draft.json:2:13: apiKey is \"TBD\"; expected a number from 0 to 32767 (for a draft, any that no other API \
             uses)",
        ),
        (
            "{ \"name\": \"A\", \"validVersions\": \"0\",\n  \"headerVersions\": \"1\" }",
            "draft.json:2:21: expected header versions by message version, as in {\"0-1\": \"1\", \"2+\": \"2\"}",
        ),
        (
            "{ \"name\": \"A\", \"validVersions\": \"0\",\n  \"headerVersions\": { \"0+\": \"x\" } }",
            "draft.json:2:23: expected header versions by message version, as in {\"0-1\": \"1\", \"2+\": \"2\"}",
        ),
        (
            "{ \"name\": \"A\", \"validVersions\": \"0\",\n  \"headerVersions\": { \"0-2\": \"1\", \"2+\": \"2\" } }",
            "draft.json:2:35: headerVersions has two header versions for 2",
        ),
        (
            "{ \"name\": \"A\", \"validVersions\": \"0\",\n  \"fields\": {} }",
            "draft.json:2:13: fields must be an array",
        ),
        (
            "{ \"name\": \"A\\u001b[31m\", \"validVersions\": \"0\" }",
            "draft.json:1:11: invalid name \"A\\u{1b}[31m\"; expected letters, digits and _",
        ),
    ];
    for (text, message) in cases {
        assert_eq!(error_of(text), message, "{text}");
    }
}

#[test]
fn errors_in_fields_have_positions() {
    let cases = [
        (r#"{ "type": "int8", "versions": "0+" }"#, "draft.json:4:5: this object has no \"name\""),
        (r#"{ "name": "A", "versions": "0+" }"#, "draft.json:4:5: \"A\" has no \"type\""),
        (r#"{ "name": "A", "type": "int8" }"#, "draft.json:4:5: \"A\" has no \"versions\""),
        (
            r#"{ "name": "A", "type": "int8", "versions": "1..3" }"#,
            "draft.json:4:48: versions is \"1..3\"; expected \"none\", \"3\", \"0-12\" or \"9+\"",
        ),
        (
            r#"{ "name": "A", "type": "[]Topic", "versions": "0+" }"#,
            "draft.json:4:28: \"Topic\" is neither a type nor a struct of this message",
        ),
        (
            r#"{ "name": "A", "type": "Int32", "versions": "0+" }"#,
            "draft.json:4:28: \"Int32\" is neither a type nor a struct of this message",
        ),
        (
            r#"{ "name": "A", "type": "[]", "versions": "0+" }"#,
            "draft.json:4:28: \"\" is neither a type nor a struct of this message",
        ),
        (
            r#"{ "name": "A", "type": "int8", "versions": "0+", "taggedVersions": "1+" }"#,
            "draft.json:4:5: \"A\" has no \"tag\"",
        ),
        (
            r#"{ "name": "A", "type": "int8", "versions": "0+", "taggedVersions": "1+", "tag": -1 }"#,
            "draft.json:4:85: tag is \"-1\"; expected a number",
        ),
        (
            r#"{ "name": "A", "type": "int8", "versions": "0+", "ignorable": "maybe" }"#,
            "draft.json:4:67: ignorable must be true or false",
        ),
        (r#"{ "name": "A", "type": "int8", "versions": "0+", "about": 5 }"#, "draft.json:4:63: expected a string"),
        (r#"{ "name": "A", "type": "int8", "versions": "0+", "default": {} }"#, "draft.json:4:65: expected a string"),
        (r#""A""#, "draft.json:4:5: expected an object"),
        (
            r#"{ "name": "A", "type": "string", "versions": "0+", "nullableVersion": "0+" }"#,
            "draft.json:4:56: unknown attribute \"nullableVersion\"; did you mean \"nullableVersions\"?",
        ),
        (
            r#"{ "name": "A", "type": "int8", "Versions": "0+" }"#,
            "draft.json:4:36: unknown attribute \"Versions\"; did you mean \"versions\"?",
        ),
        (
            r#"{ "name": "A", "type": "int8", "versions": "0+", "tag": 0 }"#,
            "draft.json:4:54: \"tag\" requires \"taggedVersions\", such as \"1+\"",
        ),
        (
            r#"{ "name": "A", "type": "int8", "versions": "0+" }, { "name": "a", "type": "int8", "versions": "0+" }"#,
            "draft.json:4:56: duplicate field: versions 0+ already have \"A\"",
        ),
        (
            r#"{ "name": "A", "type": "int8", "versions": "0+", "taggedVersions": "0+", "tag": 1 },
               { "name": "B", "type": "int8", "versions": "0+", "taggedVersions": "0+", "tag": 1 }"#,
            "draft.json:5:16: duplicate tag: \"A\" already has tag 1",
        ),
    ];
    for (field, message) in cases {
        let text = draft(field);
        assert_eq!(error_of(&text), message, "{text}");
    }
}

/// Unknown attributes of newer releases are ignored, and names can be reused in versions without the first field.
#[test]
fn accepts_newer_schemas() {
    for field in [
        r#"{ "name": "A", "type": "int8", "versions": "0+", "shardedVersions": "0+", "since": "5.0" }"#,
        r#"{ "name": "A", "type": "int8", "versions": "0" }, { "name": "A", "type": "int16", "versions": "1+" }"#,
    ] {
        let text = draft(field);
        assert!(parse_schema("draft.json", &text).is_ok(), "{text}");
    }
}

#[test]
fn rejects_deeply_nested_structs() {
    let mut field = r#"{ "name": "Last", "type": "int8", "versions": "0+" }"#.to_owned();
    for depth in 0..40 {
        field = format!(
            "{{ \"name\": \"F{depth}\", \"type\": \"S{depth}\", \"versions\": \"0+\", \"fields\": [ {field} ] }}"
        );
    }
    let error = error_of(&draft(&field));
    assert!(error.starts_with("draft.json:4:"), "{error}");
    assert!(error.ends_with("structs are nested more than 32 levels deep"), "{error}");
}

#[test]
fn errors_in_json_have_positions() {
    let whole = draft(r#"{ "name": "A", "type": "int8", "versions": "0+" }"#);
    assert!(parse_schema("draft.json", &whole).is_ok());
    let cases = [
        (format!("{whole}// a comment may follow\n"), None),
        (format!("{whole}}}\n"), None),
        (format!("{whole}  ]\n}}\n"), None),
        (format!("{whole}}}}}\n"), Some("draft.json:7:1: ")),
        (format!("{whole}and text\n"), Some("draft.json:7:1: ")),
        (whole.replace("\"A\",", "\"A,"), Some("draft.json:4:")),
        (whole.replace("\"A\",", "\"A\""), Some("draft.json:4:")),
        (whole.replace("]\n}", "]\n"), Some("draft.json:1:1: ")),
        (whole.replace("]\n}", "\n}"), Some("draft.json:")),
        ("[".repeat(100_000), Some("draft.json:1:")),
    ];
    for (text, start) in cases {
        match (parse_schema("draft.json", &text), start) {
            (Ok(_), None) => {}
            (Err(error), Some(start)) => {
                println!("{error}");
                assert!(error.to_string().starts_with(start), "{error}\n{text:.200}");
            }
            (result, _) => panic!("{result:?}\n{text:.200}"),
        }
    }
}

#[test]
fn rejects_exponential_structs() {
    let structs: Vec<String> = (0..40)
        .map(|level: u32| {
            let inner = level.checked_sub(1).map_or_else(|| "int8".to_owned(), |inner| format!("S{inner}"));
            format!(
                r#"{{ "name": "S{level}", "fields": [ {{ "name": "A", "type": "{inner}", "versions": "0+" }},
                {{ "name": "B", "type": "{inner}", "versions": "0+" }} ] }}"#
            )
        })
        .collect();
    let structs = structs.join(", ");
    let text = format!(
        r#"{{ "name": "M", "type": "data", "validVersions": "0",
            "fields": [ {{ "name": "F", "type": "S39", "versions": "0+" }} ], "commonStructs": [ {structs} ] }}"#
    );
    assert_eq!(
        error_of(&text),
        "draft.json:1:1: the message has more than 5000 fields, including those of its structs"
    );
    let arrays = draft(&format!(r#"{{ "name": "A", "type": "{}int8", "versions": "0+" }}"#, "[]".repeat(1_000_000)));
    assert_eq!(error_of(&arrays), "draft.json:4:28: arrays are nested 32 levels deep or more");
}

/// Private APIs can contain trees.
#[test]
fn accepts_recursive_structs() {
    let text = |extra: &str| {
        format!(
            r#"{{ "name": "M", "type": "data", "validVersions": "0", "flexibleVersions": "0+", "fields": [
            {{ "name": "F", "type": "A", "versions": "0+", "taggedVersions": "0+", "tag": 0 }} ],
            "commonStructs": [ {{ "name": "A", "fields": [ {{ "name": "Left", "type": "A", "versions": "0+" }},
            {{ "name": "Right", "type": "[]A", "versions": "0+" }}{extra} ] }} ] }}"#
        )
    };
    let schema = |extra: &str| parse_schema("m.json", &text(extra)).unwrap();
    let field = r#", { "name": "X", "type": "int8", "versions": "0+" }"#;
    let comparison = compare(&schema(""), &schema(field));
    assert_eq!(changes(&comparison), [("F.X", &Change::Added(TypeName::parse("int8"), VersionRange::ALL, None))]);
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("M.json");
    fs::write(&file, text("")).unwrap();
    for arguments in
        [["show", "M"].as_slice(), &["show", "M", "--version", "0"], &["show", "M", "--json"], &["list", "M"]]
    {
        let all = [&["--schemas", file.to_str().unwrap(), "schema"], arguments].concat();
        assert!(stdout(&all).contains('M'));
    }
}

/// Unusual notations in Kafka's own files.
#[test]
fn accepts_unusual_notations() {
    let text = r#"
        // Comments of both kinds.
        {
          /* as in SubscriptionInfoData.json: no "type" */
          "name": "Data", "validVersions": 1, "flexibleVersions": "none",
          "fields": [
            { "name": "Tagged", "type": "int64", "taggedVersions": "1+", "tag": "3", "default": "0x7fffffff" },
            { "name": "Plain", "type": "string", "versions": "1+", "default": null, "ignorable": "true" } // at the end
          ]
        }"#;
    let schema = parse_schema("data.json", text).unwrap();
    assert_eq!((schema.kind, schema.valid), (SchemaKind::Data, VersionRange { first: 1, last: 1 }));
    assert_eq!(schema.fields[0].tag, Some(3));
    assert_eq!(schema.fields[0].versions, VersionRange { first: 1, last: i16::MAX });
    assert_eq!((schema.fields[1].default.as_deref(), schema.fields[1].ignorable), (None, true));
}

/// A revision of the draft in KIP-1073.
fn revision(number: u32) -> String {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/seeds/kip_1073");
    format!("{folder}/DescribeClusterResponse.revision-{number}.json")
}

fn known(name: &str) -> Schema {
    Catalog::builtin().schema(name).unwrap().clone()
}

fn changes(comparison: &Comparison) -> Vec<(&str, &Change)> {
    comparison.fields.iter().map(|field| (field.path.as_str(), &field.change)).collect()
}

fn range(first: i16, last: i16) -> VersionRange {
    VersionRange { first, last }
}

/// A field was renamed between two revisions of KIP-1073.
#[test]
fn detects_renamed_fields() {
    let read = |number| parse_schema("draft.json", &fs::read_to_string(revision(number)).unwrap()).unwrap();
    let comparison = compare(&read(9), &read(10));
    assert_eq!(changes(&comparison), [("Brokers.Fenced", &Change::Renamed("IsFenced".into()))]);
    assert_eq!((comparison.message.len(), comparison.explanations.len()), (0, 0));
    assert_eq!(comparison.wire, [WireRange { versions: range(0, 2), wire: Compatibility::Same }]);
}

/// The released schema has the same names as revision 9, but two descriptions differ.
#[test]
fn compares_draft_with_release() {
    let text = stdout(&["schema", "diff", &revision(9), "DescribeClusterResponse"]);
    assert_eq!(
        text,
        "DescribeClusterResponse: DescribeClusterResponse.revision-9.json -> Kafka 4.4.0\n\n\
         No field differs.\n\n\
         2 descriptions differ (--descriptions shows them).\n\n\
         On the wire: the bytes do not differ in versions 0-2.\n"
    );
    let text = stdout(&["schema", "diff", "--descriptions", &revision(9), "DescribeClusterResponse"]);
    assert_eq!(
        text,
        "DescribeClusterResponse: DescribeClusterResponse.revision-9.json -> Kafka 4.4.0\n\n\
         No field differs.\n\n\
         Descriptions\n  \
           ~ ErrorCode\n      \
               - 0 on success\n      \
               + Error code; 0 if successful\n  \
           ~ Brokers.IsFenced\n      \
               - Set for brokers that are out of service\n      \
               + Whether the controller has fenced the broker, so that it can't serve clients\n\n\
         On the wire: the bytes do not differ in versions 0-2.\n"
    );
    let alone = stdout(&["schema", "diff", &revision(10)]);
    assert!(alone.contains("  ~ Brokers.Fenced  renamed, was IsFenced\n"), "{alone}");
}

/// The quotes are from Kafka's MetadataRequest.json and MetadataResponse.json.
#[test]
fn compares_versions() {
    let request = known("MetadataRequest");
    let response = known("MetadataResponse");
    // "In version 1+, an empty array indicates 'request metadata for no topics,' and a null array is used to indicate
    // 'request metadata for all topics.'"
    let comparison = compare_versions((&request, 0), (&request, 1));
    assert_eq!(changes(&comparison), [("Topics", &Change::Nullable(VersionRange::NONE, VersionRange::ALL))]);
    assert_eq!(comparison.wire, [WireRange { versions: range(1, 1), wire: Compatibility::Nulls }]);
    // "Version 2 and 3 are the same as version 1."
    let comparison = compare_versions((&request, 1), (&request, 3));
    assert!(comparison.is_empty());
    assert_eq!(comparison.wire, [WireRange { versions: range(3, 3), wire: Compatibility::Same }]);
    // "Version 4 adds AllowAutoTopicCreation."
    let comparison = compare_versions((&request, 3), (&request, 4));
    let boolean = || TypeName::Primitive(Primitive::Bool);
    assert_eq!(changes(&comparison), [("AllowAutoTopicCreation", &Change::Added(boolean(), VersionRange::ALL, None))]);
    assert_eq!(comparison.wire, [WireRange { versions: range(4, 4), wire: Compatibility::Different }]);
    // "Version 9 is the first flexible version."
    let comparison = compare_versions((&request, 8), (&request, 9));
    assert_eq!(comparison.message, [MessageChange::Flexible(VersionRange::NONE, VersionRange::ALL)]);
    std::assert_matches!(comparison.fields[..], []);
    assert_eq!(comparison.wire[0].wire, Compatibility::Different);
    // "Version 11 deprecates IncludeClusterAuthorizedOperations field."
    let comparison = compare_versions((&request, 10), (&request, 11));
    let gone = Change::Removed(boolean(), VersionRange::ALL, None);
    assert_eq!(changes(&comparison), [("IncludeClusterAuthorizedOperations", &gone)]);
    // "Version 13 supports top-level error code in the response."
    let comparison = compare_versions((&response, 12), (&response, 13));
    let code = Change::Added(TypeName::Primitive(Primitive::Int16), VersionRange::ALL, None);
    assert_eq!(changes(&comparison), [("ErrorCode", &code)]);
}

#[test]
fn detects_all_kinds_of_changes() {
    let schema = |valid: &str, fields: &str| {
        let text = format!(
            r#"{{ "name": "M", "type": "data", "validVersions": "{valid}", "flexibleVersions": "1+",
                "fields": [{fields}] }}"#
        );
        parse_schema("m.json", &text).unwrap_or_else(|error| panic!("{error}"))
    };
    let old = schema(
        "0-2",
        r#"{ "name": "A", "type": "int32", "versions": "0+", "about": "One." },
           { "name": "B", "type": "string", "versions": "0+" },
           { "name": "C", "type": "[]Old", "versions": "0+",
             "fields": [ { "name": "X", "type": "int8", "versions": "0+" } ] },
           { "name": "D", "type": "int16", "versions": "1+", "taggedVersions": "1+", "tag": 0 },
           { "name": "E", "type": "bool", "versions": "0+" },
           { "name": "F", "type": "int64", "versions": "0+", "default": "0x7f" }"#,
    );
    let new = schema(
        "0-3",
        r#"{ "name": "E", "type": "bool", "versions": "0-1", "default": "false" },
           { "name": "A", "type": "int64", "versions": "0+", "about": "Two." },
           { "name": "B2", "type": "string", "versions": "0+", "nullableVersions": "2+" },
           { "name": "C", "type": "[]New", "versions": "0+",
             "fields": [ { "name": "X", "type": "int8", "versions": "0+", "mapKey": true } ] },
           { "name": "D", "type": "int16", "versions": "1+", "taggedVersions": "1+", "tag": 5, "default": "-1" },
           { "name": "F", "type": "int64", "versions": "0+", "default": "127", "entityType": "producerId" },
           { "name": "G", "type": "uuid", "versions": "3+", "taggedVersions": "3+", "tag": 1 }"#,
    );
    let comparison = compare(&old, &new);
    let word = TypeName::parse;
    assert_eq!(
        changes(&comparison),
        [
            ("E", &Change::Moved(None)),
            ("E", &Change::Versions(range(0, i16::MAX), range(0, 1))),
            ("A", &Change::Type(word("int32"), word("int64"))),
            ("B2", &Change::Renamed("B".into())),
            ("B2", &Change::Nullable(VersionRange::NONE, range(2, i16::MAX))),
            ("C", &Change::StructName(word("[]Old"), word("[]New"))),
            ("C.X", &Change::MapKey(false, true)),
            ("D", &Change::Tagged(Some((0, range(1, i16::MAX))), Some((5, range(1, i16::MAX))))),
            ("D", &Change::Default(None, Some("-1".into()))),
            ("F", &Change::Entity(None, Some("producerId".into()))),
            ("G", &Change::Added(word("uuid"), range(3, i16::MAX), Some(1))),
        ]
    );
    assert_eq!(comparison.message, [MessageChange::Valid(range(0, 2), range(0, 3))]);
    assert_eq!(
        comparison.explanations,
        [DescriptionChange { path: "A".into(), old: Some("One.".into()), new: Some("Two.".into()) }]
    );
    assert_eq!(
        comparison.wire,
        [
            WireRange { versions: range(0, 2), wire: Compatibility::Different },
            WireRange { versions: range(3, 3), wire: Compatibility::OnlyNew }
        ]
    );
    let swapped = compare(&new, &old);
    assert_eq!(swapped.wire[1].wire, Compatibility::OnlyOld);
    assert!(changes(&swapped).contains(&("G", &Change::Removed(word("uuid"), range(3, i16::MAX), Some(1)))));
}

#[test]
fn unknown_tagged_fields_are_compatible() {
    let schema = |tagged: &str| {
        parse_schema(
            "m.json",
            &format!(
                r#"{{ "name": "M", "type": "data", "validVersions": "0-1", "flexibleVersions": "1+", "fields": [
                {{ "name": "A", "type": "int32", "versions": "0+" }} {tagged} ] }}"#
            ),
        )
        .unwrap()
    };
    let field = r#", { "name": "T", "type": "int8", "versions": "1+", "taggedVersions": "1+", "tag": 0 }"#;
    assert_eq!(
        compare(&schema(""), &schema(field)).wire,
        [
            WireRange { versions: range(0, 0), wire: Compatibility::Same },
            WireRange { versions: range(1, 1), wire: Compatibility::Tagged }
        ]
    );
    // Tagged fields with the default value are omitted, so a new default changes the encoding.
    let other = field.replace("\"tag\": 0", "\"tag\": 0, \"default\": \"7\"");
    assert_eq!(compare(&schema(field), &schema(&other)).wire[1].wire, Compatibility::Different);
}

#[test]
fn other_types_can_have_the_same_bytes() {
    use Compatibility::{Different, Same};

    let schema = |ty: &str| {
        let inner = r#", "fields": [{ "name": "B", "type": "string", "versions": "0+" }]"#;
        let fields = if ty.ends_with("Wrapper") { inner } else { "" };
        let text = format!(
            r#"{{ "name": "M", "type": "data", "validVersions": "0-1", "flexibleVersions": "1+", "fields": [
            {{ "name": "A", "type": "{ty}", "versions": "0+" {fields} }} ] }}"#
        );
        parse_schema("m.json", &text).unwrap()
    };
    for (one, other, classic, flexible) in [
        ("bytes", "records", Same, Same),
        ("bytes", "[]int8", Same, Same),
        ("bytes", "string", Different, Same),
        ("bool", "int8", Same, Same),
        ("uint16", "int16", Same, Same),
        ("string", "Wrapper", Same, Different),
        ("[]string", "[]Wrapper", Same, Different),
        ("bytes", "[]int16", Different, Different),
        ("int64", "float64", Different, Different),
    ] {
        for (old, new) in [(one, other), (other, one)] {
            let ranges = compare(&schema(old), &schema(new)).wire;
            assert_eq!([ranges[0].wire, ranges.last().unwrap().wire], [classic, flexible], "{old} and {new}");
        }
    }
}

/// Schemas of a release are in a folder.
#[test]
fn compares_folders() {
    let folder = tempfile::tempdir().unwrap();
    let [older, newer] = [9, 10].map(|number| {
        let release = folder.path().join(number.to_string());
        fs::create_dir(&release).unwrap();
        fs::copy(revision(number), release.join("DescribeClusterResponse.json")).unwrap();
        release.into_os_string().into_string().unwrap()
    });
    let text = stdout(&["schema", "diff", &older, &newer]);
    assert!(text.contains("  ~ Brokers.Fenced  renamed, was IsFenced\n"), "{text}");
    assert!(text.contains("same: 0, different: 1, new: 0, not there: 0\n"), "{text}");
    // Beside a whole release, a draft says nothing about the other messages.
    let text = stdout(&["schema", "diff", &newer]);
    assert!(text.contains("DescribeClusterResponse") && text.ends_with("new: 0, not there: 0\n"), "{text}");
}

#[test]
fn reports_invalid_diff_arguments() {
    let cases: [(&[&str], &str); 5] = [
        (&["Metadata"], "kafkascope: Metadata needs a second version, name or file to be compared with\n"),
        (
            &["MetadataRequest:99", "MetadataRequest:1"],
            "kafkascope: MetadataRequest has no version 99; known versions: 0-13\n",
        ),
        (
            &["Metadata", "one", "two"],
            "kafkascope: expected a name and two versions, as in: kafkascope schema diff Metadata 11 12\n",
        ),
        (&["no/folder"], &format!("kafkascope: cannot read no/folder: {}\n", crate::open_error("no/folder"))),
        (
            &["nowhere.json", "Metadata"],
            &format!("kafkascope: cannot read nowhere.json: {}\n", crate::open_error("nowhere.json")),
        ),
    ];
    for (words, message) in cases {
        let arguments: Vec<&str> = ["schema", "diff"].iter().chain(words).copied().collect();
        assert_eq!(stderr_of_usage_error(&arguments), message);
    }
    let error = stderr_of_usage_error(&["schema", "diff", "Metadat", "Metadata"]);
    let start = "kafkascope: unknown message, API, enumeration or error \"Metadat\"; did you mean Metadata, ";
    assert!(error.starts_with(start), "{error}");
}

#[test]
fn reports_invalid_schema_files() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("Broken.json");
    fs::write(&file, "{\n  \"name\": \"Broken\",\n  \"validVersions\": \"0..2\"\n}\n").unwrap();
    let error = stderr_of_usage_error(&["--schemas", folder.path().to_str().unwrap(), "schema", "list"]);
    let file = file.display();
    assert_eq!(
        error,
        format!(
            "kafkascope: cannot use the schemas: {file}:3:20: validVersions is \"0..2\"; \
             expected \"none\", \"3\", \"0-12\" or \"9+\"\n"
        )
    );
    let empty = tempfile::tempdir().unwrap();
    let error = stderr_of_usage_error(&["--schemas", empty.path().to_str().unwrap(), "schema", "list"]);
    assert!(error.ends_with("contains no schema files (*.json)\n"), "{error}");
}

#[test]
fn lists_versions_of_releases() {
    let text = stdout(&["schema", "list"]);
    let line = |name: &str| {
        let found = text.lines().find(|line| line.split_whitespace().any(|word| word == name));
        found.unwrap_or_else(|| panic!("{name} is missing")).split_whitespace().collect::<Vec<_>>().join(" ")
    };
    assert_eq!(line("DescribeConfigs"), "32 DescribeConfigs 1-4 0-4 4+ 0.11.0");
    assert_eq!(line("LeaderAndIsr"), "4 LeaderAndIsr - 0-7 4+ 0.8.0 3.9.2");
    assert_eq!(line("InitProducerId"), "22 InitProducerId 0-6! 0-6 2+ 0.11.0");
    assert_eq!(line("OffsetCommitValue"), "1 OffsetCommitValue 0-4 0-4 4+ <=2.8");
    assert_eq!(line("ShareGroupHeartbeat"), "76 ShareGroupHeartbeat 1 0-1 0+ 3.9");
    // The list of APIs is the widest section, and fits into 80 columns.
    let apis = text.lines().take_while(|line| !line.is_empty());
    assert_eq!(apis.filter(|line| line.chars().count() > 80).count(), 0);
    let some = stdout(&["schema", "list", "describecluster"]);
    assert_eq!(some.lines().filter(|line| line.contains("DescribeCluster")).count(), 1);
    stderr_of_usage_error(&["schema", "list", "nothing-like-it"]);
}

/// A number after a name could be a version or an API key.
#[test]
fn reports_ambiguous_numbers() {
    for words in [["Metadata", "1"], ["1", "Metadata"]] {
        let error = stderr_of_usage_error(&["schema", "diff", words[0], words[1]]);
        assert!(error.contains("which versions of Metadata?"), "{error}");
        assert!(error.contains("kafkascope schema diff Metadata Metadata:1"), "{error}");
    }
    assert_eq!(
        stdout(&["schema", "diff", "Metadata", "Metadata:1"]),
        stdout(&["schema", "diff", "Metadata", "13", "1"])
    );
}

#[test]
fn prints_system_errors_once() {
    let error = stderr_of_usage_error(&["schema", "list", "--schemas", "/nowhere/at/all"]);
    assert!(error.starts_with("kafkascope: cannot use the schemas: cannot read /nowhere/at/all: "), "{error}");
    assert_eq!(error.matches("os error").count(), 1, "{error}");
}

/// A private API with a schema for the request only.
#[test]
fn layout_without_response_schema() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("PingRequest.json");
    let text = r#"{ "apiKey": 901, "type": "request", "name": "PingRequest", "validVersions": "0-1",
        "flexibleVersions": "none", "fields": [ { "name": "Node", "type": "int32", "versions": "0+" } ] }"#;
    fs::write(&path, text).unwrap();
    let schemas = path.to_str().unwrap();
    let page = stdout(&["layout", "Ping", "--schemas", schemas]);
    assert!(page.contains("PingRequest v1, request header v1, 18 bytes on the wire"), "{page}");
    assert!(!page.contains("PingResponse"), "{page}");
    // Size, key 901, version 1, correlation id 0, an empty client id, node 0.
    let hex = stdout(&["layout", "Ping", "--format", "hex", "--schemas", schemas]);
    let digits: String = hex.split_whitespace().collect();
    assert_eq!(digits, "0000000e03850001000000000000000000 00".replace(' ', ""));
    let error = stderr_of_usage_error(&["layout", "Ping", "--response", "--schemas", schemas]);
    assert!(error.contains("no schema for the response of Ping"), "{error}");
}

/// The releases are those of Kafka's history, also before the oldest one with columns in `schemas/versions.tsv`.
#[test]
fn shows_the_first_release_of_each_version() {
    let text = stdout(&["schema", "show", "FetchRequest"]);
    let versions = "versions  releases\n\
        0         since 0.8.0, removed by 4.0\n\
        1         since 0.9.0, removed by 4.0\n\
        2         since 0.10.0, removed by 4.0\n\
        3         since 0.10.1, removed by 4.0\n\
        4-5       since 0.11.0\n\
        6         since 1.0\n\
        7         since 1.1\n\
        8         since 2.0\n\
        9-10      since 2.1\n\
        11        since 2.3\n\
        12        since 2.7\n\
        13        since 3.1\n\
        14-15     since 3.5\n\
        16        since 3.7\n\
        17        since 3.9\n\
        18        since 4.1\n";
    assert!(text.contains(versions), "{text}");
}

/// Version 1 of `OffsetDelete` is the first with request header version 3 (KIP-1313).
const OFFSET_DELETE: &str = r#"{
  "apiKey": 47, "type": "request", "name": "OffsetDeleteRequest", "validVersions": "0-1", "flexibleVersions": "1+",
  "headerVersions": { "0": "1", "1+": "3" },
  "sharding": "none",
  "fields": [ { "name": "GroupId", "type": "string", "versions": "0+" } ]
}
"#;
const HEADER: &str = r#"{
  "type": "header", "name": "RequestHeader", "validVersions": "1-3", "flexibleVersions": "2+",
  "fields": [
    { "name": "RequestApiKey", "type": "int16", "versions": "0+" },
    { "name": "RequestApiVersion", "type": "int16", "versions": "0+" },
    { "name": "CorrelationId", "type": "int32", "versions": "0+" },
    { "name": "ClientId", "type": "string", "versions": "1+", "nullableVersions": "1+", "flexibleVersions": "none" },
    { "name": "ClientInstanceId", "type": "uuid", "versions": "3+" }
  ]
}
"#;

#[test]
fn schemas_specify_header_versions() {
    let mut catalog = Catalog::builtin();
    catalog.overlay_text("OffsetDeleteRequest.json", OFFSET_DELETE.to_owned()).unwrap();
    catalog.overlay_text("RequestHeader.json", HEADER.to_owned()).unwrap();
    let header = |name: &str, side, version| {
        let plan = catalog.plan(name, version).unwrap();
        catalog.header_for(plan, side).unwrap().version
    };
    assert_eq!([0, 1].map(|version| header("OffsetDeleteRequest", Side::Request, version)), [1, 3]);
    // Without `headerVersions`, flexible versions determine it.
    assert_eq!([11, 12].map(|version| header("FetchRequest", Side::Request, version)), [1, 2]);
    assert_eq!([11, 12].map(|version| header("FetchResponse", Side::Response, version)), [0, 1]);
    assert_eq!(header("ApiVersionsResponse", Side::Response, 3), 0);
    assert_eq!(header("ControlledShutdownRequest", Side::Request, 0), 0);

    let schema = parse_schema("OffsetDeleteRequest.json", OFFSET_DELETE).unwrap();
    let two = OFFSET_DELETE.replace("\"1+\": \"3\"", "\"1+\": \"2\"");
    let comparison = compare(&parse_schema("older.json", &two).unwrap(), &schema);
    assert_eq!(comparison.message, [MessageChange::Header(range(1, 1), 2, 3)]);
    assert_eq!(comparison.wire[1], WireRange { versions: range(1, 1), wire: Compatibility::Different });
}

#[test]
fn reports_unknown_attributes_of_messages() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("OffsetDeleteRequest.json");
    fs::write(&file, OFFSET_DELETE).unwrap();
    let path = file.to_str().unwrap();
    assert_eq!(
        stderr_of_usage_error(&["schema", "list", "--schemas", path]),
        "kafkascope: cannot use the schemas: OffsetDeleteRequest has header version 3, which is unknown; add the \
         header's schema\n"
    );
    let header = folder.path().join("RequestHeader.json");
    fs::write(&header, HEADER).unwrap();
    let header = header.to_str().unwrap();
    let note = format!("kafkascope: {}:4:3: ignoring unknown attribute \"sharding\"\n", file.display());
    for arguments in [
        ["schema", "list", "OffsetDelete", "--schemas", path, "--schemas", header].as_slice(),
        &["schema", "diff", path],
    ] {
        let output = Command::new(env!("CARGO_BIN_EXE_kafkascope")).args(arguments).output().unwrap();
        assert_eq!((output.status.code(), String::from_utf8(output.stderr).unwrap()), (Some(0), note.clone()));
    }
}
