//! What can be known of a captured message without knowing about captures.

use super::topics::TopicNames;
use super::walk::MessageLayout;
use crate::protocol::ApiKey;

/// A message among others, from which the names of topics are known.
pub trait Framed<'a> {
    /// The bytes of the frame.
    fn frame(&self) -> &'a [u8];

    /// Topic names by id.
    fn topics(&self) -> &'a TopicNames;

    /// Layout, API and version on the wire. `None` for a bare SASL token.
    fn identity(&self) -> Option<(&MessageLayout<'_>, Option<ApiKey>, Option<i16>)>;
}
