//! Names of topics in the comments of a pcapng file, where other programs show them and leave them intact.

use std::sync::Arc;

use kafkascope_protocol::dissect::{Evidence, TopicId, TopicNames, uuid_text};

use crate::capture::Captures;
use crate::capture::own_comments::{TOPICS_TITLE, parse_topics};

/// A comment has at most 65,535 bytes, and a line 273.
const LINES: usize = 200;

/// The comments that store names.
pub fn comments(pairs: &[(TopicId, Arc<str>)]) -> Vec<String> {
    let comment = |pairs: &[(TopicId, Arc<str>)]| {
        let mut text = TOPICS_TITLE.to_owned();
        for (id, name) in pairs {
            text.extend(["\n", &uuid_text(*id), " ", name]);
        }
        text
    };
    pairs.chunks(LINES).map(comment).collect()
}

/// The names that are stored in captures.
pub fn stored(captures: &Captures) -> TopicNames {
    let mut names = TopicNames::default();
    for (id, name) in captures.comments().filter_map(parse_topics).flatten() {
        names.learn(id, name.as_bytes(), Evidence::Saved);
    }
    names
}
