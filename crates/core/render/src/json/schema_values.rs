//! JSON of keys and values that have a schema.

use kafkascope_protocol::datum::{self, Container, Forms, MAX_LENGTH, Name, Scalar, Sink};
use kafkascope_protocol::dissect::{Format, SchemaValue, Span, ValueProblem, minify};

use super::map_keys::MapKeys;
use super::primitives::{base64, close_bracket, float, integer, lossy_string};

/// Maximum nesting of the readable form, which the names of branches add to. Common parsers support about 128 levels.
/// Beyond it, the JSON form is shown instead, without a note.
const MAX_READABLE_DEPTH: u32 = 100;

/// Writes a key or value like [`datum::emit`], which may be not at all.
pub fn schema_value<'p>(out: &mut Vec<u8>, value: &SchemaValue<'_, 'p>) -> Option<ValueProblem<'p>> {
    let start = out.len();
    let problem = datum::emit_until_fault(value, &mut JsonSink::<false>::new(out));
    if datum::is_misfit(value, problem.as_ref()) {
        out.truncate(start);
    } else if out.len() > start {
        // The comma.
        out.pop();
    }
    problem
}

/// Like [`schema_value`], for callers that need the text by itself.
pub fn schema_text<'p>(value: &SchemaValue<'_, 'p>) -> (Option<String>, Option<ValueProblem<'p>>) {
    let mut json = Vec::with_capacity(value.bytes.len() * 4);
    let problem = schema_value(&mut json, value);
    (String::from_utf8(json).ok().filter(|json| !json.is_empty()), problem)
}

/// The readable form of a key or value, as far as it can be decoded. `None` if it is the same as the JSON form.
#[inline]
pub fn readable_value(value: &SchemaValue<'_, '_>) -> Option<String> {
    if datum::may_have_readable_form(value) { readable(value) } else { None }
}

/// The readable form of bytes in a format: that of Kafka Connect's JSON with dates, times or decimals.
#[inline]
pub fn readable_bytes(format: Format, bytes: &[u8]) -> Option<String> {
    (format == Format::Json && datum::may_be_envelope(bytes)).then_some(())?;
    readable_value(&SchemaValue::json(bytes, Span { buffer: 0, start: 0, len: bytes.len() as u32 }))
}

#[inline(never)]
fn readable(value: &SchemaValue<'_, '_>) -> Option<String> {
    let mut json = Vec::new();
    let mut sink = JsonSink::<true>::new(&mut json);
    let problem = datum::emit_until_fault(value, &mut sink);
    let is_usable = sink.differs && sink.depth.1 <= MAX_READABLE_DEPTH && !sink.is_full();
    if !is_usable || datum::is_misfit(value, problem.as_ref()) {
        return None;
    }
    // The comma.
    json.pop();
    String::from_utf8(json).ok()
}

struct JsonSink<'o, const IS_READABLE: bool> {
    out: &'o mut Vec<u8>,
    limit: usize,
    keys: MapKeys,
    /// For the readable form: whether it isn't the JSON form, and the current and greatest nesting.
    differs: bool,
    depth: (u32, u32),
}

impl<'o, const IS_READABLE: bool> JsonSink<'o, IS_READABLE> {
    #[inline]
    fn new(out: &'o mut Vec<u8>) -> Self {
        // Every value is followed by a comma.
        Self {
            limit: out.len() + MAX_LENGTH as usize + 1,
            keys: MapKeys::default(),
            out,
            differs: false,
            depth: (0, 0),
        }
    }

    #[inline]
    fn text(&mut self, text: &[u8]) {
        if is_plain(text) {
            self.quoted(text);
        } else {
            lossy_string(self.out, text);
        }
    }

    #[inline]
    fn quoted(&mut self, text: &[u8]) {
        self.out.push(b'"');
        self.out.extend_from_slice(text);
        self.out.push(b'"');
    }
}

