//! What the sheets of the overview, the findings, the events and the connections are made from.

use std::sync::Arc;

use kafkascope_findings::Thresholds;
use kafkascope_index::MessageIndex;
use kafkascope_pipeline::Summary;
use kafkascope_protocol::dissect::DecodeOptions;
use kafkascope_query::zone::Zone;

use crate::draw::theme::Theme;
use crate::jobs::examination::Examination;

/// What answers are made with.
#[derive(Clone)]
pub(super) struct Examiner<'p> {
    pub(super) index: Arc<MessageIndex<'p>>,
    pub(super) decoding: DecodeOptions<'p>,
    pub(super) zone: Zone,
    pub(super) thresholds: Thresholds,
    pub(super) theme: Theme,
    /// There is a key log.
    pub(super) has_keys: bool,
}

/// What a sheet is made from.
pub(super) struct Facts<'a, 'p> {
    pub(super) examiner: &'a Examiner<'p>,
    pub(super) examination: &'a Examination<'p>,
    pub(super) summary: Summary,
}
