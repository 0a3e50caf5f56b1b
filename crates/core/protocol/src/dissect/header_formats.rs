//! Headers whose values are known to be binary numbers.

use super::Format;

/// Headers written by Spring for Apache Kafka, Spring Cloud Stream and Apicurio.
const KNOWN: [(&str, Format); 16] = [
    ("kafka_dlt-original-partition", Format::Int),
    ("kafka_dlt-original-offset", Format::Long),
    ("kafka_dlt-original-timestamp", Format::Long),
    ("kafka_original-partition", Format::Int),
    ("kafka_original-offset", Format::Long),
    ("kafka_original-timestamp", Format::Long),
    ("kafka_deliveryAttempt", Format::Int),
    ("kafka_replyPartition", Format::Int),
    ("retry_topic-attempts", Format::Int),
    ("x-original-partition", Format::Int),
    ("x-original-offset", Format::Long),
    ("x-original-timestamp", Format::Long),
    ("apicurio.key.globalId", Format::Long),
    ("apicurio.key.contentId", Format::Long),
    ("apicurio.value.globalId", Format::Long),
    ("apicurio.value.contentId", Format::Long),
];

/// Other programs write text under the same names, so the value has to look like a small binary number, too.
#[inline]
pub(super) fn known_format(name: &[u8], value: &[u8]) -> Option<Format> {
    let format = match value {
        [0 | 0xff, _, _, _] => Format::Int,
        [0 | 0xff, _, _, _, _, _, _, _] => Format::Long,
        _ => return None,
    };
    KNOWN
        .iter()
        .any(|(known_name, known_format)| known_name.as_bytes() == name && *known_format == format)
        .then_some(format)
}
