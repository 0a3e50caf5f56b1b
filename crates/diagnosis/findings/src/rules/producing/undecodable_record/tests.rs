use std::io::Write;
use std::sync::Arc;

use kafkascope_protocol::dissect::{BatchInfo, Decoders};
use kafkascope_protocol::encode::{Datum, Record, RecordBatch};
use kafkascope_protocol::protocol::{ApiKey, Side};
use kafkascope_protocol::record_schemas::registry::{
    LookupError, Payload, Reference, Registered, Registry, SchemaId, SchemaType,
};
use kafkascope_protocol::record_schemas::saved_registry::SavedRegistry;

use crate::tests::{Link, Scenario, int, summaries, text};
use crate::{Finding, Severity, Unexamined};

const SHOP: Link = Link("shop", 1, 1);
const BILLING: Link = Link("billing", 2, 1);
/// Schema 1 with the id 7 and the flag true.
const GOOD: &[u8] = b"\0\0\0\0\x01\x0e\x01";
/// The flag in byte 6 is 9.
const MISFIT: &[u8] = b"\0\0\0\0\x01\x0e\x09";
const PLAIN: &[u8] = br#"{"id":7}"#;
const MISFIT_TEXT: &str = "(schema 1, byte 6, paid: expected 0 or 1)";

/// Has a valid schema 1 and an invalid schema 2, and doesn't answer for 3.
#[derive(Debug)]
struct Schemas;

impl Registry for Schemas {
    fn schema(&self, id: SchemaId, _: Option<&str>) -> Result<Registered, LookupError> {
        let order = r#"{"type":"record","name":"Order",
            "fields":[{"name":"id","type":"long"},{"name":"paid","type":"boolean"}]}"#;
        let avro = |text: &str| {
            Ok(Registered {
                ty: SchemaType::Avro,
                text: text.to_owned(),
                references: Vec::new(),
                payload: Payload::Plain,
            })
        };
        match id {
            SchemaId::Number(1) => avro(order),
            SchemaId::Number(2) => avro("{"),
            SchemaId::Number(3) => Err(LookupError::Unavailable("the registry is down".to_owned())),
            _ => Err(LookupError::Missing),
        }
    }

    fn reference(&self, _: &Reference) -> Result<Registered, LookupError> {
        Err(LookupError::Missing)
    }

    fn is_remote(&self) -> bool {
        false
    }
}

/// Records with plain keys.
fn batch(offset: i64, values: &[&[u8]]) -> RecordBatch {
    let record =
        |value: &&[u8]| Record { key: Some(b"order-7".to_vec()), value: Some(value.to_vec()), ..Record::default() };
    RecordBatch::new(offset, 1000, values.iter().map(record).collect())
}

fn send(scenario: &mut Scenario, link: Link, records: &[u8], acks: i64) -> i32 {
    let request = [
        ("acks", int(acks)),
        ("topicData[0].name", text("orders")),
        ("topicData[0].partitionData[0].index", int(3)),
        ("topicData[0].partitionData[0].records", Datum::Records(Some(records.to_vec()))),
    ];
    scenario.request(link, ApiKey::PRODUCE, 7, &request)
}

fn answer(scenario: &mut Scenario, link: Link, id: i32, offset: i64, error: i64) {
    let response = [
        ("responses[0].name", text("orders")),
        ("responses[0].partitionResponses[0].index", int(3)),
        ("responses[0].partitionResponses[0].errorCode", int(error)),
        ("responses[0].partitionResponses[0].baseOffset", int(offset)),
    ];
    scenario.response(link, ApiKey::PRODUCE, 7, id, &response);
}

fn fetch(scenario: &mut Scenario, records: &[u8]) {
    let response = [
        ("responses[0].topic", text("orders")),
        ("responses[0].partitions[0].partitionIndex", int(3)),
        ("responses[0].partitions[0].records", Datum::Records(Some(records.to_vec()))),
    ];
    scenario.exchange(BILLING, ApiKey::FETCH, 11, &[], &response);
}

/// Without a rule, it uses the registry.
fn examine(scenario: Scenario, rule: Option<&str>) -> (Vec<Finding>, Unexamined) {
    let mut decoders = Decoders::default();
    match rule {
        Some(rule) => decoders.add(rule).unwrap(),
        None => decoders.set_registry(Arc::new(Schemas)),
    }
    let (mut findings, unexamined) = scenario.findings_with(&decoders);
    findings.retain(|finding| finding.info.name == "undecodable-record");
    (findings, unexamined)
}

