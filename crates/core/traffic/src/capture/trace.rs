//! Where the headers of a packet are, as the parser of its layers finds them.

use std::cell::RefCell;
use std::ops::Range;

use super::layers::LayerParser;
use super::tracer::{Header, Tracer};
use super::{LinkType, SkipReason};

/// A header, and its bytes together with those of its payload.
#[derive(Clone, Debug)]
pub(crate) struct Step {
    pub(crate) header: Header,
    pub(crate) bytes: Range<usize>,
}

/// Returns the headers from the outermost to the one at which the parser has stopped, and why, if it found no use for
/// the packet. Each lies within the one before. `truncated` is the number of bytes that weren't captured.
pub(crate) fn trace(link: LinkType, data: &[u8], truncated: u32) -> (Vec<Step>, Option<SkipReason>) {
    let recorder = Recorder { packet: data, steps: RefCell::default() };
    let reason = LayerParser::traced(link, data, truncated, &recorder).err();
    (recorder.steps.into_inner(), reason)
}

struct Recorder<'p> {
    packet: &'p [u8],
    steps: RefCell<Vec<Step>>,
}

impl Tracer for &Recorder<'_> {
    fn enter(self, header: Header, bytes: &[u8]) {
        let bytes = self.packet.subslice_range(bytes).map_or(0..0, Into::into);
        self.steps.borrow_mut().push(Step { header, bytes });
    }
}
