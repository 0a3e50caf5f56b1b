//! Reads the input as the output of `kafka-topics --describe`.

use kafkascope_protocol::dissect::{TopicNames, topic_name};
use kafkascope_traffic::topic_sources::{described, give};

/// The input is the file.
pub fn run(data: &[u8]) {
    let pairs = match described(data) {
        Ok(pairs) => pairs,
        Err(error) => return super::check_text(&error.to_string()),
    };
    let mut names = TopicNames::default();
    give(&mut names, &pairs);
    for (id, name) in &pairs {
        assert!(topic_name(name.as_bytes()).is_some(), "{name:?}");
        let topic = names.topic(*id).expect("each id has a name");
        assert!(names.known_id(&topic.name, topic.generation).is_none_or(|known| known == *id));
    }
}
