//! Names of topics in the comments of a pcapng file, where other programs show them and leave them intact.

use std::sync::Arc;

use kafkascope_protocol::dissect::{Evidence, TopicId, TopicNames, topic_name, uuid_of, uuid_text};

use crate::capture::Captures;

/// The first line of such a comment. Each other line has an id, a space and a name.
const TITLE: &str = "Kafka topics:";
/// A comment has at most 65,535 bytes, and a line 273.
const LINES: usize = 200;

/// The comments that store names.
pub fn comments(pairs: &[(TopicId, Arc<str>)]) -> Vec<String> {
    let comment = |pairs: &[(TopicId, Arc<str>)]| {
        let mut text = TITLE.to_owned();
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
    for (id, name) in captures.comments().filter_map(parse).flatten() {
        // The first id of a name keeps its place, as if it was given, but the user can't overrule it.
        names.learn(id, name.as_bytes(), Evidence::Given);
        names.learn(id, name.as_bytes(), Evidence::Stored);
    }
    names
}

pub(crate) fn is_list_of_topics(comment: &str) -> bool {
    parse(comment).is_some()
}

/// Returns `None` unless every line fits. Slices pass these names on, so they must not be words of someone else's text.
fn parse(comment: &str) -> Option<Vec<(TopicId, &str)>> {
    let mut lines = comment.lines();
    if lines.next() != Some(TITLE) {
        return None;
    }
    lines.map(parse_line).collect()
}

fn parse_line(line: &str) -> Option<(TopicId, &str)> {
    let (id, name) = line.split_once(' ')?;
    Some((uuid_of(id.as_bytes())?, topic_name(name.as_bytes())?))
}
