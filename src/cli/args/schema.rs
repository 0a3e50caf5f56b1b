//! Arguments of `kafkascope schema`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use kafkascope_config::registry::Location;

use super::values::location;
use crate::cli::formats::SchemaDiffFormat;

/// The `schema` commands.
#[derive(Debug, Subcommand)]
pub(crate) enum SchemaCommand {
    /// List all known messages
    List {
        /// Show only matching names, modules, kinds and keys
        word: Option<String>,
    },
    /// Show a message schema or the codes of an enumeration
    ///
    /// Also shows what each version changed, and which Kafka releases support it.
    Show {
        /// Message (`MetadataRequest`), API (`Metadata` or its key), enumeration or error
        #[arg(allow_negative_numbers = true)]
        name: String,
        /// Show only this code of the enumeration
        #[arg(allow_negative_numbers = true)]
        code: Option<String>,
        /// Show only the fields of this version
        #[arg(long, value_name = "N", allow_negative_numbers = true)]
        version: Option<i16>,
        /// Print the schema in Kafka's JSON notation
        #[arg(long)]
        json: bool,
    },
    /// Explain error codes; without any, list all
    #[command(alias = "errors", after_help = ERROR_EXAMPLES)]
    Error {
        /// Numbers, names or Java exceptions
        #[arg(value_name = "CODE", allow_negative_numbers = true)]
        codes: Vec<String>,
        /// Print a JSON array
        #[arg(long)]
        json: bool,
    },
    /// Compare two versions, drafts or releases
    #[command(after_help = DIFF_EXAMPLES)]
    Diff {
        /// Messages or APIs (NAME or NAME:VERSION), schema files or folders
        ///
        /// A single file or folder is compared with the built-in schemas.
        #[arg(required = true, num_args = 1..=3, value_name = "WHAT")]
        what: Vec<String>,
        /// Also compare the descriptions of fields
        #[arg(long)]
        descriptions: bool,
        /// Output format
        #[arg(long, value_name = "FORMAT", default_value = "text")]
        format: SchemaDiffFormat,
    },
    /// Save all schemas of a schema registry, for use with --registry
    ///
    /// Includes all contexts and soft-deleted versions. Credentials come from the URL, from `KAFKASCOPE_REGISTRY_USER`
    /// and `KAFKASCOPE_REGISTRY_PASSWORD` or `KAFKASCOPE_REGISTRY_TOKEN`, or from the settings file.
    #[command(after_help = FETCH_EXAMPLES)]
    Fetch(FetchArgs),
}

/// Arguments of `schema fetch`. Its options replace the common ones of the same name, which `schema` hides.
#[derive(Debug, Args)]
pub(crate) struct FetchArgs {
    /// URL of the registry [default: that in the settings file]
    #[arg(value_name = "URL", value_parser = location())]
    pub(crate) url: Option<Location>,
    /// Trust the CAs in this PEM or DER file instead of the system's
    #[arg(long, value_name = "FILE")]
    pub(crate) registry_ca: Option<PathBuf>,
    /// Settings file
    #[arg(long, value_name = "FILE", env = "KAFKASCOPE_CONFIG", hide_env_values = true)]
    pub(crate) config: Option<PathBuf>,
}

const FETCH_EXAMPLES: &str = "Examples:
  kafkascope schema fetch https://registry.example.com -o registry.json
  kafkascope records --registry registry.json shop.pcapng";

const ERROR_EXAMPLES: &str = "Examples:
  kafkascope schema error 16 -1
  kafkascope schema error not_coordinator
  kafkascope schema error RecordTooLargeException";

const DIFF_EXAMPLES: &str = "Examples:
  kafkascope schema diff Metadata 11 12                        two versions, request and response
  kafkascope schema diff MetadataRequest:9 MetadataRequest:12  two versions of the request
  kafkascope schema diff Fetch:12 Fetch                        a version and the newest one
  kafkascope schema diff draft.json DescribeClusterResponse    a draft and the released message
  kafkascope schema diff revision-9.json revision-10.json      two drafts
  kafkascope schema diff Fetch 11 12 --format html             a web page
  kafkascope schema diff kafka/clients/src/main/resources/common/message
                                                               the latest known and a newer release";
