//! Why a connection is taken for Kafka, or for something else.

use std::fmt;

/// The evidence for a [`Decision`](super::undecided::Decision).
#[derive(Debug, Clone, Copy)]
pub(super) enum Reason {
    FirstRequest,
    DamagedRequestToBroker,
    DamagedRequestIsAnswered,
    OpenedToBroker,
    SegmentStartsWithRequest,
    RequestToBroker,
    ResponseFromBroker,
    ConsecutiveResponses,

    NoFirstRequest,
    DamagedRequestIsUnanswered,
    UnrequestedBytes,
    NothingUntilEnd,
    NothingWithinLimit,
    OutOfMemory,
}

impl Reason {
    /// Whether it only counts because one side was known to be a broker.
    pub(super) fn needs_known_broker(self) -> bool {
        matches!(
            self,
            Self::DamagedRequestToBroker | Self::OpenedToBroker | Self::RequestToBroker | Self::ResponseFromBroker
        )
    }
}

/// The text follows the word "because".
impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::FirstRequest => "the first bytes of the side that opened it decode as a request",
            Self::DamagedRequestToBroker => "it starts with a request header, and goes to a broker",
            Self::DamagedRequestIsAnswered => "it starts with a request header, whose correlation id comes back",
            Self::OpenedToBroker => "it was opened to a broker, and nothing shows another protocol",
            Self::SegmentStartsWithRequest => "a segment starts with bytes that decode as a request",
            Self::RequestToBroker => "the bytes to a broker contain a request with a client id",
            Self::ResponseFromBroker => "a segment from a broker starts with bytes that decode as a response",
            Self::ConsecutiveResponses => "two frames in a row decode as responses, with close correlation ids",
            Self::NoFirstRequest => "the first bytes of the side that opened it are no request",
            Self::DamagedRequestIsUnanswered => {
                "only the header of its first request is valid, and no response fits it"
            }
            Self::UnrequestedBytes => "the server sends first, and its bytes are no responses",
            Self::NothingUntilEnd => "no request or response was recognized before it ended",
            Self::NothingWithinLimit => "no request or response was recognized in as many bytes as are searched",
            Self::OutOfMemory => "the buffers of all connections were full before a message was recognized",
        })
    }
}
