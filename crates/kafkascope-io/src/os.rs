//! Output files, signals and limits of the process.

pub mod files;
pub mod process;
pub mod progress;
pub mod signals;
