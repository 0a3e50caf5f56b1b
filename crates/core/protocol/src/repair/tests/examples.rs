//! Mistakes from real implementations, and the exact words for them.

use kafkascope_testing::hex;

use crate::dissect::{DecodeOptions, MessageLayout, fit_request, fit_response};
use crate::protocol::{ApiKey, Catalog};
use crate::repair::{Diagnosis, Reception, Region, Repairer};

fn framed(message: &str) -> Vec<u8> {
    let message = hex(&message.replace(' ', ""));
    [&(message.len() as u32).to_be_bytes(), &*message].concat()
}

fn diagnose(catalog: &Catalog, layout: &MessageLayout<'_>, frame: &[u8]) -> Diagnosis {
    Repairer::default().diagnose(DecodeOptions::new(catalog), layout, frame).unwrap()
}

fn response(key: ApiKey, version: i16, message: &str) -> (Diagnosis, Vec<u8>) {
    let (catalog, frame) = (Catalog::builtin(), framed(message));
    (diagnose(&catalog, &fit_response(&catalog, key, version, &frame, true, 0).layout, &frame), frame)
}

fn request(message: &str) -> (Diagnosis, Vec<u8>) {
    let (catalog, frame) = (Catalog::builtin(), framed(message));
    let (key, version) = (ApiKey(frame[5].into()), frame[7].into());
    (diagnose(&catalog, &fit_request(&catalog, key, version, &frame, true, 0).layout, &frame), frame)
}

#[test]
fn compact_array_without_plus_one() {
    let message = "00000001 0000 03 0001 0000 0010 00 0012 0000 0004 00 004b 0000 0000 00 00000000 00";
    let (diagnosis, frame) = response(ApiKey::API_VERSIONS, 4, message);
    let expected = [
        "mistake: the compact length of apiKeys is N instead of N + 1, and 3 elements follow",
        "  0000  00 00 00 21 00 00 00 01 00 00 03 00 01 00 00 00",
        "                                      ^^ expected 04",
        "With that corrected, the message fits exactly.",
        "Apache Kafka reads the length of apiKeys as 2 instead of 3.",
    ];
    assert_eq!(diagnosis.lines(&frame), expected);
    assert_eq!(diagnosis.misread_from, Some(10));
}

#[test]
fn refusal_in_the_version_that_was_asked_for() {
    let (diagnosis, _) = response(ApiKey::API_VERSIONS, 4, "00000001 0023 02 0012 0000 0003 00 00000000 00");
    let text = diagnosis.text();
    assert!(text.contains("layout of v3") && text.ends_with("UNSUPPORTED_VERSION must always be sent as v0"), "{text}");
    // Java's client tries v4 first, and so can read it.
    assert_eq!(diagnosis.reception, None);
    assert_eq!(diagnosis.misread_from, Some(10));
}

/// As the mock of librdkafka 2.16 writes it.
#[test]
fn two_mistakes_only_get_the_fault() {
    let (diagnosis, _) = response(ApiKey::API_VERSIONS, 3, "00000001 0023 01 0012 0000 0002 00000000");
    assert!(diagnosis.repairs.is_empty(), "{}", diagnosis.text());
    assert_eq!((&*diagnosis.first().path, diagnosis.first().span.start), ("apiKeys", 10));
}

/// As librdkafka asks for all topics. The broker reads the first byte as null, and answers with all of them.
#[test]
fn the_first_repair_keeps_what_the_receiver_reads() {
    let (diagnosis, _) = request("0003 000d 00000003 0007 72646b61666b61 00 00000000 01 00 00");
    let first = &diagnosis.repairs[0].mistakes[0];
    assert_eq!((&*first.path, first.expected.as_deref()), ("topics", Some(&[0][..])));
    let reception = diagnosis.reception.unwrap();
    assert_eq!(reception.text(), "Apache Kafka may misread allowAutoTopicCreation as false instead of true");
    assert!(reception.seems_harmless());
}

