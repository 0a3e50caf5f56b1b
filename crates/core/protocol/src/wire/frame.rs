//! The start of a frame: what tells the API and version of a message before any schema is known.
//!
//! ```text
//! RequestOrResponse => Size (RequestMessage | ResponseMessage)
//! Request Header    => request_api_key request_api_version correlation_id client_id
//! Response Header   => correlation_id
//! ```

use nom::Parser;
use nom::sequence::preceded;

use super::number::{be_i16, be_i32, be_u32};
use super::{Bytes, Parsed, complete, int32, length16, read, sized, uint32};
use crate::protocol::ApiKey;

/// Length of the size field that a frame starts with.
pub const SIZE_LENGTH: usize = 4;
/// Length of the API key and version, which precede the correlation id of a request.
pub(crate) const API_AND_VERSION_LENGTH: usize = 4;
/// Length of a correlation id.
pub(crate) const CORRELATION_ID_LENGTH: usize = 4;

/// Offset of the header. Enclosed and pasted messages may have no size before it.
#[inline]
pub fn header_offset(has_size: bool) -> usize {
    if has_size { SIZE_LENGTH } else { 0 }
}

/// Offset of the body of a response whose header has no tagged fields.
#[inline]
pub(crate) fn response_body_offset(has_size: bool) -> usize {
    header_offset(has_size) + CORRELATION_ID_LENGTH
}

/// The size field of a frame. Negative sizes are too large for any limit.
#[inline]
pub fn frame_size(frame: &[u8]) -> Option<u32> {
    read(frame, uint32)
}

/// The correlation id in the frame of a response.
#[inline]
pub fn correlation_id(frame: &[u8]) -> Option<i32> {
    read(frame, |input| complete(input, preceded(be_u32(), be_i32())))
}

/// API, version and correlation id in the frame of a request. The rest of its header may be invalid or missing.
#[inline]
pub fn request_start(frame: &[u8]) -> Option<(ApiKey, i16, i32)> {
    let (_, (key, version), correlation) = read(frame, |input| (uint32, api_and_version, int32).parse(input))?;
    Some((key, version, correlation))
}

/// The API and version that a request starts with, after its size.
#[inline]
pub fn api_and_version(input: Bytes<'_>) -> Parsed<'_, (ApiKey, i16)> {
    complete(input, (be_i16().map(ApiKey), be_i16()))
}

/// The fields that all versions of the request header start with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RequestHead<'b> {
    /// API key.
    pub key: ApiKey,
    /// API version.
    pub version: i16,
    /// Correlation id, repeated by the response.
    pub correlation: i32,
    /// Client id; missing in header v0.
    pub client_id: Option<&'b [u8]>,
}

impl<'b> RequestHead<'b> {
    /// Reads a request header after the frame size. `None` if the bytes end before the client id does.
    #[inline]
    pub fn read(request: &'b [u8]) -> Option<Self> {
        read(request, Self::parse)
    }

    #[inline]
    fn parse(input: Bytes<'b>) -> Parsed<'b, Self> {
        let (input, (key, version)) = api_and_version(input)?;
        let (input, correlation) = int32(input)?;
        let has_client_id = (key, version) != (ApiKey::CONTROLLED_SHUTDOWN, 0);
        let (input, client_id) = if has_client_id { sized(input, length16)? } else { (input, None) };
        Ok((input, Self { key, version, correlation, client_id }))
    }

    /// Whether the client id is printable text, maybe with a newline at its end. Nearly all are.
    pub fn has_text_client_id(&self) -> bool {
        let is_text = |id| str::from_utf8(id).is_ok_and(|id| !id.trim_ascii_end().contains(char::is_control));
        self.client_id.is_none_or(is_text)
    }
}
