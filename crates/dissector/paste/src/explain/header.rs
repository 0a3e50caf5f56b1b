//! Decides whether bytes start with the header of a request. Such a header says more than a guess, whatever is wrong after it.

use kafkascope_protocol::dissect::{NullVisitor, RequestHead, Visitor, dissect, fit_request};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_protocol::wire::frame::SIZE_LENGTH;

use super::readings::{Form, Framing, MAX_SIZE, Reading, is_named, requests};
use super::score::score;
use super::{Explained, Finding};
use crate::notation::frame_length;

/// The bytes of API key, version, correlation id, and the length of the client id.
const FIXED_HEADER: usize = 10;

/// The request that the bytes start with according to a size and a header with a client id. That size may be wrong.
pub(super) fn sound_request<'p>(catalog: &'p Catalog, bytes: &[u8], framings: &[Framing]) -> Option<Reading<'p>> {
    let head = RequestHead::read(bytes.get(SIZE_LENGTH..)?)?;
    catalog.api_plan(head.key, Side::Request, head.version)?;
    let header_length = SIZE_LENGTH + FIXED_HEADER + head.client_id?.len();
    if !(header_length..=MAX_SIZE).contains(&frame_length(bytes)?) {
        return None;
    }
    let is_plain = |framing: &&Framing| matches!(framing.form, Form::Complete | Form::Truncated(_) | Form::WrongSize);
    let reading = requests(catalog, bytes, *framings.iter().find(is_plain)?).into_iter().next()?;
    if head.key != ApiKey::PRODUCE {
        return is_named(&head).then_some(reading);
    }
    // A response with a small correlation id starts like a Produce request, with its topic in place of the client id.
    let score = score(catalog, &reading, bytes);
    (head.has_text_client_id() && head.correlation >= 0 && (score.names > 1 || score.has_checksum)).then_some(reading)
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
        client_id.filter(|id| id.len() > 1)?;
        let fit = fit_request(catalog, key, version, &frame, true, 0);
        let is_exact = dissect::<dyn Visitor>(&fit.layout, &frame, &mut NullVisitor).is_exact();
        is_exact.then_some(Finding::Message { key, version, fit })
    })?;
    Some(Reading { start: 0, form: Form::Truncated(1), finding, prior: 0 })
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
