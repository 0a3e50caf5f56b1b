//! `--debug`: writes the guesses that the crates log to standard error.

use kafkascope_base::text::sanitize;
use log::{LevelFilter, Log, Metadata, Record};

use super::terminal;

/// Turns the log on for the rest of the process.
pub(super) fn start() {
    if log::set_logger(&Logger).is_ok() {
        log::set_max_level(LevelFilter::Debug);
    }
}

struct Logger;

impl Log for Logger {
    /// rustls and ureq log too, and their lines could have secrets.
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        let crate_name = metadata.target().split("::").next().unwrap_or_default();
        crate_name == "kafkascope" || crate_name.starts_with("kafkascope_")
    }

    fn log(&self, record: &Record<'_>) {
        if self.enabled(record.metadata()) {
            // The names of files and the errors of other programs can have any characters.
            terminal::log(&format!("debug: {}", sanitize(&record.args().to_string())));
        }
    }

    fn flush(&self) {}
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_our_own_crates_are_logged() {
        let is_logged = |target| Logger.enabled(&Metadata::builder().target(target).build());
        assert!(is_logged("kafkascope::cli") && is_logged("kafkascope_traffic::decisions"));
        assert!(!is_logged("rustls::client::hs") && !is_logged("ureq::run"));
    }
}
