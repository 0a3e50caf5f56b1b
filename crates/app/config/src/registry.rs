//! The settings of a schema registry: where it is, and the credentials for it.

mod credentials;
mod location;

pub use self::credentials::{Credentials, Secret};
pub use self::location::{Location, Url, encoded, subject_path};
