//! Decides whether bytes start with the header of a request, which says more than any guess about what follows it.

use kafkascope_protocol::dissect::{LayoutMatch, NullVisitor, RequestHead, Visitor, dissect, fit_request};
use kafkascope_protocol::protocol::{ApiKey, Catalog, Side};
use kafkascope_protocol::wire::frame::SIZE_LENGTH;

use super::readings::{Basis, Form, MAX_SIZE, Reading, framings, requests};
use super::score::score;
use super::stated::Stated;
use super::{Explained, Finding};
use crate::notation::frame_length;

/// The bytes of API key, version and correlation id.
const BEFORE_CLIENT_ID: usize = 8;
/// These bytes, and the length of the client id.
const FIXED_HEADER: usize = BEFORE_CLIENT_ID + 2;
/// The first version of Produce that has ids of topics instead of names.
const TOPIC_IDS_SINCE: i16 = 13;

/// What the header says for the reading in its own version. The bytes may end before or after the place that the size
/// names.
pub(super) fn basis(catalog: &Catalog, bytes: &[u8], reading: &Reading<'_>) -> Basis {
    let Finding::Message { key, version, .. } = reading.finding else { return Basis::Guess };
    let message = bytes.get(reading.start_after_size()..).unwrap_or_default();
    if catalog.api_plan(key, Side::Request, version).is_none() || reading.has_unmatched_misread_size(bytes) {
        return Basis::Guess;
    }
    let frame = sized_frame(bytes, reading);
    // Without a plausible size, a character or two may be chance.
    let min_length = if frame.is_some() { 1 } else { 3 };
    let has_client_id = RequestHead::read(message).is_some_and(|head| {
        head.correlation >= 0 && head.has_text_client_id() && head.client_id.is_some_and(|id| id.len() >= min_length)
    });
    let score = score(catalog, reading, bytes);
    if key == ApiKey::PRODUCE {
        // A response with a small correlation id starts like a Produce request, with its topic in place of the client
        // id. But from version 13 on, that is the only name, and few responses start with one.
        let needs_topic = version < TOPIC_IDS_SINCE || reading.form != Form::Complete;
        let is_confirmed = frame.is_some() && has_client_id && (score.names > 1 || !needs_topic) || score.has_checksum;
        return if is_confirmed { Basis::ConfirmedHeader } else { Basis::Guess };
    }
    if has_client_id
        || score.is_exact && !score.is_odd
        || frame.is_some_and(|frame| fits(catalog, (key, version), frame).is_some())
    {
        return Basis::ConfirmedHeader;
    }
    // A byte may have been lost or added anywhere, also in the client id, and a size may count its own four bytes.
    let is_near = |length: usize| length.abs_diff(bytes.len()) <= SIZE_LENGTH;
    let has_size = starts_with_size(reading) && frame_length(bytes).is_some_and(is_near);
    if has_size && message.len() >= BEFORE_CLIENT_ID { Basis::Header } else { Basis::Guess }
}

/// What the search for mistakes adds to the basis of a request. The mistake may be in its header. `None` if nothing.
pub(super) fn basis_after_repair(stated: &Stated<'_>) -> Option<Basis> {
    let repaired = stated.repaired.filter(|repaired| repaired.is_exact && !repaired.is_odd)?;
    let reading = &stated.reading;
    let is_sure = stated.is_sure();
    let has_size = reading.form == Form::Complete;
    if reading.is_produce_request() {
        // Any response with a small correlation id has this API, so a repair only shows that the header is one.
        let is_confirmed = repaired.has_checksum || has_size && is_sure && repaired.names > 1;
        return is_confirmed.then_some(Basis::ConfirmedHeader);
    }
    // Nearly any bytes fit after some change, so a size or a name has to agree.
    let has_name = repaired.names > 0;
    if !reading.is_request() {
        None
    } else if is_sure && (has_size || has_name) {
        Some(Basis::KnownMistake)
    } else {
        (has_size && has_name).then_some(Basis::ConfirmedHeader)
    }
}

fn starts_with_size(reading: &Reading<'_>) -> bool {
    matches!(reading.form, Form::Complete | Form::Truncated(_) | Form::WrongSize)
}

/// The bytes up to the end that the size names, if the reading starts with a plausible one.
fn sized_frame<'b>(bytes: &'b [u8], reading: &Reading<'_>) -> Option<&'b [u8]> {
    if !starts_with_size(reading) {
        return None;
    }
    let length = frame_length(bytes).filter(|length| (SIZE_LENGTH + FIXED_HEADER..=MAX_SIZE).contains(length))?;
    Some(bytes.get(..length).unwrap_or(bytes))
}

/// The request that the bytes are exactly, after a correction of the numbers that name its API and version.
pub(super) fn restored<'p>(catalog: &'p Catalog, bytes: &[u8]) -> Option<Reading<'p>> {
    with_lost_byte(catalog, bytes).or_else(|| with_swapped_header(catalog, bytes))
}

/// The request that the bytes are, if its version was written before its API key.
fn with_swapped_header<'p>(catalog: &'p Catalog, bytes: &[u8]) -> Option<Reading<'p>> {
    let head = RequestHead::read(bytes.get(SIZE_LENGTH..)?).filter(RequestHead::has_text_client_id)?;
    let (key, version) = (ApiKey(head.version), head.key.0);
    // Any small correlation id of a response would read as version 0 of some API.
    let may_be_response = version == 0 && head.client_id.is_none_or(<[u8]>::is_empty);
    if may_be_response || key == head.key || frame_length(bytes)? != bytes.len() {
        return None;
    }
    catalog.api_plan(key, Side::Request, version)?;
    let finding = Finding::Message { key, version, fit: fits(catalog, (key, version), bytes)? };
    let reading = Reading { start: 0, form: Form::Complete, finding, prior: 0, basis: Basis::SwappedHeader };
    (!score(catalog, &reading, bytes).is_odd).then_some(reading)
}

/// The request that the bytes are, if one byte of its header was lost: the size is one too high, and with a zero in the
/// right place, all fields fit.
fn with_lost_byte<'p>(catalog: &'p Catalog, bytes: &[u8]) -> Option<Reading<'p>> {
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
    Some(Reading { start: 0, form: Form::Truncated(1), finding, prior: 0, basis: Basis::LostByte })
}

/// The layout of a request, if the frame fits it exactly.
fn fits<'p>(catalog: &'p Catalog, (key, version): (ApiKey, i16), frame: &[u8]) -> Option<LayoutMatch<'p>> {
    let fit = fit_request(catalog, key, version, frame, true, 0);
    dissect::<dyn Visitor>(&fit.layout, frame, &mut NullVisitor).is_exact().then_some(fit)
}

impl Explained<'_> {
    /// Whether it is a request whose size and header leave no doubt about that. `input` is all that was explained.
    pub fn has_sound_header(&self, catalog: &Catalog, input: &[u8]) -> bool {
        let bytes = input.get(self.start..self.end).unwrap_or_default();
        let is_request = matches!(self.finding, Finding::Message { fit, .. } if fit.layout.side == Side::Request);
        let mut stated = framings(bytes).into_iter().filter_map(|it| requests(catalog, bytes, it).into_iter().next());
        is_request
            && (stated.any(|reading| basis(catalog, bytes, &reading).is_sound_header())
                || restored(catalog, bytes).is_some())
    }
}
