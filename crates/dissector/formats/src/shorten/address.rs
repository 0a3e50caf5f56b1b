//! Finds IP addresses in texts, so that they aren't cut.

use std::borrow::Cow;
use std::net::{IpAddr, SocketAddr};
use std::ops::Range;

use kafkascope_base::width::{start, width};

/// Bytes of the longest IPv6 address with a port, and some punctuation after it.
const MAX_LENGTH: usize = 56;

/// Whether a text is an IP address, with or without a port.
pub fn is_address(text: &str) -> bool {
    text.len() <= MAX_LENGTH && (text.parse::<SocketAddr>().is_ok() || text.parse::<IpAddr>().is_ok())
}

/// An address if it fits, and otherwise `…` with its port.
pub fn address_or_port(address: &str, columns: usize) -> Cow<'_, str> {
    if width(address) <= columns {
        return address.into();
    }
    match address.parse::<SocketAddr>().map(|endpoint| format!("…:{}", endpoint.port())) {
        Ok(port) if width(&port) <= columns => port.into(),
        _ if columns == 0 => "".into(),
        _ => "…".into(),
    }
}

/// The beginning of a text that fits, with `…` if it is truncated. An address that doesn't fit is left out.
#[inline]
pub fn cut_end(text: &str, columns: usize) -> Cow<'_, str> {
    match start(text, columns) {
        Cow::Owned(kept) => without_part_of_address(text, kept).into(),
        Cow::Borrowed(whole) => whole.into(),
    }
}

fn without_part_of_address(text: &str, mut kept: String) -> String {
    let last = kept.strip_suffix('…').and_then(|before| before.len().checked_sub(1));
    if let Some(address) = last.and_then(|last| address_around(text, last)) {
        kept.replace_range(address.start.., "…");
    }
    kept
}

/// The address that a byte of a text is part of, with the punctuation that touches it.
pub(super) fn address_around(text: &str, position: usize) -> Option<Range<usize>> {
    let is_part = |byte: &&u8| byte.is_ascii_hexdigit() || b".:[]".contains(byte);
    let (before, after) = text.as_bytes().split_at_checked(position)?;
    let end = position + after.iter().take(MAX_LENGTH).take_while(is_part).count();
    if end == position {
        return None;
    }
    let start = position - before.iter().rev().take(MAX_LENGTH).take_while(is_part).count();
    // Otherwise it is the version in a name such as `client-0.9.0.1`.
    if text.get(..start)?.ends_with(['-', '_']) {
        return None;
    }
    let word = text.get(start..end)?;
    let forms = [word, word.trim_end_matches(['.', ':']), word.trim_matches(['.', ':', '[', ']'])];
    forms.into_iter().any(is_address).then_some(start..end)
}
