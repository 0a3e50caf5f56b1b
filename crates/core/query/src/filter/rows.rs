//! Applies a filter to the partitions, batches and records of a message instead of the message as a whole.

use kafkascope_protocol::dissect::{DecodeOptions, TopicId};
use kafkascope_traffic::conversation::Message;

use super::contents::Contents;
use super::evaluation::Evaluation;
use super::field::{BatchValue, Extent};
use super::role::Topic;
use super::topic::Topics;
use super::{Condition, Conditions, Elements, Field, Filter, Tree};

/// The conditions of a filter that differ between the rows of a message, as bits.
#[derive(Debug, Clone, Copy, Default)]
pub struct RowBits {
    /// On topics and partitions.
    place: u64,
    /// On producer ids and codecs.
    batch: u64,
    offset: u64,
    /// On keys, values, headers and other fields in batches.
    pub(super) contents: u64,
    /// Those in `contents` that have to be met by the same header.
    headers: u64,
    /// Bound conditions on other fields, such as errors. A row meets them if its partition does.
    pub(super) around: u64,
    /// On text. A record meets them if its own line has the text, or that of its message.
    words: u64,
}

impl RowBits {
    pub fn new(filter: &Filter) -> Self {
        let offset = filter.bits(is_on_offset);
        let headers = filter.bits(is_on_any_header) & filter.binding.bound;
        let on_fields = filter.bits(|condition| condition.field.extent() == Extent::AnyElement);
        Self {
            place: filter.bits(|condition| condition.field.own().extent().is_place()),
            batch: filter.bits(|condition| matches!(condition.field.own().extent(), Extent::Batch(_))),
            offset,
            contents: filter.in_contents & !offset,
            headers: if headers.count_ones() > 1 { headers } else { 0 },
            around: on_fields & filter.binding.bound & !filter.in_contents,
            words: if filter.is_for_records { filter.conditions_on(&Field::Line) } else { 0 },
        }
    }

    /// Whether some records of a partition may match, and others not.
    pub fn selects_records(self) -> bool {
        self.batch | self.offset | self.contents | self.words != 0
    }

    pub fn needs_offsets(self) -> bool {
        self.offset != 0
    }

    /// What the conditions of a message say about all of its rows. A row can't meet what its message doesn't, except for
    /// the offset that the broker assigns, and for words.
    pub fn loosen(self, message: Conditions) -> Conditions {
        let may_miss = (self.place | self.batch | self.contents | self.around) & message.met;
        message.without(may_miss | self.offset | self.words & !message.met)
    }
}

fn is_on_offset(condition: &Condition) -> bool {
    match condition.field.own() {
        Field::Path(path) => {
            matches!(&*path.keys, [.., records, offset] if &**records == "records" && &**offset == "offset")
        }
        field => *field == Field::Offset,
    }
}

/// Whether it is on `headers.key` or `headers.value`.
fn is_on_any_header(condition: &Condition) -> bool {
    let Field::Path(path) = &condition.field else { return false };
    matches!(&*path.keys, [.., headers, _] if headers.eq_ignore_ascii_case("headers"))
}

/// A batch or record.
#[derive(Debug, Clone, Copy, Default)]
pub struct RowValues<'v> {
    /// As it is shown.
    pub topic: Option<&'v [u8]>,
    /// Set if the message has it.
    pub topic_id: Option<TopicId>,
    pub partition: Option<i64>,
    /// The first and the last one.
    pub offsets: Option<(i64, i64)>,
    pub codec: Option<i64>,
    pub producer: Option<i64>,
    /// The conditions on contents that it meets.
    pub contents: u64,
    /// Which of its headers meet them.
    pub headers: Option<&'v Elements>,
    /// The result of `RowFilter::words_in`.
    pub words: u64,
}

/// A filter for the rows of one message. By default, it accepts all.
#[derive(Debug, Clone, Copy, Default)]
pub struct RowFilter<'f> {
    filter: Option<(&'f Filter, Topics<'f>)>,
    bits: RowBits,
    /// Conditions that aren't known count as met.
    message: Conditions,
    partitions: Option<&'f Tree>,
}

impl<'f> RowFilter<'f> {
    pub fn new(filter: &'f Filter, bits: RowBits, message: &Message<'f, '_>, known: Conditions) -> Self {
        Self { filter: Some((filter, Topics::of(message))), bits, message: bits.loosen(known), partitions: None }
    }

