//! The verifiers that clients use.

/// Whose verdict to follow where Java and OpenSSL differ.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Rules {
    Java,
    OpenSsl,
}

impl Rules {
    /// The dialects to try. Java refuses every certificate for a host name with an underscore.
    pub(super) fn for_host(host: Option<&str>) -> &'static [Self] {
        if host.is_some_and(|host| host.contains('_')) { &[Self::OpenSsl] } else { &[Self::Java, Self::OpenSsl] }
    }
}
