//! Checks that messages saved as a new capture are read again unchanged.

use std::path::Path;

use kafkascope_protocol::protocol::Catalog;
use kafkascope_traffic::conversation::Options;
use serde_json::Value;

use super::indexing::{Input, index_with};
use super::saving::{save, to_json};

/// Saves all messages of a capture and compares them with those in the new file.
pub(crate) fn check(catalog: &Catalog, path: &Path) {
    let options = Options { show_secrets: true, ..Options::default() };
    let original = index_with(catalog, &Input::Files(vec![path.to_owned()]), options.clone());
    let numbers: Vec<u64> = (1..=original.len()).collect();
    let reread = index_with(catalog, &Input::Pipe(save(&original, numbers.iter().copied())), options);
    let mut expected = to_json(catalog, &original, &numbers);
    let mut found = to_json(catalog, &reread, &(1..=reread.len()).collect::<Vec<_>>());
    if expected != found && expected.iter().any(is_unmatched) {
        // Unmatched responses may be reported later, because the reader waits for their requests. By then, a fetch
        // session may have identified them.
        expected = without_order(expected);
        found = without_order(found);
    }
    assert_eq!(found.len(), expected.len());
    for (found, expected) in found.iter().zip(&expected) {
        assert_eq!(found, expected);
    }
    assert_eq!(reread.status().errors, [""; 0]);
}

fn is_unmatched(message: &Value) -> bool {
    message["type"] == "response" && message.get("request").is_none()
}

/// Sorts messages and removes the members that depend on their order.
fn without_order(messages: Vec<Value>) -> Vec<Value> {
    let mut messages = messages;
    for message in &mut messages {
        if is_unmatched(message) {
            *message = ["time", "client", "correlationId", "size"].map(|key| message[key].take()).to_vec().into();
            continue;
        }
        message["index"].take();
        message["connection"].take();
        if let Some(request) = message.get_mut("request") {
            request.take();
        }
    }
    messages.sort_by_key(Value::to_string);
    messages
}