/// Each partition has 18 bytes, as in v6, but v5 reads 14. So the third index is 00 05 00 00.
#[test]
fn misread_values_stand_beside_those_that_were_meant() {
    let partitions = [0, 1, 2].map(|index| format!("{index:08x} 0000000000000005 00000000 0000")).concat();
    let (diagnosis, _) =
        request(&format!("0008 0005 00000001 0001 63 0001 67 00000001 0001 6d 00000001 0001 74 00000003 {partitions}"));
    let Some(Reception::Different(text)) = diagnosis.reception else { panic!("{diagnosis:?}") };
    assert!(text.starts_with("partitionIndex as 0, 0, 327680 instead of 0, 1, 2"), "{text}");
}

#[test]
fn a_field_of_a_later_version_is_only_harmless_without_a_value() {
    // Heartbeat v2, with the GroupInstanceId of v3.
    let is_harmless = |instance| {
        let (diagnosis, _) = request(&format!("000c 0002 00000001 0001 63 0001 67 00000005 0002 6d31 {instance}"));
        diagnosis.reception.unwrap().seems_harmless()
    };
    assert_eq!(["ffff", "0006 706f642d3132"].map(is_harmless), [true, false]);
}

#[test]
fn a_count_that_is_too_high_is_not_called_surplus() {
    let (diagnosis, _) = request("000e 0001 00000001 0001 63 0001 67 00000001 0001 6d 00000006 00000000");
    assert_eq!(diagnosis.text(), "expected at most 0 elements in the remaining 4 bytes at assignments, found 6");
    assert_eq!((diagnosis.first().span.start, diagnosis.reception), (25, Some(Reception::Refused)));
}

#[test]
fn a_tagged_field_without_its_size() {
    let fetch = "0001 000c 00000001 0001 63 00 ffffffff 000001f4 00000001 00100000 00 00000000 ffffffff 01 01 01";
    let (diagnosis, _) = request(&format!("{fetch} 01 00 0b 70726f64756374696f6e"));
    assert_eq!(diagnosis.text(), "the tagged field clusterId has no size after its tag");
    assert_eq!(diagnosis.first().expected.as_deref(), Some(&[11][..]));
}

#[test]
fn no_repair_hides_bytes_in_unknown_tags() {
    // As v4, the end would be one tagged field with the tag 7.
    let (diagnosis, _) =
        response(ApiKey::HEARTBEAT, 3, "00000003 00000000 001b 01 07 14 0102030405060708090a0b0c0d0e0f1011121314");
    assert_eq!(diagnosis.text(), "23 bytes are left after the last field of the body");
}

#[test]
fn a_body_that_is_too_short_for_any_repair() {
    let (diagnosis, _) = response(ApiKey::PRODUCE, 9, "00000003 0000");
    assert!(
        diagnosis.text().starts_with("the body has only 1 byte, but the shortest one has 6;"),
        "{}",
        diagnosis.text()
    );
}

#[test]
fn surplus_bytes_at_the_end_leave_all_values_right() {
    let (diagnosis, _) = response(ApiKey::HEARTBEAT, 1, "00000003 00000000 001b 1234");
    assert_eq!(
        (&*diagnosis.text(), diagnosis.misread_from),
        ("2 bytes are left after the last field of the body", None)
    );
}

#[test]
fn says_if_several_repairs_fit() {
    let (diagnosis, _) = response(ApiKey::HEARTBEAT, 4, "00000003 00 00000000 0000");
    assert!(diagnosis.text().contains("found the end of the data; possibly the header lacks"), "{}", diagnosis.text());
    assert!(diagnosis.text().contains(", or the body lacks the tagged-fields byte"), "{}", diagnosis.text());
}

#[test]
fn subscription_with_the_wrong_version() {
    // JoinGroup v0: group "g", protocol "range", and topic "t" without owned partitions.
    let join = "000b 0000 00000001 0001 63 0001 67 00007530 0000 0008 636f6e73756d6572 00000001 0005 72616e6765";
    let (diagnosis, _) = request(&format!("{join} 0000000d 0001 00000001 0001 74 ffffffff"));
    let expected =
        "protocols[0].metadata has the layout of v0, but says that it is v1, which differs at ownedPartitions";
    assert_eq!((&*diagnosis.text(), diagnosis.region, diagnosis.misread_from), (expected, Region::MemberData, None));
}

