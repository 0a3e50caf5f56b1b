//! The comments that kafkascope writes into pcapng files, and recognizes when it reads them again.

use kafkascope_protocol::dissect::{TopicId, topic_name, uuid_of};

/// The comment on the packet of a request that `encode` has made up.
pub const PLACEHOLDER_COMMENT: &str = "Placeholder request that gives the next response its API and version.";

/// The comment on the first packet of a message whose records `encode` didn't get.
pub const RECORDS_NOT_LOGGED_COMMENT: &str = "The real message had records, which the request log leaves out.";

/// The comment on the first packet of a response in a slice, if its latency is unknown. Generated packets can't show why.
pub(crate) const UNTIMED_COMMENT: &str = "The clock of the original capture gave this exchange no duration.";

/// The comment on a file whose packets were generated from messages.
pub(crate) const SYNTHETIC_COMMENT: &str = "Synthetic packets generated from Kafka messages. Addresses, ports, timestamps \
                                            and payloads are from the original capture, other header fields aren't.";

/// The comment on a slice whose captures are files, so that it can be made again.
pub const SLICED_FROM_FILES_COMMENT: &str = "Sliced from capture files by kafkascope.";

/// The first line of a comment with the names of topics. Each other line has an id, a space and a name.
pub(crate) const TOPICS_TITLE: &str = "Kafka topics:";

/// Returns `None` unless every line fits. Slices pass these names on, so they must not be words of someone else's text.
pub(crate) fn parse_topics(comment: &str) -> Option<Vec<(TopicId, &str)>> {
    let mut lines = comment.lines();
    if lines.next() != Some(TOPICS_TITLE) {
        return None;
    }
    lines.map(parse_topic).collect()
}

fn parse_topic(line: &str) -> Option<(TopicId, &str)> {
    let (id, name) = line.split_once(' ')?;
    Some((uuid_of(id.as_bytes())?, topic_name(name.as_bytes())?))
}
