//! Where in its tree and its bytes a malformed message goes wrong.

use std::iter::successors;
use std::ops::Range;

use kafkascope_protocol::dissect::{Fault, FaultKind, NodeKind, Part, Scope, Span};
use kafkascope_protocol::repair::Diagnosis;
use kafkascope_protocol::wire::WireErrorKind;

use super::DecodedMessage;

/// The first mistake of a message: the place of its repair if that is sure, and otherwise that of its fault.
#[derive(Debug, Clone)]
pub struct Mistake {
    /// The wrong bytes. If bytes are missing, it is the one in their place.
    pub bytes: Span,
    /// The node that shows them.
    pub node: u32,
    /// The node of the fault that the mistake has caused.
    pub fault: u32,
    /// The nodes whose values may be misread.
    pub doubtful: Range<u32>,
    /// A clause that says what is wrong. Safe to print.
    pub cause: String,
}

impl Mistake {
    /// `None` unless the message is malformed.
    pub(super) fn of(message: &DecodedMessage<'_>) -> Option<Self> {
        if !message.tree.verdict().is_malformed() {
            return None;
        }
        let (fault_node, fault) = first_fault(message)?;
        let diagnosis = message.diagnosis.as_ref().filter(|diagnosis| diagnosis.verdict.is_malformed());
        let mut mistake = Self {
            bytes: within_buffer(message, wrong_bytes(fault)),
            node: fault_node,
            fault: fault_node,
            doubtful: 0..0,
            cause: diagnosis.map_or_else(|| fault.text_in(&message.frame), Diagnosis::text_with_correction),
        };
        // A field that is missing at the end has no node but its fault.
        if let Some(span) = diagnosis.and_then(Diagnosis::sure_place)
            && let Some(node) = message.node_at(span.buffer, span.start)
        {
            mistake.bytes = within_buffer(message, span);
            mistake.node = node;
        }
        mistake.doubtful = mistake.doubtful_nodes(message, diagnosis).unwrap_or_default();
        Some(mistake)
    }

    fn doubtful_nodes(&self, message: &DecodedMessage<'_>, diagnosis: Option<&Diagnosis>) -> Option<Range<u32>> {
        let end_of = |node: u32| Some(node + 1 + message.tree.nodes().get(node as usize)?.descendants);
        if let Some(offset) = diagnosis.and_then(Diagnosis::unreadable_from) {
            return Some(message.node_at(0, offset)?..end_of(0)?);
        }
        if let Some((_, Fault { kind: FaultKind::Container { is_complete, .. }, .. })) = first_fault(message) {
            // A container that could be read to its end has shifted nothing. Otherwise, its output may be wrong.
            let is_compressed = |node: &u32| matches!(message.kind(*node), Some(NodeKind::Part(Part::Compressed(_))));
            let compressed = successors(Some(self.fault), |node| message.parent(*node)).find(is_compressed)?;
            return if *is_complete { None } else { Some(self.node..end_of(message.parent(compressed)?)?) };
        }
        // The length of a payload, a batch or a record keeps the mistake from shifting what follows it.
        let enclosing = successors(Some(self.fault), |node| message.parent(*node));
        for node in enclosing {
            match message.kind(node)? {
                NodeKind::Scope(Scope::Payload(..)) => return Some(self.node..end_of(node)?),
                NodeKind::Scope(Scope::Batch(..)) => return Some(self.node..end_of(message.parent(self.fault)?)?),
                _ => {}
            }
        }
        if !diagnosis?.is_unexplained() {
            return None;
        }
        Some(self.node..end_of(0)?)
    }
}

/// The first fault that makes the message malformed, and its node.
fn first_fault<'m>(message: &'m DecodedMessage<'_>) -> Option<(u32, &'m Fault)> {
    (0..).zip(message.tree.nodes()).find_map(|(number, node)| {
        let NodeKind::Fault(index) = node.kind else { return None };
        let fault = message.tree.fault_at(index)?;
        fault.kind.is_mistake().then_some((number, fault))
    })
}

/// The span of a value that can't be read extends to the end of the data, but only its start is wrong.
fn wrong_bytes(fault: &Fault) -> Span {
    let len = match fault.kind {
        FaultKind::Wire(WireErrorKind::LengthTooLarge { available, .. }) => fault.span.len.saturating_sub(available),
        FaultKind::Wire(_) | FaultKind::RecordCount { .. } | FaultKind::RecordLength { .. } => 1,
        _ => fault.span.len,
    };
    Span { len, ..fault.span }
}

/// Gives a span at least one byte that exists.
fn within_buffer(message: &DecodedMessage<'_>, span: Span) -> Span {
    let last = (message.buffer(span.buffer).len() as u32).saturating_sub(1);
    Span { start: span.start.min(last), len: span.len.max(1), ..span }
}
