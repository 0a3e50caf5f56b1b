//! Options for decoding the keys and values of records.

use std::path::{Path, PathBuf};

use clap::Args;
use clap::builder::{OsStringValueParser, TypedValueParser};
use kafkascope_config::registry::Location;

use super::shared::DECODING;

/// Formats and schemas of keys and values.
#[derive(Debug, Args)]
pub(crate) struct ValueOptions {
    /// Decode keys and values of TOPIC: json, avro:FILE, ...
    ///
    /// FORMAT is `string`, `json`, `hex`, `short`, `int`, `long`, `float`, `double`, `uuid`, `protobuf` (without a
    /// schema), `avro:FILE.avsc`, `avro:FILE.avsc#NAME` or `protobuf:FILE.proto#pkg.Message`. A descriptor set can replace the .proto file.
    ///
    /// `orders=json` applies to keys and values, `orders:value=json` only to values, `orders:headers.tries=int` to a
    /// header, and `payments-*=string` to all topics that start with `payments-`. Can be repeated; the last rule that matches applies. The settings file can
    /// have rules in the section [decode].
    #[arg(long, value_name = "TOPIC=FORMAT", help_heading = DECODING)]
    pub(crate) decode: Vec<String>,
    /// Decode Avro, Protobuf and JSON with a schema registry
    ///
    /// FILE is the output of `kafkascope schema fetch` or of `GET /schemas`. Credentials for a URL come from
    /// `KAFKASCOPE_REGISTRY_USER` and `KAFKASCOPE_REGISTRY_PASSWORD`, or from `KAFKASCOPE_REGISTRY_TOKEN`. The settings
    /// file can have a registry in the section [registry]; `none` turns that off.
    #[arg(long, value_name = "FILE|URL", value_parser = location(), help_heading = DECODING)]
    pub(crate) registry: Option<Location>,
    /// Trust the CAs in this PEM or DER file for the registry
    ///
    /// They replace the certificate authorities of the system.
    #[arg(long, value_name = "FILE", help_heading = DECODING)]
    pub(crate) registry_ca: Option<PathBuf>,
}

/// Accepts every value, because clap's errors would repeat it with its credentials.
pub(super) fn location() -> impl TypedValueParser<Value = Location> {
    OsStringValueParser::new().map(|text| Location::new(text, Path::new("")))
}
