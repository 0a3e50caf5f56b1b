//! What the tree and the bytes are drawn from.

use kafkascope_protocol::dissect::Span;

use super::hex::HexOptions;
use super::tree::Row;
use crate::draw::theme::Theme;
use crate::message::dissection::Dissection;
use crate::message::matches::Matches;

/// A message or packet, and what is marked in it.
#[derive(Clone, Copy)]
pub(crate) struct Scene<'a> {
    pub(crate) message: &'a dyn Dissection,
    pub(crate) selected: Row,
    /// All that the current search finds in it, once that is known.
    pub(crate) matches: Option<&'a Matches>,
    /// The matching bytes at the cursor.
    pub(crate) found: Option<Span>,
    pub(crate) options: HexOptions,
    pub(crate) theme: Theme,
}
