//! Finds a request that begins inside another one.
//!
//! A client that gives up on a write, and then goes on using the connection, leaves the start of one request before a whole
//! other one. The size of the first still counts the bytes that were never sent.

use std::ops::Range;

use kafkascope_base::units::byte_count;
use kafkascope_base::work;

use super::inspection::Inspection;
use super::naming::span;
use super::{Diagnosis, Kind, Mistake, Region, fits};
use crate::dissect::{BatchInfo, DecodeOptions, Fault, Marks, MessageLayout, RequestHead, Verdict};
use crate::protocol::{Catalog, Side};
use crate::wire::frame::{API_AND_VERSION_LENGTH, CORRELATION_ID_LENGTH, SIZE_LENGTH, frame_size};

/// The largest request that brokers accept by default.
const MAX_SIZE: usize = 100 << 20;
/// Only this much of a request is searched. It is twice what Java's producer sends at most by default.
const MAX_SEARCHED: usize = 2 << 20;
/// A client's other connections take some of its correlation ids.
const MAX_ID_STEP: i32 = 1000;
/// Each header that is found costs a pass over the frame.
const MAX_HEADERS: usize = 4;
/// The client id is compared at every offset, so its length is limited.
const MAX_CLIENT_ID: usize = 256;
/// The offset of the client id's length in a frame.
const CLIENT_ID_OFFSET: usize = SIZE_LENGTH + API_AND_VERSION_LENGTH + CORRELATION_ID_LENGTH;

/// The place where a request breaks off, and the one that begins there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tear {
    /// The offset of the new request's size.
    pub offset: usize,
    /// The API, version and correlation id of the new request.
    successor: String,
}

impl Tear {
    /// Looks for a later request of the same client within the frame that the bytes start with. They may end before that
    /// frame does, or go on after it.
    pub fn find(catalog: &Catalog, bytes: &[u8]) -> Option<Self> {
        let torn = Request::read(catalog, bytes)?;
        let frame = bytes.get(..torn.length).unwrap_or(bytes);
        let client_id = frame.get(CLIENT_ID_OFFSET..torn.header_length()).filter(|id| id.len() <= MAX_CLIENT_ID)?;
        let searched = frame.len().min(MAX_SEARCHED);
        work::add(searched);
        let successors = (torn.header_length()..searched).filter_map(|offset| {
            // Runs of zeros are common, and would match an empty client id at every offset.
            if let [0, 0, 0, 0, ..] = bytes.get(offset..)? {
                return None;
            }
            // All requests of a client have the same client id.
            if !bytes.get(offset + CLIENT_ID_OFFSET..)?.starts_with(client_id) {
                return None;
            }
            let successor = Request::read(catalog, bytes.get(offset..)?)?;
            successor.follows(&torn).then_some((offset, successor))
        });
        let (offset, successor) = successors.take(MAX_HEADERS).find(|(offset, successor)| {
            let (before, after) = bytes.split_at(*offset);
            successor.is_sound(catalog, after)
                && torn.breaks_off(catalog, before)
                && !torn.encloses(catalog, frame, *offset)
        })?;
        let RequestHead { key, version, correlation, .. } = successor.head;
        let api = &catalog.api(key)?.name;
        Some(Self { offset, successor: format!("{api} v{version} request (correlation id {correlation})") })
    }

    /// A clause about it. Safe to print.
    pub fn text(&self) -> String {
        let sent = byte_count(self.offset as u32);
        format!("the request breaks off after {sent}, where a new {} begins", self.successor)
    }

    fn mistake(&self) -> Mistake {
        Mistake {
            kind: Kind::Size,
            path: String::new(),
            span: span(&(self.offset..self.offset + SIZE_LENGTH)),
            expected: None,
            text: self.text(),
            label: "size of the new request".to_owned(),
        }
    }
}

