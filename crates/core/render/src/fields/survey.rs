//! What has to be known about a whole message before its first row is written, because rows can't be taken back.

use kafkascope_protocol::dissect::{
    DecodeOptions, Fault, Member, MessageLayout, Part, Span, Value, Verdict, Visitor, dissect,
};

pub(super) struct Survey<'p> {
    decoding: DecodeOptions<'p>,
    pub(super) verdict: Verdict,
    /// The decoder withholds something in decompressed data, which the compressed bytes would give away.
    pub(super) has_compressed_secret: bool,
    /// The buffer and the offset at which each mistake starts, sorted.
    mistakes: Vec<(u32, u32)>,
}

impl<'p> Survey<'p> {
    pub(super) fn of(decoding: DecodeOptions<'p>, layout: &MessageLayout<'p>, frame: &[u8]) -> Self {
        let mut survey = Self { decoding, verdict: Verdict::Sound, has_compressed_secret: false, mistakes: Vec::new() };
        dissect::<dyn Visitor<'p>>(layout, frame, &mut survey);
        survey.mistakes.sort_unstable();
        survey
    }

    /// Whether a mistake starts in a range.
    pub(super) fn has_mistake_in(&self, span: Span) -> bool {
        let next = self.mistakes.partition_point(|start| *start < (span.buffer, span.start));
        self.mistakes.get(next).is_some_and(|start| *start < (span.buffer, span.end()))
    }
}

impl<'p> Visitor<'p> for Survey<'p> {
    fn options(&self) -> Option<DecodeOptions<'p>> {
        Some(self.decoding)
    }

    fn takes_plain_records(&self) -> bool {
        true
    }

    fn value(&mut self, _: Member<'p>, value: Value<'_>, span: Span) {
        self.has_compressed_secret |= span.buffer > 0 && matches!(value, Value::Withheld(_));
    }

    fn withheld(&mut self, _: Part<'static>, span: Span) {
        self.has_compressed_secret |= span.buffer > 0;
    }

    fn fault(&mut self, fault: &Fault) {
        self.verdict.add_fault(fault);
        if fault.kind.is_mistake() {
            self.mistakes.push((fault.span.buffer, fault.span.start));
        }
    }
}