    /// Adds the result of [`Matcher::partitions`](super::Matcher::partitions).
    #[must_use]
    pub fn with_partitions(self, partitions: Option<&'f Tree>) -> Self {
        Self { partitions, ..self }
    }

    pub fn bits(&self) -> RowBits {
        self.bits
    }

    pub fn has_filter(&self) -> bool {
        self.filter.is_some()
    }

    pub fn accepts_all(&self) -> bool {
        self.filter.is_none_or(|(filter, _)| filter.expression.evaluate(self.message) == Some(true))
    }

    pub fn may_accept(&self) -> bool {
        self.filter.is_none_or(|(filter, _)| filter.expression.evaluate(self.message) != Some(false))
    }

    /// The words that the line of the message doesn't have, so that each record decides.
    fn open_words(&self) -> u64 {
        self.bits.words & !self.message.met
    }

    /// Whether the text of each record has to be searched.
    pub(crate) fn searches_records(&self) -> bool {
        self.open_words() != 0
    }

    /// The conditions on text that a record meets. Its `text` is only made if it is needed.
    #[inline]
    pub(crate) fn words_in(&self, text: impl FnOnce() -> String) -> u64 {
        match self.filter {
            Some((filter, _)) if self.searches_records() => {
                let text = text();
                filter.bits(|condition| condition.field == Field::Line && condition.is_in(&text))
            }
            _ => 0,
        }
    }

    /// Whether a partition, or some of its records, may match.
    pub fn accepts_partition(&self, topic: Option<&[u8]>, topic_id: Option<TopicId>, partition: Option<i64>) -> bool {
        self.evaluate(&RowValues { topic, topic_id, partition, ..RowValues::default() }, self.bits.place)
    }

    pub fn accepts(&self, row: &RowValues<'_>) -> bool {
        let RowBits { place, batch, offset, contents, .. } = self.bits;
        self.evaluate(row, place | batch | offset | contents | self.open_words())
    }

    fn evaluate(&self, row: &RowValues<'_>, mut wanted: u64) -> bool {
        let Some((filter, topics)) = self.filter else { return true };
        let topic = || row.topic_id.map(Topic::Id).or(row.topic.map(Topic::Name));
        let number =
            |condition: &Condition, number: Option<i64>| number.is_some_and(|number| condition.accepts_number(number));
        let mut met = filter.bits(|condition| match condition.field.own().extent() {
            // Wireshark doesn't know the names of ids.
            Extent::Topic if condition.field != Field::Topic && row.topic_id.is_some() => false,
            Extent::Topic => topic().is_some_and(|topic| topics.accepts(condition, topic)),
            Extent::Partition => number(condition, row.partition),
            Extent::Batch(BatchValue::Codec) => number(condition, row.codec),
            Extent::Batch(BatchValue::ProducerId) => number(condition, row.producer),
            Extent::Client | Extent::Connection | Extent::Message => false,
            // The other conditions on records and elements are in `row.contents` and `self.partitions`.
            Extent::Record | Extent::AnyElement => {
                is_on_offset(condition) && row.offsets.is_some_and(|(first, last)| condition.accepts_range(first, last))
            }
        });
        if let Some(tree) = self.partitions {
            met |= tree.around(topic().map(|topic| topics.key(topic)).unwrap_or_default(), row.partition);
            wanted |= self.bits.around;
        }
        let met = (met | row.contents & self.bits.contents | row.words) & wanted | self.message.met & !wanted;
        let conditions = Conditions { evaluated: self.message.evaluated | wanted, met };
        if (met & self.bits.headers).count_ones() > 1 && filter.is_complete(conditions) {
            return filter.binding.matches(&filter.tree(met, self.bits.headers, row.headers));
        }
        filter.expression.evaluate(conditions) != Some(false)
    }

    /// A visitor that evaluates the conditions on contents, if there are any.
    pub fn contents<'p>(&self, decoding: DecodeOptions<'p>) -> Option<Contents<'f, 'p>> {
        let RowBits { contents, headers, .. } = self.bits;
        if contents == 0 {
            return None;
        }
        let (filter, topics) = self.filter?;
        Some(Contents::new(Evaluation::new(&filter.conditions, decoding, topics, contents, headers)))
    }
}
