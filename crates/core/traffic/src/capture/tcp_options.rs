//! The options of a TCP header (RFC 9293, section 3.1).
//!
//! The iterator of etherparse ends at the first option that it doesn't know, but TCP skips those.

use std::ops::Range;

use super::MultipathOption;
use super::multipath::checksum_position;

const END: u8 = 0;
const NO_OPERATION: u8 = 1;
const MAX_SEGMENT_SIZE: u8 = 2;
const WINDOW_SCALE: u8 = 3;
const SELECTIVE_ACKNOWLEDGMENT: u8 = 5;
const TIMESTAMPS: u8 = 8;
const MD5_SIGNATURE: u8 = 19;
const AUTHENTICATION: u8 = 29;
const MULTIPATH: u8 = 30;

/// The bytes between the fixed part of a TCP header and the payload, as far as they were captured.
#[derive(Clone, Copy, Debug)]
pub(super) struct TcpOptions<'a>(pub(super) &'a [u8]);

impl<'a> TcpOptions<'a> {
    pub(super) fn max_segment_size(self) -> Option<u16> {
        self.data(MAX_SEGMENT_SIZE)?.try_into().ok().map(u16::from_be_bytes)
    }

    /// The shift of windows (RFC 7323).
    pub(super) fn window_scale(self) -> Option<u8> {
        self.data(WINDOW_SCALE)?.try_into().ok().map(u8::from_be_bytes)
    }

    /// The clock of the sender, and then the one that it echoes (RFC 7323).
    pub(super) fn timestamps(self) -> Option<[u8; 8]> {
        self.data(TIMESTAMPS)?.try_into().ok()
    }

    /// The sequence numbers that are acknowledged selectively (RFC 2018).
    pub(super) fn selective(self) -> impl Iterator<Item = Range<u32>> + use<'a> {
        let data = self.data(SELECTIVE_ACKNOWLEDGMENT).filter(|data| data.len().is_multiple_of(8));
        let (blocks, _) = data.unwrap_or_default().as_chunks();
        blocks
            .iter()
            .map(|&[a, b, c, d, e, f, g, h]| u32::from_be_bytes([a, b, c, d])..u32::from_be_bytes([e, f, g, h]))
    }

    /// Where the options have a signature of the segment (RFC 2385, RFC 5925), or the start of one.
    pub(super) fn signature(self) -> Option<Range<usize>> {
        let signature = self.find(MD5_SIGNATURE).or_else(|| self.find(AUTHENTICATION))?;
        Some(signature.start..signature.end.min(self.0.len()))
    }

    /// Where the options have Multipath TCP's checksum of the payload, or the start of it.
    pub(super) fn multipath_checksum(self) -> Option<Range<usize>> {
        let mut done = 0;
        // A segment can have several of these options.
        loop {
            let option = Self(self.0.get(done..)?).find(MULTIPATH)?;
            let (start, end) = (done + option.start, done + option.end);
            if let Some(position) = checksum_position(self.0.get(start..)?, option.len()) {
                return Some(start + position..end.min(self.0.len()));
            }
            done = end;
        }
    }

    pub(super) fn multipath(self) -> Option<MultipathOption> {
        self.data(MULTIPATH).map(MultipathOption::read)
    }

    fn data(self, wanted: u8) -> Option<&'a [u8]> {
        self.0.get(self.find(wanted)?)
    }

    /// Where the data of the first option of a kind is, even if its end wasn't captured. Nothing can be found after an
    /// impossible length.
    fn find(self, wanted: u8) -> Option<Range<usize>> {
        let mut rest = self.0;
        loop {
            rest = match rest {
                [NO_OPERATION, after @ ..] => after,
                [] | [END, ..] | [_] => return None,
                [kind, length, after @ ..] => {
                    // The length includes the kind and itself.
                    let length = usize::from(*length).checked_sub(2)?;
                    if *kind == wanted {
                        let start = self.0.len() - after.len();
                        return Some(start..start + length);
                    }
                    after.get(length..)?
                }
            };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KNOWN: &[u8] = b"\x02\x04\x05\xb4\x01\x03\x03\x07\x08\x0aclocks..\x05\x0a\0\0\x01\0\0\0\x02\0";

    #[test]
    fn skips_unknown_options() {
        let md5 = [&[19, 18][..], &[3; 16]].concat();
        let (multipath, fast_open, experiment) = ([30, 4, 1, 1], [34, 2], [254, 3, 8]);
        for unknown in [&[][..], &md5, &multipath, &fast_open, &experiment] {
            let bytes = [unknown, KNOWN].concat();
            let options = TcpOptions(&bytes);
            assert_eq!(options.max_segment_size(), Some(1460));
            assert_eq!(options.window_scale(), Some(7));
            assert_eq!(options.timestamps(), Some(*b"clocks.."));
            let blocks: Vec<_> = options.selective().map(|block| (block.start, block.end)).collect();
            assert_eq!(blocks, [(256, 512)]);
        }
    }

    #[test]
    fn finds_the_checksum_of_multipath_tcp() {
        let checksum = |options: &[&[u8]]| TcpOptions(&options.concat()).multipath_checksum();
        let priority = [30, 3, 0x50];
        assert_eq!(checksum(&[&[30, 20, 0x20, 0x05], &[7; 16]]), Some(18..20));
        assert_eq!(checksum(&[&priority, &[30, 28, 0x20, 0x0f], &[7; 24]]), Some(29..31));
        assert_eq!(checksum(&[&[30, 24, 0x01, 0x81], &[7; 20]]), Some(22..24));
        assert_eq!(checksum(&[&[30, 26, 0x20, 0x0f], &[7; 22], &priority]), None);
        assert_eq!(checksum(&[&[30, 22, 0x01, 0x01], &[7; 18]]), None);
    }

    #[test]
    fn reads_nothing_after_the_end_or_an_impossible_length() {
        for before in [&[END, 2][..], &[19, 0], &[19, 1], &[19, 200]] {
            assert_eq!(TcpOptions(&[before, KNOWN].concat()).window_scale(), None, "{before:?}");
        }
        assert_eq!(TcpOptions(&[WINDOW_SCALE, 3]).window_scale(), None);
        assert_eq!(TcpOptions(&[WINDOW_SCALE, 4, 7, 7]).window_scale(), None);
    }
}