fn found(scenario: Scenario) -> Vec<String> {
    summaries(&examine(scenario, None).0, "undecodable-record")
}

fn fetched(records: &[u8]) -> Scenario {
    let mut scenario = Scenario::new();
    fetch(&mut scenario, records);
    scenario
}

fn one_misfit(place: &str) -> [String; 1] {
    let place = place.replace(", from", " of partition 3 from");
    [format!("1 value in orders can't be decoded. It is at {place} {MISFIT_TEXT}.")]
}

#[test]
fn a_record_counts_once_when_resent_and_fetched() {
    let records = |offset| RecordBatch { producer_id: 8, base_sequence: 0, ..batch(offset, &[GOOD, MISFIT]) }.encode();
    let (mut scenario, again) = (Scenario::new(), Link("shop", 3, 1));
    send(&mut scenario, SHOP, &records(0), -1);
    scenario.close(SHOP, Side::Request);
    let id = send(&mut scenario, again, &records(0), -1);
    answer(&mut scenario, again, id, 40, 0);
    (0..3).for_each(|_| fetch(&mut scenario, &records(40)));
    let (findings, _) = examine(scenario, None);
    assert_eq!(summaries(&findings, "undecodable-record"), one_misfit("offset 41, from shop at 10.0.0.200"));
    assert!(
        findings[0]
            .remedy()
            .starts_with("Check: See it with records -f 'topic=orders partition=3 offset=41' and the same schemas. ")
    );
    let field = findings[0].evidence[0].field.as_ref().unwrap();
    assert_eq!((&*field.path, field.length), ("topicData[0].partitionData[0].records[0].records[1].value", 1));

    assert_eq!(found(fetched(&records(40))), one_misfit("offset 41, from producer id 8"));
    assert_eq!(found(fetched(&batch(40, &[MISFIT]).encode())), one_misfit("offset 40, from an unknown producer"));
}

#[test]
fn a_fetch_may_come_before_the_response_or_in_its_place() {
    for (acks, is_answered) in [(-1, true), (-1, false), (0, false)] {
        let mut scenario = Scenario::new();
        let id = send(&mut scenario, SHOP, &batch(0, &[GOOD, MISFIT]).encode(), acks);
        fetch(&mut scenario, &batch(40, &[GOOD, MISFIT]).encode());
        if is_answered {
            answer(&mut scenario, SHOP, id, 40, 0);
        }
        assert_eq!(found(scenario), one_misfit("offset 41, from shop at 10.0.0.200"), "{acks} {is_answered}");
    }
    let mut scenario = Scenario::new();
    send(&mut scenario, SHOP, &batch(0, &[MISFIT]).encode(), 0);
    let (findings, _) = examine(scenario, None);
    assert_eq!(summaries(&findings, "undecodable-record"), one_misfit("an unknown offset, from shop at 10.0.0.200"));
    assert!(findings[0].remedy().starts_with("Check: See it with show -m 1 and the same schemas. "));
}

#[test]
fn equal_records_at_other_offsets_all_count() {
    let mut scenario = Scenario::new();
    for offset in [4, 2, 3, 0, 6, 1, 5, 2, 6, 0] {
        fetch(&mut scenario, &batch(offset, &[MISFIT]).encode());
    }
    let (findings, _) = examine(scenario, None);
    assert_eq!((findings[0].count, findings[0].evidence.len()), (7, 5));
    assert!(findings[0].summary.ends_with(&format!(", offset 6 {MISFIT_TEXT}, and at 2 other offsets.")));
}

#[test]
fn rejected_control_corrupt_and_partial_batches_do_not_count() {
    let (mut scenario, bad) = (Scenario::new(), batch(0, &[GOOD, MISFIT]).encode());
    let id = send(&mut scenario, SHOP, &bad, -1);
    answer(&mut scenario, SHOP, id, -1, 87);
    fetch(&mut scenario, &bad[..bad.len() - 1]);
    fetch(&mut scenario, &RecordBatch { attributes: 0x30, ..batch(5, &[MISFIT]) }.encode());
    let mut corrupt = batch(9, &[MISFIT]).encode();
    corrupt[17] ^= 1;
    fetch(&mut scenario, &corrupt);
    assert_eq!(found(scenario), [""; 0]);
}