/// The diagnosis of a request in which another one begins. No repair can bring back the bytes that were never sent.
pub(super) fn diagnose<'p>(options: DecodeOptions<'p>, layout: &MessageLayout<'p>, frame: &[u8]) -> Option<Diagnosis> {
    let is_sealed = layout.marks.has(Marks::SEALED) && !options.show_secrets;
    if layout.side != Side::Request || !layout.has_size || layout.marks.has(Marks::UNSEARCHED) || is_sealed {
        return None;
    }
    let tear = Tear::find(options.catalog, frame)?;
    let Inspection { verdict, problem, withheld, records, .. } = Inspection::with_records(options, layout, frame);
    let fault = problem.and_then(|problem| problem.fault);
    if fault.as_ref().is_some_and(Fault::is_sealed) {
        return None;
    }
    Some(Diagnosis {
        verdict,
        fault,
        repairs: Vec::new(),
        more: 0,
        misread_from: Some(tear.offset as u32),
        region: Region::Message,
        has_withheld: !withheld.is_empty(),
        reception: None,
        is_sure: false,
        is_torn: true,
        ends_early: false,
        is_searched: false,
        is_over_budget: false,
        symptom: tear.mistake(),
        withheld,
        records,
    })
}

/// A frame with a plausible size, and the header of a known request.
struct Request<'b, 'p> {
    head: RequestHead<'b>,
    layout: MessageLayout<'p>,
    /// According to its size, and including that.
    length: usize,
}

impl<'b, 'p> Request<'b, 'p> {
    fn read(catalog: &'p Catalog, bytes: &'b [u8]) -> Option<Self> {
        let size = usize::try_from(frame_size(bytes)?).ok().filter(|size| *size <= MAX_SIZE)?;
        let head = RequestHead::read(bytes.get(SIZE_LENGTH..)?)?;
        let layout =
            MessageLayout::new(catalog, catalog.api_plan(head.key, Side::Request, head.version)?, Side::Request);
        let request = Self { head, layout, length: SIZE_LENGTH + size };
        (request.header_length() <= request.length).then_some(request)
    }

    /// The number of bytes up to the end of the client id.
    fn header_length(&self) -> usize {
        CLIENT_ID_OFFSET + size_of::<i16>() + self.head.client_id.map_or(0, <[u8]>::len)
    }

    /// Whether a client would send this request after another one with the same client id, or instead of it.
    fn follows(&self, earlier: &Request<'_, '_>) -> bool {
        let (own, earlier) = (&self.head, &earlier.head);
        let step = own.correlation.wrapping_sub(earlier.correlation);
        if !(0..=MAX_ID_STEP).contains(&step) {
            return false;
        }
        if own.client_id.is_none_or(<[u8]>::is_empty) {
            // Without a name, any small numbers pass for a header.
            return step == 1 && (own.key, own.version) == (earlier.key, earlier.version) && own.version > 0;
        }
        own.has_text_client_id()
    }

    /// Whether nothing is wrong with the fields of this request, as far as the bytes go.
    fn is_sound(&self, catalog: &Catalog, bytes: &[u8]) -> bool {
        let frame = bytes.get(..self.length).unwrap_or(bytes);
        !Inspection::new(DecodeOptions::new(catalog), &self.layout_for(frame), frame).verdict.is_malformed()
    }

    /// Whether the bytes are a sound start of this request. If they have all its fields, only its size is wrong.
    fn breaks_off(&self, catalog: &Catalog, start: &[u8]) -> bool {
        let message = start.get(SIZE_LENGTH..).unwrap_or_default();
        self.is_sound(catalog, start) && !fits(&MessageLayout { has_size: false, ..self.layout }, message)
    }

    /// Whether the bytes at an offset are data of this request, as when a record has a request as its value.
    fn encloses(&self, catalog: &Catalog, frame: &[u8], offset: usize) -> bool {
        let Inspection { verdict, records, .. } =
            Inspection::with_records(DecodeOptions::new(catalog), &self.layout_for(frame), frame);
        let is_in_sound_batch = |field: &Range<u32>| {
            let mut end = field.start as usize;
            let mut batches = BatchInfo::batches(frame.get(end..field.end as usize).unwrap_or_default());
            batches.any(|(_, batch)| {
                let range = end..end + batch.len();
                end = range.end;
                range.contains(&offset) && BatchInfo::read(batch).is_some_and(|info| info.crc_valid)
            })
        };
        verdict == Verdict::Sound || records.iter().any(is_in_sound_batch)
    }

    /// The layout for this request's frame, or for the start of it.
    fn layout_for(&self, frame: &[u8]) -> MessageLayout<'p> {
        MessageLayout { truncated: (self.length - frame.len()) as u32, ..self.layout }
    }
}
