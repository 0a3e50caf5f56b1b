//! The error codes with which a broker refuses each kind of flaw in a request. All others are about the cluster or the
//! request's contents, which tests provoke on purpose.

use kafkascope_query::codes::{
    CORRUPT_MESSAGE, ILLEGAL_SASL_STATE, INVALID_PRODUCER_EPOCH, INVALID_RECORD, INVALID_REQUEST, INVALID_TIMESTAMP,
    INVALID_TXN_STATE, OUT_OF_ORDER_SEQUENCE_NUMBER, SASL_AUTHENTICATION_FAILED, TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
    UNKNOWN_PRODUCER_ID, UNKNOWN_SERVER_ERROR, UNSUPPORTED_COMPRESSION_TYPE, UNSUPPORTED_FOR_MESSAGE_FORMAT,
    UNSUPPORTED_VERSION,
};

use super::requests::{TWICE, VALUE};
use super::{Harm, Rule};
use crate::observation::Observation;

impl Rule {
    pub(super) fn is_refused_by(self, response: &Observation<'_>) -> bool {
        // Kafka has dozens of errors for these.
        if self == VALUE || self == TWICE {
            return response.has_failure();
        }
        response.error_among(self.refusals()).is_some()
    }

    /// An exception that has no code of its own becomes `UNKNOWN_SERVER_ERROR` (`Errors.forException`).
    fn refusals(self) -> &'static [i64] {
        match (self.finding, self.variant) {
            ("malformed-request", _) if self.harm == Harm::None => &[INVALID_REQUEST],
            ("malformed-request", _) => {
                &[INVALID_REQUEST, CORRUPT_MESSAGE, INVALID_RECORD, SASL_AUTHENTICATION_FAILED, UNKNOWN_SERVER_ERROR]
            }
            ("invalid-batch", "zstd") => &[UNSUPPORTED_COMPRESSION_TYPE],
            ("invalid-batch", "format") => &[UNSUPPORTED_FOR_MESSAGE_FORMAT, INVALID_RECORD, CORRUPT_MESSAGE],
            ("invalid-batch", variant) if variant.contains("timestamp") => &[INVALID_TIMESTAMP],
            ("invalid-batch", "producer" | "transactional") => &[
                INVALID_RECORD,
                CORRUPT_MESSAGE,
                INVALID_PRODUCER_EPOCH,
                INVALID_TXN_STATE,
                TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
                UNKNOWN_SERVER_ERROR,
            ],
            ("invalid-batch", _) => {
                &[INVALID_RECORD, CORRUPT_MESSAGE, UNSUPPORTED_COMPRESSION_TYPE, INVALID_REQUEST, UNKNOWN_SERVER_ERROR]
            }
            ("wrong-sequence", _) => &[OUT_OF_ORDER_SEQUENCE_NUMBER, UNKNOWN_PRODUCER_ID],
            ("broken-transaction", _) => &[INVALID_TXN_STATE, INVALID_PRODUCER_EPOCH, INVALID_RECORD],
            ("sasl-sequence", _) => &[ILLEGAL_SASL_STATE, SASL_AUTHENTICATION_FAILED],
            ("version-negotiation", "software" | "target") => &[INVALID_REQUEST],
            ("version-negotiation", _) => &[UNSUPPORTED_VERSION],
            _ => &[INVALID_REQUEST],
        }
    }
}
