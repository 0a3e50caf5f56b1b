//! What is kept of a message whose bytes don't fit its layout.

use kafkascope_protocol::dissect::MessageLayout;
use kafkascope_protocol::protocol::Plan;
use kafkascope_protocol::repair::Diagnosis;

#[derive(Debug, Clone)]
pub struct Misfit {
    pub diagnosis: Diagnosis,
    /// The bytes around the likeliest mistake, as lines. They have no secrets and no records.
    pub excerpt: Vec<String>,
}

impl Misfit {
    pub(super) fn new(diagnosis: Diagnosis, layout: &MessageLayout<'_>, frame: &[u8]) -> Self {
        let has_records = layout.body.is_none_or(Plan::has_records);
        Self { excerpt: diagnosis.excerpt(diagnosis.repairs.first(), (frame, has_records), false), diagnosis }
    }
}
