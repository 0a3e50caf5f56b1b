//! Compares the shortcut from one selected field to the next with the decoder.

use kafkascope_protocol::dissect::{DecodeOptions, Fault, Member, MessageLayout, Part, Span, Visitor, dissect};
use kafkascope_protocol::protocol::{Catalog, Plan, Side};
use kafkascope_protocol::select::{FieldConsumer, FieldPath, FieldValue, ScopeId, Selection, Selector};

/// Selects the error codes, and the fields for which `choose` returns true.
pub fn selection(plan: &Plan, mut choose: impl FnMut() -> bool) -> Selection<'_, usize> {
    let (mut selection, mut number) = (Selection::new(plan), 0);
    selection.select_errors(0);
    FieldPath::for_each(plan, |path, _, _| {
        number += 1;
        if choose() {
            selection.select(ScopeId::TOP, &FieldPath { elements: path.elements && choose(), ..path.clone() }, number);
        }
    });
    selection
}

/// With a catalog, the consumer also wants what is in payloads and in the records of internal topics.
pub fn check<'p>(
    selection: &Selection<'p, usize>,
    catalog: Option<&'p Catalog>,
    layout: &MessageLayout<'p>,
    frame: &[u8],
) {
    let options = catalog.map(|catalog| DecodeOptions { internal_only: true, ..DecodeOptions::new(catalog) });
    let [mut routed, mut decoded] = [(); 2].map(|()| Log { options, lines: Vec::new(), abandoned: Vec::new() });
    let outcome = selection.read((layout, frame), u64::MAX, &mut routed);
    assert_eq!(outcome, dissect::<dyn Visitor>(layout, frame, &mut Selector::new(selection, frame, &mut decoded)));
    assert_eq!(routed.lines, decoded.lines);
    // Consumers rely on this for effects that they can't undo. The decoder may withhold parts of a request, or a whole body.
    let is_sealed = outcome.undecoded > 0 && !decoded.lines.iter().any(|(method, ..)| *method == "field");
    if !is_sealed && (options.is_none() || layout.side == Side::Response) {
        assert_eq!(decoded.lines.get(..routed.abandoned.len()), Some(routed.abandoned.as_slice()));
    }
}

/// A call to a consumer: the method, its target or scope, the span, and the value unless it is long.
type Line = (&'static str, usize, Option<Span>, String);

/// Logs the calls to a consumer.
struct Log<'p> {
    options: Option<DecodeOptions<'p>>,
    lines: Vec<Line>,
    /// The calls before the route gave up.
    abandoned: Vec<Line>,
}

impl<'p> FieldConsumer<'p, usize> for Log<'p> {
    fn field(&mut self, target: &usize, _: Member<'p>, value: FieldValue<'_>, span: Span) {
        let text = if span.len <= 32 && span.len > 0 { format!("{value:?}") } else { String::new() };
        let text = if let FieldValue::Array(count) = value { format!("{count:?}") } else { text };
        self.lines.push(("field", *target, Some(span), text));
    }

    fn reset(&mut self) {
        self.abandoned = std::mem::take(&mut self.lines);
    }

    fn enter(&mut self, scope: ScopeId, element: Option<u32>) {
        self.lines.push(("enter", scope.index(), None, format!("{element:?}")));
    }

    fn leave(&mut self, scope: ScopeId) {
        self.lines.push(("leave", scope.index(), None, String::new()));
    }

    fn part(&mut self, part: Part<'_>, span: Span) {
        if matches!(part, Part::Undecoded(_) | Part::Trailing(_) | Part::UnknownTag(..)) {
            self.lines.push(("unexplained", 0, Some(span), String::new()));
        }
    }

    fn fault(&mut self, fault: &Fault) {
        self.lines.push(("fault", 0, Some(fault.span), fault.path.clone()));
    }

    fn options(&self) -> Option<DecodeOptions<'p>> {
        self.options
    }
}
