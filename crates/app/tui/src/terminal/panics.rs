//! Keeps the reports of panics readable: on the UI's screen, they would be garbled and then erased.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::io::{Write, stderr};
use std::panic::{self, PanicHookInfo};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;

use kafkascope_base::text::sanitize;

/// Further panics tend to repeat the first ones.
const MAX_REPORTS: usize = 5;

/// Reports of panics on other threads than the UI's. `None` once they were printed.
pub(super) struct PanicReports(Arc<Mutex<Option<Vec<String>>>>);

impl PanicReports {
    /// Installs the panic hook. A panic of the calling thread is reported at once, after `restore`.
    pub(super) fn collect(restore: fn()) -> Self {
        let reports = Arc::new(Mutex::new(Some(Vec::new())));
        let kept = reports.clone();
        let owner = thread::current().id();
        let report_now = panic::take_hook();
        panic::set_hook(Box::new(move |panic| {
            if thread::current().id() == owner {
                restore();
                return report_now(panic);
            }
            match &mut *kept.lock().unwrap_or_else(PoisonError::into_inner) {
                Some(kept) if kept.len() < MAX_REPORTS => kept.push(describe(panic)),
                Some(_) => {}
                None => report_now(panic),
            }
        }));
        Self(reports)
    }

    /// Prints the reports on stderr. Later panics are reported at once.
    pub(super) fn print(&self) {
        let reports = self.0.lock().unwrap_or_else(PoisonError::into_inner).take().unwrap_or_default();
        for line in reports.iter().flat_map(|report| report.lines()) {
            // The message of a panic can quote captured text.
            let _ = writeln!(stderr(), "{}", sanitize(line));
        }
    }
}

fn describe(panic: &PanicHookInfo<'_>) -> String {
    let report = format!("thread '{}' {panic}", thread::current().name().unwrap_or("<unnamed>"));
    let backtrace = Backtrace::capture();
    if backtrace.status() == BacktraceStatus::Captured { format!("{report}\n{backtrace}") } else { report }
}

#[cfg(test)]
mod tests {
    use std::env;
    use std::process::Command;

    use super::*;

    /// The hook is global, so this test runs itself in another process.
    #[test]
    fn reports_after_restoring() {
        const IS_CHILD: &str = "KAFKASCOPE_TEST_PANICS";
        if env::var_os(IS_CHILD).is_some() {
            let reports = PanicReports::collect(|| eprintln!("> restored"));
            for number in 1..=7 {
                thread::spawn(move || panic!("> {number}")).join().unwrap_err();
            }
            panic::catch_unwind(|| panic!("> owner")).unwrap_err();
            reports.print();
            thread::spawn(|| panic!("> late")).join().unwrap_err();
            return;
        }
        let mut child = Command::new(env::current_exe().unwrap());
        child.args(["--nocapture", "panics::tests::reports_after_restoring"]).env(IS_CHILD, "1");
        let printed = String::from_utf8(child.env("RUST_BACKTRACE", "0").output().unwrap().stderr).unwrap();
        let order: Vec<_> = printed.lines().filter_map(|line| line.strip_prefix("> ")).collect();
        assert_eq!(order, ["restored", "owner", "1", "2", "3", "4", "5", "late"]);
    }
}
