//! Rules out most records of a search for text without rendering them.
//!
//! Printable ASCII is shown as it is, apart from backslashes that are put before some characters. So a word without a
//! backslash is only in the [text of a record](text::searchable) if it is in the record's own bytes.

use kafkascope_base::text::is_printable_ascii;
use kafkascope_protocol::datum::may_be_envelope;
use kafkascope_protocol::dissect::PlainRecord;
use memchr::memmem::Finder;

use super::value::{Pattern, Value};
use super::{Field, Filter};
use crate::acquired::Delivery;
use crate::batch::{Record, text};

/// The words of a filter, and the text of the current batch.
pub(super) struct Sieve<'f> {
    words: Vec<Finder<'f>>,
    /// The position of that batch in its message.
    batch: Option<u32>,
    /// A word is in what all records of the batch show.
    is_in_batch: bool,
    /// The partition of the batch, and after `partition_length` the rest of the current record.
    text: Vec<u8>,
    partition_length: usize,
}

impl<'f> Sieve<'f> {
    /// `None` if a word may match an escape, or across the parts of a record.
    pub(super) fn new(filter: &'f Filter) -> Option<Self> {
        let conditions = filter.conditions.iter().filter(|condition| condition.field == Field::Line);
        let finder = |value: &'f Value| match value {
            Value::Text(Pattern::Exact(word)) if memchr::memchr2(b'\\', b'\n', word).is_none() => {
                Some(Finder::new(word))
            }
            _ => None,
        };
        let words = conditions.flat_map(|condition| &condition.values).map(finder).collect::<Option<_>>()?;
        Some(Self { words, batch: None, is_in_batch: false, text: Vec::new(), partition_length: 0 })
    }

    /// Whether a record certainly has none of the words. `head` has its offset and delivery, but not its contents.
    pub(super) fn rules_out(&mut self, of_batch: &text::OfBatch<'_>, head: &Record, record: &PlainRecord<'_>) -> bool {
        if self.batch.replace(of_batch.batch.start) != Some(of_batch.batch.start) {
            self.begin_batch(of_batch);
        }
        let has_own_text = head.control.is_some()
            || head.delivery.is_some_and(|delivery| delivery != Delivery::Acquired(1))
            || [record.key, record.value].into_iter().flatten().any(may_be_envelope);
        if self.is_in_batch || has_own_text {
            return false;
        }
        self.text.truncate(self.partition_length);
        let mut digits = itoa::Buffer::new();
        self.text.extend_from_slice(head.offset.map_or("?", |offset| digits.format(offset)).as_bytes());
        let mut is_printable = true;
        for (position, (key, value)) in record.headers().enumerate() {
            self.text.extend_from_slice(if position == 0 { b"\n" } else { b", " });
            self.text.extend_from_slice(key);
            self.text.push(b'=');
            is_printable &= is_printable_ascii(key) && self.add(value);
        }
        for part in [record.key, record.value] {
            self.text.push(b'\n');
            is_printable &= self.add(part);
        }
        self.text.make_ascii_lowercase();
        is_printable && !self.has_word(&self.text)
    }

    fn begin_batch(&mut self, of_batch: &text::OfBatch<'_>) {
        self.is_in_batch = self.has_word(of_batch.remarks(&Record::default()).to_lowercase().as_bytes());
        self.text = (text::partition(of_batch.batch) + "@").to_lowercase().into_bytes();
        self.partition_length = self.text.len();
    }

    /// Adds a key or value as it is shown. Returns false if that takes more than a copy.
    #[inline]
    fn add(&mut self, bytes: Option<&[u8]>) -> bool {
        let shown: &[u8] = match bytes {
            None => b"null",
            Some(b"") => b"\"\"",
            Some(b"null") => b"\"null\"",
            Some(bytes) => bytes,
        };
        self.text.extend_from_slice(shown);
        is_printable_ascii(shown)
    }

    fn has_word(&self, text: &[u8]) -> bool {
        self.words.iter().any(|word| word.find(text).is_some())
    }
}