#[test]
fn sizes_that_count_themselves() {
    let catalog = Catalog::builtin();
    let frame = hex("0000000e0000000300000000001b");
    let at_the_end = fit_response(&catalog, ApiKey::HEARTBEAT, 1, &frame, true, 4).layout;
    assert_eq!(diagnose(&catalog, &at_the_end, &frame).text(), "the size counts its own four bytes");
    let cut = fit_response(&catalog, ApiKey::HEARTBEAT, 1, &frame[..12], true, 6).layout;
    assert!(Repairer::default().diagnose(DecodeOptions::new(&catalog), &cut, &frame[..12]).is_none());
}

#[test]
fn secrets_stay_withheld() {
    // SaslAuthenticate v1 with PLAIN, and a length that is one too low.
    let (diagnosis, frame) = request("0024 0001 00000001 0001 63 0000000a 00 6162 00 68756e74657232");
    let text = diagnosis.lines(&frame).join("\n");
    assert!(diagnosis.has_withheld && text.contains("one too low") && text.contains("** ** **"), "{text}");
    assert!(!["68", "75", "6e", "32", "0b", "11 bytes"].iter().any(|part| text.contains(part)), "{text}");
    assert!(
        diagnosis.repairs.iter().flat_map(|it| &it.mistakes).all(|it| it.expected.as_ref().is_none_or(Vec::is_empty))
    );
}

#[test]
fn tagged_fields_missing_in_the_elements_of_all_arrays_are_one_mistake() {
    // Two topics with two partitions each. Only the body has its tagged fields.
    let partitions = "03 00000000 0000 00000001 0000";
    let topics = format!("03 07 6f7264657273 {partitions} 08 726566756e6473 {partitions}");
    let (diagnosis, _) = response(ApiKey::OFFSET_COMMIT, 8, &format!("00000003 00 00000000 {topics} 00"));
    let mistake = "topics[0].partitions[0] lacks the tagged-fields byte at its end (and likewise in 5 more places)";
    assert_eq!(diagnosis.text(), mistake);
}

#[test]
fn tagged_fields_after_the_loop_are_one_mistake_for_any_number_of_elements() {
    for count in [2, 3, 4, 10, 100] {
        // Only the last partition has its tagged fields.
        let partitions = (0..count).map(|index| format!("{index:08x} 0000 ")).collect::<Vec<_>>().concat();
        let topic = format!("07 6f7264657273 {:02x} {partitions} 00 00", count + 1);
        let (diagnosis, _) = response(ApiKey::OFFSET_COMMIT, 8, &format!("00000003 00 00000000 02 {topic} 00"));
        let repair = &diagnosis.repairs[0];
        assert!(repair.text().starts_with("topics[0].partitions[0] lacks the tagged-fields byte"), "{}", repair.text());
        assert_eq!(repair.edits.len(), count - 1);
    }
}

#[test]
fn a_row_of_hidden_bytes_is_no_excerpt() {
    // Produce v9 with a batch of 64 bytes, whose partition lacks its tagged fields.
    let batch = format!("0000000000000000 00000034 ffffffff 02 {}", "00".repeat(47));
    let (diagnosis, frame) = request(&format!(
        "0000 0009 00000001 0001 63 00 00 0001 00000bb8 02 07 6f7264657273 02 00000000 41 {batch} 00 00"
    ));
    let repair = diagnosis.repairs.iter().find(|repair| repair.mistakes[0].span.start > 96);
    assert!(repair.is_some(), "{}", diagnosis.text());
    assert_eq!(diagnosis.excerpt(repair, (&frame, true), true).len(), 2);
    assert_eq!(diagnosis.excerpt(repair, (&frame, true), false), [""; 0]);
}

/// As Sarama's mock broker wrote it.
#[test]
fn a_mistake_within_a_tagged_field() {
    let partition = "00000000 0000 0000000000000009 0000000000000009 0000000000000000 00 ffffffff 01";
    let message =
        format!("00000004 00 00000000 0000 00000000 02 0274 02 {partition} 01 00 0c 00000003 0000000000000007 00 00");
    let (diagnosis, _) = response(ApiKey::FETCH, 12, &message);
    assert_eq!(
        diagnosis.first().text,
        "responses[0].partitions[0].divergingEpoch lacks the tagged-fields byte at its end"
    );
}
