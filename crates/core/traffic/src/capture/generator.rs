//! The TCP option with which kafkascope marks the packets that it generates.

/// What packets were generated from. They say nothing about a network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Generator {
    /// The streams of `kafkascope proxy`, with the real times at which connections began and ended.
    Proxy,
    /// Messages as JSON.
    Json,
    /// A broker's request log. It has neither records nor logins, and doesn't say when a connection began or ended.
    RequestLog,
}

impl Generator {
    /// The size of the option.
    pub(crate) const OPTION_SIZE: usize = 4;

    /// The generator that the options of a segment name.
    #[inline]
    pub(crate) fn of(options: &[u8]) -> Option<Self> {
        [Self::Proxy, Self::Json, Self::RequestLog].into_iter().find(|generator| options == generator.option())
    }

    /// An experimental kind of option (RFC 6994), its length, and an identifier. Stored captures have these bytes.
    pub(crate) fn option(self) -> [u8; Self::OPTION_SIZE] {
        let letter = match self {
            Self::Proxy => b'S',
            Self::Json => b'J',
            Self::RequestLog => b'L',
        };
        [253, 4, b'K', letter]
    }
}
