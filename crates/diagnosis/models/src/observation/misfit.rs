//! What is kept of a message whose bytes don't fit its layout.

use kafkascope_protocol::dissect::MessageLayout;
use kafkascope_protocol::protocol::Plan;
use kafkascope_protocol::repair::Diagnosis;

#[derive(Debug, Clone)]
pub struct Misfit {
    pub diagnosis: Diagnosis,
    around_fault: Vec<String>,
    around_mistake: Vec<String>,
}

impl Misfit {
    pub(super) fn new(diagnosis: Diagnosis, layout: &MessageLayout<'_>, frame: &[u8]) -> Self {
        let has_records = layout.body.is_none_or(Plan::has_records) || contains_batch(frame);
        let excerpt = |repair| diagnosis.excerpt(repair, (frame, has_records), false);
        Self { around_fault: excerpt(None), around_mistake: excerpt(diagnosis.sure_repair()), diagnosis }
    }

    /// The bytes around the mistake if it is sure, or else around the fault, as lines. They have no secrets and no records.
    pub fn excerpt(&self) -> &[String] {
        if self.diagnosis.sure_repair().is_some() { &self.around_mistake } else { &self.around_fault }
    }
}

/// Whether a record batch starts anywhere in a frame, as in a Produce request with a wrong API key.
fn contains_batch(frame: &[u8]) -> bool {
    /// The length of a batch without records.
    const MIN_LENGTH: usize = 49;
    // A producer's base offset 0, the length, the leader epoch and the magic byte.
    frame.windows(17).any(|start| match *start {
        [0, 0, 0, 0, 0, 0, 0, 0, a, b, c, d, _, _, _, _, 2] => {
            (MIN_LENGTH..frame.len()).contains(&(u32::from_be_bytes([a, b, c, d]) as usize))
        }
        _ => false,
    })
}
