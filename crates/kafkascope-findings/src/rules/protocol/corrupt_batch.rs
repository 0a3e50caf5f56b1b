//! `corrupt-batch`: record batches whose checksum or framing is wrong.

use crate::prelude::*;

pub(crate) fn find(cx: &Context<'_>, cases: &mut Cases) {
    for (subject, corrupt) in cx.clients.faults.batches.rows() {
        let case = if let Some(broker) = subject.broker {
            let mut conditions = "type=response ".to_owned();
            subject.topic.into_iter().for_each(|topic| cx.names.condition(&mut conditions, "topic", topic));
            let case = cases.add(Subject::ALL.broker(broker), &corrupt.messages).also(*subject);
            case.filter(conditions + "fault").variant("fetched")
        } else {
            cases.add(*subject, &corrupt.messages).filter("fault")
        };
        let counts = [corrupt.wrong_crcs, corrupt.invalid_contents, corrupt.invalid_headers];
        let [crcs, contents, headers] = counts.map(|count| (count > 0).then_some(count));
        case.with("crcs", crcs).with("contents", contents).with("headers", headers);
        case.with("has_crcs", crcs.is_some()).with("has_others", crcs.or(contents).is_some());
    }
}

#[cfg(test)]
mod tests {
    use kafkascope_protocol::encode::Datum;
    use kafkascope_protocol::protocol::ApiKey;

    use crate::tests::{Link, Scenario, summaries, text};

    /// An empty batch in format 2, and a message in format 0, laid out as in Kafka's documentation.
    fn valid() -> [Vec<u8>; 2] {
        let (batch, message) = ([0; 40], [0, 0, 0, 0, 0, 0, 0, 0, 0, 1, b'x']);
        [
            [&[0; 11][..], &[49, 0, 0, 0, 0, 2], &crc32c::crc32c(&batch).to_be_bytes(), &batch].concat(),
            [&[0; 11][..], &[15], &crc32fast::hash(&message).to_be_bytes(), &message].concat(),
        ]
    }

    /// Produces records without acknowledgement, and fetches them.
    fn findings(records: &[u8]) -> Vec<String> {
        let (mut scenario, link, records) =
            (Scenario::new(), Link("shop", 1, 1), Datum::Records(Some(records.to_vec())));
        let request =
            [("topicData[0].name", text("orders")), ("topicData[0].partitionData[0].records", records.clone())];
        scenario.request(link, ApiKey::PRODUCE, 7, &request);
        let response = [("responses[0].topic", text("orders")), ("responses[0].partitions[0].records", records)];
        scenario.exchange(link, ApiKey::FETCH, 11, &[], &response);
        summaries(&scenario.findings(), "corrupt-batch")
    }

    #[test]
    fn counts_wrong_checksums() {
        for batch in valid() {
            assert!(findings(&batch.repeat(3)).is_empty());
            let mut changed = batch.clone();
            *changed.last_mut().unwrap() ^= 1;
            let expected = [
                "shop sent 2 batches with a wrong CRC to orders",
                "Broker 10.0.0.1:9092 returned 2 batches with a wrong CRC from orders",
            ];
            assert_eq!(findings(&[&*batch, &changed, &batch, &changed].concat()), expected);
        }
    }

    #[test]
    fn checks_codec_and_count_under_a_valid_checksum() {
        // Codec, stated number of records, actual number.
        for (codec, count, records, is_valid) in
            [(0, 2, 2, true), (4, 2, 1, true), (7, 1, 1, false), (0, 3, 2, false), (0, 1, 2, false), (1, -1, 1, false)]
        {
            let record = [32, 0, 0, 0, 1, 20, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 0];
            let covered = [&[0, codec][..], &[0; 34], &i32::to_be_bytes(count), &record.repeat(records)].concat();
            let start = [&[0; 11][..], &[covered.len() as u8 + 9, 0, 0, 0, 0, 2]].concat();
            let found = findings(&[&*start, &crc32c::crc32c(&covered).to_be_bytes(), &covered].concat());
            let expected = "shop sent 1 batch with an unknown codec or a wrong record count to orders";
            assert_eq!(found.first().map(String::as_str), (!is_valid).then_some(expected), "{codec} {count}");
        }
    }

    #[test]
    fn only_responses_may_end_with_a_partial_batch() {
        let [mut batch, _] = valid();
        assert_eq!(findings(&batch[..50]), ["shop sent 1 batch with an invalid length or magic byte to orders"]);
        batch[16] = 9;
        assert_eq!(findings(&batch).len(), 2);
    }
}
