//! Decides whether bytes start with the header of a request, which says more than any guess about what follows it.

use kafkascope_protocol::dissect::{LayoutMatch, NullVisitor, RequestHead, Visitor, dissect, fit_request};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_protocol::wire;
use kafkascope_protocol::wire::frame::{SIZE_LENGTH, api_and_version};

use super::readings::{Form, Framing, MAX_SIZE, Reading, requests};
use super::score::score;
use super::{Explained, Finding};
use crate::notation::frame_length;

/// The bytes of API key, version, correlation id, and the length of the client id.
const FIXED_HEADER: usize = 10;
/// The first version of Produce that has ids of topics instead of names.
const TOPIC_IDS_SINCE: i16 = 13;

/// The request that the bytes start with, if its size and header are plausible and more speaks for them. The bytes may end
/// before or after the place that the size names.
pub(super) fn sound_request<'p>(catalog: &'p Catalog, bytes: &[u8], framings: &[Framing]) -> Option<Reading<'p>> {
    let length = frame_length(bytes).filter(|length| (SIZE_LENGTH + FIXED_HEADER..=MAX_SIZE).contains(length))?;
    let is_plain = |framing: &&Framing| matches!(framing.form, Form::Complete | Form::Truncated(_) | Form::WrongSize);
    let (key, version) = wire::read(bytes.get(SIZE_LENGTH..)?, api_and_version)?;
    catalog.api_plan(key, Side::Request, version)?;
    let reading = requests(catalog, bytes, *framings.iter().find(is_plain)?).into_iter().next()?;
    let frame = bytes.get(..length).unwrap_or(bytes);
    let head = RequestHead::read(frame.get(SIZE_LENGTH..)?).filter(|head| head.correlation >= 0);
    let has_name =
        head.is_some_and(|head| head.has_text_client_id() && head.client_id.is_some_and(|id| !id.is_empty()));
    let is_sound = if key == ApiKey::PRODUCE {
        // A response with a small correlation id starts like a Produce request, with its topic in place of the client id.
        let score = score(catalog, &reading, bytes);
        // But from version 13 on, that is the only name, and few responses start with one.
        let needs_topic = version < TOPIC_IDS_SINCE || reading.form != Form::Complete;
        has_name && (score.names > 1 || !needs_topic) || score.has_checksum
    } else {
        // A byte may have been lost anywhere, also in the client id.
        has_name || reading.form == Form::Truncated(1) || fits(catalog, (key, version), frame).is_some()
    };
    is_sound.then_some(reading)
}

/// The request that the bytes are, if one byte of its header was lost: the size is one too high, and with a zero in the
/// right place, all fields fit.
pub(super) fn with_lost_byte<'p>(catalog: &'p Catalog, bytes: &[u8]) -> Option<Reading<'p>> {
    if frame_length(bytes)? != bytes.len() + 1 {
        return None;
    }
    let finding = (SIZE_LENGTH..SIZE_LENGTH + FIXED_HEADER).find_map(|offset| {
        let (before, after) = bytes.split_at_checked(offset)?;
        let frame = [before, &[0], after].concat();
        let head = RequestHead::read(frame.get(SIZE_LENGTH..)?).filter(RequestHead::has_text_client_id)?;
        let RequestHead { key, version, client_id, .. } = head;
        catalog.api_plan(key, Side::Request, version)?;
        // Without a name, a zero makes too many bytes fit.
        client_id.filter(|id| !id.is_empty())?;
        Some(Finding::Message { key, version, fit: fits(catalog, (key, version), &frame)? })
    })?;
    Some(Reading { start: 0, form: Form::Truncated(1), finding, prior: 0, contradicts_hint: false })
}

/// The layout of a request, if the frame fits it exactly.
fn fits<'p>(catalog: &'p Catalog, (key, version): (ApiKey, i16), frame: &[u8]) -> Option<LayoutMatch<'p>> {
    let fit = fit_request(catalog, key, version, frame, true, 0);
    dissect::<dyn Visitor>(&fit.layout, frame, &mut NullVisitor).is_exact().then_some(fit)
}

impl Explained<'_> {
    /// Whether it is a request whose size and header leave no doubt about that. `input` is all that was explained.
    #[doc(hidden)]
    pub fn has_sound_header(&self, catalog: &Catalog, input: &[u8]) -> bool {
        let bytes = input.get(self.start..self.end).unwrap_or_default();
        let is_request = matches!(self.finding, Finding::Message { fit, .. } if fit.layout.side == Side::Request);
        is_request
            && (sound_request(catalog, bytes, &super::framings(bytes)).is_some()
                || with_lost_byte(catalog, bytes).is_some())
    }
}
