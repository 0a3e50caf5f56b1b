//! Adds comments to a capture that another program writes, in the byte order of that program.

use super::{COMMENT, END_OF_OPTIONS};
use crate::capture::ByteOrder;

const SECTION_HEADER: u32 = 0x0a0d_0d0a;
const NAME_RESOLUTION: u32 = 4;

/// Returns a section header with further comments. `None` if the block is too short to be one.
pub fn header_with_comments(header: &[u8], comments: &[String], order: ByteOrder) -> Option<Vec<u8>> {
    const UNKNOWN_SECTION_LENGTH: [u8; 8] = [0xff; 8];

    let magic_and_version = header.get(8..16)?;
    let own_options = header.get(24..header.len() - 4)?;
    let mut body = [magic_and_version, &UNKNOWN_SECTION_LENGTH].concat();
    for comment in comments {
        add_comment(&mut body, comment, order);
    }
    body.extend(if own_options.is_empty() { &END_OF_OPTIONS } else { own_options });
    Some(block(SECTION_HEADER, &body, order))
}

/// Returns a block that has nothing but a comment, and may stand between any two packets.
///
/// It is a Name Resolution Block without records. Wireshark would number a custom block like a packet, and show the
/// interfaces of another section as further ones.
pub fn comment_block(comment: &str, order: ByteOrder) -> Vec<u8> {
    const END_OF_RECORDS: [u8; 4] = [0; 4];

    let mut body = END_OF_RECORDS.to_vec();
    add_comment(&mut body, comment, order);
    body.extend(END_OF_OPTIONS);
    block(NAME_RESOLUTION, &body, order)
}

/// A comment longer than 65,535 bytes is truncated.
fn add_comment(body: &mut Vec<u8>, comment: &str, order: ByteOrder) {
    let length = u16::try_from(comment.len()).unwrap_or(u16::MAX);
    for number in [COMMENT, length] {
        body.extend(if order == ByteOrder::Big { number.to_be_bytes() } else { number.to_le_bytes() });
    }
    body.extend(comment.bytes().take(length.into()));
    super::pad(body);
}

/// Puts the type and both lengths around a body that is padded already.
pub(super) fn block(kind: u32, body: &[u8], order: ByteOrder) -> Vec<u8> {
    let word = |word: u32| if order == ByteOrder::Big { word.to_be_bytes() } else { word.to_le_bytes() };
    let length = word(12 + body.len() as u32);
    [&word(kind)[..], &length, body, &length].concat()
}
