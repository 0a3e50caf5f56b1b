//! Parses the input as pasted text or bytes and explains the result.

use kafkascope_paste::dumps::conversations;
use kafkascope_paste::explain::{Finding, Hint, explain};
use kafkascope_paste::notation;
use kafkascope_protocol::dissect::{Tree, dissect};
use kafkascope_protocol::protocol::ApiKey;
use kafkascope_traffic::decisions::DecisionLog;

use super::check_text;
use super::frame::{Way, check};

/// Maximum size to explain. Larger input takes too long because all responses are tried.
const MAX_EXPLAINED: usize = 4096;

/// The input is the pasted text.
pub fn run(data: &[u8]) {
    traffic(data);
    if let Err(error) = notation::read_log(data) {
        check_text(&error.to_string());
    }
    let pasted = match notation::parse(data) {
        Ok(pasted) => pasted,
        Err(error) => return check_text(&error.to_string()),
    };
    assert!(!pasted.bytes.is_empty(), "empty input must be an error");
    if pasted.bytes.len() > MAX_EXPLAINED {
        return;
    }
    let catalog = super::catalog();
    let key = pasted.bytes.first().map_or(ApiKey::FETCH, |byte| ApiKey(i16::from(*byte)));
    for hint in [Hint::None, Hint::Request, Hint::ResponseOf(key, None)] {
        let all = explain(catalog, &pasted.bytes, &hint).expect("only payload hints can fail");
        let mut end = 0;
        for explained in all {
            assert!(explained.start >= end && explained.end > explained.start, "{explained:?}");
            end = explained.end;
            assert!(explained.candidates.len() <= 5);
            explained.remarks.iter().for_each(|remark| check_text(remark));
            let bytes = &pasted.bytes[explained.start..explained.end];
            match explained.finding {
                Finding::Message { fit, .. } => check(catalog, &Way::Message(fit.layout), bytes),
                Finding::Response(layout) => {
                    dissect(&layout, bytes, &mut Tree::default());
                }
                Finding::Payload(_) | Finding::Records | Finding::Unknown => {}
            }
        }
        assert_eq!(end, pasted.bytes.len(), "the end isn't explained");
    }
    check(catalog, &Way::Records, &pasted.bytes);
    for family in ["kraft-record", "remote-log-record", "offsets-key", "txn-key", "share-key", "OffsetCommitValue"] {
        match explain(catalog, &pasted.bytes, &Hint::Payload(family.to_owned(), None)) {
            Ok(all) => {
                for explained in all {
                    if let Finding::Payload(plan) = explained.finding {
                        check(catalog, &Way::Payload(plan), &pasted.bytes);
                    }
                }
            }
            Err(error) => check_text(&error.to_string()),
        }
    }
}

/// Reads the input as a dump of packets or streams.
fn traffic(data: &[u8]) {
    let traffic = match notation::read_traffic(data) {
        Ok((traffic, _)) => traffic,
        Err(error) => return check_text(&error.to_string()),
    };
    let catalog = super::catalog();
    let Some(found) = conversations(catalog, &traffic, &Hint::None, DecisionLog::Off) else { return };
    found.notes.iter().for_each(|note| check_text(note));
    for message in found.messages {
        check(catalog, &Way::Message(message.envelope.layout), &message.frame);
    }
}
