//! The flows of `describe`, and the tables of `stats`.

use kafkascope_report::{describe, stats};

use super::facts::Facts;
use super::writer::Writer;
use crate::table::sheet::Sheet;
use crate::table::target::Target;

pub(super) fn sheet(Facts { examiner, examination, summary }: &Facts<'_, '_>) -> Sheet {
    let analysis = &examination.analysis;
    let flows = describe::flows(analysis, &examiner.thresholds, summary);
    let mut writer = Writer::new(examiner.theme, Target::Nothing);
    for block in stats::linked_overview(analysis, summary, examiner.decoding, &examiner.zone, flows).blocks {
        writer.block(block);
    }
    writer.finish()
}
