//! Bytes that were captured, but can't be delivered.

use super::*;

impl Capture {
    /// The numbers of discarded bytes since the last call.
    fn discarded(&mut self) -> Vec<u64> {
        std::mem::take(&mut self.sink.2)
    }
}

#[test]
fn bytes_before_the_start_count_once() {
    let mut capture = Capture::new();
    capture.client(".", 110, "klm").pass(Time::SECOND).client(".", 113, "no");
    capture.client(".", 107, "hijkl").client(".", 107, "hij").client(".", 105, "fgh");
    assert_eq!(capture.discarded(), [3, 2]);
}

#[test]
fn bytes_of_a_gap_that_was_given_up_count_once() {
    let mut capture = Capture::new();
    capture.handshake().client(".", 101, "ab").client(".", 107, "gh").acknowledge(false, 109);
    capture.pass(3 * Time::SECOND).client(".", 109, "ij");
    capture.client(".", 101, "abcd").client(".", 103, "cdefgh").client(".", 101, "abcdefghij");
    assert_eq!(capture.discarded(), [2, 2]);
}

#[test]
fn bytes_after_the_end_count_once() {
    let mut capture = Capture::new();
    capture.handshake().broker(".", 201, "ab").client("R", 101, "").pass(3 * Time::SECOND).acknowledge(false, 101);
    capture.broker(".", 201, "abcde").broker(".", 203, "cde").broker("R", 206, "no socket");
    assert_eq!(capture.discarded(), [3]);
}

#[test]
fn bytes_of_a_connection_that_was_given_up_count() {
    let mut capture = Capture::new();
    capture.handshake().client(".", 101, "ab");
    capture.reassembler.give_up_busiest();
    capture.client(".", 103, "cde").client(".", 103, "cde").broker(".", 201, "xy");
    assert_eq!(capture.discarded(), [3, 2]);
}

#[test]
fn keep_alives_and_retransmissions_are_no_loss() {
    let mut capture = Capture::new();
    capture.client(".", 100, "?").client(".", 101, "abc").pass(Time::SECOND).client(".", 104, "de");
    capture.client(".", 100, "?").client(".", 105, "?").client(".", 101, "abcde");
    assert_eq!(capture.discarded(), [0; 0]);
}