#[test]
fn cites_the_batch_of_a_compressed_record() {
    let plain = RecordBatch { attributes: 1, ..batch(0, &[GOOD, MISFIT]) }.encode();
    let mut encoder = flate2::write::GzEncoder::new(plain[..61].to_vec(), flate2::Compression::fast());
    encoder.write_all(&plain[61..]).unwrap();
    let mut records = encoder.finish().unwrap();
    let size = records.len() as u32;
    records[8..12].copy_from_slice(&(size - 12).to_be_bytes());
    BatchInfo::repair_checksum(&mut records);
    let (findings, _) = examine(fetched(&records), None);
    assert_eq!(summaries(&findings, "undecodable-record"), one_misfit("offset 1, from an unknown producer"));
    assert_eq!(findings[0].evidence[0].field.as_ref().unwrap().length, size);
}

#[test]
fn legacy_messages_count_from_the_assigned_offset() {
    let message = |offset: u8, value: &[u8]| {
        let body = [&[0, 0, 255, 255, 255, 255, 0, 0, 0, value.len() as u8], value].concat();
        let head = [0, 0, 0, 0, 0, 0, 0, offset, 0, 0, 0, body.len() as u8 + 4];
        [&head[..], &crc32fast::hash(&body).to_be_bytes(), &body].concat()
    };
    let mut scenario = Scenario::new();
    let id = send(&mut scenario, SHOP, &[message(9, GOOD), message(9, MISFIT)].concat(), 1);
    answer(&mut scenario, SHOP, id, 40, 0);
    fetch(&mut scenario, &[message(40, GOOD), message(41, MISFIT)].concat());
    assert_eq!(found(scenario), one_misfit("offset 41, from shop at 10.0.0.200"));
}

#[test]
fn a_schema_id_is_only_needed_where_most_values_have_one() {
    let mut records = batch(0, &[PLAIN, b"", &[1; 20], GOOD, GOOD, GOOD, GOOD, GOOD, GOOD, GOOD]);
    (records.records[9].key, records.records[9].value) = (None, None);
    let expected = "3 values in orders don't start with a known schema id. The topic has 6 others with one. Those \
                    without are at offset 0 of partition 3 from an unknown producer (byte 0: expected a schema id), \
                    offset 1 (empty, but not null), offset 2 (byte 1: expected a GUID of the registry).";
    assert_eq!(found(fetched(&records.encode())), [expected]);
    for values in [&[GOOD, PLAIN][..], &[PLAIN, &[1; 20]], &[PLAIN, PLAIN, MISFIT]] {
        assert_eq!(found(fetched(&batch(0, values).encode())), [""; 0], "{values:?}");
    }
}

/// Examines records of the topic `orders` with a saved registry, in which a subject has schema 1.
fn with_subject(subject: &str, records: &RecordBatch) -> (Vec<String>, Vec<String>) {
    let rows = format!(
        r#"[{{"id":1,"subject":"{subject}","version":1,"schema":"{{\"type\":\"fixed\",\"name\":\"F\",\"size\":2}}"}},
        {{"id":5,"subject":"pay","version":1,"schemaType":"PROTOBUF","schema":"message Pay {{ optional int64 id = 1; }}"}}]"#
    );
    with_registry(SavedRegistry::parse(&rows).unwrap(), records)
}

fn with_registry(registry: impl Registry + 'static, records: &RecordBatch) -> (Vec<String>, Vec<String>) {
    let (mut scenario, mut decoders) = (Scenario::new(), Decoders::default());
    decoders.set_registry(Arc::new(registry));
    let id = send(&mut scenario, SHOP, &records.encode(), -1);
    answer(&mut scenario, SHOP, id, 40, 0);
    let (findings, unexamined) = scenario.findings_with(&decoders);
    assert!(!unexamined.lacks_schemas);
    (summaries(&findings, "undecodable-record"), unexamined.texts)
}

