//! Output files, signals and limits of the process.

pub(crate) mod files;
pub(crate) mod process;
pub(crate) mod progress;
pub(crate) mod signals;
