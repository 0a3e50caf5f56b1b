//! Error codes that models and rules look for.

use kafkascope_protocol::protocol::{ApiKey, Catalog};

pub fn api(catalog: &Catalog, key: ApiKey) -> String {
    catalog.api(key).map_or_else(|| format!("API {}", key.0), |api| api.name.clone())
}

/// The name of any error code, or else its number.
pub fn name(catalog: &Catalog, code: i64) -> String {
    let errors = catalog.enumerations().by_name("ErrorCode");
    errors.and_then(|errors| errors.label(code)).map_or_else(|| code.to_string(), ToOwned::to_owned)
}

/// Whether Kafka marks an error code as one after which the same request can succeed.
pub fn is_retriable(catalog: &Catalog, code: i64) -> bool {
    let errors = catalog.enumerations().by_name("ErrorCode");
    errors.and_then(|errors| errors.code(code)?.retriable) == Some(true)
}

macro_rules! codes {
    ($($name:ident = $code:expr;)*) => {
        $(pub const $name: i64 = $code;)*

        /// Compares the names with the descriptions of error codes.
        #[test]
        fn names_match_codes() {
            let catalog = kafkascope_protocol::protocol::Catalog::builtin();
            let errors = catalog.enumerations().by_name("ErrorCode").unwrap();
            $(assert_eq!(errors.label($code), Some(stringify!($name)));)*
        }
    };
}

codes! {
    UNKNOWN_SERVER_ERROR = -1;
    OFFSET_OUT_OF_RANGE = 1;
    CORRUPT_MESSAGE = 2;
    UNKNOWN_TOPIC_OR_PARTITION = 3;
    LEADER_NOT_AVAILABLE = 5;
    NOT_LEADER_OR_FOLLOWER = 6;
    REQUEST_TIMED_OUT = 7;
    MESSAGE_TOO_LARGE = 10;
    COORDINATOR_LOAD_IN_PROGRESS = 14;
    COORDINATOR_NOT_AVAILABLE = 15;
    NOT_COORDINATOR = 16;
    RECORD_LIST_TOO_LARGE = 18;
    NOT_ENOUGH_REPLICAS = 19;
    NOT_ENOUGH_REPLICAS_AFTER_APPEND = 20;
    ILLEGAL_GENERATION = 22;
    UNKNOWN_MEMBER_ID = 25;
    REBALANCE_IN_PROGRESS = 27;
    TOPIC_AUTHORIZATION_FAILED = 29;
    GROUP_AUTHORIZATION_FAILED = 30;
    CLUSTER_AUTHORIZATION_FAILED = 31;
    INVALID_TIMESTAMP = 32;
    UNSUPPORTED_SASL_MECHANISM = 33;
    ILLEGAL_SASL_STATE = 34;
    UNSUPPORTED_VERSION = 35;
    TOPIC_ALREADY_EXISTS = 36;
    NOT_CONTROLLER = 41;
    INVALID_REQUEST = 42;
    UNSUPPORTED_FOR_MESSAGE_FORMAT = 43;
    OUT_OF_ORDER_SEQUENCE_NUMBER = 45;
    DUPLICATE_SEQUENCE_NUMBER = 46;
    INVALID_PRODUCER_EPOCH = 47;
    INVALID_TXN_STATE = 48;
    INVALID_PRODUCER_ID_MAPPING = 49;
    CONCURRENT_TRANSACTIONS = 51;
    TRANSACTIONAL_ID_AUTHORIZATION_FAILED = 53;
    SECURITY_DISABLED = 54;
    KAFKA_STORAGE_ERROR = 56;
    SASL_AUTHENTICATION_FAILED = 58;
    UNKNOWN_PRODUCER_ID = 59;
    DELEGATION_TOKEN_AUTHORIZATION_FAILED = 65;
    GROUP_ID_NOT_FOUND = 69;
    FETCH_SESSION_ID_NOT_FOUND = 70;
    INVALID_FETCH_SESSION_EPOCH = 71;
    LISTENER_NOT_FOUND = 72;
    FENCED_LEADER_EPOCH = 74;
    UNKNOWN_LEADER_EPOCH = 75;
    UNSUPPORTED_COMPRESSION_TYPE = 76;
    MEMBER_ID_REQUIRED = 79;
    FENCED_INSTANCE_ID = 82;
    INVALID_RECORD = 87;
    THROTTLING_QUOTA_EXCEEDED = 89;
    PRODUCER_FENCED = 90;
    UNKNOWN_TOPIC_ID = 100;
    FETCH_SESSION_TOPIC_ID_ERROR = 106;
    FENCED_MEMBER_EPOCH = 110;
    UNRELEASED_INSTANCE_ID = 111;
    STALE_MEMBER_EPOCH = 113;
    SHARE_SESSION_NOT_FOUND = 122;
    INVALID_SHARE_SESSION_EPOCH = 123;
    INVALID_VOTER_KEY = 125;
    REBOOTSTRAP_REQUIRED = 129;
}
