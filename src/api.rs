//! The public API: a thin layer over the other modules, with owned types.

#[cfg(feature = "analysis")]
pub mod analysis;
mod capture;
mod encoding;
mod error;
mod field;
mod message;
mod schemas;
#[cfg(feature = "analysis")]
mod stream;

use std::sync::LazyLock;

pub use capture::{Capture, CapturedMessage};
pub use encoding::{
    Encoded, encode_request, encode_request_with_warnings, encode_response, encode_response_with_warnings,
    minimal_request, minimal_response,
};
pub use error::Error;
pub use field::{Fault, Field, Fields, Value};
pub use message::{Message, decode_request, decode_response};
pub use schemas::RecordSchemas;

use kafkascope_protocol::protocol::Catalog;

/// The embedded schemas. Each is parsed on first use.
static SCHEMAS: LazyLock<Catalog> = LazyLock::new(Catalog::builtin);

/// An API by name, such as `"Metadata"`, or by its key, such as `3`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Api<'a> {
    /// API key, as in request headers.
    Key(i16),
    /// Name in Kafka's protocol guide, in any case.
    Name(&'a str),
}

impl From<i16> for Api<'_> {
    fn from(key: i16) -> Self {
        Self::Key(key)
    }
}

impl<'a> From<&'a str> for Api<'a> {
    fn from(name: &'a str) -> Self {
        Self::Name(name)
    }
}

impl Api<'_> {
    /// Looks up the schema.
    fn find(self) -> Result<&'static kafkascope_protocol::protocol::Api, Error> {
        let found = match self {
            Self::Key(key) => SCHEMAS.api(kafkascope_protocol::protocol::ApiKey(key)),
            Self::Name(name) => SCHEMAS.api_by_name(name),
        };
        found.ok_or_else(|| Error::UnknownApi {
            api: match self {
                Self::Key(key) => key.to_string(),
                Self::Name(name) => name.to_owned(),
            },
        })
    }
}
