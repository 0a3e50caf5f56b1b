//! What a connection queues until its secrets are known.

use crate::stream::{Gap, Origin};

/// Data or a gap in an encrypted stream.
pub(super) enum Event {
    Data(Origin, Vec<u8>),
    Gap(Gap),
}