#[test]
fn a_topic_with_a_subject_needs_schema_ids() {
    let place = "offset 40 of partition 3 from shop at 10.0.0.200 (byte 0: expected a schema id)";
    for part in ["key", "value"] {
        let expected = format!(
            "1 {part} in orders doesn't start with a known schema id. It is at {place}. The registry has a subject \
             for the {part}s of orders."
        );
        assert_eq!(with_subject(&format!("orders-{part}"), &batch(0, &[PLAIN])).0, [expected]);
    }
    let expected = format!(
        "1 value in orders doesn't start with a known schema id. The topic has 1 other with one. The one without is at \
         {place}."
    );
    assert_eq!(with_subject("orders-value", &batch(0, &[PLAIN, GOOD])).0, [expected]);
    assert_eq!(with_subject("payments-value", &batch(0, &[PLAIN, GOOD])), Default::default());
}

#[test]
fn tombstones_and_ids_in_headers_need_no_prefix() {
    let mut records = batch(0, &[b"ab", b""]);
    records.records[0].headers = vec![(b"__value_schema_id".to_vec(), Some(b"\0\0\0\0\x01".to_vec()))];
    records.records[1].value = None;
    assert_eq!(with_subject("orders-value", &records), Default::default());
}

#[test]
fn the_framings_of_apicurio_2_are_not_examined() {
    let mut records = batch(0, &[b"ab", b"\0\0\0\0\0\0\0\0\x01ab"]);
    records.records[0].headers = vec![(b"apicurio.value.globalId".to_vec(), Some(1_u64.to_be_bytes().to_vec()))];
    let (found, unexamined) = with_subject("orders-value", &records);
    assert_eq!(found, [""; 0]);
    assert_eq!(unexamined, ["2 keys or values not examined (ids of Apicurio that need --decode)"]);
}

fn severities(records: &RecordBatch) -> Vec<Severity> {
    examine(fetched(&records.encode()), None).0.iter().map(|finding| finding.severity).collect()
}

#[test]
fn an_error_needs_a_known_framing_and_schema() {
    let with_header = |name: &str, values: &[&[u8]]| {
        let mut records = batch(0, values);
        records.records[0].headers = vec![(name.as_bytes().to_vec(), Some(1_u64.to_be_bytes().to_vec()))];
        severities(&records)
    };
    assert_eq!(with_header("apicurio.value.globalId", &[MISFIT, GOOD, GOOD]), []);
    assert_eq!(with_header("apicurio.value.contentId", &[b"\x0e\x01"]), []);
    assert_eq!(with_header("apicurio.value.contentId", &[b"\x0e\x09"]), [Severity::Warning]);
    assert_eq!(with_header("apicurio.value.contentId", &[b"\x0e\x09", GOOD]), [Severity::Error]);
    assert_eq!(severities(&batch(0, &[MISFIT])), [Severity::Error]);
    assert_eq!(severities(&batch(0, &[PLAIN, GOOD, GOOD])), [Severity::Error]);
    assert_eq!(severities(&batch(0, &[&[1; 20], GOOD, GOOD])), [Severity::Warning]);
}

#[test]
fn json_after_an_id_is_only_wrong_among_binary_avro() {
    let json = b"\0\0\0\0\x01{\"id\":7,\"paid\":true}";
    let (findings, unexamined) = examine(fetched(&batch(0, &[json, json]).encode()), None);
    assert!(findings.is_empty() && !unexamined.lacks_schemas);
    assert!(unexamined.texts[0].starts_with("2 keys or values not examined (JSON text instead of binary Avro"));
    assert_eq!(severities(&batch(0, &[json, GOOD, GOOD])), [Severity::Error]);
}

#[test]
fn encrypted_values_lack_no_schema() {
    let row = r#"{"id":1,"subject":"orders-value","version":1,"schema":"\"int\"",
        "ruleSet":{"encodingRules":[{"type":"ENCRYPT_PAYLOAD","mode":"WRITEREAD"}]}}"#;
    let (found, unexamined) = with_registry(SavedRegistry::parse(row).unwrap(), &batch(0, &[MISFIT]));
    assert_eq!(found, [""; 0]);
    assert_eq!(unexamined, ["1 key or value not examined (schema 1: a rule of the schema encrypts the data)"]);
}

#[test]
fn protobuf_needs_message_indexes() {
    let (found, _) = with_subject("orders-value", &batch(0, &[b"\0\0\0\0\x05\x08\x07"]));
    assert!(
        found[0].ends_with("(schema 5, byte 5: expected the message indexes that Confluent's deserializers need).")
    );
}

