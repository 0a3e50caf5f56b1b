//! The public API returns an error if the system refuses a thread.

use std::process::Command;

use kafkascope::analysis::check_exchange;
use kafkascope::{Capture, Error, minimal_request};
use kafkascope_testing::sample_path;

/// Says that this is the process with the limit.
const LIMITED: &str = "KAFKASCOPE_TEST_LIMITED";
/// Stacks are this large, so that a limit on memory is one on threads, also for root.
const STACK_GIB: u64 = 16;

#[test]
fn a_refused_thread_is_an_error() {
    if std::env::var_os(LIMITED).is_some() {
        return call_everything();
    }
    for threads in 0..4 {
        let limit_kib = (threads * STACK_GIB + STACK_GIB / 2) << 20;
        let mut test = Command::new("sh");
        test.args(["-c", &format!("ulimit -v {limit_kib} && exec \"$@\""), "sh"]).arg(std::env::current_exe().unwrap());
        test.args(["--exact", "threads::a_refused_thread_is_an_error", "--test-threads=1"]);
        let output = test.env(LIMITED, "1").env("RUST_MIN_STACK", (STACK_GIB << 30).to_string()).output().unwrap();
        let printed = String::from_utf8_lossy(&output.stdout);
        assert!(printed.contains("1 passed"), "{threads} threads: {printed}");
    }
}

fn call_everything() {
    let open = || Capture::open(sample_path("tour.pcapng")).unwrap();
    let outcomes = [
        open().try_for_each(|message| message.map(drop)),
        open().with_filter("error").unwrap().try_for_each(|message| message.map(drop)),
        open().records().and_then(|mut records| records.try_for_each(|record| record.map(drop))),
        open().analyze().map(drop),
        open().with_key_log("/dev/null").map(drop),
    ];
    for outcome in outcomes {
        std::assert_matches!(outcome, Ok(()) | Err(Error::System { .. }), "{outcome:?}");
    }
    if let Err(violations) = check_exchange(&minimal_request("Metadata", 12).unwrap(), None) {
        assert!(violations.to_string().starts_with("cannot read the capture"), "{violations}");
    }
}