#[expect(clippy::inline_always, reason = "the kind of name or value is known where these are called")]
impl<const IS_READABLE: bool> Sink for JsonSink<'_, IS_READABLE> {
    const FORMS: Forms = if IS_READABLE { Forms::Readable } else { Forms::Json };

    #[inline(always)]
    fn name(&mut self, name: Name<'_>) {
        match name {
            Name::Field(field) => self.out.extend_from_slice(field.json_key.as_bytes()),
            Name::Key(key) => {
                let start = self.out.len();
                self.text(key);
                self.out.push(b':');
                self.keys.add(start..self.out.len());
            }
        }
    }

    #[inline(always)]
    fn scalar(&mut self, scalar: Scalar<'_>) {
        let out = &mut *self.out;
        match scalar {
            Scalar::Null => out.extend_from_slice(b"null"),
            Scalar::Bool(flag) => out.extend_from_slice(if flag { b"true" } else { b"false" }),
            Scalar::Int(number) => integer(out, number),
            Scalar::Float(number) if number.is_finite() => {
                out.extend_from_slice(zmij::Buffer::new().format_finite(number).as_bytes());
            }
            Scalar::Double(number) if number.is_finite() => {
                out.extend_from_slice(zmij::Buffer::new().format_finite(number).as_bytes());
            }
            Scalar::Float(number) => float(out, number.into()),
            Scalar::Double(number) => float(out, number),
            Scalar::Digits(text) | Scalar::Formatted(text, _) | Scalar::Duration(text) => self.quoted(text),
            Scalar::Text(text) | Scalar::Symbol(text, _) | Scalar::Base64(text) => self.text(text),
            Scalar::Bytes(bytes) => base64(out, bytes),
            Scalar::Json(json) => out.extend_from_slice(minify(json).as_bytes()),
        }
        self.out.push(b',');
    }

    #[inline(always)]
    fn open(&mut self, container: Container) {
        if IS_READABLE {
            self.depth = (self.depth.0 + 1, self.depth.1.max(self.depth.0 + 1));
        }
        self.keys.open();
        self.out.push(if container == Container::Object { b'{' } else { b'[' });
    }

    #[inline(always)]
    fn close(&mut self, container: Container) {
        if IS_READABLE {
            self.depth.0 = self.depth.0.saturating_sub(1);
        }
        self.keys.close(self.out);
        close_bracket(self.out, if container == Container::Object { b'}' } else { b']' });
        self.out.push(b',');
    }

    fn converted(&mut self, text: Scalar<'_>) {
        self.differs = true;
        self.scalar(text);
    }

    /// As in Avro's JSON encoding.
    fn open_branch(&mut self, name: &str) {
        self.differs = true;
        self.open(Container::Object);
        self.name(Name::Key(name.as_bytes()));
    }

    fn close_branch(&mut self) {
        self.close(Container::Object);
    }

    #[inline]
    fn is_full(&self) -> bool {
        self.out.len() > self.limit
    }
}

/// Whether a text is ASCII that needs no escapes, as most short strings are. Looks at eight bytes at a time.
#[inline]
fn is_plain(text: &[u8]) -> bool {
    const ONES: u64 = u64::MAX / 0xff;
    let is_plain = |word: [u8; 8]| {
        let word = u64::from_ne_bytes(word);
        // A byte below `limit` borrows, which sets its high bit.
        let below = |word: u64, limit: u8| word.wrapping_sub(ONES * u64::from(limit));
        let equal = |byte: u8| below(word ^ (ONES * u64::from(byte)), 1);
        (word | below(word, b' ') | equal(b'"') | equal(b'\\') | equal(0x7f)) & (ONES << 7) == 0
    };
    match text.last_chunk() {
        Some(last) => is_plain(*last) && text.as_chunks().0.iter().all(|word| is_plain(*word)),
        None => {
            is_plain(text.iter().fold(ONES * u64::from(b' '), |word, byte| word << 8 | u64::from(*byte)).to_ne_bytes())
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn plain_text_is_printable_ascii_without_quotes() {
        for (length, byte) in (1..20).flat_map(|length| (0..=255).map(move |byte| (length, byte))) {
            for position in 0..length {
                let mut text = vec![b'#'; length];
                text[position] = byte;
                let expected = (b' '..=b'~').contains(&byte) && !b"\"\\".contains(&byte);
                assert_eq!(super::is_plain(&text), expected, "{text:?}");
            }
        }
    }
}
