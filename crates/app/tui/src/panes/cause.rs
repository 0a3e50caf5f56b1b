//! The lines below the tree and the bytes that say what is wrong with a message.

use std::sync::Arc;

use kafkascope_base::table::wrap;
use kafkascope_base::text::sanitize;
use kafkascope_inspect::decoded::DecodedMessage;
use kafkascope_protocol::dissect::{Span, Verdict};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::draw::text::Pen;
use crate::draw::theme::Theme;
use crate::message::dissection::Dissection;
use crate::message::offsets::Offsets;

const MAX_LINES: usize = 3;

/// What is wrong with a message, and the key that repairs it.
pub(crate) struct Cause {
    text: String,
    is_harmless: bool,
}

impl Cause {
    /// `None` if there is nothing to explain.
    pub(crate) fn of(message: &Arc<DecodedMessage<'_>>, repair_key: Option<String>, offsets: Offsets) -> Option<Self> {
        let diagnosis = message.diagnosis.as_ref();
        let cause = match &message.mistake {
            Some(mistake) => with_shown_offset(&mistake.cause, mistake.bytes, message, offsets),
            None => diagnosis?.text(),
        };
        let is_harmless = message.tree.verdict() == Verdict::HarmlessFlaw;
        let is_sure = diagnosis.is_some_and(|diagnosis| diagnosis.sure_repair().is_some());
        let label = match (is_harmless, is_sure) {
            (true, _) => "harmless surplus",
            (false, true) => "mistake",
            (false, false) => "fault",
        };
        // The key comes before the cause, whose end may not fit.
        let offer = match repair_key {
            Some(key) if !message.repaired.is_empty() => {
                format!(" ({key} {})", if is_sure { "repairs it" } else { "tries repairs" })
            }
            _ => String::new(),
        };
        Some(Self { text: sanitize(&format!("{label}{offer}: {cause}")), is_harmless })
    }

    /// The lines that it asks for.
    pub(crate) fn height(&self, width: u16) -> u16 {
        self.lines(width).len().min(MAX_LINES) as u16
    }

    fn lines(&self, width: u16) -> Vec<String> {
        wrap(&self.text, usize::from(width).saturating_sub(2).max(10), 0)
    }

    pub(crate) fn draw(&self, area: Rect, buffer: &mut Buffer, theme: Theme) {
        let mut lines = self.lines(area.width);
        // The last row gets all that is left, so that it ends with an ellipsis.
        let rest = lines.split_off(lines.len().min(area.height.saturating_sub(1).into()));
        lines.push(rest.join(" "));
        for (y, line) in (area.y..area.bottom()).zip(lines) {
            let mut pen = Pen::new(buffer, Rect { y, height: 1, ..area });
            pen.skip(1);
            pen.put(&line, if self.is_harmless { theme.faint() } else { theme.warning() });
        }
    }
}

/// A cause may end with the offset of its wrong bytes in the frame. This counts it as the panes do.
fn with_shown_offset(cause: &str, bytes: Span, message: &dyn Dissection, offsets: Offsets) -> String {
    match cause.strip_suffix(&format!(" at {:#06x}", bytes.start)) {
        Some(before) => format!("{before} at {}", offsets.text(message, bytes.buffer, bytes.start)),
        None => cause.to_owned(),
    }
}
