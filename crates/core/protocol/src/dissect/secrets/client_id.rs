//! Client ids that may include other parts of their message, because their length is wrong.

use std::borrow::Cow;
use std::fmt;

use super::lookalike::contains_text_token;

/// Whether a client id is plausible. With a wrong length, it may include parts of the message and thus a secret, but
/// also lengths or counts, which contain control characters, or the start of a SASL token. Ids that are read from files
/// often end in a newline.
pub fn is_client_id(text: &[u8]) -> bool {
    let is_ordinary = |byte: &u8| !byte.is_ascii_control() && *byte != b',';
    if text.iter().all(is_ordinary) {
        return true;
    }
    !text.trim_ascii_end().iter().any(u8::is_ascii_control) && !contains_text_token(text)
}

/// A client id, which withholds its bytes unless it is [plausible](is_client_id).
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct ClientId<'a>(&'a [u8]);

/// The length of a value that isn't shown. Prints as `<withheld: 12 bytes>`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Withheld(pub usize);

impl<'a> ClientId<'a> {
    /// Wraps the bytes of a request header.
    #[inline]
    pub fn new(bytes: &'a [u8]) -> Self {
        Self(bytes)
    }

    /// The bytes, if they may be shown.
    #[inline]
    pub fn get(self, show_secrets: bool) -> Result<&'a [u8], Withheld> {
        if show_secrets || is_client_id(self.0) { Ok(self.0) } else { Err(Withheld(self.0.len())) }
    }

    /// The bytes, or the name that reports and filters have for all withheld ids.
    #[inline]
    pub fn name(self, show_secrets: bool) -> &'a [u8] {
        self.get(show_secrets).unwrap_or(b"(withheld)")
    }

    /// The bytes as text, or a placeholder.
    pub fn text(self, show_secrets: bool) -> Cow<'a, str> {
        self.get(show_secrets).map_or_else(|withheld| withheld.to_string().into(), String::from_utf8_lossy)
    }

    /// The bytes for keeping a copy, which has to be [wrapped](ClientId::new) again before it is shown.
    #[inline]
    pub fn for_storage(self) -> &'a [u8] {
        self.0
    }
}

impl fmt::Debug for ClientId<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.text(false).fmt(f)
    }
}

impl fmt::Display for Withheld {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "<withheld: {} bytes>", self.0)
    }
}
