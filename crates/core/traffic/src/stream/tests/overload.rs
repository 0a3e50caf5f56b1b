//! Connections that are given up because live traffic is too fast.

use super::*;

impl Capture {
    /// A connection whose client sends one byte in each of several segments.
    fn busy(&mut self, port: u16, segments: u32) -> &mut Self {
        self.other_client(port).handshake();
        (0..segments).for_each(|sent| _ = self.client(".", 101 + sent, "a"));
        self
    }
}

#[test]
fn the_busiest_connection_is_left_out_until_the_load_is_normal() {
    let mut capture = Capture::new();
    capture.busy(1, 2).busy(2, 6).busy(3, 3).log();
    capture.reassembler.give_up_busiest();
    capture.other_client(2).client(".", 107, "bc").client(".", 109, "def").broker(".", 201, "x");
    capture.other_client(1).client(".", 103, "g").other_client(3).client(".", 104, "h");
    assert_eq!(capture.log(), ["2 > BufferLimit 2 @6", "2 < BufferLimit 1 @0", "1 > g @2 #24", "3 > h @3 #25"]);

    capture.reassembler.resume_all();
    capture.other_client(2).client(".", 112, "i").broker(".", 202, "y");
    assert_eq!(capture.log(), ["2 > BufferLimit 3 @8", "2 > i @11 #26", "2 < y @1 #27"]);
    let counters = capture.reassembler.counters();
    // The packets were captured.
    assert_eq!((counters.given_up, counters.missing_bytes), (1, 0));
}

#[test]
fn each_step_halves_the_load_and_a_connection_counts_once() {
    let mut capture = Capture::new();
    (1..=8).for_each(|port| _ = capture.busy(port, 1));
    let mut given_up = Vec::new();
    for sequence in 102..107 {
        capture.reassembler.give_up_busiest();
        given_up.push(capture.reassembler.counters().given_up);
        if sequence == 105 {
            capture.reassembler.resume_all();
        }
        (1..=8).for_each(|port| _ = capture.other_client(port).client(".", sequence, "a"));
    }
    assert_eq!(given_up, [4, 6, 7, 8, 8]);
}