#[test]
fn a_registry_that_does_not_answer_proves_nothing() {
    #[derive(Debug)]
    struct Down;

    impl Registry for Down {
        fn schema(&self, _: SchemaId, _: Option<&str>) -> Result<Registered, LookupError> {
            Err(LookupError::Unavailable("the registry is down".to_owned()))
        }

        fn reference(&self, _: &Reference) -> Result<Registered, LookupError> {
            self.schema(SchemaId::Number(1), None)
        }

        fn is_remote(&self) -> bool {
            true
        }
    }

    let (found, unexamined) = with_registry(Down, &batch(0, &[PLAIN]));
    assert_eq!(found, [""; 0]);
    assert_eq!(unexamined, ["2 keys or values without a schema id may need one (the registry is down)"]);
}

#[test]
fn keys_are_judged_apart_from_values() {
    let mut records = batch(0, &[PLAIN; 2]);
    (records.records[0].key, records.records[1].key) = (Some(GOOD.to_vec()), Some(MISFIT.to_vec()));
    let [expected] = one_misfit("offset 1, from an unknown producer");
    assert_eq!(found(fetched(&records.encode())), [expected.replace("1 value", "1 key")]);
}

#[test]
fn an_unknown_id_is_a_warning_unless_it_looks_like_plain_numbers() {
    let (findings, _) = examine(fetched(&batch(0, &[b"\0\0\0\0\x09x"]).encode()), None);
    let expected = "1 value in orders names an unknown schema. It is at offset 0 of partition 3 \
                    from an unknown producer (schema 9). The registry, or its saved copy, doesn't have the id.";
    assert_eq!((&*crate::tests::plain(&findings[0]), findings[0].severity), (expected, Severity::Warning));
    let numbers: Vec<[u8; 6]> = (10..20).map(|number| [0, 0, 0, 0, number, 0]).collect();
    let numbers: Vec<&[u8]> = numbers.iter().map(|number| &number[..]).collect();
    let (findings, unexamined) = examine(fetched(&batch(0, &numbers).encode()), None);
    assert!(findings.is_empty());
    assert_eq!(
        unexamined.texts,
        ["10 keys or values not examined (plain data, or schemas that aren't in the registry)"]
    );
}

#[test]
fn says_once_what_had_no_usable_schema() {
    let records = batch(0, &[GOOD, b"\0\0\0\0\x03x", b"\0\0\0\0\x03y", b"\0\0\0\0\x02x"]).encode();
    let mut scenario = fetched(&records);
    fetch(&mut scenario, &records);
    let (findings, unexamined) = examine(scenario, None);
    assert!(findings.is_empty() && unexamined.lacks_schemas);
    let [down, invalid] = &unexamined.texts[..] else { panic!("{unexamined:?}") };
    assert_eq!(down, "2 keys or values not examined (the registry is down)");
    assert!(invalid.starts_with("1 key or value not examined (schema 2: "), "{invalid}");
}

#[test]
fn a_rule_for_json_spares_plain_keys_and_own_limits() {
    let records = batch(0, &[PLAIN, br#"{"id":x}"#, br#"{"a":1,"a":2}"#]).encode();
    let (findings, unexamined) = examine(fetched(&records), Some("orders=json"));
    let expected = "1 value in orders can't be decoded. It is at offset 1 of partition 3 from an unknown producer \
                    (byte 6: expected JSON).";
    assert_eq!(summaries(&findings, "undecodable-record"), [expected]);
    assert_eq!(unexamined.texts, ["1 key or value not examined (beyond a limit of the decoder)"]);
    for rule in ["payments=json", "orders=hex"] {
        assert!(examine(fetched(&records), Some(rule)).0.is_empty(), "{rule}");
    }
    let (findings, _) = examine(fetched(&batch(0, &[GOOD]).encode()), Some("orders=json"));
    assert!(
        findings[0].severity == Severity::Warning
            && findings[0].summary.contains("The rule of --decode is probably wrong")
    );
}

#[test]
fn numbers_of_the_wrong_size_are_reported() {
    let records = batch(0, &[&7i64.to_be_bytes(), &7i32.to_be_bytes()]).encode();
    let (findings, _) = examine(fetched(&records), Some("orders:value=long"));
    let expected = "1 value in orders can't be decoded. It is at offset 1 of partition 3 from an unknown producer (4 \
                    bytes: not a valid long).";
    assert_eq!(summaries(&findings, "undecodable-record"), [expected]);
    assert_eq!(findings[0].severity, Severity::Error);
}
